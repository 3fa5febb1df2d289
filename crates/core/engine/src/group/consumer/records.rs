//! Builds and applies a consumer group's records.

use alloc::collections::BTreeSet;
use alloc::string::{String, ToString};

use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::consumer_group_target_assignment_member_value::TopicPartition;
use ottla_protocol::messages::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue,
    ConsumerGroupMetadataKey, ConsumerGroupMetadataValue, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue, ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue,
};

use super::member::CurrentAssignment;
use super::{ConsumerGroup, Outcome};
use crate::group::assign::Partitions;

/// Returns whether a record is part of a consumer group's state.
pub(crate) const fn is_consumer_record(record: &GroupRecord) -> bool {
    matches!(
        record,
        GroupRecord::ConsumerGroupMetadata(..)
            | GroupRecord::ConsumerGroupMember(..)
            | GroupRecord::TargetAssignment(..)
            | GroupRecord::TargetAssignmentMember(..)
            | GroupRecord::CurrentAssignment(..)
            | GroupRecord::RegularExpression(..)
    )
}

impl ConsumerGroup {
    pub(super) fn write_epoch(&mut self, epoch: i32, metadata_hash: i64, out: &mut Outcome) {
        let key = ConsumerGroupMetadataKey { group_id: self.id.clone(), ..Default::default() };
        let value = ConsumerGroupMetadataValue { epoch, metadata_hash, ..Default::default() };
        self.write(GroupRecord::ConsumerGroupMetadata(key, Some(value)), out);
    }

    pub(super) fn write_member(
        &mut self,
        id: &str,
        metadata: Option<ConsumerGroupMemberMetadataValue>,
        out: &mut Outcome,
    ) {
        let key = ConsumerGroupMemberMetadataKey {
            group_id: self.id.clone(),
            member_id: id.to_string(),
            ..Default::default()
        };
        self.write(GroupRecord::ConsumerGroupMember(key, metadata), out);
    }

    pub(super) fn write_current(&mut self, id: &str, current: Option<&CurrentAssignment>, out: &mut Outcome) {
        let key = ConsumerGroupCurrentMemberAssignmentKey {
            group_id: self.id.clone(),
            member_id: id.to_string(),
            ..Default::default()
        };
        self.write(GroupRecord::CurrentAssignment(key, current.map(CurrentAssignment::to_record)), out);
    }

    pub(super) fn write_target(&mut self, id: &str, target: Option<&Partitions>, out: &mut Outcome) {
        let key = ConsumerGroupTargetAssignmentMemberKey {
            group_id: self.id.clone(),
            member_id: id.to_string(),
            ..Default::default()
        };
        let topic = |(topic_id, partitions): (&TopicId, &BTreeSet<PartitionId>)| TopicPartition {
            topic_id: *topic_id,
            partitions: partitions.iter().map(|partition| partition.get()).collect(),
            ..Default::default()
        };
        let value = target.map(|target| ConsumerGroupTargetAssignmentMemberValue {
            topic_partitions: target.iter().map(topic).collect(),
            ..Default::default()
        });
        self.write(GroupRecord::TargetAssignmentMember(key, value), out);
    }

    pub(super) fn write_assignment_epoch(&mut self, assignment_epoch: i32, at: Timestamp, out: &mut Outcome) {
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.id.clone(), ..Default::default() };
        let value = ConsumerGroupTargetAssignmentMetadataValue {
            assignment_epoch,
            assignment_timestamp: at.get(),
            ..Default::default()
        };
        self.write(GroupRecord::TargetAssignment(key, Some(value)), out);
    }

    /// Writes the topics that a pattern matches at this `version` of the metadata image, or a tombstone if `topics` is
    /// `None`.
    pub(super) fn write_pattern(
        &mut self,
        pattern: &str,
        topics: Option<&BTreeSet<String>>,
        version: u64,
        at: Timestamp,
        out: &mut Outcome,
    ) {
        let key = ConsumerGroupRegularExpressionKey {
            group_id: self.id.clone(),
            regular_expression: pattern.to_string(),
            ..Default::default()
        };
        let value = topics.map(|topics| ConsumerGroupRegularExpressionValue {
            topics: topics.iter().cloned().collect(),
            version: i64::try_from(version).unwrap_or(i64::MAX),
            timestamp: at.get(),
            ..Default::default()
        });
        self.write(GroupRecord::RegularExpression(key, value), out);
    }

    /// Writes the tombstones of the group, which must be empty. Afterwards the group [`is_dead`](Self::is_dead).
    pub fn delete(&mut self, out: &mut Outcome) {
        debug_assert!(self.is_empty(), "{} is deleted with {} members", self.id, self.len());
        let patterns: alloc::vec::Vec<_> = self.durable.resolved.keys().cloned().collect();
        for pattern in patterns {
            self.write_pattern(&pattern, None, 0, Timestamp::new(0), out);
        }
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.id.clone(), ..Default::default() };
        self.write(GroupRecord::TargetAssignment(key, None), out);
        let key = ConsumerGroupMetadataKey { group_id: self.id.clone(), ..Default::default() };
        self.write(GroupRecord::ConsumerGroupMetadata(key, None), out);
    }
}
