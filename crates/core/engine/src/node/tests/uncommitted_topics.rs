//! The topics that a group consumes without having an offset in them.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_extension::tags::LIST_UNCOMMITTED_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::OffsetFetchRequest;
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopic};

use super::driver::TestNode;
use super::groups::{self, code_of, commit_of};
use crate::interface::input::{ConnectionId, Input};

const GROUP: &str = "readers";
const NONE: [&str; 0] = [];

fn test_node() -> TestNode {
    let mut m = groups::test_node();
    m.create_topic("refunds", 1, &[]);
    m
}

/// Fetches the offsets of the first partition of each topic.
pub(super) fn look_up(m: &mut TestNode, connection: u64, topics: &[&str], require_stable: bool) {
    let topic = |name: &&str| OffsetFetchRequestTopic {
        name: (*name).into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let topics = Some(topics.iter().map(topic).collect());
    let request = OffsetFetchRequest { group_id: GROUP.into(), topics, require_stable, ..Default::default() };

    let id = m.send_on(ConnectionId(connection), 7, request);
    m.run();
    m.response(id);
}

fn commit(m: &mut TestNode, connection: u64, topic: &str, partition: i32) {
    let mut request = commit_of(GROUP, 1);
    request.topics[0].name = topic.into();
    request.topics[0].partitions[0].partition_index = partition;

    let id = m.send_on(ConnectionId(connection), 8, request);
    m.run();
    assert_eq!(code_of(&m.response(id)), ErrorCode::None);
}

fn all_offsets() -> OffsetFetchRequest {
    let group = OffsetFetchRequestGroup { group_id: GROUP.into(), topics: None, ..Default::default() };
    OffsetFetchRequest { groups: vec![group], ..Default::default() }
}

/// Returns the topics that the lag collector is told about, in addition to those with offsets.
pub(super) fn uncommitted(m: &mut TestNode) -> Vec<String> {
    let mut request = all_offsets();
    LIST_UNCOMMITTED_TAG.mark(&mut request.unknown_tagged_fields);

    let topics = m.call(8, request).groups.remove(0).topics;
    topics.into_iter().filter(|topic| topic.partitions.is_empty()).map(|topic| topic.name).collect()
}

#[test]
fn a_topic_is_uncommitted_from_the_consumers_first_commit_until_one_in_that_topic() {
    let mut m = test_node();
    look_up(&mut m, 2, &["orders", "refunds", "absent"], false);
    commit(&mut m, 2, "orders", 0);
    assert_eq!(uncommitted(&mut m), ["refunds"]);
    assert_eq!(m.call(8, all_offsets()).groups[0].topics.len(), 1, "other clients see no difference");

    m.create_topic("absent", 1, &[]);
    commit(&mut m, 2, "refunds", 0);
    assert_eq!(uncommitted(&mut m), ["absent"]);
}

#[test]
fn the_lookups_of_a_client_that_does_not_commit_add_no_topic() {
    let mut m = test_node();
    look_up(&mut m, 2, &["orders"], false);
    look_up(&mut m, 3, &["orders", "refunds"], true);
    commit(&mut m, 2, "orders", 0);
    assert_eq!(uncommitted(&mut m), NONE);

    m.step(Input::ConnectionClosed(ConnectionId(3)));
    commit(&mut m, 3, "orders", 0);
    assert_eq!(uncommitted(&mut m), NONE);
}

#[test]
fn a_topic_outlasts_the_coordinator_but_not_a_consumer_that_starts_without_it() {
    let mut m = test_node();
    look_up(&mut m, 2, &["orders", "refunds"], false);
    commit(&mut m, 2, "orders", 0);

    for _ in 0..2 {
        m.restart();
        commit(&mut m, 3, "orders", 0);
        assert_eq!(uncommitted(&mut m), ["refunds"]);
    }

    look_up(&mut m, 4, &["orders"], false);
    commit(&mut m, 4, "orders", 0);
    assert_eq!(uncommitted(&mut m), NONE);
}

#[test]
fn a_topic_is_stored_with_one_offset_of_its_consumer() {
    let mut m = test_node();
    look_up(&mut m, 2, &["orders", "refunds"], false);
    commit(&mut m, 2, "orders", 0);
    commit(&mut m, 2, "orders", 1);

    look_up(&mut m, 3, &["orders"], false);
    commit(&mut m, 3, "orders", 0);
    assert_eq!(uncommitted(&mut m), NONE);

    commit(&mut m, 2, "orders", 1);
    assert_eq!(uncommitted(&mut m), ["refunds"]);
}
