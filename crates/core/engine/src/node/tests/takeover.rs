//! Partitions with state that only Apache Kafka writes.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::ConfigRecord;

use super::driver::{TestNode, batch};
use super::groups::code;
use super::{produce, produced};
use crate::metadata::MetadataCause;
use crate::quorum::raft::batches::{Batch, Content, Entry};

#[test]
fn replica_goes_offline_when_its_topic_becomes_tiered() {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, &[]);
    let resource_name = "orders".into();
    let name = "remote.storage.enable".into();
    let value = Some("true".into());
    let record = ConfigRecord { resource_type: 2, resource_name, name, value, ..Default::default() };
    let entry = Entry { offset: Offset::ZERO, timestamp: Timestamp::new(0), content: Content::Record(record.into()) };
    let end_offset = m.node.image().end_offset;
    let epoch = m.node.image().epoch;
    let from_kafka = Batch { base_offset: Offset::ZERO, end_offset, epoch, size_bytes: 1, entries: vec![entry] };
    m.node.metadata.apply(from_kafka, &MetadataCause::Node).unwrap();
    // The next commit passes the change on to the broker.
    m.create_topic("other", 1, &[]);
    assert!(m.take_events().contains(&"part.offline"));
    let response = m.request(9, produce(1, "orders", vec![(0, batch(&["a"], None))]));
    assert_eq!(code(produced(response)[0].error_code), ErrorCode::KafkaStorageError);
}
