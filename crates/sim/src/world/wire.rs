//! What clients and machines say to each other: every frame takes its time and passes through the codec.

use bytes::Bytes;
use ottla_protocol::frame::{RequestHeader, decode_request, decode_response, encode_response};
use ottla_protocol::messages::{ApiKey, RequestBody};

use super::connections::{Caller, Packet};
use super::machine::Answered;
use super::{ConnectionId, Observation, Place, SETUP, ScheduledEvent, World};
use crate::checkers::Anomaly;
use crate::client::{Client, ClientEvent, ClientIo};
use crate::history::Server;

impl World {
    /// What a client asks has arrived.
    pub(super) fn client_request(&mut self, client: usize, id: ConnectionId, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let (machine, life, origin) = (connection.machine, connection.life, connection.origin.clone());
        match decode_request(frame) {
            Ok(mut request) => {
                let RequestHeader { correlation_id, version, .. } = request.header;
                if matches!(&request.body, RequestBody::Produce(body) if body.acks == -1) {
                    connection.awaits_all.insert(correlation_id);
                }
                self.observe_request(machine, Place::Client(client), &request.body);
                self.plan.plant.spoil_request(&mut request.body);
                if let Some(body) = self.plan.plant.answers_early(&request.body) {
                    self.answer(life, Answered { connection: id, correlation_id, version, body: Some(body) });
                }
                if let Some(body) = self.plan.plant.replaces_request(&request.body) {
                    self.answer(life, Answered { connection: id, correlation_id, version, body: Some(body) });
                } else if let Some(machine) = self.machines.get_mut(machine) {
                    machine.request(self.now, self.epoch_ms, origin, request);
                }
            }
            Err(error) => {
                let detail = format!("client {client} sent what cannot be read: {error}");
                self.anomalies.push(Anomaly { code: "L2", name: "unreadable-request", detail });
            }
        }
    }

    /// Tells the holder of the world, if it has one, of a sign of life.
    pub(super) fn observe_request(&mut self, machine: usize, from: Place, body: &RequestBody) {
        if self.plan.is_held {
            self.observations.extend(Observation::of_request(machine, from, body));
        }
    }

    /// A node answers, in one of its lives.
    pub(super) fn answer(&mut self, life: u32, answered: Answered) {
        let Answered { connection: id, correlation_id, version, body } = answered;
        let Some(mut body) = body else { return self.send_soon(id, Packet::Reset) };
        if id == SETUP {
            return self.set_up_on(&body);
        }
        let Some(connection) = self.connections.get_mut(id) else { return };
        let (is_client, is_gone) = (!matches!(connection.caller, Caller::Node(_)), connection.life != life);
        let machine = connection.machine;
        if is_client {
            let acks_all = connection.awaits_all.remove(&correlation_id);
            self.check_leader(machine, &body, acks_all);
            self.plan.plant.spoil(&mut body, &mut self.faults);
        }
        let api = body.api_key();
        let delay = self.network.between(20, 3_000);
        match encode_response(correlation_id, version, &body) {
            // What a node says with its last breath is lost.
            Ok(_) if is_gone => {}
            Ok(frame) => {
                self.send(id, Packet::Response { api, version, frame: frame.to_bytes().slice(4..) }, delay);
            }
            Err(error) => {
                let detail = format!("an answer to {} version {version} cannot be written: {error}", api.name());
                self.anomalies.push(Anomaly { code: "L3", name: "unwritable-response", detail });
            }
        }
        if !is_client {
            self.queue.push(self.now, ScheduledEvent::Free { connection: id });
        }
    }

    /// An answer has arrived.
    pub(super) fn response(&mut self, id: ConnectionId, api: ApiKey, version: i16, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let client = match connection.caller {
            Caller::Client(client) => client,
            Caller::Guest(_) => return self.observations.push(Observation::Frame(id, frame)),
            Caller::Node(_) => return self.node_response(id, api, version, frame),
        };
        let server = Server { machine: connection.machine, life: connection.life };
        let server = self.history.is_replicated.then_some(server);
        match decode_response(api, version, frame.clone()) {
            Ok((correlation_id, body)) => {
                if let Some(member) = self.clients.get_mut(client) {
                    member.server = server;
                    if let Some(&connection) = member.opened.get(&id) {
                        let (correlation, body) = (correlation_id, Box::new(body));
                        return self.deliver(client, ClientEvent::Frame { connection, frame, correlation, body });
                    }
                }
                self.client_response(client, id, correlation_id, body);
            }
            Err(error) => {
                let detail = format!("an answer of {} version {version} cannot be read: {error}", api.name());
                self.anomalies.push(Anomaly { code: "L4", name: "unreadable-response", detail });
            }
        }
    }

    /// Delivers an event to a client, and sends its requests.
    pub(super) fn deliver(&mut self, client: usize, event: ClientEvent) {
        self.with_client(client, |client, io| client.on(event, io));
    }

    pub(super) fn with_client(&mut self, client: usize, act: impl FnOnce(&mut dyn Client, &mut ClientIo<'_>)) {
        let (now, wall) = (self.now, self.wall());
        let is_written = self.is_draining && !self.clients.iter().any(|member| member.client.is_writing());
        let Some(member) = self.clients.get_mut(client) else { return };
        let mut io = ClientIo {
            now,
            wall,
            random: &mut member.random,
            topics: &mut self.topics,
            incarnations: &mut self.history.incarnations,
            server: member.server.take(),
            is_draining: self.is_draining,
            is_written,
            next_value: &mut self.next_value,
            next_correlation: &mut self.next_correlation,
            sends: Vec::new(),
            effects: Vec::new(),
            wake_at: None,
            operations: &mut self.history.operations,
        };
        act(member.client.as_mut(), &mut io);
        let (sends, effects, wake_at) = (io.sends, io.effects, io.wake_at);
        if let Some(at) = wake_at.filter(|at| *at != member.wake) {
            member.wake = at;
            self.queue.push(at, ScheduledEvent::Wake { client, set: at });
        }
        for effect in effects {
            self.carry_out(client, effect);
        }
        for request in sends {
            self.dispatch(client, request, false);
        }
    }
}
