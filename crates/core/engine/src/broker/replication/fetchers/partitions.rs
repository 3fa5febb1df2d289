//! Keeps a fetcher's session up to date with its replicas. Only the replicas that have changed are evaluated.

use alloc::format;
use alloc::string::String;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId};
use ottla_protocol::messages::RequestBody;

use super::Fetcher;
use crate::context::{Context, Timer};
use crate::interface::peer::FetcherId;
use crate::replica::{FetchPosition, Replica, Replicas, Throttle};

impl Fetcher {
    /// Builds the next Fetch request. Returns `None` if a disk job is still in its grace period, or no partition can be
    /// fetched.
    pub(super) fn next_fetch(
        &mut self,
        id: FetcherId,
        follower: (NodeId, BrokerEpoch),
        replicas: &mut Replicas,
        throttle: &Throttle,
        cx: &mut Context<'_>,
    ) -> Option<RequestBody> {
        let now = cx.now.mono;
        while let Some((_, log)) = self.retries.first().copied().filter(|(at, _)| *at <= now) {
            self.retries.pop_first();
            self.changed.insert(log);
        }

        if throttle.is_exceeded(now) {
            self.changed.append(&mut self.throttled);
        }

        while let Some(log) = self.changed.pop_first() {
            let position = self.evaluate(log, replicas, throttle, cx);
            self.session.set(log, position);
        }

        if self.stalls.is_in_grace_period(now) {
            if let Some(at) = self.stalls.next_timer(now) {
                cx.timers.set(at, Timer::Fetcher(id));
            }
            return None;
        }

        if let Some((at, _)) = self.retries.first() {
            cx.timers.set(*at, Timer::Fetcher(id));
        }

        let mut request = self.session.request(follower, &cx.config.replication)?;
        request.max_wait_ms = self.stalls.on_fetch(now, request.max_wait_ms);

        if let Some((at, _)) = self.retries.first() {
            // End this fetch by the next retry time, because a partition can rejoin the session only in a new request.
            let retry_ms = i32::try_from(at.since_us(now).div_ceil(1000)).unwrap_or(i32::MAX);
            request.max_wait_ms = request.max_wait_ms.min(retry_ms);
        }

        Some(request.into())
    }

    /// Returns the position at which to fetch a partition, or `None` to leave it out of the session.
    fn evaluate(
        &mut self,
        log: LogId,
        replicas: &mut Replicas,
        throttle: &Throttle,
        cx: &mut Context<'_>,
    ) -> Option<FetchPosition> {
        let now = cx.now.mono;
        self.throttled.remove(&log);

        let Some((partition, replica)) = self.partitions.get(&log).zip(replicas.get(log)) else {
            self.stalls.remove(log);
            return None;
        };

        let is_throttled = is_throttled(replica, cx);
        let retry_at = partition.backoff.until().max(if is_throttled { throttle.available_at(now) } else { now });
        if retry_at > now {
            self.retries.insert((retry_at, log));
            self.stalls.remove(log);
            return None;
        }

        if is_throttled {
            self.throttled.insert(log);
        }

        let position = replica.fetch_position();
        match position {
            Some(_) => self.stalls.remove(log),
            None => self.stalls.add(log, self.session.sent_position(log).is_some(), now),
        }

        // Retry saving the log start offset if the last attempt failed.
        if replica.is_log_start_due() {
            replicas.get_mut(log)?.save_log_start(cx.effects);
        }

        position
    }

    /// Checks that the next request would not wrongly omit a partition or fetch it at the wrong position. Returns a
    /// description of the first violation.
    pub(super) fn find_lost_wakeup(&self, replicas: &Replicas, may_correct_epochs: bool) -> Option<String> {
        let retried: OrdSet<LogId> = self.retries.iter().map(|(_, log)| *log).collect();
        let logs = self.partitions.keys().copied().chain(self.session.logs());
        logs.filter(|log| !self.changed.contains(log) && !retried.contains(log)).find_map(|log| {
            let replica = if self.partitions.contains_key(&log) { replicas.get(log) } else { None };
            let actual = replica.and_then(Replica::fetch_position);
            let planned = self.session.next_position(log);

            // Tolerate a missing `last_epoch`: the storage drops the epochs of deleted records before it reports the
            // deletion (ADR 0006). A missed report is still detected, because the log start offsets then differ.
            // A scan or a repair likewise corrects an epoch before it is reported.
            let last_epoch = if may_correct_epochs { actual.and_then(|it| it.last_epoch) } else { None };
            let is_current = actual == planned || actual == planned.map(|it| FetchPosition { last_epoch, ..it });
            (!is_current).then(|| format!("{log} is at {actual:?}, but its fetcher has {planned:?}"))
        })
    }
}

/// Returns whether the replication throttle may hold back a replica. It never holds back a member of the ISR (KIP-73).
pub(super) fn is_throttled(replica: &Replica, cx: &Context<'_>) -> bool {
    let partition = || cx.image.partition(replica.log);
    replica.throttles_own_fetches() && partition().is_some_and(|it| !it.isr.contains(&cx.config.node_id))
}
