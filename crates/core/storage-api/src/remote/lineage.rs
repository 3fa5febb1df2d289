//! Selects the remote segments that hold a replica's records.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::Offset;

use super::RemoteSegment;
use crate::log::EpochCache;

/// The remote segments that belong to one replica's history, in offset order and without overlaps. Cheap to clone.
///
/// Remote storage may also hold the records that an unclean election has discarded. Like a follower's log, a segment
/// therefore counts only as far as its leader epochs match those of the replica.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Lineage(Option<Arc<[Link]>>);

/// The part of a segment that a [`Lineage`] uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// The segment.
    pub segment: Arc<RemoteSegment>,
    /// The offsets that are read from it. Never empty.
    pub offsets: Range<Offset>,
}

impl Link {
    /// Returns whether the segment is valid to its end, so that a log can continue after it.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.offsets.end == self.segment.offsets.end
    }

    /// Estimates the size of the records at `offsets`.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        let len = |offsets: &Range<Offset>| u128::from(offsets.end.distance_from(offsets.start));
        let size = u128::from(self.segment.size_bytes) * len(&self.offsets) / len(&self.segment.offsets);
        u64::try_from(size).expect("a link is not larger than its segment")
    }
}

impl Lineage {
    /// Covers as many of a log's `offsets` as possible, with as few `segments` as possible. These must be sorted by
    /// their first offset.
    #[must_use]
    pub fn new<'a>(
        segments: impl IntoIterator<Item = &'a Arc<RemoteSegment>>,
        epochs: &EpochCache,
        offsets: &Range<Offset>,
    ) -> Self {
        let mut links = Vec::new();
        let mut at = offsets.start;
        let mut best = None::<Link>;
        for segment in segments {
            let shared = segment.offsets.start.max(offsets.start)..segment.offsets.end.min(offsets.end);
            let end = epochs.first_difference(&segment.epochs, &shared);
            if end <= shared.start {
                continue;
            }

            if shared.start > at {
                at = best.as_ref().map_or(at, |best| best.offsets.end).max(shared.start);
                links.extend(best.take());
            }

            let link = Link { segment: Arc::clone(segment), offsets: at..end };
            let rank = |link: &Link| (link.offsets.end, link.is_whole(), link.segment.epochs.latest());
            if end > at && best.as_ref().is_none_or(|best| rank(&link) > rank(best)) {
                best = Some(link);
            }
        }

        links.extend(best);
        Self((!links.is_empty()).then(|| links.into()))
    }

    /// Returns the links that end above `offset`.
    #[must_use]
    pub fn from(&self, offset: Offset) -> &[Link] {
        let links = self.0.as_deref().unwrap_or_default();
        links.get(links.partition_point(|link| link.offsets.end <= offset)..).unwrap_or_default()
    }

    /// Returns the link that contains `offset`, and those that follow it without a gap.
    pub fn contiguous_from(&self, offset: Offset) -> impl Iterator<Item = &Link> {
        let mut end = offset;
        self.from(offset).iter().take_while(move |it| it.offsets.start <= std::mem::replace(&mut end, it.offsets.end))
    }

    /// Returns the offset up to which whole segments hold all records from `offset` on.
    #[must_use]
    pub fn uploaded_end(&self, offset: Offset) -> Offset {
        self.contiguous_from(offset).filter(|link| link.is_whole()).last().map_or(offset, |link| link.offsets.end)
    }

    /// Returns the first range of `offsets` that no segment holds.
    #[must_use]
    pub fn first_gap(&self, offsets: &Range<Offset>) -> Option<Range<Offset>> {
        let start = self.contiguous_from(offsets.start).last().map_or(offsets.start, |link| link.offsets.end);
        let end = self.from(start).first().map_or(offsets.end, |next| next.offsets.start.min(offsets.end));
        (start < end).then_some(start..end)
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Timestamp, Uuid};
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const END: i64 = 40;

    /// Returns the epochs of a history that leaves the common one at `fork`.
    fn history(fork: i64) -> EpochCache {
        let common = [(0, 0), (1, 7), (2, 19)].into_iter().filter(|(_, start)| *start < fork);
        let entries = common.chain([(10 + i32::try_from(fork).unwrap(), fork)]);
        EpochCache::from_entries(entries.map(|(epoch, start)| (LeaderEpoch::new(epoch), Offset::new(start))))
    }

    fn segment(start: i64, len: i64, fork: i64) -> Arc<RemoteSegment> {
        let offsets = Offset::new(start)..Offset::new(start + len);
        Arc::new(RemoteSegment {
            log: LogId::METADATA,
            topic: "t".into(),
            id: Uuid::ZERO,
            size_bytes: 100 * u32::try_from(len).unwrap(),
            max_timestamp: Timestamp::new(0),
            epochs: history(fork).slice(&offsets),
            arrived_at: Timestamp::new(0),
            has_abort_markers: false,
            broker: NodeId::new(1),
            created_at: Timestamp::new(0),
            offsets,
        })
    }

    proptest! {
        /// Overlapping segments, several epochs per segment, and abandoned histories (KAFKA-15241, KAFKA-15479,
        /// KAFKA-16890, KAFKA-20732).
        #[test]
        fn each_record_of_the_own_history_is_counted_once(
            mut planned in vec((0..END, 1_i64..12, prop_oneof![Just(25), 1..END]), 0..14),
            start in 0..END,
        ) {
            planned.sort_unstable();
            let segments: Vec<_> = planned.iter().map(|(start, len, fork)| segment(*start, *len, *fork)).collect();
            let epochs = history(25);
            let offsets = Offset::new(start)..Offset::new(END);
            let lineage = Lineage::new(&segments, &epochs.slice(&offsets), &offsets);
            let holds =
                |it: &RemoteSegment, at| it.offsets.contains(&at) && it.epochs.epoch_at(at) == epochs.epoch_at(at);
            let mut missing = None;
            let mut held = 0;
            for at in (start..END).map(Offset::new) {
                let links: Vec<_> = lineage.from(Offset::ZERO).iter().filter(|it| it.offsets.contains(&at)).collect();
                prop_assert_eq!(links.len(), usize::from(segments.iter().any(|it| holds(it, at))));
                prop_assert!(links.iter().all(|it| holds(&it.segment, at)));
                held += links.len() as u64;
                missing = missing.or(links.is_empty().then_some(at));
            }
            prop_assert_eq!(lineage.from(Offset::ZERO).iter().map(Link::size_bytes).sum::<u64>(), 100 * held);
            prop_assert_eq!(lineage.first_gap(&offsets).map(|gap| gap.start), missing);
            prop_assert!(lineage.uploaded_end(offsets.start) <= missing.unwrap_or(offsets.end));
        }
    }
}
