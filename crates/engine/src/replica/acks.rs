//! Tracks the appends that are waiting to be acknowledged.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::LogId;

use crate::event::Cause;
use crate::input::RequestId;

/// The producer's `acks` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Acks {
    /// `acks=0`: no response.
    None,
    /// `acks=1`: the leader has written the batch.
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
    /// A numbered batch of the coordinator shard that owns this log.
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

/// Waiters, ordered by the end offset of their batch.
#[derive(Debug, Default)]
pub(crate) struct AckQueue {
    waiting: BTreeMap<(Offset, Waiter), Result<Acked, ErrorCode>>,
}

impl AckQueue {
    pub(crate) fn wait(&mut self, end: Offset, waiter: Waiter, outcome: Result<Acked, ErrorCode>) {
        self.waiting.insert((end, waiter), outcome);
    }

    /// Completes all waiters whose end offset is at or below `reached`.
    pub(crate) fn complete_up_to(&mut self, reached: Offset, done: &mut impl Extend<Completion>) {
        while let Some(entry) = self.waiting.first_entry() {
            if entry.key().0 > reached {
                return;
            }
            let ((_, waiter), outcome) = entry.remove_entry();
            done.extend([Completion { waiter, outcome: outcome.map_err(AppendError::from) }]);
        }
    }

    pub(crate) fn fail_all(&mut self, code: ErrorCode, done: &mut impl Extend<Completion>) {
        self.fail_beyond(Offset::ZERO, &code.into(), done);
    }

    /// Fails all waiters whose end offset is above `reached`.
    pub(crate) fn fail_beyond(&mut self, reached: Offset, failure: &AppendError, done: &mut impl Extend<Completion>) {
        let first = (reached.next(), Waiter::Produce(ProduceSlot { request: RequestId(0), slot: 0 }));
        let waiting = self.waiting.split_off(&first);
        done.extend(waiting.into_keys().map(|(_, waiter)| Completion { waiter, outcome: Err(failure.clone()) }));
    }
}
