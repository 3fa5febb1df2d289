//! Observers: brokers, and controllers that are not voters yet. They replicate the log but never start an election.

use super::{Raft, Role};
use crate::primitives::time::Now;

impl Raft {
    /// Restarts the election timer of an unattached member, which continues leader discovery.
    pub(super) fn defer_election(&mut self, now: Now) {
        let later = self.random_election_deadline(now);
        if let Role::Unattached(unattached) = &mut self.role {
            unattached.election_at = later;
        }
    }

    /// Returns whether appended records must be flushed before the next fetch. A voter must flush, because the leader
    /// counts its fetch offset toward the high watermark. Any other controller may become a voter before it learns of
    /// that, and must not have lost its log by then. As in Apache Kafka, only brokers skip the flush.
    pub(super) fn must_flush(&self) -> bool {
        self.setup.is_controller || self.is_voter()
    }
}
