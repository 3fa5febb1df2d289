//! Runs the steps of a scenario in order. Steps are triggered by events, state conditions or the time since the
//! previous step, so a scenario need not depend on the timing of one seed.

mod expression;
mod narration;

use std::collections::VecDeque;

use self::expression::{Condition, Scope};
pub(crate) use self::narration::refresh as refresh_narration;
use crate::contract::{
    Command, Detail, Expectation, ExpectationResult, Id, RequestError, ResultValue, Seq, Spec, State, Step, Trigger,
};
use crate::recording::Recording;

#[derive(Debug, Default)]
pub(crate) struct ScenarioRunner {
    /// The steps that have not started yet.
    steps: VecDeque<Step>,
    expect: Vec<Expectation>,
    results: Vec<ResultValue>,
    /// The earliest time at which the scenario can end; `None` once it has ended, or if the spec has neither steps nor
    /// expectations.
    ends_us: Option<u64>,
    /// When the previous step started.
    since_us: u64,
    /// The last event checked against a trigger.
    seen: Seq,
    /// The cost of evaluating triggers so far, measured in simulation steps.
    work: u64,
}

/// A step whose trigger has fired. The caller executes the step's commands, and then starts its narration.
pub(crate) struct StartedStep {
    step: Step,
    trigger: Scope,
}

impl StartedStep {
    pub(crate) fn commands(&self) -> &[Command] {
        &self.step.commands
    }

    pub(crate) fn narrate(self, recording: &mut Recording) {
        if let Some(detail) = narration::start(self.step, &self.trigger, recording.state(), recording.now) {
            recording.record(Id::Cluster, detail);
        }
    }
}

impl ScenarioRunner {
    /// Creates the runner for a spec. Triggers consider only the events after `seen`.
    pub(crate) fn new(spec: &Spec, seen: Seq) -> Result<Self, RequestError> {
        let triggers = spec.steps.iter().flat_map(|step| step.when.that.iter().chain(&step.requires));
        for condition in triggers.chain(spec.expect.iter().map(|it| &it.that)) {
            Condition::parse(condition)?;
        }
        let ends_us =
            if spec.steps.is_empty() { (!spec.expect.is_empty()).then_some(spec.duration_us) } else { Some(0) };
        let (steps, expect, results) = (spec.steps.clone().into(), spec.expect.clone(), spec.results.clone());
        Ok(Self { steps, expect, results, ends_us, seen, ..Self::default() })
    }

    pub(crate) const fn work(&self) -> u64 {
        self.work
    }

    /// Starts the next step if its trigger has fired. A step without an event trigger starts only on a tick.
    pub(crate) fn next_step(&mut self, is_tick: bool, recording: &mut Recording) -> Option<StartedStep> {
        if self.steps.is_empty() && self.ends_us.take_if(|at| *at <= recording.now).is_some() {
            self.end(recording);
        }
        let trigger = self.check_trigger(is_tick, recording)?;
        self.since_us = recording.now;
        Some(StartedStep { step: self.steps.pop_front()?, trigger })
    }

    fn check_trigger(&mut self, is_tick: bool, recording: &Recording) -> Option<Scope> {
        let Trigger { event: filter, that, after_us } = &self.steps.front()?.when;
        let unseen = recording.between(std::mem::replace(&mut self.seen, recording.last()), recording.last());
        if recording.now < self.since_us + after_us {
            return None;
        }
        let mut matching =
            unseen.iter().filter(|it| filter.as_ref().is_some_and(|filter| filter.matches(it))).peekable();
        if matching.peek().is_none() && !(is_tick && filter.is_none()) {
            return None;
        }
        self.work += state_scan_cost(recording.state());
        let mut scope = Scope::of(recording.state(), recording.now);
        let holds = |scope: &Scope| that.as_ref().is_none_or(|that| scope.evaluate(that).0);
        for event in matching {
            self.work += 1;
            scope.set_event(event);
            if holds(&scope) {
                self.seen = event.seq;
                return Some(scope);
            }
        }
        (filter.is_none() && holds(&scope)).then_some(scope)
    }

    fn end(&self, recording: &mut Recording) {
        let scope = Scope::of(recording.state(), recording.now);
        let verdict = |Expectation { that, description, .. }: &Expectation| {
            let (holds, found) = scope.evaluate(that);
            ExpectationResult { that: that.clone(), description: description.clone(), holds, found }
        };
        let result = |it: &ResultValue| ResultValue { label: it.label.clone(), value: scope.interpolate(&it.value) };
        let (expect, results) = (self.expect.iter().map(verdict).collect(), self.results.iter().map(result).collect());
        recording.record(Id::Cluster, Detail::ScenarioEnded { expect, results });
    }
}

/// Estimates the cost of serializing the whole state, measured in simulation steps.
fn state_scan_cost(state: &State) -> u64 {
    let replicas: usize = state.partitions().map(|(_, it)| it.replicas.len()).sum();
    let batches: usize = state.batches().map(|it| 1 + it.recs.len() / 100).sum();
    (20 + 3 * replicas + batches) as u64
}
