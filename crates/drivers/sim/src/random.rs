//! Seeded randomness with one named stream per purpose, so that a new draw in one place does not shift the others.

use ottla_protocol::ids::Uuid;

/// A SplitMix64 generator. The same seed produces the same numbers on every platform.
#[derive(Debug, Clone)]
pub struct Random(u64);

impl Random {
    /// Returns the stream with the given name for a seed.
    #[must_use]
    pub fn stream(seed: u64, name: &str) -> Self {
        // FNV-1a; any reasonable hash of the name would do.
        let hash =
            name.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |h, b| (h ^ u64::from(b)).wrapping_mul(0x100_0000_01b3));
        let mut random = Self(seed ^ hash);
        random.next();
        random
    }

    /// Returns the next 64 random bits.
    pub const fn next(&mut self) -> u64 {
        ottla_random::split_mix(&mut self.0)
    }

    /// Returns a number in `[0, bound)`, or 0 if `bound` is 0.
    pub const fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 { 0 } else { self.next() % bound }
    }

    /// Returns a number in `[low, high)`.
    pub const fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low))
    }

    /// Returns true with probability `times / of`.
    pub const fn chance(&mut self, times: u64, of: u64) -> bool {
        self.below(of) < times
    }

    /// Returns a random id.
    pub fn uuid(&mut self) -> Uuid {
        Uuid::random(|| (u128::from(self.next()) << 64) | u128::from(self.next()))
    }

    /// Returns an index below `len`, or 0 if `len` is 0.
    pub(crate) fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).expect("an index below a length fits in usize")
    }

    /// Returns a random element.
    ///
    /// # Panics
    ///
    /// Panics if `from` is empty.
    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        from.get(self.index(from.len())).expect("the caller passes a non-empty slice")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn streams_are_independent_and_deterministic() {
        let draw = |name| {
            let mut random = Random::stream(7, name);
            [random.next(), random.next(), random.next()]
        };
        assert_eq!(draw("disk"), draw("disk"));
        assert_ne!(draw("disk"), draw("network"));
    }
}
