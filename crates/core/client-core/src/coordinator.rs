//! Discovers a group or transaction coordinator and maintains a connection to it.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, ResponseBody};

use crate::config::Address;
use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, CoordinatorType, Network, Peer, Response};
use crate::requests::find_coordinator;

#[derive(Debug, Clone)]
pub(crate) struct Coordinator {
    kind: CoordinatorType,
    known: Option<(NodeId, Address)>,
    /// Whether a connection to the known coordinator was opened. If that connection closes, the coordinator may have
    /// moved.
    was_connected: bool,
    is_requested: bool,
    /// When the coordinator was last discovered or last responded successfully.
    confirmed_us: u64,
    failures: u32,
    retry_us: u64,
}

impl Coordinator {
    pub(crate) const fn new(kind: CoordinatorType) -> Self {
        Self { kind, known: None, was_connected: false, is_requested: false, confirmed_us: 0, failures: 0, retry_us: 0 }
    }

    /// Returns the coordinator of `key`, a group id or a transactional id, if its connection is ready. Otherwise starts
    /// discovery or connects.
    pub(crate) fn connect<T>(&mut self, network: &mut Network<T>, key: &str, context: T) -> Option<Peer> {
        if self.was_connected && self.peer().is_some_and(|peer| !network.is_connected(peer)) {
            self.mark_unknown(network);
        }

        // While a request is in flight, repeat the lookup if the coordinator has not been confirmed for
        // `request.timeout.ms`. A JoinGroup can block for minutes, and only a FindCoordinator on another connection can
        // detect that the coordinator has died in the meantime.
        let needs_lookup = self.peer().is_none_or(|peer| {
            let is_waiting = network.in_flight(peer).next().is_some();
            is_waiting && network.clock.has_elapsed(self.confirmed_us, network.config.request_timeout_ms)
        });
        if needs_lookup {
            self.look_up(network, key, context);
        }

        let (node, address) = self.known.as_ref()?;
        let peer = Peer::Coordinator(self.kind, *node);
        let is_ready = network.connect_at(peer, address);
        self.was_connected = network.is_connected(peer);
        is_ready.then_some(peer)
    }

    /// Handles a FindCoordinator response. Returns the coordinator's id if it changed.
    pub(crate) fn handle_response<T>(
        &mut self,
        network: &mut Network<T>,
        response: Response,
    ) -> Result<Option<NodeId>, ErrorCode> {
        self.is_requested = false;
        let found = response.and_then(parse_response).inspect_err(|_| self.back_off(network))?;
        self.confirmed_us = network.clock.now_us();

        if self.known.as_ref() == Some(&found) {
            return Ok(None);
        }

        self.mark_unknown(network);
        Ok(Some(self.known.insert(found).0))
    }

    /// Updates the coordinator state from the outcome of a request sent to it.
    pub(crate) fn observe<T>(&mut self, network: &mut Network<T>, error: Option<ErrorCode>) {
        match error {
            None => {
                self.failures = 0;
                self.confirmed_us = network.clock.now_us();
            }
            Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) => self.mark_unknown(network),
            Some(_) => {}
        }
    }

    /// Closes the connection and clears the coordinator, so that it is rediscovered after a backoff.
    pub(crate) fn mark_unknown<T>(&mut self, network: &mut Network<T>) {
        if let Some(peer) = self.peer() {
            network.disconnect(peer);
            self.known = None;
            self.was_connected = false;
            self.back_off(network);
        }
    }

    fn peer(&self) -> Option<Peer> {
        self.known.as_ref().map(|(node, _)| Peer::Coordinator(self.kind, *node))
    }

    fn back_off<T>(&mut self, network: &mut Network<T>) {
        self.failures = self.failures.saturating_add(1);
        self.retry_us = network.retry_at(self.failures);
    }

    fn look_up<T>(&mut self, network: &mut Network<T>, key: &str, context: T) {
        if self.is_requested || !network.clock.is_due(self.retry_us) {
            return;
        }
        let Some(peer) = network.any_broker() else { return };
        self.is_requested = true;

        let build = |version| find_coordinator(self.kind, vec![key.into()], version);
        network.send(Call::new(peer, ApiKey::FindCoordinator), context, build);
    }
}

fn parse_response(body: ResponseBody) -> Result<(NodeId, Address), ErrorCode> {
    let ResponseBody::FindCoordinator(mut response) = body else { return Err(INCOMPLETE_RESPONSE) };
    let (code, node, host, port) = match response.coordinators.pop() {
        Some(it) => (it.error_code, it.node_id, it.host, it.port),
        None => (response.error_code, response.node_id, response.host, response.port),
    };
    check(code)?;
    NodeId::from_wire(node).zip(Address::from_wire(host, port)).ok_or(INCOMPLETE_RESPONSE)
}
