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

    /// Returns the effective min ISR: the ISR size that `acks=all` writes and the high watermark need.
    ///
    /// It is `min_insync_replicas`, capped at the replication factor from before any reassignment in progress. So a
    /// move neither raises nor lowers it until the move completes. Apache Kafka also counts the replicas that are being
    /// added, and then rejects the writes to a partition with one replica while that partition moves.
    #[must_use]
    pub fn min_isr(self, min_insync_replicas: usize) -> usize {
        min_insync_replicas.min(self.replicas.saturating_sub(self.adding).max(1))
    }

    /// Returns how many more replicas must join the ISR before it reaches the [effective min ISR](Self::min_isr).
    #[must_use]
    pub fn isr_shortfall(self, min_insync_replicas: usize) -> usize {
        self.min_isr(min_insync_replicas).saturating_sub(self.in_sync)
    }

    /// Returns whether the leader rejects `acks=all` writes.
    #[must_use]
    pub fn is_under_min_isr(self, min_insync_replicas: usize) -> bool {
        self.has_leader && self.isr_shortfall(min_insync_replicas) > 0
    }

    /// Returns whether `acks=all` writes need every member of the ISR.
    #[must_use]
    pub fn is_at_min_isr(self, min_insync_replicas: usize) -> bool {
        self.has_leader && self.in_sync == self.min_isr(min_insync_replicas)
    }
}
