//! The broker's client of the share coordinators (KIP-932). The group coordinator and the share-partition leader use
//! it to reach the [durable state](crate::coordinators::share_state) of share-partitions.
//!
//! An operation is retried until it has a final result, or for [`RETRY_TIMEOUT_MS`]. If it fails with
//! COORDINATOR_NOT_AVAILABLE, it may still take effect. Concurrent operations on one share-partition may be reordered.

pub(crate) mod messages;
pub(crate) mod values;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use self::messages::StateApi;
use crate::api::ENTRIES_PER_STEP;
use crate::calls::leader_calls::{CallItem, LeaderCalls};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::input::RequestId;
use crate::interface::peer::{CallId, Link};
use crate::metadata::{Image, SHARE_STATE_TOPIC, coordinator_log};
use crate::primitives::time::Mono;

pub(crate) use self::values::{DeliveryState, ShareState, StateBatch, StateOperation, StoredState};
pub(crate) use crate::metadata::SharePartitionKey;

/// How long an operation is retried. This outlasts a coordinator's failover, but not a client's request timeout.
const RETRY_TIMEOUT_MS: i64 = 20_000;
/// The same for a summary. Monitoring tools read summaries, and should not wait for a failover.
const SUMMARY_RETRY_TIMEOUT_MS: i64 = 1_500;

/// The component that waits for the result of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StateRequester {
    /// The share-partition leader, with a number of its choice.
    Leader(u64),
    /// The group coordinator, with the number of a share group's change.
    Group(u64),
    /// The group coordinator, for a DescribeShareGroupOffsets request.
    Offsets(OffsetsEntry),
}

/// A partition in a DescribeShareGroupOffsets response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct OffsetsEntry {
    pub(crate) request: RequestId,
    /// The indexes of the group, the topic and the partition.
    pub(crate) position: [usize; 3],
}

/// An operation that has ended.
#[derive(Debug)]
pub(crate) struct StateOutcome {
    pub(crate) requester: StateRequester,
    pub(crate) key: SharePartitionKey,
    /// The stored state for a read, and the default state for any other operation.
    pub(crate) result: Result<ShareState, ErrorCode>,
    /// See [`StoredState::leader_epoch`].
    pub(crate) leader_epoch: LeaderEpoch,
}

#[derive(Debug)]
struct PendingOperation {
    requester: StateRequester,
    key: SharePartitionKey,
    operation: StateOperation,
    deadline: Mono,
}

/// The operations in progress.
#[derive(Debug, Default)]
pub(crate) struct Persister {
    submitted: Vec<(StateRequester, SharePartitionKey, StateOperation)>,
    calls: LeaderCalls<PendingOperation>,
    finished: VecDeque<StateOutcome>,
    needs_topic: bool,
    is_stopping: bool,
}

impl Persister {
    /// Starts an operation. [`Self::poll`] reports its result exactly once.
    pub(crate) fn submit(&mut self, requester: StateRequester, key: SharePartitionKey, operation: StateOperation) {
        self.submitted.push((requester, key, operation));
    }

    /// Stops sending a requester's operations. Their results may not be reported.
    pub(crate) fn cancel(&mut self, requester: StateRequester) {
        self.submitted.retain(|submitted| submitted.0 != requester);
        self.calls.remove_where(|pending| pending.requester == requester);
    }

    /// Returns whether [`Self::poll`] or [`Self::take_need_for_topic`] has anything to do.
    pub(crate) fn has_queued_work(&self) -> bool {
        !self.finished.is_empty() || !self.submitted.is_empty() || self.calls.has_unsent() || self.needs_topic
    }

    /// Returns the next operation that has ended, if any. If none has, sends the queued operations first.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Option<StateOutcome> {
        if self.finished.is_empty() && (!self.submitted.is_empty() || self.calls.has_unsent()) {
            self.send(cx);
        }
        self.finished.pop_front()
    }

    fn send(&mut self, cx: &mut Context<'_>) {
        for (requester, key, operation) in self.submitted.drain(..) {
            let is_summary = operation == StateOperation::ReadSummary;
            let deadline = cx.now.mono.plus_ms(if is_summary { SUMMARY_RETRY_TIMEOUT_MS } else { RETRY_TIMEOUT_MS });
            self.calls.push(PendingOperation { requester, key, operation, deadline });
        }

        if self.is_stopping {
            return self.fail_where(|_| true);
        }

        for leaderless in self.calls.send(cx) {
            self.needs_topic |= cx.image.topics.by_name(SHARE_STATE_TOPIC).is_none();
            self.calls.retry(leaderless, cx);
        }
    }

    /// Returns whether an operation has found `__share_group_state` missing since the last call.
    pub(crate) fn take_need_for_topic(&mut self) -> bool {
        core::mem::take(&mut self.needs_topic)
    }

    /// Handles a coordinator's response, or the request's failure (`None`).
    pub(crate) fn on_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let mut results = OrdMap::from_iter(body.map(messages::parse_response).unwrap_or_default());
        for pending in self.calls.complete(call) {
            match results.remove(&pending.key.log).unwrap_or(Err(ErrorCode::NetworkException)) {
                Err(
                    ErrorCode::CoordinatorLoadInProgress
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::NotCoordinator
                    | ErrorCode::NetworkException
                    | ErrorCode::RequestTimedOut,
                ) => self.calls.retry(pending, cx),
                // The partition may be so new that the coordinator's metadata does not have it yet.
                Err(ErrorCode::UnknownTopicOrPartition) if cx.image.partition(pending.key.log).is_some() => {
                    self.calls.retry(pending, cx);
                }
                result => self.finish(pending, result),
            }
        }
    }

    pub(crate) fn on_timer(&mut self, cx: &mut Context<'_>) {
        self.fail_where(|pending| pending.deadline <= cx.now.mono);
        self.calls.on_timer(cx);
    }

    /// Fails all pending and future operations, so that their requests do not delay the shutdown.
    pub(crate) fn stop(&mut self) {
        self.is_stopping = true;
        self.fail_where(|_| true);
    }

    fn fail_where(&mut self, is_failed: impl Fn(&PendingOperation) -> bool) {
        for pending in self.calls.remove_where(is_failed) {
            self.finish(pending, Err(ErrorCode::CoordinatorNotAvailable));
        }
    }

    fn finish(&mut self, pending: PendingOperation, result: Result<StoredState, ErrorCode>) {
        let PendingOperation { requester, key, .. } = pending;
        let leader_epoch = result.as_ref().map_or(LeaderEpoch::new(-1), |it| it.leader_epoch);
        self.finished.push_back(StateOutcome { requester, key, result: result.map(|it| it.state), leader_epoch });
    }
}

impl CallItem for PendingOperation {
    const LINK: Link = Link::ShareState;
    const TIMER: Timer = Timer::ShareState;
    const TIMEOUT_MS: i64 = 10_000;
    /// A request is for one group. With one call at a time, each group would wait for the commits of all others.
    const MAX_CALLS: usize = 64;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        50
    }

    fn log(&self, image: &Image) -> Option<LogId> {
        coordinator_log(image, SHARE_STATE_TOPIC, &self.key.coordinator_key())
    }

    /// Takes the operations with the group and API of the oldest one. Takes only one per partition, because the
    /// response identifies results only by partition.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let mut batch = Vec::<Self>::new();
        let mut logs = OrdSet::new();
        for pending in core::mem::take(queue) {
            let is_alike = batch.first().is_none_or(|first| {
                first.key.group == pending.key.group
                    && StateApi::of(&first.operation) == StateApi::of(&pending.operation)
            });
            if is_alike && batch.len() < ENTRIES_PER_STEP && logs.insert(pending.key.log) {
                batch.push(pending);
            } else {
                queue.push_back(pending);
            }
        }

        batch.order_by_key(|pending| pending.key.log);
        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let operations: Vec<_> = batch.iter().map(|pending| (pending.key.log, &pending.operation)).collect();
        StateApi::of(&batch[0].operation).request(&batch[0].key.group, &operations)
    }
}
