//! Generates topic and ACL ids from a seed, because the engine has no source of randomness.

use alloc::format;

use ottla_protocol::ids::Uuid;

use crate::primitives::random::Random;

/// A stream of UUIDs.
#[derive(Debug)]
pub(super) struct IdSource {
    high: Random,
    low: Random,
}

impl IdSource {
    /// Creates the id stream for one quorum epoch. The epoch is mixed into the seed, because otherwise a re-elected
    /// controller would reuse the ids of deleted topics.
    pub(super) fn new(seed: u128, epoch: i32) -> Self {
        let stream = |part| Random::stream(seed, &format!("topic ids of epoch {epoch}, {part}"));
        Self { high: stream("high"), low: stream("low") }
    }

    /// Returns the next id that is not in use.
    pub(super) fn next(&mut self, is_used: impl Fn(Uuid) -> bool) -> Uuid {
        loop {
            let id = Uuid::random(|| (u128::from(self.high.next_u64()) << 64) | u128::from(self.low.next_u64()));
            if !is_used(id) {
                return id;
            }
        }
    }

    /// Returns a random number in `0..bound`. `bound` must not be 0.
    #[expect(clippy::cast_possible_truncation, reason = "the remainder is less than a usize")]
    pub(super) fn below(&mut self, bound: usize) -> usize {
        (self.low.next_u64() % bound as u64) as usize
    }
}

#[cfg(test)]
mod tests {
    use ottla_collections::OrdSet;

    use super::*;

    #[test]
    fn ids_are_unique() {
        let mut ids = IdSource::new(7, 1);
        let mut seen = OrdSet::new();
        for _ in 0..1000 {
            let id = ids.next(|id| seen.contains(&id));
            assert!(seen.insert(id));
        }
        assert_ne!(IdSource::new(7, 1).next(|_| false), IdSource::new(8, 1).next(|_| false));
    }

    #[test]
    fn reelected_controller_generates_different_ids() {
        let first = |epoch| IdSource::new(7, epoch).next(|_| false);
        assert_ne!(first(1), first(3));
        assert_eq!(first(1), first(1));
    }
}
