//! Node-level tests of the consumer group protocol (KIP-848).

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::update_features_request::{FeatureUpdateKey, UpdateFeaturesRequest};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    FindCoordinatorRequest, JoinGroupRequest, ListGroupsRequest, ResponseBody,
};
use ottla_storage_api::log::DiskJob;

use super::driver::TestNode;
use super::groups::{
    assign_all, code_of, commit_of, committed, delete, deleted, heartbeat, join_of, joined, stable_single_member,
};
use crate::interface::effect::Effect;
use crate::metadata::tests::driver::alter_config_request;

fn test_node() -> TestNode {
    let properties = [("offsets.topic.num.partitions", "3"), ("group.initial.rebalance.delay.ms", "0")];
    let mut m = TestNode::with(&properties);
    m.create_topic("orders", 4, &[]);
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

pub(super) fn join_heartbeat_request(member_id: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "readers".into(),
        member_id: member_id.into(),
        rebalance_timeout_ms: 30_000,
        subscribed_topic_names: Some(vec!["orders".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

fn send_heartbeat(m: &mut TestNode, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
    m.call(1, request)
}

/// A member and the partitions that it owns.
struct Member {
    id: String,
    epoch: i32,
    owned: Vec<i32>,
}

impl Member {
    fn join(m: &mut TestNode, id: &str) -> Self {
        let response = send_heartbeat(m, join_heartbeat_request(id));
        let mut member = Self { id: id.into(), epoch: 0, owned: Vec::new() };
        member.take(&response);
        member
    }

    fn take(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
        self.epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            self.owned = assignment.topic_partitions.iter().flat_map(|topic| topic.partitions.clone()).collect();
        }
    }

    fn request(&self, m: &TestNode) -> ConsumerGroupHeartbeatRequest {
        let topic_id = m.log_id("orders", 0).topic_id;
        let owned = TopicPartitions { topic_id, partitions: self.owned.clone(), ..Default::default() };
        ConsumerGroupHeartbeatRequest {
            group_id: "readers".into(),
            member_id: self.id.clone(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: -1,
            topic_partitions: Some(if self.owned.is_empty() { Vec::new() } else { vec![owned] }),
            ..Default::default()
        }
    }

    fn leave(&self, m: &mut TestNode) {
        let request = ConsumerGroupHeartbeatRequest { member_epoch: -1, ..self.request(m) };
        assert_eq!(send_heartbeat(m, request).error_code, 0);
    }

    fn send_heartbeat(&mut self, m: &mut TestNode) {
        let response = send_heartbeat(m, self.request(m));
        self.take(&response);
    }
}

/// Sends heartbeats from all members until the assignment has converged.
fn converge(m: &mut TestNode, members: &mut [Member]) {
    for _ in 0..4 {
        m.advance(1_000);
        members.iter_mut().for_each(|member| member.send_heartbeat(m));
    }
}

fn listed(m: &mut TestNode) -> Vec<(String, String)> {
    m.call(5, ListGroupsRequest::default())
        .groups
        .into_iter()
        .map(|group| (group.group_type, group.group_state))
        .collect()
}

#[test]
fn members_share_the_partitions_and_keep_them_through_a_restart() {
    let mut m = test_node();
    let mut members = [Member::join(&mut m, "a"), Member::join(&mut m, "b")];
    converge(&mut m, &mut members);
    let owned = |members: &[Member]| {
        let mut all: Vec<_> = members.iter().flat_map(|member| member.owned.clone()).collect();
        all.sort_unstable();
        (members[0].owned.len(), all)
    };
    assert_eq!(owned(&members), (2, vec![0, 1, 2, 3]));
    let before = members[0].owned.clone();
    m.restart();
    converge(&mut m, &mut members);
    assert_eq!((&members[0].owned, owned(&members)), (&before, (2, vec![0, 1, 2, 3])));
    assert_eq!(listed(&mut m), [("consumer".into(), "Stable".into())]);

    let described = m.call(1, ConsumerGroupDescribeRequest { group_ids: vec!["readers".into()], ..Default::default() });
    assert_eq!((described.groups[0].error_code, described.groups[0].members.len()), (0, 2));
    let report = m.node.groups().remove(0);
    assert_eq!(report.members, 2);
}

#[test]
fn partitions_of_an_expired_member_are_reassigned() {
    let mut m = test_node();
    let mut members = vec![Member::join(&mut m, "a"), Member::join(&mut m, "b")];
    converge(&mut m, &mut members);
    members.pop();
    for _ in 0..50 {
        converge(&mut m, &mut members);
    }
    assert_eq!(members[0].owned.len(), 4);
}

#[test]
fn failed_write_rolls_back_the_group_change() {
    let mut m = test_node();
    let mut members = [Member::join(&mut m, "a")];
    converge(&mut m, &mut members);
    m.disk.is_full = true;
    assert_eq!(
        ErrorCode::from_code(send_heartbeat(&mut m, join_heartbeat_request("b")).error_code),
        Some(ErrorCode::NotCoordinator)
    );
    m.disk.is_full = false;
    converge(&mut m, &mut members);
    assert_eq!(members[0].owned.len(), 4, "the group has no other member");
    assert_eq!(m.node.groups()[0].members, 1);
}

#[test]
fn commit_requires_the_current_member_epoch() {
    let mut m = test_node();
    let mut members = [Member::join(&mut m, "a")];
    converge(&mut m, &mut members);
    let commit = |epoch| ottla_protocol::messages::OffsetCommitRequest {
        member_id: "a".into(),
        generation_id_or_member_epoch: epoch,
        ..commit_of("readers", 3)
    };
    assert_eq!(code_of(&m.request(9, commit(members[0].epoch))), ErrorCode::None);
    assert_eq!(code_of(&m.request(9, commit(members[0].epoch + 1))), ErrorCode::StaleMemberEpoch);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
}

#[test]
fn an_empty_group_is_deleted_with_all_its_records() {
    let mut m = test_node();
    let mut members = [Member::join(&mut m, "a")];
    converge(&mut m, &mut members);
    let deletion = delete(&mut m, &["readers"]);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::NonEmptyGroup]);
    members[0].leave(&mut m);
    let deletion = delete(&mut m, &["readers"]);
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::None]);
    assert_eq!(listed(&mut m), []);
    m.restart();
    assert_eq!(listed(&mut m), []);
}

#[test]
fn rejected_join_does_not_replace_an_empty_group() {
    let mut m = test_node();
    Member::join(&mut m, "a").leave(&mut m);
    let response = joined(m.request(6, JoinGroupRequest { session_timeout_ms: 1, ..join_of("") }));
    assert_eq!(response.error_code, ErrorCode::InvalidSessionTimeout.code());
    assert_eq!(listed(&mut m), [("consumer".into(), "Empty".into())]);
}

#[test]
fn commit_during_deletion_creates_a_classic_group() {
    let mut m = test_node();
    Member::join(&mut m, "a").leave(&mut m);
    m.hold(|effect| matches!(effect, Effect::Disk(DiskJob::Append(_))));
    let deletion = delete(&mut m, &["readers"]);
    let commit = m.send(8, commit_of("readers", 5));
    m.release();
    assert_eq!(deleted(&mut m, deletion), [ErrorCode::None]);
    assert_eq!(code_of(&m.response(commit)), ErrorCode::None);
    for _ in 0..2 {
        assert_eq!(listed(&mut m), [("classic".into(), "Empty".into())]);
        assert_eq!(committed(&mut m, "readers"), Ok(5));
        m.restart();
    }
}

#[test]
fn group_upgrades_and_downgrades_its_protocol() {
    let mut m = test_node();
    let (classic, generation) = stable_single_member(&mut m);
    let mut members = [Member::join(&mut m, "new")];
    assert_eq!(listed(&mut m)[0].0, "consumer");
    assert_eq!(heartbeat(&mut m, &classic, generation), ErrorCode::RebalanceInProgress);
    m.restart();
    assert_eq!(listed(&mut m)[0].0, "consumer");
    members[0].send_heartbeat(&mut m);
    members[0].leave(&mut m);
    assert_eq!(listed(&mut m), [("classic".into(), "PreparingRebalance".into())]);
    // The classic member can still commit offsets during the rebalance.
    assert_eq!(heartbeat(&mut m, &classic, generation), ErrorCode::RebalanceInProgress);
    let commit = ottla_protocol::messages::OffsetCommitRequest {
        member_id: classic.clone(),
        generation_id_or_member_epoch: generation,
        ..commit_of("readers", 3)
    };
    assert_eq!(code_of(&m.request(8, commit)), ErrorCode::None);
    let rejoin = m.send(6, join_of(&classic));
    m.advance(0);
    assert_eq!(joined(m.response(rejoin)).error_code, 0);
}

#[test]
fn rebalance_after_downgrade_survives_restart() {
    let mut m = test_node();
    let (classic, _) = stable_single_member(&mut m);
    let mut members = [Member::join(&mut m, "new")];
    members[0].send_heartbeat(&mut m);
    members[0].leave(&mut m);
    for _ in 0..2 {
        m.restart();
        assert_eq!(listed(&mut m), [("classic".into(), "PreparingRebalance".into())]);
    }
    let rejoin = m.send(6, join_of(&classic));
    m.advance(0);
    let response = joined(m.response(rejoin));
    assert_eq!((response.error_code, &response.leader, response.members.len()), (0, &classic, 1));
    assign_all(&mut m, &classic, response.generation_id);
    m.restart();
    assert_eq!(listed(&mut m), [("classic".into(), "Stable".into())], "every partition is assigned");
}

#[test]
fn group_config_is_validated_against_broker_limits() {
    let mut m = test_node();
    let mut members = [Member::join(&mut m, "a")];
    let alter = |m: &mut TestNode, value: &str| {
        let response = m.call(1, alter_config_request(32, "readers", "consumer.heartbeat.interval.ms", Some(value)));
        ErrorCode::from_code(response.responses[0].error_code)
    };
    assert_eq!(alter(&mut m, "16000"), Some(ErrorCode::InvalidConfig), "the broker's maximum is 15000");
    assert_eq!(alter(&mut m, "7000"), Some(ErrorCode::None));
    converge(&mut m, &mut members);
    let request = members[0].request(&m);
    assert_eq!(send_heartbeat(&mut m, request).heartbeat_interval_ms, 7000);
}

#[test]
fn uncommitted_changes_are_not_visible() {
    let describe = || ConsumerGroupDescribeRequest { group_ids: vec!["readers".into()], ..Default::default() };
    let described = |body| {
        let ResponseBody::ConsumerGroupDescribe(response) = body else { panic!("{body:?}") };
        (response.groups[0].error_code, response.groups[0].members.len())
    };
    let is_append = |effect: &Effect| matches!(effect, Effect::Disk(DiskJob::Append(_)));
    let mut m = test_node();
    m.hold(is_append);
    m.send(1, join_heartbeat_request("a"));
    assert_eq!(listed(&mut m), []);
    let waiting = m.send(1, describe());
    assert!(m.take_response(waiting).is_none());
    m.release();
    assert_eq!(described(m.response(waiting)), (0, 1));

    let before = listed(&mut m);
    m.hold(is_append);
    m.send(1, join_heartbeat_request("b"));
    assert_eq!(listed(&mut m), before);
    let waiting = m.send(1, describe());
    m.disk.is_full = true;
    m.release();
    assert_eq!(described(m.response(waiting)), (ErrorCode::CoordinatorNotAvailable.code(), 0));
    assert_eq!(described(m.request(1, describe())), (0, 1));
}

#[test]
fn consumer_protocol_can_be_disabled() {
    let by_property = TestNode::with(&[("group.coordinator.rebalance.protocols", "classic")]);
    let mut by_feature = TestNode::new();
    let disable = FeatureUpdateKey { feature: "group.version".into(), upgrade_type: 2, ..Default::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![disable], ..Default::default() };
    assert_eq!(by_feature.call(2, request).error_code, 0);
    for mut m in [by_property, by_feature] {
        let response = send_heartbeat(&mut m, join_heartbeat_request("a"));
        assert_eq!(response.error_code, ErrorCode::UnsupportedVersion.code());
    }
}
