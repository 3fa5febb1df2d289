//! The requests of the workloads. They concern one topic, and one member of one group.

use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, Timestamp, Uuid};
use ottla_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, CreateTopicsRequest, FetchRequest, FindCoordinatorRequest, OffsetCommitRequest,
    ProduceRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, Records};

use crate::cluster::START_MS;

const TOPIC: &str = "bench";
const GROUP: &str = "bench";
const MEMBER: &str = "member";
const TIMEOUT_MS: i32 = 30_000;

/// The first of the `replicas` nodes becomes the leader of all partitions.
pub(crate) fn create_topic(partitions: i32, replicas: usize) -> CreateTopicsRequest {
    let broker_ids: Vec<i32> = (0..).take(replicas).collect();
    let assignment = |partition_index| CreatableReplicaAssignment {
        partition_index,
        broker_ids: broker_ids.clone(),
        ..Default::default()
    };
    let topic = CreatableTopic {
        name: TOPIC.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..partitions).map(assignment).collect(),
        ..Default::default()
    };
    CreateTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
}

/// Writes one record of 100 bytes to each partition as Java's producer does by default: idempotently, and with
/// `acks=all`.
pub(crate) fn produce(topic_id: Uuid, partitions: i32, sequence: i32) -> ProduceRequest {
    let base_sequence = Some(Sequence::new(sequence));
    let producer = ProducerBatch { id: ProducerId::new(0), epoch: ProducerEpoch::new(0), base_sequence };
    let mut batch = BatchBuilder::new().producer(Some(producer));
    batch.push(&NewRecord { timestamp: Timestamp::new(START_MS), key: None, value: Some(&[7; 100]), headers: &[] });

    let records = Records::Memory(batch.build());
    let partition = |index| PartitionProduceData { index, records: Some(records.clone()), ..Default::default() };
    let partition_data = (0..partitions).map(partition).collect();
    let topic = TopicProduceData { topic_id, partition_data, ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data: vec![topic], ..Default::default() }
}

/// Fetches in a session that has read one record with each of its earlier requests.
pub(crate) fn fetch(topic_id: Uuid, session_id: i32, offset: i32) -> FetchRequest {
    let partition = FetchPartition { fetch_offset: offset.into(), partition_max_bytes: 1 << 20, ..Default::default() };
    let topics = vec![FetchTopic { topic_id, partitions: vec![partition], ..Default::default() }];
    FetchRequest { max_wait_ms: 500, min_bytes: 1, session_id, session_epoch: offset, topics, ..Default::default() }
}

pub(crate) fn find_coordinator() -> FindCoordinatorRequest {
    FindCoordinatorRequest { coordinator_keys: vec![GROUP.to_owned()], ..Default::default() }
}

/// Joins the group with the consumer protocol (KIP-848).
pub(crate) fn join() -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        rebalance_timeout_ms: TIMEOUT_MS,
        subscribed_topic_names: Some(vec![TOPIC.to_owned()]),
        topic_partitions: Some(Vec::new()),
        ..heartbeat(0)
    }
}

pub(crate) fn heartbeat(member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    let group_id = GROUP.to_owned();
    let member_id = MEMBER.to_owned();
    ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
}

pub(crate) fn commit(topic_id: Uuid, member_epoch: i32, offset: i32) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition { committed_offset: offset.into(), ..Default::default() };
    OffsetCommitRequest {
        group_id: GROUP.to_owned(),
        member_id: MEMBER.to_owned(),
        generation_id_or_member_epoch: member_epoch,
        topics: vec![OffsetCommitRequestTopic { topic_id, partitions: vec![partition], ..Default::default() }],
        ..Default::default()
    }
}
