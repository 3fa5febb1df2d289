//! `ottla.kept`, which marks the directory of a deleted topic's log as needed by the backup (ADR 0037).

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use ottla_extension::versioned::{self, Unreadable, Versioned};
use ottla_protocol::ids::{LeaderEpoch, NodeId};
use ottla_storage_api::log::{DeletedPartition, DeletedTopic};
use serde::{Deserialize, Serialize};

use super::checksummed;
use crate::Disk;
use crate::disk::{read_file, replace_file};

pub(crate) const NAME: &str = "ottla.kept";
const MAX_BYTES: u64 = 16 << 20;
/// Raise it with any change that an earlier release must not ignore.
const VERSION: u32 = 1;

/// The content of the file.
#[derive(Debug, Clone, Serialize, Deserialize)]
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
    /// Returns `None` if `dir` has no such file.
    ///
    /// # Errors
    /// [`io::ErrorKind::InvalidData`] if the file is damaged, or has an unknown version.
    pub(crate) fn read(disk: &dyn Disk, dir: &Path) -> io::Result<Option<Self>> {
        let Some(bytes) = read_file(disk, &dir.join(NAME), MAX_BYTES)? else { return Ok(None) };
        let json = checksummed::verify(&bytes).ok_or(Unreadable::Damaged);
        json.and_then(|json| versioned::decode(json, VERSION)).map(Some).map_err(explain)
    }

    /// Writes the file durably.
    pub(crate) fn write(&self, disk: &dyn Disk, dir: &Path) -> io::Result<()> {
        let content = checksummed::encode(&Versioned { version: VERSION, content: self });
        replace_file(disk, &dir.join(NAME), content.as_bytes())
    }
}

fn explain(error: Unreadable) -> io::Error {
    let reason = match error {
        Unreadable::Damaged => "the file is damaged".to_owned(),
        Unreadable::UnknownVersion(version) => format!(
            "the file has version {version}, which this release cannot read. Start the release that wrote it, and run \
             `ottla backup now` before you roll back"
        ),
    };
    io::Error::new(io::ErrorKind::InvalidData, reason)
}
