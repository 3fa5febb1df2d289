//! An administrator who deletes topics and creates them again under the same name.
//!
//! | state | is left by |
//! |---|---|
//! | `There` | a deletion that is answered: `Gone`; one that is not, or with an error: `Unsure` |
//! | `Gone` | a creation whose answer has the id: `There`; any other: `Unsure` |
//! | `Unsure` | Metadata: `There` or `Gone` |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::delete_topics_request::DeleteTopicState;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{
    ApiKey, CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest, RequestBody, ResponseBody,
};

use super::{Client, ClientEvent, ClientIo, Topic};
use crate::history::{Incarnation, Outcome, What};
use crate::world::PlannedTopic;

/// From here on DeleteTopics may name topics by their ids.
const FIRST_VERSION_OF_DELETE_WITH_ID: i16 = 6;
/// From here on answers to Metadata have the ids of topics.
const FIRST_VERSION_OF_METADATA_WITH_ID: i16 = 10;

/// How long a request may be on its way that nobody answers, in µs.
const LOST_US: u64 = 10_000_000;
/// A broker that takes longer than this to respond, in µs, may have forwarded the request to the controller twice.
const SLOW_US: u64 = 100_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    There,
    Gone,
    Unsure,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Question {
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
    /// The topic that it is about now.
    at: usize,
    asked: Option<(i32, u64, Question)>,
    /// When the creation of the topic that is to come was first asked for.
    creation_asked: Option<u64>,
    /// When a creation was asked for that nobody answered, by topic: it may come to pass at any time.
    unanswered: BTreeMap<usize, u64>,
    /// When the last deletion was asked for that nobody answered. It may still come to pass for a while.
    deletion_lost: Option<u64>,
    /// Whether the latest deletion identified the topic by its name.
    deletes_by_name: bool,
    /// Until when a copy of a deletion by name may still reach the controller, by topic.
    delayed_deletions: BTreeMap<usize, u64>,
    /// The topics whose deletion was acknowledged. A node that lags behind may still tell of them.
    deleted: BTreeSet<TopicId>,
}

impl Recreator {
    pub(crate) fn new(process: u32, planned: Vec<PlannedTopic>) -> Self {
        let (state, unanswered) = (State::There, BTreeMap::new());
        Self {
            process,
            planned,
            connected: false,
            state,
            at: 0,
            asked: None,
            creation_asked: None,
            unanswered,
            deletion_lost: None,
            deletes_by_name: false,
            delayed_deletions: BTreeMap::new(),
            deleted: BTreeSet::new(),
        }
    }

    fn go_on(&mut self, io: &mut ClientIo<'_>) {
        let pause = io.random.between(20_000, if self.state == State::There { 4_000_000 } else { 600_000 });
        io.wake_in(pause);
        if !self.connected || self.asked.is_some() || io.topics.is_empty() {
            return;
        }
        match self.state {
            State::There if io.is_draining => {
                self.deletion_lost = self.deletion_lost.filter(|at| io.now < at + LOST_US);
                if self.deletion_lost.is_some() {
                    self.ask(Question::Describe, io);
                }
            }
            State::There => {
                // A deletion that is still on its way would go unnoticed once the administrator has turned to another topic.
                if self.deletion_lost.is_none_or(|at| io.now >= at + LOST_US) {
                    self.at = usize::try_from(io.random.below(io.topics.len() as u64)).unwrap_or(0);
                }
                let question = if io.random.chance(1, 4) { Question::Describe } else { Question::Delete(self.id(io)) };
                self.ask(question, io);
            }
            State::Gone => self.ask(Question::Create, io),
            State::Unsure => self.ask(Question::Describe, io),
        }
    }

    fn name(&self) -> Arc<str> {
        self.planned.get(self.at).map_or_else(|| Arc::from(""), |topic| Arc::clone(&topic.name))
    }

    fn id(&self, io: &ClientIo<'_>) -> TopicId {
        io.topic_id(&self.name())
    }

    fn ask(&mut self, question: Question, io: &mut ClientIo<'_>) {
        let name = self.name().to_string();
        let (version, body) = match question {
            Question::Delete(id) => {
                for one in io.incarnations.iter_mut().filter(|one| one.id == id) {
                    one.doomed.get_or_insert(io.now);
                }
                let version = io.version(ApiKey::DeleteTopics, 1);
                let mut body = DeleteTopicsRequest { timeout_ms: 30_000, ..Default::default() };
                if version < FIRST_VERSION_OF_DELETE_WITH_ID {
                    body.topic_names = vec![name];
                } else if io.random.chance(1, 2) {
                    body.topics = vec![DeleteTopicState { topic_id: id, ..Default::default() }];
                } else {
                    body.topics = vec![DeleteTopicState { name: Some(name), ..Default::default() }];
                }
                self.deletes_by_name = body.topics.iter().all(|topic| topic.name.is_some());
                (version, RequestBody::DeleteTopics(body))
            }
            Question::Create => {
                self.creation_asked.get_or_insert(io.now);
                let topics = self.planned.get(self.at).map(PlannedTopic::to_wire).into_iter().collect();
                let body = CreateTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };
                (io.version(ApiKey::CreateTopics, 2), RequestBody::CreateTopics(body))
            }
            Question::Describe => {
                let topic = MetadataRequestTopic { name: Some(name), ..Default::default() };
                // To ask must not create it, with settings that are not the plan's.
                let topics = Some(vec![topic]);
                let body = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
                (io.version(ApiKey::Metadata, FIRST_VERSION_OF_METADATA_WITH_ID), RequestBody::Metadata(body))
            }
        };
        let correlation = io.ask(version, body);
        self.asked = Some((correlation, io.now, question));
    }

    fn answered(&mut self, invoked: u64, question: Question, body: &ResponseBody, io: &mut ClientIo<'_>) {
        match (question, body) {
            (Question::Delete(id), ResponseBody::DeleteTopics(answer)) => {
                let code = answer.responses.first().map_or(-1, |topic| topic.error_code);
                if io.now > invoked + SLOW_US {
                    self.deletion_may_be_in_flight(io);
                }
                if code == 0 {
                    self.deleted.insert(id);
                    self.is_gone(id, io);
                } else {
                    self.state = State::Unsure;
                }
                let what = What::DeleteTopic { topic: self.name(), id };
                self.note(invoked, code, what, io);
            }
            (Question::Create, ResponseBody::CreateTopics(answer)) => {
                let told = answer.topics.first();
                let code = told.map_or(-1, |topic| topic.error_code);
                let id = told.map(|topic| topic.topic_id).filter(|id| code == 0 && *id != TopicId::ZERO);
                match id {
                    Some(id) => self.is_there(id, io),
                    None => self.state = State::Unsure,
                }
                let partitions = self.planned.get(self.at).map_or(0, |topic| topic.partitions);
                self.note(invoked, code, What::CreateTopic { topic: self.name(), partitions, id }, io);
            }
            (Question::Describe, ResponseBody::Metadata(answer)) => {
                let Some(told) = answer.topics.first() else { return };
                let is_absent = told.error_code == ErrorCode::UnknownTopicOrPartition.code();
                let code = if is_absent { 0 } else { told.error_code };
                if is_absent {
                    self.is_gone(self.id(io), io);
                } else if code == 0 && !self.deleted.contains(&told.topic_id) {
                    self.is_there(told.topic_id, io);
                }
                let id = (!is_absent && code == 0).then_some(told.topic_id);
                if is_absent || id.is_some() {
                    self.note(invoked, code, What::DescribeTopic { topic: self.name(), id }, io);
                }
            }
            _ => {}
        }
    }

    fn deletion_may_be_in_flight(&mut self, io: &ClientIo<'_>) {
        self.deletion_lost = Some(io.now);
        if self.deletes_by_name {
            self.delayed_deletions.insert(self.at, io.now + LOST_US);
        }
    }

    /// The last topic of the name is gone.
    fn is_gone(&mut self, id: TopicId, io: &mut ClientIo<'_>) {
        self.state = State::Gone;
        for one in io.incarnations.iter_mut().filter(|one| one.id == id) {
            one.gone.get_or_insert(io.now);
        }
    }

    /// A topic of this id bears the name.
    fn is_there(&mut self, id: TopicId, io: &mut ClientIo<'_>) {
        self.state = State::There;
        if io.incarnations.iter().any(|one| one.id == id) {
            return;
        }
        let (name, now) = (self.name(), io.now);
        let asked_for = self.creation_asked.take().unwrap_or(0);
        let asked_for = self.unanswered.get(&self.at).map_or(asked_for, |first| asked_for.min(*first));
        // The topic before it must be gone, although no client got an answer that says so.
        for one in io.incarnations.iter_mut().filter(|one| one.topic == name) {
            one.gone.get_or_insert(now);
        }
        // As in Apache Kafka, a delayed deletion by name deletes whichever topic has the name when it arrives (KIP-516).
        let doomed = self.delayed_deletions.get(&self.at).filter(|until| now < **until).map(|_| now);
        io.incarnations.push(Incarnation { topic: name, id, asked_for, known: now, doomed, gone: None });
        if let Some(topic) = io.topics.get_mut(self.at) {
            *topic = Topic { id, ..topic.clone() };
        }
    }

    fn note(&self, invoked: u64, code: i16, what: What, io: &mut ClientIo<'_>) {
        let error = (code != 0).then(|| ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError).name());
        let outcome = if code == 0 { Outcome::Ok } else { Outcome::Unknown };
        io.record(self.process, invoked, outcome, error, what);
    }
}

impl Client for Recreator {
    fn on(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        let woken = matches!(event, ClientEvent::Connected | ClientEvent::Wake);
        match event {
            ClientEvent::Connected => self.connected = true,
            ClientEvent::Closed => {
                self.connected = false;
                match self.asked.take() {
                    Some((_, invoked, Question::Delete(id))) => {
                        self.state = State::Unsure;
                        self.deletion_may_be_in_flight(io);
                        let what = What::DeleteTopic { topic: self.name(), id };
                        io.record(self.process, invoked, Outcome::Unknown, None, what);
                    }
                    Some((_, invoked, Question::Create)) => {
                        self.state = State::Unsure;
                        self.unanswered.entry(self.at).or_insert(invoked);
                        let partitions = self.planned.get(self.at).map_or(0, |topic| topic.partitions);
                        let what = What::CreateTopic { topic: self.name(), partitions, id: None };
                        io.record(self.process, invoked, Outcome::Unknown, None, what);
                    }
                    Some((_, _, Question::Describe)) | None => {}
                }
            }
            ClientEvent::Wake | ClientEvent::Frame { .. } | ClientEvent::Broken(_) => {}
            ClientEvent::Answer(correlation, body) => {
                if let Some((_, invoked, question)) = self.asked.take_if(|(id, ..)| *id == correlation) {
                    self.answered(invoked, question, &body, io);
                }
            }
        }
        if woken {
            self.go_on(io);
        }
    }

    fn is_done(&self) -> bool {
        self.asked.is_none() && self.state == State::There && self.deletion_lost.is_none()
    }
}
