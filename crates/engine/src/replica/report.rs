//! Replication status, for metrics and monitoring.

use alloc::vec::Vec;

use ottla_protocol::ids::{NodeId, Offset};

use super::{Replica, Replicas};
use crate::metadata::Image;
use crate::time::Mono;

/// The leader's view of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderReport {
    /// The end of the committed records, exclusive.
    pub high_watermark: Offset,
    /// The end of the records that `read_committed` consumers can read, exclusive.
    pub last_stable_offset: Offset,
    /// When each follower was last caught up. `replica.lag.time.max.ms` is measured from this time.
    pub caught_up: Vec<(NodeId, Mono)>,
}

impl Replica {
    /// Returns `None` if this replica is not the leader.
    pub(crate) fn leader_report(&self) -> Option<LeaderReport> {
        let caught_up = self.leadership.as_ref()?.caught_up().collect();
        Some(LeaderReport {
            high_watermark: self.high_watermark,
            last_stable_offset: self.last_stable_offset(),
            caught_up,
        })
    }
}

/// Partition counts for one broker. Only the leader counts a partition as under-replicated, so those counts can be
/// summed across the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReplicationReport {
    /// Partitions with a replica here (Kafka's `PartitionCount`).
    pub partitions: usize,
    /// Partitions that this broker leads (`LeaderCount`).
    pub led: usize,
    /// Partitions led by this broker that have out-of-sync replicas (`UnderReplicatedPartitions`).
    pub under_replicated: usize,
    /// Partitions led by this broker that reject `acks=all` writes (`UnderMinIsrPartitionCount`).
    pub under_min_isr: usize,
    /// Local replicas that are offline after a storage error (`OfflineReplicaCount`).
    pub offline: usize,
    /// Local replicas that have withdrawn from their partition's ISR because the disk is full or the log is corrupt.
    pub withdrawn: usize,
}

impl Replicas {
    /// Counts the replicas by replication status.
    pub(crate) fn report(&self, image: &Image) -> ReplicationReport {
        // As in Kafka, replicas that a reassignment is adding do not count as missing (KIP-352).
        let is_under_replicated = |replica: &&Replica| {
            let topic = image.topics.by_id(replica.log.topic_id);
            let adding = topic.and_then(|topic| topic.partition(replica.log.partition)).map_or(0, |it| it.adding.len());
            replica.is_leader() && replica.isr().len() + adding < replica.replica_count
        };
        let count = |is: fn(&Replica) -> bool| self.iter().filter(|replica| is(replica)).count();
        ReplicationReport {
            partitions: self.iter().count(),
            led: count(Replica::is_leader),
            under_replicated: self.iter().filter(is_under_replicated).count(),
            under_min_isr: count(|replica| replica.is_leader() && !replica.has_min_isr()),
            offline: count(|replica| !replica.is_online() && !replica.is_opening()),
            ..ReplicationReport::default()
        }
    }

    /// Returns the largest distance from the last stable offset to the high watermark among the leaders.
    pub(crate) fn max_last_stable_offset_lag(&self) -> u64 {
        let leaders = self.iter().filter(|replica| replica.is_leader() && replica.is_online());
        leaders.map(|it| it.high_watermark().distance_from(it.last_stable_offset())).max().unwrap_or(0)
    }
}
