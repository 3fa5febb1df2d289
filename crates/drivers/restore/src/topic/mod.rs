//! Restores one topic from a backup into a running cluster (ADR 0028).
//!
//! - `plan` reads the topic from the backup, `progress` the offsets of its groups, and `chunks` its batches.
//! - `definition` creates the hidden topic, and `copy` fills and publishes it through `target`.
//! - `consumers` makes running consumers give up their old positions. `notice` is what the user is told meanwhile.

mod chunks;
mod consumers;
mod copy;
mod definition;
mod notice;
mod plan;
mod progress;
mod target;

pub use self::chunks::Chunker;
pub use self::copy::Completion;
pub use self::definition::{Definition, describe_if_exists, unused_leader_epoch};
pub use self::notice::Notice;
pub use self::plan::{Group, TopicRestore};
pub use self::progress::GroupOffsets;
