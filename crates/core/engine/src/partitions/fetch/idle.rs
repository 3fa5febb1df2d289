//! Decides which partitions of a session are idle, and activates them when their replicas change.
//!
//! To *visit* a partition is to look up its replica and read any new records. A request does not visit the idle
//! partitions of its session, so the request's cost depends only on the partitions that have changed. A partition is
//! idle if a visit would have no effect: the response would omit it, and the leader has already recorded the follower's
//! position.
//!
//! Whether a partition is idle depends on the replica, the request's parameters and the ACLs. A change to any of them
//! activates the partition. Changes to the partition's metadata or to its followers' brokers need no separate handling,
//! because they also change the replica. [`Fetches::find_lost_wakeup`] checks this reasoning with a full scan.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::LogId;

use super::Fetches;
use super::plan::View;
use super::requester::FetchRequester;
use super::session::CachedPartition;
use crate::context::Context;
use crate::replica::IdleFetch;

/// Returns the partition's log if the partition is idle.
pub(super) fn idle_log(requester: &FetchRequester, partition: &CachedPartition, view: View<'_>) -> Option<LogId> {
    let found = requester.look_up(&partition.request, view).ok()?;
    let is_reported = partition.reported == Some((found.high_watermark.get(), found.log_start_offset.get()));

    let is_recorded = || {
        requester.follower.is_none_or(|follower| {
            let position = follower.position(&partition.request, &found, view.image);
            view.replicas.get(found.log).is_some_and(|replica| replica.has_recorded(position))
        })
    };
    (found.from >= found.bound && found.redirect.is_none() && is_reported && is_recorded()).then_some(found.log)
}

impl Fetches {
    /// Activates a partition in every session in which it is idle. If such a session has a parked request, that request
    /// now also waits for records from this partition.
    pub(crate) fn on_replica_changed(&mut self, log: LogId) {
        self.activate_where(log, |_, _| true);
    }

    /// Like [`Self::on_replica_changed`], but only for the sessions that now need to visit the partition.
    pub(crate) fn recheck_idle(&mut self, log: LogId, view: View<'_>) {
        self.activate_where(log, |requester, partition| idle_log(requester, partition, view) != Some(log));
    }

    fn activate_where(&mut self, log: LogId, needs_visit: impl Fn(&FetchRequester, &CachedPartition) -> bool) {
        if !self.sessions.has_idle_partitions() {
            return;
        }

        for (id, max_bytes) in self.sessions.activate_where(log, needs_visit) {
            self.parked.watch(id, log, max_bytes.into());
        }
    }

    /// Reauthorizes the partitions that consumers fetch. Requests in flight are checked now, and idle partitions are
    /// checked at their next visit.
    pub(crate) fn on_acls_changed(&mut self, cx: &mut Context<'_>) {
        for fetch in self.pending.values_mut() {
            fetch.requester.authorize(&mut fetch.slots, cx);
        }

        for log in self.sessions.idle_consumer_logs() {
            self.on_replica_changed(log);
        }
    }

    /// Removes and returns a follower's last fetch of a partition that is no longer idle. The leader must record that
    /// fetch before its next ISR check.
    pub(crate) fn pop_idle_fetch(&mut self) -> Option<IdleFetch> {
        self.sessions.pop_idle_fetch()
    }

    /// Returns the latest fetch from each follower session in which the partition is idle.
    pub(crate) fn idle_fetches(&self, log: LogId) -> Vec<IdleFetch> {
        self.sessions.idle_fetches(log)
    }

    /// Checks that every partition marked as idle really is idle. Returns a description of the first violation.
    pub(crate) fn find_lost_wakeup(&self, view: View<'_>) -> Option<String> {
        let mut idle = self.sessions.idle_partitions();
        let (log, requester, partition) =
            idle.find(|(log, it, partition)| idle_log(it, partition, view) != Some(*log))?;
        let found = requester.look_up(&partition.request, view);
        Some(format!("{log} is idle in the fetch session of {requester:?} as {partition:?}, but is now {found:?}"))
    }
}
