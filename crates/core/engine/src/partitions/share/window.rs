//! The delivery state of each record of a share-partition (KIP-932).
//!
//! All records below the start offset (SPSO) are finished. The state of later records is kept in spans of consecutive
//! offsets. Records after the last span are available, and have never been delivered.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_protocol::ids::Offset;

use crate::calls::persister::{DeliveryState, StateBatch};
use crate::primitives::time::Mono;

/// The state of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum State {
    Available,
    /// Released, and available again at this time (KIP-1395).
    Delayed(Mono),
    /// Locked by this member until this time.
    Acquired(Arc<str>, Mono),
    /// Waiting for its dead letter (KIP-1191), which may be sent once the state write with this number has succeeded.
    Archiving(ArchiveCause, u64),
    Acknowledged,
    Archived,
}

/// Why a record is given up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ArchiveCause {
    Rejected,
    DeliveryLimit,
}

/// Consecutive offsets with the same state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) offsets: Range<Offset>,
    pub(super) state: State,
    pub(super) delivery_count: i16,
    /// The number of records that were delivered together with these the first time.
    pub(super) batch_size: u64,
}

/// Invariant: the spans are not empty, and cover the offsets from `start` on without a hole.
#[derive(Debug)]
pub(super) struct Window {
    start: Offset,
    spans: Vec<Span>,
}

impl State {
    pub(super) const fn is_terminal(&self) -> bool {
        matches!(self, Self::Acknowledged | Self::Archived)
    }

    pub(super) fn is_acquired_by(&self, member: &str) -> bool {
        matches!(self, Self::Acquired(holder, _) if **holder == *member)
    }

    /// Returns when the state ends by itself.
    pub(super) const fn deadline(&self) -> Option<Mono> {
        match self {
            Self::Delayed(until) | Self::Acquired(_, until) => Some(*until),
            Self::Available | Self::Archiving(..) | Self::Acknowledged | Self::Archived => None,
        }
    }
}

impl Span {
    const fn undelivered(offsets: Range<Offset>) -> Self {
        Self { offsets, state: State::Available, delivery_count: 0, batch_size: 0 }
    }

    pub(super) const fn len(&self) -> u64 {
        len(&self.offsets)
    }

    /// Returns the state to persist, or `None` if the records have none. A lock is never persisted, and neither is the
    /// delivery that it belongs to.
    fn to_state_batch(&self) -> Option<StateBatch> {
        let (state, delivery_count) = match self.state {
            State::Available | State::Delayed(_) => (DeliveryState::Available, self.delivery_count),
            State::Acquired(..) => (DeliveryState::Available, self.delivery_count - 1),
            State::Archiving(..) => (DeliveryState::Archiving, self.delivery_count),
            State::Acknowledged => (DeliveryState::Acknowledged, self.delivery_count),
            State::Archived => (DeliveryState::Archived, self.delivery_count),
        };

        let first_offset = self.offsets.start;
        let last_offset = Offset::new(self.offsets.end.get() - 1);
        let is_default = state == DeliveryState::Available && delivery_count == 0;
        (!is_default).then_some(StateBatch { first_offset, last_offset, state, delivery_count })
    }
}

impl Window {
    /// Restores the persisted state. The cause of an archival is not persisted, so as in Kafka, it is inferred from the
    /// delivery count.
    pub(super) fn load(start: Offset, batches: &[StateBatch], delivery_count_limit: i16) -> Self {
        let mut window = Self { start, spans: Vec::new() };
        for batch in batches {
            let offsets = batch.first_offset..plus(batch.last_offset, 1);
            let state = match batch.state {
                DeliveryState::Available => State::Available,
                DeliveryState::Acknowledged => State::Acknowledged,
                DeliveryState::Archived => State::Archived,
                DeliveryState::Archiving if batch.delivery_count >= delivery_count_limit => {
                    State::Archiving(ArchiveCause::DeliveryLimit, 0)
                }
                DeliveryState::Archiving => State::Archiving(ArchiveCause::Rejected, 0),
            };

            let batch_size = len(&offsets);
            for span in window.range_mut(offsets) {
                span.state = state.clone();
                span.delivery_count = batch.delivery_count.max(0);
                span.batch_size = batch_size;
            }
        }

        window.normalize();
        window
    }

    /// Returns the share-partition start offset.
    pub(super) const fn start(&self) -> Offset {
        self.start
    }

    /// Returns the offset after the last span.
    pub(super) fn end(&self) -> Offset {
        self.spans.last().map_or(self.start, |span| span.offsets.end)
    }

    pub(super) fn spans(&self) -> &[Span] {
        &self.spans
    }

    pub(super) fn spans_mut(&mut self) -> &mut [Span] {
        &mut self.spans
    }

    /// Returns the state of `offsets`, except for those below the start offset.
    pub(super) fn range(&self, offsets: Range<Offset>) -> impl Iterator<Item = Span> {
        let first = self.spans.partition_point(|span| span.offsets.end <= offsets.start);
        let tail = Span::undelivered(self.end()..Offset::new(i64::MAX));
        let spans = self.spans[first..].iter().cloned().chain([tail]);
        spans.map_while(move |span| {
            let offsets = span.offsets.start.max(offsets.start)..span.offsets.end.min(offsets.end);
            (offsets.start < offsets.end).then_some(Span { offsets, ..span })
        })
    }

    /// Returns the spans of exactly `offsets`, except for those below the start offset. The caller must then call
    /// [`Self::normalize`].
    pub(super) fn range_mut(&mut self, offsets: Range<Offset>) -> &mut [Span] {
        if offsets.is_empty() {
            return &mut [];
        }

        let first = self.split_at(offsets.start);
        let end = self.split_at(offsets.end);
        &mut self.spans[first..end]
    }

    /// Makes `offset` a boundary between spans, and returns the number of spans below it.
    fn split_at(&mut self, offset: Offset) -> usize {
        if self.end() < offset {
            self.spans.push(Span::undelivered(self.end()..offset));
        }

        let index = self.spans.partition_point(|span| span.offsets.end <= offset);
        let Some(span) = self.spans.get_mut(index).filter(|span| span.offsets.start < offset) else { return index };
        let upper = Span { offsets: offset..span.offsets.end, ..span.clone() };
        span.offsets.end = offset;
        self.spans.insert(index + 1, upper);
        index + 1
    }

    /// Advances the start offset past the finished records, and merges equal neighbours.
    pub(super) fn normalize(&mut self) {
        let finished = self.spans.iter().take_while(|span| span.state.is_terminal()).count();
        self.start = self.spans.drain(..finished).next_back().map_or(self.start, |span| span.offsets.end);
        self.spans.dedup_by(|next, span| {
            assert_eq!(span.offsets.end, next.offsets.start, "the spans of a window are contiguous");

            let is_equal = (&span.state, span.delivery_count) == (&next.state, next.delivery_count)
                && (span.batch_size == next.batch_size || span.state.is_terminal());
            if is_equal {
                span.offsets.end = next.offsets.end;
            }
            is_equal
        });
    }

    /// Returns the available records among `offsets`. The first delivery of a record must wait until it is within
    /// `max_record_locks` offsets of the start offset.
    pub(super) fn available(&self, offsets: Range<Offset>, max_record_locks: u64) -> impl Iterator<Item = Span> {
        let limit = plus(self.start, max_record_locks);
        self.range(offsets).filter(|span| span.state == State::Available).filter_map(move |mut span| {
            if span.delivery_count == 0 {
                span.offsets.end = span.offsets.end.min(limit);
            }
            (!span.offsets.is_empty()).then_some(span)
        })
    }

    /// Returns the number of offsets from the start offset on whose state matches.
    pub(super) fn count(&self, matches: fn(&State) -> bool) -> u64 {
        self.spans.iter().filter(|span| matches(&span.state)).map(Span::len).sum()
    }

    /// Returns the state to persist for `changed`, as sorted batches that do not overlap.
    pub(super) fn to_state_batches(&self, changed: &mut Vec<Range<Offset>>) -> Vec<StateBatch> {
        changed.sort_unstable_by_key(|offsets| offsets.start);
        changed.dedup_by(|next, offsets| {
            let touches = next.start <= offsets.end;
            if touches {
                offsets.end = offsets.end.max(next.end);
            }
            touches
        });

        changed.iter().flat_map(|offsets| self.range(offsets.clone())).filter_map(|it| it.to_state_batch()).collect()
    }
}

pub(super) const fn len(offsets: &Range<Offset>) -> u64 {
    offsets.end.distance_from(offsets.start)
}

/// Adds `count` to an offset, saturating at the largest one.
pub(super) const fn plus(offset: Offset, count: u64) -> Offset {
    Offset::new(offset.get().saturating_add_unsigned(count))
}
