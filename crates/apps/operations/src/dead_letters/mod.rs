//! Reads the dead letters of a group, and sends their records back.
//!
//! The brokers write the dead letters of a share group (KIP-1191). Those of any other group come from its application:
//! Spring Kafka, Kafka Connect or Kafka Streams.
//!
//! A dead letter names its source record in headers. The source record is preferred to the dead letter's copy, which a
//! broker may omit, and which Spring serializes again. Any client that may write to the dead-letter topic can forge
//! those headers. Records are therefore read from and sent to only the group's own partitions.
//!
//! A redrive commits its progress as the offsets of a [consumer group](progress_group) on the dead-letter topic, so the
//! next one continues where it ended.

mod group;
mod headers;
mod letter;
mod read;
mod redrive;
mod resolve;
mod summary;

pub use ottla_extension::share::progress_group;

pub use self::headers::Source;
pub use self::letter::{DeadLetter, Status};
pub use self::read::{DeadLetters, Selection};
pub use self::redrive::Redriven;
pub use self::summary::Preview;
