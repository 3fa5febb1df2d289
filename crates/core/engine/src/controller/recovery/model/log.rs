//! The model's log, and the production [`Replica`] that makes the decisions about it.

use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::log::{DerivedStateWriter, EpochCache, LogState, ProducerTable};

use crate::replica::Replica;
use crate::replica::tests::{empty_log, open_replica};

/// The most records that any search puts into a log.
const CAPACITY: usize = 3;

/// A log on a disk. Invariant: `first_known <= start <= high_watermark <= end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(super) struct Log {
    /// The leader epoch of the record at each offset, which identifies it. Deleted records stay, for the properties.
    epochs: [u8; CAPACITY],
    /// The first offset that the leader epoch cache covers.
    first_known: u8,
    pub(super) start: u8,
    pub(super) high_watermark: u8,
    pub(super) end: u8,
}

/// How a record is deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Deletion {
    /// A log that becomes empty keeps the epoch of its last record.
    KeepsEpoch,
    /// That epoch is lost, as when Apache Kafka empties the log.
    LosesEpoch,
}

impl Log {
    pub(super) fn records(&self) -> &[u8] {
        &self.epochs[..usize::from(self.end)]
    }

    /// Returns whether this log has all records of `other`, or has had them and deleted them.
    pub(super) fn contains(&self, other: &Self) -> bool {
        self.records().starts_with(other.records())
    }

    /// Returns a log that has only the records below `end`, none of them deleted or committed.
    pub(super) fn prefix(&self, end: u8) -> Self {
        let mut prefix = Self::default();
        for epoch in &self.epochs[..usize::from(end)] {
            prefix.append(*epoch);
        }
        prefix
    }

    /// Returns the log of a follower that skips this log's records below `start`.
    pub(super) fn emptied_at(&self, start: u8) -> Self {
        Self { first_known: start, start, high_watermark: start, ..self.prefix(start) }
    }

    pub(super) fn append(&mut self, epoch: u8) {
        self.epochs[usize::from(self.end)] = epoch;
        self.end += 1;
    }

    pub(super) fn truncate(&mut self, end: u8) {
        self.epochs[usize::from(end)..].fill(0);
        self.end = end;
        self.high_watermark = self.high_watermark.min(end);
        self.start = self.start.min(end);
        self.first_known = self.first_known.min(end);
    }

    pub(super) fn delete_first(&mut self, deletion: Deletion) {
        self.start += 1;
        self.first_known = self.start;
        if deletion == Deletion::KeepsEpoch && self.start == self.end {
            self.first_known -= 1;
        }
    }

    /// Drops the epoch of a deleted record unless the log is still empty, as the storage does when it opens a log.
    pub(super) fn recover(&mut self) {
        if self.start < self.end {
            self.first_known = self.start;
        }
    }

    pub(super) fn as_leader(&self, epoch: u8) -> Replica {
        open_replica(true, epoch.into(), self.state())
    }

    pub(super) fn as_follower(&self, epoch: u8) -> Replica {
        open_replica(false, epoch.into(), self.state())
    }

    fn state(&self) -> LogState {
        let offset = |at: u8| Offset::new(at.into());
        let mut entries = Vec::new();
        for at in self.first_known..self.end {
            entries.push((LeaderEpoch::new(self.epochs[usize::from(at)].into()), offset(at)));
        }
        let derived = DerivedStateWriter::new(ProducerTable::default(), EpochCache::from_entries(entries));
        LogState {
            log_start_offset: offset(self.start),
            local_log_start_offset: offset(self.start),
            log_end_offset: offset(self.end),
            high_watermark: offset(self.high_watermark),
            derived: derived.state().clone(),
            ..empty_log()
        }
    }
}
