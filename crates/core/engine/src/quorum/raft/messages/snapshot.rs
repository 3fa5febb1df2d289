//! FetchSnapshot (KIP-630).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::{
    FetchSnapshotRequest, FetchSnapshotResponse, fetch_snapshot_request, fetch_snapshot_response,
};
use ottla_protocol::records::Records;

use super::{FETCH_BYTES, LeaderAndEpoch};
use crate::interface::peer::Endpoint;
use crate::metadata::METADATA_TOPIC;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::peers::ReplicaKey;

pub(in crate::quorum::raft) fn build_fetch_snapshot_request(
    cluster_id: &str,
    replica: ReplicaKey,
    epoch: i32,
    id: SnapshotId,
    position: i64,
) -> FetchSnapshotRequest {
    let partition = fetch_snapshot_request::PartitionSnapshot {
        current_leader_epoch: epoch,
        snapshot_id: fetch_snapshot_request::SnapshotId {
            end_offset: id.end_offset.get(),
            epoch: id.epoch,
            ..Default::default()
        },
        position,
        replica_directory_id: replica.directory,
        ..Default::default()
    };

    let topic = fetch_snapshot_request::TopicSnapshot {
        name: METADATA_TOPIC.to_string(),
        partitions: Vec::from([partition]),
        ..Default::default()
    };
    FetchSnapshotRequest {
        cluster_id: Some(cluster_id.to_string()),
        replica_id: replica.id.get(),
        max_bytes: FETCH_BYTES,
        topics: Vec::from([topic]),
        ..Default::default()
    }
}

/// Returns the requested snapshot id, the byte position and the requester's current leader epoch.
pub(in crate::quorum::raft) fn parse_fetch_snapshot_request(
    request: &FetchSnapshotRequest,
) -> Option<(SnapshotId, i64, i32)> {
    let partition = request.topics.first().filter(|topic| topic.name == METADATA_TOPIC)?.partitions.first()?;
    let end_offset = Offset::new(partition.snapshot_id.end_offset);
    let id = SnapshotId { end_offset, epoch: partition.snapshot_id.epoch };
    Some((id, partition.position, partition.current_leader_epoch))
}

/// Returns the requesting replica, or `None` if the request has no replica id.
pub(in crate::quorum::raft) fn snapshot_requester(request: &FetchSnapshotRequest) -> Option<ReplicaKey> {
    let directory = request.topics.first()?.partitions.first()?.replica_directory_id;
    Some(ReplicaKey { id: NodeId::from_wire(request.replica_id)?, directory })
}

/// One chunk of a snapshot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::quorum::raft) struct SnapshotChunk {
    /// The size of the whole snapshot, in bytes.
    pub(in crate::quorum::raft) size: i64,
    pub(in crate::quorum::raft) position: i64,
    pub(in crate::quorum::raft) bytes: Records,
}

pub(in crate::quorum::raft) fn build_fetch_snapshot_response(
    part: Result<SnapshotChunk, ErrorCode>,
    id: SnapshotId,
    leader_and_epoch: &LeaderAndEpoch,
) -> FetchSnapshotResponse {
    let mut partition = fetch_snapshot_response::PartitionSnapshot {
        snapshot_id: fetch_snapshot_response::SnapshotId {
            end_offset: id.end_offset.get(),
            epoch: id.epoch,
            ..Default::default()
        },
        current_leader: fetch_snapshot_response::LeaderIdAndEpoch {
            leader_id: leader_and_epoch.leader_id(),
            leader_epoch: leader_and_epoch.epoch,
            ..Default::default()
        },
        unaligned_records: Some(Records::EMPTY),
        ..Default::default()
    };

    match part {
        Ok(part) => {
            partition.size = part.size;
            partition.position = part.position;
            partition.unaligned_records = Some(part.bytes);
        }
        Err(code) => partition.error_code = code.code(),
    }

    let topic = fetch_snapshot_response::TopicSnapshot {
        name: METADATA_TOPIC.to_string(),
        partitions: Vec::from([partition]),
        ..Default::default()
    };

    let node = |e: &Endpoint| fetch_snapshot_response::NodeEndpoint {
        node_id: leader_and_epoch.leader_id(),
        host: e.host.clone(),
        port: e.port,
        ..Default::default()
    };

    let node_endpoints = leader_and_epoch.endpoint.iter().map(node).collect();
    FetchSnapshotResponse { topics: Vec::from([topic]), node_endpoints, ..Default::default() }
}

/// Returns the chunk in a FetchSnapshot response, or its error code.
pub(in crate::quorum::raft) fn parse_fetch_snapshot_response(
    response: FetchSnapshotResponse,
) -> Result<SnapshotChunk, ErrorCode> {
    let first = response.topics.into_iter().next().and_then(|topic| topic.partitions.into_iter().next());
    let partition = first.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    match ErrorCode::from_code(partition.error_code) {
        Some(ErrorCode::None) => Ok(SnapshotChunk {
            size: partition.size,
            position: partition.position,
            bytes: partition.unaligned_records.unwrap_or(Records::EMPTY),
        }),
        code => Err(code.unwrap_or(ErrorCode::UnknownServerError)),
    }
}
