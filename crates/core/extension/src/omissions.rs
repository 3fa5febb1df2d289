//! The tombstones and transaction markers that compaction has removed from a log (ADR 0046).

use ottla_protocol::ids::Offset;

/// Sums up the tombstones and markers that a log lacks because they have expired. The default is a log that has all.
///
/// Such a log also lacks the records that they have deleted or aborted. Another log may still have those, so it can
/// continue with this log's batches only at or above `end`, or if its omissions are the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Omissions {
    /// All of them were below this offset, and were committed.
    pub end: Offset,
    /// The sum of the hashes of their offsets. It does not depend on the order in which a replica has removed them.
    pub fingerprint: u64,
}

impl Omissions {
    /// Returns the omissions of a log that may lack any tombstone or marker below `end`.
    #[must_use]
    pub fn any_below(end: Offset) -> Self {
        Self::default().and_any_below(end)
    }

    /// Adds the tombstone or marker at `offset`.
    #[must_use]
    pub fn and_at(self, offset: Offset) -> Self {
        self.and(Self { end: offset.next(), fingerprint: hash(offset.get()) })
    }

    /// Adds an unknown set of tombstones and markers below `end`.
    #[must_use]
    pub fn and_any_below(self, end: Offset) -> Self {
        self.and(Self { end, fingerprint: hash(!end.get()) })
    }

    /// Adds those of `other`.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { end: self.end.max(other.end), fingerprint: self.fingerprint.wrapping_add(other.fingerprint) }
    }

    /// Returns the omissions of a log that ends at `log_end`, once it continues with the batches of `source`.
    #[must_use]
    pub fn continued(self, log_end: Offset, source: Self) -> Self {
        if source.end > log_end {
            source
        } else if self.end > log_end {
            // The log was a partial copy, and gets the rest from a source that omits nothing there.
            Self { end: log_end, ..self }.and_any_below(log_end)
        } else {
            self
        }
    }
}

/// One step of `SplitMix64`. Its results are stored and compared between nodes, so it must never change.
const fn hash(value: i64) -> u64 {
    let mut mixed = value.cast_unsigned().wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(offsets: &[i64]) -> Omissions {
        offsets.iter().copied().map(Offset::new).fold(Omissions::default(), Omissions::and_at)
    }

    #[test]
    fn omissions_are_equal_only_for_the_same_offsets() {
        assert_eq!(of(&[1, 4, 9]), of(&[9, 1]).and(of(&[4])));
        assert_ne!(of(&[1, 4, 9]), of(&[2, 3, 9]));
        assert_ne!(of(&[0, 9]), of(&[9]));
        assert_ne!(Omissions::any_below(Offset::new(10)), of(&[9]));
    }

    #[test]
    fn a_log_takes_over_only_the_omissions_beyond_its_end() {
        let at = Offset::new;
        assert_eq!(of(&[]).continued(at(0), of(&[9])), of(&[9]));
        assert_eq!(of(&[2]).continued(at(10), of(&[9])), of(&[2]));
        assert_eq!(of(&[9]).continued(at(5), of(&[])).end, at(5));
    }
}
