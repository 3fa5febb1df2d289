//! How far the disk jobs of a log have come, for the detection of stalls.

use ottla_protocol::ids::Uuid;

/// The kind of disk job that something waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PendingJob {
    /// An append, a flush that its acknowledgement needs, or any job in the queue of the metadata log.
    Write,
    MetadataFlush,
    Truncation,
    Open,
    FollowerRead,
    ConsumerRead,
}

/// The state of a sequence of disk jobs. It differs from an earlier state if the disk has made progress since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DiskProgress {
    /// The `directory.id` of the log directory.
    pub(crate) log_dir: Uuid,
    pub(crate) pending: Option<PendingJob>,
    /// An offset or a count that changes whenever a job completes.
    pub(crate) position: i64,
}
