//! Follows reassignments until they are complete.

use std::collections::BTreeMap;

use futures_util::future::try_join;
use ottla_client::admin::{LogDir, Metadata, Reassignment, Results};
use ottla_client::{Admin, NodeId, Result, TopicPartition};
use ottla_collections::Order as _;
use ottla_extension::balancer::BalancerStatus;
use schemars::JsonSchema;
use serde::Serialize;

use super::balancer::read_moves;
use super::plan::Move;
use super::status::MoveStatus;
use super::throttle;
use crate::{DETAIL_TIMEOUT, ids};

/// How far some moves have come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Progress {
    /// The number of partitions that have their new replicas.
    pub completed: usize,
    /// The number of partitions that are being reassigned.
    pub running: usize,
    /// The number of partitions that are neither completed nor running. Either the broker has not applied the
    /// completion yet, or the move was cancelled or its topic deleted.
    pub stopped: usize,
    /// The number of bytes copied so far. Only partitions with a known size count.
    pub copied_bytes: u64,
    /// The total number of bytes to copy. Only partitions with a known size count.
    pub total_bytes: u64,
    /// The brokers that are down although a running move needs them.
    pub waiting_for_brokers: Vec<i32>,
    /// The current rate of the first running move that started with a throttle, if it is known.
    pub throttle_bytes_per_second: Option<u64>,
}

impl Progress {
    /// Reads the progress of these moves.
    ///
    /// # Errors
    /// Fails if the controller does not respond in time.
    pub async fn read(admin: &Admin, moves: &[Move]) -> Result<Self> {
        let (running, metadata) =
            try_join(admin.list_partition_reassignments(), admin.metadata_with_hidden_topics()).await?;
        let partitions: Vec<_> =
            moves.iter().map(Move::topic_partition).filter(|it| running.contains_key(it)).collect();

        let mut log_dirs = Results::new();
        if !partitions.is_empty() {
            // Ignore a failure to read the sizes. A move then adds to `copied_bytes` only once it has ended.
            log_dirs = admin.limited_to(DETAIL_TIMEOUT).describe_log_dirs(Some(&partitions)).await.unwrap_or_default();
        }

        let mut progress = Self::new(moves, &running, &metadata, &log_dirs);

        // Read the rate of only one move, so that polling does not read the configs of every topic.
        let is_throttled = |it: &&Move| it.throttle_bytes_per_second.is_some();
        if let Some(planned) = moves.iter().filter(is_throttled).find(|it| running.contains_key(&it.topic_partition()))
        {
            let rates = throttle::read_rates(&admin.limited_to(DETAIL_TIMEOUT), std::slice::from_ref(planned)).await;
            progress.throttle_bytes_per_second =
                rates.unwrap_or_default().pop().flatten().or(planned.throttle_bytes_per_second);
        }

        Ok(progress)
    }

    fn new(
        moves: &[Move],
        running: &BTreeMap<TopicPartition, Reassignment>,
        metadata: &Metadata,
        log_dirs: &Results<NodeId, Vec<LogDir>>,
    ) -> Self {
        let mut progress = Self::default();
        for planned in moves {
            let partition = planned.topic_partition();
            let size_bytes = planned.size_bytes.unwrap_or(0);
            let is_running = running.contains_key(&partition);
            let is_complete =
                !is_running && metadata.partition(&partition).is_some_and(|now| ids(&now.replicas) == planned.to);

            progress.running += usize::from(is_running);
            progress.completed += usize::from(is_complete);
            progress.stopped += usize::from(!is_running && !is_complete);

            for broker in planned.added().map(NodeId::new) {
                let dirs = log_dirs.get(&broker).into_iter().flatten().flatten();
                let copied = dirs.filter_map(|dir| dir.replica_bytes.get(&partition).copied()).max().unwrap_or(0);
                // Cap the copied bytes at the planned size, because the partition keeps growing while it is copied.
                let copied = if is_running { copied.min(size_bytes) } else { size_bytes };
                progress.copied_bytes = progress.copied_bytes.saturating_add(copied);
                progress.total_bytes = progress.total_bytes.saturating_add(size_bytes);
            }

            if is_running {
                progress.waiting_for_brokers.extend(planned.blocking_brokers(metadata));
            }
        }

        progress.waiting_for_brokers.order();
        progress.waiting_for_brokers.dedup();
        progress
    }
}

impl Move {
    /// Returns the brokers that are down and block the move.
    ///
    /// The brokers that get a replica always count, and the sources if there is no leader to copy from. A broker that
    /// keeps its replica counts if the move lowers the replication factor, or if nothing is left to copy.
    #[must_use]
    pub fn blocking_brokers(&self, metadata: &Metadata) -> Vec<i32> {
        let partition = metadata.partition(&self.topic_partition());
        let is_offline = partition.is_some_and(|it| it.leader.is_none());
        let is_in_sync = |broker| partition.is_some_and(|it| it.isr.contains(&NodeId::new(broker)));
        let is_copied = self.copies_data() && self.added().all(is_in_sync);

        let mut needed = Vec::from_iter(self.added());
        if self.to.len() < self.from.len() || is_copied {
            needed.clone_from(&self.to);
        }
        if is_offline && self.copies_data() {
            needed.extend(&self.from);
        }

        needed.retain(|broker| !metadata.brokers.iter().any(|it| it.id.get() == *broker));
        needed
    }

    /// Returns the reassignments that are in progress, including those of other clients. `forwarder` sends the request
    /// to the controller.
    ///
    /// # Errors
    /// Fails if the controller does not respond in time.
    pub async fn list_running(admin: &Admin, forwarder: &Admin) -> Result<Vec<Self>> {
        let statuses = MoveStatus::read(admin, Self::list(forwarder).await?).await;
        Ok(statuses.into_iter().map(|status| status.running).collect())
    }

    /// Like [`Self::list_running`], but without sizes, and with only the balancer's throttle.
    ///
    /// # Errors
    /// Fails if the controller does not respond in time.
    pub async fn list(admin: &Admin) -> Result<Vec<Self>> {
        let (running, balancer) = read_moves(admin).await?;
        Ok(Self::of_reassignments(&running, balancer.as_ref()))
    }

    pub(crate) fn of_reassignments(
        running: &BTreeMap<TopicPartition, Reassignment>,
        balancer: Option<&BalancerStatus>,
    ) -> Vec<Self> {
        let moves = running.iter().map(|(TopicPartition { topic, partition }, reassignment)| {
            let without = |nodes: &[NodeId]| {
                reassignment.replicas.iter().filter(|node| !nodes.contains(node)).map(|node| node.get()).collect()
            };
            let from = without(&reassignment.adding);

            let to = without(&reassignment.removing);
            let partition = partition.get();
            let owner = balancer.filter(|status| status.is_moving(topic, partition));
            let reason = owner.map(|_| "self-healing".to_owned());
            let throttle_bytes_per_second = owner.map(|status| status.throttle_bytes_per_second);
            Self { topic: topic.clone(), partition, from, to, size_bytes: None, reason, throttle_bytes_per_second }
        });
        moves.collect()
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::PartitionId;
    use ottla_client::admin::{PartitionDescription, TopicDescription};

    use super::*;

    #[test]
    fn a_broker_that_keeps_its_replica_blocks_a_move_only_if_the_move_needs_it() {
        let blocking = |to: &[i32], isr: &[i32]| {
            let isr = Vec::from_iter(isr.iter().copied().map(NodeId::new));
            let partitions = vec![PartitionDescription { leader: Some(isr[0]), isr, ..Default::default() }];
            let topic = TopicDescription { name: "t".into(), id: None, is_internal: false, partitions };
            let all_down = Metadata { topics: vec![topic], ..Default::default() };
            let moved = Move { topic: "t".into(), from: vec![1, 2, 3], to: to.to_vec(), ..Move::default() };
            moved.blocking_brokers(&all_down)
        };

        assert_eq!(blocking(&[1, 2, 4], &[1]), [4]);
        assert_eq!(blocking(&[1, 2], &[1]), [1, 2]);
        assert_eq!(blocking(&[4, 2, 3], &[1, 4]), [4, 2, 3]);
        assert!(blocking(&[3, 2, 1], &[1]).is_empty());
    }

    #[test]
    fn a_move_that_has_ended_is_complete_only_if_the_partition_has_its_target_replicas() {
        let moves = [0, 1, 2].map(|partition| Move {
            topic: "t".into(),
            partition,
            from: vec![1],
            to: vec![2],
            size_bytes: Some(100),
            ..Move::default()
        });
        let partitions = (0..).zip([2, 1, 1]).map(|(index, broker)| PartitionDescription {
            id: PartitionId::new(index),
            replicas: vec![NodeId::new(broker)],
            ..Default::default()
        });
        let topic =
            TopicDescription { name: "t".into(), id: None, is_internal: false, partitions: partitions.collect() };
        let metadata = Metadata { topics: vec![topic], ..Default::default() };
        let moving = TopicPartition::new("t", 2);
        let running = [(moving.clone(), Reassignment { replicas: vec![], adding: vec![], removing: vec![] })].into();
        let replica_bytes = [(moving, 30)].into();
        let dir = LogDir {
            path: String::new(),
            is_online: true,
            is_cordoned: false,
            total_bytes: None,
            usable_bytes: None,
            replica_bytes,
            written_bytes_per_second: BTreeMap::new(),
        };
        let progress = Progress::new(&moves, &running, &metadata, &[(NodeId::new(2), Ok(vec![dir]))].into());
        let waiting_for_brokers = vec![1, 2];
        let expected = Progress {
            completed: 1,
            running: 1,
            stopped: 1,
            copied_bytes: 230,
            total_bytes: 300,
            waiting_for_brokers,
            throttle_bytes_per_second: None,
        };
        assert_eq!(progress, expected);
    }
}
