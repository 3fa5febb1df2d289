//! What a consumer passes to a producer, so that a transaction can commit the consumer's offsets (KIP-447).

use alloc::string::String;

use ottla_protocol::ids::{LeaderEpoch, Offset, TopicId};

use crate::topic::TopicPartition;

/// The group for which a transaction commits offsets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMetadata {
    /// The group's id.
    pub group_id: String,
    /// The member that consumed the records. The coordinator rejects the offsets if that membership has ended. With
    /// `None`, the coordinator accepts offsets from any producer, so only the transactional id protects against
    /// zombies.
    pub member: Option<GroupMember>,
}

/// One membership in a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMember {
    /// The member id.
    pub member_id: String,
    /// The generation; with the consumer protocol, the member epoch.
    pub generation: i32,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
}

/// An offset to commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionOffset {
    /// The partition.
    pub partition: TopicPartition,
    /// The topic's id, if known. It keeps the offset from being applied to a re-created topic (KIP-1319).
    pub topic_id: Option<TopicId>,
    /// The next offset to consume.
    pub offset: Offset,
    /// The leader epoch of the record before `offset`, if known (KIP-320).
    pub leader_epoch: Option<LeaderEpoch>,
}
