//! When failed work on remote storage is retried.

use crate::context::{Context, RemoteTimer, Timer};
use crate::primitives::backoff::{Backoff, Delays};

/// The delay after the first failure. It doubles up to `remote.log.manager.task.interval.ms`.
const INITIAL_BACKOFF_MS: i64 = 100;
/// An election or a start-up causes at most this many consecutive failures.
const MAX_TRANSIENT_FAILURES: u32 = 6;

/// Starts the next delay, and sets `timer` for its end. Failures during a delay do not extend it.
pub(super) fn back_off(backoff: &mut Backoff, timer: RemoteTimer, cx: &mut Context<'_>) {
    if backoff.is_running(cx.now.mono) {
        return;
    }

    let delays = Delays { initial_ms: INITIAL_BACKOFF_MS, max_ms: cx.config.remote_storage.max_backoff_ms };
    backoff.record_failure(cx.now.mono, delays);
    cx.timers.set(backoff.until(), Timer::Remote(timer));
}

/// Returns whether the failures have continued for longer than an election or a start-up takes.
pub(super) const fn has_lasted(backoff: &Backoff) -> bool {
    backoff.failures() > MAX_TRANSIENT_FAILURES
}
