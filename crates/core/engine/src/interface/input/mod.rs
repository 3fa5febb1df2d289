//! Inputs: the requests and I/O results that a driver feeds to a node.

mod peer_response;
mod planned_moves;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_protocol::messages::RequestBody;
use ottla_protocol::records::{CheckedRecords, PrecheckedBatch, ValidationError};
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::log::{DiskReport, StartupScan, Ticket};
use ottla_storage_api::remote::{MetadataBackup, RemoteReport};

pub use self::peer_response::VerifiedResponse;
pub use self::planned_moves::PlannedMoves;
pub(crate) use self::planned_moves::{PlannedMove, Round, Verdict};
use crate::interface::peer::CallId;
use crate::primitives::snapshot_id::SnapshotId;

/// Identifies a request in flight. Assigned by the driver and unique within a node's incarnation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// Identifies a client connection. Assigned by the driver and unique within a node's incarnation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

impl ConnectionId {
    /// The origin of the requests that a broker sends to itself.
    pub(crate) const LOCAL: Self = Self(u64::MAX);
}

/// The connection details that all requests of one connection share.
#[derive(Debug, Clone)]
pub struct Origin {
    /// The connection. The driver delivers its requests in arrival order.
    pub connection: ConnectionId,
    /// The name of the listener that accepted the connection.
    pub listener: Arc<str>,
    /// The host and port that the client connected to. Advertised if the listener has no advertised address.
    pub dialled: (Arc<str>, u16),
    /// The client's address. Used in logs and events, and as a group member's client host.
    pub peer: Arc<str>,
    /// The client's IP address, which ACLs can refer to.
    pub address: IpAddr,
    /// The identity that the client has authenticated as.
    pub principal: Principal,
}

/// A decoded request.
#[derive(Debug, Clone)]
pub struct Request {
    /// The id to use for the response.
    pub id: RequestId,
    /// The connection that the request arrived on.
    pub origin: Arc<Origin>,
    /// The header's client id, if any.
    pub client_id: Option<String>,
    /// The request's API version.
    pub version: i16,
    /// The body.
    pub body: RequestBody,
    /// The batches of a Produce request that the driver has checked in advance, in the order of `body`. The node asks
    /// for the validation of the others.
    pub prechecked: Vec<PrecheckedBatch>,
}

/// An event for the node to handle.
#[derive(Debug, Clone)]
pub enum Input {
    /// The first input of an incarnation, with the state found on disk.
    Start(Box<StartupScan>),
    /// A request has arrived. Boxed to keep inputs cheap to move.
    Request(Box<Request>),
    /// A client has disconnected, so these requests no longer need a response.
    Disconnected(Vec<RequestId>),
    /// A connection has closed, and has no further requests.
    ConnectionClosed(ConnectionId),
    /// The result of [`Effect::CheckRecords`](crate::Effect::CheckRecords): one entry per job, in order.
    RecordsChecked(Ticket, Vec<Result<CheckedRecords, ValidationError>>),
    /// The result of [`Effect::CheckConfigs`](crate::Effect::CheckConfigs). An error is a message for the client.
    ConfigsChecked(RequestId, Result<(), String>),
    /// The result of [`Effect::Compute`](crate::Effect::Compute): the snapshot's batches.
    SnapshotEncoded(SnapshotId, Result<Bytes, EncodeError>),
    /// The result of [`Effect::Compute`](crate::Effect::Compute) for a backup.
    BackupEncoded(Result<Box<MetadataBackup>, EncodeError>),
    /// The result of [`Effect::Compute`](crate::Effect::Compute) for the balancer.
    MovesPlanned(Box<PlannedMoves>),
    /// The result of [`Effect::Remote`](crate::Effect::Remote).
    Remote(Box<RemoteReport>),
    /// The result of [`Effect::Disk`](crate::Effect::Disk). Results for one log arrive in the order of their jobs,
    /// except that of a flush.
    Disk(DiskReport),
    /// The result of [`Effect::Call`](crate::Effect::Call). `None` if the peer is unreachable, the connection broke,
    /// the request timed out or the peer does not support the request. Even with `None`, the peer may have executed the
    /// request. To build this input from a response, use [`Input::peer_response`].
    PeerResponse(CallId, Option<VerifiedResponse>),
    /// The result of [`Effect::Call`](crate::Effect::Call) if the connection was refused. The request was not sent.
    ConnectionRefused(CallId),
    /// The deadline returned by `next_deadline` has passed.
    Tick,
    /// Shut down gracefully: complete parked requests, write checkpoints, then emit
    /// [`Effect::Stopped`](crate::Effect::Stopped).
    Stop,
    /// Shut down gracefully without moving leadership, because the whole cluster is stopping.
    StopWithCluster,
}

// An input is moved several times under the core lock. Above this size, each move is a call of `memcpy`.
const _: () = assert!(size_of::<Input>() <= 128);
