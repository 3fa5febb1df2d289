//! The observations that a [`ManualSimulation`](super::ManualSimulation) reports to the code that drives it.

use std::ops::Range;

use bytes::Bytes;
use ottla_engine::Event;
use ottla_engine::input::ConnectionId;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::RequestBody;
use ottla_storage_api::log::PendingBatch;

use super::host::Host;

/// Something that happened during a step. Machines are identified by index.
#[derive(Debug)]
pub enum Observation {
    /// A node emitted an event.
    Event(Box<Event>),
    /// A machine appended these batches to a log.
    Appended(usize, LogId, Vec<PendingBatch>),
    /// A machine opened, truncated or reset a log, which now spans these offsets.
    Opened(usize, LogId, Range<Offset>),
    /// The records of a machine's log are flushed up to this offset (exclusive).
    Flushed(usize, LogId, Offset),
    /// A machine deleted a log.
    Deleted(usize, LogId),
    /// A machine compacted a log up to this offset (exclusive), leaving these batches.
    Cleaned(usize, LogId, Offset, Bytes),
    /// A broker or consumer heartbeat, or a SyncGroup request, reached a machine.
    Heartbeat {
        /// The receiving machine.
        machine: usize,
        /// The sender.
        from: Host,
    },
    /// A voter sent EndQuorumEpoch or Vote, so it is not the quorum leader.
    Deposed(usize),
    /// A node failed to start or hit a fatal error, with the reason.
    Failed(usize, String),
    /// A node exited on its own, after a graceful shutdown or a fatal error.
    Stopped(usize),
    /// A response frame, without the length prefix, reached a client.
    Frame(ConnectionId, Bytes),
    /// A client's connection closed.
    Closed(ConnectionId),
    /// A client's alarm fired.
    Alarm(usize),
}

impl Observation {
    /// Returns the observation implied by a node's outgoing request, whether or not the request arrives.
    pub(super) fn of_call(machine: usize, body: &RequestBody) -> Option<Self> {
        matches!(body, RequestBody::EndQuorumEpoch(_) | RequestBody::Vote(_)).then_some(Self::Deposed(machine))
    }

    /// Returns a heartbeat observation if the request renews a session.
    pub(super) fn of_request(machine: usize, from: Host, body: &RequestBody) -> Option<Self> {
        use RequestBody::{BrokerHeartbeat, ConsumerGroupHeartbeat, Heartbeat, ShareGroupHeartbeat, SyncGroup};

        let is_heartbeat = matches!(
            body,
            BrokerHeartbeat(_) | Heartbeat(_) | SyncGroup(_) | ConsumerGroupHeartbeat(_) | ShareGroupHeartbeat(_)
        );
        is_heartbeat.then_some(Self::Heartbeat { machine, from })
    }
}
