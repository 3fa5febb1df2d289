//! The flags, fault spans and scenario steps shown on a run's timeline.

use crate::contract::Detail::*;
use crate::contract::{Event, FaultSpan, Flag, State, StepMark};

/// Every frame includes all flags, so the oldest are dropped beyond this limit.
const FLAGS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct Timeline {
    pub(crate) flags: Vec<Flag>,
    pub(crate) fault_spans: Vec<FaultSpan>,
    pub(crate) steps: Vec<StepMark>,
}

impl Timeline {
    /// Adds an event. `state` must already include it.
    pub(super) fn add(&mut self, event: &Event, state: &State) {
        let Event { t_us, seq, .. } = *event;
        let label = || event.subject().label();
        let (text, is_fault) = match &event.detail {
            FaultInjected { fault, target, .. } => (fault.flag_text(target), true),
            FaultCleared { is_restart: true, .. } => (format!("{} restarts", label()), false),
            FaultCleared { .. } => (format!("{} recovers", label()), false),
            MessageDropped { api, .. } => (format!("{api} is dropped"), true),
            Removed { .. } => (format!("{} is removed", label()), false),
            DaysSkipped { .. } => (event.view(Vec::new()).text, false),
            ControllerElected { .. } => ("New controller".to_owned(), false),
            LeaderElected { from, to, .. } if *from != Some(*to) => (format!("{} gets a new leader", label()), false),
            PartitionOffline { .. } => (format!("{} is offline", label()), true),
            ReassignmentFinished { .. } => ("Replicas move".to_owned(), false),
            Corrupted { .. } => ("A bit flips".to_owned(), true),
            Repaired { .. } => (format!("{} is repaired", label()), false),
            Lost { acked: true, .. } => (format!("{} loses records", label()), true),
            RebalanceFinished { .. } => (format!("{} rebalances", label()), false),
            TxnState { state: "CompleteAbort", .. } => ("Transaction aborts".to_owned(), false),
            Poisoned { .. } => ("Poison pill".to_owned(), true),
            SchemaRegistered { version: 2.., .. } => ("New schema version".to_owned(), false),
            ScenarioStep { id, .. } => return self.steps.push(StepMark { id: id.clone(), t_us, seq }),
            _ => return,
        };

        if self.flags.last().is_none_or(|last| last.text != text || t_us - last.t_us > 1_000_000) {
            self.flags.push(Flag { t_us, seq, text, is_fault });
            self.flags.drain(..self.flags.len().saturating_sub(FLAGS_MAX));
        }

        match (self.fault_spans.last_mut().filter(|last| last.until_us.is_none()), state.faults().next()) {
            (None, Some(_)) => self.fault_spans.push(FaultSpan { from_us: t_us, until_us: None }),
            (Some(open), None) => open.until_us = Some(t_us),
            _ => {}
        }
    }
}
