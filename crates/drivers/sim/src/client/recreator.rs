//! An admin client that deletes topics and re-creates them under the same name.
//!
//! | state | transition |
//! |---|---|
//! | `Exists` | to `Deleted` if DeleteTopics succeeds, otherwise to `Unknown` |
//! | `Deleted` | to `Exists` if CreateTopics returns the topic id, otherwise to `Unknown` |
//! | `Unknown` | to `Exists` or `Deleted`, according to Metadata |

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{
    ApiKey, CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest, RequestBody, ResponseBody,
};

use super::{Client, ClientEvent, ClientIo, Topic};
use crate::history::{OpKind, Outcome, TopicIncarnation};
use crate::planned_topic::PlannedTopic;

/// The first CreateTopics version whose response has the topic id.
const FIRST_CREATE_VERSION_WITH_ID: i16 = 7;
/// The first DeleteTopics version that can identify topics by id.
const FIRST_DELETE_VERSION_WITH_ID: i16 = 6;
/// The first Metadata version whose response has topic ids.
const FIRST_METADATA_VERSION_WITH_ID: i16 = 10;

/// How long a deletion may still take effect after its DeleteTopics request lost its connection or got a slow response
/// (see `SLOW_US`), in µs.
const MAX_IN_FLIGHT_US: u64 = 10_000_000;
/// The threshold for a slow response, in µs. A broker that takes longer may have forwarded the request to the
/// controller twice.
const SLOW_US: u64 = 100_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Exists,
    Deleted,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Request {
    Delete(TopicId),
    Create,
    Describe,
}

#[derive(Debug)]
pub(crate) struct Recreator {
    process: u32,
    planned: Vec<PlannedTopic>,
    connected: bool,
    state: State,
    /// The index of the topic that is currently being deleted and re-created.
    at: usize,
    in_flight: Option<(i32, u64, Request)>,
    /// When the pending creation was first requested.
    create_requested_at: Option<u64>,
    /// For each topic, the send time of the first CreateTopics request that got no response or a slow one (see
    /// `SLOW_US`). That request may take effect at any later time.
    unconfirmed_creations: OrdMap<usize, u64>,
    /// When a DeleteTopics request last lost its connection or got a slow response (see `SLOW_US`). The deletion may
    /// still take effect for `MAX_IN_FLIGHT_US`.
    unconfirmed_deletion_at: Option<u64>,
    /// Whether the latest deletion identified the topic by its name.
    deletes_by_name: bool,
    /// For each topic, the latest time at which a duplicate delete-by-name request may still reach the controller.
    delayed_deletions: OrdMap<usize, u64>,
    /// The topics whose deletion was acknowledged. A lagging node may still report them.
    deleted: OrdSet<TopicId>,
}

impl Recreator {
    pub(crate) fn new(process: u32, planned: Vec<PlannedTopic>) -> Self {
        let state = State::Exists;
        let unconfirmed_creations = OrdMap::new();
        Self {
            process,
            planned,
            connected: false,
            state,
            at: 0,
            in_flight: None,
            create_requested_at: None,
            unconfirmed_creations,
            unconfirmed_deletion_at: None,
            deletes_by_name: false,
            delayed_deletions: OrdMap::new(),
            deleted: OrdSet::new(),
        }
    }

    fn advance(&mut self, io: &mut ClientIo<'_>) {
        let pause = io.random.between(20_000, if self.state == State::Exists { 4_000_000 } else { 600_000 });
        io.wake_in(pause);

        if !self.connected || self.in_flight.is_some() || io.topics.is_empty() {
            return;
        }

        match self.state {
            State::Exists if io.is_draining => {
                self.unconfirmed_deletion_at = self.unconfirmed_deletion_at.filter(|at| io.now < at + MAX_IN_FLIGHT_US);
                if self.unconfirmed_deletion_at.is_some() {
                    self.send_request(Request::Describe, io);
                }
            }
            State::Exists => {
                // Stay on this topic while a deletion may be in flight. Otherwise this client would not notice if that
                // deletion took effect.
                if self.unconfirmed_deletion_at.is_none_or(|at| io.now >= at + MAX_IN_FLIGHT_US) {
                    self.at = usize::try_from(io.random.below(io.topics.len() as u64)).unwrap_or(0);
                }
                let request = if io.random.chance(1, 4) { Request::Describe } else { Request::Delete(self.id(io)) };
                self.send_request(request, io);
            }
            State::Deleted => self.send_request(Request::Create, io),
            State::Unknown => self.send_request(Request::Describe, io),
        }
    }

    fn name(&self) -> Arc<str> {
        self.planned.get(self.at).map_or_else(|| Arc::from(""), |topic| Arc::clone(&topic.name))
    }

    fn id(&self, io: &ClientIo<'_>) -> TopicId {
        io.topic_id(&self.name())
    }

    fn send_request(&mut self, request: Request, io: &mut ClientIo<'_>) {
        let name = self.name().to_string();
        let (version, body) = match request {
            Request::Delete(id) => {
                for incarnation in io.incarnations.iter_mut().filter(|incarnation| incarnation.id == id) {
                    incarnation.delete_requested_at.get_or_insert(io.now);
                }

                let version = io.version(ApiKey::DeleteTopics, 1);
                let mut body = DeleteTopicsRequest { timeout_ms: 30_000, ..Default::default() };
                if version < FIRST_DELETE_VERSION_WITH_ID {
                    body.topic_names = vec![name];
                } else if io.random.chance(1, 2) {
                    body.topics = vec![DeleteTopicState { topic_id: id, ..Default::default() }];
                } else {
                    body.topics = vec![DeleteTopicState { name: Some(name), ..Default::default() }];
                }

                self.deletes_by_name = body.topics.iter().all(|topic| topic.name.is_some());
                (version, RequestBody::DeleteTopics(body))
            }
            Request::Create => {
                self.create_requested_at.get_or_insert(io.now);

                let topics = self.planned.get(self.at).map(PlannedTopic::to_wire).into_iter().collect();
                let body = CreateTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };

                // A delayed deletion can remove the topic before Metadata has told this client its id. The history
                // would then lack a topic that other clients have written to.
                let may_be_deleted = self.delayed_deletions.get(&self.at).is_some_and(|until| io.now < *until);
                let oldest = if may_be_deleted { FIRST_CREATE_VERSION_WITH_ID } else { 2 };
                (io.version(ApiKey::CreateTopics, oldest), RequestBody::CreateTopics(body))
            }
            Request::Describe => {
                let topic = MetadataRequestTopic { name: Some(name), ..Default::default() };
                // Disable auto-creation, which would create the topic without the configs in `planned`.
                let topics = Some(vec![topic]);
                let body = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
                (io.version(ApiKey::Metadata, FIRST_METADATA_VERSION_WITH_ID), RequestBody::Metadata(body))
            }
        };

        let correlation = io.send_request(version, body);
        self.in_flight = Some((correlation, io.now, request));
    }

    fn on_response(&mut self, invoked: u64, request: Request, body: &ResponseBody, io: &mut ClientIo<'_>) {
        match (request, body) {
            (Request::Delete(id), ResponseBody::DeleteTopics(response)) => {
                let code = response.responses.first().map_or(-1, |topic| topic.error_code);
                if io.now > invoked + SLOW_US {
                    self.deletion_may_be_in_flight(io);
                }

                if code == 0 {
                    self.deleted.insert(id);
                    self.mark_deleted(id, io);
                } else {
                    self.state = State::Unknown;
                }

                let kind = OpKind::DeleteTopic { topic: self.name(), id };
                self.record(invoked, code, kind, io);
            }
            (Request::Create, ResponseBody::CreateTopics(response)) => {
                let result = response.topics.first();
                let code = result.map_or(-1, |topic| topic.error_code);
                if io.now > invoked + SLOW_US {
                    self.unconfirmed_creations.entry(self.at).or_insert(invoked);
                }

                let id = result.map(|topic| topic.topic_id).filter(|id| code == 0 && *id != TopicId::ZERO);
                match id {
                    Some(id) => self.mark_created(id, io),
                    None => self.state = State::Unknown,
                }

                let partitions = self.planned.get(self.at).map_or(0, |topic| topic.partitions);
                self.record(invoked, code, OpKind::CreateTopic { topic: self.name(), partitions, id }, io);
            }
            (Request::Describe, ResponseBody::Metadata(response)) => {
                let Some(result) = response.topics.first() else { return };
                let is_absent = result.error_code == ErrorCode::UnknownTopicOrPartition.code();
                let code = if is_absent { 0 } else { result.error_code };
                if is_absent {
                    self.mark_deleted(self.id(io), io);
                } else if code == 0 && !self.deleted.contains(&result.topic_id) {
                    self.mark_created(result.topic_id, io);
                }

                let id = (!is_absent && code == 0).then_some(result.topic_id);
                if is_absent || id.is_some() {
                    self.record(invoked, code, OpKind::DescribeTopic { topic: self.name(), id }, io);
                }
            }
            _ => {}
        }
    }

    fn deletion_may_be_in_flight(&mut self, io: &ClientIo<'_>) {
        self.unconfirmed_deletion_at = Some(io.now);
        if self.deletes_by_name {
            self.delayed_deletions.insert(self.at, io.now + MAX_IN_FLIGHT_US);
        }
    }

    /// Records that the topic with this id has been deleted.
    fn mark_deleted(&mut self, id: TopicId, io: &mut ClientIo<'_>) {
        self.state = State::Deleted;
        for incarnation in io.incarnations.iter_mut().filter(|incarnation| incarnation.id == id) {
            incarnation.delete_confirmed_at.get_or_insert(io.now);
        }
    }

    /// Records that the current topic exists with this id.
    fn mark_created(&mut self, id: TopicId, io: &mut ClientIo<'_>) {
        self.state = State::Exists;
        if io.incarnations.iter().any(|incarnation| incarnation.id == id) {
            return;
        }

        let name = self.name();
        let now = io.now;
        let create_requested_at = self.create_requested_at.take().unwrap_or(0);
        let create_requested_at = self
            .unconfirmed_creations
            .get(&self.at)
            .map_or(create_requested_at, |first| create_requested_at.min(*first));

        // The previous incarnation must have been deleted, even if no response confirmed it.
        for incarnation in io.incarnations.iter_mut().filter(|incarnation| incarnation.topic == name) {
            incarnation.delete_confirmed_at.get_or_insert(now);
        }

        // As in Apache Kafka, a delayed deletion by name deletes whichever topic has the name when it arrives
        // (KIP-516). If such a deletion may still be in flight, the new topic's deletion therefore counts as already
        // requested.
        let delete_requested_at = self.delayed_deletions.get(&self.at).filter(|until| now < **until).map(|_| now);
        io.incarnations.push(TopicIncarnation {
            topic: name,
            id,
            create_requested_at,
            create_confirmed_at: now,
            delete_requested_at,
            delete_confirmed_at: None,
        });

        if let Some(topic) = io.topics.get_mut(self.at) {
            *topic = Topic { id, ..topic.clone() };
        }
    }

    fn record(&self, invoked: u64, code: i16, kind: OpKind, io: &mut ClientIo<'_>) {
        let error = (code != 0).then(|| ErrorCode::from_wire(code).name());
        let outcome = if code == 0 { Outcome::Ok } else { Outcome::Unknown };
        io.record(self.process, invoked, outcome, error, kind);
    }
}

impl Client for Recreator {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let is_woken = matches!(event, ClientEvent::Connected | ClientEvent::Wake);
        match event {
            ClientEvent::Connected => self.connected = true,
            ClientEvent::Closed => {
                self.connected = false;
                match self.in_flight.take() {
                    Some((_, invoked, Request::Delete(id))) => {
                        self.state = State::Unknown;
                        self.deletion_may_be_in_flight(io);
                        let kind = OpKind::DeleteTopic { topic: self.name(), id };
                        io.record(self.process, invoked, Outcome::Unknown, None, kind);
                    }
                    Some((_, invoked, Request::Create)) => {
                        self.state = State::Unknown;
                        self.unconfirmed_creations.entry(self.at).or_insert(invoked);
                        let partitions = self.planned.get(self.at).map_or(0, |topic| topic.partitions);
                        let kind = OpKind::CreateTopic { topic: self.name(), partitions, id: None };
                        io.record(self.process, invoked, Outcome::Unknown, None, kind);
                    }
                    Some((_, _, Request::Describe)) | None => {}
                }
            }
            ClientEvent::Wake | ClientEvent::Frame { .. } | ClientEvent::Disconnected(_) => {}
            ClientEvent::Response(correlation, body) => {
                if let Some((_, invoked, request)) = self.in_flight.take_if(|(id, ..)| *id == correlation) {
                    self.on_response(invoked, request, &body, io);
                }
            }
        }

        if is_woken {
            self.advance(io);
        }
    }

    fn is_done(&self) -> bool {
        self.in_flight.is_none() && self.state == State::Exists && self.unconfirmed_deletion_at.is_none()
    }
}
