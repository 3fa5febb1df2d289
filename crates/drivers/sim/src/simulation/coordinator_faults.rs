//! Crashes or isolates a transaction coordinator at the moment it responds to EndTxn. The outcome is then decided, but
//! the markers are not written yet, so the next coordinator must write them.

use ottla_protocol::messages::{ApiKey, ResponseBody};

use super::host::Host;
use super::machine::{OutgoingCall, OutgoingResponse};
use super::network::Fault;
use super::{CLOSED_WITHIN_US, Simulation};

/// The longest time for which the coordinator is down or isolated, in µs. It is more than twice the simulation's
/// `broker.session.timeout.ms`, so another broker often has time to take over.
const ABSENCE_MAX_US: u64 = 4_000_000;

/// What happens to the next coordinator that ends a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CoordinatorFault {
    /// It crashes before it sends the markers, and stays down for this many µs.
    Crash(u64),
    /// It is partitioned from the other nodes for this many µs. Its markers may arrive after those of its successor.
    Partition(u64),
}

impl Simulation {
    /// Randomly decides whether to prepare a coordinator fault, if the plan allows one. Returns whether a fault was
    /// prepared.
    pub(super) fn maybe_target_coordinator(&mut self) -> bool {
        let is_planned = self.plan.transactions.is_some_and(|planned| planned.moves_coordinators);
        if !is_planned || self.coordinator_fault.is_some() || !self.faults.chance(1, 3) {
            return false;
        }

        let us = self.faults.between(CLOSED_WITHIN_US, ABSENCE_MAX_US);
        let is_partition = self.history.is_cluster && self.faults.chance(1, 2);
        self.coordinator_fault =
            Some(if is_partition { CoordinatorFault::Partition(us) } else { CoordinatorFault::Crash(us) });
        true
    }

    /// Starts the prepared fault if a machine is about to send a successful EndTxn response. If the fault is a crash,
    /// removes the WriteTxnMarkers requests from `calls` and returns the downtime in µs. The caller must then send
    /// `calls` and `responses`, and crash the machine.
    pub(super) fn interrupt_coordinator(
        &mut self,
        at: usize,
        calls: &mut Vec<OutgoingCall>,
        responses: &[OutgoingResponse],
    ) -> Option<u64> {
        let is_decision =
            |it: &OutgoingResponse| matches!(&it.body, Some(ResponseBody::EndTxn(it)) if it.error_code == 0);
        let is_due =
            |_: &mut _| !self.is_draining && self.machines[at].is_serving() && responses.iter().any(is_decision);
        match self.coordinator_fault.take_if(is_due)? {
            CoordinatorFault::Crash(us) => {
                self.machines[at].log_fault(self.now, format_args!("crash between EndTxn and the markers"));
                calls.retain(|call| call.body.api_key() != ApiKey::WriteTxnMarkers);
                Some(us)
            }
            CoordinatorFault::Partition(us) => {
                let here = Host::Machine(at);
                let others = (0..self.machines.len()).filter(|other| *other != at);
                let links: Vec<_> =
                    others.map(Host::Machine).flat_map(|there| [(here, there), (there, here)]).collect();
                self.apply_network_fault(at, &links, Fault::Blocked, self.now + us);
                None
            }
        }
    }
}
