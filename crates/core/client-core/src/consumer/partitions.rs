//! The assigned partitions, and the order in which the application receives their records.

use alloc::collections::BinaryHeap;
use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::Order as _;

use super::partition::Partition;
use super::record::{ConsumerRecord, CorruptBatch};
use crate::topic::TopicPartition;

/// The index of a partition's entry in [`Partitions`]. It is valid until the assignment changes.
pub(super) type Slot = usize;

/// A map of the assigned partitions that finds the next buffered record in constant time.
#[derive(Debug, Clone, Default)]
pub(super) struct Partitions {
    /// Sorted by name.
    entries: Vec<(TopicPartition, Partition)>,
    /// The partitions that have records to return, each with the id of its oldest buffered fetch. The oldest fetch is
    /// served first, so that no partition starves.
    ready: BinaryHeap<Reverse<(u64, Slot)>>,
}

impl Partitions {
    pub(super) fn get(&self, name: &TopicPartition) -> Option<&Partition> {
        self.slot_of(name).map(|slot| self.at(slot).1)
    }

    pub(super) fn get_mut(&mut self, name: &TopicPartition) -> Option<&mut Partition> {
        self.slot_of(name).map(|slot| self.at_mut(slot).1)
    }

    pub(super) fn slot_of(&self, name: &TopicPartition) -> Option<Slot> {
        self.entries.binary_search_by(|(it, _)| it.cmp(name)).ok()
    }

    /// Returns whether any partition of the topic is assigned.
    pub(super) fn has_topic(&self, topic: &str) -> bool {
        self.entries.binary_search_by(|(it, _)| (*it.topic).cmp(topic)).is_ok()
    }

    pub(super) fn at(&self, slot: Slot) -> (&TopicPartition, &Partition) {
        let (name, partition) = &self.entries[slot];
        (name, partition)
    }

    pub(super) fn at_mut(&mut self, slot: Slot) -> (&TopicPartition, &mut Partition) {
        let (name, partition) = &mut self.entries[slot];
        (name, partition)
    }

    pub(super) const fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &TopicPartition> {
        self.entries.iter().map(|(name, _)| name)
    }

    /// Iterates in the order of the slots.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &Partition)> {
        self.entries.iter().map(|(name, partition)| (name, partition))
    }

    /// Iterates in the order of the slots.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&TopicPartition, &mut Partition)> {
        self.entries.iter_mut().map(|(name, partition)| (&*name, partition))
    }

    /// Adds the partitions that are not assigned yet. The others keep their state.
    pub(super) fn add(&mut self, partitions: impl IntoIterator<Item = (TopicPartition, Partition)>) {
        self.entries.extend(partitions);
        // The sort is stable, so an existing entry precedes its new duplicate, and `dedup_by` keeps the existing entry.
        self.entries.order_by(|(a, _), (b, _)| a.cmp(b));
        self.entries.dedup_by(|(a, _), (b, _)| a == b);
        self.find_ready();
    }

    /// Removes the selected partitions and returns their names.
    pub(super) fn remove(&mut self, mut selects: impl FnMut(&TopicPartition) -> bool) -> Vec<TopicPartition> {
        let removed = self.entries.extract_if(.., |(name, _)| selects(name)).map(|(name, _)| name).collect();
        self.find_ready();
        removed
    }

    /// Recomputes which partitions have records to return. Call it after buffering, discarding, pausing or resuming.
    pub(super) fn find_ready(&mut self) {
        self.ready.clear();
        let slots = self.entries.iter().enumerate().filter(|(_, (_, it))| !it.is_paused);
        self.ready.extend(slots.filter_map(|(slot, (_, it))| Some(Reverse((it.buffered_fetches().next()?, slot)))));
    }

    /// Returns the id of the fetch that the next record comes from, or `None` if there is no record to return.
    pub(super) fn next_fetch(&self) -> Option<u64> {
        self.ready.peek().map(|Reverse((fetch, _))| *fetch)
    }

    /// Passes up to `max_records` records to `sink` and advances the positions past them. Returns the number of
    /// records, and the partitions whose buffers were discarded because of a corrupt batch.
    pub(super) fn drain(&mut self, max_records: usize, mut sink: impl FnMut(ConsumerRecord)) -> (usize, Vec<Slot>) {
        let mut count = 0;
        let mut corrupt = Vec::new();
        while count < max_records
            && let Some(&Reverse((fetch, slot))) = self.ready.peek()
        {
            let (name, partition) = self.at_mut(slot);
            match partition.drain_oldest_fetch(name, max_records - count, &mut sink) {
                Ok(drained) => count += drained,
                Err(CorruptBatch) => corrupt.push(slot),
            }

            let next = partition.buffered_fetches().next();
            if next != Some(fetch) {
                self.ready.pop();
                self.ready.extend(next.map(|next| Reverse((next, slot))));
            }
        }

        (count, corrupt)
    }
}
