//! Tests that the node defers large Metadata responses to the driver.

use alloc::vec;
use alloc::vec::Vec;

use ottla_access::Principal;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{AbortTransactionRecord, BeginTransactionRecord, MetadataRecord, MetadataRequest};

use super::driver::TestNode;
use crate::api::ENTRIES_PER_STEP;
use crate::config::STANDARD_AUTHORIZER;
use crate::metadata::MetadataCause;
use crate::quorum::raft::batches::{Batch, Content, Entry};

const WIDE: usize = ENTRIES_PER_STEP + 1;

/// Requests one topic, or all. Returns the error code and the partition count of each topic in the response.
fn describe(m: &mut TestNode, name: Option<&str>) -> Vec<(i16, usize)> {
    let topics = name.map(|name| vec![MetadataRequestTopic { name: Some(name.into()), ..Default::default() }]);
    m.call(12, MetadataRequest { topics, ..Default::default() })
        .topics
        .iter()
        .map(|topic| (topic.error_code, topic.partitions.len()))
        .collect()
}

#[test]
fn large_metadata_responses_are_built_outside_the_step_and_respect_acls() {
    let mut m = TestNode::with(&[("authorizer.class.name", STANDARD_AUTHORIZER), ("super.users", "User:ANONYMOUS")]);
    m.create_topic("narrow", 2, &[]);
    assert_eq!((describe(&mut m, None), m.deferred_responses), (vec![(0, 2)], 0));
    m.create_topic("wide", i32::try_from(WIDE).unwrap(), &[]);
    assert_eq!((describe(&mut m, Some("narrow")), m.deferred_responses), (vec![(0, 2)], 0));
    assert_eq!((describe(&mut m, Some("wide")), m.deferred_responses), (vec![(0, WIDE)], 1));
    assert_eq!((describe(&mut m, None), m.deferred_responses), (vec![(0, 2), (0, WIDE)], 2));

    m.principal = Principal::user("ann");
    assert_eq!((describe(&mut m, None), m.deferred_responses), (vec![], 3));
    assert_eq!(describe(&mut m, Some("wide")), [(ErrorCode::TopicAuthorizationFailed.code(), 0)]);
}

#[test]
fn snapshot_waits_for_the_end_of_a_metadata_transaction() {
    let mut m = TestNode::with(&[("metadata.log.max.snapshot.interval.ms", "1000")]);
    m.create_topic("orders", 1, &[]);
    // Only an Apache Kafka controller begins transactions, so apply the records directly instead of through the log.
    let mut takes_snapshot_after = |record: MetadataRecord| {
        let end_offset = m.node.image().end_offset;
        let epoch = m.node.image().epoch;
        let offset = Offset::new(end_offset.get() - 1);
        let entries = vec![Entry { offset, timestamp: m.now().wall, content: Content::Record(record) }];
        let batch = Batch { base_offset: offset, end_offset, epoch, size_bytes: 1, entries };
        m.node.metadata.apply(batch, &MetadataCause::Node).unwrap();
        m.snapshots = 0;
        m.advance(120_000);
        m.snapshots > 0
    };
    assert!(!takes_snapshot_after(BeginTransactionRecord::default().into()));
    assert!(takes_snapshot_after(AbortTransactionRecord::default().into()));
}
