//! Seeded randomness.

use ottla_protocol::ids::Uuid;

/// A SplitMix64 generator. Its output does not depend on the width of `usize`.
#[derive(Debug, Clone)]
pub(crate) struct Random(u64);

impl Random {
    pub(crate) const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Derives an independent stream, so that drawing from one stream does not change the values of the other.
    pub(crate) fn split(&mut self) -> Self {
        Self(self.next())
    }

    pub(crate) fn pick<T: Copy>(&mut self, from: &[T]) -> Option<T> {
        from.get(self.index(from.len())?).copied()
    }

    /// Returns a number below `count`, or `None` if `count` is 0.
    pub(crate) fn index(&mut self, count: usize) -> Option<usize> {
        usize::try_from(self.next().checked_rem(count as u64)?).ok()
    }

    pub(crate) fn uuid(&mut self) -> Uuid {
        Uuid::random(|| (u128::from(self.next()) << 64) | u128::from(self.next()))
    }

    /// Returns the backoff after `failures` consecutive failures. It doubles up to `max_ms`, with ±20% jitter so that
    /// clients do not retry in lockstep.
    pub(crate) fn backoff_ms(&mut self, first_ms: u32, max_ms: u32, failures: u32) -> u32 {
        let doubled = u64::from(first_ms.max(1)) << failures.saturating_sub(1).min(31);
        let percent = 80 + self.next() % 41;
        u32::try_from(doubled.min(u64::from(max_ms.max(first_ms))) * percent / 100).unwrap_or(u32::MAX)
    }

    fn next(&mut self) -> u64 {
        ottla_random::split_mix(&mut self.0)
    }
}
