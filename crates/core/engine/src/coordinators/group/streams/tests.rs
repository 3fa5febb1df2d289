//! Tests of a streams group under a virtual clock.

mod assignor;
mod harness;
mod properties;
mod topologies;

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{PartitionId, TopicId};
use ottla_protocol::messages::streams_group_heartbeat_request::{CopartitionGroup, Endpoint, KeyValue, TaskOffset};
use ottla_protocol::messages::streams_group_heartbeat_response::TopicPartition;
use ottla_protocol::messages::{StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response};

use crate::coordinators::group::modern::{AnyGroup as _, Outcome, Protocol as _, State};
use harness::Harness;

fn codes(response: &Response) -> Vec<i8> {
    response.status.iter().flatten().map(|status| status.status_code).collect()
}

#[test]
fn first_assignment_waits_for_the_initial_delay() {
    let mut h = Harness::new(2);
    h.settings.initial_rebalance_delay_ms = 3_000;
    let response = h.heartbeat("a");
    assert_eq!((response.member_epoch, codes(&response), h.tasks("a")), (1, vec![5], String::new()));
    h.advance(2_999);
    h.converge(&["a", "b"]);
    assert_eq!((h.group.state(), h.tasks("a")), (State::Assigning, String::new()));
    h.advance(1);
    assert!(codes(&h.heartbeat("a")).is_empty());
    h.heartbeat("b");
    assert_eq!([h.tasks("a"), h.tasks("b")], ["Active 0_0", "Active 0_1"]);
    assert_eq!(h.group.state(), State::Stable);
}

/// KAFKA-19945, KAFKA-19730 and KAFKA-19661.
#[test]
fn group_is_not_ready_until_its_source_topic_exists() {
    let mut h = Harness::new(1);
    h.settings.common.rebalance_heartbeat_interval_ms = 100;
    h.set_topics(&[]);
    let response = h.heartbeat("a");
    assert_eq!(response.status.as_ref().unwrap()[0].status_detail, "Source topics in are missing.");
    assert_eq!(response.heartbeat_interval_ms, 5_000, "the application waits for two intervals, and then fails");
    let described = h.describe(&h.group);
    assert_eq!((&*described.group_state, described.topology.unwrap().subtopologies.unwrap().len()), ("NotReady", 1));

    h.set_topics(&[("in", 1), ("store", 1)]);
    assert_eq!(h.heartbeat("a").status, Some(Vec::new()));
    assert_eq!(h.load(&h.log).state(), State::Stable, "even before the new coordinator gets a heartbeat");
}

#[test]
fn standby_is_promoted_and_active_task_is_demoted_in_place() {
    let mut h = Harness::new(2);
    h.settings.standby_replicas = 1;
    h.converge(&["a"]);
    assert_eq!(h.tasks("a"), "Active 0_0, Active 0_1");
    h.heartbeat("b");
    assert_eq!(h.tasks("b"), "Standby 0_0", "the active task 0_1 has not been released");
    h.heartbeat("a");
    assert_eq!(h.tasks("a"), "Active 0_0, Standby 0_1");
    h.converge(&["a", "b"]);
    h.leave("b");
    h.lose(&h.request("a"));
    assert_eq!(h.heartbeat("a").error_code, 0, "a member that missed its promotion is not fenced");
    assert_eq!(h.tasks("a"), "Active 0_0, Active 0_1");
}

#[test]
fn changed_standby_count_starts_a_rebalance() {
    let mut h = Harness::new(1);
    h.converge(&["a", "b1", "b2"]);
    h.settings.standby_replicas = 2;
    h.converge(&["a", "b1", "b2"]);
    assert_eq!(["a", "b1", "b2"].map(|id| h.tasks(id)), ["Active 0_0", "Standby 0_0", ""]);
}

/// KAFKA-19779.
#[test]
fn stale_epoch_commits_only_tasks_that_the_member_has_owned_since() {
    let mut h = Harness::new(2);
    h.converge(&["a"]);
    let epoch = h.clients["a"].epoch;
    h.converge(&["a", "b"]);
    let commit = |topic, partition| {
        let key = h.group.durable.protocol.commit_key(topic, TopicId::default());
        h.group.check_commit(9, "a", epoch, [key.map(|key| (key, PartitionId::new(partition)))].into_iter())
    };
    assert!(h.clients["a"].epoch > epoch);
    assert_eq!(commit("in", 0), Ok(()));
    assert_eq!([commit("in", 1), commit("other", 0)], [Err(ErrorCode::StaleMemberEpoch); 2]);
}

/// KAFKA-19233.
#[test]
fn fenced_member_rejoins_with_the_same_id() {
    let mut h = Harness::new(1);
    h.heartbeat("a");
    let response = h.send(&Request { member_epoch: 99, ..h.request("a") });
    assert_eq!(response.error_code, ErrorCode::FencedMemberEpoch.code());
    assert_eq!((h.heartbeat("a").member_epoch, &*h.tasks("a")), (2, "Active 0_0"));
}

/// KAFKA-20442 and KAFKA-19372.
#[test]
fn empty_group_has_equal_epochs_and_no_subscription() {
    let mut h = Harness::new(1);
    h.heartbeat("a");
    assert!(h.group.is_subscribed("in"));
    h.advance(45_000);
    let described = h.describe(&h.group);
    assert_eq!((&*described.group_state, described.group_epoch, described.assignment_epoch), ("Empty", 3, 3));
    assert!(!h.group.is_subscribed("in"));

    let mut out = Outcome::default();
    h.group.delete(&mut out);
    h.log.append(&mut out.records);
    assert_eq!((h.load(&h.log).has_durable_state(), h.group.held_bytes()), (false, 0));
}

#[test]
fn member_that_does_not_revoke_is_removed() {
    let mut h = Harness::new(2);
    h.heartbeat("a");
    h.heartbeat("b");
    h.lose(&h.request("a"));
    h.advance(30_000);
    h.heartbeat("b");
    assert_eq!((h.group.len(), &*h.tasks("b")), (1, "Active 0_0, Active 0_1"));
}

#[test]
fn static_member_restarts_without_a_rebalance() {
    let mut h = Harness::new(2);
    let with_instance = |request| Request { instance_id: Some("one".into()), ..request };
    h.send(&with_instance(h.request("a1")));
    h.converge(&["a1", "b"]);
    let epoch = h.group.epoch();
    let tasks = h.tasks("a1");
    assert_eq!(h.send(&with_instance(h.request("a2"))).error_code, ErrorCode::UnreleasedInstanceId.code());
    h.send(&with_instance(Request { member_epoch: -2, ..h.request("a1") }));
    h.send(&with_instance(h.request("a2")));
    assert_eq!((h.group.epoch(), h.tasks("a2"), h.group.state()), (epoch, tasks, State::Stable));
}

#[test]
fn shutdown_request_reaches_every_member_until_the_group_is_empty() {
    let mut h = Harness::new(1);
    h.converge(&["a", "b"]);
    h.send(&Request { member_epoch: -1, shutdown_application: true, ..h.request("a") });
    assert_eq!(codes(&h.heartbeat("b")), [4]);
    h.leave("b");
    assert!(codes(&h.heartbeat("a")).is_empty());
}

#[test]
fn members_may_list_the_topics_of_a_join_in_any_order() {
    let mut h = Harness::new(1);
    h.set_topics(&[("in", 1), ("other", 1), ("store", 1)]);
    h.topology.subtopologies[0].source_topics.push("other".into());

    for (member, source_topics) in [("a", vec![0, 1]), ("b", vec![1, 0])] {
        h.topology.subtopologies[0].copartition_groups = vec![CopartitionGroup { source_topics, ..Default::default() }];
        assert_eq!(h.heartbeat(member).error_code, 0);
    }
}

#[test]
fn a_member_is_described_with_the_tasks_that_it_is_revoking() {
    let mut h = Harness::new(2);
    h.converge(&["a"]);
    h.heartbeat("b");
    h.heartbeat("a");

    let described = h.describe(&h.group);
    assert_eq!(described.members[0].assignment.active_tasks[0].partitions, [0, 1]);
}

#[test]
fn only_a_join_removes_a_members_rack() {
    let mut h = Harness::new(1);
    let join = h.request("a");
    h.send(&Request { rack_id: Some("east".into()), ..join.clone() });
    h.heartbeat("a");
    assert_eq!(h.describe(&h.group).members[0].rack_id.as_deref(), Some("east"));

    h.send(&join);
    assert_eq!(h.describe(&h.group).members[0].rack_id, None);
}

#[test]
fn topology_changes_only_while_the_group_is_empty() {
    let mut h = Harness::new(1);
    h.topology.epoch = 1;
    h.heartbeat("a");
    h.topology.subtopologies[0].state_changelog_topics.clear();
    assert_eq!(h.heartbeat("b").error_code, ErrorCode::StreamsInvalidTopologyEpoch.code());
    h.topology.epoch = 2;
    assert_eq!(h.heartbeat("b").error_code, ErrorCode::InvalidRequest.code());
    h.topology.epoch = 0;
    assert_eq!(codes(&h.heartbeat("b")), [0]);
    h.leave("a");
    h.leave("b");
    h.topology.epoch = 1;
    h.set_topics(&[("in", 2)]);
    h.heartbeat("c");
    assert_eq!(h.tasks("c"), "Active 0_0, Active 0_1");
}

#[test]
fn endpoint_information_is_sent_whenever_it_changes() {
    let mut h = Harness::new(3);
    for id in ["a1", "a2", "b"] {
        let user_endpoint = Some(Endpoint { host: id[..1].into(), port: 80, ..Default::default() });
        h.send(&Request { user_endpoint, ..h.request(id) });
    }
    h.converge(&["a1", "a2", "b"]);
    h.group = h.load(&h.log);
    assert_eq!(h.heartbeat("a1").partitions_by_user_endpoint, None);
    let sizes = |response: Response| {
        let size = |list: &[TopicPartition]| list.iter().map(|topic| topic.partitions.len()).sum::<usize>();
        let endpoints = response.partitions_by_user_endpoint.unwrap().into_iter();
        endpoints.map(|it| (it.user_endpoint.host, size(&it.active_partitions))).collect::<Vec<_>>()
    };
    let response = h.send(&Request { endpoint_information_epoch: -1, ..h.request("a1") });
    assert_eq!(sizes(response), [("a".into(), 2), ("b".into(), 1)]);
    h.leave("b");
    assert_eq!(sizes(h.heartbeat("a1")).len(), 1);
}

/// KAFKA-20719.
#[test]
fn cold_start_assigns_tasks_to_the_process_with_their_state() {
    let mut h = Harness::new(2);
    h.settings.initial_rebalance_delay_ms = 1;
    for (id, offsets) in [("a", [5, 90]), ("b", [80, 7])] {
        let offset =
            |(partition, offset)| TaskOffset { subtopology_id: "0".into(), partition, offset, ..Default::default() };
        h.send(&Request { task_offsets: Some((0..).zip(offsets).map(offset).collect()), ..h.request(id) });
    }
    h.advance(1);
    h.converge(&["a", "b"]);
    assert_eq!([h.tasks("a"), h.tasks("b")], ["Active 0_1", "Active 0_0"]);
    assert_eq!(h.describe(&h.group).members[0].task_offsets.len(), 2);
    h.advance(45_000);
    assert_eq!(h.group.transient.task_offset_bytes, 0);
}

#[test]
fn standby_goes_to_another_zone_and_missing_tags_are_reported() {
    let mut h = Harness::new(1);
    h.settings.standby_replicas = 1;
    h.settings.rack_aware_tags = vec!["zone".into()];
    for (id, zone) in [("a", "east"), ("b", "east"), ("c", "west")] {
        let tag = KeyValue { key: "zone".into(), value: zone.into(), ..Default::default() };
        assert!(codes(&h.send(&Request { client_tags: Some(vec![tag]), ..h.request(id) })).is_empty());
    }
    h.converge(&["a", "b", "c"]);
    assert_eq!(["a", "b", "c"].map(|id| h.tasks(id)), ["Active 0_0", "", "Standby 0_0"]);
    assert_eq!(codes(&h.heartbeat("d")), [6]);
}

#[test]
fn records_use_the_state_numbers_of_streams_groups() {
    let mut h = Harness::new(1);
    h.heartbeat("a");
    let Some(GroupRecord::StreamsCurrentAssignment(_, Some(current))) = h.log.last() else { panic!("{:?}", h.log) };
    assert_eq!((current.state, &current.active_tasks[0].assignment_epochs), (1, &Some(vec![2])));
}
