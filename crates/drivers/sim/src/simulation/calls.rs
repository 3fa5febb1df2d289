//! Requests between nodes. They are encoded in the wire format at the latest stable version.

use bytes::Bytes;
use ottla_engine::peer::{Endpoint, Link};
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::messages::ApiKey;
use ottla_protocol::records::REGISTRY_CLIENT_ID;
use ottla_runtime::connection::Received;

use super::connections::{Caller, Connection, InFlightCall};
use super::host::Host;
use super::machine::{CLIENTS, CONTROLLER, Listener, Machine, OutgoingCall, OutgoingResponse, Sender, Task, host};
use super::{ConnectionId, Packet, ScheduledEvent, Simulation};
use crate::checkers::Anomaly;

impl Simulation {
    /// Sends a request from one node to another.
    pub(super) fn call(&mut self, from: usize, call: OutgoingCall) {
        let OutgoingCall { sender, number, to, timeout_ms, mut body } = call;
        let nodes = i32::try_from(self.plan.brokers().len()).unwrap_or(i32::MAX);
        let is_first_incarnation = self.machines.get(from).is_some_and(|machine| machine.incarnation() == 1);
        self.plan.bug.tamper_with_call(&mut body, nodes, is_first_incarnation);

        let delay = self.network.between(20, 3_000);
        let is_running = |(to, _): &(usize, Listener)| self.machines.get(*to).is_some_and(Machine::is_running);
        let found = self.resolve(&to);
        let Some((to, listener)) = found.filter(is_running) else {
            if let Some((to, _)) = found {
                let direction = (Host::Machine(from), Host::Machine(to));
                let timeout_us = timeout_ms.unsigned_abs() * 1000;
                if self.link_faults.is_blocked(direction) {
                    return self.fail_call(from, Task::FailCall(sender, number, false), timeout_us);
                }

                if self.network_faults.is_blocked(direction, self.now) {
                    // "Connection refused" cannot cross a network partition. The call fails without a response when the
                    // partition heals or the call times out, whichever comes first.
                    let healed = self.network_faults.arrival(direction, self.now, self.now + delay, true) - self.now;
                    return self.fail_call(from, Task::FailCall(sender, number, false), healed.min(timeout_us));
                }
            }

            return self.fail_call(from, Task::FailCall(sender, number, true), delay);
        };

        let correlation_id = i32::try_from(number).unwrap_or(i32::MAX);
        let header = RequestHeader {
            api_key: body.api_key(),
            version: *body.api_key().stable_versions().end(),
            correlation_id,
            client_id: Some(match sender {
                Sender::Registry(_) => REGISTRY_CLIENT_ID.to_owned(),
                Sender::Engine(Link::RemoteLogWrites) => format!("ottla-{}", self.machines[from].node_id()),
                Sender::Engine(_) => host(from),
            }),
        };

        let frame = match encode_request(&header, &body) {
            Ok(frame) => frame.to_bytes().slice(4..),
            Err(error) => {
                let detail = format!("{} cannot encode {body:?}: {error}", host(from));
                self.anomalies.push(Anomaly { name: "unwritable-request", detail });
                return self.fail_call(from, Task::FailCall(sender, number, false), delay);
            }
        };

        let link = (from, to, listener, sender);
        let way_back = (Host::Machine(to), Host::Machine(from));
        let id = match self.connections.links.get(&link) {
            Some(id) => *id,
            // TCP's handshake needs both directions. The promised availability relies on that, but safety must not.
            None if self.plan.checks_liveness && self.network_faults.is_blocked(way_back, self.now) => {
                let healed = self.network_faults.arrival(way_back, self.now, self.now + delay, true) - self.now;
                let waited = healed.min(timeout_ms.unsigned_abs() * 1000);
                return self.fail_call(from, Task::FailCall(sender, number, false), waited);
            }
            None => {
                let incarnation = self.machines.get(to).map_or(0, |machine| machine.incarnation());
                let id = self.connections.open(Caller::Node(from), to, incarnation, listener);
                self.connections.links.insert(link, id);
                id
            }
        };

        if let Some(connection) = self.connections.get_mut(id) {
            let deadline = self.now + timeout_ms.unsigned_abs() * 1000;
            connection.in_flight.push_back(InFlightCall { call: (sender, number), correlation_id, deadline });
            if !std::mem::replace(&mut connection.has_timeout_check, true) {
                self.queue.push(deadline, ScheduledEvent::CallTimeout { connection: id });
            }
        }

        self.send(id, Packet::Request(frame), delay);
    }

    /// Returns the machine and listener at an endpoint, if any.
    pub(super) fn resolve(&self, endpoint: &Endpoint) -> Option<(usize, Listener)> {
        let to = (0..self.machines.len()).find(|at| host(*at) == endpoint.host)?;
        let listener = [CLIENTS, CONTROLLER].into_iter().find(|listener| listener.port == endpoint.port)?;
        (listener == CLIENTS || to < self.plan.voters).then_some((to, listener))
    }

    /// Fails a call that was never sent, and notifies the node after `delay` µs.
    fn fail_call(&mut self, from: usize, task: Task, delay: u64) {
        let Some(machine) = self.machines.get(from) else { return };
        self.queue.push(
            self.now + delay,
            ScheduledEvent::Machine { machine: from, incarnation: machine.incarnation(), task },
        );
    }

    /// Handles a request that has arrived from another node.
    pub(super) fn on_node_request(&mut self, received: Received) {
        let id = received.request.origin.connection;
        let body = &received.request.body;
        let Some(&mut Connection { machine, incarnation, caller, .. }) = self.connections.get_mut(id) else { return };
        self.observe_request(machine, caller.into(), body);
        self.record_late_markers(id, body);

        match self.plan.bug.fake_call_response(body) {
            Some(body) => self.send_response(incarnation, OutgoingResponse::fake(&received, body)),
            None => self.machines[machine].on_request(self.now, self.epoch_ms, received),
        }
    }

    /// Handles a response that has arrived at the calling node.
    pub(super) fn on_node_response(&mut self, id: ConnectionId, api: ApiKey, version: i16, frame: Bytes) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let (Caller::Node(from), Some(next)) = (connection.caller, connection.in_flight.pop_front()) else { return };
        let body = match decode_response(api, version, frame) {
            Ok((correlation_id, body)) if correlation_id == next.correlation_id => Some(body),
            other => {
                let detail = format!("{} got an invalid response to {:?}: {other:?}", host(from), next.call);
                self.anomalies.push(Anomaly { name: "unreadable-response", detail });
                None
            }
        };

        if let Some(machine) = self.machines.get_mut(from) {
            machine.on_call_response(self.now, self.epoch_ms, next.call, body);
        }
    }

    /// Closes the connection if a call has timed out, because that call blocks all later calls on the connection.
    pub(super) fn check_call_timeouts(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        match connection.in_flight.iter().map(|waiting| waiting.deadline).min() {
            None => connection.has_timeout_check = false,
            Some(deadline) if deadline > self.now => {
                self.queue.push(deadline, ScheduledEvent::CallTimeout { connection: id });
            }
            Some(_) => self.disconnect(id),
        }
    }

    /// Fails all in-flight calls of a closed connection.
    pub(super) fn fail_in_flight_calls(
        &mut self,
        id: ConnectionId,
        caller: Caller,
        in_flight: impl IntoIterator<Item = InFlightCall>,
    ) {
        self.connections.links.retain(|_, open| *open != id);
        let Caller::Node(from) = caller else { return };
        let Some(machine) = self.machines.get_mut(from) else { return };
        for waiting in in_flight {
            machine.on_call_response(self.now, self.epoch_ms, waiting.call, None);
        }
    }
}
