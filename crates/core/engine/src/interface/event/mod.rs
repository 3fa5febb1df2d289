//! The event stream: every state change is reported as an event with a cause.
//!
//! Metrics, logs, the history checkers and the console consume this stream. If the observer is disabled, events are not
//! built. Skipped events still consume sequence numbers, so numbering does not depend on the observer.
//!
//! Each event is one row of the macro in `table`. The rows are in `kind`, and in the modules that it refers to.

pub(crate) mod classic_group;
mod damage;
mod field;
mod group;
mod id;
mod kind;
mod level;
mod log_line;
mod loggers;
pub(crate) mod metadata;
pub mod modern_group;
mod moves;
mod offset_expiry;
mod operation;
mod poll_timeout;
mod remote;
mod share;
mod stall;
mod table;
mod transaction;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use core::fmt;
use core::net::IpAddr;

use ottla_access::Principal;
use ottla_protocol::api::ApiKey;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};

use crate::interface::input::{Request, RequestId};
use crate::primitives::time::{Mono, Now};

use metadata::{MetadataCause, MetadataEvent};

pub(crate) use classic_group::trigger_name;
pub use damage::DamageChange;
pub use field::FieldValue;
pub use group::GroupChange;
pub use kind::{EventKind, ExpiryReason, Isolation};
pub use level::Level;
pub use loggers::{LogLevel, Logger, Loggers};
pub(crate) use modern_group::epoch_trigger;
pub use moves::MoveChange;
pub use offset_expiry::{OffsetExpiryReason, UnreadExpiry};
pub use operation::ControllerOperation;
pub use ottla_extension::problem::{Stall, StallKind};
pub use ottla_protocol::ids::PartitionName;
pub use poll_timeout::PollTimeout;
pub use remote::RemoteChange;
pub use share::ShareChange;
pub use transaction::TransactionChange;

/// One state change.
#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    /// The sequence number within this incarnation of the node, starting at 1.
    pub seq: u64,
    /// The node that reported the event.
    pub node: NodeId,
    /// The time on the node's monotonic clock.
    pub at: Mono,
    /// The wall-clock time.
    pub wall: Timestamp,
    /// What caused the event.
    pub cause: Cause,
    /// The sender of the request that caused the event, if known.
    pub caller: Option<Arc<Caller>>,
    /// What happened.
    pub kind: EventKind,
}

/// The cause of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cause {
    /// A client request.
    Request(RequestId),
    /// An earlier event on this node, identified by its sequence number.
    Event(u64),
    /// A timer expired.
    Timer,
    /// A storage error.
    Storage,
    /// The metadata record at this offset. Every node applies the record, but only the event on the active controller
    /// names the request that caused it.
    Record(Offset),
    /// A fetch response from this partition leader.
    Leader(NodeId),
    /// A fetch from this follower, which reports its log end offset.
    Follower(NodeId),
    /// The given broker sent no heartbeat for a whole session timeout.
    SessionExpired(NodeId),
    /// The given node's process died: its connections closed, and new connections are refused.
    ProcessDied(NodeId),
    /// An operation of the active controller that no client has requested.
    Operation(ControllerOperation),
    /// The node's own lifecycle: startup, election or shutdown.
    Node,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(id) => write!(f, "request {}", id.0),
            Self::Event(seq) => write!(f, "event {seq}"),
            Self::Timer => f.write_str("timer"),
            Self::Storage => f.write_str("storage"),
            Self::Record(offset) => write!(f, "metadata record {offset}"),
            Self::Leader(node) => write!(f, "fetch response from leader {node}"),
            Self::Follower(node) => write!(f, "fetch from follower {node}"),
            Self::SessionExpired(node) => write!(f, "session of broker {node} expired"),
            Self::ProcessDied(node) => write!(f, "process of node {node} died"),
            Self::Operation(operation) => operation.fmt(f),
            Self::Node => f.write_str("node"),
        }
    }
}

/// The sender of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// The request id.
    pub request: RequestId,
    /// The request's API.
    pub api: ApiKey,
    /// The `client.id`, if the client sent one.
    pub client_id: Option<String>,
    /// The client's address and port.
    pub peer: Arc<str>,
    /// The client's address.
    pub address: IpAddr,
    /// The client's principal.
    pub principal: Principal,
}

impl Caller {
    /// Returns the sender of `request`.
    #[must_use]
    pub fn from_request(request: &Request) -> Self {
        Self {
            request: request.id,
            api: request.body.api_key(),
            client_id: request.client_id.clone(),
            peer: request.origin.peer.clone(),
            address: request.origin.address,
            principal: request.origin.principal.clone(),
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let client = self.client_id.as_deref().unwrap_or("a client without client.id");
        let is_anonymous = self.principal == Principal::anonymous();
        let principal = if is_anonymous { String::new() } else { format!(" as {}", self.principal) };
        write!(f, "{} by {client}{principal}, {}", self.api.name(), self.peer)
    }
}

impl Event {
    /// Describes the cause, for example `request 7 (CreateTopics by billing, 10.0.0.7:51234)`. A client
    /// that has authenticated is described as `billing as User:alice`.
    #[must_use]
    pub fn describe_cause(&self) -> String {
        self.caller.as_ref().map_or_else(|| self.cause.to_string(), |caller| format!("{} ({caller})", self.cause))
    }
}

/// Receives every event.
pub trait Observer {
    /// Returns whether events should be built. Called before each event.
    fn is_enabled(&self) -> bool;

    /// Handles one event. This call blocks the node.
    fn event(&mut self, event: &Event);

    /// Returns the loggers that filter the observer's log, if clients may control them.
    fn loggers(&self) -> Option<&dyn Loggers> {
        None
    }
}

/// An observer that disables events.
#[derive(Debug, Clone, Copy, Default)]
pub struct NoopObserver;

impl Observer for NoopObserver {
    fn is_enabled(&self) -> bool {
        false
    }

    fn event(&mut self, _event: &Event) {}
}

/// Collects every event, for tests and histories.
impl Observer for alloc::vec::Vec<Event> {
    fn is_enabled(&self) -> bool {
        true
    }

    fn event(&mut self, event: &Event) {
        self.push(event.clone());
    }
}

/// The event sink for the duration of one step.
pub(crate) struct Events<'a> {
    now: Now,
    node: NodeId,
    /// The cause of the step. An event that is reported with `Cause::Node` gets this cause instead.
    default_cause: Cause,
    last_seq: &'a mut u64,
    observer: &'a mut dyn Observer,
}

impl<'a> Events<'a> {
    pub(crate) fn new(now: Now, last_seq: &'a mut u64, observer: &'a mut dyn Observer) -> Self {
        Self { now, node: NodeId::default(), default_cause: Cause::Node, last_seq, observer }
    }

    /// Sets the reporting node and the step's default cause.
    pub(crate) const fn for_step(mut self, node: NodeId, default_cause: Cause) -> Self {
        self.node = node;
        self.default_cause = default_cause;
        self
    }

    pub(crate) fn loggers(&self) -> Option<&dyn Loggers> {
        self.observer.loggers()
    }

    /// Sets the default cause of subsequent events.
    pub(crate) const fn set_cause(&mut self, default_cause: Cause) {
        self.default_cause = default_cause;
    }

    /// Reports an event, calling `kind` only if the observer is enabled. Returns the sequence number, which later
    /// events can use as their cause.
    pub(crate) fn report(&mut self, cause: Cause, kind: impl FnOnce() -> EventKind) -> u64 {
        self.report_with(cause, None, kind)
    }

    /// Reports a cluster metadata event.
    pub(crate) fn report_metadata(&mut self, event: MetadataEvent) {
        let (cause, caller) = match event.cause {
            MetadataCause::Request(caller) => (Cause::Request(caller.request), Some(caller)),
            MetadataCause::Record(offset) => (Cause::Record(offset), None),
            MetadataCause::SessionExpired(node) => (Cause::SessionExpired(node), None),
            MetadataCause::ProcessDied(node) => (Cause::ProcessDied(node), None),
            MetadataCause::Operation(operation) => (Cause::Operation(operation), None),
            MetadataCause::Node => (Cause::Node, None),
        };
        self.report_with(cause, caller, || EventKind::Metadata(event.kind));
    }

    fn report_with(&mut self, cause: Cause, caller: Option<Arc<Caller>>, kind: impl FnOnce() -> EventKind) -> u64 {
        *self.last_seq += 1;
        let seq = *self.last_seq;
        if self.observer.is_enabled() {
            let cause = if cause == Cause::Node { self.default_cause } else { cause };
            let node = self.node;
            let at = self.now.mono;
            let wall = self.now.wall;
            self.observer.event(&Event { seq, node, at, wall, cause, caller, kind: kind() });
        }

        seq
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    #[test]
    fn sequence_numbers_do_not_depend_on_the_observer() {
        let now = Now { mono: Mono::from_micros(5), wall: Timestamp::new(1) };
        let mut last_seq = 0;
        Events::new(now, &mut last_seq, &mut NoopObserver)
            .report(Cause::Node, || unreachable!("the observer is disabled"));
        let mut observed: Vec<Event> = Vec::new();
        let kind = || EventKind::InvariantViolated { name: "offsets-out-of-order", detail: "test".into() };
        assert_eq!(Events::new(now, &mut last_seq, &mut observed).report(Cause::Event(1), kind), 2);
        let cause = Cause::Event(1);
        let node = NodeId::default();
        assert_eq!(observed, [Event { seq: 2, node, at: now.mono, wall: now.wall, cause, caller: None, kind: kind() }]);
        assert_eq!(observed[0].describe_cause(), "event 1");
    }

    #[test]
    fn node_cause_is_replaced_by_the_default_cause_of_the_step() {
        let now = Now { mono: Mono::from_micros(5), wall: Timestamp::new(1) };
        let mut last_seq: u64 = 0;
        let mut observed: Vec<Event> = Vec::new();
        let kind = || EventKind::InvariantViolated { name: "offsets-out-of-order", detail: "test".into() };
        let mut events =
            Events::new(now, &mut last_seq, &mut observed).for_step(NodeId::new(2), Cause::Record(Offset::new(17)));
        events.report(Cause::Node, kind);
        events.report(Cause::Timer, kind);
        events.set_cause(Cause::Leader(NodeId::new(3)));
        events.report(Cause::Node, kind);
        let causes: Vec<String> = observed.iter().map(Event::describe_cause).collect();
        assert_eq!(causes, ["metadata record 17", "timer", "fetch response from leader 3"]);
        assert!(observed.iter().all(|event| event.node == NodeId::new(2)));
    }

    #[test]
    fn metadata_event_identifies_the_requesting_client() {
        let caller = Caller {
            request: RequestId(7),
            api: ApiKey::CreateTopics,
            client_id: Some("billing".into()),
            peer: "10.0.0.7:51234".into(),
            address: [10, 0, 0, 7].into(),
            principal: Principal::anonymous(),
        };
        let kind = metadata::MetadataEventKind::SnapshotWritten { end_offset: Offset::ZERO };
        let event = MetadataEvent { cause: MetadataCause::Request(Arc::new(caller)), kind };
        let now = Now { mono: Mono::from_micros(5), wall: Timestamp::new(1) };
        let mut observed: Vec<Event> = Vec::new();
        Events::new(now, &mut 0, &mut observed).report_metadata(event);
        assert_eq!(observed[0].describe_cause(), "request 7 (CreateTopics by billing, 10.0.0.7:51234)");
    }
}
