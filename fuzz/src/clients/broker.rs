//! A stateless mock broker that responds to each request with success. It leads both partitions of the topic [`TOPIC`].

use bytes::Bytes;
use ottla_protocol::frame::{DecodedRequest, encode_response};
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TopicId};
use ottla_protocol::messages::*;
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, ProducerBatch, RecordHeader, with_producer};

use super::Patch;

pub(super) const TOPIC: &str = "t";
const TOPIC_ID: TopicId = TopicId::from_u128(7);
const PARTITIONS: [i32; 2] = [0, 1];
const NODE: i32 = 1;
const MEMBER: &str = "m";
/// Version 0 of a classic group's assignment, with both partitions.
const ASSIGNMENT: &[u8] = b"\0\0\0\0\0\x01\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\x01\xff\xff\xff\xff";

/// Builds a struct from the given fields, with default values for the rest.
macro_rules! new {
    ($($name:ident)::+ { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        $($name)::+ { $($field $(: $value)?,)* ..Default::default() }
    };
}

pub(super) struct Broker {
    /// Whether the broker predates topic ids and `transaction.version=2`.
    is_old: bool,
    codec: Compression,
}

impl Broker {
    pub(super) fn new(selector: u8) -> Self {
        let codecs = [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
        Self { is_old: selector % 2 == 1, codec: codecs[usize::from(selector / 2) % codecs.len()] }
    }

    /// Returns the response frame without its length prefix, or `None` if the broker does not serve the request.
    pub(super) fn respond(&self, request: &DecodedRequest, batch_patch: Option<Patch<'_>>) -> Option<Vec<u8>> {
        let version = request.header.version;
        let body: ResponseBody = match &request.body {
            RequestBody::ApiVersions(_) => self.api_versions().into(),
            RequestBody::Metadata(_) => metadata().into(),
            RequestBody::FindCoordinator(_) => find_coordinator(version).into(),
            RequestBody::InitProducerId(_) => new!(InitProducerIdResponse { producer_id: 1 }).into(),
            RequestBody::Produce(_) => produce().into(),
            RequestBody::AddPartitionsToTxn(_) => AddPartitionsToTxnResponse::default().into(),
            RequestBody::AddOffsetsToTxn(_) => AddOffsetsToTxnResponse::default().into(),
            RequestBody::TxnOffsetCommit(_) => TxnOffsetCommitResponse::default().into(),
            RequestBody::EndTxn(_) => new!(EndTxnResponse { producer_id: 1, producer_epoch: 1 }).into(),
            RequestBody::JoinGroup(request) => join_group(request)?.into(),
            RequestBody::SyncGroup(_) => new!(SyncGroupResponse { assignment: Bytes::from_static(ASSIGNMENT) }).into(),
            RequestBody::Heartbeat(_) => HeartbeatResponse::default().into(),
            RequestBody::ConsumerGroupHeartbeat(request) => consumer_group_heartbeat(request).into(),
            RequestBody::OffsetFetch(_) => offset_fetch().into(),
            RequestBody::OffsetCommit(_) => offset_commit().into(),
            RequestBody::ListOffsets(_) => list_offsets().into(),
            RequestBody::OffsetForLeaderEpoch(_) => offset_for_leader_epoch().into(),
            RequestBody::Fetch(request) => self.fetch(request, batch_patch).into(),
            _ => return None,
        };
        Some(encode_response(request.header.correlation_id, version, &body).ok()?.to_bytes()[4..].to_vec())
    }

    fn api_versions(&self) -> ApiVersionsResponse {
        use api_versions_response::{ApiVersion, FinalizedFeatureKey};
        let max_version = if self.is_old { 9 } else { i16::MAX };
        let api_keys = (0..=28).chain([68]).map(|api_key| new!(ApiVersion { api_key, max_version })).collect();
        let max_version_level = if self.is_old { 0 } else { 2 };
        let finalized_features =
            vec![new!(FinalizedFeatureKey { name: "transaction.version".into(), max_version_level })];
        new!(ApiVersionsResponse { api_keys, finalized_features })
    }

    fn fetch(&self, request: &FetchRequest, patch: Option<Patch<'_>>) -> FetchResponse {
        use fetch_response::{AbortedTransaction, FetchableTopicResponse, PartitionData};
        let partitions = request.topics.iter().flat_map(|topic| &topic.partitions).map(|it| {
            new!(PartitionData {
                partition_index: it.partition,
                high_watermark: i64::MAX,
                last_stable_offset: i64::MAX,
                aborted_transactions: Some(vec![new!(AbortedTransaction { producer_id: 2 })]),
                records: Some(self.batch(it.fetch_offset, patch).into()),
            })
        });
        let topic =
            new!(FetchableTopicResponse { topic: TOPIC.into(), topic_id: TOPIC_ID, partitions: partitions.collect() });
        new!(FetchResponse { responses: vec![topic] })
    }

    fn batch(&self, base_offset: i64, patch: Option<Patch<'_>>) -> Bytes {
        let producer = ProducerBatch {
            id: ProducerId::new(3),
            epoch: ProducerEpoch::new(0),
            base_sequence: Some(Sequence::new(0)),
        };
        let builder = BatchBuilder::new().base_offset(Offset::new(base_offset)).compression(self.codec, None);
        let mut builder = builder.producer(Some(producer)).transactional(true);
        let headers = [RecordHeader { key: b"h", value: None }];
        for value in [Some(&b"value"[..]), None] {
            builder.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(b"key"), value, headers: &headers });
        }
        let mut batch = builder.build().to_vec();
        patch.into_iter().for_each(|patch| patch.apply(&mut batch));
        // Call `with_producer` because it recomputes the checksum of the patched batch.
        with_producer(&batch, producer).unwrap_or_else(|_| batch.into())
    }
}

fn metadata() -> MetadataResponse {
    use metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
    let partition =
        |partition_index| new!(MetadataResponsePartition { partition_index, leader_id: NODE, leader_epoch: 0 });
    let partitions = PARTITIONS.map(partition).into();
    new!(MetadataResponse {
        brokers: vec![new!(MetadataResponseBroker { node_id: NODE, host: "b".into(), port: 9092 })],
        topics: vec![new!(MetadataResponseTopic { name: Some(TOPIC.into()), topic_id: TOPIC_ID, partitions })],
    })
}

fn find_coordinator(version: i16) -> FindCoordinatorResponse {
    let node_id = NODE;
    let host = "b".into();
    let port = 9092;
    if version < 4 {
        return new!(FindCoordinatorResponse { node_id, host, port });
    }
    new!(FindCoordinatorResponse {
        coordinators: vec![new!(find_coordinator_response::Coordinator { node_id, host, port })]
    })
}

fn produce() -> ProduceResponse {
    use produce_response::{PartitionProduceResponse, TopicProduceResponse};
    let partition_responses = PARTITIONS.map(|index| new!(PartitionProduceResponse { index })).into();
    let topic = new!(TopicProduceResponse { name: TOPIC.into(), topic_id: TOPIC_ID, partition_responses });
    new!(ProduceResponse { responses: vec![topic] })
}

/// Makes the member the leader, so that it decodes subscriptions and runs its assignor.
fn join_group(request: &JoinGroupRequest) -> Option<JoinGroupResponse> {
    use join_group_response::JoinGroupResponseMember;
    let protocol = request.protocols.first()?;
    let member = |id: &str| new!(JoinGroupResponseMember { member_id: id.into(), metadata: protocol.metadata.clone() });
    Some(new!(JoinGroupResponse {
        generation_id: 1,
        protocol_name: Some(protocol.name.clone()),
        leader: MEMBER.into(),
        member_id: MEMBER.into(),
        members: vec![member(MEMBER), member("other")],
    }))
}

fn consumer_group_heartbeat(request: &ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
    use consumer_group_heartbeat_response::{Assignment, TopicPartitions};
    let topic_partitions = vec![new!(TopicPartitions { topic_id: TOPIC_ID, partitions: PARTITIONS.into() })];
    new!(ConsumerGroupHeartbeatResponse {
        member_id: Some(request.member_id.clone()),
        member_epoch: 1,
        heartbeat_interval_ms: 20,
        assignment: Some(new!(Assignment { topic_partitions })),
    })
}

/// Partition 0 has a committed offset, and partition 1 has none.
fn offset_fetch() -> OffsetFetchResponse {
    use offset_fetch_response::{OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics};
    let partition = |(partition_index, committed_offset, committed_leader_epoch)| {
        new!(OffsetFetchResponsePartitions { partition_index, committed_offset, committed_leader_epoch })
    };
    let partitions = [(0, 5, 0), (1, -1, -1)].map(partition).into();
    let topics = vec![new!(OffsetFetchResponseTopics { name: TOPIC.into(), topic_id: TOPIC_ID, partitions })];
    new!(OffsetFetchResponse { groups: vec![new!(OffsetFetchResponseGroup { group_id: "g".into(), topics })] })
}

fn offset_commit() -> OffsetCommitResponse {
    use offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
    let partitions = PARTITIONS.map(|partition_index| new!(OffsetCommitResponsePartition { partition_index })).into();
    let topic = new!(OffsetCommitResponseTopic { name: TOPIC.into(), topic_id: TOPIC_ID, partitions });
    new!(OffsetCommitResponse { topics: vec![topic] })
}

fn list_offsets() -> ListOffsetsResponse {
    use list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
    let partition = |partition_index| new!(ListOffsetsPartitionResponse { partition_index, offset: 0 });
    let topic = new!(ListOffsetsTopicResponse { name: TOPIC.into(), partitions: PARTITIONS.map(partition).into() });
    new!(ListOffsetsResponse { topics: vec![topic] })
}

fn offset_for_leader_epoch() -> OffsetForLeaderEpochResponse {
    use offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
    let partitions = PARTITIONS.map(|partition| new!(EpochEndOffset { partition, leader_epoch: 0, end_offset: 1000 }));
    let topic = new!(OffsetForLeaderTopicResult { topic: TOPIC.into(), partitions: partitions.into() });
    new!(OffsetForLeaderEpochResponse { topics: vec![topic] })
}
