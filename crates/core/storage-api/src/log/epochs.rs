//! The leader epoch cache: the start offset of each leader epoch in a log (KIP-101, KIP-279, KIP-320).

use std::borrow::Cow;
use std::ops::Range;

use ottla_protocol::ids::{LeaderEpoch, Offset};

/// The end offset of a leader epoch, for OffsetForLeaderEpoch (KIP-320).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OffsetAndEpoch {
    /// The largest epoch at or below the requested one.
    pub leader_epoch: LeaderEpoch,
    /// The start offset of the next epoch, or the log end offset if there is none.
    pub end_offset: Offset,
}

/// The leader epochs of a log, each with the offset of its first record. Epochs and offsets both strictly increase.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct EpochCache {
    entries: Vec<(LeaderEpoch, Offset)>,
}

impl EpochCache {
    /// Builds the cache from stored entries, oldest first. A non-monotonic entry replaces the entries it conflicts
    /// with.
    #[must_use]
    pub fn from_entries(entries: impl IntoIterator<Item = (LeaderEpoch, Offset)>) -> Self {
        let mut cache = Self::default();
        for (epoch, start) in entries {
            cache.assign(epoch, start);
        }
        cache
    }

    /// The entries, oldest first: `(epoch, start offset)`.
    #[must_use]
    pub fn entries(&self) -> &[(LeaderEpoch, Offset)] {
        &self.entries
    }

    /// The latest epoch, if there is one.
    #[must_use]
    pub fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|(epoch, _)| *epoch)
    }

    /// Records that `epoch` starts at `start`. Returns whether the cache changed, in which case the checkpoint file is
    /// stale.
    ///
    /// Does nothing if the last entry already has this epoch and starts at or below `start`. Otherwise, first removes
    /// the entries whose epoch is at or above `epoch` or whose start offset is at or above `start`.
    pub fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        if self.entries.last().is_some_and(|(last, entry_start)| *last == epoch && *entry_start <= start) {
            return false;
        }

        while self.entries.pop_if(|(last, entry_start)| *last >= epoch || *entry_start >= start).is_some() {}
        self.entries.push((epoch, start));
        true
    }

    /// Returns the cache that the leader of `epoch` uses to serve epoch lookups.
    ///
    /// `start` is the leader's log end offset at the time of its election. The leader's own epoch starts there, even if
    /// no batch has been appended since (KIP-101). Entries for batches at or above `log_end_offset` are excluded.
    #[must_use]
    pub fn as_leader(&self, epoch: LeaderEpoch, start: Offset, log_end_offset: Offset) -> Cow<'_, Self> {
        if self.entries.last().is_some_and(|(last, entry_start)| *last == epoch && *entry_start <= log_end_offset) {
            return Cow::Borrowed(self);
        }

        let mut cache = self.clone();
        cache.truncate_end(log_end_offset);
        cache.assign(epoch, start.min(log_end_offset));
        Cow::Owned(cache)
    }

    /// Returns the largest epoch at or below `requested` and its end offset. Returns `None`, which is `(-1, -1)` on the
    /// wire, if the cache is empty or `requested` is above the latest epoch.
    ///
    /// If `requested` precedes every cached epoch, returns `requested` itself with the start offset of the first cached
    /// epoch.
    #[must_use]
    pub fn end_offset_for(&self, requested: LeaderEpoch, log_end_offset: Offset) -> Option<OffsetAndEpoch> {
        let latest = self.latest()?;
        if requested > latest {
            return None;
        }

        let above = self.entries.partition_point(|(epoch, _)| *epoch <= requested);
        let leader_epoch = match above.checked_sub(1).and_then(|at| self.entries.get(at)) {
            Some((epoch, _)) => *epoch,
            None => requested,
        };

        let end_offset = self.entries.get(above).map_or(log_end_offset, |(_, start)| *start);
        Some(OffsetAndEpoch { leader_epoch, end_offset })
    }

    /// Returns the epoch of the record at `offset`, or `None` if `offset` is below the first entry.
    #[must_use]
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        let after = self.entries.partition_point(|(_, start)| *start <= offset);
        after.checked_sub(1).and_then(|at| self.entries.get(at)).map(|(epoch, _)| *epoch)
    }

    /// Returns whether all of `offsets` belong to `epoch`.
    #[must_use]
    pub fn covers(&self, epoch: LeaderEpoch, offsets: &Range<Offset>) -> bool {
        let last = Offset::new(offsets.end.get() - 1);
        offsets.is_empty() || (self.epoch_at(offsets.start) == Some(epoch) && self.epoch_at(last) == Some(epoch))
    }

    /// Returns the entries of the records at `offsets`.
    #[must_use]
    pub fn slice(&self, offsets: &Range<Offset>) -> Self {
        let mut slice = self.clone();
        slice.truncate_end(offsets.end);
        slice.truncate_start(offsets.start);
        slice
    }

    /// Returns the first of `offsets` at which `other` describes a different record than this cache, or the end of
    /// `offsets`. Below this cache's first entry, only a later epoch counts as different.
    #[must_use]
    pub fn first_difference(&self, other: &Self, offsets: &Range<Offset>) -> Offset {
        let differs = |offset: &Offset| match (self.epoch_at(*offset), other.epoch_at(*offset)) {
            (Some(own), Some(theirs)) => own != theirs,
            (None, theirs) => self.entries.first().is_some_and(|(first, _)| theirs > Some(*first)),
            (Some(_), None) => false,
        };

        let within = |cache: &Self| {
            let first = cache.entries.partition_point(|(_, start)| *start < offsets.start);
            let starts = cache.entries.get(first..).unwrap_or_default().iter().map(|(_, start)| *start);
            [offsets.start].into_iter().chain(starts).take_while(|start| *start < offsets.end).find(differs)
        };
        within(self).into_iter().chain(within(other)).min().unwrap_or(offsets.end)
    }

    /// Records that `offsets` belong to `epoch`, and removes the entries that contradict this. Applying this to every
    /// batch of a log, in order, repairs any damage to the cache.
    pub fn correct(&mut self, epoch: LeaderEpoch, offsets: &Range<Offset>) {
        if offsets.is_empty() {
            return;
        }

        let earlier = self.entries.iter().filter(|(other, start)| *start < offsets.start && *other <= epoch);

        // A later epoch that started too early starts after `offsets` at the earliest.
        let later = self.entries.iter().filter(|(other, start)| *start >= offsets.start && *other > epoch);
        let later = later.map(|(other, start)| (*other, offsets.end.max(*start)));
        *self = Self::from_entries(earlier.copied().chain([(epoch, offsets.start)]).chain(later).collect::<Vec<_>>());
    }

    /// Removes the epochs that start at or above the new log end offset. Returns whether the cache changed.
    pub fn truncate_end(&mut self, end: Offset) -> bool {
        let kept = self.entries.partition_point(|(_, start)| *start < end);
        let changed = kept < self.entries.len();
        self.entries.truncate(kept);
        changed
    }

    /// Removes the epochs that end at or below `start`, the new log start offset. The epoch that contains `start` then
    /// begins at that offset. Returns whether the cache changed.
    pub fn truncate_start(&mut self, start: Offset) -> bool {
        let covered = self.entries.partition_point(|(_, entry_start)| *entry_start <= start);
        let Some(containing) = covered.checked_sub(1) else { return false };
        let changed = containing > 0 || self.entries.first().is_some_and(|(_, entry_start)| *entry_start < start);
        self.entries.drain(..containing);

        if let Some((_, entry_start)) = self.entries.first_mut() {
            *entry_start = start;
        }
        changed
    }

    /// Like [`Self::truncate_start`], for a log with these offsets. An empty log keeps the epoch of its last deleted
    /// record, as the only evidence that a longer log of an earlier epoch has diverged.
    pub fn truncate_to_log(&mut self, offsets: Range<Offset>) -> bool {
        self.truncate_start(offsets.start.min(Offset::new((offsets.end.get() - 1).max(0))))
    }

    /// Removes all entries.
    pub fn clear(&mut self) {
        self.entries.clear();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn cache(entries: &[(i32, i64)]) -> EpochCache {
        let entries = entries.iter().map(|(epoch, start)| (LeaderEpoch::new(*epoch), Offset::new(*start)));
        EpochCache { entries: entries.collect() }
    }

    fn end(cache: &EpochCache, epoch: i32, log_end: i64) -> Option<(i32, i64)> {
        let found = cache.end_offset_for(LeaderEpoch::new(epoch), Offset::new(log_end))?;
        Some((found.leader_epoch.get(), found.end_offset.get()))
    }

    #[test]
    fn assign_removes_conflicting_entries() {
        let mut epochs = cache(&[(0, 0), (2, 10), (4, 20)]);
        assert!(
            !epochs.assign(LeaderEpoch::new(4), Offset::new(25)),
            "the epoch is already cached with an earlier start"
        );
        assert!(epochs.assign(LeaderEpoch::new(5), Offset::new(20)), "epoch 4 turned out empty");
        assert_eq!(epochs, cache(&[(0, 0), (2, 10), (5, 20)]));
        assert!(epochs.assign(LeaderEpoch::new(3), Offset::new(5)), "a lower epoch, from an earlier offset");
        assert_eq!(epochs, cache(&[(0, 0), (3, 5)]));
        assert!(epochs.assign(LeaderEpoch::new(3), Offset::new(2)), "the same epoch, but from an earlier offset");
        assert_eq!(epochs, cache(&[(0, 0), (3, 2)]));
    }

    #[test]
    fn epoch_ends_at_start_of_next_epoch() {
        let epochs = cache(&[(2, 10), (4, 20), (7, 30)]);
        assert_eq!(end(&epochs, 7, 40), Some((7, 40)));
        assert_eq!(end(&epochs, 8, 40), None);
        assert_eq!(end(&epochs, 1, 40), Some((1, 10)), "before the first cached epoch");
        assert_eq!(end(&epochs, 2, 40), Some((2, 20)));
        assert_eq!(end(&epochs, 5, 40), Some((4, 30)), "a gap");
        assert_eq!(end(&EpochCache::default(), 0, 40), None);
    }

    #[test]
    fn truncation_keeps_the_epoch_containing_the_boundary() {
        let mut epochs = cache(&[(2, 10), (4, 20), (7, 30)]);
        assert!(epochs.truncate_start(Offset::new(25)));
        assert_eq!(epochs, cache(&[(4, 25), (7, 30)]));
        assert!(!epochs.truncate_start(Offset::new(25)));
        assert!(!epochs.truncate_start(Offset::new(3)));
        assert!(!epochs.truncate_end(Offset::new(31)));
        assert!(epochs.truncate_end(Offset::new(30)));
        assert_eq!(epochs, cache(&[(4, 25)]));
        assert_eq!(epochs.epoch_at(Offset::new(24)), None);
        assert_eq!(epochs.epoch_at(Offset::new(99)), Some(LeaderEpoch::new(4)));
    }

    /// Models a leader with two epoch caches. `batches` gets an entry only when a batch is appended. `kafka_cache`,
    /// like Apache Kafka's cache, gets one as soon as the leader is elected.
    #[derive(Default)]
    struct Leader {
        batches: EpochCache,
        kafka_cache: EpochCache,
        epoch: i32,
        epoch_start: i64,
        log_start: i64,
        log_end: i64,
    }

    impl Leader {
        fn step(&mut self, op: u8, amount: i64) {
            match op {
                0 => {
                    self.epoch += i32::try_from(amount).unwrap();
                    self.epoch_start = self.log_end;
                    self.kafka_cache.assign(LeaderEpoch::new(self.epoch), Offset::new(self.log_end));
                }
                1 => {
                    self.batches.assign(LeaderEpoch::new(self.epoch), Offset::new(self.log_end));
                    self.kafka_cache.assign(LeaderEpoch::new(self.epoch), Offset::new(self.log_end));
                    self.log_end += amount;
                }
                _ => {
                    self.log_start = self.log_end.min(self.log_start + amount);
                    self.batches.truncate_start(Offset::new(self.log_start));
                    self.kafka_cache.truncate_start(Offset::new(self.log_start));
                }
            }
        }
    }

    proptest! {
        /// The generated histories include epochs without any batch.
        #[test]
        fn leader_epoch_lookups_match_kafka(steps in proptest::collection::vec((0u8..3, 1i64..4), 0..30)) {
            let mut leader = Leader::default();
            leader.step(0, 1);
            for (op, amount) in steps {
                leader.step(op, amount);
                let start = Offset::new(leader.epoch_start.max(leader.log_start));
                let end_offset = Offset::new(leader.log_end);
                let found = leader.batches.as_leader(LeaderEpoch::new(leader.epoch), start, end_offset);
                for epoch in 0..leader.epoch + 2 {
                    prop_assert_eq!(end(&found, epoch, leader.log_end), end(&leader.kafka_cache, epoch, leader.log_end));
                }
                let log_start = Offset::new(leader.log_start);
                prop_assert_eq!(found.epoch_at(log_start), leader.kafka_cache.epoch_at(log_start));
            }
        }

        #[test]
        fn epochs_and_offsets_always_increase(steps in proptest::collection::vec((0u8..3, 0i32..8, 0i64..50), 0..40)) {
            let mut epochs = EpochCache::default();
            for (op, epoch, offset) in steps {
                let before = epochs.clone();
                let changed = match op {
                    0 => epochs.assign(LeaderEpoch::new(epoch), Offset::new(offset)),
                    1 => epochs.truncate_end(Offset::new(offset)),
                    _ => epochs.truncate_start(Offset::new(offset)),
                };
                prop_assert_eq!(changed, before != epochs);
                prop_assert!(epochs.entries().windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 < pair[1].1));
                prop_assert_eq!(EpochCache::from_entries(epochs.entries().iter().copied()), epochs.clone());
            }
        }
    }
}
