//! Moves replicas between brokers.
//!
//! [`Layout::read`] takes a snapshot of the cluster, from which [`Layout::plan_move`], [`Layout::plan_drain`] and
//! [`Layout::plan_balance`] compute a [`Plan`] without I/O. [`Plan::start`] hands the moves to the controller, which
//! executes them whether or not the client stays connected, and [`Progress::read`] follows them. [`throttle`] limits
//! their rate.

mod balance;
mod draft;
mod drain;
mod plan;
mod progress;
#[cfg(test)]
mod tests;
pub mod throttle;

use ottla_client::admin::{Metadata, Results};
use ottla_client::{Admin, NodeId, TopicPartition};

pub use self::plan::{BrokerLoad, Layout, Move, Placement, Plan, PlanError};
pub use self::progress::Progress;
use crate::topics::partition_sizes;
use crate::{DETAIL_TIMEOUT, ids};

impl Layout {
    /// Returns the layout of these partitions, with the sizes that the brokers report. The partitions must not be in
    /// the middle of a reassignment, because the metadata then lists both the old and the new replicas.
    pub async fn read(admin: &Admin, metadata: &Metadata, partitions: &[TopicPartition]) -> Self {
        let sizes = partition_sizes(&admin.limited_to(DETAIL_TIMEOUT).describe_log_dirs(Some(partitions)).await);
        let partitions = partitions.iter().filter_map(|partition| {
            let replicas = ids(&metadata.partition(partition)?.replicas);
            Some(Placement { partition: partition.clone(), replicas, size_bytes: sizes.get(partition).copied() })
        });
        let brokers = metadata.brokers.iter().map(|it| (it.id.get(), it.rack.clone())).collect();
        Self { brokers, partitions: partitions.collect() }
    }
}

impl Plan {
    /// Starts all moves, and returns for each whether the controller accepted it. Their throttle, if any, must be set
    /// first, with [`throttle::set`].
    pub async fn start(&self, admin: &Admin) -> Results<TopicPartition, ()> {
        let target = |it: &Move| (it.topic_partition(), Some(it.to.iter().copied().map(NodeId::new).collect()));
        admin.alter_partition_reassignments(Vec::from_iter(self.moves.iter().map(target))).await
    }
}
