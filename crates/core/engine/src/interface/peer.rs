//! Requests to other nodes.
//!
//! The engine chooses the request and its destination, and the driver manages the connections. Each kind of traffic (a
//! `Link`) has its own connection, so that a long-polling fetch cannot delay a heartbeat.

use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiVersionsRequest, FetchRequest, RequestBody};

pub use crate::primitives::endpoint::{Endpoint, host_with_port};

/// Returns whether a fetch claims to come from a broker that repairs its log (ADR 0019). Tools use the same replica id,
/// but have no broker epoch.
pub(crate) const fn is_repair(request: &FetchRequest) -> bool {
    request.replica_state.replica_id == DEBUGGING_REPLICA_ID && request.replica_state.replica_epoch >= 0
}

/// Builds an ApiVersions request, used to probe a node's liveness and supported features.
pub(crate) fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..Default::default()
    }
}

/// The purpose of a connection to another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Link {
    /// To the leader of the metadata quorum: Fetch and FetchSnapshot. Also to any voter or bootstrap server: Fetch, to
    /// discover the leader.
    Quorum,
    /// Between the voters of the quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch.
    Elections,
    /// Between the quorum leader and current or joining voters: AddRaftVoter and related requests.
    Voters,
    /// To the controller: BrokerRegistration and BrokerHeartbeat.
    Lifecycle,
    /// To the controller: AlterPartition.
    Partitions,
    /// To the controller: all other requests, including those forwarded for clients (Envelope, KIP-590).
    Forwarding,
    /// To the leader of a partition that this node follows: Fetch. There are `num.replica.fetchers` such links, each
    /// with its own index.
    Replicas(u32),
    /// To any replica of a partition whose log is damaged on this node: Fetch.
    Repair,
    /// To the leader of a partition of which this node has a stray log: OffsetForLeaderEpoch and Fetch.
    Strays,
    /// From the controller to a broker that may have crashed: ApiVersions, to check whether it is still listening.
    Liveness,
    /// From the controller to a replica of a leaderless partition: OffsetForLeaderEpoch, for unclean recovery.
    Recovery,
    /// From the controller to every broker: DescribeLogDirs, for self-healing.
    Balancer,
    /// From the leader of a share-partition to that of its dead-letter topic: Produce.
    DeadLetters,
    /// From a transaction coordinator to the leaders of a transaction's partitions: WriteTxnMarkers.
    Markers,
    /// From a partition leader to a transaction coordinator: AddPartitionsToTxn.
    Verification,
    /// To a share coordinator: WriteShareGroupState and the other persister APIs.
    ShareState,
    /// From the leader of a partition with held retention to the group and share coordinators:
    /// ReadShareGroupStateSummary.
    Positions,
    /// From a group coordinator to leaders and other coordinators, for backlogs and lag: ListOffsets, OffsetFetch.
    Backlogs,
    /// From every broker to the leaders of `__remote_log_metadata`: Fetch.
    RemoteLogReads,
    /// From a broker that uploads or deletes a segment to a leader of `__remote_log_metadata`: Produce.
    RemoteLogWrites,
}

/// Identifies a replica fetcher.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FetcherId {
    pub(crate) leader: NodeId,
    /// The index of the fetcher's [`Link::Replicas`].
    pub(crate) index: u32,
}

/// Identifies a request to another node, and matches the response to that request. Unique until this node restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallId {
    /// The link that carries the request.
    pub link: Link,
    /// A number that is unique among the requests with the same `link`.
    pub number: u64,
}

/// A request to another node.
///
/// The driver sends the request at the highest version that both nodes support. Calls to the same node on the same link
/// are sent and completed in order.
#[derive(Debug, Clone)]
pub struct Call {
    /// The id that the driver reports with the result.
    pub id: CallId,
    /// The destination.
    pub to: Endpoint,
    /// The timeout in ms, measured from when the effect is emitted.
    pub timeout_ms: i64,
    /// The request.
    pub body: RequestBody,
}
