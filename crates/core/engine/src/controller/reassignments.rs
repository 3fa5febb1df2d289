//! Partition reassignment (KIP-455, KIP-860).
//!
//! A reassignment first adds the new replicas. Once they are in the ISR, and `acks=all` writes do not need the old
//! ones, [`change`] removes those. A request with a different target replaces an ongoing reassignment, and a request
//! with a null target cancels it. Either drops the replicas that were being added at once.
//!
//! [`change`]: super::partition_change::change

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_config::replication::MinInsyncReplicas;
use ottla_extension::tags::{BALANCER_STATUS_TAG, WANTS_BALANCER_STATUS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, PartitionId, Uuid};
use ottla_protocol::messages::PartitionChangeRecord;
use ottla_protocol::messages::alter_partition_reassignments_request::{
    AlterPartitionReassignmentsRequest, ReassignablePartition,
};
use ottla_protocol::messages::alter_partition_reassignments_response::{
    AlterPartitionReassignmentsResponse, ReassignablePartitionResponse, ReassignableTopicResponse,
};
use ottla_protocol::messages::list_partition_reassignments_request::ListPartitionReassignmentsRequest;
use ottla_protocol::messages::list_partition_reassignments_response::{
    ListPartitionReassignmentsResponse, OngoingPartitionReassignment, OngoingTopicReassignment,
};

use super::Controller;
use super::leadership::Excluded;
use super::partition_change::{Preference, complete_reassignment};
use super::placement::LogDirLoad;
use crate::api::ApiError;
use crate::metadata::{Partition, Topic, node_ids_to_wire};
use crate::primitives::time::Mono;
use crate::quorum::raft::Raft;

impl Controller {
    pub(super) fn alter_reassignments(
        &mut self,
        request: &AlterPartitionReassignmentsRequest,
    ) -> AlterPartitionReassignmentsResponse {
        let may_change_factor = request.allow_replication_factor_change;
        let mut load = self.log_dir_load();
        let mut responses = Vec::with_capacity(request.topics.len());
        for topic in &request.topics {
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for requested in &topic.partitions {
                let outcome = self.reassign(&topic.name, requested, may_change_factor, &mut load);
                let error = outcome.err();
                partitions.push(ReassignablePartitionResponse {
                    partition_index: requested.partition_index,
                    error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code).code(),
                    error_message: error.map(|error| error.message),
                    ..Default::default()
                });
            }

            responses.push(ReassignableTopicResponse { name: topic.name.clone(), partitions, ..Default::default() });
        }

        AlterPartitionReassignmentsResponse {
            allow_replication_factor_change: may_change_factor,
            error_message: None,
            responses,
            ..Default::default()
        }
    }

    fn reassign(
        &mut self,
        name: &str,
        requested: &ReassignablePartition,
        may_change_factor: bool,
        load: &mut LogDirLoad,
    ) -> Result<(), ApiError> {
        let unknown =
            |what: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, format!("Unable to find {what}."));
        let topic = self.image.topics.by_name(name).ok_or_else(|| unknown(format!("a topic named {name}")))?;

        let id = PartitionId::new(requested.partition_index);
        let partition = topic.partition(id).ok_or_else(|| unknown(format!("partition {name}:{id}")))?;
        let mut next = match &requested.replicas {
            None => cancelled(partition)?,
            Some(replicas) => {
                let replicas: Vec<NodeId> = replicas.iter().map(|node| NodeId::new(*node)).collect();
                self.check_replica_brokers(&replicas)?;

                // During a reassignment, the replication factor is the number of target replicas (KIP-860).
                let previous = partition.replicas.len().saturating_sub(partition.removing.len());
                let next = replicas.len();
                if !may_change_factor && next != previous {
                    let message = format!("The replication factor is changed from {previous} to {next}");
                    return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
                }

                reassigned(partition, replicas, load)
            }
        };

        next.has_chosen_factor |= self.chooses_factor(&partition.target_replicas(), &next.target_replicas());
        let change = self.plan_reassignment(topic, id, partition, next)?;
        if let Some(change) = change {
            self.emit(change);
        }

        self.disown_move(name, id);
        Ok(())
    }

    /// Returns whether a reassignment limits the number of replicas. A move to other brokers does not, because `cluster
    /// heal`, `broker remove` and other tools move every topic. Nor does giving up brokers that are out of service.
    fn chooses_factor(&self, before: &[NodeId], after: &[NodeId]) -> bool {
        let in_service = before.iter().filter(|node| self.status(**node).is_last_resort()).count();
        after.len() < in_service || after == before
    }

    pub(super) fn plan_reassignment(
        &self,
        topic: &Topic,
        id: PartitionId,
        before: &Partition,
        next: Partition,
    ) -> Result<Option<PartitionChangeRecord>, ApiError> {
        let config = self.election_config(topic, &mut None);
        if !keeps_complete_replica(before, &next) && !config.unclean_leader_election_enable {
            let message = format!(
                "Unable to revert partition assignment for {}:{id} because it would require an unclean leader \
                 election.",
                topic.name
            );
            return Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
        }

        if stops_writes(before, &next, config.min_insync_replicas) {
            let message = format!(
                "Unable to change the reassignment of {}:{id} because a replica that it has added is needed for \
                 min.insync.replicas. Keep that replica in the target, or wait until another replica is in sync.",
                topic.name
            );
            return Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
        }

        Ok(self.plan_change(topic, id, next, config, Preference::Leader, Excluded::default()))
    }

    pub(super) fn list_reassignments(
        &self,
        request: &ListPartitionReassignmentsRequest,
        raft: &Raft,
        now: Mono,
    ) -> ListPartitionReassignmentsResponse {
        let topics = match &request.topics {
            None => self.image.topics.iter().filter_map(|topic| ongoing(topic, None)).collect(),
            Some(topics) => {
                let named = topics.iter().filter_map(|requested| {
                    ongoing(self.image.topics.by_name(&requested.name)?, Some(&requested.partition_indexes))
                });
                named.collect()
            }
        };

        let mut response = ListPartitionReassignmentsResponse { error_message: None, topics, ..Default::default() };
        if WANTS_BALANCER_STATUS_TAG.is_in(&request.unknown_tagged_fields)
            && let Some(status) = self.reported_balancer_status(raft, now)
        {
            BALANCER_STATUS_TAG.write(&status, &mut response.unknown_tagged_fields);
        }

        response
    }
}

/// Returns whether `next` keeps a replica that has all committed records, which means a member of the ISR or ELR. If
/// the ISR and ELR are both empty, a member of the last known ELR is enough. Also returns `true` if all three lists are
/// empty.
pub(super) fn keeps_complete_replica(before: &Partition, next: &Partition) -> bool {
    let mut complete: Vec<NodeId> = before.isr.iter().chain(&before.eligible_leader_replicas).copied().collect();
    if complete.is_empty() {
        complete.clone_from(&before.last_known_elr);
    }
    complete.is_empty() || complete.iter().any(|node| next.replicas.contains(node))
}

/// Returns whether the partition accepts `acks=all` writes, and would reject them after the change.
fn stops_writes(before: &Partition, next: &Partition, min_insync_replicas: MinInsyncReplicas) -> bool {
    let mut after = next.clone();
    complete_reassignment(&mut after, min_insync_replicas);

    let is_rejecting = |partition: &Partition| partition.replication().is_under_min_isr(min_insync_replicas);
    // Without any ISR member, `unclean.leader.election.enable` decides.
    !is_rejecting(before) && !after.isr.is_empty() && is_rejecting(&after)
}

/// Returns the replicas from before the ongoing reassignment.
fn original_replicas(partition: &Partition) -> Vec<NodeId> {
    partition.replicas.iter().copied().filter(|node| !partition.adding.contains(node)).collect()
}

/// Returns the partition's state at the start of a reassignment to `target`.
pub(super) fn reassigned(partition: &Partition, target: Vec<NodeId>, load: &mut LogDirLoad) -> Partition {
    let original_replicas = original_replicas(partition);
    let adding: Vec<NodeId> = sorted(target.iter().copied().filter(|node| !original_replicas.contains(node)));

    let removing: Vec<NodeId> = sorted(original_replicas.iter().copied().filter(|node| !target.contains(node)));
    let replicas: Vec<NodeId> = target.into_iter().chain(removing.iter().copied()).collect();
    let log_dir_of = |node: &NodeId| {
        let index = partition.replicas.iter().position(|replica| replica == node);
        index.and_then(|index| partition.directories.get(index).copied()).unwrap_or_else(|| load.pick(*node))
    };

    let directories: Vec<Uuid> = replicas.iter().map(log_dir_of).collect();
    let isr = partition.isr.iter().copied().filter(|node| replicas.contains(node)).collect();
    Partition { replicas, directories, isr, adding, removing, ..partition.clone() }
}

/// Returns the partition with its ongoing reassignment reverted.
pub(super) fn cancelled(partition: &Partition) -> Result<Partition, ApiError> {
    if !partition.is_reassigning() {
        let message = "No partition reassignment is in progress.";
        return Err(ApiError::new(ErrorCode::NoReassignmentInProgress, message.to_string()));
    }

    let retained =
        partition.replicas.iter().zip(&partition.directories).filter(|(node, _)| !partition.adding.contains(node));
    let (replicas, directories): (Vec<NodeId>, Vec<Uuid>) = retained.unzip();
    let isr = partition.isr.iter().copied().filter(|node| replicas.contains(node)).collect();
    let adding = Vec::new();
    let removing = Vec::new();
    Ok(Partition { replicas, directories, isr, adding, removing, ..partition.clone() })
}

fn sorted(nodes: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = nodes.collect();
    nodes.order();
    nodes
}

/// Lists a topic's ongoing reassignments, optionally only for the `requested` partitions. Returns `None` if there are
/// none.
fn ongoing(topic: &Topic, requested: Option<&[i32]>) -> Option<OngoingTopicReassignment> {
    let is_requested = |id: PartitionId| requested.is_none_or(|requested| requested.contains(&id.get()));
    let found = topic.iter().filter(|(id, partition)| partition.is_reassigning() && is_requested(*id));
    let partitions: Vec<_> = found
        .map(|(id, partition)| OngoingPartitionReassignment {
            partition_index: id.get(),
            replicas: node_ids_to_wire(&partition.replicas),
            adding_replicas: node_ids_to_wire(&partition.adding),
            removing_replicas: node_ids_to_wire(&partition.removing),
            ..Default::default()
        })
        .collect();

    let name = topic.name.to_string();
    (!partitions.is_empty()).then(|| OngoingTopicReassignment { name, partitions, ..Default::default() })
}
