//! Folds events into the state. Nothing else modifies the state.
//!
//! A removed client may still emit events while it finishes its work. These events can change totals such as the
//! ledger, but do not bring the client back into the state.

mod groups;
mod logs;
mod metrics;
mod producers;
mod registry;
mod transactions;

pub(crate) use self::logs::{end_transaction, marker, written_cell};
use crate::contract::Detail::*;
use crate::contract::{
    ActiveFault, Broker, Cell, Ending, Event, Fault, Id, MetadataRecord, Narration, Rec, State, Voter,
};

/// Number of most recent records that the state keeps per log.
const TAIL_LEN: usize = 12;

/// Applies one event to the state. `cell_of` looks up the fields of a record that are the same in every log.
pub(crate) fn apply(state: &mut State, event: &Event, cell_of: impl Fn(Rec) -> Cell) {
    apply_to_nodes(state, event);
    logs::apply(state, event, cell_of);
    producers::apply(state, event);
    groups::apply(state, event);
    transactions::apply(state, event);
    registry::apply(state, event);
    metrics::apply(state, event);
}

/// Returns the last `TAIL_LEN` records.
pub(crate) fn tail(cells: &[Cell]) -> Vec<Cell> {
    cells[cells.len().saturating_sub(TAIL_LEN)..].to_vec()
}

fn extend_tail<T>(tail: &mut Vec<T>, records: impl IntoIterator<Item = T>) {
    tail.extend(records);
    tail.drain(..tail.len().saturating_sub(TAIL_LEN));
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
            (state.controller.active, state.controller.epoch) = (Some(*ctrl), *epoch);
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
            let (id, text, highlight, script) = (id.clone(), text.clone(), highlight.clone(), script.clone());
            state.narration = Some(Narration { id, text, highlight, t_us, script });
        }
        ScenarioEnded { expect, results } => {
            state.ending = Some(Ending { expect: expect.clone(), results: results.clone() })
        }
        _ => {}
    }
    Some(())
}
