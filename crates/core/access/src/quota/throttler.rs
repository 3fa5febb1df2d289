//! Measures usage against quotas with token buckets.
//!
//! Kafka averages usage over a ring of samples, so a throttled client alternates between bursts and long pauses as the
//! samples expire. A token bucket allows the same initial burst, and then holds the client at a steady rate.

use alloc::collections::BTreeMap;

use super::{Limit, QuotaEntity, QuotaKey};

/// Unused buckets are removed only once the total number of buckets reaches this value.
const MIN_BUCKETS_TO_SWEEP: usize = 1024;

/// A token bucket that can go into debt. It starts full.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct TokenBucket {
    /// The number of tokens that have been taken and not yet refilled.
    used: f64,
    /// The refill rate, in tokens per second.
    rate: f64,
    updated_at_micros: u64,
}

impl TokenBucket {
    /// Takes `amount` tokens. The bucket refills at `rate` per second, and holds up to `burst_seconds` of that rate.
    /// Returns the tokens that are left, which are negative while the bucket is in debt.
    pub fn take(&mut self, amount: f64, rate: f64, burst_seconds: f64, now_micros: u64) -> f64 {
        let mut used = self.used_at(now_micros);
        if rate < self.rate {
            // Cap the usage when the quota is lowered. Otherwise an earlier burst could block the client for a long
            // time.
            used = used.min(rate * burst_seconds);
        }

        *self = Self { used: used + amount, rate, updated_at_micros: now_micros.max(self.updated_at_micros) };
        rate * burst_seconds - self.used
    }

    /// Returns the time in ms until a negative balance of `tokens` refills to zero.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates, as intended")]
    pub fn delay_ms(tokens: f64, rate: f64) -> u32 {
        (-tokens / rate * 1000.0 + 0.5) as u32
    }

    /// Returns whether the bucket is full, and therefore equivalent to a new one.
    #[must_use]
    pub fn is_full(&self, now_micros: u64) -> bool {
        self.used_at(now_micros) == 0.0
    }

    fn used_at(&self, now_micros: u64) -> f64 {
        let elapsed_seconds = now_micros.saturating_sub(self.updated_at_micros) as f64 / 1e6;
        (self.used - elapsed_seconds * self.rate).max(0.0)
    }
}

/// The token buckets of all clients that have recently used a quota.
#[derive(Debug, Clone)]
pub struct Throttler {
    burst_seconds: f64,
    buckets: BTreeMap<(QuotaKey, QuotaEntity), TokenBucket>,
    /// The number of buckets at which the full ones are removed.
    sweep_at: usize,
}

impl Throttler {
    /// Creates a throttler that lets an idle client use `burst_seconds` of its quota at once.
    #[must_use]
    pub const fn new(burst_seconds: f64) -> Self {
        Self { burst_seconds, buckets: BTreeMap::new(), sweep_at: MIN_BUCKETS_TO_SWEEP }
    }

    /// Records usage, for example bytes for a quota in bytes per second. Returns the tokens that are left; see
    /// [`TokenBucket::delay_ms`]. An `amount` of 0 only reads the bucket.
    pub fn record(&mut self, limit: &Limit, amount: f64, now_micros: u64) -> f64 {
        if let Some(bucket) = self.buckets.get_mut(&limit.bucket) {
            return bucket.take(amount, limit.rate, self.burst_seconds, now_micros);
        }

        if self.buckets.len() >= self.sweep_at {
            self.buckets.retain(|_, bucket| !bucket.is_full(now_micros));
            self.sweep_at = MIN_BUCKETS_TO_SWEEP.max(self.buckets.len() * 2);
        }
        self.buckets.entry(limit.bucket.clone()).or_default().take(amount, limit.rate, self.burst_seconds, now_micros)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quota::EntityName;

    fn limit(rate: f64, client: u64) -> Limit {
        let client_id = Some(EntityName::Named(alloc::format!("{client}")));
        Limit { rate, bucket: (QuotaKey::ProducerByteRate, QuotaEntity { client_id, ..QuotaEntity::default() }) }
    }

    #[test]
    fn clients_that_honor_the_delay_converge_on_the_rate() {
        for clients in [1, 7] {
            let mut throttler = Throttler::new(10.0);
            let limit = limit(1e6, 0);
            let mut due_micros = alloc::vec![0_u64; clients];
            let mut sent = 0.0;
            while let Some(due) = due_micros.iter_mut().min().filter(|due| **due < 100_000_000) {
                sent += 16_384.0;
                *due += 1000 * u64::from(TokenBucket::delay_ms(throttler.record(&limit, 16_384.0, *due), limit.rate));
            }
            assert!((110e6..110.2e6).contains(&sent), "{sent} bytes, expected the burst plus 100 s of quota");
        }
    }

    #[test]
    fn lowering_a_quota_does_not_punish_earlier_usage() {
        let mut throttler = Throttler::new(10.0);
        assert_eq!(throttler.record(&limit(1e9, 0), 1e10, 0), 0.0);
        assert_eq!(TokenBucket::delay_ms(throttler.record(&limit(1000.0, 0), 500.0, 0), 1000.0), 500);
    }

    #[test]
    fn buckets_of_departed_clients_are_removed() {
        let mut throttler = Throttler::new(10.0);
        for client in 0..10_000 {
            throttler.record(&limit(1.0, client), 1.0, client * 1_000_000);
        }
        assert!(throttler.buckets.len() <= MIN_BUCKETS_TO_SWEEP);
    }
}
