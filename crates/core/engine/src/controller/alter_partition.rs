//! AlterPartition: a partition leader proposes a new ISR (KIP-497, KIP-841, KIP-903).
//!
//! The first matching condition determines the error:
//!
//! - The broker epoch is stale: `STALE_BROKER_EPOCH`, for the whole request.
//! - The topic or partition is unknown: `UNKNOWN_TOPIC_ID` or `UNKNOWN_TOPIC_OR_PARTITION`.
//! - The leader epoch or partition epoch is newer than this controller's: `NOT_CONTROLLER`.
//! - The leader epoch is stale: `FENCED_LEADER_EPOCH`.
//! - The broker is not the partition leader: `INVALID_REQUEST`.
//! - The partition epoch is stale: `INVALID_UPDATE_VERSION`.
//! - The ISR has a duplicate or a non-replica, or lacks the leader: `INVALID_REQUEST`.
//! - The proposed leader recovery state is `RECOVERING`, but the proposed ISR has members besides the leader, or the
//!   partition has already recovered: `INVALID_REQUEST`.
//! - An ISR member is fenced, is in controlled shutdown, has a stale broker epoch, or has its replica in the `LOST`
//!   directory: `INELIGIBLE_REPLICA`. A new member whose log directory is offline gets the same error.
//! - The change is valid, but completes a reassignment that moves leadership: `NEW_LEADER_ELECTED`. The change is still
//!   applied.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::loss::Loss;
use ottla_extension::tags::LOSS_REPORT_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::AlterPartitionRequest;
use ottla_protocol::messages::alter_partition_request::{BrokerState, PartitionData as Proposal};
use ottla_protocol::messages::alter_partition_response::{AlterPartitionResponse, PartitionData, TopicData};

use super::Controller;
use super::leadership::Excluded;
use super::partition_change::{Preference, RECOVERED, RECOVERING};
use crate::config::ElectionConfig;
use crate::metadata::{NO_LEADER, Partition, node_ids_to_wire};

impl Controller {
    pub(super) fn alter_partitions(&mut self, request: &AlterPartitionRequest) -> AlterPartitionResponse {
        let node = match self.check_epoch(request.broker_id, request.broker_epoch) {
            Ok(node) => node,
            Err(code) => return AlterPartitionResponse { error_code: code.code(), ..Default::default() },
        };

        let mut topics = Vec::with_capacity(request.topics.len());
        let mut shared = None;
        for topic in &request.topics {
            let mut partitions = Vec::with_capacity(topic.partitions.len());
            for proposal in &topic.partitions {
                let state = self.alter_partition(node, topic.topic_id, proposal, &mut shared);
                partitions.push(state.unwrap_or_else(|code| PartitionData {
                    partition_index: proposal.partition_index,
                    error_code: code.code(),
                    ..Default::default()
                }));
            }

            topics.push(TopicData { topic_id: topic.topic_id, partitions, ..Default::default() });
        }

        AlterPartitionResponse { topics, ..Default::default() }
    }

    fn alter_partition(
        &mut self,
        node: NodeId,
        topic_id: TopicId,
        proposal: &Proposal,
        shared: &mut Option<ElectionConfig>,
    ) -> Result<PartitionData, ErrorCode> {
        let id = PartitionId::new(proposal.partition_index);
        let topic = self.image.topics.by_id(topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partition(id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let members = members(proposal);
        self.check_proposal(node, partition, proposal, &members)?;

        let mut next = Partition {
            isr: members.iter().map(|member| NodeId::new(member.broker_id)).collect(),
            leader_recovery_state: proposal.leader_recovery_state,
            ..partition.clone()
        };

        if let Some(loss) = LOSS_REPORT_TAG.read(&proposal.unknown_tagged_fields) {
            // Whatever the leader's clock says, no operator has seen this loss yet.
            let unseen = Timestamp::new(self.layers().losses_acknowledged_until().get().saturating_add(1));
            next.losses.add(Loss { detected_at: loss.detected_at.max(unseen), ..loss });
        }

        let config = self.election_config(topic, shared);
        let change = self.plan_change(topic, id, next, config, Preference::Leader, Excluded::default());
        if let Some(change) = change {
            self.emit(change);
        }

        let topic = self.image.topics.by_id(topic_id).expect("a partition change does not remove the topic");
        let partition = topic.partition(id).expect("a partition change does not remove the partition");
        if partition.leader != Some(node) {
            return Err(ErrorCode::NewLeaderElected);
        }

        Ok(PartitionData {
            partition_index: proposal.partition_index,
            leader_id: partition.leader.map_or(NO_LEADER, NodeId::get),
            leader_epoch: partition.leader_epoch.get(),
            isr: node_ids_to_wire(&partition.isr),
            leader_recovery_state: partition.leader_recovery_state,
            partition_epoch: partition.partition_epoch.get(),
            ..Default::default()
        })
    }

    /// Applies the rules in the module's documentation, in their order.
    fn check_proposal(
        &self,
        node: NodeId,
        partition: &Partition,
        proposal: &Proposal,
        members: &[BrokerState],
    ) -> Result<(), ErrorCode> {
        check_current_leader(node, partition, proposal)?;

        if !is_valid_isr(members, node, partition) || !is_valid_recovery_state(proposal, members.len(), partition) {
            return Err(ErrorCode::InvalidRequest);
        }

        if !members.iter().all(|member| self.is_eligible_for_isr(member, partition)) {
            return Err(ErrorCode::IneligibleReplica);
        }
        Ok(())
    }

    /// Returns whether the broker is active, has the epoch in the proposal (KIP-903), and has a usable replica.
    fn is_eligible_for_isr(&self, member: &BrokerState, partition: &Partition) -> bool {
        let id = NodeId::new(member.broker_id);
        let Some(broker) = self.image.brokers.get(&id) else { return false };

        // -1 skips the broker epoch check.
        let has_current_epoch = member.broker_epoch == -1 || member.broker_epoch == broker.epoch.get();

        // Another controller may have admitted an offline replica. It must not block later ISR changes.
        let is_retained = partition.isr.contains(&id) && !partition.is_lost(id);

        broker.is_active() && has_current_epoch && (is_retained || self.image.is_log_dir_online(id, partition))
    }
}

/// Checks that `node` leads the partition, and has based its proposal on the current state.
fn check_current_leader(node: NodeId, partition: &Partition, proposal: &Proposal) -> Result<(), ErrorCode> {
    let leader_epoch = partition.leader_epoch.get();
    let partition_epoch = partition.partition_epoch.get();

    if proposal.leader_epoch > leader_epoch || proposal.partition_epoch > partition_epoch {
        Err(ErrorCode::NotController)
    } else if proposal.leader_epoch < leader_epoch {
        Err(ErrorCode::FencedLeaderEpoch)
    } else if partition.leader != Some(node) {
        Err(ErrorCode::InvalidRequest)
    } else if proposal.partition_epoch < partition_epoch {
        Err(ErrorCode::InvalidUpdateVersion)
    } else {
        Ok(())
    }
}

/// Returns whether the members are distinct replicas, and include the leader.
fn is_valid_isr(members: &[BrokerState], leader: NodeId, partition: &Partition) -> bool {
    let ids: OrdSet<NodeId> = members.iter().map(|member| NodeId::new(member.broker_id)).collect();
    ids.len() == members.len() && ids.contains(&leader) && ids.iter().all(|id| partition.replicas.contains(id))
}

/// A leader that recovers from an unclean election is alone in the ISR, and never starts to recover again (KIP-704).
const fn is_valid_recovery_state(proposal: &Proposal, member_count: usize, partition: &Partition) -> bool {
    match proposal.leader_recovery_state {
        RECOVERED => true,
        RECOVERING => member_count == 1 && partition.leader_recovery_state != RECOVERED,
        _ => false,
    }
}

/// Returns the proposed ISR. Versions before 3 carry no broker epochs.
fn members(proposal: &Proposal) -> Vec<BrokerState> {
    if proposal.new_isr_with_epochs.is_empty() {
        return proposal.new_isr.iter().map(|id| BrokerState { broker_id: *id, ..Default::default() }).collect();
    }
    proposal.new_isr_with_epochs.clone()
}
