//! Reads one topic from a backup, for a restore into a running cluster (ADR 0028).

mod chunks;
mod plan;
mod progress;

pub use self::chunks::Chunker;
pub use self::plan::{Group, TopicRestore};
pub use self::progress::{Commit, GroupOffsets};
