//! Keeps a restored cluster from issuing the ids of its source again, because clients may remember them.
//!
//! Only the controller's own counters are considered. The ids in record batches come from clients, and can be anything.

use ottla_protocol::ids::LeaderEpoch;

/// A cluster may have issued this many more than its backup shows.
const SKIPPED_EPOCHS: i32 = 10_000;
const SKIPPED_PRODUCER_IDS: i64 = 1 << 30;

/// The highest leader epoch, of any partition, and the next producer id that the backups of some clusters show.
#[derive(Debug, Default)]
pub struct IssuedIds {
    leader_epoch: LeaderEpoch,
    next_producer_id: i64,
}

impl IssuedIds {
    /// Adds the ids of one cluster.
    pub fn add(&mut self, leader_epoch: LeaderEpoch, next_producer_id: i64) {
        self.leader_epoch = self.leader_epoch.max(leader_epoch);
        self.next_producer_id = self.next_producer_id.max(next_producer_id);
    }

    /// Returns the epoch in which all partitions of the new cluster start.
    #[must_use]
    pub const fn first_epoch(&self) -> LeaderEpoch {
        LeaderEpoch::new(self.leader_epoch.get().saturating_add(SKIPPED_EPOCHS))
    }

    /// Returns the first producer id of the new cluster.
    #[must_use]
    pub const fn first_producer_id(&self) -> i64 {
        self.next_producer_id.saturating_add(SKIPPED_PRODUCER_IDS)
    }
}
