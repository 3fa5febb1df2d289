//! Reassigns partitions (KIP-455) and elects their leaders (KIP-460).

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use ottla_client_core::TopicPartition;
use ottla_client_core::requests::{flatten, nest};
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::tags::{BALANCER_STATUS_TAG, WANTS_BALANCER_STATUS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_protocol::messages::elect_leaders_request::TopicPartitions;
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest,
};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::metadata::node_ids;
use crate::operation::{Operation, Results};

/// A reassignment in progress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reassignment {
    /// Both the old and the new replicas.
    pub replicas: Vec<NodeId>,
    /// The replicas that are being added.
    pub adding: Vec<NodeId>,
    /// The replicas that will be removed once the new ones are in sync.
    pub removing: Vec<NodeId>,
}

/// The kind of a leader election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Election {
    /// Elects the first replica, if it is in sync.
    Preferred = 0,
    /// Elects any live replica of a partition that has no leader. Acknowledged records may be lost.
    Unclean = 1,
}

type Reassignments = BTreeMap<TopicPartition, Reassignment>;

impl Admin {
    /// Starts moving each partition to the given replicas, or cancels its reassignment if the replica list is `None`.
    /// The moves continue in the cluster after the call returns.
    pub async fn alter_partition_reassignments(
        &self,
        targets: impl IntoIterator<Item = (TopicPartition, Option<Vec<NodeId>>)>,
    ) -> Results<TopicPartition, ()> {
        self.reassign(Vec::from_iter(targets), true).await
    }

    /// Like [`Self::alter_partition_reassignments`], but a partition fails with INVALID_REPLICATION_FACTOR if its
    /// number of replicas would change (KIP-860). Brokers before Kafka 4.1 do not check that.
    pub async fn alter_partition_reassignments_keeping_replication_factor(
        &self,
        targets: impl IntoIterator<Item = (TopicPartition, Option<Vec<NodeId>>)>,
    ) -> Results<TopicPartition, ()> {
        self.reassign(Vec::from_iter(targets), false).await
    }

    fn reassign(
        &self,
        targets: Vec<(TopicPartition, Option<Vec<NodeId>>)>,
        may_change_factor: bool,
    ) -> BoxFuture<'_, Results<TopicPartition, ()>> {
        Box::pin(async move {
            let operation = self.operation("reassigning partitions");
            let targets = &BTreeMap::from_iter(targets);
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let partition = |partition: &TopicPartition| ReassignablePartition {
                    partition_index: partition.partition.get(),
                    replicas: targets[partition]
                        .as_ref()
                        .map(|replicas| replicas.iter().map(|node| node.get()).collect()),
                    ..Default::default()
                };

                let topic = |name, partitions| ReassignableTopic { name, partitions, ..Default::default() };
                let topics = nest(&partitions, partition, topic);
                let timeout_ms = operation.timeout_ms();
                let build = move |version| AlterPartitionReassignmentsRequest {
                    topics: topics.clone(),
                    timeout_ms,
                    allow_replication_factor_change: may_change_factor || version == 0,
                    ..Default::default()
                };

                let response = operation.call_with(target, i16::MAX, build).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                let topics = response.responses.into_iter().map(|it| (it.name, it.partitions));
                Ok(flatten(topics, |it| (it.partition_index, Error::check(it.error_code, it.error_message.as_deref()))))
            };
            operation.items_on_controller(Vec::from_iter(targets.keys().cloned()), send).await
        })
    }

    /// Returns the reassignments that are in progress.
    ///
    /// # Errors
    /// Fails if the controller does not respond in time.
    pub async fn list_partition_reassignments(&self) -> Result<BTreeMap<TopicPartition, Reassignment>> {
        Ok(self.list_reassignments_and_balancer().await?.0)
    }

    /// Also returns the state of the balancer as JSON, if the active controller runs Ottla. Its fields are not stable.
    #[doc(hidden)]
    pub fn list_reassignments_and_balancer(&self) -> BoxFuture<'_, Result<(Reassignments, Option<BalancerStatus>)>> {
        Box::pin(async move {
            let operation = self.operation("listing reassignments");
            let send = |target| async move {
                let timeout_ms = operation.timeout_ms();
                let mut request = ListPartitionReassignmentsRequest { timeout_ms, topics: None, ..Default::default() };
                WANTS_BALANCER_STATUS_TAG.mark(&mut request.unknown_tagged_fields);

                let response = operation.call(target, request).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;

                let status =
                    BALANCER_STATUS_TAG.try_read(&response.unknown_tagged_fields).or(Err(ErrorCode::CorruptMessage))?;

                let running = flatten(response.topics.into_iter().map(|it| (it.name, it.partitions)), |partition| {
                    let [replicas, adding, removing] =
                        [partition.replicas, partition.adding_replicas, partition.removing_replicas].map(node_ids);
                    (partition.partition_index, Reassignment { replicas, adding, removing })
                });
                Ok((running, status))
            };
            operation.on_controller(send).await
        })
    }

    /// Elects a leader for each partition. A partition fails with ELECTION_NOT_NEEDED if the election would not change
    /// its leader.
    pub async fn elect_leaders(
        &self,
        election: Election,
        partitions: impl IntoIterator<Item = TopicPartition>,
    ) -> Results<TopicPartition, ()> {
        self.operation("electing leaders").elect_leaders(election, Vec::from_iter(partitions)).await
    }
}

impl<'a> Operation<'a> {
    fn elect_leaders(
        self,
        election: Election,
        partitions: Vec<TopicPartition>,
    ) -> BoxFuture<'a, Results<TopicPartition, ()>> {
        Box::pin(async move {
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let topic = |topic, partitions| TopicPartitions { topic, partitions, ..Default::default() };
                let request = ElectLeadersRequest {
                    election_type: election as i8,
                    topic_partitions: Some(nest(&partitions, |it| it.partition.get(), topic)),
                    timeout_ms: self.timeout_ms(),
                    ..Default::default()
                };

                let response = self.call(target, request).await?;
                Error::check(response.error_code, None)?;

                let topics = response.replica_election_results.into_iter().map(|it| (it.topic, it.partition_result));
                Ok(flatten(topics, |it| (it.partition_id, Error::check(it.error_code, it.error_message.as_deref()))))
            };
            self.items_on_controller(partitions, send).await
        })
    }
}
