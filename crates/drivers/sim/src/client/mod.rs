//! The simulated clients. They use the wire protocol and record their operations in the history.
//!
//! Producers, group members, workers (the members of a share group), transactional writers and copiers (which consume,
//! transform and produce) are applications built on `client-core`. The others are raw protocol clients, which send
//! requests that a normal client would not.

mod admin;
mod auditor;
mod link;
mod member;
mod offsets;
mod producer;
mod reader;
mod reads;
mod recreator;
mod routes;
mod sends;
mod streams;
mod transactional;
pub mod value;
mod worker;

use std::sync::Arc;

use bytes::Bytes;
use ottla_client_core::{ConnectionId, Effect, Now};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Timestamp, TopicId};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

use crate::history::{OpKind, Operation, Outcome, Server, TopicIncarnation, Tp};
use crate::random::Random;

pub(crate) use admin::Admin;
pub(crate) use auditor::Auditor;
pub(crate) use member::{Member, MemberSetup, SESSION_MS};
pub(crate) use producer::Producer;
pub(crate) use reader::Reader;
pub(crate) use recreator::Recreator;
pub(crate) use routes::{Route, Routes};
pub(crate) use streams::StreamsMember;
pub(crate) use transactional::{Copier, Role, SessionSetup, TRANSACTION_TIMEOUT_MS_MAX, Writer};
pub(crate) use worker::Worker;

/// Added to an application's process id on every restart.
const PROCESS_ID_STEP: u32 = 100;

/// A topic in the simulation.
#[derive(Debug, Clone)]
pub(crate) struct Topic {
    pub(crate) name: Arc<str>,
    pub(crate) id: TopicId,
    pub(crate) partitions: i32,
}

/// An event delivered to a client.
#[derive(Debug)]
pub(crate) enum ClientEvent {
    /// The client has connected.
    Connected,
    /// The connection has closed, and all outstanding responses are lost.
    Closed,
    /// The client's timer has fired.
    Wake,
    /// A response with its correlation id.
    Response(i32, Box<ResponseBody>),
    /// A response on a connection that the client opened itself. `frame` holds its bytes and `body` its decoded form.
    Frame { connection: ConnectionId, frame: Bytes, correlation: i32, body: Box<ResponseBody> },
    /// A connection that the client opened itself has closed.
    Disconnected(ConnectionId),
}

/// A client's inputs and outputs while it handles one event.
pub(crate) struct ClientIo<'a> {
    /// Simulation time, in µs.
    pub(crate) now: u64,
    /// The wall clock, ms since the epoch.
    pub(crate) wall: i64,
    pub(crate) random: &'a mut Random,
    /// The latest known incarnation of each topic.
    pub(crate) topics: &'a mut Vec<Topic>,
    /// All topic incarnations so far.
    pub(crate) incarnations: &'a mut Vec<TopicIncarnation>,
    /// The replica that sent the current response; `None` without replication.
    pub(crate) server: Option<Server>,
    /// Whether the drain phase, which ends the simulation, has started. Clients then start no new work and read to the
    /// end of each partition.
    pub(crate) is_draining: bool,
    /// Whether all producers have finished during the drain phase, so that end offsets are final.
    pub(crate) is_writing_done: bool,
    pub(crate) next_value: &'a mut u64,
    pub(crate) next_correlation: &'a mut i32,
    pub(crate) sends: Vec<(i32, i16, RequestBody)>,
    pub(crate) effects: Vec<Effect>,
    pub(crate) wake_at: Option<u64>,
    pub(crate) operations: &'a mut Vec<Operation>,
}

/// A simulated client.
pub(crate) trait Client {
    /// Handles one event.
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>);

    /// Returns whether the client manages its own connections. Otherwise the simulation routes its requests.
    fn opens_connections(&self) -> bool {
        false
    }

    /// Returns whether the client has finished its work in the drain phase.
    fn is_done(&self) -> bool;

    /// Returns whether the client has produced records that are neither acknowledged nor failed.
    fn is_writing(&self) -> bool {
        false
    }

    /// Returns the member epoch and the active tasks, if the client is a member of the streams group.
    fn streams_assignment(&self) -> Option<(i32, Vec<&Tp>)> {
        None
    }

    /// Records any outstanding operations at the end of the simulation.
    fn end(&mut self, _io: &mut ClientIo<'_>) {}
}

impl ClientIo<'_> {
    /// Sends a request at the given version and returns its correlation id.
    pub(crate) fn send_request(&mut self, version: i16, body: RequestBody) -> i32 {
        *self.next_correlation += 1;
        let id = *self.next_correlation;
        self.sends.push((id, version, body));
        id
    }

    /// Returns a random supported version no lower than `at_least`.
    pub(crate) fn version(&mut self, api: ApiKey, at_least: i16) -> i16 {
        let served = api.stable_versions();
        let from = at_least.max(*served.start());
        let to = *served.end();
        from + i16::try_from(self.random.below(u64::from((to - from + 1).unsigned_abs()))).unwrap_or(0)
    }

    pub(crate) const fn clock(&self) -> Now {
        Now { mono_us: self.now, wall: Timestamp::new(self.wall) }
    }

    pub(crate) fn wake_in(&mut self, us: u64) {
        self.wake_at = Some(self.now + us);
    }

    /// Returns a random partition, identified by topic name only.
    pub(crate) fn random_partition(&mut self) -> Tp {
        let topic = self.random.pick(self.topics.as_slice());
        let partition = self.random.below(u64::from(topic.partitions.unsigned_abs()));
        Tp { topic: Arc::clone(&topic.name), partition: i32::try_from(partition).unwrap_or(0), id: None }
    }

    /// Returns the id of the latest known topic with this name.
    pub(crate) fn topic_id(&self, name: &str) -> TopicId {
        self.topics.iter().find(|topic| &*topic.name == name).map(|topic| topic.id).unwrap_or_default()
    }

    /// Returns a partition of a random deleted topic, identified by topic id.
    pub(crate) fn deleted_partition(&mut self) -> Option<Tp> {
        let deleted: Vec<_> =
            self.incarnations.iter().filter(|incarnation| incarnation.delete_confirmed_at.is_some()).collect();
        if deleted.is_empty() {
            return None;
        }

        let incarnation = self.random.pick(&deleted);
        Some(Tp { topic: Arc::clone(&incarnation.topic), partition: 0, id: Some(incarnation.id) })
    }

    /// Records an operation whose response had the given error code.
    pub(crate) fn record_response(&mut self, process: u32, invoked: u64, code: i16, kind: OpKind) {
        let error = (code != 0).then(|| ErrorCode::from_wire(code));
        let outcome = match (error, &kind) {
            (None, _) => Outcome::Ok,
            // The commit may still have reached the log.
            (Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable), OpKind::Commit { .. }) => {
                Outcome::Unknown
            }
            (Some(_), _) => Outcome::Fail,
        };
        self.record(process, invoked, outcome, error.map(ErrorCode::name), kind);
    }

    /// Records an operation that completes now.
    pub(crate) fn record(
        &mut self,
        process: u32,
        invoked: u64,
        outcome: Outcome,
        error: Option<&'static str>,
        kind: OpKind,
    ) {
        let completed = self.now;
        let server = self.server;
        self.operations.push(Operation { process, invoked, completed, outcome, error, server, kind });
    }
}
