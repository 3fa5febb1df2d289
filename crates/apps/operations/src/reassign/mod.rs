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

use ottla_client::admin::LogDir;
use ottla_client::admin::Results;
use ottla_client::{Admin, ErrorCode, NodeId, TopicPartition};

pub use self::plan::{BrokerLoad, Layout, Move, Placement, Plan, PlanError};
pub use self::progress::Progress;
use crate::failure::{Error, Failure, Rejection};
use crate::text::abbreviate;
use crate::topics::partition_sizes;
use crate::{DETAIL_TIMEOUT, ids};

impl Layout {
    /// Reads the layout of `partitions`, or of all partitions if it is `None`, with the sizes that the brokers report.
    /// `forwarder` sends the request to the controller.
    ///
    /// # Errors
    /// Fails if a partition is being reassigned, because the metadata then lists both its old and its new replicas.
    pub async fn read(
        admin: &Admin,
        forwarder: &Admin,
        partitions: Option<Vec<TopicPartition>>,
    ) -> Result<Self, Error> {
        // In the other order, a move that ends between the two calls would look like a larger replication factor.
        let running = forwarder.list_partition_reassignments().await?;
        let metadata = admin.metadata().await?;
        let partitions = partitions.unwrap_or_else(|| metadata.partitions().map(|(partition, _)| partition).collect());
        let moving: Vec<_> = partitions.iter().filter(|it| running.contains_key(it)).collect();
        if !moving.is_empty() {
            let message = format!("a move is already in progress for {}", abbreviate(&moving));
            let hint = "wait with `ottla partition status --wait`, or stop it with `ottla partition cancel`";
            return Err(Rejection::new(Failure::Conflict, message)
                .hint(hint)
                .code(ErrorCode::ReassignmentInProgress)
                .into());
        }
        let log_dirs = admin.limited_to(DETAIL_TIMEOUT).describe_log_dirs(Some(&partitions)).await;
        let is_closed = |dirs: &Vec<LogDir>| {
            dirs.iter().any(|it| it.is_cordoned) && dirs.iter().all(|it| it.is_cordoned || !it.is_online)
        };
        let cordoned = log_dirs.iter().flatten().filter(|(_, dirs)| dirs.as_ref().is_ok_and(is_closed));
        let cordoned = cordoned.map(|(id, _)| id.get()).collect();
        let sizes = partition_sizes(&log_dirs);
        let partitions = partitions.iter().filter_map(|partition| {
            let replicas = ids(&metadata.partition(partition)?.replicas);
            Some(Placement { partition: partition.clone(), replicas, size_bytes: sizes.get(partition).copied() })
        });
        let brokers = metadata.brokers.iter().map(|it| (it.id.get(), it.rack.clone())).collect();
        Ok(Self { brokers, cordoned, partitions: partitions.collect() })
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
