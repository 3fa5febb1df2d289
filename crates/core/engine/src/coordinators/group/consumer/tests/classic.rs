//! Classic members in consumer groups, and group upgrades and downgrades.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::consumer_protocol_subscription::TopicPartition;
use ottla_protocol::messages::group_metadata_value::MemberMetadata;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::{
    ConsumerProtocolSubscription, GroupMetadataValue, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, ResponseBody, SyncGroupRequest, SyncGroupResponse,
};
use ottla_protocol::wire::{Message, Writer};

use super::super::*;
use super::harness::{Harness, at, join, owned};
use super::records::rebuilt;
use crate::coordinators::group::classic::{self, ClassicGroup};
use crate::coordinators::group::embedded;
use crate::coordinators::group::modern::State;

pub(super) fn subscription_bytes(topics: &[&str], owned_partitions: Vec<TopicPartition>) -> Bytes {
    let topics = topics.iter().map(ToString::to_string).collect();
    let message = ConsumerProtocolSubscription { topics, owned_partitions, user_data: None, ..Default::default() };
    let mut w = Writer::new();
    w.i16(1);
    message.encode(&mut w, 1).unwrap();
    w.into_bytes()
}

pub(super) fn join_request(member_id: &str, metadata: Bytes) -> JoinGroupRequest {
    let protocol = |name: &str| JoinGroupRequestProtocol {
        name: name.to_string(),
        metadata: metadata.clone(),
        ..JoinGroupRequestProtocol::default()
    };
    JoinGroupRequest {
        group_id: "g".to_string(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.to_string(),
        group_instance_id: None,
        protocol_type: "consumer".to_string(),
        protocols: vec![protocol("range"), protocol("cooperative-sticky")],
        ..JoinGroupRequest::default()
    }
}

pub(super) fn leave(harness: &mut Harness, member_id: &str) -> ErrorCode {
    let member =
        MemberIdentity { member_id: member_id.to_string(), group_instance_id: None, ..MemberIdentity::default() };
    let request =
        LeaveGroupRequest { group_id: "g".to_string(), members: vec![member], ..LeaveGroupRequest::default() };
    let response = harness.classic(5, |group, caller, cx, _, out| group.classic_leave(caller, &request, cx, out));
    let ResponseBody::LeaveGroup(response) = response else { panic!("{response:?}") };
    ErrorCode::from_code(response.members[0].error_code).unwrap()
}

fn join_classic(harness: &mut Harness, version: i16, request: &JoinGroupRequest) -> JoinGroupResponse {
    let response = harness
        .classic(version, |group, caller, cx, new_uuid, out| group.classic_join(caller, request, cx, new_uuid, out));
    let ResponseBody::JoinGroup(response) = response else { panic!("{response:?}") };
    response
}

fn sync(harness: &mut Harness, member_id: &str, generation_id: i32) -> SyncGroupResponse {
    let request = SyncGroupRequest {
        group_id: "g".to_string(),
        member_id: member_id.to_string(),
        generation_id,
        group_instance_id: None,
        ..SyncGroupRequest::default()
    };
    let response = harness.classic(5, |group, caller, cx, _, out| group.classic_sync(caller, &request, cx, out));
    let ResponseBody::SyncGroup(response) = response else { panic!("{response:?}") };
    response
}

fn synced(harness: &mut Harness, member_id: &str, generation_id: i32) -> usize {
    let response = sync(harness, member_id, generation_id);
    assert_eq!(response.error_code, 0);
    let assigned = embedded::assignment(&response.assignment, harness.context().topics).unwrap();
    assigned.values().map(|ids| ids.len()).sum()
}

fn heartbeat(harness: &mut Harness, member_id: &str, generation_id: i32) -> ErrorCode {
    let request = HeartbeatRequest {
        group_id: "g".to_string(),
        member_id: member_id.to_string(),
        generation_id,
        group_instance_id: None,
        ..HeartbeatRequest::default()
    };
    let response = harness.classic(4, |group, caller, cx, _, out| group.classic_heartbeat(caller, &request, cx, out));
    let ResponseBody::Heartbeat(response) = response else { panic!("{response:?}") };
    ErrorCode::from_code(response.error_code).unwrap()
}

/// Returns the record of a classic group at generation 7, whose only member owns both partitions of `a`.
fn record(harness: &Harness) -> GroupMetadataValue {
    let cx = harness.context();
    let all = [(harness.topic("a"), [0, 1].into_iter().map(PartitionId::new).collect())];
    let member = MemberMetadata {
        member_id: "old".to_string(),
        group_instance_id: None,
        rebalance_timeout: 60_000,
        session_timeout: 10_000,
        subscription: subscription_bytes(&["a"], Vec::new()),
        assignment: embedded::encode_assignment(&all.into_iter().collect(), cx.topics, 1).unwrap(),
        ..MemberMetadata::default()
    };
    GroupMetadataValue {
        protocol_type: "consumer".to_string(),
        generation: 7,
        protocol: Some("range".to_string()),
        leader: Some("old".to_string()),
        members: vec![member],
        ..GroupMetadataValue::default()
    }
}

/// Upgrades the classic group with this record, as a joining consumer protocol member would.
fn upgrade(harness: &mut Harness, record: GroupMetadataValue) -> Result<(), ApiError> {
    let classic = ClassicGroup::load("g".to_string(), record, at(harness.ms));
    upgrade_group(harness, &classic)
}

fn upgrade_group(harness: &mut Harness, classic: &ClassicGroup) -> Result<(), ApiError> {
    let mut out = Outcome::default();
    let request = join("new", &["a"]);
    let group = ConsumerGroup::upgrade("g", classic, &request, &harness.context(), &mut out);
    assert!(group.is_ok() || out.records.is_empty());
    harness.group = group?;
    assert_eq!(rebuilt(&out.records).durable, harness.group.durable);
    Ok(())
}

#[test]
fn classic_group_upgrades_one_member_at_a_time() {
    let mut harness = Harness::new(&[("a", 2)]);
    let record = record(&harness);
    upgrade(&mut harness, record).unwrap();
    assert_eq!((harness.group.state(), harness.group.epoch()), (State::Stable, 7));
    assert_eq!(heartbeat(&mut harness, "old", 7), ErrorCode::None);
    let response = harness.join("new", &["a"]);
    assert_eq!(
        (response.member_epoch, harness.assigned(&response)),
        (8, Some(owned(&[]))),
        "the old member still owns all partitions"
    );

    assert_eq!(heartbeat(&mut harness, "old", 7), ErrorCode::RebalanceInProgress);
    assert_eq!(sync(&mut harness, "old", 7).error_code, ErrorCode::RebalanceInProgress.code());
    let response = join_classic(&mut harness, 9, &join_request("old", subscription_bytes(&["a"], Vec::new())));
    assert_eq!((response.error_code, response.generation_id, response.member_id.as_str()), (0, 8, "old"));
    assert_eq!(
        (response.protocol_name.as_deref(), response.leader.as_str(), response.members.len()),
        (Some("range"), "", 0)
    );
    assert_eq!(synced(&mut harness, "old", 8), 1);
    let response = harness.heartbeat("new", 8, None);
    assert_eq!(harness.assigned(&response).unwrap()["a"].len(), 1);
    assert_eq!(harness.group.state(), State::Stable);
    assert_eq!(harness.describe().members.iter().map(|m| m.member_type).collect::<Vec<_>>(), [1, 0]);

    let response = harness.join("old", &["a"]);
    assert_eq!((response.error_code, response.member_epoch), (0, 8), "the same member switches protocols");
    assert_eq!(heartbeat(&mut harness, "old", 8), ErrorCode::UnknownMemberId);
}

/// Returns the record of a classic group whose members are assigned these partitions of `a`.
fn record_with(harness: &Harness, assignments: &[&[i32]]) -> GroupMetadataValue {
    let mut record = record(harness);
    let template = record.members.remove(0);
    for (index, ids) in assignments.iter().enumerate() {
        let assigned = [(harness.topic("a"), ids.iter().copied().map(PartitionId::new).collect())];
        let assignment = embedded::encode_assignment(&assigned.into(), harness.context().topics, 1).unwrap();
        record.members.push(MemberMetadata { member_id: alloc::format!("m{index}"), assignment, ..template.clone() });
    }
    record
}

#[test]
fn an_upgrade_rebalances_unless_each_partition_has_one_owner() {
    let cases: [(&[&[i32]], _); 4] = [
        (&[&[0], &[1]], ErrorCode::None),
        (&[&[0, 5], &[1, 6]], ErrorCode::None),
        (&[&[0], &[]], ErrorCode::RebalanceInProgress),
        (&[&[0, 1], &[1]], ErrorCode::RebalanceInProgress),
    ];
    for (assignments, expected) in cases {
        let mut harness = Harness::new(&[("a", 2)]);
        let record = record_with(&harness, assignments);
        upgrade(&mut harness, record).unwrap();

        let held = harness.group.durable.members.values().flat_map(|member| member.current.assigned.values());
        assert!(held.map(|ids| ids.len()).sum::<usize>() <= 2, "{assignments:?}");
        assert_eq!(heartbeat(&mut harness, "m0", 7), expected, "{assignments:?}");
    }
}

#[test]
fn a_partition_that_a_cooperative_member_is_revoking_gets_no_second_owner() {
    let mut harness = Harness::new(&[("a", 2)]);
    let owning = |partitions: &[i32]| {
        let owned = TopicPartition { topic: "a".into(), partitions: partitions.into(), ..Default::default() };
        subscription_bytes(&["a"], vec![owned])
    };

    let mut record = record_with(&harness, &[&[0]]);
    record.members[0].subscription = owning(&[0, 1]);
    upgrade(&mut harness, record).unwrap();

    let response = harness.join("new", &["a"]);
    assert_eq!(harness.assigned(&response), Some(owned(&[])));

    join_classic(&mut harness, 9, &join_request("m0", owning(&[0])));
    let response = harness.heartbeat("new", response.member_epoch, None);
    assert_eq!(harness.assigned(&response).unwrap()["a"].len(), 1);
}

#[test]
fn group_downgrades_when_only_classic_members_remain() {
    let mut harness = Harness::new(&[("a", 2)]);
    let before = record(&harness);
    upgrade(&mut harness, before.clone()).unwrap();
    harness.join("new", &["a"]);
    let mut out = Outcome::default();
    let mut group = core::mem::replace(&mut harness.group, ConsumerGroup::new("g".to_string()));
    assert_eq!(group.downgrade(&harness.context(), &mut out), None, "a member uses the consumer protocol");
    harness.group = group;
    harness.heartbeat("new", -1, None);
    let mut group = core::mem::replace(&mut harness.group, ConsumerGroup::new("g".to_string()));
    let after = group.downgrade(&harness.context(), &mut out).unwrap();
    assert!(group.is_dead() && group.next_deadline().is_none());
    assert_eq!(group.durable, DurableState::default());
    assert_eq!(
        (after.generation, &after.protocol, &after.leader),
        (7, &before.protocol, &None),
        "the generation is the members' epoch"
    );
    assert_eq!(after.members[0].assignment, before.members[0].assignment);
    let mut classic = ClassicGroup::load("g".to_string(), after, at(0));
    classic.on_loaded(&harness.settings.classic, at(0), &mut classic::Outcome::default());
    assert_eq!((classic.state(), classic.generation()), (classic::State::PreparingRebalance, 7));

    upgrade(&mut harness, before.clone()).unwrap();
    let max_bytes = core::mem::replace(&mut harness.settings.common.member_max_bytes, 10);
    let mut group = core::mem::replace(&mut harness.group, ConsumerGroup::new("g".to_string()));
    assert_eq!(group.downgrade(&harness.context(), &mut out), None, "the members do not fit in the classic record");
    harness.settings.common.member_max_bytes = max_bytes;
    assert!(group.downgrade(&harness.context(), &mut out).is_some());

    harness.settings.migration = Migration::Upgrade;
    upgrade(&mut harness, before).unwrap();
    let mut group = core::mem::replace(&mut harness.group, ConsumerGroup::new("g".to_string()));
    assert_eq!(group.downgrade(&harness.context(), &mut out), None, "the migration policy forbids downgrades");
}

#[test]
fn ineligible_classic_groups_are_not_upgraded() {
    type Edit = fn(&mut GroupMetadataValue, &mut Settings);
    let cases: [(&str, Edit); 5] = [
        ("disabled", |_, settings| settings.migration = Migration::Downgrade),
        ("embedded protocol", |record, _| record.protocol_type = "connect".to_string()),
        ("maximum size", |_, settings| settings.common.max_size = 0),
        ("is malformed", |record, _| record.members[0].subscription = Bytes::from_static(b"\0")),
        ("custom assignor", |record, _| {
            let len = record.members[0].assignment.len();
            // The last field is the assignor's user data.
            let with_data = [&record.members[0].assignment[..len - 4], &[0, 0, 0, 1, 9]].concat();
            record.members[0].assignment = with_data.into();
        }),
    ];
    for (why, edit) in cases {
        let mut harness = Harness::new(&[("a", 2)]);
        let mut record = record(&harness);
        edit(&mut record, &mut harness.settings);
        let error = upgrade(&mut harness, record).unwrap_err();
        assert_eq!(error.code, ErrorCode::GroupIdNotFound);
        assert!(error.message.contains(why));
    }
}

#[test]
fn rebalancing_classic_group_is_not_upgraded() {
    let mut harness = Harness::new(&[("a", 2)]);
    let mut classic = ClassicGroup::load("g".to_string(), record(&harness), at(0));
    let none = classic::Settings { max_size: 0, ..harness.settings.classic };
    classic.on_loaded(&none, at(0), &mut classic::Outcome::default());
    let error = upgrade_group(&mut harness, &classic).unwrap_err();
    assert_eq!(error.code, ErrorCode::CoordinatorLoadInProgress, "the error is retriable");
    let policy = core::mem::replace(&mut harness.settings.migration, Migration::Downgrade);
    let error = upgrade_group(&mut harness, &classic).unwrap_err();
    assert_eq!(error.code, ErrorCode::GroupIdNotFound, "a retry could never succeed");
    harness.settings.migration = policy;
    upgrade_group(&mut harness, &ClassicGroup::new("g".to_string(), at(0))).unwrap();
    assert!(harness.group.is_dead(), "an empty group has no records until a member joins");
}

#[test]
fn classic_member_owns_partitions_until_it_rejoins_without_them() {
    let mut harness = Harness::new(&[("a", 2)]);
    let record = record(&harness);
    upgrade(&mut harness, record).unwrap();
    harness.join("new", &["a"]);
    let has = |ids: &[i32]| {
        let partitions = ids.to_vec();
        let owned = TopicPartition { topic: "a".to_string(), partitions, ..TopicPartition::default() };
        join_request("old", subscription_bytes(&["a"], vec![owned]))
    };
    assert_eq!(
        join_classic(&mut harness, 9, &has(&[0, 1])).generation_id,
        7,
        "the member must revoke a partition first"
    );
    assert_eq!(synced(&mut harness, "old", 7), 1);
    assert_eq!(harness.heartbeat("new", 8, None).assignment, None);
    assert_eq!(heartbeat(&mut harness, "old", 7), ErrorCode::RebalanceInProgress);
    assert_eq!(join_classic(&mut harness, 9, &has(&[0])).generation_id, 8);
    assert!(harness.heartbeat("new", 8, None).assignment.is_some());
    assert_eq!(synced(&mut harness, "old", 8), 1);
}

#[test]
fn expired_member_cannot_rejoin_with_owned_partitions() {
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("new", &["a"]);
    let owned = TopicPartition { topic: "a".to_string(), partitions: vec![0], ..TopicPartition::default() };
    let response = join_classic(&mut harness, 9, &join_request("old", subscription_bytes(&["a"], vec![owned])));
    assert_eq!(response.error_code, ErrorCode::UnknownMemberId.code());
    assert_eq!(harness.group.len(), 1);
}

#[test]
fn classic_members_are_removed_on_timeout() {
    let metadata = subscription_bytes(&["a"], Vec::new());
    type Prepare = fn(&mut Harness);
    let cases: [(LeaveReason, Prepare); 3] = [
        (LeaveReason::SessionExpired, |_| {}),
        (LeaveReason::DidNotRejoin, |harness| {
            assert_eq!(synced(harness, "old", 2), 2);
            harness.advance(1_000);
            harness.join("new", &["a"]);
        }),
        (LeaveReason::DidNotSync, |_| {}),
    ];
    for (reason, prepare) in cases {
        let mut harness = Harness::new(&[("a", 2)]);
        assert_eq!(join_classic(&mut harness, 9, &join_request("old", metadata.clone())).generation_id, 2);
        prepare(&mut harness);
        harness.changes();
        for _ in 0..14 {
            if reason != LeaveReason::SessionExpired && harness.group.durable.members.contains_key("old") {
                heartbeat(&mut harness, "old", 2);
            }
            harness.advance(5_000);
            if reason == LeaveReason::DidNotRejoin {
                harness.heartbeat("new", 3, None);
            }
        }
        let member_id: Arc<str> = "old".into();
        assert!(harness.changes().contains(&Change::Left { member_id, reason }), "{reason:?}");
    }
}

#[test]
fn member_that_repeats_its_protocols_does_not_block_other_joins() {
    let metadata = subscription_bytes(&["a"], Vec::new());
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("new", &["a"]);
    let mut repeating = join_request("", metadata.clone());
    repeating.protocols.extend(repeating.protocols.clone());
    assert_eq!(join_classic(&mut harness, 3, &repeating).error_code, 0);
    assert_eq!(join_classic(&mut harness, 9, &join_request("second", metadata)).error_code, 0);
}

#[test]
fn invalid_classic_joins_are_rejected() {
    let metadata = subscription_bytes(&["a"], Vec::new());
    let mut harness = Harness::new(&[("a", 2)]);
    harness.join("new", &["a"]);
    let response = join_classic(&mut harness, 9, &join_request("", Bytes::new()));
    assert_eq!(response.error_code, ErrorCode::MemberIdRequired.code(), "the subscription is not decoded yet");
    assert!(!response.member_id.is_empty());
    let response = join_classic(&mut harness, 3, &join_request("", metadata.clone()));
    assert_eq!((response.error_code, response.generation_id), (0, 2), "the assignment interval has not elapsed");
    type Edit = fn(&mut JoinGroupRequest);
    let cases: [(ErrorCode, Edit); 7] = [
        (ErrorCode::InvalidGroupId, |r| r.group_id.clear()),
        (ErrorCode::InvalidSessionTimeout, |r| r.session_timeout_ms = 5_999),
        (ErrorCode::InconsistentGroupProtocol, |r| r.protocol_type = "connect".to_string()),
        (ErrorCode::InconsistentGroupProtocol, |r| r.protocols.clear()),
        (ErrorCode::InconsistentGroupProtocol, |r| r.protocols.iter_mut().for_each(|p| p.name = "own".to_string())),
        (ErrorCode::InconsistentGroupProtocol, |r| r.protocols[0].metadata = Bytes::from_static(b"\0")),
        (ErrorCode::UnknownMemberId, |r| r.group_instance_id = Some("i".to_string())),
    ];
    for (code, edit) in cases {
        let mut request = join_request("m", metadata.clone());
        edit(&mut request);
        let response = join_classic(&mut harness, 9, &request);
        assert_eq!((response.error_code, response.generation_id), (code.code(), -1));
        let is_kept = matches!(code, ErrorCode::InvalidGroupId | ErrorCode::InvalidSessionTimeout);
        assert_eq!(response.member_id, if is_kept { "m" } else { "" });
    }
    assert_eq!(leave(&mut harness, "m"), ErrorCode::UnknownMemberId);
    assert_eq!(leave(&mut harness, "new"), ErrorCode::None, "an admin client may remove a consumer protocol member");
    harness.settings.migration = Migration::Disabled;
    let response = join_classic(&mut harness, 9, &join_request("m", metadata));
    assert_eq!(response.error_code, ErrorCode::InconsistentGroupProtocol.code());
}

#[test]
fn static_member_can_rejoin_with_the_other_protocol() {
    let mut harness = Harness::new(&[("a", 2)]);
    let with_instance = |member_id: &str| {
        let mut request = join_request(member_id, subscription_bytes(&["a"], Vec::new()));
        request.group_instance_id = Some("i".to_string());
        request
    };
    let first: String = join_classic(&mut harness, 9, &with_instance("")).member_id;
    let mut request = join("new", &["a"]);
    request.instance_id = Some("i".to_string());
    let response = harness.send(1, &request);
    assert_eq!((response.error_code, harness.assigned(&response)), (0, Some(owned(&[("a", &[0, 1])]))));
    assert_eq!(join_classic(&mut harness, 9, &with_instance(&first)).error_code, ErrorCode::FencedInstanceId.code());
    let last = join_classic(&mut harness, 9, &with_instance(""));
    assert_eq!((last.error_code, harness.group.len()), (0, 1));
    assert_eq!(harness.heartbeat_error("new", 2), ErrorCode::UnknownMemberId);
}
