//! Where a group starts in the partitions that a topic has gained (ADR 0052).

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_protocol::messages::{CreatePartitionsRequest, LeaveGroupRequest, OffsetCommitRequest, OffsetFetchRequest};

use super::driver::TestNode;
use super::groups::{code_of, commit, commit_of, stable_single_member, test_node, test_node_with};

const NONE: i64 = -1;

/// `orders` starts with two partitions.
fn grow(m: &mut TestNode, count: i32) {
    let topics = vec![CreatePartitionsTopic { name: "orders".into(), count, assignments: None, ..Default::default() }];
    let response = m.call(3, CreatePartitionsRequest { topics, timeout_ms: 1000, ..Default::default() });
    assert_eq!(response.results[0].error_code, 0);
}

/// Returns the partitions and offsets of `readers`. Without `requested`, those that a list of all offsets has.
fn fetch(m: &mut TestNode, requested: Option<Vec<i32>>) -> Vec<(i32, i64)> {
    let topic = |partition_indexes| {
        vec![OffsetFetchRequestTopics { name: "orders".into(), partition_indexes, ..Default::default() }]
    };
    let group =
        OffsetFetchRequestGroup { group_id: "readers".into(), topics: requested.map(topic), ..Default::default() };

    let response = m.call(8, OffsetFetchRequest { groups: vec![group], ..Default::default() });
    assert_eq!(response.groups[0].error_code, 0);
    let partitions = response.groups[0].topics.iter().flat_map(|topic| &topic.partitions);
    partitions.map(|it| (it.partition_index, it.committed_offset)).collect()
}

/// Returns where a consumer of `readers` starts in the first five partitions.
fn starts(m: &mut TestNode) -> Vec<i64> {
    fetch(m, Some((0..5).collect())).into_iter().map(|(_, offset)| offset).collect()
}

fn commit_as_member(m: &mut TestNode, (member_id, generation): &(String, i32), partition: i32) {
    let mut request = OffsetCommitRequest {
        member_id: member_id.clone(),
        generation_id_or_member_epoch: *generation,
        ..commit_of("readers", 7)
    };
    request.topics[0].partitions[0].partition_index = partition;
    assert_eq!(code_of(&m.request(8, request)), ErrorCode::None);
}

fn leave(m: &mut TestNode, member_id: &str) {
    let members = vec![MemberIdentity { member_id: member_id.into(), ..Default::default() }];
    let response = m.call(4, LeaveGroupRequest { group_id: "readers".into(), members, ..Default::default() });
    assert_eq!(response.members[0].error_code, 0);
}

#[test]
fn a_stopped_group_starts_at_the_beginning_of_new_partitions_only() {
    let mut m = test_node();
    commit(&mut m, "readers", 7);
    grow(&mut m, 4);
    assert_eq!(starts(&mut m), [7, NONE, 0, 0, NONE]);

    // Neither a later commit nor a new coordinator makes them old.
    commit(&mut m, "readers", 8);
    m.restart();
    assert_eq!(starts(&mut m), [8, NONE, 0, 0, NONE]);
}

#[test]
fn partitions_that_precede_a_group_are_not_new_to_it() {
    let mut m = test_node();
    grow(&mut m, 3);
    assert_eq!(starts(&mut m), [NONE; 5]);

    commit(&mut m, "readers", 7);
    assert_eq!(starts(&mut m), [7, NONE, NONE, NONE, NONE]);

    grow(&mut m, 4);
    commit(&mut m, "readers", 8);
    m.restart();
    assert_eq!(starts(&mut m), [8, NONE, NONE, 0, NONE]);
}

#[test]
fn a_subscription_counts_before_the_first_commit() {
    let mut m = test_node();
    grow(&mut m, 3);
    let member = stable_single_member(&mut m);
    grow(&mut m, 5);
    assert_eq!(starts(&mut m), [NONE, NONE, NONE, 0, 0]);

    commit_as_member(&mut m, &member, 3);
    leave(&mut m, &member.0);
    m.restart();
    assert_eq!(starts(&mut m), [NONE, NONE, NONE, 7, 0]);
}

#[test]
fn a_new_coordinator_finds_the_partitions_that_the_members_have_not_noticed() {
    let mut m = test_node();
    stable_single_member(&mut m);
    grow(&mut m, 4);

    m.restart();

    assert_eq!(fetch(&mut m, Some(vec![1, 2, 3])), [(1, NONE), (2, 0), (3, 0)]);
}

#[test]
fn a_member_may_know_a_partition_before_its_coordinator() {
    let mut m = test_node();
    stable_single_member(&mut m);
    assert_eq!(starts(&mut m), [NONE, NONE, 0, 0, 0]);
}

#[test]
fn new_partitions_count_toward_the_lag_unless_the_consumers_choose_their_partitions() {
    let mut m = test_node();
    commit(&mut m, "readers", 7);
    grow(&mut m, 4);
    assert_eq!(fetch(&mut m, None), [(0, 7)]);

    let member = stable_single_member(&mut m);
    commit_as_member(&mut m, &member, 3);
    leave(&mut m, &member.0);
    assert_eq!(fetch(&mut m, None), [(0, 7), (2, 0), (3, 7)]);
}

#[test]
fn a_recreated_topic_has_no_new_partitions() {
    let mut m = test_node();
    let (member_id, _) = stable_single_member(&mut m);
    grow(&mut m, 3);
    leave(&mut m, &member_id);

    m.delete_topic("orders");
    m.create_topic("orders", 1, &[]);
    grow(&mut m, 4);
    assert_eq!(starts(&mut m), [NONE; 5]);
}

#[test]
fn with_kafkas_defaults_a_new_partition_has_no_offset() {
    let mut m = test_node_with(&[("ottla.defaults", "kafka")]);
    let member = stable_single_member(&mut m);
    commit_as_member(&mut m, &member, 0);
    grow(&mut m, 4);
    assert_eq!(starts(&mut m), [7, NONE, NONE, NONE, NONE]);
}
