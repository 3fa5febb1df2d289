//! AssignReplicasToDirs: a broker reports which log directory holds each of its replicas (KIP-858).

use alloc::vec::Vec;

use ottla_extension::loss::LossCause;
use ottla_extension::tags::MIN_REMAINING_ISR_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, NodeId, PartitionId, TopicId, Uuid};
use ottla_protocol::messages::PartitionChangeRecord;
use ottla_protocol::messages::assign_replicas_to_dirs_request::{
    AssignReplicasToDirsRequest, PartitionData as RequestedPartition,
};
use ottla_protocol::messages::assign_replicas_to_dirs_response::{
    AssignReplicasToDirsResponse, DirectoryData, PartitionData, TopicData,
};

use super::Controller;
use super::leadership::{RESERVED_DIRECTORY_IDS, UNASSIGNED_DIRECTORY, can_lead, is_online};
use crate::metadata::{LOST_DIRECTORY, Partition, node_ids_to_wire};
use crate::primitives::time::Mono;

impl Controller {
    /// Lets a broker that has returned without a replica's disk create an empty log, if no replica of the leaderless
    /// partition can lead otherwise. Returns the record that does so.
    ///
    /// This gives up the partition's records, so only an operator's unclean election of that partition may ask for it.
    pub(super) fn give_up_lost_disk(&self, log: LogId, partition: &Partition) -> Option<PartitionChangeRecord> {
        if partition.replicas.iter().any(|node| can_lead(&self.image, *node, partition)) {
            return None;
        }

        // A log directory that has failed is still configured, and may be repaired. A withdrawn replica has a disk too.
        let has_lost_disk = |node: &NodeId| {
            self.image.is_active(*node)
                && self.is_running(*node)
                && !partition.is_lost(*node)
                && self.histories.get(node).is_some_and(|history| !history.has_failed_log_dir)
        };
        let index = partition.replicas.iter().position(has_lost_disk)?;

        let mut directories = partition.directories.clone();
        *directories.get_mut(index)? = UNASSIGNED_DIRECTORY;

        let mut losses = partition.losses.clone();
        losses.expect(partition.leader_epoch.next(), LossCause::UncleanElection);

        Some(PartitionChangeRecord {
            partition_id: log.partition.get(),
            topic_id: log.topic_id,
            directories: Some(directories),
            unknown_tagged_fields: losses.to_fields(),
            ..Default::default()
        })
    }

    pub(super) fn assign_replicas_to_dirs(
        &mut self,
        request: &AssignReplicasToDirsRequest,
        now: Mono,
    ) -> AssignReplicasToDirsResponse {
        let node = match self.check_epoch(request.broker_id, request.broker_epoch) {
            Ok(node) => node,
            Err(code) => return AssignReplicasToDirsResponse { error_code: code.code(), ..Default::default() },
        };

        let mut directories = Vec::with_capacity(request.directories.len());
        for directory in &request.directories {
            let mut topics = Vec::with_capacity(directory.topics.len());
            for topic in &directory.topics {
                let assign = |requested: &RequestedPartition| {
                    let partition_index = requested.partition_index;
                    let code = self
                        .check_remaining_isr(node, topic.topic_id, requested, now)
                        .and_then(|()| self.assign_replica(node, topic.topic_id, partition_index, directory.id));
                    let error_code = code.err().unwrap_or(ErrorCode::None).code();
                    PartitionData { partition_index, error_code, ..Default::default() }
                };

                let partitions = topic.partitions.iter().map(assign).collect();
                topics.push(TopicData { topic_id: topic.topic_id, partitions, ..Default::default() });
            }

            directories.push(DirectoryData { id: directory.id, topics, ..Default::default() });
        }

        let log_dirs = self.image.brokers[&node].log_dirs.clone();
        self.remove_from_isrs_in_log_dirs(node, |log_dir| !is_online(log_dir, &log_dirs));
        self.elect_missing_leaders(Some(node));
        AssignReplicasToDirsResponse { directories, ..Default::default() }
    }

    /// Checks the condition of a withdrawal, if it has one. The broker's view of the ISR may be outdated, and only the
    /// controller knows which members still send heartbeats.
    fn check_remaining_isr(
        &self,
        node: NodeId,
        topic_id: TopicId,
        requested: &RequestedPartition,
        now: Mono,
    ) -> Result<(), ErrorCode> {
        let min_remaining = MIN_REMAINING_ISR_TAG.try_read(&requested.unknown_tagged_fields);
        let Some(min_remaining) = min_remaining.or(Err(ErrorCode::InvalidRequest))? else { return Ok(()) };
        let log = LogId { topic_id, partition: PartitionId::new(requested.partition_index) };
        let Some(partition) = self.image.partition(log).filter(|it| it.isr.contains(&node)) else { return Ok(()) };

        let max_silence_ms = self.config.lifecycle.session_timeout_ms / 2;
        let is_live = |other: NodeId| {
            other == self.node() || (self.is_running(other) && !self.sessions.is_silent(other, now, max_silence_ms))
        };
        let remaining = partition.isr.iter().filter(|other| **other != node && is_live(**other)).count();
        if remaining < min_remaining as usize { Err(ErrorCode::EligibleLeadersNotAvailable) } else { Ok(()) }
    }

    fn assign_replica(
        &mut self,
        node: NodeId,
        topic_id: TopicId,
        partition_index: i32,
        log_dir: Uuid,
    ) -> Result<(), ErrorCode> {
        let topic = self.image.topics.by_id(topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partition(PartitionId::new(partition_index)).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let index = partition.replicas.iter().position(|replica| *replica == node);
        let index = index.ok_or(ErrorCode::NotLeaderOrFollower)?;
        let mut directories = partition.directories.clone();
        directories.resize(partition.replicas.len(), UNASSIGNED_DIRECTORY);

        let previous = core::mem::replace(&mut directories[index], log_dir);
        if previous == log_dir {
            return Ok(());
        }

        // A broker withdraws a replica by assigning it to the `LOST` directory while its real directory is still
        // online, for example when the disk is full. Reject the withdrawal of the last in-sync replica, so that the
        // partition stays readable. A broker can request such a withdrawal if it does not know yet that its followers
        // have left the ISR.
        let is_withdrawal = log_dir == LOST_DIRECTORY && self.image.brokers[&node].log_dirs.contains(&previous);
        if is_withdrawal && partition.isr == [node] {
            return Err(ErrorCode::EligibleLeadersNotAvailable);
        }

        let mut change = PartitionChangeRecord {
            partition_id: partition_index,
            topic_id,
            directories: Some(directories),
            ..Default::default()
        };

        // An empty log is not complete, whatever the metadata says about its predecessor.
        if !partition.isr.contains(&node) && self.may_have_new_log(node, partition, previous, log_dir) {
            change.eligible_leader_replicas = removal_of(node, &partition.eligible_leader_replicas);
            change.last_known_elr = removal_of(node, &partition.last_known_elr);
        }

        self.emit(change);
        Ok(())
    }

    /// Returns whether a replica that changes from the log directory `from` to `to` may have been re-created empty.
    ///
    /// That is possible after a withdrawal too. But a broker re-creates a log elsewhere only if the previous directory
    /// is gone and another replica has the records. Otherwise, the log was moved.
    fn may_have_new_log(&self, node: NodeId, partition: &Partition, from: Uuid, to: Uuid) -> bool {
        let had_directory = from.as_u128() >= RESERVED_DIRECTORY_IDS || from == LOST_DIRECTORY;

        let online = &self.image.brokers[&node].log_dirs;
        let was_moved = online.contains(&to) && (online.contains(&from) || partition.replicas.len() == 1);

        had_directory && !was_moved
    }
}

/// Returns the field of a record that removes `node` from a list, or `None` if the list does not have it.
fn removal_of(node: NodeId, nodes: &[NodeId]) -> Option<Vec<i32>> {
    if !nodes.contains(&node) {
        return None;
    }

    let others: Vec<NodeId> = nodes.iter().copied().filter(|other| *other != node).collect();
    Some(node_ids_to_wire(&others))
}
