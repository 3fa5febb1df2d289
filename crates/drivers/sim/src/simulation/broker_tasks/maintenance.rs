//! `ottla broker maintenance --force`: the operator stops the broker once the command says so, and starts it again.

use ottla_planner::{PartitionState, QuorumAfterStop, Stop};

use super::super::{CLOSED_WITHIN_US, InjectedBug, Simulation};
use super::task::MaintenanceStep;
use super::view::View;

/// The longest time for which a broker stays stopped, in µs.
const STOPPED_MAX_US: u64 = 2_500_000;

impl Simulation {
    pub(super) fn continue_maintenance(&mut self, at: usize, step: &MaintenanceStep) {
        match *step {
            MaintenanceStep::HandingOver { until } if until <= self.now => self.broker_tasks.task = None,
            MaintenanceStep::Stopped { until, .. } if until <= self.now => {
                self.broker_tasks.advance(at, MaintenanceStep::CatchingUp);
            }
            _ => {}
        }
    }

    pub(super) fn decide_on_maintenance(&mut self, at: usize, step: &MaintenanceStep, view: &View) {
        let broker = self.plan.node_id(at).get();
        if !view.status.maintenance.contains(&broker) {
            return;
        }

        let partitions: Vec<PartitionState> = view.image.partition_states().collect();
        let mut stop = Stop::new(broker, &view.status);
        for partition in &partitions {
            let is_ignored = self.plan.bug == InjectedBug::StopIgnoresMinIsr;
            stop.add_partition(partition, if is_ignored { 1 } else { view.min_insync_replicas(&partition.topic) });
        }
        stop.add_quorum(&view.voters, &view.failing_voters);

        let is_back = view.status.broker(broker).is_running() && stop.replicas_behind == 0;
        match step {
            MaintenanceStep::HandingOver { .. } if stop.is_ready() && stop.quorum == QuorumAfterStop::Majority => {
                self.stop_for_maintenance(at, &stop);
            }
            MaintenanceStep::CatchingUp if is_back => self.broker_tasks.task = None,
            _ => {}
        }
    }

    /// Shuts the broker down or kills it. The promise holds for both.
    fn stop_for_maintenance(&mut self, at: usize, stop: &Stop<'_>) {
        let until = self.now + self.broker_tasks.random.below(STOPPED_MAX_US);
        let unreplicated = Vec::from_iter(stop.unreplicated.iter().map(|state| (state.topic.clone(), state.partition)));
        let is_graceful = self.broker_tasks.random.chance(1, 2) && !self.pauses.is_paused(at);
        self.machines[at].log_fault(self.now, format_args!("stop for maintenance, despite {unreplicated:?}"));
        self.broker_tasks.advance(at, MaintenanceStep::Stopped { until, unreplicated });

        if is_graceful && self.machines[at].is_serving() {
            self.stop(at);
        } else if self.machines[at].is_running() {
            self.crash_for(at, CLOSED_WITHIN_US);
        }
    }
}
