//! A rate limit for log lines that clients can trigger.

use core::hash::{BuildHasher, Hash};

use foldhash::fast::FixedState;
use ottla_access::quota::TokenBucket;
use ottla_collections::OrdMap;

use super::time::Mono;

/// How often the lines of one kind may be logged.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct LogLimit {
    /// An identical line is logged at most once in this time, because clients retry forever.
    pub repeat_ms: i64,
    /// The average rate of different lines.
    pub lines_per_second: f64,
    /// This many seconds' worth of lines may be logged at once.
    pub burst_seconds: f64,
}

/// Suppresses repeated lines and floods.
///
/// Lines are compared by their hashes. A driver passes a randomly seeded `S`, so that a client cannot make one line
/// suppress another. The engine must be deterministic, and uses the default.
#[derive(Debug)]
pub struct LogLimiter<S = FixedState> {
    limit: LogLimit,
    bucket: TokenBucket,
    /// When each recent line may be repeated, by the line's hash. The rate limit bounds the number of entries.
    repeat_at: OrdMap<u64, Mono>,
    hasher: S,
    suppressed: u64,
}

impl<S: BuildHasher + Default> LogLimiter<S> {
    #[must_use]
    pub fn new(limit: LogLimit) -> Self {
        Self { limit, bucket: TokenBucket::default(), repeat_at: OrdMap::new(), hasher: S::default(), suppressed: 0 }
    }

    /// If the line may be logged, returns the number of lines suppressed since the last logged line.
    pub fn admit(&mut self, line: impl Hash, now: Mono) -> Option<u64> {
        let line = self.hasher.hash_one(line);
        let is_repeat = self.repeat_at.get(&line).is_some_and(|repeat_at| now < *repeat_at);
        if is_repeat || !self.take_token(now) {
            self.suppressed += 1;
            return None;
        }

        self.repeat_at.retain(|_, repeat_at| now < *repeat_at);
        self.repeat_at.insert(line, now.plus_ms(self.limit.repeat_ms));
        Some(core::mem::take(&mut self.suppressed))
    }

    /// Charges a line to the rate limit, unless it would exceed that limit.
    fn take_token(&mut self, now: Mono) -> bool {
        let mut bucket = self.bucket;
        if bucket.take(1.0, self.limit.lines_per_second, self.limit.burst_seconds, now.as_micros()) < 0.0 {
            return false;
        }

        self.bucket = bucket;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: LogLimit = LogLimit { repeat_ms: 10_000, lines_per_second: 10.0, burst_seconds: 20.0 };

    fn at(ms: i64) -> Mono {
        Mono::default().plus_ms(ms)
    }

    #[test]
    fn repeats_do_not_use_up_the_rate_limit() {
        let mut limiter: LogLimiter = LogLimiter::new(LIMIT);
        assert_eq!((0..1000).filter_map(|_| limiter.admit("a", at(0))).count(), 1);
        assert_eq!(limiter.admit("b", at(0)), Some(999));
        assert_eq!(limiter.admit("a", at(LIMIT.repeat_ms - 1)), None);
        assert_eq!(limiter.admit("a", at(LIMIT.repeat_ms)), Some(1));
    }

    #[test]
    fn suppressed_lines_are_counted_but_not_charged_to_the_rate_limit() {
        let mut limiter: LogLimiter = LogLimiter::new(LIMIT);
        assert_eq!((0..1000).filter_map(|line| limiter.admit(line, at(0))).count(), 200);
        assert_eq!(limiter.admit("later", at(1000)), Some(800));
    }
}
