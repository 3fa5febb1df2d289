//! Limits how many jobs of one kind run, and pauses them all while the store fails.
//!
//! A failing store fails for every partition. With a backoff per partition, an outage would cause as many requests,
//! and as many abandoned segments, as there are partitions.

use alloc::collections::VecDeque;

use ottla_collections::OrdSet;
use ottla_protocol::ids::LogId;

use super::retries::back_off;
use crate::context::{Context, RemoteTimer};
use crate::primitives::backoff::Backoff;
use crate::primitives::time::Mono;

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
        let limit = if self.backoff.failures() > 0 { 1 } else { limit };
        if self.running >= limit || self.backoff.is_running(now) {
            return None;
        }

        let log = self.waiting.pop_front()?;
        self.is_waiting.remove(&log);
        Some(log)
    }

    pub(super) const fn on_started(&mut self) {
        self.running += 1;
    }

    pub(super) fn on_ended(&mut self, has_store_failed: bool, cx: &mut Context<'_>) {
        self.running = self.running.checked_sub(1).expect("each job that ends has been started");
        if has_store_failed {
            back_off(&mut self.backoff, RemoteTimer::Jobs, cx);
        } else {
            self.backoff.reset();
        }
    }
}
