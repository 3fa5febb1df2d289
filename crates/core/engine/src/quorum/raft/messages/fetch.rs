//! Fetch of the metadata log (KIP-595, KIP-630, KIP-1166).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_extension::tags::HUNG_NODE_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Uuid};
use ottla_protocol::messages::{FetchRequest, FetchResponse, fetch_request, fetch_response};
use ottla_protocol::records::Records;

use super::{FETCH_BYTES, LeaderAndEpoch};
use crate::interface::peer::Endpoint;
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::log_end::LogEnd;
use crate::quorum::raft::peers::ReplicaKey;

/// The parameters of a metadata Fetch request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::quorum::raft) struct FetchPosition {
    /// `None` for an anonymous fetch (replica id -1). The leader does not track the progress of an anonymous replica.
    pub(in crate::quorum::raft) replica: Option<ReplicaKey>,
    /// The sender, if it fetches anonymously because its disk hangs.
    pub(in crate::quorum::raft) stalled_node: Option<NodeId>,
    pub(in crate::quorum::raft) epoch: i32,
    /// The replica's last fetched epoch and log end offset.
    pub(in crate::quorum::raft) log_end: LogEnd,
    /// The replica's high watermark, if known.
    pub(in crate::quorum::raft) high_watermark: Option<Offset>,
    pub(in crate::quorum::raft) max_wait_ms: i32,
}

pub(in crate::quorum::raft) fn build_fetch_request(cluster_id: &str, position: FetchPosition) -> FetchRequest {
    let partition = fetch_request::FetchPartition {
        current_leader_epoch: position.epoch,
        fetch_offset: position.log_end.offset.get(),
        last_fetched_epoch: position.log_end.epoch,
        replica_directory_id: position.replica.map_or(Uuid::ZERO, |replica| replica.directory),
        high_watermark: position.high_watermark.map_or(-1, Offset::get),
        ..Default::default()
    };

    let topic = fetch_request::FetchTopic {
        topic_id: Uuid::METADATA_TOPIC,
        partitions: Vec::from([partition]),
        ..Default::default()
    };

    let replica_id = position.replica.map_or(-1, |replica| replica.id.get());
    let mut replica_state = fetch_request::ReplicaState { replica_id, ..Default::default() };
    if let Some(node) = position.stalled_node {
        HUNG_NODE_TAG.write(&node, &mut replica_state.unknown_tagged_fields);
    }

    FetchRequest {
        cluster_id: Some(cluster_id.to_string()),
        replica_state,
        max_wait_ms: position.max_wait_ms,
        max_bytes: FETCH_BYTES,
        session_epoch: -1,
        topics: Vec::from([topic]),
        ..Default::default()
    }
}

/// Returns the fetch parameters, or `None` if the request is not for the metadata partition.
pub(in crate::quorum::raft) fn parse_fetch_request(request: &FetchRequest) -> Option<FetchPosition> {
    let topic = request.topics.first()?;
    let partition = topic.partitions.first().filter(|p| p.partition == 0 && topic.topic_id == Uuid::METADATA_TOPIC)?;

    let id = NodeId::from_wire(request.replica_state.replica_id.max(request.replica_id));
    Some(FetchPosition {
        replica: id.map(|id| ReplicaKey { id, directory: partition.replica_directory_id }),
        stalled_node: HUNG_NODE_TAG.read(&request.replica_state.unknown_tagged_fields),
        epoch: partition.current_leader_epoch,
        log_end: LogEnd { epoch: partition.last_fetched_epoch, offset: Offset::new(partition.fetch_offset) },
        high_watermark: Offset::from_wire(partition.high_watermark),
        max_wait_ms: request.max_wait_ms,
    })
}

/// The result of a metadata fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::quorum::raft) enum FetchResult {
    /// Zero or more batches.
    Records(Records),
    /// The logs diverge. Holds the largest epoch that they may share, and its end offset on the leader.
    Diverging(i32, Offset),
    /// The leader's log no longer reaches back far enough, so the replica must fetch this snapshot.
    Snapshot(SnapshotId),
    Error(ErrorCode),
}

pub(in crate::quorum::raft) fn build_fetch_response(
    result: FetchResult,
    leader_and_epoch: &LeaderAndEpoch,
    high_watermark: Option<Offset>,
    log_start_offset: Offset,
) -> FetchResponse {
    let mut partition = fetch_response::PartitionData {
        high_watermark: high_watermark.map_or(-1, Offset::get),
        log_start_offset: log_start_offset.get(),
        current_leader: fetch_response::LeaderIdAndEpoch {
            leader_id: leader_and_epoch.leader_id(),
            leader_epoch: leader_and_epoch.epoch,
            ..Default::default()
        },
        records: Some(Records::EMPTY),
        ..Default::default()
    };

    match result {
        FetchResult::Records(records) => partition.records = Some(records),
        FetchResult::Diverging(epoch, end_offset) => {
            let end_offset = end_offset.get();
            partition.diverging_epoch = fetch_response::EpochEndOffset { epoch, end_offset, ..Default::default() };
        }
        FetchResult::Snapshot(id) => {
            let end_offset = id.end_offset.get();
            partition.snapshot_id = fetch_response::SnapshotId { end_offset, epoch: id.epoch, ..Default::default() };
        }
        FetchResult::Error(code) => partition.error_code = code.code(),
    }

    let topic = fetch_response::FetchableTopicResponse {
        topic_id: Uuid::METADATA_TOPIC,
        partitions: Vec::from([partition]),
        ..Default::default()
    };

    let node = |e: &Endpoint| fetch_response::NodeEndpoint {
        node_id: leader_and_epoch.leader_id(),
        host: e.host.clone(),
        port: e.port.into(),
        ..Default::default()
    };

    let node_endpoints = leader_and_epoch.endpoint.iter().map(node).collect();
    FetchResponse { responses: Vec::from([topic]), node_endpoints, ..Default::default() }
}

/// Returns the fetch result and the leader's high watermark, if it has one.
pub(in crate::quorum::raft) fn parse_fetch_response(response: FetchResponse) -> Option<(FetchResult, Option<Offset>)> {
    if let Some(code) = ErrorCode::from_code(response.error_code).filter(|code| *code != ErrorCode::None) {
        return Some((FetchResult::Error(code), None));
    }

    let partition = response.responses.into_iter().next()?.partitions.into_iter().next()?;
    let high_watermark = Offset::from_wire(partition.high_watermark);

    let code = ErrorCode::from_code(partition.error_code).unwrap_or(ErrorCode::UnknownServerError);
    let result = if code != ErrorCode::None {
        FetchResult::Error(code)
    } else if partition.snapshot_id.end_offset >= 0 {
        let end_offset = Offset::new(partition.snapshot_id.end_offset);
        FetchResult::Snapshot(SnapshotId { end_offset, epoch: partition.snapshot_id.epoch })
    } else if partition.diverging_epoch.end_offset >= 0 {
        FetchResult::Diverging(partition.diverging_epoch.epoch, Offset::new(partition.diverging_epoch.end_offset))
    } else {
        FetchResult::Records(partition.records.unwrap_or(Records::EMPTY))
    };
    Some((result, high_watermark))
}
