//! The timer that wakes the core at its next deadline.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_engine::Mono;
use tokio::sync::Notify;

use super::Clock;

const NEVER: u64 = u64::MAX;
/// The minimum interval between ticks, even if the deadline has already passed.
const MIN_SLEEP: Duration = Duration::from_millis(1);

/// Tracks the core's next deadline.
#[derive(Debug)]
pub(super) struct Timer {
    at_micros: AtomicU64,
    deadline_moved: Notify,
}

impl Timer {
    pub(super) fn new() -> Self {
        Self { at_micros: AtomicU64::new(NEVER), deadline_moved: Notify::new() }
    }

    /// Moves the deadline earlier. A deadline later than the current one is ignored. The timer then fires at the
    /// current deadline, and the resulting step sets the later deadline again.
    pub(super) fn set(&self, deadline: Option<Mono>) {
        let Some(deadline) = deadline else { return };
        let micros = deadline.as_micros();
        if self.at_micros.fetch_min(micros, Ordering::AcqRel) > micros {
            self.deadline_moved.notify_one();
        }
    }

    /// Waits for the deadline, then clears it. The core's next step sets a new one.
    pub(super) async fn expired(&self, clock: &Clock) {
        let mut not_before = Some(tokio::time::Instant::now() + MIN_SLEEP);
        loop {
            let at = self.at_micros.load(Ordering::Acquire);
            if at == NEVER {
                self.deadline_moved.notified().await;
                continue;
            }

            if clock.mono().as_micros() >= at {
                if let Some(until) = not_before.take() {
                    tokio::time::sleep_until(until).await;
                }
                self.at_micros.store(NEVER, Ordering::Release);
                return;
            }

            tokio::select! {
                () = tokio::time::sleep_until(clock.instant(Mono::from_micros(at))) => {}
                () = self.deadline_moved.notified() => {}
            }
        }
    }
}
