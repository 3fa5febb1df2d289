//! Parks fetches from early followers. A follower is early if it learns of a leader change before the new leader does.
//!
//! An error for a partition in a follower's request is normally returned immediately. In two cases, the partition waits
//! instead:
//!
//! - The partition is unknown or the request has a newer leader epoch, so this node's metadata is behind.
//! - This node leads in the requested epoch, but is still opening or truncating the log.
//!
//! An Apache Kafka follower backs off for a second after an error (`replica.fetch.backoff.ms`), which stalls `acks=all`
//! writes. A waiting partition's error is therefore held back for up to `max_wait_ms`. A waiting partition does not
//! delay the other partitions of the request. If they are ready first, an incremental response omits the waiting
//! partition (KIP-227). A full response must include every partition, so it includes the waiting partition's error.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, PartitionId};

use super::plan::View;
use super::requester::FetchRequester;
use super::{Fetches, PartitionRequest, SHORT_WAIT_MS, Slot, TopicKey};
use crate::context::{Context, Timer};
use crate::interface::input::RequestId;
use crate::replica::Replicas;

/// When a log opens, a waiting request is served again only if it has at most this many partitions. A larger request is
/// completed within `SHORT_WAIT_MS` instead, because serving it again each time one of its logs opens would take
/// quadratic time.
const MAX_RETRIED_SLOTS: usize = 100;

impl FetchRequester {
    /// Returns the log to wait for after a lookup failed with `code`, or `None` if waiting would not help.
    ///
    /// Only requests with topic ids (version 13 and later) wait. Brokers use topic ids at every supported
    /// `metadata.version`.
    pub(super) fn awaited_log(
        &self,
        request: &PartitionRequest,
        code: ErrorCode,
        replicas: &Replicas,
    ) -> Option<LogId> {
        let (Some(_), Some(epoch), TopicKey::Id(topic_id)) =
            (self.follower, request.current_leader_epoch, &request.topic)
        else {
            return None;
        };

        let log = LogId { topic_id: *topic_id, partition: PartitionId::new(request.partition) };
        let is_initializing = || {
            let replica = replicas.get(log).filter(|it| it.is_leader() && it.leader_epoch() == epoch);
            replica.is_some_and(|replica| replica.is_opening() || replica.is_reopening())
        };

        let is_early = matches!(
            code,
            ErrorCode::UnknownLeaderEpoch | ErrorCode::UnknownTopicId | ErrorCode::UnknownTopicOrPartition
        );
        (is_early || (code == ErrorCode::NotLeaderOrFollower && is_initializing())).then_some(log)
    }

    /// Returns whether a waiting partition can now be served or rejected permanently.
    pub(super) fn is_wait_over(&self, slot: &Slot, replicas: &Replicas, cx: &Context<'_>) -> bool {
        let still_awaits = || {
            let code = self.look_up(&slot.request, View::of(replicas, cx)).err();
            code.is_some_and(|code| self.awaited_log(&slot.request, code, replicas).is_some())
        };
        slot.awaits.is_some() && !still_awaits()
    }
}

impl Fetches {
    /// Unparks and returns the fetches that were waiting for this log's metadata or for the log to open. The caller
    /// must [serve](Self::serve) them like new requests.
    pub(crate) fn take_awaiting(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) -> Vec<RequestId> {
        let ids = self.awaiting.get(&log).into_iter().flatten().copied();
        let is_large = |id: &RequestId| self.pending.get(id).is_some_and(|fetch| fetch.slots.len() > MAX_RETRIED_SLOTS);
        let (large, small): (Vec<_>, Vec<_>) = ids.partition(is_large);
        for id in large {
            self.complete_soon(id, cx);
        }

        let is_ready = |id: &RequestId| {
            let fetch = self.pending.get(id);
            fetch.is_some_and(|fetch| fetch.slots.iter().any(|slot| fetch.requester.is_wait_over(slot, replicas, cx)))
        };

        let ready: Vec<RequestId> = small.into_iter().filter(is_ready).collect();
        for id in &ready {
            self.unpark(*id, cx);
        }

        ready
    }

    fn complete_soon(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let soon = cx.now.mono.plus_ms(SHORT_WAIT_MS);
        if let Some(fetch) = self.pending.get_mut(&id)
            && let Some(deadline) = fetch.deadline.filter(|deadline| *deadline > soon)
        {
            cx.timers.cancel(deadline, Timer::Fetch(id));
            fetch.limit_wait(soon);
            cx.timers.set(soon, Timer::Fetch(id));
        }
    }
}
