//! The records of the coordinators' topics as JSON, with the field names of Kafka's definitions in snake case.

use bytes::Bytes;
use ottla_protocol::consumer;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{self as m, ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use ottla_protocol::share_state::ShareStateRecord;
use ottla_protocol::transaction::{self, TransactionState};
use ottla_protocol::wire::Message;
use ottla_schema::json::Json;

use super::format::hex;
use super::parts::Parts;
use crate::registry::Field;

#[derive(Debug, Clone, Copy)]
pub(super) enum InternalTopic {
    ConsumerOffsets,
    TransactionState,
    ShareGroupState,
}

impl InternalTopic {
    pub(super) fn named(topic: &str) -> Option<Self> {
        match topic {
            "__consumer_offsets" => Some(Self::ConsumerOffsets),
            "__transaction_state" => Some(Self::TransactionState),
            "__share_group_state" => Some(Self::ShareGroupState),
            _ => None,
        }
    }

    /// Decodes the key or the value. The key determines the type of both.
    pub(super) fn decode(self, record: &impl Parts, field: Field) -> Result<Json, String> {
        let key = Bytes::copy_from_slice(record.field(Field::Key).ok_or("the record has no key")?);
        let value = if field == Field::Value { record.field(Field::Value).map(Bytes::copy_from_slice) } else { None };
        let decoded = match self {
            Self::ConsumerOffsets => {
                GroupRecord::from_key_value(key, value).map_err(|error| error.to_string())?.and_then(group_record)
            }
            Self::ShareGroupState => {
                match ShareStateRecord::from_key_value(key, value).map_err(|error| error.to_string())? {
                    Some(ShareStateRecord::Snapshot(key, value)) => typed(&key, &value),
                    Some(ShareStateRecord::Update(key, value)) => typed(&key, &value),
                    None => None,
                }
            }
            Self::TransactionState => {
                let decoded = transaction::decode_record(key, value).map_err(|error| error.to_string())?;
                decoded.map(|(id, value)| (object([("transactional_id", id.json())]), value.json()))
            }
        };

        let (key, value) = decoded.ok_or("this version of Ottla does not know the type of the record")?;
        Ok(if field == Field::Key { key } else { value })
    }
}

/// Adds the record type to the key.
fn typed<K: Message + ToJson>(key: &K, value: &impl ToJson) -> Option<(Json, Json)> {
    let Json::Object(mut members) = key.json() else { return None };
    members.insert(0, ("type".to_owned(), Json::String(K::NAME.trim_end_matches("Key").to_owned())));
    Some((Json::Object(members), value.json()))
}

#[allow(clippy::wildcard_enum_match_arm, reason = "the enum is non-exhaustive")]
fn group_record(record: GroupRecord) -> Option<(Json, Json)> {
    match &record {
        GroupRecord::LegacyOffsetCommit(key, value) => typed(key, value),
        GroupRecord::OffsetCommit(key, value) => typed(key, value),
        GroupRecord::GroupMetadata(key, value) => typed(key, value),
        GroupRecord::ConsumerGroupMetadata(key, value) => typed(key, value),
        GroupRecord::ConsumerGroupPartitionMetadata(key, value) => typed(key, value),
        GroupRecord::ConsumerGroupMember(key, value) => typed(key, value),
        GroupRecord::TargetAssignment(key, value) => typed(key, value),
        GroupRecord::TargetAssignmentMember(key, value) => typed(key, value),
        GroupRecord::CurrentAssignment(key, value) => typed(key, value),
        GroupRecord::ShareGroupMetadata(key, value) => typed(key, value),
        GroupRecord::ShareGroupMember(key, value) => typed(key, value),
        GroupRecord::ShareTargetAssignment(key, value) => typed(key, value),
        GroupRecord::ShareTargetAssignmentMember(key, value) => typed(key, value),
        GroupRecord::ShareCurrentAssignment(key, value) => typed(key, value),
        GroupRecord::SharePartitions(key, value) => typed(key, value),
        GroupRecord::RegularExpression(key, value) => typed(key, value),
        GroupRecord::StreamsGroupMetadata(key, value) => typed(key, value),
        GroupRecord::StreamsGroupMember(key, value) => typed(key, value),
        GroupRecord::StreamsTargetAssignment(key, value) => typed(key, value),
        GroupRecord::StreamsTargetAssignmentMember(key, value) => typed(key, value),
        GroupRecord::StreamsCurrentAssignment(key, value) => typed(key, value),
        GroupRecord::StreamsTopology(key, value) => typed(key, value),
        _ => None,
    }
}

trait ToJson {
    fn json(&self) -> Json;
}

fn object<const N: usize>(members: [(&str, Json); N]) -> Json {
    Json::Object(members.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
}

macro_rules! scalars {
    ($($variant:ident: $($scalar:ty)*;)*) => {
        $($(impl ToJson for $scalar {
            fn json(&self) -> Json {
                Json::$variant(self.to_string())
            }
        })*)*
    };
}

scalars! {
    Number: i8 i16 u16 i32 i64;
    String: String Uuid;
}

impl ToJson for Bytes {
    fn json(&self) -> Json {
        Json::String(hex(self))
    }
}

impl<T: ToJson> ToJson for Option<T> {
    fn json(&self) -> Json {
        self.as_ref().map_or(Json::Null, T::json)
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn json(&self) -> Json {
        Json::Array(self.iter().map(T::json).collect())
    }
}

/// Lists the fields of each message. `field = function` computes a field's JSON from the whole message. The pattern
/// has no `..`, so a field that is missing from a list does not compile.
macro_rules! objects {
    ($($message:ty { $($field:ident $(= $function:path)?),* })*) => {
        $(impl ToJson for $message {
            fn json(&self) -> Json {
                let Self { $($field: _,)* unknown_tagged_fields: _ } = self;
                object([$((stringify!($field), objects!(self, $field $(, $function)?))),*])
            }
        })*
    };
    ($this:ident, $field:ident) => { $this.$field.json() };
    ($this:ident, $field:ident, $function:path) => { $function($this) };
}

objects! {
    m::LegacyOffsetCommitKey { group, topic, partition }
    m::LegacyOffsetCommitValue { offset, metadata, commit_timestamp }
    m::OffsetCommitKey { group, topic, partition }
    m::OffsetCommitValue { offset, leader_epoch, metadata, commit_timestamp, expire_timestamp, topic_id }
    m::GroupMetadataKey { group }
    m::GroupMetadataValue { protocol_type, generation, protocol, leader, current_state_timestamp, members = members }
    m::group_metadata_value::MemberMetadata {
        member_id, group_instance_id, client_id, client_host, rebalance_timeout, session_timeout, subscription,
        assignment
    }
    ConsumerProtocolSubscription { topics, user_data, owned_partitions, generation_id, rack_id }
    m::consumer_protocol_subscription::TopicPartition { topic, partitions }
    ConsumerProtocolAssignment { assigned_partitions, user_data }
    m::consumer_protocol_assignment::TopicPartition { topic, partitions }
    m::ConsumerGroupMetadataKey { group_id }
    m::ConsumerGroupMetadataValue { epoch, metadata_hash }
    m::ConsumerGroupPartitionMetadataKey { group_id }
    m::ConsumerGroupPartitionMetadataValue { topics }
    m::consumer_group_partition_metadata_value::TopicMetadata {
        topic_id, topic_name, num_partitions, partition_metadata
    }
    m::consumer_group_partition_metadata_value::PartitionMetadata { partition, racks }
    m::ConsumerGroupMemberMetadataKey { group_id, member_id }
    m::ConsumerGroupMemberMetadataValue {
        instance_id, rack_id, client_id, client_host, subscribed_topic_names, subscribed_topic_regex,
        rebalance_timeout_ms, server_assignor, classic_member_metadata
    }
    m::consumer_group_member_metadata_value::ClassicMemberMetadata { session_timeout_ms, supported_protocols }
    m::consumer_group_member_metadata_value::ClassicProtocol { name, metadata }
    m::ConsumerGroupTargetAssignmentMetadataKey { group_id }
    m::ConsumerGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp }
    m::ConsumerGroupTargetAssignmentMemberKey { group_id, member_id }
    m::ConsumerGroupTargetAssignmentMemberValue { topic_partitions }
    m::consumer_group_target_assignment_member_value::TopicPartition { topic_id, partitions }
    m::ConsumerGroupCurrentMemberAssignmentKey { group_id, member_id }
    m::ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch, previous_member_epoch, state, assigned_partitions, partitions_pending_revocation
    }
    m::consumer_group_current_member_assignment_value::TopicPartitions { topic_id, partitions, assignment_epochs }
    m::ShareGroupMetadataKey { group_id }
    m::ShareGroupMetadataValue { epoch, metadata_hash }
    m::ShareGroupMemberMetadataKey { group_id, member_id }
    m::ShareGroupMemberMetadataValue { rack_id, client_id, client_host, subscribed_topic_names }
    m::ShareGroupTargetAssignmentMetadataKey { group_id }
    m::ShareGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp }
    m::ShareGroupTargetAssignmentMemberKey { group_id, member_id }
    m::ShareGroupTargetAssignmentMemberValue { topic_partitions }
    m::share_group_target_assignment_member_value::TopicPartition { topic_id, partitions }
    m::ShareGroupCurrentMemberAssignmentKey { group_id, member_id }
    m::ShareGroupCurrentMemberAssignmentValue { member_epoch, previous_member_epoch, state, assigned_partitions }
    m::share_group_current_member_assignment_value::TopicPartitions { topic_id, partitions }
    m::ShareGroupStatePartitionMetadataKey { group_id }
    m::ShareGroupStatePartitionMetadataValue { initializing_topics, initialized_topics, deleting_topics }
    m::share_group_state_partition_metadata_value::TopicPartitionsInfo { topic_id, topic_name, partitions }
    m::share_group_state_partition_metadata_value::TopicInfo { topic_id, topic_name }
    m::ShareSnapshotKey { group_id, topic_id, partition }
    m::ShareSnapshotValue {
        snapshot_epoch, state_epoch, leader_epoch, start_offset, delivery_complete_count, create_timestamp,
        write_timestamp, state_batches
    }
    m::share_snapshot_value::StateBatch { first_offset, last_offset, delivery_state, delivery_count }
    m::ShareUpdateKey { group_id, topic_id, partition }
    m::ShareUpdateValue { snapshot_epoch, leader_epoch, start_offset, delivery_complete_count, state_batches }
    m::share_update_value::StateBatch { first_offset, last_offset, delivery_state, delivery_count }
    m::ConsumerGroupRegularExpressionKey { group_id, regular_expression }
    m::ConsumerGroupRegularExpressionValue { topics, version, timestamp }
    m::StreamsGroupMetadataKey { group_id }
    m::StreamsGroupMetadataValue {
        epoch, metadata_hash, validated_topology_epoch, last_assignment_configs, stored_description_topology_epoch,
        failed_description_topology_epoch
    }
    m::streams_group_metadata_value::LastAssignmentConfig { key, value }
    m::StreamsGroupMemberMetadataKey { group_id, member_id }
    m::StreamsGroupMemberMetadataValue {
        instance_id, rack_id, client_id, client_host, rebalance_timeout_ms, topology_epoch, process_id, user_endpoint,
        client_tags
    }
    m::streams_group_member_metadata_value::Endpoint { host, port }
    m::streams_group_member_metadata_value::KeyValue { key, value }
    m::StreamsGroupTargetAssignmentMetadataKey { group_id }
    m::StreamsGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp }
    m::StreamsGroupTargetAssignmentMemberKey { group_id, member_id }
    m::StreamsGroupTargetAssignmentMemberValue { active_tasks, standby_tasks, warmup_tasks }
    m::streams_group_target_assignment_member_value::TaskIds { subtopology_id, partitions }
    m::StreamsGroupCurrentMemberAssignmentKey { group_id, member_id }
    m::StreamsGroupCurrentMemberAssignmentValue {
        member_epoch, previous_member_epoch, state, active_tasks, standby_tasks, warmup_tasks,
        active_tasks_pending_revocation, standby_tasks_pending_revocation, warmup_tasks_pending_revocation
    }
    m::streams_group_current_member_assignment_value::TaskIds { subtopology_id, partitions, assignment_epochs }
    m::StreamsGroupTopologyKey { group_id }
    m::StreamsGroupTopologyValue { epoch, subtopologies }
    m::streams_group_topology_value::Subtopology {
        subtopology_id, source_topics, source_topic_regex, state_changelog_topics, repartition_sink_topics,
        repartition_source_topics, copartition_groups
    }
    m::streams_group_topology_value::CopartitionGroup { source_topics, source_topic_regex, repartition_source_topics }
    m::streams_group_topology_value::TopicInfo { name, partitions, replication_factor, topic_configs }
    m::streams_group_topology_value::TopicConfig { key, value }
    m::TransactionLogValue {
        producer_id, previous_producer_id, next_producer_id, producer_epoch, next_producer_epoch,
        transaction_timeout_ms, transaction_status = transaction_status, transaction_partitions,
        transaction_last_update_timestamp_ms, transaction_start_timestamp_ms, client_transaction_version
    }
    m::transaction_log_value::PartitionsSchema { topic, partition_ids }
}

fn transaction_status(value: &m::TransactionLogValue) -> Json {
    let state = TransactionState::from_code(value.transaction_status);
    state.map_or_else(|| value.transaction_status.json(), |state| Json::String(state.name().to_owned()))
}

/// Only a group of consumers has a known encoding for its members' subscriptions and assignments.
fn members(group: &m::GroupMetadataValue) -> Json {
    fn embedded<M: Message + ToJson>(group: &m::GroupMetadataValue, bytes: &Bytes) -> Json {
        match consumer::decode::<M>(bytes.clone()) {
            Ok((_, message)) if group.protocol_type == consumer::PROTOCOL_TYPE => message.json(),
            _ => bytes.json(),
        }
    }

    let member = |metadata: &m::group_metadata_value::MemberMetadata| {
        let Json::Object(mut fields) = metadata.json() else { return Json::Null };
        for (name, value) in &mut fields {
            match name.as_str() {
                "subscription" => *value = embedded::<ConsumerProtocolSubscription>(group, &metadata.subscription),
                "assignment" => *value = embedded::<ConsumerProtocolAssignment>(group, &metadata.assignment),
                _ => {}
            }
        }

        Json::Object(fields)
    };
    Json::Array(group.members.iter().map(member).collect())
}
