//! Appends a decision's records to the registry's topic. A *decision* is the result of handling a request against the
//! replica: a response, and the records to write first.
//!
//! The append is conditional on the offset that the replica had reached when the decision was made. Every batch in the
//! log is therefore based on exactly the records that precede it, no matter how many nodes write or how stale their
//! states are. Resending a batch is harmless, because it can be appended only at that one offset.
//!
//! The log, not the Produce response, determines the outcome: the writer waits until the follower has applied that
//! offset, and checks whether the batch there was its own.

use std::collections::VecDeque;

use ottla_engine::Mono;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ProduceRequest;
use ottla_registry::{Decision, Response};

use super::calls::{self, Call, Component, Reply};
use super::effect::{Context, Notice};
use super::external::ExternalCheck;
use super::follower::Progress;
use super::replica::{Position, RequestId, WriteId};
use super::requests::{NO_LEADER, NOT_PERMITTED, Requests, SCHEMA_TOO_LARGE, STORE_ERROR, Stage, TIMEOUT};

/// How long the writer waits for the follower before it resends a batch that the leader has acknowledged.
const APPLY_TIMEOUT_MS: i64 = 1_000;
/// The node closest to the leader wins every race for the next offset. So that it cannot starve the others, a node
/// pauses for `PAUSE_MS` after it has been writing for `TIME_SLICE_MS`.
const TIME_SLICE_MS: u64 = 500;
const PAUSE_MS: u32 = 25;

/// Writes one batch at a time. Requests take turns in the order of their first decision.
#[derive(Debug)]
pub(super) struct Writer {
    queue: VecDeque<RequestId>,
    turn: Option<Turn>,
    /// The call in flight. Its response is ignored unless the current turn has sent it.
    call: Option<Purpose>,
    external: ExternalCheck,
    next_write: u128,
    /// When the current time slice started, and when its last write was committed.
    slice: Option<(Mono, Mono)>,
}

/// The request that may write.
#[derive(Debug)]
struct Turn {
    id: RequestId,
    append: Option<Append>,
    owns_call: bool,
    /// Whether the topic has just been created, so that the replica must catch up.
    has_created_topic: bool,
    retry_at: Option<Mono>,
    last_error: Option<String>,
}

/// A batch whose outcome is open.
#[derive(Debug)]
struct Append {
    id: WriteId,
    basis: Position,
    request: ProduceRequest,
    is_applied: bool,
}

#[derive(Debug, Clone, Copy)]
enum Purpose {
    CreateTopic,
    FindOtherRegistry,
    Append,
}

/// What a turn needs next.
#[expect(clippy::large_enum_variant, reason = "the value is matched immediately and never stored")]
enum Next {
    Wait,
    Send(Purpose, Call),
    CatchUp,
    Decide,
    Respond(Response),
}

impl Writer {
    pub(super) fn new(seed: u128) -> Self {
        let (queue, external) = Default::default();
        Self { queue, turn: None, call: None, external, next_write: seed, slice: None }
    }

    /// Lets a request take its turn, unless it is the current one.
    pub(super) fn add(&mut self, id: RequestId) {
        if self.turn.as_ref().is_none_or(|turn| turn.id != id) {
            self.queue.push_back(id);
        }
    }

    /// Advances the turns. Returns a request that must pass the barrier again.
    pub(super) fn poll(
        &mut self,
        requests: &mut Requests,
        progress: &Progress,
        cx: &mut Context<'_>,
    ) -> Option<RequestId> {
        loop {
            let mut turn = self.turn.take().or_else(|| self.queue.pop_front().map(Turn::new))?;
            let id = turn.id;
            let next = match requests.stage(id) {
                None => continue,
                Some(Stage::CatchingUp | Stage::Deciding) => Ok(Next::Wait),
                Some(Stage::Decided(basis, decision)) => self.advance(&mut turn, *basis, decision, progress, cx),
            };

            let mut catches_up = false;
            match next {
                Ok(Next::Respond(response)) => {
                    requests.respond(id, response, cx);
                    continue;
                }
                Ok(Next::Wait) => {}
                Ok(Next::Send(purpose, call)) => {
                    self.call = Some(purpose);
                    turn.owns_call = true;
                    cx.send(call);
                }
                Ok(Next::CatchUp) => catches_up = true,
                Ok(Next::Decide) => requests.decide(id, cx),
                Err(error) => turn.retry(error, cx),
            }

            self.turn = Some(turn);
            return catches_up.then_some(id);
        }
    }

    /// An error may be temporary.
    fn advance(
        &mut self,
        turn: &mut Turn,
        basis: Option<Position>,
        decision: &Decision,
        progress: &Progress,
        cx: &mut Context<'_>,
    ) -> Result<Next, String> {
        if let Some(append) = turn.append.take_if(|append| append.is_decided(progress)) {
            *turn = Turn::new(turn.id);
            if !append.is_applied {
                cx.notify(Notice::Conflict);
                return Ok(Next::Decide);
            }

            self.slice = Some((self.slice.map_or(cx.now.mono, |(started, _)| started), cx.now.mono));
            return Ok(Next::Respond(decision.response.clone()));
        }

        if cx.must_wait(&mut turn.retry_at) || self.call.is_some() {
            return Ok(Next::Wait);
        }

        let append = match &turn.append {
            Some(append) => append,
            None => {
                if let Some(next) = self.prepare(turn, progress, cx)? {
                    return Ok(next);
                }
                if basis != progress.position {
                    return Ok(Next::Decide);
                }
                let Some(basis) = basis else { return Ok(Next::Decide) };

                self.next_write = self.next_write.wrapping_add(1);
                let id = self.next_write.to_be_bytes();
                let request = calls::conditional_append(&cx.metadata.name, basis, id, &decision.records, cx.now.wall);
                turn.append.insert(Append { id, basis, request, is_applied: false })
            }
        };
        Ok(Next::Send(Purpose::Append, calls::produce(cx.metadata, &append.request)?))
    }

    /// Returns `None` once the topic exists and this node may write to it.
    fn prepare(&mut self, turn: &mut Turn, progress: &Progress, cx: &Context<'_>) -> Result<Option<Next>, String> {
        self.slice.take_if(|(_, committed_at)| cx.elapsed_ms(*committed_at) >= PAUSE_MS.into());
        if self.slice.is_some_and(|(started, _)| cx.elapsed_ms(started) >= TIME_SLICE_MS) {
            turn.retry_at = Some(cx.now.mono.plus_ms(PAUSE_MS.into()));
            return Ok(Some(Next::Wait));
        }

        if std::mem::take(&mut turn.has_created_topic) {
            return Ok(Some(Next::CatchUp));
        }

        if progress.position.is_none() {
            return Ok(Some(Next::Send(
                Purpose::CreateTopic,
                calls::create_topic(Component::Writer, cx.metadata, false),
            )));
        }

        if let Some(problem) = cx.metadata.topic.as_ref().and_then(|topic| topic.problem.as_ref()) {
            return Ok(Some(Next::Respond(Response::error(NOT_PERMITTED, problem))));
        }

        Ok(self.external.poll(progress.foreign_records, cx)?.map(|call| Next::Send(Purpose::FindOtherRegistry, call)))
    }

    pub(super) fn on_applied(&mut self, writes: &[WriteId]) {
        if let Some(append) = self.turn.as_mut().and_then(|turn| turn.append.as_mut()) {
            append.is_applied |= writes.contains(&append.id);
        }
    }

    pub(super) fn on_response(&mut self, reply: Reply, requests: &mut Requests, cx: &mut Context<'_>) {
        let purpose = self.call.take().expect("the writer has a call in flight");
        let Some(turn) = self.turn.as_mut().filter(|turn| turn.owns_call) else { return };
        turn.owns_call = false;

        let rejection = match purpose {
            Purpose::CreateTopic => calls::created_topic(reply).and_then(|(code, message)| {
                turn.has_created_topic = matches!(code, ErrorCode::None | ErrorCode::TopicAlreadyExists);
                if turn.has_created_topic { Ok(None) } else { Err(message) }
            }),
            Purpose::FindOtherRegistry => {
                self.external.on_response(reply, cx).map(|reason| Some(Response::error(NOT_PERMITTED, &reason?)))
            }
            Purpose::Append => {
                turn.retry_at = Some(cx.now.mono.plus_ms(APPLY_TIMEOUT_MS));
                calls::produced(reply).and_then(|(code, detail)| rejection_of(code, &detail, &cx.metadata.name))
            }
        };

        match rejection {
            Ok(None) => {}
            Ok(Some(response)) => requests.respond(turn.id, response, cx),
            Err(error) => turn.retry(error, cx),
        }
    }

    /// Returns the response to a request whose deadline has passed, unless it was still waiting for its turn.
    pub(super) fn timeout_of(&self, id: RequestId, cx: &Context<'_>) -> Option<Response> {
        let turn = self.turn.as_ref().filter(|turn| turn.id == id)?;
        let topic = &cx.metadata.name;
        let reason = turn.last_error.as_deref().unwrap_or("the request timed out");
        Some(if turn.append.is_some() {
            Response::error(TIMEOUT, &format!("The write to topic {topic} may or may not take effect: {reason}"))
        } else {
            Response::error(NO_LEADER, &format!("The schema registry cannot write to topic {topic}: {reason}"))
        })
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.turn.as_ref()?.retry_at
    }
}

impl Turn {
    const fn new(id: RequestId) -> Self {
        Self { id, append: None, owns_call: false, has_created_topic: false, retry_at: None, last_error: None }
    }

    fn retry(&mut self, error: String, cx: &Context<'_>) {
        self.last_error = Some(error);
        self.retry_at = cx.retry_at();
    }
}

impl Append {
    /// Returns whether the log shows what has happened to the batch. While the follower reloads the topic, it is behind
    /// `basis`, and the outcome is still open.
    fn is_decided(&self, progress: &Progress) -> bool {
        progress.position.is_none_or(|at| at.topic_id != self.basis.topic_id || at.next_offset > self.basis.next_offset)
    }
}

/// Returns the response for the client if a Produce error is final. An error that may be temporary is returned as such.
fn rejection_of(code: ErrorCode, detail: &str, topic: &str) -> Result<Option<Response>, String> {
    let message = format!("The leader of topic {topic} responded with {code}{detail}");
    if code == ErrorCode::None {
        Ok(None)
    } else if code == ErrorCode::NotEnoughReplicas {
        Err(format!("{message}. Start the brokers that hold its replicas, or lower its min.insync.replicas"))
    } else if code == ErrorCode::OffsetOutOfRange || code.is_retriable() {
        Err(message)
    } else if matches!(code, ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge) {
        Ok(Some(Response::error(SCHEMA_TOO_LARGE, &message)))
    } else if code == ErrorCode::InvalidRecord {
        let advice = "The registry can write only while an Ottla broker leads this topic";
        Ok(Some(Response::error(STORE_ERROR, &format!("{advice}. {message}"))))
    } else {
        Ok(Some(Response::error(STORE_ERROR, &message)))
    }
}
