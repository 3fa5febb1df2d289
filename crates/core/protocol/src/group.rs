//! The records of `__consumer_offsets`: committed offsets and group state.
//!
//! A key is the record type (int16) followed by the key fields. A value is the version (int16) followed by the value
//! fields. A null value is a tombstone. The topic is compacted, so only the latest record for each key matters.
//!
//! Source: the record definitions of Kafka's group coordinator; KIP-848 for types 3 and above.

use bytes::Bytes;
use thiserror::Error;

use crate::ids::PartitionId;
use crate::messages::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey, ConsumerGroupMetadataValue,
    ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue, ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue, GroupMetadataKey, GroupMetadataValue, LegacyOffsetCommitKey,
    LegacyOffsetCommitValue, OffsetCommitKey, OffsetCommitValue, ShareGroupCurrentMemberAssignmentKey,
    ShareGroupCurrentMemberAssignmentValue, ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue,
    ShareGroupMetadataKey, ShareGroupMetadataValue, ShareGroupStatePartitionMetadataKey,
    ShareGroupStatePartitionMetadataValue, ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue,
    ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue,
    StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue, StreamsGroupMemberMetadataKey,
    StreamsGroupMemberMetadataValue, StreamsGroupMetadataKey, StreamsGroupMetadataValue,
    StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue,
    StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTopologyKey,
    StreamsGroupTopologyValue,
};
use crate::wire::{DecodeError, EncodeError, Message, Reader, Writer};

/// An error decoding a `__consumer_offsets` record.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum GroupRecordError {
    /// The key is malformed.
    #[error("malformed key: {0}")]
    Key(DecodeError),
    /// The value is malformed or has an unknown version.
    #[error("the value is malformed or too new for this version of Ottla: {0}")]
    Value(DecodeError),
}

/// Selects the version in which a value is written.
trait WriteVersion: Message {
    fn version(&self) -> i16;
}

/// Writes version 4, unless the commit has an explicit expiry timestamp. Such a commit comes from an old client, and is
/// written in version 1, the only version with that field.
impl WriteVersion for OffsetCommitValue {
    fn version(&self) -> i16 {
        if self.expire_timestamp == -1 { 4 } else { 1 }
    }
}

impl WriteVersion for GroupMetadataValue {
    fn version(&self) -> i16 {
        3
    }
}

macro_rules! first_versions {
    ($($value:ty)*) => {
        $(impl WriteVersion for $value {
            fn version(&self) -> i16 {
                0
            }
        })*
    };
}

first_versions! {
    LegacyOffsetCommitValue ConsumerGroupMetadataValue ConsumerGroupPartitionMetadataValue
    ConsumerGroupMemberMetadataValue ConsumerGroupTargetAssignmentMetadataValue ConsumerGroupTargetAssignmentMemberValue
    ConsumerGroupCurrentMemberAssignmentValue ShareGroupMemberMetadataValue ShareGroupTargetAssignmentMetadataValue
    ShareGroupTargetAssignmentMemberValue ShareGroupCurrentMemberAssignmentValue ShareGroupStatePartitionMetadataValue
    ConsumerGroupRegularExpressionValue ShareGroupMetadataValue StreamsGroupMetadataValue
    StreamsGroupMemberMetadataValue StreamsGroupTargetAssignmentMetadataValue StreamsGroupTargetAssignmentMemberValue
    StreamsGroupCurrentMemberAssignmentValue StreamsGroupTopologyValue
}

/// A record key that contains a group id.
trait GroupKey {
    fn group(&self) -> &str;
}

macro_rules! keys {
    ($($field:ident: $($key:ty)*;)*) => {
        $($(impl GroupKey for $key {
            fn group(&self) -> &str {
                &self.$field
            }
        })*)*
    };
}

keys! {
    group: LegacyOffsetCommitKey OffsetCommitKey GroupMetadataKey;
    group_id: ShareGroupMemberMetadataKey ShareGroupTargetAssignmentMetadataKey ShareGroupTargetAssignmentMemberKey
        ShareGroupCurrentMemberAssignmentKey ShareGroupStatePartitionMetadataKey;
    group_id: ConsumerGroupMetadataKey ConsumerGroupPartitionMetadataKey ConsumerGroupMemberMetadataKey
        ConsumerGroupTargetAssignmentMetadataKey ConsumerGroupTargetAssignmentMemberKey
        ConsumerGroupCurrentMemberAssignmentKey ConsumerGroupRegularExpressionKey ShareGroupMetadataKey
        StreamsGroupMetadataKey
        StreamsGroupMemberMetadataKey StreamsGroupTargetAssignmentMetadataKey StreamsGroupTargetAssignmentMemberKey
        StreamsGroupCurrentMemberAssignmentKey StreamsGroupTopologyKey;
}

macro_rules! records {
    ($($(#[$doc:meta])* $name:ident = $kind:literal: $key:ty => $value:ty,)*) => {
        /// A `__consumer_offsets` record: a key and its value, where `None` is a tombstone.
        #[derive(Debug, Clone, PartialEq)]
        #[non_exhaustive]
        pub enum GroupRecord {
            $($(#[$doc])* $name($key, Option<$value>),)*
        }

        impl GroupRecord {
            /// Returns the id of the group that the record belongs to.
            #[must_use]
            pub fn group(&self) -> &str {
                match self {
                    $(Self::$name(key, _) => GroupKey::group(key),)*
                }
            }

            /// Encodes the record's key and value.
            ///
            /// # Errors
            /// A field cannot be represented in the value's version.
            pub fn to_key_value(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
                match self {
                    $(Self::$name(key, value) => encode($kind, key, value.as_ref().map(|it| (it.version(), it))),)*
                }
            }

            /// Decodes a record. Returns `None` for an unknown record type, which callers should skip. Trailing bytes
            /// are ignored, as in Kafka.
            ///
            /// # Errors
            /// [`GroupRecordError`] if the key or value is malformed.
            pub fn from_key_value(key: Bytes, value: Option<Bytes>) -> Result<Option<Self>, GroupRecordError> {
                let mut r = Reader::new(key);
                match r.i16().map_err(GroupRecordError::Key)? {
                    $($kind => {
                        let key = Message::decode(&mut r, 0).map_err(GroupRecordError::Key)?;
                        let value = value.map(decode_value).transpose().map_err(GroupRecordError::Value)?;
                        Ok(Some(Self::$name(key, value)))
                    })*
                    _ => Ok(None),
                }
            }
        }
    };
}

records! {
    /// A committed offset, as Kafka wrote it before 0.9.
    LegacyOffsetCommit = 0: LegacyOffsetCommitKey => LegacyOffsetCommitValue,
    /// A committed offset: the next offset to consume.
    OffsetCommit = 1: OffsetCommitKey => OffsetCommitValue,
    /// A classic group, with its members and their assignments.
    GroupMetadata = 2: GroupMetadataKey => GroupMetadataValue,
    /// A consumer group's epoch.
    ConsumerGroupMetadata = 3: ConsumerGroupMetadataKey => ConsumerGroupMetadataValue,
    /// A consumer group's subscribed topic metadata. Later Kafka versions store a hash instead.
    ConsumerGroupPartitionMetadata = 4: ConsumerGroupPartitionMetadataKey => ConsumerGroupPartitionMetadataValue,
    /// A member of a consumer group.
    ConsumerGroupMember = 5: ConsumerGroupMemberMetadataKey => ConsumerGroupMemberMetadataValue,
    /// The group epoch for which the target assignment was computed.
    TargetAssignment = 6: ConsumerGroupTargetAssignmentMetadataKey => ConsumerGroupTargetAssignmentMetadataValue,
    /// A member's target assignment.
    TargetAssignmentMember = 7: ConsumerGroupTargetAssignmentMemberKey => ConsumerGroupTargetAssignmentMemberValue,
    /// A member's current assignment.
    CurrentAssignment = 8: ConsumerGroupCurrentMemberAssignmentKey => ConsumerGroupCurrentMemberAssignmentValue,
    /// A member of a share group (KIP-932).
    ShareGroupMember = 10: ShareGroupMemberMetadataKey => ShareGroupMemberMetadataValue,
    /// A share group's epoch.
    ShareGroupMetadata = 11: ShareGroupMetadataKey => ShareGroupMetadataValue,
    /// The group epoch for which a share group's target assignment was computed.
    ShareTargetAssignment = 12: ShareGroupTargetAssignmentMetadataKey => ShareGroupTargetAssignmentMetadataValue,
    /// The target assignment of a share group's member.
    ShareTargetAssignmentMember = 13: ShareGroupTargetAssignmentMemberKey => ShareGroupTargetAssignmentMemberValue,
    /// The current assignment of a share group's member.
    ShareCurrentAssignment = 14: ShareGroupCurrentMemberAssignmentKey => ShareGroupCurrentMemberAssignmentValue,
    /// The partitions for which a share group has state in `__share_group_state`.
    SharePartitions = 15: ShareGroupStatePartitionMetadataKey => ShareGroupStatePartitionMetadataValue,
    /// The topics that a subscription's regular expression resolves to.
    RegularExpression = 16: ConsumerGroupRegularExpressionKey => ConsumerGroupRegularExpressionValue,
    /// A streams group's epoch (KIP-1071).
    StreamsGroupMetadata = 17: StreamsGroupMetadataKey => StreamsGroupMetadataValue,
    /// A member of a streams group.
    StreamsGroupMember = 19: StreamsGroupMemberMetadataKey => StreamsGroupMemberMetadataValue,
    /// The epoch of a streams group for which the target assignment was computed.
    StreamsTargetAssignment = 20: StreamsGroupTargetAssignmentMetadataKey => StreamsGroupTargetAssignmentMetadataValue,
    /// The target tasks of a streams group's member.
    StreamsTargetAssignmentMember = 21:
        StreamsGroupTargetAssignmentMemberKey => StreamsGroupTargetAssignmentMemberValue,
    /// The current tasks of a streams group's member.
    StreamsCurrentAssignment = 22: StreamsGroupCurrentMemberAssignmentKey => StreamsGroupCurrentMemberAssignmentValue,
    /// The topology of a streams group.
    StreamsTopology = 23: StreamsGroupTopologyKey => StreamsGroupTopologyValue,
}

/// Returns the `__consumer_offsets` partition that stores a group. That partition's leader is the group's coordinator.
///
/// Uses Java's `String.hashCode` of the group id. Neither the hash nor the partition count may change while groups
/// exist.
#[must_use]
pub fn coordinator_partition(group: &str, partitions: i32) -> PartitionId {
    // Kafka maps `i32::MIN`, which has no absolute value, to 0.
    PartitionId::new(java_hash(group).checked_abs().unwrap_or(0) % partitions.max(1))
}

/// Returns Java's `String.hashCode` of `text`.
#[must_use]
pub fn java_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

/// Encodes the key of a record of type `kind`, and its value at the given version. The two share one buffer.
pub(crate) fn encode(
    kind: i16,
    key: &impl Message,
    value: Option<(i16, &impl Message)>,
) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    // Coordinators encode under the core lock. This fits most offset commits.
    let mut w = Writer::with_capacity(192);
    w.i16(kind);
    key.encode(&mut w, 0)?;
    let key_bytes = w.size_bytes();

    let Some((version, value)) = value else { return Ok((w.into_bytes(), None)) };
    w.i16(version);
    value.encode(&mut w, version)?;

    let mut value = w.into_bytes();
    Ok((value.split_to(key_bytes), Some(value)))
}

pub(crate) fn decode_value<M: Message>(value: Bytes) -> Result<M, DecodeError> {
    let mut r = Reader::new(value);
    let version = r.i16()?;
    M::decode(&mut r, version)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Uuid;
    use crate::messages::group_metadata_value::MemberMetadata;

    fn committed(expire_timestamp: i64) -> GroupRecord {
        let key = OffsetCommitKey { group: "g".into(), topic: "t".into(), partition: 7, ..Default::default() };
        let value = OffsetCommitValue {
            offset: 258,
            leader_epoch: if expire_timestamp == -1 { 3 } else { -1 },
            metadata: "m".into(),
            commit_timestamp: 5,
            expire_timestamp,
            ..Default::default()
        };
        GroupRecord::OffsetCommit(key, Some(value))
    }

    #[test]
    fn offset_commit_encoding_matches_kafka() {
        let (key, value) = committed(-1).to_key_value().unwrap();
        assert_eq!(key[..], [0, 1, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 7]);
        let expected =
            [&[0, 4][..], &258_i64.to_be_bytes(), &3_i32.to_be_bytes(), &[2, b'm'], &5_i64.to_be_bytes(), &[0]];
        assert_eq!(value.unwrap()[..], expected.concat());
        let expiring = committed(9).to_key_value().unwrap().1.unwrap();
        let expected = [&[0, 1][..], &258_i64.to_be_bytes(), &[0, 1, b'm'], &5_i64.to_be_bytes(), &9_i64.to_be_bytes()];
        assert_eq!(expiring[..], expected.concat());
    }

    #[test]
    fn records_round_trip() {
        let member = MemberMetadata {
            member_id: "c-1".into(),
            group_instance_id: Some("static".into()),
            client_id: "c".into(),
            subscription: Bytes::from_static(b"s"),
            assignment: Bytes::from_static(b"a"),
            ..Default::default()
        };
        let group = GroupMetadataValue {
            protocol_type: "consumer".into(),
            generation: 4,
            leader: Some("c-1".into()),
            members: vec![member],
            ..Default::default()
        };
        let member =
            ConsumerGroupMemberMetadataKey { group_id: "g".into(), member_id: "m".into(), ..Default::default() };
        let target = ConsumerGroupTargetAssignmentMetadataKey { group_id: "g".into(), ..Default::default() };
        for record in [
            committed(-1),
            committed(9),
            GroupRecord::GroupMetadata(GroupMetadataKey { group: "g".into(), ..Default::default() }, Some(group)),
            GroupRecord::ConsumerGroupMember(member.clone(), Some(ConsumerGroupMemberMetadataValue::default())),
            GroupRecord::ConsumerGroupMember(member, None),
            GroupRecord::TargetAssignment(target, Some(Default::default())),
        ] {
            let (key, value) = record.to_key_value().unwrap();
            assert_eq!(GroupRecord::from_key_value(key, value), Ok(Some(record)));
        }
    }

    #[test]
    fn coordinator_partition_matches_kafka() {
        for (group, partition) in [("billing", 9), ("analytics", 10), ("audit", 5), ("shipping", 8), ("", 0)] {
            assert_eq!(coordinator_partition(group, 50).get(), partition, "{group}");
        }
        // This group id hashes to `i32::MIN`.
        assert_eq!(coordinator_partition("polygenelubricants", 50).get(), 0);
    }

    #[test]
    fn offset_commit_preserves_topic_id() {
        let GroupRecord::OffsetCommit(key, Some(value)) = committed(-1) else { unreachable!("a commit") };
        let value = OffsetCommitValue { topic_id: Uuid::from_u128(7), ..value };
        let record = GroupRecord::OffsetCommit(key, Some(value));
        let (key, value) = record.to_key_value().unwrap();
        assert_eq!(GroupRecord::from_key_value(key, value), Ok(Some(record)));
    }

    #[test]
    fn unknown_types_are_skipped_and_truncated_records_are_rejected() {
        assert_eq!(GroupRecord::from_key_value(Bytes::from_static(&[0, 99, 1, 2]), None), Ok(None));
        let (key, value) = committed(-1).to_key_value().unwrap();
        for len in 0..key.len() {
            let truncated = GroupRecord::from_key_value(key.slice(..len), value.clone());
            assert!(matches!(truncated, Err(GroupRecordError::Key(_))), "key truncated to {len} bytes");
        }
        let value = value.unwrap();
        let longer = |bytes: &Bytes| Bytes::from([bytes, &b"more"[..]].concat());
        assert_eq!(GroupRecord::from_key_value(longer(&key), Some(longer(&value))), Ok(Some(committed(-1))));
        for len in 0..value.len() {
            let truncated = GroupRecord::from_key_value(key.clone(), Some(value.slice(..len)));
            assert!(matches!(truncated, Err(GroupRecordError::Value(_))), "value truncated to {len} bytes");
        }
    }
}
