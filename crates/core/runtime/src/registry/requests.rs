//! The requests that the service has not responded to.

use std::fmt;
use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::Mono;
use ottla_registry::{Decision, Response};

use super::effect::{Context, Effect};
use super::replica::{Handler, Job, Position, RequestId, Task};

/// The error codes of the REST API that do not depend on the registry's state.
pub(super) const NOT_PERMITTED: u32 = 42205;
pub(super) const SCHEMA_TOO_LARGE: u32 = 42209;
pub(super) const STORE_ERROR: u32 = 50001;
pub(super) const TIMEOUT: u32 = 50002;
pub(super) const NO_LEADER: u32 = 50004;

/// What a request is waiting for.
#[derive(Debug)]
pub(super) enum Stage {
    /// The barrier.
    CatchingUp,
    /// Its job.
    Deciding,
    /// The writer. The decision is based on the state at this position.
    Decided(Option<Position>, Decision),
}

struct Pending {
    /// `None` if the caller only waits for the replica to catch up.
    handler: Option<Arc<Handler>>,
    deadline: Mono,
    stage: Stage,
}

/// The pending requests. The components keep only ids, and skip those that are no longer here.
#[derive(Debug, Default)]
pub(super) struct Requests {
    pending: OrdMap<RequestId, Pending>,
    deadlines: OrdSet<(Mono, RequestId)>,
}

impl Requests {
    pub(super) fn insert(&mut self, id: RequestId, handler: Option<Arc<Handler>>, deadline: Mono) {
        let previous = self.pending.insert(id, Pending { handler, deadline, stage: Stage::CatchingUp });
        assert!(previous.is_none(), "the request id {id} is in use");
        self.deadlines.insert((deadline, id));
    }

    /// Returns whether the request was pending.
    pub(super) fn remove(&mut self, id: RequestId) -> bool {
        self.pending.remove(&id).is_some_and(|pending| self.deadlines.remove(&(pending.deadline, id)))
    }

    pub(super) fn stage(&self, id: RequestId) -> Option<&Stage> {
        self.pending.get(&id).map(|pending| &pending.stage)
    }

    /// Returns whether the request is pending.
    pub(super) fn set_stage(&mut self, id: RequestId, stage: Stage) -> bool {
        self.pending.get_mut(&id).map(|pending| pending.stage = stage).is_some()
    }

    /// Lets a request continue on the current state.
    pub(super) fn decide(&mut self, id: RequestId, cx: &mut Context<'_>) {
        match self.pending.get_mut(&id) {
            Some(Pending { handler: Some(handler), stage, .. }) => {
                *stage = Stage::Deciding;
                cx.effects.push(Effect::Run(Job(Task::Decide(id, Arc::downgrade(handler)))));
            }
            _ => {
                if self.remove(id) {
                    cx.effects.push(Effect::CaughtUp(id, Ok(())));
                }
            }
        }
    }

    pub(super) fn respond(&mut self, id: RequestId, response: Response, cx: &mut Context<'_>) {
        if self.remove(id) {
            cx.effects.push(Effect::Respond(id, response));
        }
    }

    pub(super) fn fail(&mut self, id: RequestId, code: u32, message: String, cx: &mut Context<'_>) {
        if self.pending.get(&id).is_some_and(|pending| pending.handler.is_none()) && self.remove(id) {
            cx.effects.push(Effect::CaughtUp(id, Err(message)));
        } else {
            self.respond(id, Response::error(code, &message), cx);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    pub(super) fn first_expired(&self, now: Mono) -> Option<(RequestId, &Stage)> {
        let (_, id) = self.deadlines.first().filter(|(deadline, _)| *deadline <= now)?;
        Some((*id, self.stage(*id)?))
    }
}

impl fmt::Debug for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.stage.fmt(f)
    }
}

/// Returns the response to a request whose deadline has passed before its turn came.
#[must_use]
pub fn overloaded() -> Response {
    Response::error(TIMEOUT, "The request timed out while it was waiting for other requests")
}
