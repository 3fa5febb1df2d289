//! Request coalescing: concurrent requests from different connections share one step of the core.
//!
//! One step for all of them is cheaper than one step each. If no other connection is sending requests, the core
//! processes a request immediately.

use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;

use ottla_engine::Mono;
use ottla_engine::input::ConnectionId;

/// Requests from two connections count as concurrent if they arrive within this interval.
const CONCURRENT_MICROS: u64 = 1000;

/// Tracks the most recent request, and whether a coalesced step is scheduled.
#[derive(Debug, Default)]
pub(super) struct Coalescer {
    last_connection: AtomicU64,
    last_micros: AtomicU64,
    is_scheduled: AtomicBool,
}

impl Coalescer {
    /// Records that `connection` is submitting requests. Returns whether another connection did so just before, in
    /// which case more are likely to follow.
    pub(super) fn is_concurrent(&self, connection: ConnectionId, now: Mono) -> bool {
        let is_another = self.last_connection.swap(connection.0, Ordering::Relaxed) != connection.0;
        let before = self.last_micros.swap(now.as_micros(), Ordering::Relaxed);
        is_another && now.as_micros().saturating_sub(before) < CONCURRENT_MICROS
    }

    /// Returns whether the caller must schedule a step. Returns false if a scheduled step has not
    /// [begun](Self::begin_step) yet.
    pub(super) fn schedule(&self) -> bool {
        !self.is_scheduled.swap(true, Ordering::AcqRel)
    }

    /// Must be called before any step reads the inbox, so that later requests schedule a new step.
    pub(super) fn begin_step(&self) {
        self.is_scheduled.store(false, Ordering::Release);
    }
}

/// Lets other ready tasks run first. Unlike tokio's `yield_now`, this leaves the task where an idle worker can steal
/// it, in case the next task blocks the current worker.
pub(super) async fn yield_to_ready_tasks() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_requests_of_different_connections_within_a_millisecond_are_concurrent() {
        let coalescer = Coalescer::default();
        let is_concurrent =
            |connection, micros| coalescer.is_concurrent(ConnectionId(connection), Mono::from_micros(micros));
        assert!(!is_concurrent(1, 5000) && !is_concurrent(1, 5010), "a single connection");
        assert!(is_concurrent(2, 5020) && is_concurrent(1, 6019));
        assert!(!is_concurrent(2, 7019), "too late");
    }

    #[test]
    fn a_step_is_scheduled_once() {
        let coalescer = Coalescer::default();
        assert!(coalescer.schedule() && !coalescer.schedule());
        coalescer.begin_step();
        assert!(coalescer.schedule());
    }
}
