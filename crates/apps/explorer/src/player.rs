//! Playback of one run.
//!
//! | operation | implementation | cost |
//! |---|---|---|
//! | move within the recording | replay events from a checkpoint | bounded, regardless of position |
//! | move past the recording | run the simulation | proportional to the added time |
//! | execute a command in the past | rerun a new simulation up to that point | proportional to the whole past |

use serde::Deserialize;

use crate::contract::{
    Cell, Code, Command, Ending, Event, EventView, Filter, Frame, Id, LIMITS, Message, MessageField, MessageFilter,
    Rec, RequestError, Run, Seq, Spec, State, StopReason, TimedCommand, VERSION, check_range,
};
use crate::recording::Recording;
use crate::scenario_runner::refresh_narration;
use crate::simulation::Simulation;
use crate::{ENGINE, projection, scenarios};

/// A move returns after this many simulation steps, to keep the UI responsive.
const MAX_STEPS_PER_MOVE: u64 = 20_000;
/// The maximum length of a frame's `events` and `tracked` lists.
const MAX_EVENTS_PER_FRAME: usize = 200;
const MAX_MESSAGES_PER_FRAME: usize = 24;
const RECENT_EVENTS: usize = 20;

/// The target of a move, which changes the current position in a run.
#[derive(Debug, Clone, Default, Deserialize)]
// Inlined, because the TypeScript generator would drop the `op` tag next to a reference.
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct Move {
    /// Target time in µs, including all events at that time.
    pub t_us: u64,
    /// The last event to apply, if the move should end before the target time.
    pub seq: Option<Seq>,
    /// The move ends right after the first event that matches one of these filters.
    #[serde(default)]
    pub stop: Vec<Filter>,
}

/// A run and the current position in it.
pub struct Player {
    run: Run,
    spec: Spec,
    simulation: Simulation,
    t_us: u64,
    seq: Seq,
    state: State,
}

impl Player {
    /// Creates a player positioned at time 0.
    ///
    /// # Errors
    ///
    /// Fails if the run has an unsupported version, describes an invalid cluster, or exceeds the [`LIMITS`].
    pub fn new(run: Run) -> Result<Self, RequestError> {
        let spec = resolve_spec(&run)?;
        check_range("The number of commands", run.commands.len(), 0..=LIMITS.commands)?;

        if !run.commands.is_sorted_by_key(|command| command.at_us) {
            return Err(Code::InvalidSpec.error("The commands of this run are not sorted by time."));
        }

        let simulation = Simulation::new(&spec, &run.commands)?;
        let seq = simulation.recording().last();
        let mut state = simulation.recording().state().clone();
        refresh_narration(&mut state, 0);
        Ok(Self { run, spec, simulation, t_us: 0, seq, state })
    }

    /// Returns the spec with the run's variant and seed applied.
    #[must_use]
    pub const fn spec(&self) -> &Spec {
        &self.spec
    }

    /// Returns the state at the current position.
    #[must_use]
    pub const fn state(&self) -> &State {
        &self.state
    }

    /// Returns the current time, in µs since the start of the run.
    #[must_use]
    pub const fn t_us(&self) -> u64 {
        self.t_us
    }

    /// Returns the sequence number of the last applied event.
    #[must_use]
    pub const fn seq(&self) -> Seq {
        self.seq
    }

    /// Returns the digest of all events up to the current position.
    #[must_use]
    pub fn digest(&self) -> String {
        self.recording().digest(self.seq)
    }

    /// Returns the contents of a run file: the run, the current position and its digest.
    #[must_use]
    pub fn saved(&self) -> Run {
        let t_us = Some(self.t_us);
        let seq = Some(self.seq);
        let digest = Some(self.digest());
        let engine = Some(ENGINE.to_owned());
        Run { t_us, seq, digest, engine, ..self.run.clone() }
    }

    /// Moves forward or backward. A long move past the end of the recording returns early with `StopReason::Busy`.
    pub fn move_to(&mut self, to: &Move) -> StopReason {
        let last = to.seq.unwrap_or(Seq::MAX).max(self.recording().first());
        let is_stop = |event: &&Event| Filter::any(&to.stop, event);

        let work_until = self.simulation.work() + MAX_STEPS_PER_MOVE;
        let mut seen = self.seq;
        loop {
            let recording = self.recording();
            let now = self.simulation.now();

            let end = recording.last_at(to.t_us).min(last);
            let backward = recording.between(end - 1, self.seq - 1).iter().rev().take_while(|it| it.t_us >= to.t_us);
            if let Some(event) = recording.between(seen, end).iter().chain(backward).find(is_stop) {
                self.set_position(event.t_us, event.seq);
                return StopReason::Event;
            }

            let stopped = if now >= to.t_us || end < recording.last() {
                StopReason::Time
            } else if self.simulation.is_at_limit() {
                StopReason::Limit
            } else if self.simulation.work() >= work_until {
                StopReason::Busy
            } else {
                seen = end;
                self.simulation.advance(to.t_us);
                continue;
            };

            // Never advance the clock past an event that has not been applied.
            self.set_position(recording.get(end + 1).map_or(now, |next| next.t_us).min(to.t_us), end);
            return stopped;
        }
    }

    /// Repeats a move until it returns something other than `StopReason::Busy`.
    pub fn move_until_done(&mut self, to: &Move) -> StopReason {
        std::iter::repeat_with(|| self.move_to(to))
            .find(|stopped| *stopped != StopReason::Busy)
            .unwrap_or(StopReason::Limit)
    }

    /// Plays to the end of the scenario. Returns `None` if there is no scenario or it has not ended within the spec's
    /// `duration_us`.
    pub fn play_scenario(&mut self) -> Option<&Ending> {
        if self.state.ending.is_none() {
            self.move_until_done(&Move {
                t_us: self.spec.duration_us,
                seq: None,
                stop: vec![Filter::of_kind("scenario.ended")],
            });
        }
        self.state.ending.as_ref()
    }

    /// Executes a command at the current time, after the other events at that time. Discards all events at later times,
    /// and any user commands after the current position.
    ///
    /// # Errors
    ///
    /// Fails if the command is invalid. The run is then unchanged, including its later events.
    pub fn command(&mut self, cmd: Command) -> Result<(), RequestError> {
        let retained = self.simulation.commands_until(self.seq);
        check_range("The number of commands", retained + 1, 0..=LIMITS.commands)?;

        if self.simulation.now() == self.t_us && retained == self.simulation.commands_until(Seq::MAX) {
            self.simulation.command(&cmd)?;
        } else {
            let mut branch = self.rerun(&self.run.commands[..retained], self.t_us)?;
            branch.command(&cmd)?;
            self.simulation = branch;
        }

        self.run.commands.truncate(retained);
        self.run.commands.push(TimedCommand { at_us: self.t_us, cmd });
        self.set_position(self.t_us, self.recording().last());
        Ok(())
    }

    /// Returns the events up to the current position that match one of the filters, oldest first.
    pub fn events<'a>(&'a self, filters: &'a [Filter]) -> impl DoubleEndedIterator<Item = EventView<'a>> {
        self.events_before(Seq::MAX, filters)
    }

    /// Returns the matching events that precede event `before`.
    pub(crate) fn events_before<'a>(
        &'a self,
        before: Seq,
        filters: &'a [Filter],
    ) -> impl DoubleEndedIterator<Item = EventView<'a>> {
        let last = self.seq.min(before.saturating_sub(1));
        let events = self.recording().between(self.recording().first() - 1, last).iter();
        events.filter(|event| Filter::any(filters, event)).map(|event| self.recording().view(event))
    }

    /// Returns an event followed by its chain of primary causes, up to `MAX_EVENTS_PER_FRAME` events in total. Empty if
    /// the event is not recorded.
    #[must_use]
    pub fn cause_chain(&self, seq: Seq) -> Vec<EventView<'_>> {
        let recording = self.recording();
        let chain = std::iter::successors(recording.get(seq), |event| recording.get(*event.cause.first()?));
        chain.take(MAX_EVENTS_PER_FRAME).map(|event| recording.view(event)).collect()
    }

    /// Returns all cells of a replica's log at the current position, oldest first.
    pub(crate) fn log(&self, replica: &Id) -> Result<Vec<Cell>, RequestError> {
        if !matches!(replica, Id::Replica(..)) || !self.state.has(replica) {
            return Err(Code::InvalidTarget.error(format!("{replica} is not a replica at this time.")));
        }

        let recording = self.recording();
        let events = recording.between(0, self.seq).iter().filter(|event| event.subject() == *replica);
        Ok(projection::whole_log(events, |rec| recording.cell_of(rec)))
    }

    /// Returns the latest matching messages that were sent at or before `t_us`, newest first, and the fields of the
    /// newest one.
    pub(crate) fn messages(
        &self,
        filter: &MessageFilter,
        t_us: u64,
        limit: usize,
    ) -> Result<(Vec<Message>, Vec<MessageField>), RequestError> {
        let is_forgotten = !self.simulation.messages().covers(t_us);
        let rerun = is_forgotten.then(|| self.rerun(&self.run.commands, t_us)).transpose()?;
        let log = rerun.as_ref().unwrap_or(&self.simulation).messages();
        let mut found = log.sent_by(t_us).filter(|it| it.matches(filter)).peekable();
        let fields = found.peek().map(|it| it.fields()).unwrap_or_default();
        Ok((found.take(limit.min(MAX_MESSAGES_PER_FRAME)).map(|it| it.message(self.recording())).collect(), fields))
    }

    /// Builds the frame for the current position. `before` is the UI's previous position, `list` filters the recent
    /// events, and `rec` is the tracked record.
    pub(crate) fn frame<'a>(
        &'a self,
        before: Seq,
        stopped: StopReason,
        list: &'a [Filter],
        rec: Option<Rec>,
    ) -> Frame<'a> {
        let recording = self.recording();
        let view = |event| recording.view(event);
        let passed = recording.between(before.max(recording.first() - 1), self.seq);
        let tracked =
            rec.into_iter().flat_map(|rec| recording.record_events(rec)).take_while(|event| event.seq <= self.seq);

        let timeline = recording.timeline();
        let in_flight = self.simulation.messages().in_flight(self.t_us);
        Frame {
            v: VERSION,
            t_us: self.t_us,
            seq: self.seq,
            stopped,
            event: recording.get(self.seq).map(view),
            recorded_us: self.simulation.now(),
            digest: self.digest(),
            state: &self.state,
            events: passed.iter().skip(passed.len().saturating_sub(MAX_EVENTS_PER_FRAME)).map(view).collect(),
            recent: self.events(list).rev().take(RECENT_EVENTS).collect(),
            tracked: tracked.take(MAX_EVENTS_PER_FRAME).map(view).collect(),
            messages: in_flight.take(MAX_MESSAGES_PER_FRAME).map(|it| it.message(recording)).collect(),
            flags: &timeline.flags,
            fault_spans: &timeline.fault_spans,
            steps: &timeline.steps,
        }
    }

    /// Runs a new simulation up to `t_us`.
    fn rerun(&self, commands: &[TimedCommand], t_us: u64) -> Result<Simulation, RequestError> {
        let mut simulation = Simulation::new(&self.spec, commands)?;
        while simulation.now() < t_us && !simulation.is_at_limit() {
            simulation.advance(t_us);
        }
        Ok(simulation)
    }

    fn set_position(&mut self, t_us: u64, seq: Seq) {
        self.simulation.recording().move_state(&mut self.state, self.seq, seq);
        refresh_narration(&mut self.state, t_us);
        self.t_us = t_us;
        self.seq = seq;
    }

    const fn recording(&self) -> &Recording {
        self.simulation.recording()
    }
}

fn resolve_spec(run: &Run) -> Result<Spec, RequestError> {
    let spec = match (&run.scenario, &run.spec) {
        (Some(slug), None) => {
            scenarios::find(slug).ok_or_else(|| Code::InvalidSpec.error(format!("There is no scenario {slug:?}.")))?
        }
        (None, Some(spec)) => spec.clone(),
        _ => return Err(Code::InvalidSpec.error("A run must have either a scenario or a spec.")),
    };

    if let Some(other) = [run.v, spec.v].into_iter().find(|v| *v != VERSION) {
        return Err(Code::InvalidSpec
            .error(format!("This run has version {other}, but Ottla {ENGINE} supports only version {VERSION}.")));
    }

    let spec = spec.with_variant(run.variant.as_deref())?;
    Ok(Spec { seed: run.seed.unwrap_or(spec.seed), ..spec })
}
