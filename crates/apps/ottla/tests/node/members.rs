//! Consumer group request builders and a simple group member.

use std::net::SocketAddr;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerProtocolSubscription, FindCoordinatorRequest, HeartbeatRequest,
    JoinGroupRequest, JoinGroupResponse, OffsetCommitRequest, OffsetFetchRequest, ResponseBody, SyncGroupRequest,
    SyncGroupResponse,
};
use ottla_protocol::wire::{Message as _, Writer};

use crate::testkit::{Client, call, wait_until};

pub(crate) const JOIN_VERSION: i16 = 9;
pub(crate) const SYNC_VERSION: i16 = 5;
pub(crate) const HEARTBEAT_VERSION: i16 = 4;
/// The highest OffsetCommit version without topic ids.
pub(crate) const COMMIT_VERSION: i16 = 9;
pub(crate) const OFFSET_FETCH_VERSION: i16 = 9;
pub(crate) const CONSUMER_HEARTBEAT_VERSION: i16 = 1;

/// Returns the JoinGroup metadata of a consumer subscribed to `target`.
fn subscription() -> Bytes {
    let subscription = ConsumerProtocolSubscription { topics: vec!["target".to_owned()], ..Default::default() };
    let mut w = Writer::new();
    w.i16(0);
    subscription.encode(&mut w, 0).unwrap();
    w.into_bytes()
}

pub(crate) fn join(group: &str, member_id: &str) -> JoinGroupRequest {
    let protocol =
        JoinGroupRequestProtocol { name: "range".to_owned(), metadata: subscription(), ..Default::default() };
    JoinGroupRequest {
        group_id: group.to_owned(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        member_id: member_id.to_owned(),
        protocol_type: "consumer".to_owned(),
        protocols: vec![protocol],
        ..Default::default()
    }
}

/// Builds the leader's SyncGroup request from pairs of member id and assignment.
pub(crate) fn sync(group: &str, member_id: &str, generation_id: i32, assignments: &[(&str, &str)]) -> SyncGroupRequest {
    let assignment = |(member_id, assignment): &(&str, &str)| SyncGroupRequestAssignment {
        member_id: (*member_id).to_owned(),
        assignment: Bytes::copy_from_slice(assignment.as_bytes()),
        ..Default::default()
    };
    SyncGroupRequest {
        group_id: group.to_owned(),
        generation_id,
        member_id: member_id.to_owned(),
        protocol_type: Some("consumer".to_owned()),
        protocol_name: Some("range".to_owned()),
        assignments: assignments.iter().map(assignment).collect(),
        ..Default::default()
    }
}

pub(crate) fn heartbeat(group: &str, member_id: &str, generation_id: i32) -> HeartbeatRequest {
    HeartbeatRequest {
        group_id: group.to_owned(),
        generation_id,
        member_id: member_id.to_owned(),
        ..Default::default()
    }
}

/// Builds an OffsetCommit request for partition 0 of `target`.
pub(crate) fn commit(group: &str, member_id: &str, generation_id: i32, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: offset,
        committed_leader_epoch: -1,
        committed_metadata: Some("note".to_owned()),
        ..Default::default()
    };
    let topic =
        OffsetCommitRequestTopic { name: "target".to_owned(), partitions: vec![partition], ..Default::default() };
    OffsetCommitRequest {
        group_id: group.to_owned(),
        generation_id_or_member_epoch: generation_id,
        member_id: member_id.to_owned(),
        retention_time_ms: -1,
        topics: vec![topic],
        ..Default::default()
    }
}

pub(crate) fn offset_fetch(group: &str) -> OffsetFetchRequest {
    let topics =
        OffsetFetchRequestTopics { name: "target".to_owned(), partition_indexes: vec![0], ..Default::default() };
    let group = OffsetFetchRequestGroup {
        group_id: group.to_owned(),
        member_epoch: -1,
        topics: Some(vec![topics]),
        ..Default::default()
    };
    OffsetFetchRequest { groups: vec![group], ..Default::default() }
}

/// Builds a KIP-848 heartbeat. With epoch 0 it is a join and includes the subscription. With any other epoch it reports
/// no changes.
pub(crate) fn consumer_heartbeat(group: &str, member_id: &str, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    let joins = member_epoch == 0;
    ConsumerGroupHeartbeatRequest {
        group_id: group.to_owned(),
        member_id: member_id.to_owned(),
        member_epoch,
        rebalance_timeout_ms: if joins { 60_000 } else { -1 },
        subscribed_topic_names: joins.then(|| vec!["target".to_owned()]),
        topic_partitions: joins.then(Vec::new),
        ..Default::default()
    }
}

/// Waits until the node that `client` is connected to coordinates the group and has loaded its offsets. The
/// FindCoordinator request creates the offsets topic if it does not exist.
pub(crate) fn find_coordinator(client: &mut Client, group: &str) {
    wait_until(|| {
        let request = FindCoordinatorRequest { coordinator_keys: vec![group.to_owned()], ..Default::default() };
        call!(client, FindCoordinator, 4, request).coordinators[0].error_code == 0 && committed(client, group).is_ok()
    });
}

/// Returns the committed offset of partition 0 of `target`, or -1 if there is none.
pub(crate) fn committed(client: &mut Client, group: &str) -> Result<i64, ErrorCode> {
    let response = call!(client, OffsetFetch, OFFSET_FETCH_VERSION, offset_fetch(group));
    match response.groups[0].error_code {
        0 => Ok(response.groups[0].topics[0].partitions[0].committed_offset),
        code => Err(ErrorCode::from_code(code).unwrap()),
    }
}

/// Sends an OffsetCommit request and returns the error code of its first partition.
pub(crate) fn send_commit(client: &mut Client, request: OffsetCommitRequest) -> ErrorCode {
    let response = call!(client, OffsetCommit, COMMIT_VERSION, request);
    ErrorCode::from_code(response.topics[0].partitions[0].error_code).unwrap()
}

pub(crate) fn expect_join_response(response: ResponseBody) -> JoinGroupResponse {
    let ResponseBody::JoinGroup(response) = response else { panic!("unexpected response type") };
    response
}

pub(crate) fn expect_sync_response(response: ResponseBody) -> SyncGroupResponse {
    let ResponseBody::SyncGroup(response) = response else { panic!("unexpected response type") };
    response
}

/// The only member of a classic group.
pub(crate) struct SoleMember {
    pub(crate) client: Client,
    pub(crate) group: String,
    pub(crate) member_id: String,
    pub(crate) generation_id: i32,
}

impl SoleMember {
    pub(crate) fn join(address: SocketAddr, group: &str) -> Self {
        Self::join_with_assignment(address, group, "all")
    }

    pub(crate) fn join_with_assignment(address: SocketAddr, group: &str, assignment: &str) -> Self {
        let mut client = Client::connect(address);
        find_coordinator(&mut client, group);
        let mut send_join =
            |body: JoinGroupRequest| expect_join_response(client.request(JOIN_VERSION, &body.into()).unwrap());
        let member_id = send_join(join(group, "")).member_id;
        let response = send_join(join(group, &member_id));
        assert_eq!((response.error_code, &response.leader), (0, &member_id), "{response:?}");
        let generation_id = response.generation_id;
        let body = sync(group, &member_id, generation_id, &[(&member_id, assignment)]);
        assert_eq!(expect_sync_response(client.request(SYNC_VERSION, &body.into()).unwrap()).assignment, assignment);
        Self { client, group: group.to_owned(), member_id, generation_id }
    }

    /// Sends a heartbeat and returns its error code.
    pub(crate) fn heartbeat(&mut self) -> ErrorCode {
        let body = heartbeat(&self.group, &self.member_id, self.generation_id);
        let response = call!(self.client, Heartbeat, HEARTBEAT_VERSION, body);
        ErrorCode::from_code(response.error_code).unwrap()
    }

    /// Commits an offset and verifies it with OffsetFetch.
    pub(crate) fn commit(&mut self, offset: i64) {
        let body = commit(&self.group, &self.member_id, self.generation_id, offset);
        assert_eq!(send_commit(&mut self.client, body), ErrorCode::None);
        assert_eq!(committed(&mut self.client, &self.group), Ok(offset));
    }
}
