//! Replica identities, and outgoing requests to other members.

use alloc::vec::Vec;
use core::fmt;

use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::RequestBody;

use crate::interface::peer::{Call, CallId, Endpoint, Link};
use crate::primitives::time::Mono;

/// Identifies a replica of the metadata log. A node with a replaced disk has a new key (KIP-853).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaKey {
    /// The node id.
    pub id: NodeId,
    /// The `directory.id` of the metadata log directory, or zero if unknown (`kraft.version` 0).
    pub directory: Uuid,
}

impl ReplicaKey {
    /// Returns whether this key identifies `replica`. A key without a directory id matches any replica on the same
    /// node.
    #[must_use]
    pub fn matches(self, replica: Self) -> bool {
        self.id == replica.id && (self.directory.is_zero() || self.directory == replica.directory)
    }
}

impl fmt::Display for ReplicaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.id, self.directory)
    }
}

/// The queue of outgoing requests.
#[derive(Debug)]
pub(super) struct Calls {
    timeout_ms: i64,
    last: u64,
    pub(super) outgoing: Vec<Call>,
}

impl Calls {
    /// Creates an empty queue. `timeout_ms` is the timeout of each request.
    pub(super) const fn new(timeout_ms: i64) -> Self {
        Self { timeout_ms, last: 0, outgoing: Vec::new() }
    }

    pub(super) fn send(&mut self, to: &Endpoint, body: impl Into<RequestBody>) -> CallId {
        self.last += 1;
        let body = body.into();
        let id = CallId { link: link_of(&body), number: self.last };
        self.outgoing.push(Call { id, to: to.clone(), timeout_ms: self.timeout_ms, body });
        id
    }
}

/// Selects the connection for a request. Election traffic must not queue behind a parked fetch.
#[expect(clippy::wildcard_enum_match_arm, reason = "all other requests share one connection")]
const fn link_of(body: &RequestBody) -> Link {
    match body {
        RequestBody::Fetch(_) | RequestBody::FetchSnapshot(_) => Link::Quorum,
        RequestBody::Vote(_) | RequestBody::BeginQuorumEpoch(_) | RequestBody::EndQuorumEpoch(_) => Link::Elections,
        _ => Link::Voters,
    }
}

/// The state of a request that is retried until the peer responds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestState {
    /// To be sent at this time.
    Due(Mono),
    /// In flight.
    Sent(CallId),
    /// Completed, or not needed.
    Done,
}

impl RequestState {
    pub(super) fn is_due(self, now: Mono) -> bool {
        matches!(self, Self::Due(at) if at <= now)
    }

    pub(super) const fn due(self) -> Option<Mono> {
        match self {
            Self::Due(at) => Some(at),
            Self::Sent(_) | Self::Done => None,
        }
    }
}
