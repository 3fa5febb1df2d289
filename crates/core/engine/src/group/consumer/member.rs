//! The durable state of a member.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::consumer_group_current_member_assignment_value::TopicPartitions;
use ottla_protocol::messages::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupHeartbeatRequest, ConsumerGroupMemberMetadataValue,
};

use crate::group::STRING_OVERHEAD_BYTES;
use crate::group::assign::Partitions;

/// The member epoch of a static member that has left temporarily.
pub(super) const LEAVE_GROUP_STATIC_MEMBER_EPOCH: i32 = -2;

/// Partitions, each with the member epoch at which it was assigned (KIP-1251).
pub(super) type PartitionsWithEpochs = BTreeMap<TopicId, BTreeMap<PartitionId, i32>>;

/// The state of a member's reconciliation with its target assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum MemberState {
    /// The member has all partitions of the target assignment for its epoch.
    #[default]
    Stable,
    /// The member must revoke partitions before its epoch can advance.
    UnrevokedPartitions,
    /// The member is waiting for partitions that other members have not released yet.
    UnreleasedPartitions,
    /// An unrecognized state, written by a newer coordinator version.
    Unknown,
}

impl MemberState {
    const fn to_wire(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::UnrevokedPartitions => 1,
            Self::UnreleasedPartitions => 2,
            Self::Unknown => 127,
        }
    }

    const fn from_wire(state: i8) -> Self {
        match state {
            0 => Self::Stable,
            1 => Self::UnrevokedPartitions,
            2 => Self::UnreleasedPartitions,
            _ => Self::Unknown,
        }
    }
}

/// A member's current assignment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct CurrentAssignment {
    /// The member epoch: 0 before the first assignment, and [`LEAVE_GROUP_STATIC_MEMBER_EPOCH`] after a temporary
    /// leave.
    pub(super) epoch: i32,
    pub(super) previous_epoch: i32,
    pub(super) state: MemberState,
    pub(super) assigned: PartitionsWithEpochs,
    /// Partitions whose revocation the member has not confirmed yet.
    pub(super) revoking: PartitionsWithEpochs,
}

impl CurrentAssignment {
    /// Returns the assigned partitions and those pending revocation. No other member may be given any of them.
    pub(super) fn held(&self) -> impl Iterator<Item = (TopicId, PartitionId)> {
        topic_partitions(&self.assigned).chain(topic_partitions(&self.revoking))
    }

    /// Returns whether the member is fully reconciled with the target assignment of `epoch`.
    pub(super) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }

    pub(super) fn to_record(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.to_wire(),
            assigned_partitions: to_wire(&self.assigned),
            partitions_pending_revocation: to_wire(&self.revoking),
            ..Default::default()
        }
    }

    pub(super) fn from_record(record: &ConsumerGroupCurrentMemberAssignmentValue) -> Self {
        Self {
            epoch: record.member_epoch,
            previous_epoch: record.previous_member_epoch,
            state: MemberState::from_wire(record.state),
            assigned: from_wire(&record.assigned_partitions, record.member_epoch),
            revoking: from_wire(&record.partitions_pending_revocation, record.member_epoch),
        }
    }
}

/// A member of a consumer group.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Member {
    /// The client details and subscription, as stored in the member's record. Topic names are sorted and unique.
    pub(super) metadata: ConsumerGroupMemberMetadataValue,
    pub(super) current: CurrentAssignment,
}

impl Default for Member {
    fn default() -> Self {
        let metadata = ConsumerGroupMemberMetadataValue {
            instance_id: None,
            rack_id: None,
            // As in Kafka, the empty string means no pattern.
            subscribed_topic_regex: Some(String::new()),
            server_assignor: None,
            ..Default::default()
        };
        Self { metadata, current: CurrentAssignment::default() }
    }
}

impl Member {
    /// Returns whether the member uses the classic protocol.
    pub(super) fn is_classic(&self) -> bool {
        self.metadata.classic_member_metadata.is_some()
    }

    /// Returns the approximate memory used by the member's metadata, in bytes.
    pub(super) fn held_bytes(&self) -> usize {
        let Self { metadata, .. } = self;
        let texts =
            [&metadata.instance_id, &metadata.rack_id, &metadata.subscribed_topic_regex, &metadata.server_assignor];
        let texts = texts.into_iter().flatten().chain([&metadata.client_id, &metadata.client_host]);
        let classic = metadata.classic_member_metadata.iter().flat_map(|classic| &classic.supported_protocols);
        let classic = classic.map(|protocol| 2 * STRING_OVERHEAD_BYTES + protocol.name.len() + protocol.metadata.len());
        let names = metadata.subscribed_topic_names.iter();
        let names = names.chain(texts).map(|text| STRING_OVERHEAD_BYTES + text.len());
        size_of::<Self>() + names.sum::<usize>() + classic.sum::<usize>()
    }

    /// Returns the part of [`held_bytes`](Self::held_bytes) that this heartbeat replaces.
    pub(super) fn replaced_bytes(&self, request: &ConsumerGroupHeartbeatRequest) -> usize {
        let Self { metadata, .. } = self;
        let texts = [
            (&request.instance_id, &metadata.instance_id),
            (&request.rack_id, &metadata.rack_id),
            (&request.server_assignor, &metadata.server_assignor),
        ];
        let texts = texts.into_iter().filter(|(new, _)| new.is_some()).filter_map(|(_, old)| old.as_ref());
        // Count the old pattern's bytes as replaced only if the heartbeat repeats that pattern. A different pattern may
        // match many more topics, so it must count as growth whatever its length.
        let texts =
            texts.chain(request.subscribed_topic_regex.iter().filter(|new| self.pattern() == Some(new.as_str())));
        let names = request.subscribed_topic_names.iter().flat_map(|_| &metadata.subscribed_topic_names);
        texts.chain(names).chain([&metadata.client_id]).map(|text| STRING_OVERHEAD_BYTES + text.len()).sum()
    }

    /// Returns the subscribed pattern, or `None` if it is absent or empty.
    pub(super) fn pattern(&self) -> Option<&str> {
        pattern(&self.metadata)
    }
}

pub(super) fn pattern(metadata: &ConsumerGroupMemberMetadataValue) -> Option<&str> {
    metadata.subscribed_topic_regex.as_deref().filter(|pattern| !pattern.is_empty())
}

pub(super) fn topic_partitions(held: &PartitionsWithEpochs) -> impl Iterator<Item = (TopicId, PartitionId)> {
    held.iter().flat_map(|(topic, partitions)| partitions.keys().map(|partition| (*topic, *partition)))
}

/// Returns the partitions without their epochs.
pub(super) fn partitions(held: &PartitionsWithEpochs) -> Partitions {
    held.iter().map(|(topic, partitions)| (*topic, partitions.keys().copied().collect())).collect()
}

fn to_wire(held: &PartitionsWithEpochs) -> Vec<TopicPartitions> {
    let topic = |(topic_id, partitions): (&TopicId, &BTreeMap<PartitionId, i32>)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().map(|partition| partition.get()).collect(),
        assignment_epochs: Some(partitions.values().copied().collect()),
        ..Default::default()
    };
    held.iter().map(topic).collect()
}

/// Converts the partitions of a record. Records from before KIP-1251 have no per-partition epochs, so each partition
/// gets the member epoch. No partition can have been assigned later than that epoch.
fn from_wire(topics: &[TopicPartitions], member_epoch: i32) -> PartitionsWithEpochs {
    let mut held = PartitionsWithEpochs::new();
    for topic in topics {
        let epochs = topic.assignment_epochs.as_deref().unwrap_or_default();
        let epochs = epochs.iter().copied().chain(core::iter::repeat(member_epoch));
        let partitions = topic.partitions.iter().copied().map(PartitionId::new).zip(epochs);
        held.entry(topic.topic_id).or_default().extend(partitions);
    }
    held
}
