//! What the time line shows of a run.

use crate::contract::Detail::*;
use crate::contract::{Event, Flag, State, Trouble};

/// Every frame carries the flags: the oldest give way.
const FLAGS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Timeline {
    pub(super) flags: Vec<Flag>,
    pub(super) troubles: Vec<Trouble>,
}

impl Timeline {
    /// `state` is that after the event.
    pub(super) fn add(&mut self, event: &Event, state: &State) {
        let Event { t_us, seq, .. } = *event;
        let it = || event.subject().label();
        let (text, is_fault) = match &event.detail {
            FaultInjected { fault, target, .. } => (fault.befalls(target), true),
            FaultCleared { .. } => (format!("{} returns", it()), false),
            Removed { .. } => (format!("{} goes", it()), false),
            DaysSkipped { .. } => (event.view(None).text, false),
            ControllerElected { .. } => ("New controller".to_owned(), false),
            LeaderElected { .. } => (format!("{} gets a new leader", it()), false),
            PartitionOffline { .. } => (format!("{} is offline", it()), true),
            Lost { acked: true, .. } => (format!("{} loses records", it()), true),
            RebalanceFinished { .. } => (format!("{} has rebalanced", it()), false),
            _ => return,
        };
        if self.flags.last().is_none_or(|last| last.text != text || t_us - last.t_us > 1_000_000) {
            self.flags.push(Flag { t_us, seq, text, is_fault });
            self.flags.drain(..self.flags.len().saturating_sub(FLAGS_MAX));
        }
        match (self.troubles.last_mut().filter(|last| last.until_us.is_none()), state.faults().next()) {
            (None, Some(_)) => self.troubles.push(Trouble { from_us: t_us, until_us: None }),
            (Some(open), None) => open.until_us = Some(t_us),
            _ => {}
        }
    }
}
