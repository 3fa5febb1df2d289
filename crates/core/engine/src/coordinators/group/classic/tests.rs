//! Tests of a classic group under a virtual clock. Each test checks one rule of the protocol.

mod properties;

use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use ottla_protocol::messages::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, SyncGroupRequest,
    SyncGroupResponse,
};

use super::*;
use crate::primitives::time::Mono;

const SETTINGS: Settings = Settings {
    min_session_timeout_ms: 6_000,
    max_session_timeout_ms: 1_800_000,
    initial_rebalance_delay_ms: 3_000,
    max_size: 100,
};

fn at(ms: u64) -> Now {
    Now { mono: Mono::from_micros(ms * 1000), wall: Timestamp::new(1_000_000 + i64::try_from(ms).unwrap()) }
}

fn join_request(member_id: &str, instance_id: Option<&str>, protocols: &[(&str, &str)]) -> JoinGroupRequest {
    let protocol = |(name, metadata): &(&str, &str)| JoinGroupRequestProtocol {
        name: (*name).to_string(),
        metadata: Bytes::copy_from_slice(metadata.as_bytes()),
        ..JoinGroupRequestProtocol::default()
    };
    JoinGroupRequest {
        group_id: "g".to_string(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.to_string(),
        group_instance_id: instance_id.map(ToString::to_string),
        protocol_type: "consumer".to_string(),
        protocols: protocols.iter().map(protocol).collect(),
        ..JoinGroupRequest::default()
    }
}

struct Harness {
    group: ClassicGroup,
    settings: Settings,
    ms: u64,
    last_request: u64,
    last_uuid: u128,
    out: Outcome,
}

impl Harness {
    fn new() -> Self {
        let group = ClassicGroup::new("g".to_string(), at(0));
        Self { group, settings: SETTINGS, ms: 0, last_request: 0, last_uuid: 0, out: Outcome::default() }
    }

    fn caller(&mut self, version: i16) -> Caller<'static> {
        self.last_request += 1;
        Caller { request: RequestId(self.last_request), version, client_id: "c", peer: "h:1" }
    }

    fn join_with(&mut self, version: i16, request: &JoinGroupRequest) -> RequestId {
        let caller = self.caller(version);
        let mut new_uuid = || {
            self.last_uuid += 1;
            Uuid::from_u128(self.last_uuid)
        };
        self.group.join(&caller, request, &self.settings, &mut new_uuid, at(self.ms), &mut self.out);
        caller.request
    }

    fn join(&mut self, version: i16, member_id: &str, instance_id: Option<&str>) -> RequestId {
        self.join_with(version, &join_request(member_id, instance_id, &[("range", "")]))
    }

    fn sync(&mut self, member_id: &str, generation_id: i32, parts: &[(&str, &str)]) -> RequestId {
        let caller = self.caller(5);
        let part = |(id, part): &(&str, &str)| SyncGroupRequestAssignment {
            member_id: (*id).to_string(),
            assignment: Bytes::copy_from_slice(part.as_bytes()),
            ..SyncGroupRequestAssignment::default()
        };
        let request = SyncGroupRequest {
            group_id: "g".to_string(),
            generation_id,
            member_id: member_id.to_string(),
            assignments: parts.iter().map(part).collect(),
            protocol_type: Some(self.group.protocol_type.clone().unwrap_or_default()),
            protocol_name: Some(self.group.protocol.clone().unwrap_or_default()),
            ..SyncGroupRequest::default()
        };
        self.group.sync(&caller, &request, at(self.ms), &mut self.out);
        caller.request
    }

    fn heartbeat(&mut self, member_id: &str, instance_id: Option<&str>, generation_id: i32) -> ErrorCode {
        let caller = self.caller(4);
        let request = HeartbeatRequest {
            group_id: "g".to_string(),
            generation_id,
            member_id: member_id.to_string(),
            group_instance_id: instance_id.map(ToString::to_string),
            ..HeartbeatRequest::default()
        };
        self.group.heartbeat(&caller, &request, at(self.ms), &mut self.out);
        let ResponseBody::Heartbeat(response) = self.take_response(caller.request).unwrap() else {
            panic!("not a heartbeat")
        };
        ErrorCode::from_code(response.error_code).unwrap()
    }

    fn leave(&mut self, version: i16, members: &[(&str, Option<&str>)]) -> LeaveGroupResponse {
        let caller = self.caller(version);
        let identity = |(id, instance): &(&str, Option<&str>)| MemberIdentity {
            member_id: (*id).to_string(),
            group_instance_id: instance.map(ToString::to_string),
            ..MemberIdentity::default()
        };
        let request = LeaveGroupRequest {
            group_id: "g".to_string(),
            member_id: members[0].0.to_string(),
            members: members.iter().map(identity).collect(),
            ..LeaveGroupRequest::default()
        };
        self.group.leave(&caller, &request, at(self.ms), &mut self.out);
        let ResponseBody::LeaveGroup(response) = self.take_response(caller.request).unwrap() else {
            panic!("not a leave")
        };
        response
    }

    fn advance(&mut self, ms: u64) {
        self.ms += ms;
        self.group.tick(at(self.ms), &mut self.out);
    }

    fn write(&mut self, result: Result<(), ErrorCode>) {
        for write in core::mem::take(&mut self.out.writes) {
            self.group.on_write_complete(write.token, result, at(self.ms), &mut self.out);
        }
    }

    fn take_response(&mut self, request: RequestId) -> Option<ResponseBody> {
        let index = self.out.replies.iter().position(|(id, _)| *id == request)?;
        Some(self.out.replies.remove(index).1)
    }

    fn joined(&mut self, request: RequestId) -> JoinGroupResponse {
        let Some(ResponseBody::JoinGroup(response)) = self.take_response(request) else {
            panic!("no JoinGroup response")
        };
        response
    }

    fn synced(&mut self, request: RequestId) -> SyncGroupResponse {
        let Some(ResponseBody::SyncGroup(response)) = self.take_response(request) else {
            panic!("no SyncGroup response")
        };
        response
    }

    fn join_error(&mut self, request: RequestId) -> ErrorCode {
        ErrorCode::from_code(self.joined(request).error_code).unwrap()
    }

    fn sync_error(&mut self, request: RequestId) -> ErrorCode {
        ErrorCode::from_code(self.synced(request).error_code).unwrap()
    }

    /// Creates a stable group with one member per instance id (`None` for a dynamic member). The first member is the
    /// leader. Also returns the member ids.
    fn stable(instances: &[Option<&str>]) -> (Self, Vec<String>) {
        let mut harness = Self::new();
        let requests: Vec<_> = instances.iter().map(|instance| harness.join(3, "", *instance)).collect();
        harness.advance(3_000);
        harness.advance(3_000);
        let ids: Vec<_> = requests.into_iter().map(|request| harness.joined(request).member_id).collect();
        let parts: Vec<_> = ids.iter().map(|id| (id.as_str(), id.as_str())).collect();
        let requests: Vec<_> = ids.iter().map(|id| harness.sync(id, 1, &parts)).collect();
        harness.write(Ok(()));
        for (id, request) in ids.iter().zip(requests) {
            assert_eq!(harness.synced(request).assignment, id.as_bytes());
        }
        assert_eq!(harness.group.state(), State::Stable);
        harness.out = Outcome::default();
        (harness, ids)
    }
}

#[test]
fn join_validation_follows_kafka_order() {
    let mut harness = Harness::new();
    let mut request = join_request("x", None, &[]);
    request.group_id.clear();
    request.session_timeout_ms = 5_999;
    let id = harness.join_with(9, &request);
    assert_eq!(harness.join_error(id), ErrorCode::InvalidGroupId);
    request.group_id = "g".to_string();
    let id = harness.join_with(9, &request);
    assert_eq!(harness.join_error(id), ErrorCode::InvalidSessionTimeout);
    request.session_timeout_ms = 6_000;
    let id = harness.join_with(9, &request);
    assert_eq!(harness.join_error(id), ErrorCode::InconsistentGroupProtocol);
    let id = harness.join(9, "x", None);
    let response = harness.joined(id);
    assert_eq!(response.error_code, ErrorCode::UnknownMemberId.code());
    assert_eq!((response.generation_id, response.member_id.as_str(), response.protocol_name), (-1, "x", None));
    harness.group.unload(ErrorCode::NotCoordinator, &mut harness.out);
    let id = harness.join(9, "", None);
    assert_eq!(harness.join_error(id), ErrorCode::CoordinatorNotAvailable);
}

#[test]
fn join_with_too_many_protocols_is_rejected() {
    let mut harness = Harness::new();
    let names: Vec<_> = (0..1001).map(|at| alloc::format!("p{at}")).collect();
    let offers: Vec<_> = names.iter().map(|name| (name.as_str(), "")).collect();
    let id = harness.join_with(4, &join_request("", None, &offers));
    assert_eq!(harness.join_error(id), ErrorCode::InconsistentGroupProtocol);
    let id = harness.join_with(4, &join_request("", None, &offers[1..]));
    assert_eq!(harness.join_error(id), ErrorCode::MemberIdRequired);
}

#[test]
fn pending_member_id_expires() {
    let mut harness = Harness::new();
    let first = harness.join(4, "", None);
    let response = harness.joined(first);
    assert_eq!(response.error_code, ErrorCode::MemberIdRequired.code());
    assert!(response.member_id.starts_with("c-"));
    assert_eq!(harness.group.state(), State::Empty);
    let with_instance = harness.join(5, &response.member_id, Some("i"));
    assert_eq!(harness.join_error(with_instance), ErrorCode::UnknownMemberId);
    harness.advance(10_000);
    let late = harness.join(4, &response.member_id, None);
    assert_eq!(harness.join_error(late), ErrorCode::UnknownMemberId);
    assert_eq!(harness.group.next_deadline(), None);
}

#[test]
fn initial_rebalance_delay_extends_while_members_join() {
    let mut harness = Harness::new();
    let a = harness.join(3, "", None);
    harness.advance(2_000);
    let b = harness.join(3, "", None);
    harness.advance(1_000);
    assert!(harness.out.replies.is_empty());
    assert_eq!(harness.group.next_deadline(), Some(at(6_000).mono));
    harness.advance(3_000);
    let a = harness.joined(a);
    let b = harness.joined(b);
    assert_eq!((a.generation_id, b.generation_id), (1, 1));
    assert_eq!((&a.leader, &b.leader), (&a.member_id, &a.member_id));
    assert_eq!((a.members.len(), b.members.len()), (2, 0));
}

#[test]
fn first_join_completes_immediately_without_initial_delay() {
    let mut harness = Harness::new();
    harness.settings.initial_rebalance_delay_ms = 0;
    let a = harness.join(3, "", None);
    assert_eq!(harness.joined(a).generation_id, 1);
}

#[test]
fn the_protocol_with_the_most_votes_wins() {
    let mut harness = Harness::new();
    let lists: [&[(&str, &str)]; 3] =
        [&[("a", "1"), ("b", "1")], &[("only", ""), ("b", "2"), ("a", "2")], &[("b", "3"), ("a", "3")]];
    let joins = lists.map(|list| harness.join_with(7, &join_request("", None, list)));
    let ids = joins.map(|id| harness.joined(id).member_id);
    let joins: Vec<_> = ids.iter().zip(lists).map(|(id, l)| harness.join_with(7, &join_request(id, None, l))).collect();
    harness.advance(3_000);
    harness.advance(3_000);
    let leader = harness.joined(joins[0]);
    assert_eq!(leader.protocol_name.as_deref(), Some("b"));
    assert_eq!(leader.protocol_type.as_deref(), Some("consumer"));
    let metadata: Vec<_> = leader.members.iter().map(|member| member.metadata.as_ref()).collect();
    assert_eq!(metadata, [b"1", b"2", b"3"]);
    let incompatible = harness.join_with(7, &join_request("", None, &[("only", "")]));
    assert_eq!(harness.join_error(incompatible), ErrorCode::InconsistentGroupProtocol);
}

#[test]
fn rejoin_rebalances_only_for_leader_or_changed_metadata() {
    let (mut harness, ids) = Harness::stable(&[None, None]);
    let follower = harness.join(3, &ids[1], None);
    let response = harness.joined(follower);
    assert_eq!((response.generation_id, response.members.len()), (1, 0));
    assert_eq!(harness.group.state(), State::Stable);
    let leader = harness.join(3, &ids[0], None);
    assert!(harness.take_response(leader).is_none());
    assert_eq!(harness.out.changes, [Change::RebalanceStarted { trigger: Trigger::LeaderRejoined }]);
    assert_eq!(harness.heartbeat(&ids[1], None, 1), ErrorCode::RebalanceInProgress);
    let follower = harness.join(3, &ids[1], None);
    assert_eq!((harness.joined(leader).members.len(), harness.joined(follower).generation_id), (2, 2));
    // In CompletingRebalance, a retried join gets the same response, including the member list for the leader.
    let leader = harness.join(3, &ids[0], None);
    assert_eq!(harness.joined(leader).members.len(), 2);
    let changed = harness.join_with(3, &join_request(&ids[1], None, &[("range", "other")]));
    assert!(harness.take_response(changed).is_none());
    assert_eq!(harness.group.state(), State::PreparingRebalance);
}

#[test]
fn member_that_does_not_rejoin_is_removed_unless_static() {
    let (mut harness, ids) = Harness::stable(&[None, Some("i"), None]);
    let mut request = join_request(&ids[2], None, &[("range", "other")]);
    request.session_timeout_ms = 100_000;
    for id in &ids[..2] {
        let key = harness.group.members.find(id).unwrap();
        harness.group.members.get_mut(key).unwrap().session_timeout_ms = 100_000;
        assert_eq!(harness.heartbeat(id, None, 1), ErrorCode::None);
    }
    let join = harness.join_with(3, &request);
    harness.advance(60_000);
    let response = harness.joined(join);
    assert_eq!(response.leader, ids[2], "the old leader did not rejoin, so the member that did must lead");
    let members: Vec<_> = response.members.iter().map(|member| member.member_id.as_str()).collect();
    assert_eq!(members, [ids[1].as_str(), ids[2].as_str()]);
}

#[test]
fn sync_responses_wait_for_the_group_record() {
    let mut harness = Harness::new();
    let joins = [harness.join(3, "", None), harness.join(3, "", None)];
    harness.advance(3_000);
    harness.advance(3_000);
    let [a, b] = joins.map(|id| harness.joined(id).member_id);
    let follower = harness.sync(&b, 1, &[]);
    let leader = harness.sync(&a, 1, &[(&a, "x")]);
    assert!(harness.out.replies.is_empty());
    assert_eq!(harness.out.writes.len(), 1);
    assert_eq!(harness.out.writes[0].record.members[0].assignment, "x");
    harness.write(Err(ErrorCode::CoordinatorNotAvailable));
    assert_eq!(harness.sync_error(follower), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(harness.sync_error(leader), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(harness.group.state(), State::PreparingRebalance);
    let joins = [harness.join(3, &a, None), harness.join(3, &b, None)];
    assert_eq!(joins.map(|id| harness.joined(id).generation_id), [2, 2]);
    let leader = harness.sync(&a, 2, &[(&a, "x")]);
    harness.write(Ok(()));
    assert_eq!(harness.synced(leader).assignment, "x");
    let follower = harness.sync(&b, 2, &[]);
    assert_eq!(harness.synced(follower).assignment, "");
}

#[test]
fn stale_write_completion_is_ignored() {
    let mut harness = Harness::new();
    harness.settings.initial_rebalance_delay_ms = 0;
    let join = harness.join(3, "", None);
    let a = harness.joined(join).member_id;
    let sync = harness.sync(&a, 1, &[(&a, "x")]);
    let other = harness.join(3, "", None);
    assert_eq!(harness.sync_error(sync), ErrorCode::RebalanceInProgress);
    harness.write(Ok(()));
    assert_eq!(harness.group.state(), State::PreparingRebalance);
    assert!(harness.take_response(other).is_none());
}

#[test]
fn heartbeat_and_sync_validation_follows_kafka_order() {
    let (mut harness, ids) = Harness::stable(&[None, Some("i")]);
    assert_eq!(harness.heartbeat(&ids[1], Some("unknown"), 7), ErrorCode::UnknownMemberId);
    assert_eq!(harness.heartbeat(&ids[0], Some("i"), 7), ErrorCode::FencedInstanceId);
    assert_eq!(harness.heartbeat("x", None, 7), ErrorCode::UnknownMemberId);
    assert_eq!(harness.heartbeat(&ids[0], None, 7), ErrorCode::IllegalGeneration);
    assert_eq!(harness.heartbeat(&ids[0], None, 1), ErrorCode::None);
    let caller = harness.caller(5);
    let request = SyncGroupRequest {
        group_id: "g".to_string(),
        generation_id: 1,
        member_id: ids[0].clone(),
        protocol_type: Some("consumer".to_string()),
        protocol_name: Some("sticky".to_string()),
        ..SyncGroupRequest::default()
    };
    let nameless = SyncGroupRequest { protocol_name: None, ..request.clone() };
    for request in [request, nameless] {
        harness.group.sync(&caller, &request, at(harness.ms), &mut harness.out);
        assert_eq!(harness.sync_error(caller.request), ErrorCode::InconsistentGroupProtocol);
    }
}

#[test]
fn a_member_that_never_syncs_is_removed() {
    let mut harness = Harness::new();
    let joins = [harness.join(3, "", None), harness.join(3, "", None)];
    harness.advance(3_000);
    harness.advance(3_000);
    let [a, b] = joins.map(|id| harness.joined(id).member_id);
    let sync = harness.sync(&b, 1, &[]);
    for _ in 0..12 {
        assert_eq!(harness.heartbeat(&a, None, 1), ErrorCode::None);
        harness.advance(5_000);
    }
    assert_eq!(harness.sync_error(sync), ErrorCode::RebalanceInProgress);
    assert!(harness.out.changes.contains(&Change::Left { member_id: a, reason: LeaveReason::DidNotSync }));
    assert_eq!(harness.group.state(), State::PreparingRebalance);
}

#[test]
fn members_leave_one_by_one_or_in_a_batch() {
    let (mut harness, ids) = Harness::stable(&[None, Some("i"), None]);
    assert_eq!(harness.leave(2, &[("x", None)]).error_code, ErrorCode::UnknownMemberId.code());
    let response = harness.leave(3, &[("", Some("i")), ("x", None), (&ids[0], Some("i")), (&ids[0], None)]);
    let codes: Vec<_> = response.members.iter().map(|member| member.error_code).collect();
    let unknown = ErrorCode::UnknownMemberId.code();
    assert_eq!((response.error_code, codes), (0, vec![0, unknown, unknown, 0]));
    let rebalances = harness.out.changes.iter().filter(|change| matches!(change, Change::RebalanceStarted { .. }));
    assert_eq!(rebalances.count(), 1);
    assert_eq!(harness.leave(0, &[(&ids[2], None)]).error_code, 0);
    assert_eq!((harness.group.state(), harness.group.generation()), (State::Empty, 2));
    assert!(harness.out.writes[0].record.members.is_empty());
}

#[test]
fn static_member_rejoins_without_a_rebalance() {
    for (version, skips) in [(8, false), (9, true)] {
        let (mut harness, ids) = Harness::stable(&[Some("i"), None]);
        let join = harness.join(version, "", Some("i"));
        assert!(harness.take_response(join).is_none(), "the group record is not written yet");
        harness.write(Ok(()));
        let response = harness.joined(join);
        assert_eq!((response.generation_id, response.skip_assignment), (1, skips));
        assert_eq!((response.leader == response.member_id, response.members.len()), (skips, if skips { 2 } else { 0 }));
        assert_eq!(harness.heartbeat(&ids[0], Some("i"), 1), ErrorCode::FencedInstanceId);
        let sync = harness.sync(&response.member_id, 1, &[]);
        assert_eq!(harness.synced(sync).assignment, ids[0].as_bytes());
    }
}

#[test]
fn static_member_replacement_is_rolled_back_if_the_write_fails() {
    let (mut harness, ids) = Harness::stable(&[Some("i"), None]);
    let join = harness.join(9, "", Some("i"));
    harness.write(Err(ErrorCode::NotCoordinator));
    assert_eq!(harness.join_error(join), ErrorCode::NotCoordinator);
    assert_eq!(harness.heartbeat(&ids[0], Some("i"), 1), ErrorCode::None);
    assert_eq!(harness.group.to_record().leader, Some(ids[0].clone()));
}

#[test]
fn parked_join_of_replaced_static_member_is_fenced() {
    let mut harness = Harness::new();
    let old = harness.join(5, "", Some("i"));
    let new = harness.join(5, "", Some("i"));
    assert_eq!(harness.join_error(old), ErrorCode::FencedInstanceId);
    harness.advance(3_000);
    assert_eq!(harness.joined(new).members.len(), 1);
}

#[test]
fn full_group_accepts_rejoins_and_rejects_new_members() {
    let (mut harness, ids) = Harness::stable(&[Some("i"), None]);
    harness.settings.max_size = 2;
    let join = harness.join(3, "", None);
    assert_eq!(harness.join_error(join), ErrorCode::GroupMaxSizeReached);
    let join = harness.join(3, &ids[1], None);
    assert_eq!(harness.join_error(join), ErrorCode::None);
    // A lower limit takes effect at the next rebalance, which rejects the last member to rejoin.
    harness.settings.max_size = 1;
    let leader = harness.join(5, &ids[0], Some("i"));
    let last = harness.join(3, &ids[1], None);
    let response = harness.joined(last);
    assert_eq!((response.error_code, response.member_id.as_str()), (ErrorCode::GroupMaxSizeReached.code(), ""));
    assert_eq!(harness.joined(leader).members.len(), 1);
}

#[test]
fn a_new_member_is_removed_after_five_minutes_of_waiting() {
    let (mut harness, ids) = Harness::stable(&[None]);
    let mut request = join_request("", None, &[("range", "")]);
    request.rebalance_timeout_ms = 1_000_000;
    let join = harness.join_with(3, &request);
    for _ in 0..60 {
        assert_eq!(harness.heartbeat(&ids[0], None, 1), ErrorCode::RebalanceInProgress);
        assert!(harness.take_response(join).is_none());
        harness.advance(5_000);
    }
    let response = harness.joined(join);
    assert_eq!((response.error_code, response.member_id.as_str()), (ErrorCode::UnknownMemberId.code(), ""));
}

#[test]
fn offset_commit_requires_the_current_generation() {
    let mut harness = Harness::new();
    assert_eq!(harness.group.check_commit("", None, -1, at(0)), Ok(()));
    assert_eq!(harness.group.check_commit("x", None, 0, at(0)), Err(ErrorCode::UnknownMemberId));
    let (mut harness, ids) = Harness::stable(&[None, Some("i")]);
    let now = at(harness.ms);
    let mut check =
        |id: &str, instance: Option<&str>, generation| harness.group.check_commit(id, instance, generation, now);
    assert_eq!(check("", None, -1), Err(ErrorCode::UnknownMemberId));
    assert_eq!(check(&ids[0], Some("i"), 1), Err(ErrorCode::FencedInstanceId));
    assert_eq!(check(&ids[0], None, 2), Err(ErrorCode::IllegalGeneration));
    assert_eq!(check(&ids[0], None, 1), Ok(()));
    let joins = [harness.join(3, &ids[0], None)];
    assert_eq!(harness.group.check_commit(&ids[1], Some("i"), 1, now), Ok(()), "allowed while members rejoin");
    harness.join(5, &ids[1], Some("i"));
    assert_eq!(harness.joined(joins[0]).generation_id, 2);
    assert_eq!(harness.group.check_commit(&ids[0], None, 2, now), Err(ErrorCode::RebalanceInProgress));
    harness.group.unload(ErrorCode::NotCoordinator, &mut harness.out);
    assert_eq!(harness.group.check_commit("", None, -1, now), Err(ErrorCode::CoordinatorNotAvailable));
}

#[test]
fn group_round_trips_through_its_record() {
    let (harness, ids) = Harness::stable(&[None, Some("i")]);
    let record = harness.group.to_record();
    let mut loaded = ClassicGroup::load("g".to_string(), record.clone(), at(50_000));
    assert_eq!(loaded.to_record(), record);
    assert_eq!(loaded.describe(), harness.group.describe());
    assert_eq!(loaded.next_deadline(), Some(at(60_000).mono));
    assert_eq!(loaded.check_commit(&ids[1], Some("i"), 1, at(50_000)), Ok(()));
    let mut out = Outcome::default();
    loaded.on_loaded(&SETTINGS, at(50_000), &mut out);
    assert_eq!(loaded.state(), State::Stable);
    loaded.on_loaded(&Settings { max_size: 1, ..SETTINGS }, at(50_000), &mut out);
    assert_eq!(loaded.state(), State::PreparingRebalance);
    loaded.tick(at(60_000), &mut out);
    assert_eq!((loaded.state(), loaded.generation()), (State::Empty, 2));
}

#[test]
fn duplicate_member_id_in_record_is_tolerated() {
    let (mut harness, ids) = Harness::stable(&[Some("i"), Some("j")]);
    let mut record = harness.group.to_record();
    record.members[1].member_id.clone_from(&ids[0]);
    harness.group = ClassicGroup::load("g".to_string(), record, at(harness.ms));
    let joins = [harness.join(5, "", Some("i")), harness.join(5, "", Some("j"))];
    harness.advance(60_000);
    assert_eq!(joins.map(|id| harness.join_error(id)), [ErrorCode::None; 2]);
}

#[test]
fn unload_fails_parked_requests_except_cancelled_ones() {
    let (mut harness, ids) = Harness::stable(&[None, None, None]);
    let gone = harness.join(3, &ids[0], None);
    let waiting = harness.join(3, &ids[1], None);
    harness.group.cancel_request(gone, at(harness.ms));
    harness.group.unload(ErrorCode::NotCoordinator, &mut harness.out);
    assert_eq!(harness.join_error(waiting), ErrorCode::NotCoordinator);
    assert!(harness.out.replies.is_empty());
    assert_eq!((harness.group.state(), harness.group.next_deadline()), (State::Dead, None));
}

#[test]
fn subscribed_topics_are_parsed_from_member_metadata() {
    let mut harness = Harness::new();
    harness.settings.initial_rebalance_delay_ms = 0;
    assert_eq!(harness.group.subscribed_topics(), None);
    // A version 9 subscription, with a trailing field that version 3 does not have.
    let subscription = "\0\u{9}\0\0\0\u{1}\0\u{1}t\0\0\0\0\0\0\0\0\0\0\0\0\0\0more";
    harness.join_with(3, &join_request("", None, &[("range", subscription)]));
    assert_eq!(harness.group.subscribed_topics(), Some([String::from("t")].into()));
    // A version 1 subscription that has only the fields of version 0.
    harness.join_with(3, &join_request("", None, &[("range", "\0\u{1}\0\0\0\u{1}\0\u{1}u\0\0\0\0")]));
    assert_eq!(harness.group.subscribed_topics(), Some(["t", "u"].map(String::from).into()));
    harness.join_with(3, &join_request("", None, &[("range", "\0")]));
    assert_eq!(harness.group.subscribed_topics(), None);
}
