//! The seeded random number generator shared by nodes, clients and simulated disks.
#![no_std]
#![warn(missing_docs)]

/// Advances `state` and returns the next 64 bits of SplitMix64 (Steele, Lea, Flood 2014). The output is identical on
/// every platform. Not cryptographically secure.
pub const fn split_mix(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_zero_matches_reference_output() {
        let mut state = 0;
        assert_eq!([split_mix(&mut state), split_mix(&mut state)], [0xe220_a839_7b1d_cdaf, 0x6e78_9e6a_a1b9_65f4]);
    }
}
