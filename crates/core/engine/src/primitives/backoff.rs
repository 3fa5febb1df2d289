//! Exponential backoff.

use super::time::Mono;

/// After this many doublings, every delay has reached its maximum. The limit keeps the shift from overflowing.
const MAX_DOUBLINGS: u32 = 20;

/// The delay after the first failure, and the longest delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Delays {
    pub initial_ms: i64,
    pub max_ms: i64,
}

/// Counts the consecutive failures of an operation, and delays its next attempt. Each failure doubles the delay.
#[derive(Debug, Default)]
pub struct Backoff {
    failures: u32,
    until: Mono,
}

impl Backoff {
    /// Counts a failure, and starts the next delay.
    pub fn record_failure(&mut self, now: Mono, delays: Delays) {
        let doubled_ms = delays.initial_ms.saturating_mul(1 << self.failures.min(MAX_DOUBLINGS));
        self.until = now.plus_ms(doubled_ms.min(delays.max_ms));
        self.failures = self.failures.saturating_add(1);
    }

    /// Makes the next failure the first one. A delay that is running continues.
    pub const fn forget_failures(&mut self) {
        self.failures = 0;
    }

    /// Forgets the failures, and ends the delay.
    pub fn reset(&mut self) {
        *self = Self::default();
    }

    /// Returns the number of consecutive failures.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.failures
    }

    /// Returns when the next attempt may start, which can be in the past.
    #[must_use]
    pub const fn until(&self) -> Mono {
        self.until
    }

    /// Returns whether the next attempt must still wait.
    #[must_use]
    pub fn is_running(&self, now: Mono) -> bool {
        now < self.until
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    fn fail(backoff: &mut Backoff) -> u64 {
        backoff.record_failure(Mono::default(), Delays { initial_ms: 50, max_ms: 1000 });
        backoff.until().as_micros() / 1000
    }

    #[test]
    fn the_delay_doubles_up_to_its_maximum() {
        let mut backoff = Backoff::default();
        let delays_ms: Vec<u64> = (0..100).map(|_| fail(&mut backoff)).collect();
        assert_eq!(delays_ms[..5], [50, 100, 200, 400, 800]);
        assert_eq!(delays_ms[5..], [1000; 95]);
    }

    #[test]
    fn only_a_reset_ends_a_running_delay() {
        let mut backoff = Backoff::default();
        fail(&mut backoff);
        backoff.forget_failures();
        assert!(backoff.is_running(Mono::default()));
        assert_eq!(fail(&mut backoff), 50);

        backoff.reset();
        assert!(!backoff.is_running(Mono::default()));
        assert_eq!(fail(&mut backoff), 50);
    }
}
