//! A rate limit for log lines that clients can trigger.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash, RandomState};

use ottla_access::quota::TokenBucket;
use ottla_engine::Mono;

/// An identical line is logged at most once in this time, because clients retry forever.
const REPEAT_MICROS: u64 = 10_000_000;

/// Suppresses repeated lines and floods.
#[derive(Debug)]
pub(crate) struct LineLimit {
    lines_per_second: f64,
    burst_seconds: f64,
    bucket: TokenBucket,
    /// When each recent line was logged, keyed by the line's hash. The rate limit bounds the number of entries.
    logged_at_micros: HashMap<u64, u64>,
    hash: RandomState,
    suppressed: u64,
}

impl LineLimit {
    /// Allows `lines_per_second` on average, and bursts of up to `lines_per_second * burst_seconds` lines.
    pub(crate) fn new(lines_per_second: f64, burst_seconds: f64) -> Self {
        let (bucket, logged_at_micros, hash) = Default::default();
        Self { lines_per_second, burst_seconds, bucket, logged_at_micros, hash, suppressed: 0 }
    }

    /// If the line may be logged, returns the number of lines suppressed since the last logged line.
    pub(crate) fn admit(&mut self, line: impl Hash, now: Mono) -> Option<u64> {
        let line = self.hash.hash_one(line);
        let now_micros = now.as_micros();
        let mut bucket = self.bucket;

        let is_recent = |at_micros: u64| now_micros.saturating_sub(at_micros) < REPEAT_MICROS;
        let is_repeat = self.logged_at_micros.get(&line).is_some_and(|at| is_recent(*at));
        if is_repeat || bucket.take(1.0, self.lines_per_second, self.burst_seconds, now_micros) < 0.0 {
            self.suppressed += 1;
            return None;
        }

        self.bucket = bucket;
        self.logged_at_micros.retain(|_, at| is_recent(*at));
        self.logged_at_micros.insert(line, now_micros);
        Some(std::mem::take(&mut self.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_do_not_use_up_the_rate_limit() {
        let mut limit = LineLimit::new(10.0, 20.0);
        let start = Mono::from_micros(0);
        assert_eq!((0..1000).filter_map(|_| limit.admit("a", start)).count(), 1);
        assert_eq!(limit.admit("b", start), Some(999));
        assert_eq!(limit.admit("a", Mono::from_micros(REPEAT_MICROS)), Some(0));
    }

    #[test]
    fn suppressed_lines_are_counted_but_not_charged_to_the_rate_limit() {
        let mut limit = LineLimit::new(10.0, 20.0);
        assert_eq!((0..1000).filter_map(|line| limit.admit(line, Mono::from_micros(0))).count(), 200);
        assert_eq!(limit.admit("later", Mono::from_micros(1_000_000)), Some(800));
    }
}
