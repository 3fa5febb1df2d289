//! Partitions and groups with state that only Apache Kafka writes.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::{ConfigRecord, FindCoordinatorRequest, StreamsGroupMetadataKey};

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, batch};
use super::groups::{code, code_of, commit_of, committed, delete, deleted, join_of, joined};
use super::{produce, produced};
use crate::metadata::{MetadataCause, OFFSETS_TOPIC};
use crate::raft::batches::{Batch, Content, Entry};

const DAY_MS: u64 = 86_400_000;

#[test]
fn replica_goes_offline_when_its_topic_becomes_tiered() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let (resource_name, name, value) = ("orders".into(), "remote.storage.enable".into(), Some("true".into()));
    let record = ConfigRecord { resource_type: 2, resource_name, name, value, ..Default::default() };
    let entry = Entry { offset: Offset::ZERO, timestamp: Timestamp::new(0), content: Content::Record(record.into()) };
    let (end_offset, epoch) = (m.node.image().end_offset, m.node.image().epoch);
    let from_kafka = Batch { base_offset: Offset::ZERO, end_offset, epoch, size_bytes: 1, entries: vec![entry] };
    m.node.metadata.apply(from_kafka, &MetadataCause::Node).unwrap();
    // The next commit passes the change on to the broker.
    m.create_topic("other", 1, &[]);
    assert!(m.take_events().contains(&"part.offline"));
    let response = m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    assert_eq!(code(produced(response)[0].error_code), ErrorCode::KafkaStorageError);
}

#[test]
fn streams_groups_keep_their_ids_and_offsets() {
    let records = |exists: bool| {
        let streams = StreamsGroupMetadataKey { group_id: "readers".into(), ..Default::default() };
        [GroupRecord::StreamsGroupMetadata(streams, exists.then(Default::default))]
    };
    let restart_with = |m: &mut TestNode, record: GroupRecord| {
        let (key, value) = record.to_key_value().unwrap();
        m.plant_record(OFFSETS_TOPIC, &key, value.as_deref());
        m.restart();
    };
    for (record, tombstone) in records(true).into_iter().zip(records(false)) {
        let mut m = TestNode::with(&[("offsets.topic.num.partitions", "1"), ("offsets.retention.minutes", "60")]);
        m.create_topic("orders", 1, &[]);
        m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
        assert_eq!(code_of(&m.request(8, commit_of("readers", 3))), ErrorCode::None);
        // The topology of a streams group, which Ottla does not decode.
        m.plant_record(OFFSETS_TOPIC, b"\0\x17\0\x07readers", Some(b"anything"));
        restart_with(&mut m, record);
        let end = m.log(OFFSETS_TOPIC, 0).end();

        assert_eq!(code(joined(m.request(3, join_of(""))).error_code), ErrorCode::InconsistentGroupProtocol);
        let response = m.call(1, join_heartbeat_request("a"));
        assert_eq!(code(response.error_code), ErrorCode::GroupIdNotFound);
        let id = delete(&mut m, &["readers"]);
        assert_eq!(deleted(&mut m, id), [ErrorCode::NonEmptyGroup]);
        m.advance(DAY_MS);
        assert_eq!((committed(&mut m, "readers"), m.log(OFFSETS_TOPIC, 0).end()), (Ok(3), end));

        restart_with(&mut m, tombstone);
        m.advance(2 * DAY_MS);
        assert_eq!(committed(&mut m, "readers"), Ok(-1), "the offsets expire once Kafka has deleted the group");
    }
}
