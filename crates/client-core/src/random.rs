//! Seeded randomness.

use ottla_protocol::ids::Uuid;

/// SplitMix64. No draw depends on the width of `usize`.
#[derive(Debug, Clone)]
pub(crate) struct Random(u64);

impl Random {
    pub(crate) const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// A stream for another purpose: its draws do not shift those of this one.
    pub(crate) fn split(&mut self) -> Self {
        Self(self.next())
    }

    pub(crate) fn pick<T: Copy>(&mut self, from: &[T]) -> Option<T> {
        let index = self.next().checked_rem(from.len() as u64)?;
        from.get(usize::try_from(index).ok()?).copied()
    }

    pub(crate) fn uuid(&mut self) -> Uuid {
        Uuid::random(|| (u128::from(self.next()) << 64) | u128::from(self.next()))
    }

    /// The pause after so many failures in a row. It doubles up to `max_ms`, and varies by a fifth so that clients do not retry in step.
    pub(crate) fn backoff_ms(&mut self, first_ms: u32, max_ms: u32, failures: u32) -> u32 {
        let doubled = u64::from(first_ms.max(1)) << failures.saturating_sub(1).min(31);
        let percent = 80 + self.next() % 41;
        u32::try_from(doubled.min(u64::from(max_ms.max(first_ms))) * percent / 100).unwrap_or(u32::MAX)
    }

    fn next(&mut self) -> u64 {
        ottla_protocol::random::split_mix(&mut self.0)
    }
}
