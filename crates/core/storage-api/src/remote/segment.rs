//! A segment in remote storage.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{LogId, NodeId, Offset, Timestamp, Uuid};

use crate::log::{AgeBasis, EpochCache};

/// The metadata of a remote segment, which never changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteSegment {
    /// The partition.
    pub log: LogId,
    /// The topic name, which is part of the objects' keys.
    pub topic: Arc<str>,
    /// Random, and different for each attempt to upload the same records.
    pub id: Uuid,
    /// The offsets. Never empty.
    pub offsets: Range<Offset>,
    /// The size of the batches.
    pub size_bytes: u32,
    /// The largest timestamp of the batches.
    pub max_timestamp: Timestamp,
    /// A time by which they had arrived. It is `max_timestamp` if the uploader has not recorded one.
    pub arrived_at: Timestamp,
    /// The leader epochs of the batches.
    pub epochs: EpochCache,
    /// Whether the transaction index may have entries.
    pub has_abort_markers: bool,
    /// The broker that uploads the segment.
    pub broker: NodeId,
    /// When the upload started.
    pub created_at: Timestamp,
}

impl RemoteSegment {
    /// Returns the time from which `retention.ms` counts.
    #[must_use]
    pub fn ages_from(&self, basis: AgeBasis) -> Timestamp {
        basis.start(self.max_timestamp, self.arrived_at)
    }
}

/// The state of a remote segment, with its code in `__remote_log_metadata`. States only advance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum SegmentState {
    /// Some of the objects may exist.
    CopyStarted = 0,
    /// The segment can be read.
    CopyFinished = 1,
    /// Some of the objects may have been deleted.
    DeleteStarted = 2,
    /// All objects have been deleted.
    DeleteFinished = 3,
}

impl SegmentState {
    pub(super) fn from_code(code: i8) -> Option<Self> {
        let all = [Self::CopyStarted, Self::CopyFinished, Self::DeleteStarted, Self::DeleteFinished];
        all.into_iter().find(|state| *state as i8 == code)
    }
}
