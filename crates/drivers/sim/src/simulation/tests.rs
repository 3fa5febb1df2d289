//! Tests of cluster formation and restarts.

mod features;
mod healing;
mod holds;
mod lost_data;
mod maintenance;
mod remote_reads;
mod remote_replay;
mod scenarios;
mod sick_node;
mod tiering;
mod tombstones;
mod transactions;

use ottla_engine::Node;
use ottla_extension::problem::NodeProblem;

use super::{Machine, Plan, ScheduledEvent, Simulation};
use crate::random::Random;

impl Plan {
    /// Returns the base of a scripted scenario. It has no random features, so that a new one changes no scenario.
    fn of_scenario(seed: u64) -> Self {
        let plain = Self::plain(seed);
        Self {
            log_dirs: &["/data", "/more"],
            max_step_us: *Random::stream(seed, "step time").pick(&[0, 0, 100, 1_000]),
            group: plain.group.unmixed(),
            work_us: 600_000_000,
            ..plain
        }
    }
}

impl Simulation {
    /// Returns whether a running node reports a problem, other than that the scenario makes no backup.
    fn has_problem(&self, at: usize) -> bool {
        self.machines[at].node().unwrap().problems().any(|problem| !matches!(problem, NodeProblem::NoBackup { .. }))
    }

    /// Runs until `condition` holds. Returns the elapsed time in µs.
    fn run_until(&mut self, description: &str, condition: impl Fn(&Self) -> bool) -> u64 {
        let started_at = self.now;
        while !condition(self) {
            assert!(
                self.step() && self.now < started_at + 10_000_000,
                "timed out after 10 s waiting until {description}"
            );
            assert_eq!(self.anomalies, [], "{description}");
        }
        self.now - started_at
    }

    fn boot_in(&mut self, at: usize, us: u64) {
        self.queue.push(self.now + us, ScheduledEvent::Boot { machine: at });
    }

    /// Returns whether every node is serving and sees all brokers as active in their current epochs.
    fn is_healthy(&self) -> bool {
        let sees = |node: &Node, other: &Machine| {
            let known = node.image().brokers.get(&other.node_id()).filter(|broker| broker.is_active());
            known.is_some_and(|broker| Some(broker.epoch) == other.node().and_then(Node::broker_epoch))
        };
        let sees_all = |node| self.machines.iter().all(|other| sees(node, other));
        self.machines.iter().all(|machine| machine.is_serving() && machine.node().is_some_and(sees_all))
    }
}

fn cluster(seed: u64, machines: usize) -> Simulation {
    Simulation::new(seed, Plan { machines, has_faults: false, ..Plan::of(seed) })
}

#[test]
fn a_fault_is_logged_as_json_whatever_its_description() {
    let description = "\"quoted\"\n\\";
    let mut sim = Simulation::new(0, Plan { keeps_events: true, ..Plan::of_scenario(0) });
    sim.machines[0].log_fault(0, format_args!("{description}"));
    sim.run_until("the node is serving", Simulation::is_healthy);
    let mut events = sim.events.iter().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    assert!(events.any(|event| event["fault"] == description));
}

#[test]
fn a_cluster_forms() {
    for seed in 0..10 {
        for machines in 2..6 {
            let took =
                cluster(seed, machines).run_until("every node is serving and sees the others", Simulation::is_healthy);
            assert!(took < 1_000_000, "seed {seed}, {machines} machines: it took {took} us");
        }
    }
}

#[test]
fn crashed_broker_rejoins() {
    for seed in 0..10 {
        let mut sim = cluster(seed, 3);
        sim.run_until("the cluster forms", |sim| sim.is_healthy() && !sim.topics.is_empty());
        sim.crash(2);
        assert!(!sim.is_healthy());
        sim.boot_in(2, 300_000);
        sim.run_until("the broker is back", Simulation::is_healthy);
    }
}

#[test]
fn brokers_reconnect_to_restarted_controller() {
    for seed in 0..10 {
        let mut sim = cluster(seed, 3);
        sim.run_until("the cluster forms", |sim| sim.is_healthy() && !sim.topics.is_empty());
        sim.crash(0);
        sim.boot_in(0, 3_000_000);
        // This broker can only register once the controller is back.
        sim.crash(1);
        sim.boot_in(1, 100_000);
        sim.run_until("both are back", Simulation::is_healthy);
    }
}
