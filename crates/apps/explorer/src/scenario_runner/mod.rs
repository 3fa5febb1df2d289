//! Runs the steps of a scenario in order. Steps are triggered by events, state conditions or the time since the
//! previous step, so a scenario need not depend on the timing of one seed.

mod expression;
mod narration;

use std::collections::VecDeque;

use self::expression::{Condition, Scope};
pub(crate) use self::narration::refresh as refresh_narration;
use crate::contract::{
    Challenge, Command, Detail, Expectation, ExpectationResult, Id, RequestError, ResultValue, Seq, Spec, State, Step,
    Trigger,
};
use crate::recording::Recording;

/// The interval at which a challenge's goals are checked.
const JUDGE_EVERY_US: u64 = 250_000;

#[derive(Debug, Default)]
pub(crate) struct ScenarioRunner {
    /// The steps that have not started yet.
    steps: VecDeque<Step>,
    expect: Vec<Expectation>,
    results: Vec<ResultValue>,
    /// The earliest time at which a scenario can end, or the time at which a challenge is lost. `None` once the run
    /// has ended, or if the spec has neither steps nor expectations.
    ends_us: Option<u64>,
    challenge: Option<Challenge>,
    /// The number of commands that the user has given.
    moves_made: usize,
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

        let is_timed = spec.steps.is_empty() || spec.challenge.is_some();
        let ends_us = if is_timed { (!spec.expect.is_empty()).then_some(spec.duration_us) } else { Some(0) };
        let steps = spec.steps.clone().into();
        let expect = spec.expect.clone();
        let results = spec.results.clone();
        Ok(Self { steps, expect, results, ends_us, challenge: spec.challenge.clone(), seen, ..Self::default() })
    }

    pub(crate) const fn work(&self) -> u64 {
        self.work
    }

    /// Counts a valid command from the user as a move, unless the rules of a challenge forbid it. Once the challenge
    /// has ended, everything is allowed.
    pub(crate) fn make_move(&mut self, command: &Command, state: &State) -> Result<(), RequestError> {
        if self.ends_us.is_some()
            && let Some(challenge) = &self.challenge
        {
            challenge.check_move(command, self.moves_made, state)?;
        }

        self.moves_made += 1;
        Ok(())
    }

    /// Starts the next step if its trigger has fired. A step without an event trigger starts only on a tick.
    pub(crate) fn next_step(&mut self, is_tick: bool, recording: &mut Recording) -> Option<StartedStep> {
        if self.is_over(is_tick, recording) {
            self.end(recording);
        }

        let trigger = self.check_trigger(is_tick, recording)?;
        self.since_us = recording.now;
        Some(StartedStep { step: self.steps.pop_front()?, trigger })
    }

    fn is_over(&mut self, is_tick: bool, recording: &Recording) -> bool {
        let Some(is_due) = self.ends_us.map(|at| at <= recording.now) else { return false };
        if self.challenge.is_none() {
            return is_due && self.steps.is_empty();
        }
        if is_due || !(is_tick && self.steps.is_empty() && recording.now.is_multiple_of(JUDGE_EVERY_US)) {
            return is_due;
        }

        self.work += state_scan_cost(recording.state());
        check_expectations(&self.expect, &Scope::of(recording.state(), recording.now)).iter().all(|goal| goal.holds)
    }

    fn check_trigger(&mut self, is_tick: bool, recording: &Recording) -> Option<Scope> {
        let Trigger { event: filter, that, after_us } = &self.steps.front()?.when;
        let unseen = recording.between(std::mem::replace(&mut self.seen, recording.last()), recording.last());
        if recording.now < self.since_us + after_us {
            return None;
        }

        let mut matching =
            unseen.iter().filter(|event| filter.as_ref().is_some_and(|filter| filter.matches(event))).peekable();
        if matching.peek().is_none() && !(is_tick && filter.is_none()) {
            return None;
        }

        self.work += state_scan_cost(recording.state());

        let whole = || Scope::of(recording.state(), recording.now);
        let mut scope =
            that.as_ref().map_or_else(whole, |that| Scope::for_condition(that, recording.state(), recording.now));
        let holds = |scope: &Scope| that.as_ref().is_none_or(|that| scope.evaluate(that).0);
        for event in matching {
            self.work += 1;
            scope.set_event(event);

            if holds(&scope) {
                self.seen = event.seq;
                scope = whole();
                scope.set_event(event);
                return Some(scope);
            }
        }

        (filter.is_none() && holds(&scope)).then(whole)
    }

    fn end(&mut self, recording: &mut Recording) {
        self.ends_us = None;
        self.steps.clear();

        let scope = Scope::of(recording.state(), recording.now);
        let result = |it: &ResultValue| ResultValue { label: it.label.clone(), value: scope.interpolate(&it.value) };
        let expect = check_expectations(&self.expect, &scope);
        let results = self.results.iter().map(result).collect();
        recording.record(Id::Cluster, Detail::ScenarioEnded { expect, results });
    }
}

fn check_expectations(expect: &[Expectation], scope: &Scope) -> Vec<ExpectationResult> {
    let check = |Expectation { that, description, otherwise, .. }: &Expectation| {
        let (holds, found) = scope.evaluate(that);
        let found = otherwise.as_ref().map_or(found, |text| scope.interpolate(text));
        ExpectationResult { that: that.clone(), description: description.clone(), holds, found }
    };
    expect.iter().map(check).collect()
}

/// Estimates the cost of serializing the whole state, measured in simulation steps.
fn state_scan_cost(state: &State) -> u64 {
    let replicas: usize = state.partitions().map(|(_, it)| it.replicas.len()).sum();
    let batches: usize = state.batches().map(|it| 1 + it.recs.len() / 100).sum();
    (20 + 3 * replicas + batches) as u64
}
