//! `ottla.kept`, which marks the directory of a deleted topic's log as needed by the backup (ADR 0037).

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, NodeId};
use ottla_protocol::log::{DeletedPartition, DeletedTopic};
use serde::{Deserialize, Serialize};

use super::checksummed;
use crate::Disk;
use crate::disk::{read_file, replace_file};

pub(crate) const NAME: &str = "ottla.kept";
const MAX_BYTES: u64 = 16 << 20;

/// The content of the file.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct KeptFile {
    /// The log's entries in the checkpoint files, which pass to the next topic with its name.
    pub(crate) start: Option<i64>,
    pub(crate) recovery_point: Option<i64>,
    /// Whether the log is known to have all committed records.
    pub(crate) is_complete: bool,
    pub(crate) partition: Option<StoredPartition>,
}

/// A [`DeletedPartition`] as it is stored.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StoredPartition {
    topic: StoredTopic,
    leader_epoch: i32,
    replicas: Vec<i32>,
    is_unclean: bool,
}

/// A [`DeletedTopic`] as it is stored, here and in the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredTopic(#[serde(with = "TopicFields")] pub(crate) DeletedTopic);

#[derive(Serialize, Deserialize)]
#[serde(remote = "DeletedTopic")]
struct TopicFields {
    name: Arc<str>,
    partitions: i32,
    replication_factor: i16,
    configs: BTreeMap<String, String>,
    is_restorable: bool,
    deleted_at_ms: i64,
    metadata_offset: i64,
    backup_request: i64,
    purge_request: i64,
}

impl From<&DeletedPartition> for StoredPartition {
    fn from(partition: &DeletedPartition) -> Self {
        Self {
            topic: StoredTopic(DeletedTopic::clone(&partition.topic)),
            leader_epoch: partition.leader_epoch.get(),
            replicas: partition.replicas.iter().map(|node| node.get()).collect(),
            is_unclean: partition.is_unclean,
        }
    }
}

impl From<StoredPartition> for DeletedPartition {
    fn from(stored: StoredPartition) -> Self {
        Self {
            topic: Arc::new(stored.topic.0),
            leader_epoch: LeaderEpoch::new(stored.leader_epoch),
            replicas: stored.replicas.into_iter().map(NodeId::new).collect(),
            is_unclean: stored.is_unclean,
        }
    }
}

impl KeptFile {
    /// Returns `None` if `dir` has no such file. A damaged file still keeps the log, and counts as empty.
    pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> io::Result<Option<Self>> {
        let Some(bytes) = read_file(disk, &dir.join(NAME), MAX_BYTES)? else { return Ok(None) };
        let content = checksummed::verify(&bytes).and_then(|json| serde_json::from_slice(json).ok());
        Ok(Some(content.unwrap_or_default()))
    }

    /// Writes the file durably.
    pub(crate) fn write(&self, disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        replace_file(disk, &dir.join(NAME), checksummed::encode(self).as_bytes())
    }
}
