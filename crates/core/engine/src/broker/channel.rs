//! Queues requests for the controller: the broker's own, and those forwarded for clients.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::messages::RequestBody;

use crate::interface::controller::{ControllerRequest, Requester};
use crate::interface::event::Caller;
use crate::interface::input::Request;
use crate::metadata::MetadataCause;

/// Identifies the handler for the response to one of the broker's own requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Purpose {
    /// BrokerRegistration.
    Registration,
    /// BrokerHeartbeat.
    Heartbeat,
    /// AllocateProducerIds.
    ProducerIds,
    /// AlterPartition, to change the ISR.
    AlterPartition,
    /// AssignReplicasToDirs.
    Directories,
    /// CreateTopics, to auto-create the named topics.
    Topics(Vec<String>),
    /// CreateTopics, for the internal topics of this streams group.
    StreamsTopics(Arc<str>),
}

/// The outgoing controller requests, and the purpose of each in-flight request that the broker itself issued.
#[derive(Debug, Default)]
pub(super) struct ControllerChannel {
    outgoing: Vec<ControllerRequest>,
    in_flight: OrdMap<u64, Purpose>,
    last_id: u64,
}

impl ControllerChannel {
    /// Queues a request issued by the broker itself, at the highest supported version.
    pub(super) fn send(&mut self, purpose: Purpose, cause: MetadataCause, body: impl Into<RequestBody>) {
        self.last_id += 1;
        self.in_flight.insert(self.last_id, purpose);
        let body = body.into();
        let version = *body.api_key().stable_versions().end();
        self.outgoing.push(ControllerRequest { from: Requester::Broker(self.last_id), cause, version, body });
    }

    /// Queues a client's request.
    pub(super) fn forward(&mut self, request: ControllerRequest) {
        self.outgoing.push(request);
    }

    /// Returns whether a request with this purpose is in flight.
    pub(super) fn is_in_flight(&self, purpose: &Purpose) -> bool {
        self.in_flight.values().any(|waiting| waiting == purpose)
    }

    /// Completes the in-flight request with this number and returns its purpose.
    pub(super) fn take_purpose(&mut self, number: u64) -> Option<Purpose> {
        self.in_flight.remove(&number)
    }

    pub(super) const fn has_outgoing(&self) -> bool {
        !self.outgoing.is_empty()
    }

    pub(super) fn take_outgoing(&mut self) -> Vec<ControllerRequest> {
        core::mem::take(&mut self.outgoing)
    }
}

/// Returns the cause to record for the changes that a request makes.
pub(super) fn cause_of(request: &Request) -> MetadataCause {
    MetadataCause::Request(Arc::new(Caller::from_request(request)))
}
