//! Producer state, leader epochs, omissions and damage, as derived from a log's batches. The log updates this state,
//! and the broker's state machine (the core) reads it.

use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::{Offset, ProducerId, Timestamp};

use super::{EpochCache, LogDamage, ProducerExpiration, ProducerState, ProducerTable};

/// The number of producers to process each time the lock is taken: about 0.1 ms of work.
const PRODUCERS_PER_LOCK: usize = 1000;

/// A read-only handle to a log's producer state and leader epoch cache. All clones share the same live state.
///
/// The log updates the state through [`DerivedStateWriter`] on every append, truncation and segment deletion. Each
/// method briefly takes a lock. An append is visible here before it is reported to the core, and an append that fails
/// on a full disk may be visible until it is rolled back.
#[derive(Debug, Clone, Default)]
pub struct DerivedState(Arc<Tables>);

#[derive(Debug, Default)]
struct Tables {
    producers: RwLock<ProducerTable>,
    epochs: RwLock<EpochCache>,
    omissions: RwLock<Omissions>,
    /// Boxed, because nearly all logs have no damage.
    damage: RwLock<Option<Box<LogDamage>>>,
}

impl DerivedState {
    /// Returns the state of one producer.
    #[must_use]
    pub fn producer(&self, id: ProducerId) -> Option<ProducerState> {
        read(&self.0.producers).get(id).cloned()
    }

    /// Returns the number of producers.
    #[must_use]
    pub fn producer_count(&self) -> usize {
        read(&self.0.producers).len()
    }

    /// See [`ProducerTable::last_id_below`].
    #[must_use]
    pub fn last_producer_below(&self, end: ProducerId) -> Option<ProducerId> {
        read(&self.0.producers).last_id_below(end)
    }

    /// Calls `visit` for every producer in id order. Appends may interleave with the iteration. `visit` blocks appends,
    /// so it must be fast.
    pub fn for_each_producer(&self, mut visit: impl FnMut(ProducerId, &ProducerState)) {
        let mut after = None;
        loop {
            let mut last = None;
            for (id, state) in read(&self.0.producers).iter_after(after).take(PRODUCERS_PER_LOCK) {
                visit(id, state);
                last = Some(id);
            }

            if last.is_none() {
                return;
            }

            after = last;
        }
    }

    /// See [`ProducerTable::first_open_transaction`].
    #[must_use]
    pub fn first_open_transaction(&self) -> Option<(Offset, ProducerId)> {
        read(&self.0.producers).first_open_transaction()
    }

    /// See [`ProducerTable::first_unstable_offset`].
    #[must_use]
    pub fn first_unstable_offset(&self, high_watermark: Offset) -> Option<Offset> {
        read(&self.0.producers).first_unstable_offset(high_watermark)
    }

    /// Calls `query` with the leader epoch cache, under its read lock.
    pub fn with_epochs<T>(&self, query: impl FnOnce(&EpochCache) -> T) -> T {
        query(&read(&self.0.epochs))
    }

    /// Returns a copy of the leader epoch cache.
    #[must_use]
    pub fn epochs(&self) -> EpochCache {
        self.with_epochs(EpochCache::clone)
    }

    /// Returns the tombstones and markers that the log lacks.
    #[must_use]
    pub fn omissions(&self) -> Omissions {
        *read(&self.0.omissions)
    }

    /// Returns whether the log has any known damage.
    #[must_use]
    pub fn has_damage(&self) -> bool {
        read(&self.0.damage).is_some()
    }

    /// Returns the log's known damage.
    #[must_use]
    pub fn damage(&self) -> LogDamage {
        read(&self.0.damage).as_deref().cloned().unwrap_or_default()
    }

    /// Returns a copy of the producer table, for tests and checkers. Copying blocks appends, and the table may hold a
    /// million producers.
    #[must_use]
    pub fn producers(&self) -> ProducerTable {
        read(&self.0.producers).clone()
    }
}

/// The write handle to a [`DerivedState`]. Each log owns exactly one.
#[derive(Debug, Default)]
pub struct DerivedStateWriter {
    state: DerivedState,
}

impl DerivedStateWriter {
    /// Creates the state of a newly opened log.
    #[must_use]
    pub fn new(producers: ProducerTable, epochs: EpochCache) -> Self {
        let tables = Tables { producers: RwLock::new(producers), epochs: RwLock::new(epochs), ..Tables::default() };
        Self { state: DerivedState(Arc::new(tables)) }
    }

    /// Returns the read-only handle.
    #[must_use]
    pub const fn state(&self) -> &DerivedState {
        &self.state
    }

    /// Updates the producer table under its write lock. `update` must not perform I/O, because the core may be waiting
    /// for the lock.
    pub fn update_producers<T>(&self, update: impl FnOnce(&mut ProducerTable) -> T) -> T {
        update(&mut write(&self.state.0.producers))
    }

    /// Updates the leader epoch cache under its write lock. `update` must not perform I/O, because the core may be
    /// waiting for the lock.
    pub fn update_epochs<T>(&self, update: impl FnOnce(&mut EpochCache) -> T) -> T {
        update(&mut write(&self.state.0.epochs))
    }

    /// Replaces the omissions.
    pub fn set_omissions(&self, omissions: Omissions) {
        *write(&self.state.0.omissions) = omissions;
    }

    /// Updates the known damage under its write lock. `update` must not perform I/O.
    pub fn update_damage(&self, update: impl FnOnce(&mut LogDamage)) {
        let mut damage = write(&self.state.0.damage);
        update(damage.get_or_insert_default());
        damage.take_if(|damage| damage.is_empty());
    }

    /// Checks one chunk of producers and removes the idle ones: see [`ProducerTable::expire`]. Pass the result back as
    /// `after` until it is `None`.
    pub fn expire_producers(
        &self,
        after: Option<ProducerId>,
        now: Timestamp,
        expiration: ProducerExpiration,
    ) -> Option<ProducerId> {
        self.update_producers(|producers| producers.expire(after, PRODUCERS_PER_LOCK, now, expiration))
    }
}

const UNPOISONED: &str = "table updates never panic, so the lock is never poisoned";

fn read<T>(table: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    table.read().expect(UNPOISONED)
}

fn write<T>(table: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    table.write().expect(UNPOISONED)
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::ProducerEpoch;

    use super::*;

    #[test]
    fn producers_are_visited_and_expired_in_chunks() {
        let count = i64::try_from(PRODUCERS_PER_LOCK).unwrap() * 5 / 2;
        let mut producers = ProducerTable::default();
        for id in 0..count {
            let last_timestamp = Timestamp::new(id % 2 * 100);
            let state = ProducerState { last_timestamp, ..ProducerState::new(ProducerEpoch::new(0)) };
            producers.insert(ProducerId::new(id), state);
        }
        let writer = DerivedStateWriter::new(producers, EpochCache::default());
        let reader = writer.state().clone();
        let ids = || {
            let mut ids = Vec::new();
            reader.for_each_producer(|id, _| ids.push(id.get()));
            ids
        };
        assert_eq!(ids(), (0..count).collect::<Vec<_>>());
        let mut steps = vec![None];
        while let Some(last) =
            writer.expire_producers(*steps.last().unwrap(), Timestamp::new(110), ProducerExpiration::after(100))
        {
            steps.push(Some(last));
        }
        assert_eq!(steps.len(), 4, "two full chunks and a partial one");
        assert_eq!(
            ids(),
            (0..count).filter(|id| id % 2 == 1).collect::<Vec<_>>(),
            "the reader sees the writer's updates"
        );
    }
}
