//! Replication status, for metrics and monitoring.

use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, NodeId, Offset};

use super::Replica;
use crate::interface::event::PartitionName;
use crate::primitives::time::Mono;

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

/// The status of one replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaReport {
    /// The replica's log.
    pub log: LogId,
    /// The partition.
    pub name: PartitionName,
    /// Whether the log is open. The offsets below are meaningful only if it is.
    pub is_online: bool,
    /// The first offset that a client may read.
    pub log_start_offset: Offset,
    /// The first offset on this broker's disk. The records below it are in remote storage.
    pub local_log_start_offset: Offset,
    /// The end of the committed records, exclusive.
    pub high_watermark: Offset,
    /// The end of the written records, exclusive.
    pub log_end_offset: Offset,
    /// On an online follower, the number of committed records that it lacks, according to the leader's latest response.
    pub follower_lag: Option<u64>,
    is_offline: bool,
    is_withdrawn: bool,
    leader: Option<LeaderHealth>,
}

/// The part of a replica's status that only the partition's leader reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct LeaderHealth {
    is_under_replicated: bool,
    is_under_min_isr: bool,
    is_at_min_isr: bool,
    last_stable_offset_lag: u64,
}

impl Replica {
    /// Returns `None` if this replica is not the leader.
    pub(crate) fn leader_report(&self) -> Option<LeaderReport> {
        let caught_up = self.role.leadership()?.caught_up().collect();
        Some(LeaderReport {
            high_watermark: self.high_watermark(),
            last_stable_offset: self.last_stable_offset(),
            caught_up,
        })
    }

    /// Returns the replica's status.
    pub(crate) fn report(&self, is_withdrawn: bool) -> ReplicaReport {
        let is_following = self.is_online() && !self.is_leader();
        ReplicaReport {
            log: self.log,
            name: self.name.clone(),
            is_online: self.is_online(),
            log_start_offset: self.log_start_offset(),
            local_log_start_offset: self.local_log_start_offset(),
            high_watermark: self.high_watermark(),
            log_end_offset: self.log_end_offset(),
            follower_lag: is_following.then(|| self.role.leader_high_watermark().distance_from(self.log_end_offset())),
            is_offline: self.offline_reason().is_some(),
            is_withdrawn,
            leader: self.is_leader().then(|| self.leader_health()),
        }
    }

    /// Returns why the log cannot be used, or `None` if it is open or is being opened without trouble.
    pub(crate) fn offline_reason(&self) -> Option<&str> {
        self.availability.offline_reason()
    }

    fn leader_health(&self) -> LeaderHealth {
        let lag = self.is_online().then(|| self.high_watermark().distance_from(self.last_stable_offset()));
        LeaderHealth {
            is_under_replicated: self.replication().is_under_replicated(),
            is_under_min_isr: !self.has_min_isr(),
            is_at_min_isr: self.isr().len() == self.min_isr(),
            last_stable_offset_lag: lag.unwrap_or(0),
        }
    }
}

/// A summary of one broker's replicas. The ISR-related counts cover only the partitions that this broker leads, so they
/// can be summed across the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ReplicationReport {
    /// Partitions with a replica here.
    pub partitions: usize,
    /// Partitions that this broker leads.
    pub led: usize,
    /// Partitions led by this broker that have out-of-sync replicas.
    pub under_replicated: usize,
    /// Partitions led by this broker whose ISR has exactly `min.insync.replicas` members.
    pub at_min_isr: usize,
    /// Partitions led by this broker that reject `acks=all` writes.
    pub under_min_isr: usize,
    /// Local replicas whose log cannot be used.
    pub offline: usize,
    /// Local replicas that have withdrawn from their partition's ISR because the disk is full or the log is corrupt.
    pub withdrawn: usize,
    /// The largest [`ReplicaReport::follower_lag`].
    pub max_follower_lag: u64,
    /// The largest distance from the last stable offset to the high watermark among the partitions that this broker
    /// leads.
    pub max_last_stable_offset_lag: u64,
}

impl ReplicationReport {
    /// Summarizes `replicas`.
    #[must_use]
    pub fn of(replicas: &[ReplicaReport]) -> Self {
        let leaders = || replicas.iter().filter_map(|replica| replica.leader);
        Self {
            partitions: replicas.len(),
            led: leaders().count(),
            under_replicated: leaders().filter(|it| it.is_under_replicated).count(),
            at_min_isr: leaders().filter(|it| it.is_at_min_isr).count(),
            under_min_isr: leaders().filter(|it| it.is_under_min_isr).count(),
            offline: replicas.iter().filter(|it| it.is_offline).count(),
            withdrawn: replicas.iter().filter(|it| it.is_withdrawn).count(),
            max_follower_lag: replicas.iter().filter_map(|it| it.follower_lag).max().unwrap_or(0),
            max_last_stable_offset_lag: leaders().map(|it| it.last_stable_offset_lag).max().unwrap_or(0),
        }
    }
}
