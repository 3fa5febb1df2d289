//! BeginQuorumEpoch and EndQuorumEpoch (KIP-595).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest, EndQuorumEpochResponse,
    begin_quorum_epoch_request, begin_quorum_epoch_response, end_quorum_epoch_request, end_quorum_epoch_response,
    voters_record,
};

use super::LeaderAndEpoch;
use crate::interface::peer::Endpoint;
use crate::metadata::METADATA_TOPIC;
use crate::quorum::raft::peers::ReplicaKey;

/// Builds a BeginQuorumEpoch request. From the leader's `endpoints`, the receiver selects the one whose name matches
/// its own listener.
pub(in crate::quorum::raft) fn build_begin_epoch_request(
    cluster_id: &str,
    voter: ReplicaKey,
    leader: NodeId,
    epoch: i32,
    endpoints: &[voters_record::Endpoint],
) -> BeginQuorumEpochRequest {
    let partition = begin_quorum_epoch_request::PartitionData {
        voter_directory_id: voter.directory,
        leader_id: leader.get(),
        leader_epoch: epoch,
        ..Default::default()
    };

    let topic = begin_quorum_epoch_request::TopicData {
        topic_name: METADATA_TOPIC.to_string(),
        partitions: Vec::from([partition]),
        ..Default::default()
    };

    let listener = |e: &voters_record::Endpoint| begin_quorum_epoch_request::LeaderEndpoint {
        name: e.name.clone(),
        host: e.host.clone(),
        port: e.port,
        ..Default::default()
    };
    BeginQuorumEpochRequest {
        cluster_id: Some(cluster_id.to_string()),
        voter_id: voter.id.get(),
        topics: Vec::from([topic]),
        leader_endpoints: endpoints.iter().map(listener).collect(),
        ..Default::default()
    }
}

/// Returns the announced leader and epoch, or `None` if the request lacks the metadata partition or a leader id.
pub(in crate::quorum::raft) fn parse_begin_epoch(request: &BeginQuorumEpochRequest) -> Option<LeaderAndEpoch> {
    let partition = request.topics.first().filter(|topic| topic.topic_name == METADATA_TOPIC)?.partitions.first()?;
    let endpoint = request.leader_endpoints.first().map(|e| Endpoint { host: e.host.clone(), port: e.port });
    Some(LeaderAndEpoch {
        epoch: partition.leader_epoch,
        leader: Some(NodeId::from_wire(partition.leader_id)?),
        endpoint,
    })
}

pub(in crate::quorum::raft) fn build_begin_epoch_response(
    code: ErrorCode,
    leader_and_epoch: &LeaderAndEpoch,
) -> BeginQuorumEpochResponse {
    let partition = begin_quorum_epoch_response::PartitionData {
        error_code: code.code(),
        leader_id: leader_and_epoch.leader_id(),
        leader_epoch: leader_and_epoch.epoch,
        ..Default::default()
    };
    response!(BeginQuorumEpochResponse, begin_quorum_epoch_response, partition, leader_and_epoch)
}

/// Builds an EndQuorumEpoch request. `candidates` lists the preferred successors in order. The first successor starts
/// an election immediately.
pub(in crate::quorum::raft) fn build_end_epoch_request(
    cluster_id: &str,
    leader: NodeId,
    epoch: i32,
    candidates: impl Iterator<Item = ReplicaKey>,
) -> EndQuorumEpochRequest {
    let candidate = |key: ReplicaKey| end_quorum_epoch_request::ReplicaInfo {
        candidate_id: key.id.get(),
        candidate_directory_id: key.directory,
        ..Default::default()
    };

    let partition = end_quorum_epoch_request::PartitionData {
        leader_id: leader.get(),
        leader_epoch: epoch,
        preferred_candidates: candidates.map(candidate).collect(),
        ..Default::default()
    };

    let topic = end_quorum_epoch_request::TopicData {
        topic_name: METADATA_TOPIC.to_string(),
        partitions: Vec::from([partition]),
        ..Default::default()
    };
    EndQuorumEpochRequest { cluster_id: Some(cluster_id.to_string()), topics: Vec::from([topic]), ..Default::default() }
}

/// Returns the resigning leader with its epoch, and the preferred successors in order.
pub(in crate::quorum::raft) fn parse_end_epoch(
    request: &EndQuorumEpochRequest,
) -> Option<(LeaderAndEpoch, Vec<ReplicaKey>)> {
    let partition = request.topics.first().filter(|topic| topic.topic_name == METADATA_TOPIC)?.partitions.first()?;
    let named = partition.preferred_candidates.iter();
    let mut candidates: Vec<ReplicaKey> =
        named.map(|c| ReplicaKey { id: NodeId::new(c.candidate_id), directory: c.candidate_directory_id }).collect();
    let by_id = |id: &i32| ReplicaKey { id: NodeId::new(*id), directory: Uuid::ZERO };
    candidates.extend(partition.preferred_successors.iter().map(by_id));

    let leader_and_epoch = LeaderAndEpoch {
        epoch: partition.leader_epoch,
        leader: Some(NodeId::from_wire(partition.leader_id)?),
        endpoint: None,
    };
    Some((leader_and_epoch, candidates))
}

pub(in crate::quorum::raft) fn build_end_epoch_response(
    code: ErrorCode,
    leader_and_epoch: &LeaderAndEpoch,
) -> EndQuorumEpochResponse {
    let partition = end_quorum_epoch_response::PartitionData {
        error_code: code.code(),
        leader_id: leader_and_epoch.leader_id(),
        leader_epoch: leader_and_epoch.epoch,
        ..Default::default()
    };
    response!(EndQuorumEpochResponse, end_quorum_epoch_response, partition, leader_and_epoch)
}
