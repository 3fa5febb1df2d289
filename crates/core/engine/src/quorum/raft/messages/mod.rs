//! Builds and parses the Raft requests and responses. Each covers only the metadata partition.

/// Builds a single-partition response with the leader's endpoint. This is a macro because the responses have identical
/// fields but distinct types.
macro_rules! response {
    ($Response:ident, $types:ident, $partition:expr, $leader_and_epoch:expr) => {{
        let topic = $types::TopicData {
            topic_name: crate::metadata::METADATA_TOPIC.into(),
            partitions: alloc::vec![$partition],
            ..Default::default()
        };
        let node = |endpoint: &crate::interface::peer::Endpoint| $types::NodeEndpoint {
            node_id: $leader_and_epoch.leader_id(),
            host: endpoint.host.clone(),
            port: endpoint.port,
            ..Default::default()
        };
        let node_endpoints = $leader_and_epoch.endpoint.iter().map(node).collect();
        $Response { topics: alloc::vec![topic], node_endpoints, ..Default::default() }
    }};
}

mod epochs;
mod fetch;
mod snapshot;
mod status;
mod vote;
mod voters;

use alloc::string::String;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{
    BeginQuorumEpochResponse, EndQuorumEpochResponse, FetchResponse, FetchSnapshotResponse, RequestBody, ResponseBody,
    VoteResponse, fetch_response,
};

use crate::interface::peer::Endpoint;

pub(super) use epochs::{
    build_begin_epoch_request, build_begin_epoch_response, build_end_epoch_request, build_end_epoch_response,
    parse_begin_epoch, parse_end_epoch,
};
pub(super) use fetch::{
    FetchPosition, FetchResult, build_fetch_request, build_fetch_response, parse_fetch_request, parse_fetch_response,
};
pub(super) use snapshot::{
    SnapshotChunk, build_fetch_snapshot_request, build_fetch_snapshot_response, parse_fetch_snapshot_request,
    parse_fetch_snapshot_response, snapshot_requester,
};
pub use status::build_status_request;
pub(super) use status::parse_status_response;
pub(super) use vote::{Candidacy, build_vote_request, build_vote_response, is_granted, parse_vote_request};
pub use voters::VoterChange;
pub(super) use voters::{build_add_voter_request, build_remove_voter_request, build_update_voter_request};

/// The largest `max_wait_ms` that this member sets in a Fetch request.
pub(super) const MAX_WAIT_MS: i32 = 500;
/// Maximum size of a fetch response or snapshot chunk, in bytes.
pub(super) const FETCH_BYTES: i32 = 1024 * 1024;

/// A quorum epoch and its leader, if known.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct LeaderAndEpoch {
    pub(super) epoch: i32,
    pub(super) leader: Option<NodeId>,
    /// The leader's endpoint, if known.
    pub(super) endpoint: Option<Endpoint>,
}

impl LeaderAndEpoch {
    fn leader_id(&self) -> i32 {
        self.leader.map_or(-1, NodeId::get)
    }

    fn of(leader_id: i32, epoch: i32, endpoints: impl Iterator<Item = (i32, Endpoint)>) -> Self {
        let endpoint = endpoints.into_iter().find(|(id, _)| *id == leader_id).map(|(_, endpoint)| endpoint);
        Self { epoch, leader: NodeId::from_wire(leader_id), endpoint }
    }

    /// Extracts the leader and epoch from a Raft response, even if it carries an error.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only Raft responses carry the quorum leader")]
    pub(super) fn from_response(response: &ResponseBody) -> Option<Self> {
        macro_rules! of {
            ($body:expr) => {{
                let partition = $body.topics.first()?.partitions.first()?;
                let nodes = $body.node_endpoints.iter();
                let nodes = nodes.map(|n| (n.node_id, Endpoint { host: n.host.clone(), port: n.port }));
                Some(Self::of(partition.leader_id, partition.leader_epoch, nodes))
            }};
        }

        match response {
            ResponseBody::Vote(body) => of!(body),
            ResponseBody::BeginQuorumEpoch(body) => of!(body),
            ResponseBody::EndQuorumEpoch(body) => of!(body),
            ResponseBody::Fetch(body) => {
                let leader = &body.responses.first()?.partitions.first()?.current_leader;
                let endpoint = |n: &fetch_response::NodeEndpoint| {
                    Some((n.node_id, Endpoint { host: n.host.clone(), port: u16::try_from(n.port).ok()? }))
                };
                let nodes = body.node_endpoints.iter().filter_map(endpoint);
                Some(Self::of(leader.leader_id, leader.leader_epoch, nodes))
            }
            ResponseBody::FetchSnapshot(body) => {
                let leader = &body.topics.first()?.partitions.first()?.current_leader;
                let nodes = body.node_endpoints.iter();
                let nodes = nodes.map(|n| (n.node_id, Endpoint { host: n.host.clone(), port: n.port }));
                Some(Self::of(leader.leader_id, leader.leader_epoch, nodes))
            }
            _ => None,
        }
    }
}

/// Returns an `INCONSISTENT_CLUSTER_ID` response if the request is for another cluster. A request without a cluster id
/// is accepted, because older Kafka versions do not send the id.
///
/// The response omits this cluster's leader and epoch, because the requester would adopt them.
#[expect(clippy::wildcard_enum_match_arm, reason = "only Raft requests reach this function")]
pub(super) fn reject_foreign_cluster(request: &RequestBody, cluster_id: &str) -> Option<ResponseBody> {
    let error_code = ErrorCode::InconsistentClusterId.code();
    let is_foreign = |named: &Option<String>| named.as_ref().is_some_and(|named| named != cluster_id);
    Some(match request {
        RequestBody::Vote(it) if is_foreign(&it.cluster_id) => VoteResponse { error_code, ..Default::default() }.into(),
        RequestBody::BeginQuorumEpoch(it) if is_foreign(&it.cluster_id) => {
            BeginQuorumEpochResponse { error_code, ..Default::default() }.into()
        }
        RequestBody::EndQuorumEpoch(it) if is_foreign(&it.cluster_id) => {
            EndQuorumEpochResponse { error_code, ..Default::default() }.into()
        }
        RequestBody::Fetch(it) if is_foreign(&it.cluster_id) => {
            FetchResponse { error_code, ..Default::default() }.into()
        }
        RequestBody::FetchSnapshot(it) if is_foreign(&it.cluster_id) => {
            FetchSnapshotResponse { error_code, ..Default::default() }.into()
        }
        _ => return None,
    })
}
