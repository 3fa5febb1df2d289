//! Keeps a partition with a slow disk job from blocking the other partitions of its leader.
//!
//! A partition has no fetch offset while a disk job is pending. Omitting the partition from the request is not enough,
//! because the leader would reuse the old offset from the fetch session (KIP-227). The partition has to be removed from
//! the session, and can rejoin only with the next request. Most jobs finish quickly, so the fetcher first waits for a
//! grace period. After that, it fetches without the stalled partitions, and lowers `MaxWaitMs` so that they can rejoin
//! soon.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::LogId;

use crate::primitives::time::Mono;

/// How long a fetch waits for the disk jobs triggered by the previous response.
const GRACE_MS: i64 = 20;
/// Limits a fetch's `MaxWaitMs` while partitions are stalled. The limit is the age of the newest stall, including the
/// grace period, divided by this value. This bounds how long a partition waits to rejoin the session after its job
/// ends.
const POLL_DIVISOR: u64 = 8;

/// The pending disk jobs among the partitions of one fetcher.
#[derive(Debug, Default)]
pub(super) struct Stalls {
    /// When the fetcher stops waiting for pending disk jobs. `None` until a pending job delays the next fetch.
    grace_deadline: Option<Mono>,
    /// The deadline of the most recently set grace period timer.
    timer: Mono,
    /// The partitions with a pending job that are still in the session.
    busy: OrdSet<LogId>,
    /// The partitions with a pending job that are outside the session, and when each one stalled.
    since: OrdMap<LogId, Mono>,
}

impl Stalls {
    /// Records that a partition has a pending job.
    pub(super) fn add(&mut self, log: LogId, is_in_session: bool, now: Mono) {
        if is_in_session {
            self.busy.insert(log);
        } else {
            self.since.entry(log).or_insert(now);
        }
    }

    /// Records that the fetcher no longer waits for a partition's job.
    pub(super) fn remove(&mut self, log: LogId) {
        self.busy.remove(&log);
        self.since.remove(&log);
    }

    /// Returns whether the next fetch should keep waiting for a pending job. The first call that finds such a job
    /// starts the grace period.
    pub(super) fn is_in_grace_period(&mut self, now: Mono) -> bool {
        !self.busy.is_empty() && now < *self.grace_deadline.get_or_insert(now.plus_ms(GRACE_MS))
    }

    /// Returns whether a pending job has outlasted the grace period.
    pub(super) fn is_overdue(&self, now: Mono) -> bool {
        !self.since.is_empty() || (!self.busy.is_empty() && self.grace_deadline.is_some_and(|at| at <= now))
    }

    /// Returns the deadline of the timer to set for the end of the grace period, or `None` if an earlier timer is
    /// pending. Setting a timer for every fetch would wake the node thousands of times per second.
    pub(super) fn next_timer(&mut self, now: Mono) -> Option<Mono> {
        if self.timer > now {
            return None;
        }
        self.timer = self.grace_deadline?;
        Some(self.timer)
    }

    /// Records a fetch, which omits the partitions with a pending job. Returns its `MaxWaitMs`, at most `max_wait_ms`.
    pub(super) fn on_fetch(&mut self, now: Mono, max_wait_ms: i32) -> i32 {
        self.grace_deadline = None;
        while let Some(log) = self.busy.pop_first() {
            self.since.insert(log, now);
        }

        let Some(latest) = self.since.values().max() else { return max_wait_ms };
        let stalled_ms = now.since_us(*latest) / 1000 + GRACE_MS.unsigned_abs();
        i32::try_from(stalled_ms / POLL_DIVISOR).map_or(max_wait_ms, |wait_ms| wait_ms.min(max_wait_ms))
    }
}
