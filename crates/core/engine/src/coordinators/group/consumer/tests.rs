//! Tests of a consumer group under a virtual clock. Each test checks one rule of the protocol.

mod classic;
mod errors;
mod harness;
mod patterns;
mod properties;
mod racks;
mod records;
mod static_members;

use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec;

use ottla_protocol::ErrorCode;

use super::*;
use crate::coordinators::group::modern::State;
use harness::{Harness, Owned, join, owned};

#[test]
fn first_member_is_assigned_all_partitions_immediately() {
    let mut harness = Harness::new(&[("a", 3), ("b", 1)]);
    let response = harness.join("m1", &["a", "b", "missing"]);
    assert_eq!((response.member_epoch, response.heartbeat_interval_ms), (2, 5_000));
    assert_eq!(response.member_id.as_deref(), Some("m1"));
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1, 2]), ("b", &[0])])));
    assert_eq!(harness.group.state(), State::Stable);
    let member_id: Arc<str> = "m1".into();
    let trigger = Trigger::MemberJoined;
    let expected = [
        Change::Joined { member_id },
        Change::EpochBumped { epoch: 2, trigger },
        Change::Assigned { epoch: 2, trigger, moved: 4, members: 1 },
        Change::Stable { epoch: 2 },
    ];
    assert_eq!(harness.changes(), expected);
}

#[test]
fn rebalance_within_one_heartbeat_is_reported_as_complete() {
    let mut harness = Harness::new(&[("a", 1)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    harness.set_topics(&[("a", 2)]);
    harness.changes();
    harness.heartbeat("m1", 2, None);
    assert_eq!(harness.changes().last(), Some(&Change::Stable { epoch: 3 }));
}

#[test]
fn unchanged_heartbeat_writes_no_records_and_omits_the_assignment() {
    let mut harness = Harness::new(&[("a", 3)]);
    harness.join("m1", &["a"]);
    harness.records();
    let response = harness.heartbeat("m1", 2, None);
    assert_eq!((response.member_epoch, response.assignment), (2, None));
    assert_eq!(harness.records(), []);
}

#[test]
fn partitions_move_only_after_revocation() {
    let mut harness = Harness::new(&[("a", 4)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    let response = harness.join("m2", &["a"]);
    assert_eq!(
        (response.member_epoch, harness.assigned(&response)),
        (3, Some(Owned::new())),
        "m1 still owns all partitions"
    );
    assert_eq!(harness.group.state(), State::Reconciling);

    let response = harness.heartbeat("m1", 2, None);
    let left = harness.assigned(&response).unwrap();
    assert_eq!((response.member_epoch, left.values().map(|ids| ids.len()).sum::<usize>()), (2, 2));
    assert_eq!(harness.heartbeat("m2", 3, None).assignment, None, "m1 has not confirmed the revocation");
    assert_eq!(
        harness.heartbeat("m1", 2, None).member_epoch,
        2,
        "a heartbeat without owned partitions confirms nothing"
    );

    assert_eq!(harness.heartbeat("m1", 2, Some(&left)).member_epoch, 3);
    let response = harness.heartbeat("m2", 3, None);
    let gained = harness.assigned(&response).unwrap();
    assert_eq!(gained.values().map(|ids| ids.len()).sum::<usize>(), 2);
    assert!(gained["a"].is_disjoint(&left["a"]));
    assert_eq!(harness.group.state(), State::Stable);
}

#[test]
fn members_that_join_together_are_assigned_together() {
    let mut harness = Harness::new(&[("a", 4)]);
    harness.join("m1", &["a"]);
    harness.changes();
    for member_id in ["m2", "m3", "m4"] {
        assert_eq!(harness.join(member_id, &["a"]).member_epoch, 2, "{member_id} waits for the next assignment");
    }
    assert_eq!(harness.group.state(), State::Assigning);
    harness.advance(1_000);
    assert_eq!(harness.heartbeat("m2", 2, None).member_epoch, 5);
    let assigned = harness.changes().into_iter().filter(|change| matches!(change, Change::Assigned { .. }));
    let trigger = Trigger::MemberJoined;
    assert!(assigned.eq([Change::Assigned { epoch: 5, trigger, moved: 3, members: 4 }]));
}

#[test]
fn heartbeat_interval_is_shorter_during_a_rebalance() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.settings.common.rebalance_heartbeat_interval_ms = 1_000;
    assert_eq!(harness.join("m1", &["a"]).heartbeat_interval_ms, 1_000, "more members may join");
    harness.advance(3_000);
    assert_eq!(harness.heartbeat("m1", 2, None).heartbeat_interval_ms, 5_000);
    harness.join("m2", &["a"]);
    harness.advance(10_000);
    assert_eq!(harness.heartbeat("m2", 3, None).heartbeat_interval_ms, 1_000, "m2 is waiting for m1");
    harness.heartbeat("m1", 2, None);
    assert_eq!(harness.heartbeat("m1", 2, Some(&owned(&[("a", &[0])]))).heartbeat_interval_ms, 5_000);
    assert_eq!(harness.heartbeat("m2", 3, None).heartbeat_interval_ms, 5_000);
    harness.settings.common.rebalance_heartbeat_interval_ms = 60_000;
    assert_eq!(harness.join("m3", &["a"]).heartbeat_interval_ms, 5_000, "the regular interval is the upper limit");
}

#[test]
fn leaving_member_is_removed_immediately() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.join("m2", &["a"]);
    harness.advance(1_000);
    let response = harness.heartbeat("m1", -1, None);
    assert_eq!((response.error_code, response.member_epoch, response.heartbeat_interval_ms), (0, -1, 0));
    assert_eq!(harness.group.len(), 1);
    let response = harness.heartbeat("m2", 2, None);
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1])])));
}

#[test]
fn emptied_group_assigns_the_next_member_immediately() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.changes();
    harness.heartbeat("m1", -1, None);
    assert_eq!((harness.group.state(), harness.group.epoch()), (State::Empty, 3));
    assert_eq!(harness.changes().last(), Some(&Change::Emptied { epoch: 3 }));
    assert_eq!(harness.group.next_deadline(), None);
    let response = harness.join("m2", &["a"]);
    assert_eq!(response.member_epoch, 4);
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1])])), "the assignment interval does not apply");
}

#[test]
fn a_silent_member_is_removed_after_its_session_timeout() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.join("m2", &["a"]);
    harness.advance(44_999);
    harness.heartbeat("m2", 2, None);
    assert_eq!(harness.group.len(), 2);
    harness.changes();
    harness.advance(1);
    assert_eq!(harness.group.len(), 1);
    let member_id: Arc<str> = "m1".into();
    assert_eq!(
        harness.changes(),
        [
            Change::Left { member_id, reason: LeaveReason::SessionExpired },
            Change::EpochBumped { epoch: 4, trigger: Trigger::SessionExpired },
        ]
    );
    assert_eq!(harness.heartbeat_error("m1", 2), ErrorCode::UnknownMemberId);
}

#[test]
fn simultaneous_session_timeouts_bump_the_epoch_once() {
    let mut harness = Harness::new(&[("a", 2)]);
    for member_id in ["m1", "m2", "m3"] {
        harness.join(member_id, &["a"]);
    }
    harness.advance(45_000);
    assert_eq!((harness.group.state(), harness.group.epoch()), (State::Empty, 5));
}

#[test]
fn member_that_does_not_revoke_is_removed() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    harness.join("m2", &["a"]);
    harness.heartbeat("m1", 2, None);
    harness.changes();
    for _ in 0..30 {
        assert_eq!(harness.group.len(), 2);
        harness.advance(2_000);
        harness.heartbeat("m2", 3, None);
        if harness.group.len() == 2 {
            harness.heartbeat("m1", 2, None);
        }
    }
    assert_eq!(harness.heartbeat_error("m1", 2), ErrorCode::UnknownMemberId);
    let member_id: Arc<str> = "m1".into();
    assert_eq!(harness.changes()[0], Change::Left { member_id, reason: LeaveReason::DidNotRevoke });
    let response = harness.heartbeat("m2", 3, None);
    assert_eq!(harness.assigned(&response), None, "the assignment is unchanged");
    assert_eq!(harness.group.state(), State::Stable);
}

#[test]
fn new_partitions_and_deleted_topics_are_detected_at_the_next_heartbeat() {
    let mut harness = Harness::new(&[("a", 1)]);
    harness.join("m1", &["a", "b"]);
    harness.changes();
    harness.advance(1_000);
    harness.set_topics(&[("a", 1), ("other", 5)]);
    assert_eq!(harness.heartbeat("m1", 2, None).member_epoch, 2, "an unsubscribed topic does not bump the epoch");
    harness.set_topics(&[("a", 2), ("b", 1)]);
    let response = harness.heartbeat("m1", 2, None);
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1]), ("b", &[0])])));
    assert_eq!(harness.changes()[0], Change::EpochBumped { epoch: 3, trigger: Trigger::TopicsChanged });
    harness.advance(1_000);
    harness.set_topics(&[("b", 1)]);
    let response = harness.heartbeat("m1", 3, None);
    assert_eq!((response.member_epoch, harness.assigned(&response)), (3, Some(owned(&[("b", &[0])]))));
}

#[test]
fn unsubscribed_topic_is_revoked_immediately() {
    let mut harness = Harness::new(&[("a", 1), ("b", 1)]);
    harness.join("m1", &["a", "b"]);
    // The assignment interval has not elapsed yet.
    let mut request = join("m1", &["b"]);
    request.member_epoch = 2;
    request.topic_partitions = None;
    let response = harness.send(1, &request);
    assert_eq!((response.member_epoch, harness.assigned(&response)), (2, Some(owned(&[("b", &[0])]))));
    assert_eq!(harness.group.state(), State::Assigning);
    harness.advance(1_000);
    let response = harness.heartbeat("m1", 2, Some(&owned(&[("b", &[0])])));
    assert_eq!((response.member_epoch, harness.assigned(&response)), (3, None));
    assert_eq!(harness.group.state(), State::Stable);
}

#[test]
fn assignor_is_chosen_by_member_vote() {
    let mut harness = Harness::new(&[("a", 4)]);
    harness.join("m1", &["a"]);
    harness.join("m2", &["a"]);
    assert_eq!(harness.describe().assignor_name, "uniform");
    harness.changes();
    harness.advance(1_000);
    let mut request = harness::heartbeat("m2", 2, None);
    request.server_assignor = Some("range".to_string());
    harness.send(1, &request);
    assert_eq!(harness.describe().assignor_name, "range");
    assert_eq!(harness.changes()[0], Change::EpochBumped { epoch: 4, trigger: Trigger::AssignorChanged });
}

#[test]
fn previous_epoch_is_accepted_after_a_lost_response() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    harness.join("m2", &["a"]);
    let assigned = harness.heartbeat("m1", 2, None);
    let left = harness.assigned(&assigned).unwrap();
    assert_eq!(harness.heartbeat("m1", 2, Some(&left)).member_epoch, 3);
    // The member missed that response, and retries with a full request.
    let mut request = join("m1", &["a"]);
    request.member_epoch = 2;
    request.topic_partitions = Some(harness.owned_on_wire(&left));
    let response = harness.send(1, &request);
    assert_eq!((response.error_code, response.member_epoch, harness.assigned(&response)), (0, 3, Some(left)));
    let all = owned(&[("a", &[0, 1])]);
    assert_eq!(harness.heartbeat("m1", 2, Some(&all)).error_code, ErrorCode::FencedMemberEpoch.code());
    assert_eq!(
        harness.heartbeat_error("m1", 2),
        ErrorCode::FencedMemberEpoch,
        "the request does not list the owned partitions"
    );
}

#[test]
fn rejoining_member_keeps_its_epoch_and_assignment() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.records();
    let response = harness.join("m1", &["a"]);
    assert_eq!((response.member_epoch, harness.assigned(&response)), (2, Some(owned(&[("a", &[0, 1])]))));
    assert_eq!(harness.records(), []);
}

#[test]
fn commit_epoch_is_validated_per_partition() {
    let mut harness = Harness::new(&[("a", 2), ("b", 2)]);
    let epoch = |harness: &Harness, id: &str, epoch, topic: &str, partition| {
        harness.group.check_commit(9, id, epoch, [Some(harness.topic_partition(topic, partition))].into_iter())
    };
    assert_eq!(epoch(&harness, "", -1, "a", 0), Ok(()), "an empty group accepts commits from non-members");
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    let mut request = join("m1", &["a", "b"]);
    request.member_epoch = 2;
    request.topic_partitions = None;
    assert_eq!(harness.send(1, &request).member_epoch, 3);
    assert_eq!(epoch(&harness, "m1", 3, "b", 0), Ok(()));
    assert_eq!(epoch(&harness, "m1", 2, "a", 0), Ok(()), "the member owned this partition at epoch 2");
    assert_eq!(epoch(&harness, "m1", 2, "b", 0), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(epoch(&harness, "m1", 4, "a", 0), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(epoch(&harness, "m1", -1, "a", 0), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(epoch(&harness, "m2", 3, "a", 0), Err(ErrorCode::UnknownMemberId));
    assert_eq!(harness.group.check_commit(8, "m1", 2, [].into_iter()), Err(ErrorCode::UnsupportedVersion));

    assert_eq!(harness.group.check_fetch(None, -1), Ok(()));
    assert_eq!(harness.group.check_fetch(Some("m1"), 3), Ok(()));
    assert_eq!(harness.group.check_fetch(Some("m1"), 1), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(harness.group.check_fetch(Some("m2"), 1), Err(ErrorCode::UnknownMemberId));
}

#[test]
fn describe_returns_current_and_target_assignments() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("m1", &["a"]);
    harness.advance(1_000);
    harness.join("m2", &["a"]);
    harness.heartbeat("m1", 2, None);
    let group = harness.describe();
    assert_eq!((group.group_state.as_str(), group.group_epoch, group.assignment_epoch), ("Reconciling", 3, 3));
    let [first, second] = &group.members[..] else { panic!("{group:?}") };
    assert_eq!((first.member_id.as_str(), first.member_epoch, first.client_host.as_str()), ("m1", 2, "/h"));
    assert_eq!(first.subscribed_topic_names, ["a"]);
    let names = |assignment: &ottla_protocol::messages::consumer_group_describe_response::Assignment| {
        assignment.topic_partitions.iter().map(|t| (t.topic_name.clone(), t.partitions.len())).collect::<Vec<_>>()
    };
    assert_eq!(names(&first.assignment), vec![("a".to_string(), 2)], "partitions pending revocation are included");
    assert_eq!(names(&first.target_assignment), vec![("a".to_string(), 1)]);
    assert_eq!((names(&second.assignment), names(&second.target_assignment)), (vec![], vec![("a".to_string(), 1)]));
}
