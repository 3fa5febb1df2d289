//! Rate limits for replication (KIP-73) and for the log cleaner.

use ottla_access::quota::TokenBucket;

use crate::primitives::time::Mono;

/// The burst size of an idle throttle, as seconds of traffic at the configured rate.
const BURST_SECONDS: f64 = 1.0;

/// The maximum debt from exempt transfers, as seconds of traffic at the configured rate. This roughly matches Kafka's
/// rate window.
const MAX_EXEMPT_DEBT_SECONDS: f64 = 10.0;

/// The longest wait that [`Throttle::available_at`] returns. Even with a large debt, a waiter checks the throttle at
/// least this often, so it notices a configuration change without being notified.
const MAX_WAIT_MS: u32 = 100;

/// A limit on bytes per second. The size of a transfer is known only afterwards, so a throttle can go into debt.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Throttle {
    bytes_per_second: f64,
    bucket: TokenBucket,
}

impl Default for Throttle {
    /// Returns an unlimited throttle.
    fn default() -> Self {
        Self { bytes_per_second: f64::MAX, bucket: TokenBucket::default() }
    }
}

impl Throttle {
    /// Sets the rate. Changing the rate clears the debt, because repaying it at a lower rate could take hours.
    pub(crate) fn set_rate(&mut self, bytes_per_second: f64) {
        if bytes_per_second != self.bytes_per_second {
            *self = Self { bytes_per_second, bucket: TokenBucket::default() };
        }
    }

    /// Returns whether the throttle is in debt, so that throttled transfers must wait.
    pub(crate) fn is_exceeded(&self, now: Mono) -> bool {
        self.tokens(now) < 0.0
    }

    /// Counts transferred bytes against the rate.
    pub(crate) fn record(&mut self, now: Mono, bytes: u64) {
        self.bucket.take(bytes as f64, self.bytes_per_second, BURST_SECONDS, now.as_micros());
    }

    /// Counts bytes that are exempt from throttling, such as those of an in-sync replica, against the rate. The
    /// resulting debt is capped. Otherwise a sustained burst would keep blocking throttled transfers long after the
    /// burst has ended.
    pub(crate) fn record_exempt(&mut self, now: Mono, bytes: u64) {
        let allowance = (self.tokens(now) + self.bytes_per_second * MAX_EXEMPT_DEBT_SECONDS).max(0.0);
        self.bucket.take(allowance.min(bytes as f64), self.bytes_per_second, BURST_SECONDS, now.as_micros());
    }

    /// Returns when to check [`Self::is_exceeded`] again: when the debt is repaid, but at most [`MAX_WAIT_MS`] from
    /// now. The result is later than `now` if and only if the throttle is exceeded.
    pub(crate) fn available_at(&self, now: Mono) -> Mono {
        let tokens = self.tokens(now);
        if tokens >= 0.0 {
            return now;
        }
        now.plus_ms(TokenBucket::delay_ms(tokens, self.bytes_per_second).clamp(1, MAX_WAIT_MS).into())
    }

    fn tokens(&self, now: Mono) -> f64 {
        let mut bucket = self.bucket;
        bucket.take(0.0, self.bytes_per_second, BURST_SECONDS, now.as_micros())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Mono = Mono::from_micros(0);

    fn throttle(bytes_per_second: f64) -> Throttle {
        let mut throttle = Throttle::default();
        throttle.set_rate(bytes_per_second);
        throttle
    }

    #[test]
    fn default_is_unlimited() {
        let mut throttle = Throttle::default();
        throttle.record(START, u64::MAX);
        assert!(!throttle.is_exceeded(START));
        assert_eq!(throttle.available_at(START.plus_ms(5000)), START.plus_ms(5000));
    }

    #[test]
    fn sender_that_waits_converges_on_the_rate() {
        let mut throttle = throttle(1e6);
        let mut now = START;
        let mut sent = 0;
        while now < START.plus_ms(100_000) {
            if !throttle.is_exceeded(now) {
                throttle.record(now, 300_000);
                sent += 300_000;
            }
            now = throttle.available_at(now);
        }
        assert!((100_900_000..=101_300_000).contains(&sent), "{sent} bytes, expected the burst plus 100 s of quota");
    }

    #[test]
    fn setting_the_rate_resets_the_throttle_only_if_the_rate_changes() {
        let mut throttle = throttle(1000.0);
        throttle.record(START, 1_000_000);
        throttle.set_rate(1000.0);
        assert!(throttle.is_exceeded(START));
        throttle.set_rate(2000.0);
        assert!(!throttle.is_exceeded(START));
    }

    #[test]
    fn rate_of_zero_blocks_after_the_first_transfer() {
        let mut throttle = throttle(0.0);
        let later = START.plus_ms(1_000_000);
        throttle.record(START, 1);
        assert!(throttle.is_exceeded(later));
        assert_eq!(throttle.available_at(later), later.plus_ms(MAX_WAIT_MS.into()));
    }
}
