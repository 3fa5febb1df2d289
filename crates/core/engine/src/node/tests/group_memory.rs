//! The limit on memory for member metadata, across all groups.

use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, FindCoordinatorRequest, JoinGroupRequest, JoinGroupResponse, OffsetCommitRequest,
    SyncGroupRequest,
};

use super::consumer_groups::join_heartbeat_request;
use super::driver::TestNode;
use super::groups::{code_of, commit_of, heartbeat, join_of, joined, stable_single_member, sync_of};

/// 1 MiB for the members, and some for the partitions.
const MAX_BYTES: usize = 1100 * 1024;
const KIB: usize = 1024;

fn test_node() -> TestNode {
    let max_bytes = format!("{MAX_BYTES}");
    let mut m = TestNode::with(&[
        ("offsets.topic.num.partitions", "3"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("ottla.state.memory.max.bytes", &max_bytes),
    ]);
    m.create_topic("orders", 2, &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

/// Joins the group `hog-{group}` as its only member. The member is static and has `bytes` of metadata.
fn join(m: &mut TestNode, group: usize, bytes: usize) -> JoinGroupResponse {
    let protocol =
        JoinGroupRequestProtocol { name: "range".into(), metadata: vec![0; bytes].into(), ..Default::default() };
    let join = JoinGroupRequest {
        group_id: format!("hog-{group}"),
        group_instance_id: Some("hog".into()),
        protocols: vec![protocol],
        ..join_of("")
    };
    joined(m.request(6, join))
}

fn memory_events(m: &mut TestNode) -> Vec<&'static str> {
    let events = core::mem::take(&mut m.events);
    events
        .iter()
        .map(|event| event.kind.name())
        .filter(|name| ["memory.full", "memory.available"].contains(name))
        .collect()
}

#[test]
fn memory_limit_rejects_new_members_and_keeps_existing_groups() {
    let mut m = test_node();
    let (member_id, generation) = stable_single_member(&mut m);
    let not_available = ErrorCode::CoordinatorNotAvailable.code();
    let responses: Vec<_> = (0..20).map(|group| join(&mut m, group, 100 * KIB).error_code).collect();
    assert_eq!(responses, [vec![0; 7], vec![not_available; 13]].concat(), "new members fill only 3/4 of the limit");
    assert_eq!(memory_events(&mut m), ["memory.full"], "reported once");

    let mut send_heartbeat = |group: &str, topics| {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            subscribed_topic_names: Some(topics),
            ..join_heartbeat_request("member")
        };
        m.call(1, request)
    };
    assert_eq!(send_heartbeat("small", vec!["orders".into()]).error_code, 0, "a member that fits is accepted");
    let rejected = send_heartbeat("large", vec!["t".repeat(30_000); 3]);
    assert_eq!(rejected.error_code, not_available);
    assert!(rejected.error_message.unwrap().contains("ottla.state.memory.max.bytes"));

    // Existing members keep working, and may grow their metadata up to the full limit.
    assert_eq!(heartbeat(&mut m, &member_id, generation), ErrorCode::None);
    assert_eq!(join(&mut m, 0, 300 * KIB).error_code, 0);
    assert_eq!(join(&mut m, 1, 300 * KIB).error_code, not_available);
    assert_eq!(join(&mut m, 1, 100 * KIB).error_code, 0);

    // The members of the `hog-*` groups never send SyncGroup, so they are removed.
    m.advance(20_000);
    assert_eq!(join(&mut m, 20, 100 * KIB).error_code, 0);
    assert_eq!(memory_events(&mut m), ["memory.available"]);
}

/// Assignments and later subscription changes count towards the limit, like the metadata sent on joining.
#[test]
fn memory_limit_applies_to_assignments_and_subscription_updates() {
    let mut m = test_node();
    let (member_id, generation) = stable_single_member(&mut m);
    let rejoin = m.send(6, join_of(&member_id));
    assert_eq!(joined(m.response(rejoin)).generation_id, generation + 1);
    let mut sync = |bytes: usize| {
        let assignment = vec![0; bytes].into();
        let share = SyncGroupRequestAssignment { member_id: member_id.clone(), assignment, ..Default::default() };
        let request = SyncGroupRequest { assignments: vec![share], ..sync_of(&member_id, generation + 1) };
        m.call(4, request).error_code
    };
    assert_eq!(sync(MAX_BYTES), ErrorCode::CoordinatorNotAvailable.code());
    assert_eq!(sync(300 * KIB), 0);

    let mut send_heartbeat = |member: &str, member_epoch, names: usize| {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "modern".into(),
            member_epoch,
            subscribed_topic_names: Some((0..names).map(|n| format!("{n}{}", "t".repeat(30 * KIB))).collect()),
            ..join_heartbeat_request(member)
        };
        let response = m.call(1, request);
        (response.error_code, response.member_epoch)
    };
    let members = ["a", "b", "c"].map(|member| (member, send_heartbeat(member, 0, 1).1));
    let responses = members.map(|(member, epoch)| send_heartbeat(member, epoch, 10).0);
    assert_eq!(responses, [0, 0, ErrorCode::CoordinatorNotAvailable.code()]);
    assert_eq!(send_heartbeat("a", members[0].1, 10).0, 0, "an unchanged subscription needs no more memory");
}

/// An empty group that is kept only for its committed offsets does not count towards the limit.
#[test]
fn empty_groups_release_their_memory() {
    let mut m = test_node();
    let (member_id, generation_id) = stable_single_member(&mut m);
    let held_bytes = |m: &TestNode| m.node.groups()[0].held_bytes;
    assert!(held_bytes(&m) > 0);
    let commit =
        OffsetCommitRequest { member_id, generation_id_or_member_epoch: generation_id, ..commit_of("readers", 1) };
    assert_eq!(code_of(&m.request(8, commit)), ErrorCode::None);
    m.advance(60_000);
    assert_eq!((m.node.groups()[0].members, held_bytes(&m)), (0, 0));
    m.restart();
    assert_eq!(held_bytes(&m), 0);
}
