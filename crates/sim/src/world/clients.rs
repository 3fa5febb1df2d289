//! The world's clients: who they are, and to which machines they are connected.
//!
//! A client on `client-core` opens and closes its own connections.
//!
//! Where there is one machine, a hand-made client asks it everything. In a cluster it asks the one that its [`Routes`] tell, over a connection to each.
//! When one of them breaks it drops all, and begins anew a little later.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client_core::{self as client_core, Acks, Address, Effect};
use ottla_engine::input::ConnectionId;
use ottla_engine::peer::Endpoint;
use ottla_protocol::frame::{RequestHeader, encode_request};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::connections::{Caller, Packet};
use super::machine::{CLIENTS, Listener, host};
use super::{GroupProtocol, Plan, PlannedGroup, ScheduledEvent, World};
use crate::client::{
    Admin, Auditor, Client, ClientEvent, Member, MemberSetup, Producer, Reader, Recreator, Route, Routes,
};
use crate::history::Server;
use crate::random::Random;

/// A request on its way out: its correlation id, its version, itself.
type Request = (i32, i16, RequestBody);

pub(super) struct SimClient {
    pub(super) client: Box<dyn Client>,
    pub(super) random: Random,
    /// The machine that it asks what any node can answer; `None`: it is not connected.
    home: Option<usize>,
    /// Its connection to each machine.
    connections: BTreeMap<usize, ConnectionId>,
    /// The connections that it has opened itself, with its own numbers for them.
    pub(super) opened: BTreeMap<ConnectionId, client_core::ConnectionId>,
    routes: Routes,
    /// What it cannot send before it knows where to, and the correlation id of the request whose answer will tell.
    held: Vec<Request>,
    asked: Option<i32>,
    /// Whose answer it is about to be given.
    pub(super) server: Option<Server>,
    /// Its latest wake-up call; earlier ones do not count.
    pub(super) wake: u64,
}

/// The clients of a plan.
pub(super) fn of(seed: u64, plan: &Plan) -> Vec<SimClient> {
    let mut clients: Vec<Box<dyn Client>> = Vec::new();
    for (process, acks) in (1..).zip([Acks::All, Acks::All, Acks::Leader, Acks::None]) {
        clients.push(Box::new(Producer::new(process, acks, bootstrap(plan))));
    }
    clients.push(Box::new(Reader::new(10)));
    clients.push(Box::new(Reader::new(11)));
    if plan.deletes_records {
        clients.push(Box::new(Admin::new(20)));
    }
    if plan.recreates_topics {
        clients.push(Box::new(Recreator::new(21, plan.topics.clone())));
    }
    clients.extend(group_of(plan));
    let connected = |(at, client)| SimClient {
        client,
        random: Random::stream(seed, &format!("client {at}")),
        home: None,
        connections: BTreeMap::new(),
        opened: BTreeMap::new(),
        routes: Routes::default(),
        held: Vec::new(),
        asked: None,
        server: None,
        wake: 0,
    };
    clients.into_iter().enumerate().map(connected).collect()
}

fn bootstrap(plan: &Plan) -> Vec<Address> {
    (0..plan.machines).map(|at| Address { host: host(at), port: CLIENTS.port }).collect()
}

/// The members of the world's group, and who watches it.
fn group_of(plan: &Plan) -> impl Iterator<Item = Box<dyn Client>> {
    let (planned, is_by_id): (PlannedGroup, _) = (plan.group, plan.recreates_topics);
    let group: Arc<str> = Arc::from("group");
    let has_epochs = planned.protocol == GroupProtocol::Consumer;
    let auditor: Box<dyn Client> = Box::new(Auditor::new(30, Arc::clone(&group), has_epochs, is_by_id));
    let member = move |at| -> Box<dyn Client> {
        let setup = MemberSetup {
            bootstrap: bootstrap(plan),
            assignor: planned.assignor,
            group: Arc::clone(&group),
            has_epochs: planned.has_epochs(at),
            owns_names: !has_epochs,
            is_mixed: planned.protocol == GroupProtocol::Both,
            instance: (at < planned.statics).then(|| format!("instance-{at}")),
            is_by_id,
        };
        Box::new(Member::new(40 + at, setup))
    };
    std::iter::once(auditor).chain((0..planned.members).map(member))
}

impl World {
    pub(super) fn connect_all(&mut self) {
        for client in 0..self.clients.len() {
            if self.clients.get(client).is_some_and(|member| member.home.is_none()) {
                let pause = self.network.between(100, 5_000);
                self.queue.push(self.now + pause, ScheduledEvent::Connect { client });
            }
        }
    }

    pub(super) fn connect(&mut self, client: usize) {
        if self.clients.get(client).is_none_or(|member| member.home.is_some()) {
            return;
        }
        let serving: Vec<usize> = self.serving().collect();
        let home = match serving[..] {
            // It is called when a machine serves again.
            [] => return,
            [only] => only,
            _ => *self.network.pick(&serving),
        };
        if let Some(member) = self.clients.get_mut(client) {
            member.home = Some(home);
            if !member.client.opens_connections() {
                self.connection(client, home);
            }
        }
        self.deliver(client, ClientEvent::Connected);
    }

    /// A client's connection to a machine.
    fn connection(&mut self, client: usize, to: usize) -> Option<ConnectionId> {
        let member = self.clients.get_mut(client)?;
        if let Some(id) = member.connections.get(&to) {
            return Some(*id);
        }
        let id = self.open_connection(Caller::Client(client), to, CLIENTS)?;
        self.clients.get_mut(client)?.connections.insert(to, id);
        Some(id)
    }

    /// Connects a client to a machine. One that does not run refuses.
    pub(super) fn open_connection(&mut self, caller: Caller, to: usize, listener: Listener) -> Option<ConnectionId> {
        let machine = self.machines.get(to)?;
        let id = self.connections.open(caller, to, machine.life(), listener);
        if !machine.is_running() {
            self.send_soon(id, Packet::Reset);
        }
        Some(id)
    }

    /// Does what a client with connections of its own wants done. Nothing happens on a connection that is gone.
    pub(super) fn carry_out(&mut self, client: usize, effect: Effect) {
        let find = |wanted| self.clients[client].opened.iter().find(|(_, own)| **own == wanted).map(|(id, _)| *id);
        match effect {
            Effect::Connect { connection, host, port } => {
                let (to, listener) =
                    self.resolve(&Endpoint { host, port }).expect("nodes advertise addresses of the world");
                let id = self.open_connection(Caller::Client(client), to, listener);
                self.clients[client].opened.extend(id.map(|id| (id, connection)));
            }
            Effect::Send { connection, frame } => {
                let Some(id) = find(connection) else { return };
                let delay = self.network.between(20, 3_000);
                self.send(id, Packet::Request(frame.slice(4..)), delay);
            }
            Effect::Close { connection } => {
                let Some(id) = find(connection) else { return };
                self.clients[client].opened.remove(&id);
                self.send_soon(id, Packet::Goodbye);
            }
        }
    }

    /// Sends what a client asks to whom it concerns. `is_told`: it has just heard all that can be known.
    pub(super) fn dispatch(&mut self, client: usize, request: Request, is_told: bool) {
        let is_cluster = self.machines.len() > 1;
        let Some(member) = self.clients.get_mut(client) else { return };
        let Some(home) = member.home else { return };
        let (correlation_id, version, body) = request;
        let to = match if is_cluster { member.routes.find(&body) } else { Route::Anywhere } {
            Route::To(endpoint) => self.resolve(&endpoint).map_or(home, |(machine, _)| machine),
            Route::Unknown(question) if !is_told => {
                member.held.push((correlation_id, version, body));
                if member.asked.is_none() {
                    self.next_correlation += 1;
                    member.asked = Some(self.next_correlation);
                    let version = question.api_key().served().map_or(0, |versions| *versions.end());
                    self.dispatch(client, (self.next_correlation, version, *question), true);
                }
                return;
            }
            Route::Anywhere | Route::Unknown(_) => home,
        };
        let header = RequestHeader { api_key: body.api_key(), version, correlation_id, client_id: None };
        let frame = encode_request(&header, &body).expect("clients write what fits the version");
        let delay = self.network.between(20, 3_000);
        if let Some(id) = self.connection(client, to) {
            self.send(id, Packet::Request(frame.to_bytes().slice(4..)), delay);
        }
    }

    /// An answer has reached a client.
    pub(super) fn client_response(&mut self, client: usize, id: ConnectionId, correlation_id: i32, body: ResponseBody) {
        let is_cluster = self.machines.len() > 1;
        let Some(member) = self.clients.get_mut(client) else { return };
        if !member.connections.values().any(|open| *open == id) {
            return;
        }
        if is_cluster {
            member.routes.learn(&body);
        }
        if member.asked.take_if(|asked| *asked == correlation_id).is_none() {
            return self.deliver(client, ClientEvent::Answer(correlation_id, Box::new(body)));
        }
        for request in std::mem::take(&mut member.held) {
            self.dispatch(client, request, true);
        }
    }

    /// A client hears that a connection is gone. A hand-made one drops the others too, and hears no more of them.
    pub(super) fn client_broken(&mut self, client: usize, id: ConnectionId) {
        let Some(member) = self.clients.get_mut(client) else { return };
        if let Some(connection) = member.opened.remove(&id) {
            return self.deliver(client, ClientEvent::Broken(connection));
        }
        if !member.connections.values().any(|open| *open == id) {
            return;
        }
        let connections = std::mem::take(&mut member.connections);
        (member.home, member.asked, member.routes) = (None, None, Routes::default());
        member.held.clear();
        for other in connections.into_values().filter(|other| *other != id) {
            self.send_soon(other, Packet::Goodbye);
        }
        self.deliver(client, ClientEvent::Closed);
        let pause = self.network.between(5_000, 80_000);
        self.queue.push(self.now + pause, ScheduledEvent::Connect { client });
    }

    /// The machines that serve clients.
    pub(super) fn serving(&self) -> impl Iterator<Item = usize> {
        self.machines.iter().enumerate().filter(|(_, machine)| machine.is_serving()).map(|(at, _)| at)
    }
}
