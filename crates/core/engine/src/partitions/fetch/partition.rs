//! One partition of a Fetch request: what was requested, and what the lookup found.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, TopicId};
use ottla_storage_api::log::{LogRead, OffsetAndEpoch, ReadSlice};

use crate::metadata::{LeaderHint, TopicRef};

/// Identifies a topic: by id since version 13, by name before that.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TopicKey {
    Name(Arc<str>),
    Id(TopicId),
}

impl TopicKey {
    pub(super) fn to_ref(&self) -> TopicRef<'_> {
        match self {
            Self::Name(name) => TopicRef::Name(name),
            Self::Id(id) => TopicRef::Id(*id),
        }
    }
}

/// A topic and a partition index.
pub(super) type PartitionKey = (TopicKey, i32);

/// The fetch parameters for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PartitionRequest {
    pub(super) topic: TopicKey,
    pub(super) partition: i32,
    pub(super) fetch_offset: i64,
    pub(super) max_bytes: u32,
    pub(super) current_leader_epoch: Option<LeaderEpoch>,
    /// The epoch of the client's last fetched record, if it sends one.
    pub(super) last_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    pub(super) log_start_offset: i64,
}

impl PartitionRequest {
    pub(super) fn key(&self) -> PartitionKey {
        (self.topic.clone(), self.partition)
    }
}

/// One partition that a request visits.
#[derive(Debug)]
pub(super) struct Slot {
    pub(super) request: PartitionRequest,
    /// The error for a partition that the client may not read.
    pub(super) denial: Option<ErrorCode>,
    pub(super) lookup: Result<PartitionLookup, ErrorCode>,
    /// The log that this partition waits for, if any. A partition waits if the follower has newer metadata than this
    /// node, or if the log is still being opened or truncated. While it waits, the error in `lookup` does not complete
    /// the request.
    pub(super) awaits: Option<LogId>,
    /// Whether the request's latest read job includes the partition. Its reads are in the order of their slots.
    pub(super) is_in_job: bool,
    pub(super) read: Option<ReadSlice>,
    /// The read from remote storage whose result the slot lacks. Boxed, because few slots have one.
    pub(super) remote_read: Option<Box<LogRead>>,
    /// What `lookup` held before a follower's read met damage.
    pub(super) before_damage: Option<Box<PartitionLookup>>,
    /// The leader that the response names along with the error in `lookup`.
    pub(super) leader: Option<Box<LeaderHint>>,
    /// Whether the response omits the partition, because the requester's session has nothing new for it.
    pub(super) is_omitted: bool,
}

impl Slot {
    /// Returns a slot that has yet to be authorized and looked up.
    pub(super) const fn new(request: PartitionRequest) -> Self {
        Self {
            request,
            denial: None,
            lookup: Err(ErrorCode::UnknownServerError),
            awaits: None,
            is_in_job: false,
            read: None,
            remote_read: None,
            before_damage: None,
            leader: None,
            is_omitted: false,
        }
    }

    pub(super) fn read_bytes(&self) -> u64 {
        self.read.as_ref().map_or(0, |read| read.records.size_bytes() as u64)
    }

    /// Returns whether the result must be sent without waiting for `min_bytes`: a diverging epoch, a preferred read
    /// replica, or an error (unless `awaits` is set).
    pub(super) fn is_urgent(&self) -> bool {
        self.lookup.as_ref().map_or(self.awaits.is_none(), |found| found.redirect.is_some())
    }
}

/// A partition's offsets at the time of the lookup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PartitionLookup {
    pub(super) log: LogId,
    pub(super) from: Offset,
    /// The upper bound for the read, exclusive.
    pub(super) bound: Offset,
    pub(super) high_watermark: Offset,
    pub(super) last_stable_offset: Offset,
    pub(super) log_start_offset: Offset,
    /// See [`Replica::erased_below`](crate::replica::Replica::erased_below).
    pub(super) erased_below: Offset,
    /// If set, the response carries this instead of records.
    pub(super) redirect: Option<Redirect>,
}

impl PartitionLookup {
    pub(super) fn has_records(&self) -> bool {
        self.from < self.bound && self.redirect.is_none()
    }
}

/// A partition result that sends the requester to another offset or replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Redirect {
    /// The requester's log has diverged, and matches this log at most up to this epoch and end offset (KIP-595).
    Diverging(OffsetAndEpoch),
    /// The consumer should fetch from this replica in its own rack (KIP-392).
    PreferredReplica(NodeId),
}
