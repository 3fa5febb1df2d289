//! How far the disk jobs of a log have come, for the detection of stalls.

use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, NodeId, Uuid};
use ottla_storage_api::log::Ticket;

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
    /// A read that a coordinator needs to load its state.
    Load,
}

/// Identifies a read job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ReadId {
    Fetch(Ticket),
    /// A coordinator has at most one read of a log in flight.
    Load(LogId),
}

/// A read job that has not been reported.
#[derive(Debug)]
pub(crate) struct ReadInFlight {
    pub(crate) id: ReadId,
    pub(crate) job: PendingJob,
    pub(crate) logs: Vec<LogId>,
    /// The follower whose Fetch request waits for it.
    pub(crate) follower: Option<NodeId>,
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
