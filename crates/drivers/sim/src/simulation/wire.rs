//! Traffic between clients and machines. Every frame passes through the codec and has a network delay.

use bytes::Bytes;
use ottla_protocol::frame::{decode_response, encode_response};
use ottla_protocol::messages::{ApiKey, RequestBody};
use ottla_runtime::connection::Received;

use super::connections::{Caller, Packet};
use super::leaders::produced_topics;
use super::machine::OutgoingResponse;
use super::{ConnectionId, Host, Observation, ScheduledEvent, Simulation, racks, request_faults};
use crate::checkers::Anomaly;
use crate::client::{Client, ClientEvent, ClientIo};
use crate::history::Server;

impl Simulation {
    /// Handles a request that has arrived from a client.
    pub(super) fn on_client_request(&mut self, client: usize, mut received: Received) {
        let Some(connection) = self.connections.get_mut(received.request.origin.connection) else { return };
        let machine = connection.machine;
        let incarnation = connection.incarnation;

        if let RequestBody::Produce(body) = &received.request.body
            && (body.acks == -1 || (body.acks == 1 && self.plan.flushes_before_ack))
        {
            connection
                .acks_all_requests
                .insert(received.correlation_id, produced_topics(&self.machines[machine], body));
        }

        self.observe_request(machine, Host::Client(client), &received.request.body);
        if !self.plan.has_workload() {
            return self.machines[machine].on_request(self.now, self.epoch_ms, received);
        }
        if self.maybe_intercept(machine, &mut received) || self.maybe_delay(machine, &received.request) {
            return;
        }

        let id = received.request.origin.connection;
        let server = Server { machine, incarnation };
        self.record_share_request(client, id, server, &received.request.body);
        self.plan.bug.tamper_with_request(&mut received.request.body, &mut self.faults);

        if let Some(body) = self.plan.bug.early_response(&received.request.body) {
            self.send_response(incarnation, OutgoingResponse::fake(&received, body));
        }

        match self.plan.bug.fake_response(&received.request.body) {
            Some(body) => self.send_response(incarnation, OutgoingResponse::fake(&received, body)),
            None => self.machines[machine].on_request(self.now, self.epoch_ms, received),
        }
    }

    /// In a manual simulation, records an observation if the request is a heartbeat.
    pub(super) fn observe_request(&mut self, machine: usize, from: Host, body: &RequestBody) {
        if self.plan.is_manual {
            self.observations.extend(Observation::of_request(machine, from, body));
        }
    }

    /// Checks and sends a response from the given incarnation of a node.
    pub(super) fn send_response(&mut self, incarnation: u32, response: OutgoingResponse) {
        let OutgoingResponse { connection: id, correlation_id, version, body } = response;
        if self.plan.has_workload() && self.on_probe_response(id, body.as_ref()) {
            return;
        }

        let amendment = self.connections.get_mut(id).and_then(|it| it.amendments.remove(&correlation_id));
        let Some(mut body) = body.and_then(|body| request_faults::amend(body, amendment)) else {
            return self.reset(id);
        };

        if self.plan.has_workload() {
            self.plan.bug.tamper_with_share_response(&mut body, &mut self.faults);
            self.record_share_response(id, &body);
        }

        let Some(connection) = self.connections.get_mut(id) else { return };
        let is_client = !matches!(connection.caller, Caller::Node(_));
        let has_exited = connection.incarnation != incarnation;

        let machine = connection.machine;
        let acks_all = connection.acks_all_requests.remove(&correlation_id).unwrap_or_default();
        if is_client && self.plan.has_workload() {
            self.check_leader(machine, &body, &acks_all);
            self.anomalies.extend(racks::check_redirects(&self.plan, &body));
            self.plan.bug.tamper_with_response(&mut body, &mut self.faults);
        }

        let api = body.api_key();
        let delay = self.network.between(20, 3_000);
        match encode_response(correlation_id, version, &body) {
            // A response that a node produces as it exits is lost.
            Ok(_) if has_exited => {}
            Ok(frame) => {
                self.send(id, Packet::Response { api, version, frame: frame.to_bytes().slice(4..) }, delay);
            }
            Err(error) => {
                let detail = format!("cannot encode a {} response at version {version}: {error}", api.name());
                self.anomalies.push(Anomaly { name: "unwritable-response", detail });
            }
        }
    }

    /// Handles a response that has arrived at the caller.
    pub(super) fn on_response(&mut self, id: ConnectionId, api: ApiKey, version: i16, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let client = match connection.caller {
            Caller::Client(client) if self.plan.has_workload() => client,
            Caller::Client(_) => unreachable!("only a workload has built-in clients"),
            Caller::External(_) => return self.observations.push(Observation::Frame(id, frame)),
            Caller::Node(_) => return self.on_node_response(id, api, version, frame),
        };

        let server = Server { machine: connection.machine, incarnation: connection.incarnation };
        let server = self.history.is_replicated.then_some(server);
        match decode_response(api, version, frame.clone()) {
            Ok((correlation_id, body)) => {
                if let Some(entry) = self.clients.get_mut(client) {
                    entry.server = server;
                    if let Some(&connection) = entry.opened.get(&id) {
                        let correlation = correlation_id;
                        let body = Box::new(body);
                        return self.deliver(client, ClientEvent::Frame { connection, frame, correlation, body });
                    }
                }

                self.on_client_response(client, id, correlation_id, body);
            }
            Err(error) => {
                let detail = format!("cannot decode a {} response at version {version}: {error}", api.name());
                self.anomalies.push(Anomaly { name: "unreadable-response", detail });
            }
        }
    }

    /// Delivers an event to a client, and sends its requests.
    pub(super) fn deliver(&mut self, client: usize, event: ClientEvent) {
        self.with_client(client, |client, io| client.on_event(event, io));
    }

    /// Returns whether the end offsets are final. They are not while a deposed leader remains. That leader would report
    /// a stale end offset, and readers would stop early.
    pub(super) fn is_writing_done(&self) -> bool {
        self.is_draining
            && !self.clients.iter().any(|entry| entry.client.is_writing())
            && !self.machines.iter().any(|machine| self.metadata.depositions(machine).next().is_some())
    }

    pub(super) fn with_client(&mut self, client: usize, action: impl FnOnce(&mut dyn Client, &mut ClientIo<'_>)) {
        let now = self.now;
        let wall = self.wall();
        let is_writing_done = self.is_writing_done();

        let Some(entry) = self.clients.get_mut(client) else { return };
        let mut io = ClientIo {
            now,
            wall,
            random: &mut entry.random,
            topics: &mut self.topics,
            incarnations: &mut self.history.incarnations,
            server: entry.server.take(),
            is_draining: self.is_draining,
            is_writing_done,
            next_value: &mut self.next_value,
            next_correlation: &mut self.next_correlation,
            sends: Vec::new(),
            effects: Vec::new(),
            wake_at: None,
            operations: &mut self.history.operations,
        };
        action(entry.client.as_mut(), &mut io);

        let sends = io.sends;
        let effects = io.effects;
        let wake_at = io.wake_at;
        if let Some(at) = wake_at.filter(|at| *at != entry.wake) {
            entry.wake = at;
            self.queue.push(at, ScheduledEvent::Wake { client, set: at });
        }

        for effect in effects {
            self.execute(client, effect);
        }

        for request in sends {
            self.dispatch(client, request, false);
        }
    }
}
