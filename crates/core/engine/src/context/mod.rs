//! The context that every handler receives during one step.

mod requests;
mod responses;
mod timers;

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_access::acl::GrantCache;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;
use ottla_storage_api::log::Ticket;
use ottla_storage_api::memory::{StateKind, Usage};

use crate::api::authorization::Access;
use crate::budget::{Budget, Budgets, Growth, OverBudget, Sender};
use crate::config::NodeConfig;
use crate::interface::effect::{Deferred, Effect, Effects, Response};
use crate::interface::event::{Cause, EventKind, Events};
use crate::interface::input::RequestId;
use crate::metadata::Image;
use crate::primitives::cluster_clock::ClusterClock;
use crate::primitives::time::Now;

pub(crate) use requests::{LocalMessage, Requests};
pub(crate) use responses::PartialResponses;
pub(crate) use timers::{RemoteTimer, Timer, Timers};

/// Allocates the tickets that match job results to their jobs.
#[derive(Debug, Default)]
pub(crate) struct Tickets {
    last: u64,
}

impl Tickets {
    pub(crate) fn next(&mut self) -> Ticket {
        self.last += 1;
        Ticket(self.last)
    }
}

/// The time, configuration, metadata and output buffers of one step.
pub(crate) struct Context<'a> {
    /// A wall clock that is behind the others is corrected, because whatever it dated would expire early (ADR 0053).
    pub(crate) now: Now,
    /// What the node's own clocks show.
    pub(crate) own_now: Now,
    /// See [`Self::checked_now`].
    pub(crate) cluster_clock: ClusterClock,
    pub(crate) config: &'a Arc<NodeConfig>,
    pub(crate) image: &'a Arc<Image>,
    /// Whether the controller may have given the node's partitions to other brokers without the node knowing it yet,
    /// because the node has lost contact with it or has asked it for a controlled shutdown (ADR 0031).
    pub(crate) may_be_fenced: bool,
    /// Whether the metadata log on disk may still have uncommitted batches at offsets that `image` covers.
    pub(crate) is_truncating_metadata: bool,
    pub(crate) effects: &'a mut Effects,
    pub(crate) events: Events<'a>,
    pub(crate) tickets: &'a mut Tickets,
    pub(crate) timers: &'a mut Timers,
    pub(crate) requests: &'a mut Requests,
    pub(crate) grants: &'a mut GrantCache,
    pub(crate) budgets: &'a mut Budgets,
}

impl Context<'_> {
    /// Returns the time by which records and offsets expire, or `None` until the node has compared its clock with the
    /// others'.
    pub(crate) fn checked_now(&self) -> Option<Now> {
        self.cluster_clock.checked(self.own_now)
    }

    /// Like [`Self::checked_now`], for work that cannot wait for the comparison.
    pub(crate) fn best_now(&self) -> Now {
        self.checked_now().unwrap_or(self.now)
    }

    /// Completes a request. Does nothing if it is already complete or its client has disconnected.
    pub(crate) fn complete(&mut self, request: RequestId, mut response: Response) {
        match &mut response {
            Response::Body(body) => self.amend(request, body),
            Response::Silent if self.requests.has_amendment(request) => {
                let mut denials = ResponseBody::Produce(Default::default());
                self.amend(request, &mut denials);
                response = Response::failed_without_acks(denials);
            }
            Response::Silent => {}
            Response::Close(disconnect) => {
                if let Some(unsent) = &mut disconnect.unsent {
                    self.amend(request, unsent);
                }
            }
        }

        if self.requests.close(request) {
            self.effects.push(Effect::Respond(request, response));
        } else {
            self.requests.complete_local(request, response);
        }
    }

    /// Like [`Self::complete`], but leaves it to the driver to call `build` after the step. Whatever `build` owns is
    /// then freed outside the step too. A response that is amended, or that goes to this node, is built at once.
    pub(crate) fn complete_with(&mut self, request: RequestId, build: impl FnOnce() -> Response + Send + 'static) {
        if !self.requests.has_amendment(request) && self.requests.close(request) {
            self.effects.push(Effect::RespondWith(request, Deferred::new(build)));
        } else {
            self.complete(request, build());
        }
    }

    /// Adds the errors for a request's denied entries to its response, and removes what the client may not see.
    pub(crate) fn amend(&mut self, request: RequestId, body: &mut ResponseBody) {
        self.requests.merge_logger_results(request, body);
        if let Some((origin, amendment)) = self.requests.take_amendment(request) {
            let access = Access::of(&origin, self.config, self.image);
            amendment.apply(body, access.expect("the authorizer's settings cannot change while the node runs"));
        }
    }

    /// Returns the error that a coordinator sends for `code`. After some errors, clients retry without looking for the
    /// coordinator again, so they would never leave one that has been replaced.
    pub(crate) const fn coordinator_error(&self, code: ErrorCode) -> ErrorCode {
        let keeps_client = matches!(code, ErrorCode::CoordinatorLoadInProgress | ErrorCode::ConcurrentTransactions);
        if keeps_client && self.may_be_fenced { ErrorCode::NotCoordinator } else { code }
    }

    pub(crate) fn respond(&mut self, request: RequestId, body: ResponseBody) {
        self.complete(request, Response::Body(Box::new(body)));
    }

    /// Returns the usage of a kind of state that now takes `used_bytes`.
    pub(crate) fn usage(&self, kind: StateKind, used_bytes: u64) -> Usage {
        self.budgets.pool.usage_at(kind, used_bytes)
    }

    /// Calls [`Budget::admit`].
    pub(crate) fn admit(&mut self, usage: Usage, growth: Growth, sender: Sender<'_>) -> Result<(), OverBudget> {
        self.with_budget(usage, |budget| budget.admit(usage, growth, sender))
    }

    /// Calls [`Budget::record`].
    pub(crate) fn record_growth(&mut self, usage: Usage, growth: Growth, sender: Sender<'_>) {
        self.with_budget(usage, |budget| budget.record(usage, growth, sender));
    }

    /// Changes a budget, and reports if it begins or ceases to reject.
    fn with_budget<T>(&mut self, usage: Usage, change: impl FnOnce(&mut Budget) -> T) -> T {
        let node = self.config.node_id;
        let budget = self.budgets.get_mut(usage.kind);
        let was_exhausted = budget.is_exhausted();
        let result = change(budget);

        if budget.is_exhausted() && !was_exhausted {
            self.events.report(Cause::Node, || EventKind::MemoryExhausted { node, report: budget.report(usage) });
        } else if was_exhausted && !budget.is_exhausted() {
            self.events.report(Cause::Node, || EventKind::MemoryAvailable { node, kind: usage.kind });
        }

        result
    }
}
