//! The metadata log of a node whose quorum is recovered (ADR 0041).

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use ottla_protocol::ids::{NodeId, Offset, PartitionId, Uuid};
use ottla_storage_api::log::StoredMetadata;

use super::{OpenOptions, StoppedLogs, StoredSegment};
use crate::Disk;
use crate::damage::Found;
use crate::disk::{read_file, replace_file};
use crate::files::names::{self, METADATA_TOPIC, QUORUM_STATE};
use crate::files::properties;
use crate::manager::read_metadata;

const MAX_QUORUM_STATE_BYTES: u64 = 1 << 20;

/// The verified contents of `__cluster_metadata-0`.
#[derive(Debug)]
pub struct StoppedMetadata {
    /// `node.id`.
    pub node_id: NodeId,
    /// `cluster.id`.
    pub cluster_id: String,
    /// `directory.id`.
    pub directory_id: Uuid,
    /// The records. The last batch may be torn.
    pub stored: StoredMetadata,
    /// The contents of `quorum-state`, if the file exists.
    pub quorum_state: Option<Vec<u8>>,
    dir: PathBuf,
    /// Holds the lock.
    _logs: StoppedLogs,
}

impl StoppedMetadata {
    /// Reads the metadata log in `log_dir`. Locks the directory only for writing, so the node may be running otherwise.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if the directory has no metadata log, [`ErrorKind::WouldBlock`] if it cannot be locked,
    /// and [`ErrorKind::InvalidData`] if a file is damaged.
    pub fn open(disk: &dyn Disk, log_dir: &Path, options: OpenOptions) -> io::Result<Self> {
        let owner = properties::read(disk, log_dir)?.ok_or(ErrorKind::NotFound)?;
        let directory_id = owner.directory_id.ok_or_else(|| io::Error::other("meta.properties has no directory.id"))?;
        let lock = options.is_writable.then(|| disk.lock(&log_dir.join(".lock"))).transpose()?;

        let dir = log_dir.join(names::partition_dir(METADATA_TOPIC, PartitionId::new(0)));
        let mut stored = StoredMetadata::default();
        read_metadata(disk, &dir, &mut stored)?;

        // The engine verifies the latest snapshot when it decodes it, and the earlier ones are not needed.
        let logs = StoppedLogs::list(disk, &dir, Some(log_dir), lock)?;
        for segment in logs.segments.iter().filter(|file| file.path.extension().is_some_and(|it| it == "log")) {
            verify(disk, segment)?;
        }

        let quorum_state = read_file(disk, &dir.join(QUORUM_STATE), MAX_QUORUM_STATE_BYTES)?;
        Ok(Self {
            node_id: owner.node_id,
            cluster_id: owner.cluster_id,
            directory_id,
            stored,
            quorum_state,
            dir,
            _logs: logs,
        })
    }

    /// Atomically and durably writes the snapshot identified by `end_offset` (exclusive) and `epoch`.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn write_snapshot(&self, disk: &dyn Disk, end_offset: Offset, epoch: i32, batches: &[u8]) -> io::Result<()> {
        replace_file(disk, &self.dir.join(names::metadata_snapshot(end_offset, epoch)), batches)
    }

    /// Atomically and durably replaces `quorum-state`.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn write_quorum_state(&self, disk: &dyn Disk, content: &[u8]) -> io::Result<()> {
        replace_file(disk, &self.dir.join(QUORUM_STATE), content)
    }
}

fn verify(disk: &dyn Disk, segment: &StoredSegment) -> io::Result<()> {
    for found in segment.scan(disk).map_err(|error| io::Error::other(error.detail))? {
        if let Found::Damage(damage) = found {
            let message = format!("{} is damaged: {}", segment.path.display(), damage.reason);
            return Err(io::Error::new(ErrorKind::InvalidData, message));
        }
    }
    Ok(())
}
