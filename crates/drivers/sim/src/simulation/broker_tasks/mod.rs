//! An operator who takes brokers out for [`maintenance`] and [removes](removal) them, one at a time, while the clients
//! and the faults continue.
//!
//! The operator sends the requests of `ottla broker maintenance` and `ottla broker remove`, and decides with the same
//! functions of the planner. Like those commands, it keeps reading the cluster, and acts on what it has read.

mod maintenance;
mod removal;
mod safe_stop;
mod task;
mod view;

use ottla_config::balancer::{DECOMMISSIONING_BROKERS, MAINTENANCE_BROKERS};
use ottla_engine::metadata::{ConfigResource, Image};
use ottla_extension::balancer::BalancerStatus;
use ottla_protocol::messages::ResponseBody;

#[cfg(test)]
pub(super) use self::safe_stop::Drill;
use self::task::{MaintenanceStep, RemovalStep, Step, Task};
use super::administration::config_request;
use super::{Anomaly, Machine, Simulation};
use crate::random::Random;

#[derive(Debug)]
pub(super) struct BrokerTasks {
    random: Random,
    task: Option<Task>,
    /// The controller's status, while the operator waits for the description of the quorum.
    status: Option<BalancerStatus>,
}

impl BrokerTasks {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Random::stream(seed, "broker tasks"), task: None, status: None }
    }

    /// Returns whether the operator has stopped this machine, and does not let it start yet.
    pub(super) fn keeps_down(&self, at: usize) -> bool {
        let is_stopped = |step: &Step| matches!(step, Step::Maintenance(MaintenanceStep::Stopped { .. }));
        self.task.as_ref().is_some_and(|task| task.at == at && is_stopped(&task.step))
    }

    /// Gives up a maintenance whose broker has not been stopped yet.
    pub(super) fn cancel_stop(&mut self) {
        self.task.take_if(|task| matches!(task.step, Step::Maintenance(MaintenanceStep::HandingOver { .. })));
    }

    fn advance(&mut self, at: usize, step: impl Into<Step>) {
        self.task = Some(Task { at, step: step.into() });
        self.status = None;
    }
}

impl Simulation {
    /// Continues the operator's task, or may begin one.
    pub(super) fn work_on_brokers(&mut self) {
        match self.broker_tasks.task.clone() {
            Some(Task { at, step: Step::Maintenance(step) }) => self.continue_maintenance(at, &step),
            Some(Task { at, step: Step::Removal(step) }) => self.continue_removal(at, &step),
            None if !self.is_draining && self.broker_tasks.random.chance(1, 4) => self.begin_broker_task(),
            None => {}
        }

        // A request may be lost, or may overtake an earlier one.
        if let Some((name, value)) = self.find_outdated_list()
            && let Some(at) = self.pick_reachable()
        {
            self.send_to(at, 1, config_request(&ConfigResource::cluster(), name, value.as_deref()).into());
        }
        if self.broker_tasks.task.is_some() {
            self.request_status();
        }
    }

    pub(super) fn on_broker_task_response(&mut self, body: &ResponseBody) {
        let Some(view) = self.read_view(body) else { return };
        match self.broker_tasks.task.clone() {
            Some(Task { at, step: Step::Maintenance(step) }) => self.decide_on_maintenance(at, &step, &view),
            Some(Task { at, step: Step::Removal(step) }) => self.decide_on_removal(at, &step, &view),
            None => {}
        }
    }

    /// `stuck-operator`: returns the task that has not ended, or the config that is left of it.
    pub(super) fn find_unfinished_task(&self) -> Option<Anomaly> {
        let detail = match &self.broker_tasks.task {
            Some(Task { at, step }) => format!("broker {} is still at {step:?}", self.plan.node_id(*at)),
            None if self.plan.has_broker_tasks() => format!("{} is still set", self.find_outdated_list()?.0),
            None => return None,
        };
        Some(Anomaly { name: "stuck-operator", detail })
    }

    fn begin_broker_task(&mut self) {
        let tasks = &mut self.broker_tasks;
        let at = *tasks.random.pick(&Vec::from_iter(self.plan.brokers()));
        let until = self.now + tasks.random.between(1_000_000, 4_000_000);

        // The commands change the voters with other code than the planner's.
        let is_removable = self.plan.removes_brokers && at >= self.plan.voters;
        if is_removable && (!self.plan.maintains_brokers || tasks.random.chance(1, 2)) {
            tasks.advance(at, RemovalStep::Planning { until });
        } else if self.plan.maintains_brokers {
            tasks.advance(at, MaintenanceStep::HandingOver { until });
        }
    }

    /// Returns a list of brokers that does not match the operator's task, with the value that it should have.
    fn find_outdated_list(&self) -> Option<(&'static str, Option<String>)> {
        let configs = self.newest_image()?.configs.get(&ConfigResource::cluster());
        for name in [MAINTENANCE_BROKERS, DECOMMISSIONING_BROKERS] {
            let task = self.broker_tasks.task.as_ref().filter(|task| task.step.list() == Some(name));
            let value = task.map(|task| self.plan.node_id(task.at).to_string());
            if configs.get(name) != value.as_ref() {
                return Some((name, value));
            }
        }

        None
    }

    /// Returns the newest metadata, unless no running node has it.
    fn newest_image(&self) -> Option<&Image> {
        let mut images = self.machines.iter().filter_map(Machine::node).map(|node| node.image());
        images.find(|image| image.end_offset == self.metadata.end())
    }
}
