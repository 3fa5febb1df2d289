//! Seeded random numbers. Each purpose has its own named stream, so that drawing an extra number for one purpose does
//! not change the numbers drawn for other purposes.

/// A deterministic random number generator. Not cryptographically secure.
#[derive(Debug, Clone)]
pub(crate) struct Random {
    state: u64,
}

impl Random {
    /// Derives the stream for `purpose` from `seed`.
    pub(crate) fn stream(seed: u128, purpose: &str) -> Self {
        // FNV-1a over the purpose and the seed.
        let bytes = purpose.bytes().chain(seed.to_le_bytes());
        let state = bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        Self { state }
    }

    pub(crate) fn next_u64(&mut self) -> u64 {
        ottla_random::split_mix(&mut self.state)
    }

    /// Returns a number in `1..=i32::MAX`.
    pub(crate) fn positive_i32(&mut self) -> i32 {
        let max = u64::from(i32::MAX.unsigned_abs());
        i32::try_from(1 + self.next_u64() % max).expect("the modulus keeps the value within i32::MAX")
    }
}
