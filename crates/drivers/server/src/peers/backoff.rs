//! Exponential backoff for reconnecting to an unavailable node.

use std::time::Duration;

use tokio::time::Instant;

use crate::host::random;

const INITIAL_BACKOFF_MS: u64 = 50;
const MAX_BACKOFF_MS: u64 = 1000;

/// The consecutive failures since the node last responded, and the resulting delay.
#[derive(Debug, Default)]
pub(super) struct Backoff {
    failures: u32,
    until: Option<Instant>,
}

impl Backoff {
    /// Resets the backoff after a successful response.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }

    /// Records a failed connection attempt and starts the next delay.
    pub(super) fn on_connect_failed(&mut self) {
        let backoff_ms = backoff_ms(self.failures);
        self.failures += 1;
        // Add ±20% jitter, so that nodes do not all reconnect at the same moment.
        let fifth = backoff_ms / 5;
        let jitter = u64::try_from(random::number() % u128::from(2 * fifth + 1)).unwrap_or(0);
        self.until = Some(Instant::now() + Duration::from_millis(backoff_ms - fifth + jitter));
    }

    /// Records a broken connection. The first failure causes no delay, because the node may simply have restarted.
    pub(super) fn on_disconnected(&mut self) {
        if self.failures > 0 {
            self.on_connect_failed();
        } else {
            self.failures = 1;
        }
    }

    /// Waits for the current delay to end.
    pub(super) async fn wait(&self) {
        if let Some(until) = self.until {
            tokio::time::sleep_until(until).await;
        }
    }
}

/// Returns the delay for a given number of earlier `failures`. It doubles with each failure, up to a limit.
fn backoff_ms(failures: u32) -> u64 {
    INITIAL_BACKOFF_MS.saturating_mul(1 << failures.min(10)).min(MAX_BACKOFF_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_up_to_one_second() {
        assert_eq!([0, 1, 2, 3, 4, 5, 6, 99].map(backoff_ms), [50, 100, 200, 400, 800, 1000, 1000, 1000]);
    }

    #[tokio::test]
    async fn first_disconnect_causes_no_backoff() {
        let mut backoff = Backoff::default();
        backoff.on_disconnected();
        assert_eq!(backoff.until, None);
        backoff.on_disconnected();
        assert!(backoff.until.is_some());
        backoff.reset();
        assert_eq!(backoff.until, None);
        backoff.on_connect_failed();
        assert!(backoff.until.is_some(), "a failed connection attempt backs off immediately");
    }
}
