//! Machines that make one cluster.

mod scenarios;

use ottla_engine::Node;

use super::{Machine, Plan, ScheduledEvent, World};

impl World {
    /// Lets the world go on until something is so. Returns how long that took, in µs.
    fn pass_until(&mut self, what: &str, is_so: impl Fn(&Self) -> bool) -> u64 {
        let began = self.now;
        while !is_so(self) {
            assert!(self.step() && self.now < began + 10_000_000, "10 s went by, and still not: {what}");
            assert_eq!(self.anomalies, [], "{what}");
        }
        self.now - began
    }

    /// Lets so much time go by.
    fn pass(&mut self, us: u64) {
        let until = self.now + us;
        while self.now < until && self.step() {}
    }

    fn boot_in(&mut self, at: usize, us: u64) {
        self.queue.push(self.now + us, ScheduledEvent::Boot { machine: at });
    }

    /// Every node serves, and knows all others in their present lives.
    fn is_whole(&self) -> bool {
        let knows = |node: &Node, other: &Machine| {
            let known = node.image().brokers.get(&other.node_id()).filter(|broker| broker.is_active());
            known.is_some_and(|broker| Some(broker.epoch) == other.node().and_then(Node::broker_epoch))
        };
        let knows_all = |node| self.machines.iter().all(|other| knows(node, other));
        self.machines.iter().all(|machine| machine.is_serving() && machine.node().is_some_and(knows_all))
    }
}

fn cluster(seed: u64, machines: usize) -> World {
    World::new(seed, Plan { machines, has_faults: false, ..Plan::of(seed) })
}

#[test]
fn a_cluster_forms() {
    for seed in 0..10 {
        for machines in 2..6 {
            let took = cluster(seed, machines).pass_until("every node serves and knows the others", World::is_whole);
            assert!(took < 1_000_000, "seed {seed}, {machines} machines: it took {took} us");
        }
    }
}

#[test]
fn a_broker_that_crashed_comes_back() {
    for seed in 0..10 {
        let mut world = cluster(seed, 3);
        world.pass_until("the cluster forms", |world| world.is_whole() && !world.topics.is_empty());
        world.crash(2);
        assert!(!world.is_whole());
        world.boot_in(2, 300_000);
        world.pass_until("the broker is back", World::is_whole);
    }
}

#[test]
fn brokers_find_a_controller_that_crashed_and_came_back() {
    for seed in 0..10 {
        let mut world = cluster(seed, 3);
        world.pass_until("the cluster forms", |world| world.is_whole() && !world.topics.is_empty());
        world.crash(0);
        world.boot_in(0, 3_000_000);
        // It can only register once the controller is there again.
        world.crash(1);
        world.boot_in(1, 100_000);
        world.pass_until("both are back", World::is_whole);
    }
}
