//! Runs and frames. A `Run` holds the inputs of a simulation, and a `Frame` describes one position in a run.

use serde::{Deserialize, Serialize};

use super::command::TimedCommand;
use super::event::EventView;
use super::id::{Name, Seq};
use super::message::Message;
use super::scenario::Spec;
use super::state::State;

/// Everything that determines a run, as stored in a run file or permalink. Has either a `scenario` or a `spec`.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Run {
    pub v: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scenario: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spec: Option<Spec>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// Overrides the spec's seed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The user's commands, in chronological order.
    #[serde(default)]
    pub commands: Vec<TimedCommand>,
    /// The simulated time at which the run was saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub t_us: Option<u64>,
    /// The sequence number of the last event when the run was saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seq: Option<Seq>,
    /// The digest when the run was saved. `ottla sim replay` verifies it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// The Ottla version that saved the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub engine: Option<String>,
}

/// One position in a run, as sent to the page.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Frame<'a> {
    pub v: u32,
    pub t_us: u64,
    /// The sequence number of the latest event.
    pub seq: Seq,
    pub stopped: StopReason,
    /// The latest event. A run always has one, because it starts with `run.began`.
    #[cfg_attr(test, schemars(with = "EventView<'a>"))]
    pub event: Option<EventView<'a>>,
    /// The time up to which the run has been simulated.
    pub recorded_us: u64,
    /// The digest of all events up to `seq`.
    pub digest: String,
    /// The state after event `seq`. If a controller decision spans several events, the state includes all of them.
    pub state: &'a State,
    /// The events between the previous position and this one, oldest first. Only the last 200 are included.
    /// The list is empty after a backward move.
    pub events: Vec<EventView<'a>>,
    /// The last 20 events that match the page's `watch` filters (default: level `info`), newest first.
    pub recent: Vec<EventView<'a>>,
    /// The events of the record that the user is tracking, oldest first.
    pub tracked: Vec<EventView<'a>>,
    /// The newest 24 messages in flight. A simulation keeps only its latest messages, so the list is empty far back in
    /// the recorded run.
    pub messages: Vec<Message>,
    /// The markers of the whole recorded run.
    pub flags: &'a [Flag],
    pub fault_spans: &'a [FaultSpan],
    /// The narrated scenario steps of the whole recorded run.
    pub steps: &'a [StepMark],
}

/// The reason why a move to another position in the run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StopReason {
    /// The move reached its target.
    Time,
    /// An event matched a stop filter.
    Event,
    /// The move used up its work budget. Repeat the request to continue.
    Busy,
    /// The run reached one of its limits.
    Limit,
}

/// A labeled marker on the timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Flag {
    pub t_us: u64,
    pub seq: Seq,
    pub text: String,
    pub is_fault: bool,
}

/// The position at which a scenario step started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepMark {
    pub id: Name,
    pub t_us: u64,
    pub seq: Seq,
}

/// An interval during which a fault was active.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FaultSpan {
    pub from_us: u64,
    pub until_us: Option<u64>,
}
