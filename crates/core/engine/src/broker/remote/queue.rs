//! Limits how many jobs of one kind run, and pauses them all while the store fails.
//!
//! A failing store fails for every partition. With a backoff per partition, an outage would cause as many requests,
//! and as many abandoned segments, as there are partitions.

use alloc::collections::VecDeque;

use ottla_collections::OrdSet;
use ottla_protocol::log::LogId;

use crate::context::{Context, RemoteTimer, Timer};
use crate::primitives::time::Mono;

const INITIAL_BACKOFF_MS: i64 = 100;

/// An exponential backoff, up to `remote.log.manager.task.interval.ms`.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    until: Mono,
    failures: u32,
}

impl Backoff {
    /// Starts the next period, unless one is running, and sets `timer` for its end.
    pub(super) fn start(&mut self, timer: RemoteTimer, cx: &mut Context<'_>) {
        if !self.is_running(cx.now.mono) {
            let delay_ms = (INITIAL_BACKOFF_MS << self.failures.min(20)).min(cx.config.remote_storage.max_backoff_ms);
            *self = Self { until: cx.now.mono.plus_ms(delay_ms), failures: self.failures + 1 };
            cx.timers.set(self.until, Timer::Remote(timer));
        }
    }

    /// Returns whether the failures have continued for longer than an election or a start-up takes.
    pub(super) const fn has_lasted(&self) -> bool {
        self.failures > 6
    }

    pub(super) fn is_running(&self, now: Mono) -> bool {
        now < self.until
    }
}

/// The partitions that wait for a job of one kind, in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct JobQueue {
    waiting: VecDeque<LogId>,
    is_waiting: OrdSet<LogId>,
    running: usize,
    backoff: Backoff,
}

impl JobQueue {
    pub(super) fn push(&mut self, log: LogId) {
        if self.is_waiting.insert(log) {
            self.waiting.push_back(log);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns the next partition, if fewer than `limit` jobs run. After a failure, only one job runs at a time.
    pub(super) fn pop(&mut self, limit: usize, now: Mono) -> Option<LogId> {
        let limit = if self.backoff.failures > 0 { 1 } else { limit };
        if self.running >= limit || self.backoff.is_running(now) {
            return None;
        }
        self.waiting.pop_front().inspect(|log| _ = self.is_waiting.remove(log))
    }

    pub(super) const fn on_started(&mut self) {
        self.running += 1;
    }

    pub(super) fn on_ended(&mut self, has_store_failed: bool, cx: &mut Context<'_>) {
        self.running -= 1;
        if has_store_failed {
            self.backoff.start(RemoteTimer::Jobs, cx);
        } else {
            self.backoff = Backoff::default();
        }
    }
}
