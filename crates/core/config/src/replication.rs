//! The conditions of partitions and voters. Brokers, metrics, commands and the console all use these definitions.

/// The number of replicas, and of voters, with which a cluster keeps its records and stays writable without any one
/// node.
pub const SAFE_REPLICAS: usize = 3;

/// The `min.insync.replicas` of a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MinInsyncReplicas {
    /// This value.
    Fixed(usize),
    /// Nobody has chosen a value, so it is 2 for a partition with at least [`SAFE_REPLICAS`], and otherwise 1.
    Automatic,
}

impl MinInsyncReplicas {
    /// Returns the value for a partition with this replication factor.
    #[must_use]
    pub const fn for_replicas(self, replication_factor: usize) -> usize {
        match self {
            Self::Fixed(count) => count,
            Self::Automatic if replication_factor >= SAFE_REPLICAS => SAFE_REPLICAS - 1,
            Self::Automatic => 1,
        }
    }
}

impl From<usize> for MinInsyncReplicas {
    fn from(count: usize) -> Self {
        Self::Fixed(count)
    }
}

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
    /// Returns the replication factor from before any reassignment in progress.
    #[must_use]
    pub const fn replication_factor(self) -> usize {
        self.replicas.saturating_sub(self.adding)
    }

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
    pub fn min_isr(self, min_insync_replicas: impl Into<MinInsyncReplicas>) -> usize {
        let replication_factor = self.replication_factor();
        min_insync_replicas.into().for_replicas(replication_factor).min(replication_factor.max(1))
    }

    /// Returns how many more replicas must join the ISR before it reaches the [effective min ISR](Self::min_isr).
    #[must_use]
    pub fn isr_shortfall(self, min_insync_replicas: impl Into<MinInsyncReplicas>) -> usize {
        self.min_isr(min_insync_replicas).saturating_sub(self.in_sync)
    }

    /// Returns whether the leader rejects `acks=all` writes.
    #[must_use]
    pub fn is_under_min_isr(self, min_insync_replicas: impl Into<MinInsyncReplicas>) -> bool {
        self.has_leader && self.isr_shortfall(min_insync_replicas) > 0
    }

    /// Returns whether `acks=all` writes need every member of the ISR.
    #[must_use]
    pub fn is_at_min_isr(self, min_insync_replicas: impl Into<MinInsyncReplicas>) -> bool {
        self.has_leader && self.in_sync == self.min_isr(min_insync_replicas)
    }
}
