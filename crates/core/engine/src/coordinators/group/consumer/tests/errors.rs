//! Tests that rejected heartbeats return Kafka's error codes and messages, and never change the group.

use alloc::string::{String, ToString};
use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ConsumerGroupHeartbeatRequest;

use super::super::*;
use super::harness::{self, Harness, join, owned};

fn send_for_error(harness: &mut Harness, version: i16, request: &ConsumerGroupHeartbeatRequest) -> (ErrorCode, String) {
    let response = harness.send(version, request);
    let code = ErrorCode::from_code(response.error_code).unwrap();
    (code, response.error_message.unwrap_or_default())
}

#[test]
fn malformed_requests_get_kafka_error_messages() {
    type Edit = fn(&mut ConsumerGroupHeartbeatRequest);
    let cases: [(i16, Edit, &str); 13] = [
        (1, |r| r.member_id.clear(), "MemberId can't be empty."),
        (
            0,
            |r| {
                r.member_id = String::new();
                r.member_epoch = 1;
            },
            "MemberId can't be empty.",
        ),
        (
            0,
            |r| {
                r.member_id = String::new();
                r.member_epoch = -1;
            },
            "MemberId can't be empty.",
        ),
        (1, |r| r.group_id = " ".to_string(), "GroupId can't be empty."),
        (1, |r| r.instance_id = Some(String::new()), "InstanceId can't be empty."),
        (1, |r| r.rack_id = Some(String::new()), "RackId can't be empty."),
        (1, |r| r.rebalance_timeout_ms = -1, "RebalanceTimeoutMs must be provided in first request."),
        (1, |r| r.topic_partitions = None, "TopicPartitions must be empty when (re-)joining."),
        (
            1,
            |r| r.topic_partitions = Some(vec![Default::default()]),
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            1,
            |r| r.subscribed_topic_names = None,
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (1, |r| r.member_epoch = -2, "InstanceId can't be null."),
        (1, |r| r.member_epoch = -3, "MemberEpoch is invalid."),
        (1, |r| r.member_epoch = i32::MIN, "MemberEpoch is invalid."),
    ];
    for (version, edit, message) in cases {
        let mut harness = Harness::new(&[("a", 1)]);
        let mut request = join("m1", &["a"]);
        edit(&mut request);
        assert_eq!(send_for_error(&mut harness, version, &request), (ErrorCode::InvalidRequest, message.to_string()));
        assert!(harness.group.is_dead());
    }
}

#[test]
fn unknown_assignor_error_lists_supported_assignors() {
    let mut harness = Harness::new(&[]);
    let mut request = join("m1", &["a"]);
    request.server_assignor = Some("sticky".to_string());
    let message = "ServerAssignor sticky is not supported. Supported assignors: uniform, range.".to_string();
    assert_eq!(send_for_error(&mut harness, 1, &request), (ErrorCode::UnsupportedAssignor, message));
    harness.settings.assignors = vec![Assignor::Range];
    request.server_assignor = Some("uniform".to_string());
    assert_eq!(send_for_error(&mut harness, 1, &request).0, ErrorCode::UnsupportedAssignor);
}

#[test]
fn only_a_join_creates_a_group() {
    let mut harness = Harness::new(&[]);
    for epoch in [1, -1] {
        assert_eq!(harness.heartbeat_error("m1", epoch), ErrorCode::GroupIdNotFound);
    }
    let mut request = harness::heartbeat("m1", -2, None);
    request.instance_id = Some("i".to_string());
    assert_eq!(send_for_error(&mut harness, 1, &request).0, ErrorCode::GroupIdNotFound);
    assert!(harness.group.is_dead());
}

#[test]
fn unknown_members_and_wrong_epochs_are_rejected() {
    let mut harness = Harness::new(&[("a", 1)]);
    harness.join("m1", &["a"]);
    assert_eq!(harness.heartbeat_error("m2", 2), ErrorCode::UnknownMemberId);
    assert_eq!(harness.heartbeat_error("m2", -1), ErrorCode::UnknownMemberId);
    assert_eq!(harness.heartbeat_error("m1", 3), ErrorCode::FencedMemberEpoch);
    harness.advance(1_000);
    harness.set_topics(&[("a", 2)]);
    harness.heartbeat("m1", 2, None);
    harness.advance(1_000);
    harness.set_topics(&[("a", 3)]);
    harness.heartbeat("m1", 3, None);
    assert_eq!(
        harness.heartbeat("m1", 2, Some(&owned(&[]))).error_code,
        ErrorCode::FencedMemberEpoch.code(),
        "two epochs behind"
    );
    assert_eq!(harness.heartbeat("m1", 3, Some(&owned(&[]))).error_code, 0);
}

#[test]
fn full_group_accepts_only_existing_members() {
    let mut harness = Harness::new(&[("a", 1)]);
    harness.settings.common.max_size = 1;
    let mut request = join("m1", &["a"]);
    request.instance_id = Some("i".to_string());
    assert_eq!(harness.send(1, &request).error_code, 0);
    assert_eq!(harness.send(1, &harness::heartbeat("m1", 2, None)).error_code, 0);
    let (code, message) = send_for_error(&mut harness, 1, &join("m2", &["a"]));
    assert_eq!(code, ErrorCode::GroupMaxSizeReached);
    assert_eq!(message, "The consumer group has reached its maximum capacity of 1 members.");
    request.member_epoch = -2;
    assert_eq!(harness.send(1, &request).error_code, 0);
    request.member_id = "m2".to_string();
    request.member_epoch = 0;
    assert_eq!(harness.send(1, &request).error_code, 0, "replacing a static member does not grow the group");
}

#[test]
fn coordinator_generates_member_ids_for_version_0() {
    let mut harness = Harness::new(&[("a", 1)]);
    let first = harness.send(0, &join("", &["a"]));
    let second = harness.send(0, &join("", &["a"]));
    assert_eq!(first.error_code, 0);
    assert_ne!(first.member_id, second.member_id);
    assert_eq!(harness.group.len(), 2);
    assert_eq!(harness.heartbeat_error(&first.member_id.unwrap(), 2), ErrorCode::None);
}
