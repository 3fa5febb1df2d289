//! What a broker reports about remote storage: tiered partitions (ADR 0025) and the backup (ADR 0026).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The size of a tiered partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TieredSize {
    /// The topic's name.
    pub topic: String,
    /// The partition's index.
    pub partition: i32,
    /// The size of its remote segments.
    pub remote_bytes: u64,
    /// The size of both tiers. Records that are in both count once.
    pub total_bytes: u64,
}

/// The backup of the whole cluster. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupStatus {
    /// `ottla.backup.interval.ms`.
    pub interval_ms: u64,
    /// `ottla.backup.retention.ms`.
    pub retention_ms: u64,
    /// The age of the oldest write that a restore may lose.
    pub lag_ms: u64,
    /// The time of the oldest restore point, if there is one.
    pub oldest_at_ms: Option<i64>,
    /// The time of the latest restore point, if there is one.
    pub latest_at_ms: Option<i64>,
    /// The backup has all writes before this time. Absent until the first backup is complete.
    pub complete_at_ms: Option<i64>,
    /// The size of the backup, without tiered segments.
    pub size_bytes: u64,
    /// The latest value of `ottla.backup.request` that has been served.
    pub completed_request: i64,
    /// The latest value of `ottla.backup.purge.request` that has been served.
    pub completed_purge: i64,
    /// Whether the broker reports the problem `backup_overdue`.
    pub is_failing: bool,
    /// The brokers' errors, and what the backup is waiting for.
    pub obstacles: Vec<String>,
    /// The number of the latest restore point, or 0.
    pub restore_point: u64,
    /// The deleted topics that can be restored and that the user may describe, latest first.
    pub deleted_topics: Vec<DeletedTopic>,
    /// What the latest purge could not remove, up to 1,000 entries. Absent if no purge has looked for that.
    #[serde(default)]
    pub purge_remains: Option<Vec<Remnant>>,
}

/// A place in the store that still had deleted records at the end of a purge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Remnant {
    /// A tiered segment that also has later records.
    Segment {
        /// The topic's name.
        topic: String,
        /// The partition's index.
        partition: i32,
        /// The segment's first offset.
        first_offset: i64,
        /// The records below this offset are deleted.
        log_start_offset: i64,
        /// The offset after the segment.
        end_offset: i64,
    },
    /// The batches of a tiered segment that its partition does not use, as after a failed upload.
    UnusedObject {
        /// The topic's name.
        topic: String,
        /// The object's key.
        key: String,
    },
    /// The backup of another cluster with the same topics, such as the source of a restore.
    Backup {
        /// The id of that cluster.
        cluster_id: String,
    },
    /// A segment of a topic that the user may not describe.
    Hidden,
}

impl Remnant {
    /// Returns the topic that it names.
    #[must_use]
    pub fn topic(&self) -> Option<&str> {
        match self {
            Self::Segment { topic, .. } | Self::UnusedObject { topic, .. } => Some(topic),
            Self::Backup { .. } | Self::Hidden => None,
        }
    }
}

/// A deleted topic in the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeletedTopic {
    /// Its name, which other topics may have had too.
    pub name: String,
    /// Its id, for `ottla restore --topic-id`.
    pub id: String,
    /// When it was deleted.
    pub deleted_at_ms: i64,
    /// The number of its partitions.
    pub partitions: usize,
    /// The number of its offsets that are known to be in the backup.
    pub offsets: u64,
    /// The size of those records, including tiered ones.
    pub size_bytes: u64,
    /// Whether those are all of its records.
    pub state: DeletedTopicState,
    /// Unless it is complete, which records of one partition are missing, and why.
    pub missing: Option<String>,
}

/// Whether the backup has all records of a deleted topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeletedTopicState {
    /// It has all acknowledged records.
    Complete,
    /// A running broker has yet to upload the last records.
    Uploading,
    /// No running broker can upload the last records.
    Incomplete,
}
