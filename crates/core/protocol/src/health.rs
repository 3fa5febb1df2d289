//! The conditions of partitions and voters. Brokers, metrics, commands and the console all use these definitions.

/// The counts that decide whether a partition is fully replicated.
///
/// A partition without a leader is offline. It counts as neither under-replicated nor under its minimum ISR, because
/// Apache Kafka leaves it to the leader to report these conditions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replication {
    /// Whether the partition has a leader.
    pub has_leader: bool,
    /// The size of the replica set, including the replicas that a reassignment is adding or removing.
    pub replicas: usize,
    /// The number of replicas that a reassignment is adding.
    pub adding: usize,
    /// The size of the ISR.
    pub in_sync: usize,
}

impl Replication {
    /// Returns whether the ISR is smaller than the replication factor. Replicas that a reassignment is adding do not
    /// count as missing (KIP-352).
    #[must_use]
    pub const fn is_under_replicated(self) -> bool {
        self.has_leader && self.in_sync + self.adding < self.replicas
    }

    /// Returns whether the leader rejects `acks=all` writes. `min_insync_replicas` is capped at the size of the replica
    /// set, which includes the replicas that a reassignment is adding.
    #[must_use]
    pub fn is_under_min_isr(self, min_insync_replicas: usize) -> bool {
        self.has_leader && self.in_sync < min_insync_replicas.min(self.replicas)
    }
}
