//! The records of one partition that the consumer holds in a share session, and their unsent acknowledgements.

use alloc::vec::Vec;
use core::mem;
use core::ops::RangeInclusive;

use ottla_collections::OrdMap;
use ottla_collections::entry::Entry;
use ottla_protocol::ids::{Offset, Uuid};

use super::commits::Pending;
use super::record::{AcknowledgeType, Acquired, Delivery};
use crate::topic::TopicPartition;

/// The acknowledgement type for an offset without a record.
const GAP: i8 = 0;
const RELEASE: i8 = AcknowledgeType::Release as i8;
const RENEW: i8 = AcknowledgeType::Renew as i8;

#[derive(Debug, Clone, Copy)]
pub(super) struct Lock {
    pub(super) acquisition: Uuid,
    /// Counted from the arrival of the response, so the broker's lock has expired by then.
    pub(super) expires_us: u64,
}

#[derive(Debug, Clone)]
pub(super) struct Acknowledgement {
    offsets: RangeInclusive<i64>,
    code: i8,
    expires_us: u64,
    /// `None` if the consumer acknowledges by itself.
    pub(super) pending: Option<Pending>,
}

impl Acknowledgement {
    pub(super) const fn is_renewal(&self) -> bool {
        self.code == RENEW
    }

    /// The broker applies a partition's acknowledgements in a request either all or not at all. Renewals, which a group
    /// may forbid, and expired locks are therefore sent apart from the rest. The lowest class is sent first, because a
    /// record's renewal must precede its final acknowledgement.
    const fn class(&self, now_us: u64) -> (bool, bool) {
        (!self.is_renewal(), now_us < self.expires_us)
    }
}

#[derive(Debug, Clone)]
pub(super) struct Locks {
    pub(super) partition: TopicPartition,
    /// The records without a final acknowledgement, whether or not the application has received them.
    held: OrdMap<Offset, Lock>,
    pub(super) unsent: Vec<Acknowledgement>,
}

impl Locks {
    pub(super) const fn new(partition: TopicPartition) -> Self {
        Self { partition, held: OrdMap::new(), unsent: Vec::new() }
    }

    pub(super) fn get(&self, delivery: &Delivery) -> Option<Lock> {
        self.held.get(&delivery.offset).copied().filter(|lock| lock.acquisition == delivery.acquisition)
    }

    /// Adds the offsets of a response. Returns the unsent acknowledgements for earlier deliveries of the same records,
    /// which must not be applied to the new locks.
    pub(super) fn acquire(&mut self, acquired: &Acquired, lock: Lock, now_us: u64) -> Vec<Acknowledgement> {
        self.held.retain(|_, it| now_us < it.expires_us);
        self.held.extend(acquired.records.iter().map(|(record, _)| (record.offset, lock)));

        let is_outdated = |acknowledgement: &mut Acknowledgement| {
            let offset = acknowledgement.offsets.start();
            acquired.records.binary_search_by_key(offset, |(record, _)| record.offset.get()).is_ok()
                || acquired.gaps.iter().chain(&acquired.unread).any(|range| range.contains(offset))
        };

        let outdated = self.unsent.extract_if(.., is_outdated).collect();
        let missing = acquired.gaps.iter().map(|it| (it, GAP)).chain(acquired.unread.iter().map(|it| (it, RELEASE)));
        missing.for_each(|(offsets, code)| self.queue(offsets.clone(), code, lock, None));
        outdated
    }

    /// Queues an acknowledgement. Returns false if the consumer does not hold the record.
    pub(super) fn acknowledge(&mut self, delivery: &Delivery, kind: AcknowledgeType, pending: Pending) -> bool {
        let Some(lock) = self.get(delivery) else { return false };
        if kind != AcknowledgeType::Renew {
            self.held.remove(&delivery.offset);
        }

        self.queue(delivery.offset.get()..=delivery.offset.get(), kind as i8, lock, Some(pending));
        true
    }

    pub(super) fn release_all(&mut self, now_us: u64) {
        for (offset, lock) in mem::take(&mut self.held).into_iter().filter(|(_, it)| now_us < it.expires_us) {
            self.queue(offset.get()..=offset.get(), RELEASE, lock, None);
        }
    }

    /// Extends the locks of the renewals among `confirmed`.
    pub(super) fn renew(&mut self, confirmed: &[Acknowledgement], expires_us: u64) {
        for renewal in confirmed.iter().filter(|it| it.is_renewal()) {
            self.held.entry(Offset::new(*renewal.offsets.start())).and_modify(|lock| lock.expires_us = expires_us);
        }
    }

    /// Returns whether a fetch can carry all unsent acknowledgements. A fetch with a renewal acquires nothing.
    pub(super) fn can_piggyback(&self, now_us: u64) -> bool {
        self.unsent.iter().all(|it| it.class(now_us) == (true, true))
    }

    /// Removes the acknowledgements for the next request, and returns them in offset order.
    pub(super) fn take_unsent(&mut self, now_us: u64) -> Vec<Acknowledgement> {
        let class = self.unsent.iter().map(|it| it.class(now_us)).min();
        let mut taken = OrdMap::new();
        for acknowledgement in mem::take(&mut self.unsent) {
            match taken.entry(*acknowledgement.offsets.start()) {
                Entry::Vacant(entry) if Some(acknowledgement.class(now_us)) == class => {
                    _ = entry.insert(acknowledgement)
                }
                Entry::Vacant(_) | Entry::Occupied(_) => self.unsent.push(acknowledgement),
            }
        }

        taken.into_values().collect()
    }

    fn queue(&mut self, offsets: RangeInclusive<i64>, code: i8, lock: Lock, pending: Option<Pending>) {
        self.unsent.push(Acknowledgement { offsets, code, expires_us: lock.expires_us, pending });
    }
}

/// Merges adjacent acknowledgements of one type. Returns the first offset, the last offset and the type of each run.
pub(super) fn runs(sorted: &[Acknowledgement]) -> impl Iterator<Item = (i64, i64, i8)> {
    let runs = sorted.chunk_by(|it, next| it.code == next.code && it.offsets.end() + 1 == *next.offsets.start());
    runs.map(|run| (*run[0].offsets.start(), *run[run.len() - 1].offsets.end(), run[0].code))
}
