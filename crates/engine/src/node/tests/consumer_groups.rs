//! Groups of the consumer protocol on a whole node (KIP-848).

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    FindCoordinatorRequest, IncrementalAlterConfigsRequest, ListGroupsRequest, ResponseBody,
};

use super::driver::Machine;
use super::groups::{
    code_of, commit_of, committed, delete, deleted, heartbeat, join_of, joined, settle_one, take_everything,
};

fn machine() -> Machine {
    let properties = [("offsets.topic.num.partitions", "3"), ("group.initial.rebalance.delay.ms", "0")];
    let mut m = Machine::with(&properties);
    m.create_topic("orders", 4, &[]);
    m.ask(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    m
}

pub(super) fn joining(member_id: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "readers".into(),
        member_id: member_id.into(),
        rebalance_timeout_ms: 30_000,
        subscribed_topic_names: Some(vec!["orders".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

fn beat(m: &mut Machine, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
    let body = m.ask(1, request);
    let ResponseBody::ConsumerGroupHeartbeat(response) = body else { panic!("{body:?}") };
    response
}

/// A member and what it has.
struct Member {
    id: String,
    epoch: i32,
    owned: Vec<i32>,
}

impl Member {
    fn join(m: &mut Machine, id: &str) -> Self {
        let response = beat(m, joining(id));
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

    fn request(&self, m: &Machine) -> ConsumerGroupHeartbeatRequest {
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

    fn leave(&self, m: &mut Machine) {
        let request = ConsumerGroupHeartbeatRequest { member_epoch: -1, ..self.request(m) };
        assert_eq!(beat(m, request).error_code, 0);
    }

    fn beat(&mut self, m: &mut Machine) {
        let response = beat(m, self.request(m));
        self.take(&response);
    }
}

/// Lets all beat until nothing moves.
fn settle(m: &mut Machine, members: &mut [Member]) {
    for _ in 0..4 {
        m.pass(1_000);
        members.iter_mut().for_each(|member| member.beat(m));
    }
}

fn listed(m: &mut Machine) -> Vec<(String, String)> {
    let body = m.ask(5, ListGroupsRequest::default());
    let ResponseBody::ListGroups(response) = body else { panic!("{body:?}") };
    response.groups.into_iter().map(|group| (group.group_type, group.group_state)).collect()
}

#[test]
fn members_share_the_partitions_and_keep_them_through_a_restart() {
    let mut m = machine();
    let mut members = [Member::join(&mut m, "a"), Member::join(&mut m, "b")];
    settle(&mut m, &mut members);
    let owned = |members: &[Member]| {
        let mut all: Vec<_> = members.iter().flat_map(|member| member.owned.clone()).collect();
        all.sort_unstable();
        (members[0].owned.len(), all)
    };
    assert_eq!(owned(&members), (2, vec![0, 1, 2, 3]));
    let before = members[0].owned.clone();
    m.restart();
    settle(&mut m, &mut members);
    assert_eq!((&members[0].owned, owned(&members)), (&before, (2, vec![0, 1, 2, 3])));
    assert_eq!(listed(&mut m), [("consumer".into(), "Stable".into())]);

    let body = m.ask(1, ConsumerGroupDescribeRequest { group_ids: vec!["readers".into()], ..Default::default() });
    let ResponseBody::ConsumerGroupDescribe(described) = body else { panic!("{body:?}") };
    assert_eq!((described.groups[0].error_code, described.groups[0].members.len()), (0, 2));
    let report = m.node.groups().remove(0);
    assert_eq!(report.members, 2);
}

#[test]
fn a_member_that_is_silent_gives_its_partitions_to_the_others() {
    let mut m = machine();
    let mut members = vec![Member::join(&mut m, "a"), Member::join(&mut m, "b")];
    settle(&mut m, &mut members);
    members.pop();
    for _ in 0..50 {
        settle(&mut m, &mut members);
    }
    assert_eq!(members[0].owned.len(), 4);
}

#[test]
fn what_could_not_be_written_has_not_happened() {
    let mut m = machine();
    let mut members = [Member::join(&mut m, "a")];
    settle(&mut m, &mut members);
    m.disk.is_full = true;
    assert_eq!(ErrorCode::from_code(beat(&mut m, joining("b")).error_code), Some(ErrorCode::NotCoordinator));
    m.disk.is_full = false;
    settle(&mut m, &mut members);
    assert_eq!(members[0].owned.len(), 4, "nobody else is in the group");
    assert_eq!(m.node.groups()[0].members, 1);
}

#[test]
fn a_commit_names_the_epoch_of_its_member() {
    let mut m = machine();
    let mut members = [Member::join(&mut m, "a")];
    settle(&mut m, &mut members);
    let commit = |epoch| ottla_protocol::messages::OffsetCommitRequest {
        member_id: "a".into(),
        generation_id_or_member_epoch: epoch,
        ..commit_of("readers", 3)
    };
    assert_eq!(code_of(&m.ask(9, commit(members[0].epoch))), ErrorCode::None);
    assert_eq!(code_of(&m.ask(9, commit(members[0].epoch + 1))), ErrorCode::StaleMemberEpoch);
    assert_eq!(committed(&mut m, "readers"), Ok(3));
}

#[test]
fn an_empty_group_is_deleted_with_all_its_records() {
    let mut m = machine();
    let mut members = [Member::join(&mut m, "a")];
    settle(&mut m, &mut members);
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
fn a_group_changes_its_protocol_and_changes_back() {
    let mut m = machine();
    let (classic, generation) = settle_one(&mut m);
    let mut members = [Member::join(&mut m, "new")];
    assert_eq!(listed(&mut m)[0].0, "consumer");
    assert_eq!(heartbeat(&mut m, &classic, generation), ErrorCode::RebalanceInProgress);
    m.restart();
    assert_eq!(listed(&mut m)[0].0, "consumer");
    members[0].beat(&mut m);
    members[0].leave(&mut m);
    assert_eq!(listed(&mut m), [("classic".into(), "PreparingRebalance".into())]);
    // It commits what it has read, and keeps it.
    assert_eq!(heartbeat(&mut m, &classic, generation), ErrorCode::RebalanceInProgress);
    let commit = ottla_protocol::messages::OffsetCommitRequest {
        member_id: classic.clone(),
        generation_id_or_member_epoch: generation,
        ..commit_of("readers", 3)
    };
    assert_eq!(code_of(&m.ask(8, commit)), ErrorCode::None);
    let rejoin = m.send(6, join_of(&classic));
    m.pass(0);
    assert_eq!(joined(m.answer(rejoin)).error_code, 0);
}

#[test]
fn what_the_last_consumer_had_finds_a_reader_though_the_node_restarts() {
    let mut m = machine();
    let (classic, _) = settle_one(&mut m);
    let mut members = [Member::join(&mut m, "new")];
    members[0].beat(&mut m);
    members[0].leave(&mut m);
    for _ in 0..2 {
        m.restart();
        assert_eq!(listed(&mut m), [("classic".into(), "PreparingRebalance".into())]);
    }
    let rejoin = m.send(6, join_of(&classic));
    m.pass(0);
    let answer = joined(m.answer(rejoin));
    assert_eq!((answer.error_code, &answer.leader, answer.members.len()), (0, &classic, 1));
    take_everything(&mut m, &classic, answer.generation_id);
    m.restart();
    assert_eq!(listed(&mut m), [("classic".into(), "Stable".into())], "all has its reader");
}

#[test]
fn a_group_has_settings_of_its_own_within_the_nodes_bounds() {
    let mut m = machine();
    let mut members = [Member::join(&mut m, "a")];
    let alter = |m: &mut Machine, value: &str| {
        let config = AlterableConfig {
            name: "consumer.heartbeat.interval.ms".into(),
            value: Some(value.into()),
            ..Default::default()
        };
        let resource = AlterConfigsResource {
            resource_type: 32,
            resource_name: "readers".into(),
            configs: vec![config],
            ..Default::default()
        };
        let body = m.ask(1, IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() });
        let ResponseBody::IncrementalAlterConfigs(response) = body else { panic!("{body:?}") };
        ErrorCode::from_code(response.responses[0].error_code)
    };
    assert_eq!(alter(&mut m, "16000"), Some(ErrorCode::InvalidConfig), "the node allows 15000 at most");
    assert_eq!(alter(&mut m, "7000"), Some(ErrorCode::None));
    settle(&mut m, &mut members);
    let request = members[0].request(&m);
    assert_eq!(beat(&mut m, request).heartbeat_interval_ms, 7000);
}
