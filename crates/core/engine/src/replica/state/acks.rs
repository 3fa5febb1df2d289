//! Tracks the appends that are waiting to be acknowledged.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset, Timestamp};

use crate::interface::event::Cause;
use crate::interface::input::RequestId;

/// The capacity that an empty queue keeps after a burst of appends.
const RETAINED_CAPACITY: usize = 32;

/// The producer's `acks` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Acks {
    /// `acks=0`: no response.
    None,
    /// `acks=1`: the leader has written the batch. Unless flushes are off, a replica treats it as [`Self::All`].
    Leader,
    /// `acks=-1`: every in-sync replica has the batch.
    All,
}

impl Acks {
    pub(crate) const fn from_wire(acks: i16) -> Option<Self> {
        match acks {
            0 => Some(Self::None),
            1 => Some(Self::Leader),
            -1 => Some(Self::All),
            _ => None,
        }
    }
}

/// Identifies one partition of one produce request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProduceSlot {
    pub(crate) request: RequestId,
    /// The partition's index within the request, counted across all its topics.
    pub(crate) slot: usize,
}

/// Identifies one partition of one WriteTxnMarkers request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MarkerSlot {
    pub(crate) request: RequestId,
    /// Three indexes: the marker within the request, the topic within the marker, and the partition within the topic.
    pub(crate) position: (usize, usize, usize),
}

/// The source of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Waiter {
    /// A produce request.
    Produce(ProduceSlot),
    /// A WriteTxnMarkers request.
    Marker(MarkerSlot),
    /// A write by the coordinator shard that owns `log`. `batch` is the shard's number for that write.
    Coordinator { log: LogId, batch: u64 },
}

impl Waiter {
    /// Returns the cause to record for the append.
    pub(crate) const fn cause(self) -> Cause {
        match self {
            Self::Produce(waiter) => Cause::Request(waiter.request),
            Self::Marker(_) | Self::Coordinator { .. } => Cause::Node,
        }
    }
}

/// The result of a successful append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Acked {
    pub(crate) base_offset: Offset,
    /// Set if the topic uses `LogAppendTime`, and for duplicates.
    pub(crate) log_append_time: Option<Timestamp>,
    pub(crate) is_duplicate: bool,
}

/// The reason why an append failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AppendError {
    pub(crate) code: ErrorCode,
    /// An explanation for the operator, if the code alone is not enough.
    pub(crate) detail: Option<Arc<str>>,
}

impl From<ErrorCode> for AppendError {
    fn from(code: ErrorCode) -> Self {
        Self { code, detail: None }
    }
}

/// The final result for one waiter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Completion {
    pub(crate) waiter: Waiter,
    pub(crate) outcome: Result<Acked, AppendError>,
}

/// The waiters of one replica. Each one completes exactly once.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    leader: AckQueue,
    all: AckQueue,
}

impl Waiters {
    /// Holds `outcome` back until the records below `end` satisfy `acks`.
    pub(crate) fn wait(&mut self, end: Offset, acks: Acks, waiter: Waiter, outcome: Result<Acked, ErrorCode>) {
        match acks {
            // Even `acks=0` waits for the write, because the connection must be closed if the write fails.
            Acks::None | Acks::Leader => self.leader.wait(end, waiter, outcome),
            Acks::All => self.all.wait(end, waiter, outcome),
        }
    }

    /// Completes the waiters for the leader up to `leader_end`, and those for all replicas up to `committed_end`.
    pub(crate) fn complete(&mut self, leader_end: Offset, committed_end: Offset, done: &mut impl Extend<Completion>) {
        self.leader.complete_up_to(leader_end, done);
        self.all.complete_up_to(committed_end, done);
    }

    /// Fails the producers that wait for the followers.
    pub(crate) fn fail_replicating_producers(&mut self, code: ErrorCode, done: &mut impl Extend<Completion>) {
        self.all.waiting.retain(|held| {
            let is_producer = matches!(held.waiter, Waiter::Produce(_));
            if is_producer {
                done.extend([Completion { waiter: held.waiter, outcome: Err(code.into()) }]);
            }
            !is_producer
        });
    }

    /// Fails the waiters whose end offset is above `reached`.
    pub(crate) fn fail_beyond(&mut self, reached: Offset, failure: &AppendError, done: &mut impl Extend<Completion>) {
        self.leader.fail_beyond(reached, failure, done);
        self.all.fail_beyond(reached, failure, done);
    }
}

/// A waiter whose outcome is held back until the records below `end` satisfy its `acks`.
#[derive(Debug)]
struct Held {
    end: Offset,
    waiter: Waiter,
    outcome: Result<Acked, ErrorCode>,
}

/// The waiters with the same `acks`. Invariant: they are ordered by end offset, and then by arrival.
#[derive(Debug, Default)]
struct AckQueue {
    waiting: VecDeque<Held>,
}

impl AckQueue {
    fn wait(&mut self, end: Offset, waiter: Waiter, outcome: Result<Acked, ErrorCode>) {
        // A new waiter usually belongs at the back of the queue. Only the waiter for a duplicate batch arrives out of
        // order.
        let held = Held { end, waiter, outcome };
        if self.waiting.back().is_none_or(|last| last.end <= end) {
            self.waiting.push_back(held);
        } else {
            self.waiting.insert(self.count_up_to(end), held);
        }
    }

    /// Completes all waiters whose end offset is at or below `reached`.
    #[inline]
    fn complete_up_to(&mut self, reached: Offset, done: &mut impl Extend<Completion>) {
        while let Some(held) = self.waiting.pop_front_if(|held| held.end <= reached) {
            done.extend([Completion { waiter: held.waiter, outcome: held.outcome.map_err(Into::into) }]);

            if self.waiting.is_empty() {
                self.waiting.shrink_to(RETAINED_CAPACITY);
            }
        }
    }

    fn count_up_to(&self, offset: Offset) -> usize {
        self.waiting.partition_point(|held| held.end <= offset)
    }

    /// Fails all waiters whose end offset is above `reached`.
    fn fail_beyond(&mut self, reached: Offset, failure: &AppendError, done: &mut impl Extend<Completion>) {
        let failed = self.waiting.drain(self.count_up_to(reached)..);
        done.extend(failed.map(|held| Completion { waiter: held.waiter, outcome: Err(failure.clone()) }));
    }
}
