//! The on-disk state found at startup.

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, Uuid};

use super::DeletedLog;
use super::{MetadataDamage, ScannedFuture};

/// The result of scanning the log directories at startup.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StartupScan {
    /// The `directory.id` of each configured log directory, and whether it is online.
    pub log_dirs: Vec<(Uuid, bool)>,
    /// The contents of `quorum-state`, if the file exists. Empty if it is unreadable.
    pub quorum_state: Option<Bytes>,
    /// The latest intact metadata snapshot: its end offset (exclusive), epoch and batches.
    pub snapshot: Option<(Offset, i32, Bytes)>,
    /// The contents of `bootstrap.checkpoint`, if the file exists. Empty if it is unreadable. Up to Apache Kafka 4.3,
    /// `kafka-storage format` writes a new cluster's feature levels and SCRAM users there.
    pub bootstrap: Option<Bytes>,
    /// Whether a checkpoint file shows that the metadata log once held records, even if the log no longer exists.
    pub has_metadata_checkpoint: bool,
    /// Whether the metadata log or its snapshot holds an intact record.
    pub has_metadata_records: bool,
    /// The damage to the metadata log and its snapshots, if any.
    pub metadata_damage: Option<MetadataDamage>,
    /// The intact batches that followed the lost records when the metadata log was last damaged. They are in order, but
    /// may have gaps.
    pub salvaged_batches: Bytes,
    /// The first batches of a damaged snapshot that is later than `snapshot`. They may hold a voter set.
    pub salvaged_snapshot: Bytes,
    /// Every partition directory.
    pub logs: Vec<ScannedLog>,
    /// The logs of deleted topics that are kept for the backup.
    pub kept: Vec<DeletedLog>,
    /// Whether there are directories with the suffix `-stray`.
    pub has_strays: bool,
    /// The future logs of unfinished moves between log directories.
    pub futures: Vec<ScannedFuture>,
    /// The broker epoch at the last shutdown, if that shutdown was clean in every log directory (KIP-966).
    pub clean_broker_epoch: Option<i64>,
}

impl StartupScan {
    /// Whether this node has been part of a cluster and no longer has its `quorum-state`.
    #[must_use]
    pub fn has_lost_quorum_state(&self) -> bool {
        self.quorum_state.is_none() && (self.has_metadata_checkpoint || !self.logs.is_empty())
    }
}

/// A partition directory found at startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScannedLog {
    /// The log's id, with the topic id from `partition.metadata`.
    pub log: LogId,
    /// The topic name, parsed from the directory name.
    pub topic: Arc<str>,
    /// The `directory.id` of the log directory that contains it.
    pub log_dir: Uuid,
}

/// The metadata in a node's files, read without opening the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StoredMetadata {
    /// The latest snapshot: its end offset (exclusive), epoch and batches.
    pub snapshot: Option<(Offset, i32, Bytes)>,
    /// The batches of the metadata log that end after the snapshot, in order. The last ones may be uncommitted.
    pub batches: Vec<Bytes>,
}
