//! Folds events into the state. Nothing else modifies the state.
//!
//! A removed client may still emit events while it finishes its work. These events can change totals such as the
//! ledger, but do not bring the client back into the state.

mod groups;
mod logs;
mod metrics;
mod producers;
mod registry;
mod results;
mod transactions;

pub(crate) use self::logs::{end_transaction, marker, truncate, whole_log, written_cell};
use crate::contract::Detail::*;
use crate::contract::{
    ActiveFault, Broker, Cell, Ending, Event, Fault, Id, MetadataRecord, Name, Narration, Rec, State, Voter,
};

/// Number of most recent records that the state keeps per log.
const TAIL_LEN: usize = 12;
/// The most records that the state keeps for a leader. A close-up can show offsets far below the log end offset.
const LEADER_TAIL_MAX: usize = 48;

/// The facts about a record that are the same in every log.
#[derive(Debug)]
pub(crate) struct Content {
    /// The original record from which this one derives, directly or indirectly. An original is its own origin.
    pub(crate) origin: Rec,
    pub(crate) key: Option<Name>,
    /// `None` for a tombstone.
    pub(crate) value: Option<Name>,
    /// Whether the simulation made up the value. Cells omit such values, to keep frames small.
    pub(crate) is_generated: bool,
    pub(crate) schema_id: Option<i32>,
    pub(crate) is_duplicate: bool,
}

impl Content {
    pub(crate) fn cell(&self, rec: Rec) -> Cell {
        let Self { ref key, ref value, is_generated, schema_id, is_duplicate, .. } = *self;
        let key = key.clone();
        let is_tombstone = value.is_none();
        let value = if is_generated { None } else { value.clone() };
        Cell { rec: Some(rec), key, value, is_tombstone, schema_id, is_duplicate, ..Cell::default() }
    }
}

/// Applies one event to the state.
pub(crate) fn apply<'a>(state: &mut State, event: &Event, content_of: impl Fn(Rec) -> &'a Content) {
    apply_to_nodes(state, event);
    logs::apply(state, event, |rec| content_of(rec).cell(rec));
    producers::apply(state, event);
    groups::apply(state, event);
    results::apply(state, event, content_of);
    transactions::apply(state, event);
    registry::apply(state, event);
    metrics::apply(state, event);
}

/// Returns as many of the last records as the state can keep.
pub(crate) fn tail(cells: &[Cell]) -> Vec<Cell> {
    cells[cells.len().saturating_sub(LEADER_TAIL_MAX)..].to_vec()
}

fn extend_tail<T>(tail: &mut Vec<T>, records: impl IntoIterator<Item = T>) {
    tail.extend(records);
    keep_last(tail, TAIL_LEN);
}

fn keep_last<T>(items: &mut Vec<T>, len: usize) {
    items.drain(..items.len().saturating_sub(len));
}

fn apply_to_nodes(state: &mut State, event: &Event) -> Option<()> {
    let t_us = event.t_us;
    match &event.detail {
        FaultInjected { fault, target, from, delay_us, by } => {
            let faults = state.faults_mut(target)?;
            faults.retain(|known| (known.fault, &known.from) != (*fault, from));
            faults.push(ActiveFault {
                fault: *fault,
                since_us: t_us,
                from: from.clone(),
                delay_us: *delay_us,
                by: *by,
            });

            if matches!(fault, Fault::Crash | Fault::Kill | Fault::Stop) {
                state.controller.active.take_if(|active| Id::Controller(*active) == *target);
            }
        }
        FaultCleared { target, .. } => state.faults_mut(target)?.clear(),
        Removed { target: Id::Broker(id) } => state.brokers.retain(|broker| broker.id != *id),
        NetworkConfigured { latency_us } => state.latency_us = *latency_us,
        DaysSkipped { days } => state.skipped_days += days,
        MetadataAppended { offset, name, about } => {
            extend_tail(&mut state.controller.log, [MetadataRecord { offset: *offset, name, about: about.clone() }]);
        }
        ControllerAdded { ctrl } => state.controller.voters.push(Voter { id: *ctrl, faults: Vec::new() }),
        ControllerElected { ctrl, epoch } => {
            state.controller.active = Some(*ctrl);
            state.controller.epoch = *epoch;
            // A new controller restarts every broker's session timeout.
            state.brokers.iter_mut().filter(|it| !it.is_fenced).for_each(|it| it.last_heartbeat_us = Some(t_us));
        }
        ControllerResigned { .. } => state.controller.active = None,
        BrokerAdded { broker, rack, session_us } => state.brokers.push(Broker {
            id: *broker,
            rack: rack.clone(),
            session_us: *session_us,
            is_fenced: true,
            ..Broker::default()
        }),
        BrokerStarted { broker } => state.broker_mut(*broker)?.is_running = true,
        BrokerStopped { broker } => state.broker_mut(*broker)?.is_running = false,
        BrokerFenced { broker } => state.broker_mut(*broker)?.is_fenced = true,
        BrokerUnfenced { broker } => state.broker_mut(*broker)?.is_fenced = false,
        BrokerDraining { broker } => state.broker_mut(*broker)?.is_draining = true,
        HeartbeatReceived { from: Id::Broker(broker) } => state.broker_mut(*broker)?.last_heartbeat_us = Some(t_us),
        ScenarioStep { id, text, highlight, script } => {
            let id = id.clone();
            let text = text.clone();
            let highlight = highlight.clone();
            let script = script.clone();
            state.narration = Some(Narration { id, text, highlight, t_us, script });
        }
        ScenarioEnded { expect, results } => {
            state.ending = Some(Ending { expect: expect.clone(), results: results.clone() })
        }
        _ => {}
    }

    Some(())
}
