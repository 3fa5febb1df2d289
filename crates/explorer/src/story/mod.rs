//! Tells a story in the order of its acts. An act follows events and the state; nothing in it is timed for one seed.

mod expression;

use std::collections::VecDeque;

use self::expression::{Condition, Facts};
use crate::contract::{Act, Command, Detail, Expectation, Id, Reading, Refusal, Seq, Spec, State, Verdict, When};
use crate::recording::Recording;

#[derive(Debug, Default)]
pub(crate) struct Story {
    /// Those that have not begun.
    acts: VecDeque<Act>,
    expect: Vec<Expectation>,
    results: Vec<Reading>,
    /// The earliest time for its end; `None` once it is over, and for a spec that tells nothing.
    ends_us: Option<u64>,
    /// When the last act began.
    since_us: u64,
    /// The last event that was looked at.
    seen: Seq,
    /// What looking at the state has cost, in steps of a world.
    work: u64,
}

impl Story {
    /// The story of a spec, from the event after `seen` on.
    pub(crate) fn new(spec: &Spec, seen: Seq) -> Result<Self, Refusal> {
        let waits = spec.acts.iter().filter_map(|act| act.when.that.as_ref());
        for condition in waits.chain(spec.expect.iter().map(|it| &it.that)) {
            Condition::parse(condition)?;
        }
        let ends_us =
            if spec.acts.is_empty() { (!spec.expect.is_empty()).then_some(spec.duration_us) } else { Some(0) };
        let (acts, expect, results) = (spec.acts.clone().into(), spec.expect.clone(), spec.results.clone());
        Ok(Self { acts, expect, results, ends_us, seen, ..Self::default() })
    }

    pub(crate) const fn work(&self) -> u64 {
        self.work
    }

    /// Begins the next act if its moment has come, and returns its commands and what it says after them. Acts that wait for no event begin at a tick of the clock.
    pub(crate) fn next_act(
        &mut self,
        is_tick: bool,
        recording: &mut Recording,
    ) -> Option<(Vec<Command>, Option<Detail>)> {
        if self.acts.is_empty() && self.ends_us.take_if(|at| *at <= recording.now).is_some() {
            self.end(recording);
        }
        let facts = self.cue(is_tick, recording)?;
        let Act { id, say, ink, commands, .. } = self.acts.pop_front()?;
        self.since_us = recording.now;
        let ink = ink.map(|it| facts.fill(&it));
        Some((commands, say.map(|say| Detail::Act { id, say: say.map(|it| facts.fill(&it)), ink })))
    }

    fn cue(&mut self, is_tick: bool, recording: &Recording) -> Option<Facts> {
        let When { event: filter, that, after_us } = &self.acts.front()?.when;
        let unseen = recording.between(std::mem::replace(&mut self.seen, recording.last()), recording.last());
        if recording.now < self.since_us + after_us {
            return None;
        }
        let mut matching =
            unseen.iter().filter(|it| filter.as_ref().is_some_and(|filter| filter.matches(it))).peekable();
        if matching.peek().is_none() && !(is_tick && filter.is_none()) {
            return None;
        }
        self.work += work_of_reading(recording.state());
        let mut facts = Facts::of(recording.state(), recording.now);
        let holds = |facts: &Facts| that.as_ref().is_none_or(|that| facts.judge(that).0);
        for event in matching {
            self.work += 1;
            facts.set_event(event);
            if holds(&facts) {
                self.seen = event.seq;
                return Some(facts);
            }
        }
        (filter.is_none() && holds(&facts)).then_some(facts)
    }

    fn end(&self, recording: &mut Recording) {
        let facts = Facts::of(recording.state(), recording.now);
        let verdict = |Expectation { that, says, .. }: &Expectation| {
            let (holds, found) = facts.judge(that);
            Verdict { that: that.clone(), says: says.clone(), holds, found }
        };
        let reading = |it: &Reading| Reading { label: it.label.clone(), value: facts.fill(&it.value) };
        let (expect, results) = (self.expect.iter().map(verdict).collect(), self.results.iter().map(reading).collect());
        recording.record(Id::Cluster, Detail::StoryEnded { expect, results });
    }
}

/// To read the whole state costs about as much as so many steps of a world.
fn work_of_reading(state: &State) -> u64 {
    let replicas: usize = state.partitions().map(|(_, it)| it.replicas.len()).sum();
    let batches: usize = state.batches().map(|it| 1 + it.recs.len() / 100).sum();
    (20 + 3 * replicas + batches) as u64
}
