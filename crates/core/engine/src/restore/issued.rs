//! Keeps a restored cluster from issuing the ids of its source again, because clients may remember them.
//!
//! Only the controller's own counters are considered. The ids in record batches come from clients, and can be anything.

use ottla_collections::OrdMap;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::log::LogId;

/// A cluster may have issued this many more than its backup shows.
const SKIPPED_EPOCHS: i32 = 10_000;
const SKIPPED_PRODUCER_IDS: i64 = 1 << 30;

/// The highest leader epochs and producer ids that some clusters have backed up.
#[derive(Debug, Default)]
pub struct IssuedIds {
    leader_epochs: OrdMap<LogId, LeaderEpoch>,
    next_producer_id: i64,
}

impl IssuedIds {
    /// Adds the ids of one cluster.
    pub fn add(&mut self, leader_epochs: impl Iterator<Item = (LogId, LeaderEpoch)>, next_producer_id: i64) {
        for (log, epoch) in leader_epochs {
            let highest = self.leader_epochs.entry(log).or_default();
            *highest = epoch.max(*highest);
        }
        self.next_producer_id = self.next_producer_id.max(next_producer_id);
    }

    /// Returns an unused epoch for a partition that has reached `known`.
    pub(super) fn first_epoch(&self, log: LogId, known: Option<LeaderEpoch>) -> LeaderEpoch {
        let highest = self.leader_epochs.get(&log).copied().max(known).unwrap_or_default();
        LeaderEpoch::new(highest.get().saturating_add(SKIPPED_EPOCHS))
    }

    pub(super) const fn first_producer_id(&self) -> i64 {
        self.next_producer_id.saturating_add(SKIPPED_PRODUCER_IDS)
    }
}
