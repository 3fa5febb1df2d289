//! What a broker's rounds upload of deleted topics, and what the backup has of them (ADR 0037).

use std::sync::Arc;

use ottla_protocol::ids::{NodeId, ProducerIdAndEpoch, Timestamp, TopicId};
use ottla_protocol::records::TransactionResult;

use crate::log::DeletedLog;

/// What a broker knows or has of one partition of a deleted topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedLogBackup {
    /// The partition.
    pub deleted: DeletedLog,
    /// The broker's own log.
    pub local: LocalLog,
    /// The `entry` of the first round that has had this item.
    pub first_entry: u64,
}

/// The state of a broker's log of a deleted partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LocalLog {
    /// The broker has none.
    Absent,
    /// The broker was assigned a replica, but had not yet created its log.
    NeverCreated,
    /// The disk job that keeps the log is in flight.
    Closing,
    /// The log is kept. Another replica may have later records.
    Kept,
    /// The log is kept. The broker was its last leader and has not restarted since, so it has every record.
    KeptByLeader,
}

/// The last transaction of a producer in a deleted topic, whose logs could no longer receive its markers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastTransaction {
    /// The topic.
    pub topic_id: TopicId,
    /// The producer, with the epoch of the markers.
    pub producer: ProducerIdAndEpoch,
    /// How the transaction has ended.
    pub result: TransactionResult,
}

/// A deleted topic that can be restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestorableTopic {
    /// The id that it had.
    pub id: TopicId,
    /// Its name.
    pub name: Arc<str>,
    /// When it was deleted.
    pub deleted_at: Timestamp,
    /// The number of its partitions.
    pub partitions: usize,
    /// The number of its offsets in the backup.
    pub offsets: u64,
    /// The size of its records in the backup, including remote segments.
    pub size_bytes: u64,
    /// Whether those are all of its records.
    pub completeness: Completeness,
}

/// Whether the backup has all records of a deleted topic or partition. A topic has the highest value of its partitions.
/// Each text says which records are concerned, and why.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Completeness {
    /// It has all that an in-sync replica had.
    Complete,
    /// It has only what was uploaded before the deletion, as when backups were off at that time.
    NotKept(String),
    /// No running broker can upload the last records. These brokers may do so if they, or their logs, return.
    Incomplete(String, Vec<NodeId>),
    /// A running broker has yet to upload the last records. It is this one, if that is known.
    Uploading(String, Option<NodeId>),
}

impl Completeness {
    /// Describes the records that may be missing.
    #[must_use]
    pub fn missing(&self) -> Option<&str> {
        match self {
            Self::Complete => None,
            Self::NotKept(text) | Self::Incomplete(text, _) | Self::Uploading(text, _) => Some(text),
        }
    }
}
