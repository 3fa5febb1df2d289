//! `ottla broker remove`: the operator empties a broker, which may be dead, and unregisters it. Its machine then gets
//! an empty disk, and joins as a new broker.
//!
//! `wrong-removal`: a removed broker has no replicas, and does not register again with its log directories. Every
//! partition keeps its replication factor.

use ottla_planner::{Broker, Goals, Layout, Placement, check_removal};
use ottla_protocol::ids::{LogId, NodeId, PartitionId, Uuid};
use ottla_protocol::messages::UnregisterBrokerRequest;

use super::super::{Anomaly, CLOSED_WITHIN_US, Simulation};
use super::task::RemovalStep;
use super::view::View;

/// The longest time for which a broker is dead when its removal begins, or is restarted after it, in µs.
const ABSENCE_MAX_US: u64 = 3_000_000;

impl Simulation {
    pub(super) fn continue_removal(&mut self, at: usize, step: &RemovalStep) {
        let Some(image) = self.newest_image() else { return };
        let registered = image.brokers.get(&self.plan.node_id(at)).map(|broker| broker.log_dirs.clone());

        match (step, registered) {
            (RemovalStep::Planning { until }, _) if *until <= self.now => self.broker_tasks.task = None,
            (RemovalStep::Draining { .. }, Some(log_dirs)) => {
                self.broker_tasks.task.iter_mut().for_each(|task| {
                    task.step = RemovalStep::Draining { log_dirs: log_dirs.clone() }.into();
                });
            }
            (RemovalStep::Draining { log_dirs }, None) => self.on_removed(at, log_dirs.clone()),
            (RemovalStep::Removed { log_dirs, .. }, Some(again)) if again.iter().any(|dir| log_dirs.contains(dir)) => {
                self.report_wrong_removal(at, "it has registered again");
                self.broker_tasks.task = None;
            }
            (RemovalStep::Removed { until, .. }, _) if *until <= self.now => self.replace_machine(at),
            (RemovalStep::Replacing, Some(_)) if self.machines[at].is_serving() => self.broker_tasks.task = None,
            _ => {}
        }
    }

    pub(super) fn decide_on_removal(&mut self, at: usize, step: &RemovalStep, view: &View) {
        // The registry's topic gets three replicas. On three brokers, that would block a removal that has begun.
        if self.plan.validates_schemas && view.image.topics.by_name("_schemas").is_none() {
            return;
        }

        let broker = self.plan.node_id(at).get();
        let layout = layout_of(view);
        let plan = ottla_planner::plan(&layout, &Goals::drain(&[broker]));
        // The command fails, and the operator repeats it.
        if check_removal(&layout, broker).is_err() || !plan.blocked.is_empty() {
            return;
        }

        match step {
            RemovalStep::Planning { .. } => self.begin_removal(at),
            RemovalStep::Draining { .. } if view.status.decommissioning.contains(&broker) => {
                for planned in &plan.moves {
                    let placement = &layout.partitions[planned.partition];
                    let topic = view.image.topics.by_name(&placement.topic).expect("the layout is the image's");
                    let log = LogId { topic_id: topic.id, partition: PartitionId::new(placement.partition) };
                    self.reassign(log, &Vec::from_iter(planned.to.iter().copied().map(NodeId::new)));
                }

                let is_leaving = layout.partitions.iter().any(|placement| placement.leaving.contains(&broker));
                if plan.moves.is_empty()
                    && !is_leaving
                    && let Some(other) = self.pick_reachable()
                {
                    self.send_to(other, 0, UnregisterBrokerRequest { broker_id: broker, ..Default::default() }.into());
                }
            }
            _ => {}
        }
    }

    fn begin_removal(&mut self, at: usize) {
        self.machines[at].log_fault(self.now, format_args!("the removal begins"));
        self.broker_tasks.advance(at, RemovalStep::Draining { log_dirs: Vec::new() });

        let random = &mut self.broker_tasks.random;
        if self.plan.has_crashes && !self.is_draining && self.machines[at].is_running() && random.chance(1, 3) {
            let downtime_us = random.between(CLOSED_WITHIN_US, ABSENCE_MAX_US);
            self.crash_for(at, downtime_us);
        }
    }

    fn on_removed(&mut self, at: usize, log_dirs: Vec<Uuid>) {
        let node = self.plan.node_id(at);
        let wrong = self.metadata.partitions().find(|(_, topic, partition)| {
            self.has_wrong_replica_count("wrong-removal", topic, partition) || partition.replicas.contains(&node)
        });
        if let Some(problem) = wrong.map(|(log, _, partition)| format!("{log} has {partition:?}")) {
            self.report_wrong_removal(at, &problem);
        }

        self.machines[at].log_fault(self.now, format_args!("the broker is removed"));
        let until = self.now + self.broker_tasks.random.below(ABSENCE_MAX_US);
        self.broker_tasks.advance(at, RemovalStep::Removed { until, log_dirs });
    }

    fn replace_machine(&mut self, at: usize) {
        if self.machines[at].is_running() {
            self.crash_for(at, CLOSED_WITHIN_US);
        }

        // A copy of the removed broker's disk would not be allowed to start.
        self.machines[at].discard_old_disk();
        self.empty_disk(at);
        self.broker_tasks.advance(at, RemovalStep::Replacing);
    }

    fn report_wrong_removal(&mut self, at: usize, problem: &str) {
        let detail = format!("broker {} is removed at {} us, but {problem}", self.plan.node_id(at), self.now);
        self.anomalies.push(Anomaly { name: "wrong-removal", detail });
    }
}

/// Returns the planner's input, without sizes and disks.
fn layout_of(view: &View) -> Layout {
    let mut layout = Layout::default();
    for (id, broker) in &view.image.brokers {
        let status = view.status.broker(id.get());
        layout.brokers.insert(id.get(), Broker { rack: broker.rack.clone(), status, disks: Vec::new() });
    }

    layout.partitions = view.image.partition_states().map(Placement::from).collect();
    layout
}
