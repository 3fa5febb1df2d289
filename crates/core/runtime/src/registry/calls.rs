//! Builds the service's requests to brokers, and reads their responses.

use ottla_engine::config::RegistryConfig;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, OffsetSpec};
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    CreateTopicsRequest, FetchRequest, ListGroupsRequest, ListOffsetsRequest, ProduceRequest, RequestBody, ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, REGISTRY_PROTOCOL_TYPE, RecordHeader, conditional_base_offset};
use ottla_registry::LogRecord;

use super::metadata::{Metadata, Topic};
use super::replica::{Position, WRITE_HEADER, WriteId};

/// The driver must fail a [`Call`] that has no response after this long.
pub const CALL_TIMEOUT_MS: u32 = 5_000;
/// How long a broker may take to process a request. A request that takes longer is retried, possibly with a new leader.
const BROKER_TIMEOUT_MS: i32 = 2_000;
/// Limits the size of a Fetch response, and thus how long applying it holds the replica's write lock.
const FETCH_MAX_BYTES: i32 = 256 * 1024;
const UNEXPECTED: &str = "a broker's response does not match the request";

/// The part of the service that sends a request. Each needs its own connections, because requests may wait in a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Component {
    /// Reads the topic.
    Follower,
    /// Queries the end of the topic.
    Barrier,
    /// Writes to the topic.
    Writer,
}

impl Component {
    /// All components, in the order of their discriminants.
    pub const ALL: [Self; 3] = [Self::Follower, Self::Barrier, Self::Writer];
}

/// A request to a broker. The driver must send it with the client id `ottla-registry`.
#[derive(Debug)]
pub struct Call {
    /// The sender.
    pub component: Component,
    /// The broker, or `None` if any will do.
    pub to: Option<NodeId>,
    /// The request.
    pub body: RequestBody,
}

/// A response, or why there is none.
pub(super) type Reply = Result<ResponseBody, String>;

fn to_leader(component: Component, topic: &Topic, body: impl Into<RequestBody>) -> Result<Call, String> {
    Ok(Call { component, to: Some(topic.leader.ok_or("the partition has no leader")?), body: body.into() })
}

pub(super) fn list_offset(component: Component, name: &str, topic: &Topic, spec: OffsetSpec) -> Result<Call, String> {
    let current_leader_epoch = topic.leader_epoch.map_or(-1, LeaderEpoch::get);
    let partition = ListOffsetsPartition { current_leader_epoch, timestamp: spec.to_wire(), ..Default::default() };
    let topics = vec![ListOffsetsTopic { name: name.to_owned(), partitions: vec![partition], ..Default::default() }];
    to_leader(component, topic, ListOffsetsRequest { replica_id: CONSUMER_REPLICA_ID, topics, ..Default::default() })
}

pub(super) fn listed_offset(reply: Reply) -> Result<Offset, String> {
    let ResponseBody::ListOffsets(response) = reply? else { return Err(UNEXPECTED.into()) };
    let listed = response.topics.iter().flat_map(|topic| &topic.partitions).next().ok_or(UNEXPECTED)?;
    let code = ErrorCode::from_wire(listed.error_code);
    if code == ErrorCode::None {
        Ok(Offset::new(listed.offset))
    } else {
        Err(format!("ListOffsets failed with {code}"))
    }
}

/// Reads the committed records at `position`. With `waits`, the leader waits for some to arrive.
pub(super) fn fetch(name: &str, topic: &Topic, position: Position, waits: bool) -> Result<Call, String> {
    let partitions = vec![FetchPartition {
        current_leader_epoch: topic.leader_epoch.map_or(-1, LeaderEpoch::get),
        fetch_offset: position.next_offset.get(),
        last_fetched_epoch: position.last_epoch.map_or(-1, LeaderEpoch::get),
        partition_max_bytes: FETCH_MAX_BYTES,
        ..Default::default()
    }];

    let request = FetchRequest {
        max_wait_ms: if waits { BROKER_TIMEOUT_MS } else { 0 },
        min_bytes: 1,
        max_bytes: FETCH_MAX_BYTES,
        topics: vec![FetchTopic { topic: name.to_owned(), topic_id: topic.id, partitions, ..Default::default() }],
        ..Default::default()
    };
    to_leader(Component::Follower, topic, request)
}

pub(super) fn fetched(reply: Reply) -> Result<(ErrorCode, PartitionData), String> {
    let ResponseBody::Fetch(response) = reply? else { return Err(UNEXPECTED.into()) };
    let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next().ok_or(UNEXPECTED)?;
    Ok((ErrorCode::from_wire(data.error_code), data))
}

/// Builds a request that appends `records` only if the log ends at `basis`.
pub(super) fn conditional_append(
    name: &str,
    basis: Position,
    id: WriteId,
    records: &[LogRecord],
    timestamp: Timestamp,
) -> ProduceRequest {
    let mut batch = BatchBuilder::new().base_offset(conditional_base_offset(basis.next_offset));
    let headers = [RecordHeader { key: WRITE_HEADER, value: Some(&id) }];
    for LogRecord { key, value } in records {
        batch.push(&NewRecord { timestamp, key: Some(key), value: value.as_deref(), headers: &headers });
    }

    let partition = PartitionProduceData { records: Some(batch.build().into()), ..Default::default() };
    let name = name.to_owned();
    let topic_id = basis.topic_id;
    let topic_data = vec![TopicProduceData { name, topic_id, partition_data: vec![partition], ..Default::default() }];
    ProduceRequest { acks: -1, timeout_ms: BROKER_TIMEOUT_MS, topic_data, ..Default::default() }
}

pub(super) fn produce(metadata: &Metadata, request: &ProduceRequest) -> Result<Call, String> {
    to_leader(Component::Writer, metadata.topic.as_ref().ok_or("the topic was deleted")?, request.clone())
}

/// Returns the error code, and any message as a suffix.
pub(super) fn produced(reply: Reply) -> Result<(ErrorCode, String), String> {
    let ResponseBody::Produce(response) = reply? else { return Err(UNEXPECTED.into()) };
    let result = response.responses.into_iter().flat_map(|topic| topic.partition_responses).next().ok_or(UNEXPECTED)?;
    Ok((ErrorCode::from_wire(result.error_code), result.error_message.map(|it| format!(": {it}")).unwrap_or_default()))
}

pub(super) fn create_topic(component: Component, metadata: &Metadata, validate_only: bool) -> Call {
    let configs = RegistryConfig::TOPIC_CONFIGS.map(|(name, value)| CreatableTopicConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..Default::default()
    });

    // Use no more replicas than there are brokers. The controller adds the missing replicas as brokers join.
    let brokers = i16::try_from(metadata.active_brokers).unwrap_or(i16::MAX);
    let topics = vec![CreatableTopic {
        name: metadata.name.clone(),
        num_partitions: 1,
        replication_factor: brokers.clamp(1, RegistryConfig::REPLICATION_FACTOR),
        configs: configs.into(),
        ..Default::default()
    }];

    let request = CreateTopicsRequest { topics, timeout_ms: BROKER_TIMEOUT_MS, validate_only, ..Default::default() };
    Call { component, to: None, body: request.into() }
}

/// Returns the error code, and a message that describes it.
pub(super) fn created_topic(reply: Reply) -> Result<(ErrorCode, String), String> {
    let ResponseBody::CreateTopics(response) = reply? else { return Err(UNEXPECTED.into()) };
    let result = response.topics.into_iter().next().ok_or(UNEXPECTED)?;
    let code = ErrorCode::from_wire(result.error_code);
    Ok((code, format!("the controller responded with {code}: {}", result.error_message.unwrap_or_default())))
}

/// Lists the groups that have members.
pub(super) fn list_groups(coordinator: NodeId) -> Call {
    let states_filter = ["PreparingRebalance", "CompletingRebalance", "Stable"].map(str::to_owned).into();
    let body = ListGroupsRequest { states_filter, ..Default::default() }.into();
    Call { component: Component::Writer, to: Some(coordinator), body }
}

/// Returns the id of a listed group that belongs to another registry.
pub(super) fn registry_group(reply: Reply) -> Result<Option<String>, String> {
    let ResponseBody::ListGroups(response) = reply? else { return Err(UNEXPECTED.into()) };
    let code = ErrorCode::from_wire(response.error_code);
    if code != ErrorCode::None {
        return Err(format!("ListGroups failed with {code}"));
    }
    Ok(response.groups.into_iter().find(|it| it.protocol_type == REGISTRY_PROTOCOL_TYPE).map(|it| it.group_id))
}
