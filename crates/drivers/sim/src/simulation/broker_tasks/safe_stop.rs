//! The maintenance phase: one node may have a fault that lasts, and the operator takes a broker out for maintenance.
//!
//! `unsafe-stop`: once the operator is told that the broker may stop, stopping it fails no partition that was writable,
//! except for those that the operator was warned about.
//!
//! The phase starts with a healthy cluster whose clients have finished, so that no further fault can be the cause of an
//! outage. Until the stop, most partitions may get no writes, which keeps a sick replica in their ISRs.

use std::sync::Arc;

use ottla_protocol::ids::NodeId;

use super::super::machine::{Calls, DiskStall, host};
use super::super::sick_node::{MAX_OUTAGE_US, Sickness, WRITE_INTERVAL_US};
use super::super::{Anomaly, CLOSED_WITHIN_US, Simulation};
use super::task::{MaintenanceStep, Step};

const TOPIC: &str = "maintained";
/// The choices of a replication factor and `min.insync.replicas`.
const REPLICATION: [(i16, usize); 6] = [(3, 2), (3, 2), (3, 1), (2, 1), (2, 2), (1, 2)];
/// The longest time from the fault to the maintenance, in µs.
const DELAY_MAX_US: u64 = 4_000_000;
/// How long the operator waits for the permission to stop, in µs.
const PATIENCE_US: u64 = 4_000_000;
/// How long a graceful shutdown may take before the node is killed, in µs.
const SHUTDOWN_US: u64 = 2_000_000;

/// One run of the phase.
#[derive(Debug, Clone, Copy)]
pub(in crate::simulation) struct Drill {
    /// The machine that goes into maintenance.
    pub(in crate::simulation) maintained: usize,
    /// The machine with a fault, which may be the same.
    pub(in crate::simulation) sick: Option<(usize, Sickness)>,
    pub(in crate::simulation) replication_factor: i16,
    pub(in crate::simulation) min_insync_replicas: usize,
    /// The number of partitions that get writes before the stop.
    pub(in crate::simulation) busy_partitions: usize,
    pub(in crate::simulation) delay_us: u64,
}

impl Simulation {
    /// Runs the maintenance phase with a random fault.
    pub(in crate::simulation) fn check_safe_stop(&mut self) {
        let mut sick = self.broker_tasks.random.chance(5, 6).then(|| self.random_sickness());
        // A slow node fails no write, and nothing waits for a follower's reads.
        sick.take_if(|(_, sickness)| {
            sickness.is_slowness() || matches!(sickness, Sickness::Disk(DiskStall { calls: Calls::Reads, .. }))
        });

        // With the shortened timeouts, a leader that cannot be reached shrinks its ISR before it can hand over. That is
        // an outage even without a stop.
        sick.take_if(|(_, sickness)| {
            !self.plan.checks_liveness
                && matches!(sickness, Sickness::UnreachableListener | Sickness::BlockedLinks { .. })
        });

        let needs_writes = sick.is_some_and(|(_, sickness)| !prevents_confirmation(sickness));
        let random = &mut self.broker_tasks.random;
        let busy_partitions = if needs_writes { usize::MAX } else { *random.pick(&[0, 1, usize::MAX]) };
        let min_delay_us = if needs_writes { self.noticed_within_us() } else { 0 };

        let random = &mut self.broker_tasks.random;
        let delay_us = min_delay_us + random.below(DELAY_MAX_US);
        let maintained = *random.pick(&Vec::from_iter(self.plan.brokers()));
        let (replication_factor, min_insync_replicas) = *random.pick(&REPLICATION);
        self.run_drill(Drill { maintained, sick, replication_factor, min_insync_replicas, busy_partitions, delay_us });
    }

    /// Runs the maintenance phase, and waits until the cluster has healed. Returns whether the broker was stopped.
    pub(in crate::simulation) fn run_drill(&mut self, drill: Drill) -> bool {
        self.create_probed_topic(TOPIC, drill.replication_factor, drill.min_insync_replicas);
        if !self.anomalies.is_empty() {
            return false;
        }

        let mut fault_ends_at = self.now;
        if let Some((at, sickness)) = drill.sick {
            fault_ends_at += drill.delay_us + PATIENCE_US + SHUTDOWN_US + MAX_OUTAGE_US + 8 * WRITE_INTERVAL_US;
            self.inject(at, sickness, fault_ends_at);
        }
        self.liveness.busy_partitions = drill.busy_partitions;
        self.keep_writing(drill.delay_us);
        let failing = self.failing_partitions(drill);

        let warned_about = self.await_stop(drill.maintained);
        if let Some(unreplicated) = &warned_about {
            let found = self.find_failed_partition(drill, &failing, unreplicated);
            self.anomalies.extend(found);
            self.broker_tasks.advance(drill.maintained, MaintenanceStep::CatchingUp);
        }

        self.run_for(fault_ends_at.saturating_sub(self.now));
        self.await_absence(Self::find_unfinished_task);
        self.await_convergence();
        warned_about.is_some()
    }

    /// Returns the time that a node needs to notice a fault that holds writes back, in µs.
    const fn noticed_within_us(&self) -> u64 {
        if self.plan.checks_liveness { MAX_OUTAGE_US } else { 3_000_000 }
    }

    /// Returns the indexes of the partitions that the fault alone has stopped, although there was time to notice it.
    /// For example, an unreachable leader with a single follower cannot tell which of them is at fault.
    fn failing_partitions(&self, drill: Drill) -> Vec<usize> {
        if drill.delay_us < self.noticed_within_us() {
            return Vec::new();
        }

        let fault_began_at = self.now - drill.delay_us;
        let busy = self.liveness.acknowledged_at.iter().enumerate().take(drill.busy_partitions);
        busy.filter(|(_, at)| **at <= fault_began_at).map(|(index, _)| index).collect()
    }

    /// Begins the maintenance. If the operator stops the broker, keeps it down, and returns the partitions that the
    /// operator was warned about.
    fn await_stop(&mut self, at: usize) -> Option<Vec<(Arc<str>, i32)>> {
        self.broker_tasks.advance(at, MaintenanceStep::HandingOver { until: self.now + PATIENCE_US });
        loop {
            self.write_to_busy_partitions();
            let next_write_at = self.now + WRITE_INTERVAL_US;
            while self.now < next_write_at && !self.broker_tasks.keeps_down(at) && self.step() {}

            let task = self.broker_tasks.task.as_mut()?;
            if let Step::Maintenance(MaintenanceStep::Stopped { until, unreplicated }) = &mut task.step {
                *until = u64::MAX;
                return Some(unreplicated.clone());
            }
        }
    }

    /// Waits until the broker has exited, and then until each partition that was writable has accepted a write.
    fn find_failed_partition(
        &mut self,
        drill: Drill,
        failing: &[usize],
        unreplicated: &[(Arc<str>, i32)],
    ) -> Option<Anomaly> {
        let mut required = self.writable_partitions(drill);
        required.retain(|index| !failing.contains(index));
        required.retain(|index| {
            !unreplicated.iter().any(|(topic, it)| &**topic == TOPIC && usize::try_from(*it) == Ok(*index))
        });

        self.keep_writing(SHUTDOWN_US);
        if self.machines[drill.maintained].is_running() {
            self.crash_for(drill.maintained, CLOSED_WITHIN_US);
        }

        let stopped_at = self.now;
        self.liveness.busy_partitions = usize::MAX;
        while !required.is_empty() && self.now < stopped_at + MAX_OUTAGE_US {
            self.keep_writing(WRITE_INTERVAL_US);
            required.retain(|index| self.liveness.acknowledged_at[*index] <= stopped_at);
        }

        let log = self.liveness_logs()[*required.first()?];
        let partition = self.metadata.partition(log);
        let stopped = host(drill.maintained);
        let detail =
            format!("{log} accepts no write since {stopped} stopped at {stopped_at} us, in {drill:?}: {partition:?}");
        Some(Anomaly { name: "unsafe-stop", detail })
    }

    /// Returns the indexes of the partitions that have enough healthy in-sync replicas to accept a write.
    fn writable_partitions(&self, drill: Drill) -> Vec<usize> {
        let sick = match drill.sick {
            Some((at, Sickness::BlockedLinks { peer: Some(peer), .. })) => vec![at, peer],
            Some((at, _)) => vec![at],
            None => Vec::new(),
        };
        let needed = drill.min_insync_replicas.min(drill.replication_factor.unsigned_abs().into());

        let mut writable = Vec::new();
        for (index, log) in self.liveness_logs().into_iter().enumerate() {
            let partition = self.metadata.partition(log).expect("the log is the metadata's");
            let (sick, healthy): (Vec<&NodeId>, Vec<&NodeId>) =
                partition.isr.iter().partition(|node| sick.iter().any(|at| self.plan.node_id(*at) == **node));

            // One end of a blocked link keeps working, unless they are alone. An ISR of two does not shrink early.
            if !healthy.is_empty() && healthy.len() + sick.len().saturating_sub(1) >= needed {
                writable.push(index);
            }
        }
        writable
    }
}

/// Returns whether a node with this fault cannot confirm that it has applied the metadata, which a maintenance waits
/// for. Any other fault is found only after a write has waited for it.
const fn prevents_confirmation(sickness: Sickness) -> bool {
    matches!(
        sickness,
        Sickness::Paused
            | Sickness::BlockedLinks { peer: None, .. }
            | Sickness::Disk(DiskStall { calls: Calls::All | Calls::WritesAndFlushes, log_dir: None | Some(0), .. })
    )
}
