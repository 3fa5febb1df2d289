//! Remembers the timestamps of the batches that lookups have had to read.
//!
//! The time index lists only the timestamps that exceed all earlier ones. It says nothing about the records that follow
//! the largest one, which a lookup needs once that record has been deleted or compacted away.

use std::ops::Range;

use ottla_protocol::ids::{Offset, Timestamp};

use super::Segment;

/// Consecutive batches that a lookup has verified.
#[derive(Debug, Clone)]
pub(crate) struct Span {
    pub(crate) offsets: Range<Offset>,
    /// The largest timestamp of the records at `offsets`.
    pub(crate) newest: Option<Timestamp>,
}

impl Segment {
    /// Returns the first known span that ends above `offset`.
    pub(crate) fn span_from(&self, offset: Offset) -> Option<Span> {
        let spans = self.spans.lock();
        spans.get(spans.partition_point(|span| span.offsets.end <= offset)).cloned()
    }

    /// Remembers a span, unless it overlaps a known one. `truncations` is [`Segment::truncations`] before it was read.
    pub(crate) fn add_span(&self, new: Span, truncations: u64) {
        let mut spans = self.spans.lock();
        let at = spans.partition_point(|span| span.offsets.end <= new.offsets.start);
        let overlaps = spans.get(at).is_some_and(|next| next.offsets.start < new.offsets.end);

        if !overlaps && self.truncations() == truncations {
            spans.insert(at, new);
        }
    }
}
