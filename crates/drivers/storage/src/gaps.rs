//! Where a log may lack offsets without being damaged (ADR 0030).
//!
//! Gaps outlive `cleanup.policy=compact`, and spread to every copy of the log. Apache Kafka records them nowhere.

use ottla_protocol::ids::Offset;

/// The legal offset gaps of a log. The default allows none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Gaps {
    /// Whether this replica has compacted the log, or has copied batches from one that had.
    pub(crate) is_compacted: bool,
    /// The offsets below this one were found without valid bounds, as after Apache Kafka, and may have been compacted.
    pub(crate) inherited_end: Offset,
}

impl Gaps {
    /// The gaps of a log without valid bounds.
    pub(crate) const UNKNOWN: Self = Self { is_compacted: false, inherited_end: Offset::new(i64::MAX) };

    /// Returns whether the segment with this base offset may have gaps.
    pub(crate) fn allows_in(self, base: Offset) -> bool {
        self.is_compacted || base < self.inherited_end
    }

    /// Returns whether a gap may separate the segment with this base offset from the previous one. Only Apache Kafka
    /// leaves such gaps.
    pub(crate) fn allows_before(self, base: Offset) -> bool {
        base <= self.inherited_end
    }

    /// Records that no gap at or above `end` is inherited.
    pub(crate) fn limit_inherited(&mut self, end: Offset) {
        self.inherited_end = self.inherited_end.min(end);
    }
}
