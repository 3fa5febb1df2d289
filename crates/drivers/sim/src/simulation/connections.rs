//! TCP-like connections. Packets stay in order in each direction, and a peer learns of a closed connection after a
//! delay. [`network`](super::network) determines the delays.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_collections::OrdMap;
use ottla_engine::input::{ConnectionId, Origin};
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::ApiKey;
use ottla_runtime::faults::Amendment;

use super::host::Host;
use super::machine::{ADMIN, Listener, Sender, Task, host};
use super::{Anomaly, CLOSED_WITHIN_US, Observation, ScheduledEvent, Simulation};

/// The user that all clients connect as.
pub(super) const APPLICATION: &str = "application";

/// The party that opened a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    /// A built-in client.
    Client(usize),
    /// A client that is driven from outside the simulation, by the code that steps it manually.
    External(usize),
    /// The node on a machine.
    Node(usize),
}

/// A unit of data on a connection.
#[derive(Debug)]
pub(super) enum Packet {
    /// A request to the machine.
    Request(Bytes),
    /// A response to the caller.
    Response { api: ApiKey, version: i16, frame: Bytes },
    /// Notifies the caller that the machine's end has closed.
    Reset,
    /// Notifies the machine that the caller's end has closed.
    Close,
}

/// A call from another node that is awaiting its response.
#[derive(Debug)]
pub(super) struct InFlightCall {
    pub(super) call: (Sender, u64),
    pub(super) correlation_id: i32,
    /// When the call times out.
    pub(super) deadline: u64,
}

/// A connection from a caller to a machine.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) caller: Caller,
    /// The target machine. The connection is valid for only one incarnation of its node.
    pub(super) machine: usize,
    pub(super) incarnation: u32,
    pub(super) listener: Listener,
    pub(super) origin: Arc<Origin>,
    /// The arrival time of the last packet in flight, per direction.
    to_machine: u64,
    to_caller: u64,
    /// Requests that have arrived but have not been processed yet.
    pub(super) backlog: VecDeque<Bytes>,
    /// The calling node's in-flight calls, in send order.
    pub(super) in_flight: VecDeque<InFlightCall>,
    /// The topics of each pending Produce request that waits for the commit, by correlation id.
    pub(super) acks_all_requests: OrdMap<i32, Vec<TopicId>>,
    /// What fault rules do to the responses of pending requests, by correlation id.
    pub(super) amendments: OrdMap<i32, Amendment>,
    /// Whether a `CallTimeout` event is scheduled.
    pub(super) has_timeout_check: bool,
    /// Whether a `PartitionTimeout` event is scheduled.
    pub(super) has_partition_timeout: bool,
    /// Whether requests still in flight are dropped, because the caller has disconnected or the simulation has broken
    /// the connection.
    pub(super) drops_requests: bool,
}

/// All open connections.
#[derive(Debug, Default)]
pub(super) struct Connections {
    open: OrdMap<ConnectionId, Connection>,
    /// Connections between nodes, keyed by caller, target, listener and sender.
    pub(super) links: OrdMap<(usize, usize, Listener, Sender), ConnectionId>,
    last: u64,
}

impl Connections {
    /// Opens a connection to one incarnation of a machine's node.
    pub(super) fn open(
        &mut self,
        caller: Caller,
        machine: usize,
        incarnation: u32,
        listener: Listener,
    ) -> ConnectionId {
        self.last += 1;

        let id = ConnectionId(self.last);
        let (peer, user) = match caller {
            Caller::Client(_) | Caller::External(_) => (Arc::from("client"), APPLICATION),
            Caller::Node(at) => (Arc::from(host(at)), ADMIN),
        };

        let connection = Connection {
            caller,
            machine,
            incarnation,
            listener,
            origin: origin(id, peer, Principal::user(user), machine, listener),
            to_machine: 0,
            to_caller: 0,
            backlog: VecDeque::new(),
            in_flight: VecDeque::new(),
            acks_all_requests: OrdMap::new(),
            amendments: OrdMap::new(),
            has_timeout_check: false,
            has_partition_timeout: false,
            drops_requests: false,
        };
        self.open.insert(id, connection);
        id
    }

    pub(super) fn get_mut(&mut self, id: ConnectionId) -> Option<&mut Connection> {
        self.open.get_mut(&id)
    }

    pub(super) fn remove(&mut self, id: ConnectionId) -> Option<Connection> {
        self.open.remove(&id)
    }

    /// Returns the client connections to a machine.
    fn client_connections(&self, machine: usize) -> impl Iterator<Item = ConnectionId> {
        let open =
            self.open.iter().filter(move |(_, it)| it.machine == machine && !matches!(it.caller, Caller::Node(_)));
        open.map(|(id, _)| *id)
    }

    /// Returns the connections to a machine that have unprocessed requests.
    fn with_backlog(&self, machine: usize) -> Vec<ConnectionId> {
        let waiting = self.open.iter().filter(|(_, it)| it.machine == machine && !it.backlog.is_empty());
        waiting.map(|(id, _)| *id).collect()
    }
}

/// Describes a connection to a machine's listener.
pub(super) fn origin(
    connection: ConnectionId,
    peer: Arc<str>,
    principal: Principal,
    machine: usize,
    listener: Listener,
) -> Arc<Origin> {
    let dialled = (Arc::from(host(machine)), listener.port);
    let listener = Arc::from(listener.name);
    Arc::new(Origin { connection, listener, dialled, peer, address: [127, 0, 0, 1].into(), principal })
}

impl Connection {
    /// Returns a packet's arrival time: `at`, or later if another packet is ahead of it. A reset does not wait, and the
    /// packets that it overtakes are lost.
    pub(super) fn arrival(&mut self, packet: &Packet, at: u64) -> u64 {
        let last = match packet {
            Packet::Request(_) | Packet::Close => &mut self.to_machine,
            Packet::Response { .. } => &mut self.to_caller,
            Packet::Reset => return at,
        };
        *last = at.max(*last + 1);
        *last
    }
}

impl Simulation {
    pub(super) fn on_packet(&mut self, id: ConnectionId, packet: Packet) {
        let Some(packet) = self.hold_back(id, packet) else { return };
        if matches!(packet, Packet::Reset | Packet::Close) && self.plan.has_workload() {
            self.record_share_disconnect(id);
        }

        match packet {
            Packet::Request(frame) => {
                if let Some(connection) = self.connections.get_mut(id).filter(|connection| !connection.drops_requests) {
                    connection.backlog.push_back(frame);
                    self.process_requests(id);
                }
            }
            Packet::Response { api, version, frame } => self.on_response(id, api, version, frame),
            Packet::Reset => self.on_reset(id),
            Packet::Close => {
                let Some(Connection { machine, incarnation, .. }) = self.connections.remove(id) else {
                    return;
                };

                if let Some(machine) =
                    self.machines.get_mut(machine).filter(|machine| machine.incarnation() == incarnation)
                {
                    machine.disconnected(self.now, self.epoch_ms, id);
                }
            }
        }
    }

    /// Passes queued requests to the node while it accepts them. Requests to an incarnation that has exited are lost.
    pub(super) fn process_requests(&mut self, id: ConnectionId) {
        while let Some(connection) = self.connections.get_mut(id)
            && let Some(machine) = self.machines.get(connection.machine)
            && machine.incarnation() == connection.incarnation
            && machine.accepts_requests(connection.listener)
            && connection.backlog.front().is_some_and(|frame| machine.may_start(id, frame))
        {
            if let Some(at) = machine.muted_until(self.now, id) {
                return self.queue.push(at, ScheduledEvent::ReadyForRequest { connection: id });
            }

            let frame = connection.backlog.pop_front().expect("the backlog has a frame");
            match (machine.decode(connection.listener, &connection.origin, &frame), connection.caller) {
                (Ok(request), Caller::Client(client) | Caller::External(client)) => {
                    self.on_client_request(client, request)
                }
                (Ok(request), Caller::Node(_)) => self.on_node_request(request),
                (Err(error), caller) => {
                    let detail = format!("{caller:?} sent an undecodable request: {error}");
                    self.anomalies.push(Anomaly { name: "unreadable-request", detail });
                }
            }
        }
    }

    /// Closes a connection from the machine's side.
    pub(super) fn reset(&mut self, id: ConnectionId) {
        if let Some(connection) = self.connections.get_mut(id) {
            connection.drops_requests = true;
            connection.backlog.clear();
            self.send_soon(id, Packet::Reset);
        }
    }

    /// Processes the requests that were queued before the machine became ready.
    pub(super) fn process_backlog(&mut self, machine: usize) {
        for id in self.connections.with_backlog(machine) {
            self.process_requests(id);
        }
    }

    /// Handles a reset arriving at the caller. If the node is still running, the reset means that the node closed the
    /// connection.
    fn on_reset(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.remove(id) else { return };
        let Connection { caller, machine, incarnation, in_flight, .. } = connection;
        let task = Task::Disconnected(id);
        self.queue.push(self.now, ScheduledEvent::Machine { machine, incarnation, task });
        self.notify_disconnected(id, caller, in_flight);
    }

    /// Closes a connection from the caller's side.
    pub(super) fn disconnect(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(id) else { return };
        let caller = connection.caller;
        let in_flight = std::mem::take(&mut connection.in_flight);
        self.send_soon(id, Packet::Close);
        self.notify_disconnected(id, caller, in_flight);
    }

    fn notify_disconnected(&mut self, id: ConnectionId, caller: Caller, in_flight: VecDeque<InFlightCall>) {
        match caller {
            Caller::Client(client) if self.plan.has_workload() => self.on_client_disconnected(client, id),
            Caller::Client(_) => unreachable!("only a workload has built-in clients"),
            Caller::External(_) => self.observations.push(Observation::Closed(id)),
            Caller::Node(_) => self.fail_in_flight_calls(id, caller, in_flight),
        }
    }

    /// Closes all inbound and outbound connections of a node that has exited.
    pub(super) fn close_all(&mut self, machine: usize) {
        let clients: Vec<ConnectionId> = self.connections.client_connections(machine).collect();
        for id in clients {
            self.send_soon(id, Packet::Reset);
        }

        let links: Vec<_> = self.connections.links.iter().map(|((from, to, ..), id)| (*from, *to, *id)).collect();
        for (from, to, id) in links {
            if from == machine {
                if let Some(connection) = self.connections.get_mut(id) {
                    connection.in_flight.clear();
                }
                self.send_soon(id, Packet::Close);
            } else if to == machine {
                self.send_soon(id, Packet::Reset);
            }
        }

        self.connections.links.retain(|(from, ..), _| *from != machine);
    }

    pub(super) fn send_soon(&mut self, id: ConnectionId, packet: Packet) {
        let delay = self.network.between(50, CLOSED_WITHIN_US);
        self.send(id, packet, delay);
    }
}

impl From<Caller> for Host {
    fn from(caller: Caller) -> Self {
        match caller {
            Caller::Client(at) | Caller::External(at) => Self::Client(at),
            Caller::Node(at) => Self::Machine(at),
        }
    }
}
