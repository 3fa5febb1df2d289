//! Which groups a coordinator monitors when it has more empty groups than its limit.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use bytes::Bytes;
use ottla_extension::tags::MONITORED_GROUPS_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{FindCoordinatorRequest, ListGroupsRequest};

use super::driver::TestNode;
use super::groups::{code_of, commit_of, delete, deleted, stable_single_member};

fn test_node(max_empty: &str) -> TestNode {
    let mut m = TestNode::with(&[
        ("offsets.topic.num.partitions", "3"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("ottla.group.lag.max.empty.groups", max_empty),
    ]);
    m.create_topic("orders", 2, &[]);
    m.call(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

fn commit(m: &mut TestNode, group: &str, topic: &str) {
    m.advance(1);
    let mut request = commit_of(group, 0);
    request.topics[0].name = topic.into();
    assert_eq!(code_of(&m.request(8, request)), ErrorCode::None);
}

#[track_caller]
fn assert_monitors(m: &mut TestNode, expected: &[&str], unmonitored: u64) {
    assert_lists(m, &[], expected, unmonitored);
}

#[track_caller]
fn assert_lists(m: &mut TestNode, max_empty: &[u8], expected: &[&str], unmonitored: u64) {
    let mut request = ListGroupsRequest::default();
    request.unknown_tagged_fields.push(MONITORED_GROUPS_TAG.number, Bytes::copy_from_slice(max_empty));
    let response = m.call(5, request);
    let mut ids: Vec<String> = response.groups.into_iter().map(|group| group.group_id).collect();
    ids.sort();
    assert_eq!(ids, expected);
    assert_eq!(response.unknown_tagged_fields.iter().next().unwrap().1[..], unmonitored.to_be_bytes());
}

#[test]
fn abandoned_groups_do_not_displace_those_with_another_topic_or_kind_of_id() {
    let mut m = test_node("4");
    m.create_topic("refunds", 1, &[]);
    for number in 100..120 {
        commit(&mut m, &format!("app-{number}"), if number == 105 { "refunds" } else { "orders" });
        if number == 110 {
            commit(&mut m, "billing", "orders");
        }
    }
    let expected = ["app-100", "app-105", "app-119", "billing"];
    assert_monitors(&mut m, &expected, 17);
    // A request can lower the limit, but not raise it.
    assert_lists(&mut m, &3_u32.to_be_bytes(), &expected[1..], 18);
    assert_lists(&mut m, &5_u32.to_be_bytes(), &expected, 17);
    m.restart();
    assert_monitors(&mut m, &expected, 17);
    assert_eq!(m.call(5, ListGroupsRequest::default()).groups.len(), 21);
}

#[test]
fn selection_follows_commits_members_and_deletions() {
    let mut m = test_node("1");
    for group in ["readers", "app-1", "app-2", "app-1"] {
        commit(&mut m, group, "orders");
    }
    assert_monitors(&mut m, &["app-1"], 2);
    stable_single_member(&mut m);
    assert_monitors(&mut m, &["app-1", "readers"], 1);
    for (state, count) in [("stable", 1), ("empty", 2)] {
        let request = ListGroupsRequest { states_filter: vec![state.into()], ..Default::default() };
        assert_eq!(m.call(5, request).groups.len(), count, "{state}");
    }
    // The member's session expires.
    m.advance(11_000);
    assert_monitors(&mut m, &["readers"], 2);
    let request = delete(&mut m, &["readers", "app-1"]);
    assert_eq!(deleted(&mut m, request), [ErrorCode::None; 2]);
    assert_monitors(&mut m, &["app-2"], 0);
}

#[test]
fn a_cohort_far_above_the_limit_is_only_sampled() {
    let mut m = test_node("25");
    commit(&mut m, "billing", "orders");
    for number in 100..350 {
        commit(&mut m, &format!("app-{number}"), "orders");
    }
    assert_eq!(m.node.monitored_groups().into_ids().len(), 25);
    commit(&mut m, "app-350", "orders");
    let sample = Vec::from_iter((100..110).chain(341..=350).map(|number| format!("app-{number}")));
    assert_monitors(&mut m, &Vec::from_iter(sample.iter().map(String::as_str).chain(["billing"])), 231);
}
