//! Builds a request of any API and version from its schema, choosing values by field name.

use bytes::Bytes;
use ottla_engine::api::ListenerType;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{ApiKey, DescribeQuorumRequest, RequestBody};
use ottla_protocol::wire::{Reader, Writer};

use super::schema::{self, FieldSchema, FieldType, MessageKind, MessageSchema, VersionRange};
use crate::producer::Producer;
use crate::testkit::{batch, request_frame};

/// A node id that is not in the cluster.
const UNKNOWN_NODE_ID: i64 = 99;

/// What the names and ids in a request refer to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Names {
    /// Resources that exist.
    Existing,
    /// Resources that do not exist.
    Unknown,
    /// Strings of the maximum length, which error messages may quote.
    Oversized,
    /// Nothing: every list is empty and every nullable field is null.
    Empty,
}

/// The resources that [`Names::Existing`] refers to.
#[derive(Debug, Clone)]
pub(super) struct Resources {
    pub(super) cluster_id: String,
    pub(super) topic: String,
    pub(super) topic_id: Uuid,
    pub(super) group: String,
    pub(super) log_dir: String,
    /// A producer with an open transaction, for the APIs that need one.
    pub(super) producer: Option<Producer>,
}

/// One request to build.
#[derive(Debug)]
pub(super) struct Sample {
    pub(super) listener: ListenerType,
    pub(super) api: ApiKey,
    pub(super) version: i16,
    pub(super) names: Names,
    /// The value of every boolean field, and whether the optional group instance id is set.
    pub(super) flags: bool,
    /// A counter that is different for every request, used to generate unique names and ids.
    pub(super) number: u32,
    pub(super) resources: Resources,
}

#[allow(clippy::wildcard_enum_match_arm, reason = "APIs that need special values are listed")]
impl Sample {
    pub(super) fn build(&self) -> RequestBody {
        let is_request = |it: &&MessageSchema| it.kind == MessageKind::Request && it.api_key == Some(self.api.code());
        let mut w = Writer::new();
        self.write_struct(&mut w, schema::ALL.iter().find(is_request).unwrap(), 0);
        RequestBody::decode(self.api, &mut Reader::new(w.into_bytes()), self.version).unwrap()
    }

    fn has(&self, versions: VersionRange) -> bool {
        (versions.0..=versions.1).contains(&self.version)
    }

    /// Writes the struct at `index` in the schema. Tagged fields are omitted, so they keep their defaults.
    fn write_struct(&self, w: &mut Writer, message: &MessageSchema, index: usize) {
        let is_tagged = |field: &FieldSchema| field.tag.is_some_and(|(_, versions)| self.has(versions));
        for field in message.structs[index].fields.iter().filter(|it| self.has(it.versions) && !is_tagged(it)) {
            self.write_value(w, message, (index, field), &field.kind);
        }
        if self.has(message.flexible) {
            w.unsigned_varint(0);
        }
    }

    fn write_value(&self, w: &mut Writer, message: &MessageSchema, at: (usize, &FieldSchema), kind: &FieldType) {
        let parent = message.structs[at.0].name;
        let field = at.1;
        let flexible = self.has(message.flexible) && !field.is_never_flexible;
        let is_null = self.has(field.nullable) && (self.names == Names::Empty || self.is_omitted(field.name));
        let number = self.number(field.name);
        match kind {
            FieldType::Bool => w.bool(self.flags),
            FieldType::Int8 => w.i8(number.try_into().unwrap()),
            FieldType::Int16 | FieldType::Uint16 => w.i16(number.try_into().unwrap()),
            FieldType::Int32 | FieldType::Uint32 => w.i32(number.try_into().unwrap()),
            FieldType::Int64 | FieldType::Float64 => w.i64(number),
            FieldType::Uuid => w.uuid(self.uuid(field.name)),
            FieldType::String => {
                let text = self.text(parent, field.name);
                w.nullable_string(flexible, true, (!is_null).then_some(&text)).unwrap();
            }
            FieldType::Bytes | FieldType::Records => {
                w.nullable_bytes(flexible, true, (!is_null).then_some(&self.bytes(field.name))).unwrap();
            }
            FieldType::Struct(_) if self.has(field.nullable) && matches!(field.kind, FieldType::Struct(_)) => w.i8(-1),
            FieldType::Struct(index) => self.write_struct(w, message, *index),
            FieldType::Array(element) => {
                // A member joins with an empty list of partitions.
                let is_joining = (self.api, field.name) == (ApiKey::ConsumerGroupHeartbeat, "TopicPartitions");
                let items: &[()] =
                    if is_joining || self.names == Names::Empty || self.is_omitted(field.name) { &[] } else { &[()] };
                let write = |w: &mut Writer, (): &()| {
                    self.write_value(w, message, at, element);
                    Ok(())
                };
                w.nullable_array(flexible, true, (!is_null).then_some(items), write).unwrap();
            }
        }
    }

    /// Returns whether a valid request leaves the field null or empty.
    fn is_omitted(&self, field: &str) -> bool {
        match field {
            "GroupInstanceId" | "InstanceId" => !self.flags,
            // A topic is identified by name or by id, not both.
            "Name" => self.api == ApiKey::DeleteTopics,
            "ClusterId" => self.api == ApiKey::ApiVersions,
            "TransactionalId" | "Assignments" | "ForgottenTopicsData" | "ServerAssignor" | "SubscribedTopicRegex" => {
                true
            }
            _ => false,
        }
    }

    fn is_for_quorum(&self) -> bool {
        self.listener == ListenerType::Controller && self.api == ApiKey::Fetch
    }

    fn number(&self, field: &str) -> i64 {
        let is_controller = self.listener == ListenerType::Controller;
        let producer = self.resources.producer.as_ref();
        match field {
            "ProducerId" | "V3AndBelowProducerId" => producer.map_or(-1, |it| it.id),
            "ProducerEpoch" | "V3AndBelowProducerEpoch" => producer.map_or(-1, |it| it.epoch.into()),
            "BrokerId" | "ControllerId" => UNKNOWN_NODE_ID,
            "ReplicaId" if is_controller => UNKNOWN_NODE_ID,
            // The only voter stays in its first epoch.
            "CurrentLeaderEpoch" | "LeaderEpoch" | "ReplicaEpoch" if is_controller => 1,
            "LastFetchedEpoch" if is_controller => 0,
            "EndpointType" if is_controller => 2,
            "EndpointType" | "Acks" | "NumPartitions" | "ReplicationFactor" | "Replicas" | "LeaderId" | "VoterId" => 1,
            "ResourceType" | "ResourceTypes" | "Count" => 2,
            "ReplicaId" | "NodeId" | "CurrentLeaderEpoch" | "LastFetchedEpoch" | "Timestamp" => -1,
            "GenerationIdOrMemberEpoch" | "RetentionTimeMs" => -1,
            "MemberEpoch" if self.api == ApiKey::OffsetFetch => -1,
            "MaxBytes" | "PartitionMaxBytes" | "ResponsePartitionLimit" | "Port" => 1000,
            _ if field.to_lowercase().ends_with("timeoutms") => 30_000,
            _ => 0,
        }
    }

    fn uuid(&self, field: &str) -> Uuid {
        match (field, self.names) {
            // Metadata v10 and v11 have a topic id field, but do not support lookups by id.
            ("TopicId", Names::Existing) if self.api == ApiKey::Metadata && self.version < 12 => Uuid::ZERO,
            ("TopicId", Names::Existing) if self.is_for_quorum() => Uuid::METADATA_TOPIC,
            ("TopicId", Names::Existing) => self.resources.topic_id,
            ("VoterDirectoryId", _) | (_, Names::Empty) => Uuid::ZERO,
            _ => Uuid::from_u128(u128::from(self.number) << 64),
        }
    }

    fn text(&self, parent: &str, field: &str) -> String {
        let fresh = format!("name-{}", self.number);
        match self.names {
            Names::Existing => {}
            Names::Unknown => return fresh,
            Names::Oversized => return "x".repeat(i16::MAX.unsigned_abs().into()),
            Names::Empty => return String::new(),
        }
        let Resources { cluster_id, topic, group, log_dir, .. } = &self.resources;
        let text = match (field, self.api) {
            ("Name", _) if parent.ends_with("Config") => "retention.ms",
            ("Value", _) => "86400000",
            ("Name", ApiKey::CreateTopics) | (_, ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat) => {
                &fresh
            }
            ("GroupId", ApiKey::JoinGroup) => &fresh,
            ("MemberId", _) => "",
            ("GroupId" | "Groups" | "GroupsNames", _) => group,
            ("ClusterId", _) => cluster_id,
            ("Path", _) => log_dir,
            ("TopicName", _) | ("Name", ApiKey::FetchSnapshot) => "__cluster_metadata",
            _ => topic,
        };
        text.to_owned()
    }

    fn bytes(&self, field: &str) -> Bytes {
        match (field, self.names) {
            ("Records", Names::Existing) => batch(&["value"]),
            ("RequestData", Names::Existing) => {
                request_frame(1, 0, &DescribeQuorumRequest::default().into()).slice(4..)
            }
            ("RequestPrincipal", Names::Existing) => Bytes::from_static(b"\0\0\x05User\x04ann\0\0"),
            ("ClientHostAddress", Names::Existing) => Bytes::from_static(&[127, 0, 0, 1]),
            _ => Bytes::new(),
        }
    }
}
