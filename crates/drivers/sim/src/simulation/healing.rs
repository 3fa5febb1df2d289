//! Self-healing (ADR 0034): nodes stay down until they are replaced, and return as empty brokers that get filled.
//!
//! - `endless-healing`: after the faults, the moves come to an end, and no further move follows.
//! - `wrong-healing`: each partition then has its original number of replicas, and no throttle remains.

use ottla_config::balancer::MOVING_PARTITIONS;
use ottla_engine::metadata::{ConfigResource, Partition};

use super::plan::HEALING_INTERVAL_MS;
use super::{Anomaly, Machine, Simulation};
use crate::history::Excuse;

/// The cluster counts as balanced after this time without a move, in µs.
const QUIET_US: u64 = 8 * HEALING_INTERVAL_MS * 1000;

impl Simulation {
    /// May keep a node down for longer than self-healing waits, or than tombstones last. Returns whether a fault was
    /// injected.
    pub(super) fn maybe_lose_node(&mut self, at: usize) -> bool {
        let has_long_absences = self.plan.heals || self.plan.expires_tombstones;
        if !(has_long_absences && self.plan.has_crashes && self.machines[at].is_running() && self.faults.chance(1, 4)) {
            return false;
        }

        let downtime_us = self.faults.between(2_000_000, 7_000_000);
        self.crash_for(at, downtime_us);
        true
    }

    /// Runs until nothing has moved for several rounds, and checks the result.
    pub(super) fn await_balance(&mut self) {
        let started_at = self.now;
        let mut seen = (self.metadata.moves.len(), self.now);

        self.run_for(QUIET_US);
        self.await_absence(|sim| {
            if sim.metadata.moves.len() > seen.0 {
                seen = (sim.metadata.moves.len(), sim.now);
            }

            let detail =
                format!("{} us after the faults, {:?} has moved", seen.1 - started_at, sim.metadata.moves.last());
            (sim.now < seen.1 + QUIET_US).then_some(Anomaly { name: "endless-healing", detail })
        });

        self.await_convergence();
        self.await_absence(Self::find_wrong_healing);
    }

    fn find_wrong_healing(&self) -> Option<Anomaly> {
        let image = self.machines[self.metadata.controller()?].node()?.image();
        let detail = self.metadata.partitions().find_map(|(log, topic, partition)| {
            if self.has_wrong_replica_count("wrong-healing", topic, partition) {
                return Some(format!("{log} has the replicas {:?}", partition.replicas));
            }

            let moving = image.configs.get(&ConfigResource::topic(topic)).get(MOVING_PARTITIONS)?;
            Some(format!("the partitions {moving} of {topic} are still throttled"))
        })?;
        Some(Anomaly { name: "wrong-healing", detail })
    }

    /// Returns whether a partition of a planned topic has another replication factor than at the start.
    pub(super) fn has_wrong_replica_count(&self, check: &'static str, topic: &str, partition: &Partition) -> bool {
        let Some(planned) = self.plan.topic(topic) else { return false };
        let planned = usize::from(planned.replication_factor.unsigned_abs());
        let count = partition.target_replicas().len();

        // Cancelling a move that has replaced another one keeps the replica that the first has added.
        self.history
            .is_unexcused(check, count != planned, Excuse::ReplacedMove, |_| self.plan.reassigns && count > planned)
    }

    /// Applies [`InjectedBug::HealingDropsReplicas`](super::InjectedBug::HealingDropsReplicas).
    pub(super) fn drop_dead_replicas(&mut self) {
        let Some(dead) = self.machines.iter().find(|it| !it.is_running()).map(Machine::node_id) else { return };
        let mut shrunk = Vec::new();
        for (log, _, partition) in self.metadata.partitions() {
            if partition.replicas.contains(&dead) && partition.replicas.len() > 2 {
                shrunk.push((log, Vec::from_iter(partition.isr.iter().copied().filter(|node| *node != dead))));
            }
        }

        for (log, replicas) in shrunk {
            self.reassign(log, &replicas);
        }
    }
}
