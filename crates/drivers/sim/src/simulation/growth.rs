//! A cluster that grows into safety (ADR 0045): it starts as one node, and the others join during the faults. As soon
//! as it has three voters and three replicas of everything, any one machine loses its disk. That does not wait for the
//! replicas to be in sync, or for the other faults to end, and no check is relaxed for it.
//!
//! - `not-grown`: after the faults, the cluster has three voters, and every partition has three replicas.

use ottla_config::replication::SAFE_REPLICAS;

use super::{Anomaly, CLOSED_WITHIN_US, Machine, ScheduledEvent, Simulation};
use crate::history::MachineFault;
use crate::random::Random;

/// How often the end of the work phase looks whether the cluster has grown, in µs.
const POLL_US: u64 = 50_000;
/// How often it does so. If the faults hold up the growth for longer, the disk is lost after the drain phase.
const MAX_POLLS: u32 = 200;
/// How long the clients keep working after the loss, in µs.
const WORK_AFTER_LOSS_US: u64 = 3_000_000;

#[derive(Debug)]
pub(super) struct Growth {
    random: Random,
    polls: u32,
    has_lost_disk: bool,
}

impl Growth {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Random::stream(seed, "growth"), polls: 0, has_lost_disk: false }
    }
}

impl Simulation {
    /// Starts the machines that join, at random times of the work phase.
    pub(super) fn schedule_joins(&mut self) {
        for machine in self.plan.first_machines()..self.machines.len() {
            self.open_fault_window(machine, MachineFault::Down);
            let at = self.now + self.growth.random.below(self.plan.work_us);
            self.queue.push(at, ScheduledEvent::Boot { machine });
        }
    }

    /// Extends the work phase until a while after the loss of a disk.
    pub(super) fn lose_disk_or_drain(&mut self) {
        if self.growth.has_lost_disk || self.growth.polls == MAX_POLLS {
            return self.drain();
        }

        let mut pause_us = POLL_US;
        self.growth.polls += 1;
        if self.find_missing_growth().is_none() {
            self.lose_any_disk();
            pause_us = WORK_AFTER_LOSS_US;
        }
        self.queue.push(self.now + pause_us, ScheduledEvent::Drain);
    }

    /// Runs until the cluster has grown, has lost a disk, and has recovered from that.
    pub(super) fn await_growth(&mut self) {
        self.await_absence(Self::find_missing_growth);
        if self.growth.has_lost_disk || !self.anomalies.is_empty() {
            return;
        }

        self.lose_any_disk();
        self.await_absence(|sim| {
            let stopped = sim.machines.iter().find(|machine| !machine.is_serving()).map(Machine::node_id);
            stopped.map(|node| not_grown(format!("node {node} has not returned"))).or_else(|| sim.find_missing_growth())
        });
    }

    fn lose_any_disk(&mut self) {
        self.growth.has_lost_disk = true;
        let at = self.growth.random.index(self.machines.len());

        // A machine that is down is about to boot anyway.
        if self.machines[at].is_running() {
            let downtime_us = self.growth.random.between(CLOSED_WITHIN_US, WORK_AFTER_LOSS_US);
            self.crash_for(at, downtime_us);
        }
        self.empty_disk(at);
    }

    fn find_missing_growth(&self) -> Option<Anomaly> {
        let controller = self.metadata.controller().and_then(|at| self.machines[at].node());
        let Some(status) = controller.map(ottla_engine::Node::metadata_status) else {
            return Some(not_grown("there is no controller".to_owned()));
        };

        // A voter set counts before it is committed.
        if status.quorum.voters < SAFE_REPLICAS || status.applied_offset < status.quorum.log_end_offset {
            return Some(not_grown(format!("the quorum has {} voters, or uncommitted records", status.quorum.voters)));
        }

        let mut partitions = self.metadata.partitions();
        let (log, _, partition) = partitions.find(|(.., it)| it.replication().replication_factor() < SAFE_REPLICAS)?;
        Some(not_grown(format!("{log} has too few replicas: {partition:?}")))
    }
}

const fn not_grown(detail: String) -> Anomaly {
    Anomaly { name: "not-grown", detail }
}
