//! Tests of the topics for which the consumer requests metadata, and that it assigns.

use ottla_client_core::TopicPartition;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::join_group_response::JoinGroupResponseMember;
use ottla_protocol::messages::{ApiKey, JoinGroupResponse, SyncGroupResponse};

use super::{assigned, consumer};

#[test]
fn metadata_requests_omit_topics_that_are_no_longer_assigned() {
    let mut it = assigned("metadata.max.age.ms=1000");
    assert_eq!(it.requested_topics, ["t"]);
    assert!(it.client.assign(it.now, [TopicPartition::new("u", 0)]));
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["u"]);
}

#[test]
fn metadata_requests_omit_an_unsubscribed_topic_once_its_partitions_are_revoked() {
    let mut it = consumer("metadata.max.age.ms=1000");
    assert!(it.client.subscribe(it.now, ["t"]));
    it.advance(200);
    it.client.poll(it.now, 1);
    assert_eq!(it.client.assignment().count(), 3);

    assert!(it.client.subscribe(it.now, ["u"]));
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["t", "u"]);
    it.client.poll(it.now, 1);
    it.advance(5_000);
    assert_eq!(it.requested_topics, ["u"]);
}

/// Returns the JoinGroup response for the member "me", which subscribes to "t".
fn joined_generation_4(leader: &str) -> JoinGroupResponse {
    let member_id = String::from("me");
    let metadata = b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff"[..].into();
    let members = vec![JoinGroupResponseMember { member_id: member_id.clone(), metadata, ..Default::default() }];
    JoinGroupResponse { generation_id: 4, member_id, leader: leader.into(), members, ..Default::default() }
}

#[test]
fn former_leader_joins_only_once_for_new_partitions_if_the_generation_stays_the_same() {
    let mut it = consumer("group.id=g metadata.max.age.ms=1000");
    it.topic_error = ErrorCode::UnknownTopicOrPartition;
    it.client.subscribe(it.now, ["t"]);
    for leader in ["me", ""] {
        it.receive(1);
        it.advance(500);
        let join = it.take(ApiKey::JoinGroup).unwrap();
        it.respond(&join, joined_generation_4(leader));
        let sync = it.take(ApiKey::SyncGroup).unwrap();
        it.respond(&sync, SyncGroupResponse::default());
        it.topic_error = ErrorCode::None;
        it.advance(2_000);
    }
    it.receive(1);
    it.advance(200);
    assert!(it.take(ApiKey::JoinGroup).is_none());
}

#[test]
fn leader_rebalances_if_it_has_sent_two_different_assignments_in_one_generation() {
    for (first, rejoins) in [(ErrorCode::UnknownTopicOrPartition, true), (ErrorCode::None, false)] {
        let mut it = consumer("group.id=g");
        it.topic_error = first;
        it.client.subscribe(it.now, ["t"]);
        it.receive(1);
        for (topic_error, has_response) in [(first, false), (ErrorCode::None, true)] {
            it.topic_error = topic_error;
            it.advance(2_000);
            let join = it.take(ApiKey::JoinGroup).unwrap();
            it.respond(&join, joined_generation_4("me"));
            let sync = it.take(ApiKey::SyncGroup).unwrap();
            if has_response { it.respond(&sync, SyncGroupResponse::default()) } else { it.disconnect(sync.0) }
        }
        it.receive(1);
        it.advance(200);
        assert_eq!(it.take(ApiKey::JoinGroup).is_some(), rejoins, "{first}");
    }
}
