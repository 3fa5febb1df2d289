//! Group coordinator writes that time out or fail.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::offset_commit_request::OffsetCommitRequestPartition;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, FindCoordinatorRequest, JoinGroupRequest, ResponseBody};
use ottla_storage_api::log::DiskJob;

use super::driver::TestNode;
use super::groups::{
    code, code_of, commit_of, committed, delete, deleted, heartbeat, join_of, joined, stable_single_member,
};
use crate::interface::effect::Effect;

fn test_node(properties: &[(&str, &str)]) -> TestNode {
    let always = [("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")];
    let mut m = TestNode::with(&[&always, properties].concat());
    m.create_topic("orders", 2, &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: [String::from("readers")].into(), ..Default::default() });
    m
}

fn is_append(effect: &Effect) -> bool {
    matches!(effect, Effect::Disk(DiskJob::Append(_)))
}

#[test]
fn timed_out_commit_still_applies_when_written() {
    let mut m = test_node(&[("offsets.commit.timeout.ms", "700")]);
    m.hold(is_append);
    let first = m.send(8, commit_of("readers", 5));
    m.advance(400);
    let second = m.send(8, commit_of("readers", 6));
    m.advance(299);
    assert!(m.take_response(first).is_none());
    m.advance(1);
    assert_eq!(code_of(&m.response(first)), ErrorCode::CoordinatorNotAvailable);
    m.advance(399);
    assert!(m.take_response(second).is_none(), "the second commit has a later deadline");
    m.advance(1);
    assert_eq!(code_of(&m.response(second)), ErrorCode::CoordinatorNotAvailable);
    // A commit that arrives after all earlier waiters have timed out gets its own timeout.
    let third = m.send(8, commit_of("readers", 7));
    m.advance(700);
    assert_eq!(code_of(&m.response(third)), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(committed(&mut m, "readers"), Ok(-1));
    m.release();
    assert_eq!(committed(&mut m, "readers"), Ok(7));
    assert_eq!(code_of(&m.request(8, commit_of("readers", 8))), ErrorCode::None);
    m.restart();
    assert_eq!(committed(&mut m, "readers"), Ok(8));
}

#[test]
fn timed_out_group_deletion_still_applies() {
    let mut m = test_node(&[]);
    assert_eq!(code_of(&m.request(8, commit_of("readers", 5))), ErrorCode::None);
    m.hold(is_append);
    let deletion = delete(&mut m, &["readers"]);
    m.advance(5_000);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::CoordinatorNotAvailable]);
    m.release();
    let again = delete(&mut m, &["readers"]);
    assert_eq!(deleted(&mut m, again), [ErrorCode::GroupIdNotFound]);
}

#[test]
fn assignment_write_timeout_triggers_rebalance() {
    let mut m = test_node(&[]);
    let (member_id, generation) = stable_single_member(&mut m);
    let rejoin = m.send(6, join_of(&member_id));
    assert_eq!(joined(m.response(rejoin)).generation_id, generation + 1);
    m.hold(is_append);
    let sync = m.send(4, super::groups::sync_of(&member_id, generation + 1));
    m.advance(5_000);
    let ResponseBody::SyncGroup(response) = m.response(sync) else { panic!("unexpected response type") };
    assert_eq!(code(response.error_code), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(heartbeat(&mut m, &member_id, generation + 1), ErrorCode::RebalanceInProgress);
    m.release();
    let rejoin = m.send(6, join_of(&member_id));
    assert_eq!(joined(m.response(rejoin)).generation_id, generation + 2);
}

/// A large commit is written in several batches. If any one of its records is too large for a batch, the whole commit
/// is rejected.
#[test]
fn commit_with_an_oversized_record_is_rejected() {
    for too_large in 0..3 {
        let mut m = test_node(&[("offset.metadata.max.bytes", "3000000")]);
        let mut request = commit_of("readers", 5);
        request.topics[0].partitions = (0..3)
            .map(|at| OffsetCommitRequestPartition {
                partition_index: at % 2,
                committed_offset: 5,
                committed_metadata: Some("x".repeat(if at == too_large { 2_000_000 } else { 600_000 })),
                ..Default::default()
            })
            .collect();
        let response = m.call(8, request);
        let codes: Vec<_> = response.topics[0].partitions.iter().map(|partition| code(partition.error_code)).collect();
        assert_eq!(codes, [ErrorCode::UnknownServerError; 3], "record {too_large}");
        assert_eq!(committed(&mut m, "readers"), Ok(-1), "nothing was written");
        let small = commit_of("readers", 6);
        assert_eq!(code_of(&m.request(8, small)), ErrorCode::None);
        assert_eq!(committed(&mut m, "readers"), Ok(6));
    }
}

#[test]
fn deleting_offsets_topic_fails_pending_requests_and_resets_groups() {
    let mut m = test_node(&[("ottla.delete.internal.topic.enable", "true")]);
    let (member_id, _) = stable_single_member(&mut m);
    assert_eq!(code_of(&m.request(8, commit_of("others", 5))), ErrorCode::None);
    let newcomer = joined(m.request(6, join_of(""))).member_id;
    let join = m.send(6, join_of(&newcomer));
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Append(write)) if write.log != LogId::METADATA));
    let appended = m.send(8, commit_of("others", 6));
    let gathering = m.send(8, commit_of("others", 7));
    let deletion = delete(&mut m, &["others"]);
    m.delete_topic("__consumer_offsets");
    for commit in [appended, gathering] {
        assert!(matches!(code_of(&m.response(commit)), ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable));
    }
    assert_ne!(deleted(&mut m, deletion), [ErrorCode::None]);
    assert_eq!(code(joined(m.response(join)).error_code), ErrorCode::NotCoordinator);
    m.release();
    assert_eq!(committed(&mut m, "others"), Err(ErrorCode::NotCoordinator));
    m.request(4, FindCoordinatorRequest { coordinator_keys: [String::from("readers")].into(), ..Default::default() });
    assert_eq!(committed(&mut m, "others"), Ok(-1));
    assert_eq!(heartbeat(&mut m, &member_id, 1), ErrorCode::UnknownMemberId);
    stable_single_member(&mut m);
}

fn send_heartbeat(m: &mut TestNode, request: ConsumerGroupHeartbeatRequest) -> ErrorCode {
    let response = m.call(1, request);
    code(response.error_code)
}

/// If a group applies records and the write then fails, the coordinator reloads every group in that shard (the
/// `__consumer_offsets` partition). A client request must not be able to trigger such a reload.
#[test]
fn oversized_request_is_rejected_before_it_changes_the_group() {
    let mut m = test_node(&[]);
    let (member_id, _) = stable_single_member(&mut m);
    let newcomer = joined(m.request(6, join_of(""))).member_id;
    let waits = m.send(6, join_of(&newcomer));
    let plain = || ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: "one".into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_names: Some([String::from("orders")].into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    assert_eq!(send_heartbeat(&mut m, plain()), ErrorCode::None);
    let text = "x".repeat(40_000);
    let names = || Some((0..30).map(|n| alloc::format!("{n}{text}")).collect::<Vec<_>>());
    let owned = TopicPartitions { partitions: (0..100_001).collect(), ..Default::default() };
    for request in [
        ConsumerGroupHeartbeatRequest { group_id: text.clone(), ..plain() },
        ConsumerGroupHeartbeatRequest { member_id: text.clone(), ..plain() },
        ConsumerGroupHeartbeatRequest { subscribed_topic_names: names(), ..plain() },
        ConsumerGroupHeartbeatRequest { rack_id: Some(text.repeat(30)), ..plain() },
        ConsumerGroupHeartbeatRequest { instance_id: Some(text.repeat(30)), ..plain() },
        ConsumerGroupHeartbeatRequest { member_epoch: 1, topic_partitions: Some([owned].into()), ..plain() },
    ] {
        assert_eq!(send_heartbeat(&mut m, request), ErrorCode::InvalidRequest);
    }
    // Oversized requests in the classic protocol are also rejected before they change the group.
    let modern = |member_id: &str| JoinGroupRequest { group_id: "modern".into(), ..join_of(member_id) };
    let long_id = m.request(6, modern(&text));
    assert_eq!(code(joined(long_id).error_code), ErrorCode::UnknownMemberId);
    let mut large = modern("two");
    large.protocols[0].metadata = text.repeat(30).into_bytes().into();
    let large = m.request(6, large);
    assert_eq!(code(joined(large).error_code), ErrorCode::UnknownServerError);

    assert!(m.take_response(waits).is_none(), "the other group in the shard was not reloaded");
    let rejoins = m.send(6, join_of(&member_id));
    for join in [rejoins, waits] {
        assert_eq!(joined(m.response(join)).error_code, 0);
    }
}

/// The topics that match a regex are stored in one record, which must fit in a batch.
#[test]
fn regex_matching_too_many_topics_leaves_the_group_unchanged() {
    let mut m = test_node(&[("message.max.bytes", "10000")]);
    let (member_id, _) = stable_single_member(&mut m);
    let matching = |member_id: &str, pattern: &str| ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: member_id.into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_regex: Some(pattern.into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    assert_eq!(send_heartbeat(&mut m, matching("one", "orders|t.*")), ErrorCode::None);
    for number in 0..40 {
        m.create_topic(&alloc::format!("t{number}{}", "x".repeat(240)), 1, &[]);
    }
    let newcomer = joined(m.request(6, join_of(""))).member_id;
    let waits = m.send(6, join_of(&newcomer));
    assert_eq!(send_heartbeat(&mut m, matching("two", ".*")), ErrorCode::InvalidRegularExpression);
    assert!(m.take_response(waits).is_none(), "the other group in the shard was not reloaded");
    let rejoins = m.send(6, join_of(&member_id));
    assert_eq!(joined(m.response(rejoins)).error_code, 0);
    m.advance(10_000);
    m.events.clear();
    let next_heartbeat = ConsumerGroupHeartbeatRequest { member_epoch: 2, ..matching("one", "orders|t.*") };
    assert_eq!(send_heartbeat(&mut m, next_heartbeat), ErrorCode::None);
    assert!(m.events.iter().any(|event| event.kind.name() == "pattern.failed"));
}

/// Reloading a shard fails its pending writes. The groups that issued those writes must release their share of the
/// memory budget. Otherwise the groups would be counted twice after the reload.
#[test]
fn group_reloaded_during_a_write_is_counted_once() {
    let mut m = test_node(&[]);
    let (member_id, generation) = stable_single_member(&mut m);
    let rejoin = m.send(6, join_of(&member_id));
    assert_eq!(joined(m.response(rejoin)).generation_id, generation + 1);
    // Lower the topic's batch limit, so that the coordinator accepts the `large` heartbeat but cannot write its
    // records. That failure reloads the shard.
    m.configure_topic("__consumer_offsets", "max.message.bytes", "3000");
    m.hold(is_append);
    m.send(8, commit_of("others", 5));
    let large = ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: "one".into(),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_names: Some([String::from("orders"), "x".repeat(3_000)].into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let large = m.send(1, large);
    let sync = m.send(4, super::groups::sync_of(&member_id, generation + 1));
    m.release();
    let ResponseBody::ConsumerGroupHeartbeat(response) = m.response(large) else { panic!("unexpected response type") };
    assert_eq!(code(response.error_code), ErrorCode::UnknownServerError);
    let ResponseBody::SyncGroup(response) = m.response(sync) else { panic!("unexpected response type") };
    assert_eq!(code(response.error_code), ErrorCode::NotCoordinator);
    // Double counting would have panicked by now: the coordinator asserts its memory accounting after every load.
    assert_eq!(committed(&mut m, "others"), Ok(5));
    assert_eq!(m.node.groups().iter().filter(|group| group.members > 0).count(), 1);
}

/// The 50 member ids add up to more than the size limit of one batch, and each id is repeated in several records. So
/// the group's records must be spread over several batches.
#[test]
fn group_with_very_long_member_ids_survives_restart() {
    let mut m = test_node(&[]);
    let member = |number: usize| ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: alloc::format!("{number}{}", "x".repeat(30_000)),
        rebalance_timeout_ms: 10_000,
        subscribed_topic_names: Some([String::from("orders")].into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    for number in 0..50 {
        assert_eq!(send_heartbeat(&mut m, member(number)), ErrorCode::None);
        // Keep the delay short, so that all members join before the first member's session expires.
        m.advance(800);
    }
    m.restart();
    let again = ConsumerGroupHeartbeatRequest { member_epoch: 0, ..member(0) };
    assert_eq!(send_heartbeat(&mut m, again), ErrorCode::None);
    assert_eq!(m.node.groups().iter().map(|group| group.members).collect::<Vec<_>>(), [50]);
}

#[test]
fn topic_deletion_removes_in_flight_commits() {
    let mut m = test_node(&[]);
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Append(write)) if write.log != LogId::METADATA));
    let commits = [5, 6].map(|offset| m.send(8, commit_of("others", offset)));
    m.delete_topic("orders");
    m.release();
    for commit in commits {
        assert_eq!(code_of(&m.response(commit)), ErrorCode::None);
    }
    assert!(m.node.groups().is_empty(), "nothing is left of the group");
}
