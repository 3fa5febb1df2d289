//! Encodes a snapshot outside a step, because the work is proportional to the size of the metadata.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Timestamp;

use super::Image;
use crate::input::Input;
use crate::raft::batches::{Control, VersionedRecord};
use crate::raft::snapshot_file::{self, SnapshotId};

/// The content of a snapshot that the driver encodes.
#[derive(Debug, Clone)]
pub struct SnapshotJob {
    pub(crate) id: SnapshotId,
    /// The image as of `id`.
    pub(crate) image: Arc<Image>,
    /// The control records that describe the quorum as of `id`.
    pub(crate) quorum: Vec<Control>,
    /// The timestamp of the last record that the snapshot covers.
    pub(crate) last_timestamp: Timestamp,
    pub(crate) now: Timestamp,
}

impl SnapshotJob {
    /// Encodes the snapshot. Returns the input that reports the result to the node.
    #[must_use]
    pub fn encode(self) -> Input {
        let Self { id, image, quorum, last_timestamp, now } = self;
        let records: Vec<_> = image.to_records().into_iter().map(VersionedRecord::of).collect();
        // Release the image before encoding. As long as this job holds the image, the node has to make a copy in order
        // to apply a record.
        drop(image);
        Input::SnapshotEncoded(id, snapshot_file::write(id, quorum, &records, last_timestamp, now))
    }
}
