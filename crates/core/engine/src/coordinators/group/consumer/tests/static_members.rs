//! Static members, which can leave temporarily and be replaced by a new client.

use alloc::string::ToString;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::super::*;
use super::harness::{self, Harness, join, owned};
use crate::coordinators::group::modern::State;

fn as_static(mut request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatRequest {
    request.instance_id = Some("i".to_string());
    request
}

fn joined(harness: &mut Harness, member_id: &str) -> ConsumerGroupHeartbeatResponse {
    harness.send(1, &as_static(join(member_id, &["a"])))
}

fn heartbeat(harness: &mut Harness, member_id: &str, epoch: i32) -> ErrorCode {
    let response = harness.send(1, &as_static(harness::heartbeat(member_id, epoch, None)));
    ErrorCode::from_code(response.error_code).unwrap()
}

#[test]
fn replacement_inherits_the_assignment_without_a_rebalance() {
    let mut harness = Harness::new(&[("a", 2)]);
    joined(&mut harness, "m1");
    harness.advance(1_000);
    harness.join("other", &["a"]);
    let response = harness.send(1, &as_static(harness::heartbeat("m1", 2, None)));
    let left = harness.assigned(&response).unwrap();
    let mut request = as_static(harness::heartbeat("m1", 2, None));
    request.topic_partitions = Some(harness.owned_on_wire(&left));
    harness.send(1, &request);
    harness.heartbeat("other", 3, None);
    assert_eq!(harness.group.state(), State::Stable);

    let response = harness.send(1, &as_static(harness::heartbeat("m1", -2, None)));
    assert_eq!((response.error_code, response.member_epoch), (0, -2));
    assert_eq!((harness.group.len(), harness.group.epoch()), (2, 3));
    assert_eq!(heartbeat(&mut harness, "m1", 3), ErrorCode::FencedMemberEpoch, "the member has left temporarily");
    let response = joined(&mut harness, "m2");
    assert_eq!((response.member_epoch, harness.assigned(&response)), (3, Some(left)));
    assert_eq!((harness.group.len(), harness.group.epoch(), harness.group.state()), (2, 3, State::Stable));
    assert_eq!(heartbeat(&mut harness, "m1", 3), ErrorCode::FencedInstanceId);
    assert_eq!(harness.heartbeat_error("m1", 3), ErrorCode::UnknownMemberId);
}

#[test]
fn unreleased_instance_id_is_rejected() {
    let mut harness = Harness::new(&[("a", 2)]);
    joined(&mut harness, "m1");
    let response = joined(&mut harness, "m2");
    assert_eq!(response.error_code, ErrorCode::UnreleasedInstanceId.code());
    assert_eq!(
        response.error_message.unwrap(),
        "Static member m2 with instance id i cannot join the group because the instance id is owned by m1 member."
    );
    assert_eq!(heartbeat(&mut harness, "m2", 2), ErrorCode::FencedInstanceId);
    let response = joined(&mut harness, "m1");
    assert_eq!(harness.assigned(&response), Some(owned(&[("a", &[0, 1])])), "the same client may join again");
}

#[test]
fn static_member_is_removed_on_leave_or_session_timeout() {
    for stays_away in [false, true] {
        let mut harness = Harness::new(&[("a", 2)]);
        joined(&mut harness, "m1");
        if stays_away {
            assert_eq!(heartbeat(&mut harness, "m1", -2), ErrorCode::None);
            harness.advance(44_999);
            assert_eq!(harness.group.len(), 1);
            harness.advance(1);
        } else {
            assert_eq!(heartbeat(&mut harness, "m1", -1), ErrorCode::None);
        }
        assert_eq!(harness.group.state(), State::Empty);
        assert_eq!(heartbeat(&mut harness, "m1", 2), ErrorCode::UnknownMemberId, "the instance id is released");
        assert_eq!(joined(&mut harness, "m2").error_code, 0);
    }
}

#[test]
fn temporary_leave_releases_partitions_pending_revocation() {
    let mut harness = Harness::new(&[("a", 2)]);
    joined(&mut harness, "m1");
    harness.advance(1_000);
    harness.join("other", &["a"]);
    heartbeat(&mut harness, "m1", 2);
    assert_eq!(harness.heartbeat("other", 3, None).assignment, None);
    heartbeat(&mut harness, "m1", -2);
    let response = harness.heartbeat("other", 3, None);
    assert_eq!(harness.assigned(&response).map(|owned| owned["a"].len()), Some(1));
}

#[test]
fn a_member_cannot_rejoin_with_another_instance_id() {
    let mut harness = Harness::new(&[("a", 2)]);
    joined(&mut harness, "m1");

    for (instance_id, expected) in
        [(Some("j"), ErrorCode::InvalidRequest), (None, ErrorCode::InvalidRequest), (Some("i"), ErrorCode::None)]
    {
        let request = ConsumerGroupHeartbeatRequest { instance_id: instance_id.map(Into::into), ..join("m1", &["a"]) };
        assert_eq!(harness.send(1, &request).error_code, expected.code(), "{instance_id:?}");
    }
}
