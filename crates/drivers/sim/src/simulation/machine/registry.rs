//! Drives the node's schema registry, and validates produced batches against it.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_engine::peer::Endpoint;
use ottla_registry::{Request, Response, State};
use ottla_runtime::registry::{CALL_TIMEOUT_MS, Effect, Job, Metadata, Replica, RequestId, Service};
use ottla_runtime::validation::{CATCH_UP_TIMEOUT_MS, Deferral, PendingChecks, Tier};

use super::{CLIENTS, Machine, OutgoingCall, Sender, Task, host};

/// How long a request to the registry may take, in ms.
const REQUEST_TIMEOUT_MS: i64 = 5_000;

/// The registry of one incarnation.
#[derive(Debug)]
pub(super) struct Registry {
    service: Service,
    replica: Replica,
    last_id: RequestId,
    /// The checks that wait for the replica to catch up.
    checks: OrdMap<RequestId, PendingChecks>,
    /// The caller's token for each request.
    tokens: OrdMap<RequestId, u64>,
    poll_at: Option<u64>,
}

impl Registry {
    pub(super) fn new(seed: u128) -> Self {
        let (replica, checks, tokens) = Default::default();
        Self { service: Service::new(seed), replica, last_id: 0, checks, tokens, poll_at: None }
    }
}

impl Machine {
    /// Passes a request to the registry. Unless the node exits, [`Self::take_registry_responses`] returns the response
    /// with `token`.
    pub(crate) fn call_registry(&mut self, now: u64, epoch_ms: i64, token: u64, request: Request) {
        let Some(process) = &mut self.process else { return };
        let deadline = process.mono(now).plus_ms(REQUEST_TIMEOUT_MS);
        let registry = &mut process.registry;
        registry.last_id += 1;
        registry.tokens.insert(registry.last_id, token);
        registry.service.handle(registry.last_id, Arc::new(move |state: &State| request.handle(state)), deadline);
        self.poll_registry(now, epoch_ms);
    }

    pub(crate) fn take_registry_responses(&mut self) -> Vec<(u64, Response)> {
        std::mem::take(&mut self.registry_responses)
    }

    pub(super) fn run_checks(&mut self, now: u64, epoch_ms: i64, mut checks: PendingChecks, tier: Tier) {
        let Some(process) = &mut self.process else { return };
        let deadline = process.mono(now).plus_ms(CATCH_UP_TIMEOUT_MS);
        let registry = &mut process.registry;
        match checks.advance(tier, Some(&registry.replica)) {
            Ok(report) => self.schedule_report(now, report),
            Err(Deferral::MoveTo(tier)) => self.schedule_checks(now, checks, tier),
            Err(Deferral::CatchUp) => {
                registry.last_id += 1;
                registry.checks.insert(registry.last_id, checks);
                registry.service.catch_up(registry.last_id, deadline);
                self.poll_registry(now, epoch_ms);
            }
        }
    }

    pub(super) fn schedule_checks(&mut self, now: u64, checks: PendingChecks, tier: Tier) {
        self.tasks.push((now + self.delays.between(5, 400), Task::Check(Box::new(checks), tier)));
    }

    pub(super) fn run_registry_job(&mut self, now: u64, job: Job) {
        let Some(process) = &self.process else { return };
        let finished = Box::new(job.run(&process.registry.replica));
        self.tasks.push((now + self.delays.between(5, 2_000), Task::RegistryJobFinished(finished)));
    }

    /// Calls `update`, and then polls the service.
    pub(super) fn with_registry(&mut self, now: u64, epoch_ms: i64, update: impl FnOnce(&mut Service)) {
        if let Some(process) = &mut self.process {
            update(&mut process.registry.service);
        }
        self.poll_registry(now, epoch_ms);
    }

    pub(super) fn poll_registry(&mut self, now: u64, epoch_ms: i64) {
        let Some(process) = &mut self.process else { return };
        let metadata = Metadata::of(process.node.image(), &process.config);
        let clock = process.now(now, epoch_ms + self.clock_error_ms);
        let registry = &mut process.registry;
        let effects = registry.service.poll(clock, &metadata);
        registry.poll_at.take_if(|at| *at <= now);

        let deadline = registry.service.next_deadline().map(|at| process.started_at + at.as_micros());
        if let Some(at) = deadline.filter(|at| registry.poll_at.is_none_or(|set| *at < set)) {
            registry.poll_at = Some(at);
            self.tasks.push((at, Task::PollRegistry));
        }

        effects.into_iter().for_each(|effect| self.execute_registry_effect(now, effect));
    }

    fn execute_registry_effect(&mut self, now: u64, effect: Effect) {
        let Some(process) = &mut self.process else { return };
        match effect {
            Effect::Call(call) => {
                let at = (0..self.plan.machines).find(|at| Some(self.plan.node_id(*at)) == call.to).unwrap_or(self.at);
                let to = Endpoint { host: host(at), port: CLIENTS.port };
                let timeout_ms = CALL_TIMEOUT_MS.into();
                self.calls.push(OutgoingCall {
                    sender: Sender::Registry(call.component),
                    number: 0,
                    to,
                    timeout_ms,
                    body: call.body,
                });
            }
            Effect::Run(job) => {
                self.tasks.push((now + self.delays.between(5, 2_000), Task::RegistryJob(Box::new(job))))
            }
            Effect::Respond(id, response) => {
                self.registry_responses.extend(process.registry.tokens.remove(&id).map(|token| (token, response)));
            }
            Effect::CaughtUp(id, result) => {
                let mut checks = process.registry.checks.remove(&id).expect("the service responds once");
                checks.on_caught_up(result);
                self.schedule_checks(now, checks, Tier::Schemas);
            }
            Effect::Notify(notice) => {
                self.log_fault(now, format_args!("registry: {}", format!("{notice:?}").replace('"', "'")))
            }
        }
    }
}
