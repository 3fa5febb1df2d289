//! Self-healing and maintenance (ADR 0034), on five brokers with active clients.

use ottla_config::balancer::{DECOMMISSIONING_BROKERS, MAINTENANCE_BROKERS, MOVING_PARTITIONS};
use ottla_engine::metadata::{ConfigResource, Partition};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::UnregisterBrokerRequest;
use ottla_storage::Operation;

use super::scenarios::SECOND_US;
use super::{Plan, Simulation};
use crate::history::MachineFault;
use crate::simulation::machine::{Calls, DiskStall};
use crate::simulation::sick_node::Sickness;

const MODE: &str = "ottla.balancer.mode";
const THROTTLE: &str = "ottla.balancer.throttle.bytes.per.second";
/// Longer than it takes to fence a broker, to give up on it, and to start several rounds.
const GIVE_UP_US: u64 = 5 * SECOND_US;
/// The first three machines are dedicated controllers.
const FIRST_BROKER: usize = 3;

impl Simulation {
    /// Returns a cluster that does not heal yet, and whose partition under test is on the first three brokers.
    fn healing(brokers: usize) -> Self {
        let loaded = Self::loaded_plan(0, FIRST_BROKER + brokers, 3);
        let mut sim = Self::new(0, Plan { heals: true, has_dedicated_controllers: true, ..loaded });
        sim.run_until("the topics exist", |sim| !sim.topics.is_empty());
        sim.configure(MODE, "recommend");
        sim.await_rest();
        let first = [0, 1, 2].map(|index| sim.broker(index));
        sim.reassign(sim.log(), &first);
        sim.eventually("the partition has moved", |sim| sim.partition().replicas == first);
        sim.run_for(SECOND_US);
        sim
    }

    fn broker(&self, index: usize) -> NodeId {
        self.plan.node_id(FIRST_BROKER + index)
    }

    fn partition(&self) -> &Partition {
        self.metadata.partition(self.log()).unwrap()
    }

    fn config(&self, resource: &ConfigResource, name: &str) -> Option<String> {
        let image = self.machines[self.metadata.controller()?].node()?.image();
        image.configs.get(resource).get(name).map(ToString::to_string)
    }

    fn configure(&mut self, name: &str, value: &str) {
        let at = self.pick_reachable().unwrap();
        self.set_config(at, ConfigResource::cluster(), name, value);
        let is_set = |sim: &Self| sim.config(&ConfigResource::cluster(), name).unwrap_or_default() == value;
        self.run_until("the config is set", is_set);
    }

    /// Moves every partition to the first three brokers, which leaves the fourth empty.
    fn empty_fourth_broker(&mut self) {
        let others = [0, 1, 2].map(|index| self.broker(index));
        for log in Vec::from_iter(self.metadata.partitions().map(|(log, ..)| log)) {
            self.reassign(log, &others);
        }
        self.eventually("the broker is empty", |sim| sim.replicas_on(3) == 0);
    }

    fn hang_disk(&mut self, broker: usize) {
        let hang = DiskStall { calls: Calls::All, log_dir: None, period_us: None, until: u64::MAX };
        self.inject(FIRST_BROKER + broker, Sickness::Disk(hang), u64::MAX);
    }

    fn replicas_on(&self, broker: usize) -> usize {
        self.metadata.partitions().filter(|(.., it)| it.replicas.contains(&self.broker(broker))).count()
    }

    fn await_rest(&mut self) {
        self.eventually("no move is left", |sim| sim.metadata.partitions().all(|(.., it)| !it.is_reassigning()));
    }

    fn assert_no_move(&mut self) {
        let before = self.metadata.moves.len();
        self.run_for(GIVE_UP_US);
        assert_eq!(self.metadata.moves[before..], []);
    }

    /// Kills the first broker, and returns the target of a replacement that is too slow to complete.
    fn start_slow_repair(&mut self) -> NodeId {
        self.configure(THROTTLE, "1");
        self.configure(MODE, "on");
        self.run_for(SECOND_US);
        self.crash(FIRST_BROKER);
        self.eventually("the repair starts", |sim| sim.partition().removing.contains(&sim.broker(0)));
        self.partition().adding[0]
    }

    fn finish_healing(mut self) {
        self.configure(THROTTLE, "100000000");
        for at in 0..self.machines.len() {
            if !self.machines[at].is_running() {
                self.boot_in(at, 10_000);
            }
        }
        self.assert_clean();
    }
}

#[test]
fn a_dead_broker_is_replaced_only_if_healing_is_on() {
    let mut sim = Simulation::healing(5);
    sim.crash(FIRST_BROKER);
    sim.assert_no_move();
    sim.configure(MODE, "on");
    sim.eventually("the broker has no replicas", |sim| sim.replicas_on(0) == 0);
    assert_eq!(sim.isr_size(), 3);
    sim.finish_healing();
}

#[test]
fn a_broker_that_stays_stalled_is_replaced() {
    let mut sim = Simulation::healing(5);
    sim.configure(MODE, "on");
    sim.hang_disk(0);
    sim.eventually("the broker has no replicas", |sim| sim.replicas_on(0) == 0);
    assert!(sim.machines[FIRST_BROKER].is_running());
}

#[test]
fn a_stalled_broker_gets_no_replica_of_a_dead_one() {
    let mut sim = Simulation::healing(5);
    sim.configure("ottla.balancer.node.timeout.ms", "900000");
    sim.hang_disk(3);
    sim.configure(MODE, "on");
    sim.eventually("the hang is found", |sim| sim.has_problem(FIRST_BROKER + 3));

    sim.crash(FIRST_BROKER);
    sim.configure("ottla.balancer.node.timeout.ms", "600");
    sim.eventually("the dead broker has no replicas", |sim| sim.replicas_on(0) == 0);
    assert!(sim.partition().replicas.contains(&sim.broker(4)));
}

#[test]
fn a_broker_that_returns_after_its_replacement_deletes_its_strays_and_is_filled_again() {
    let mut sim = Simulation::healing(4);
    sim.configure(MODE, "on");

    for _ in 0..2 {
        // A follower has no records that the partition lacks, so none of its strays has to stay.
        sim.configure(MAINTENANCE_BROKERS, &sim.broker(0).to_string());
        sim.run_for(2 * SECOND_US);
        let is_hosted = |partition: &Partition| partition.replicas.contains(&sim.broker(0));
        let (log, ..) = sim.metadata.partitions().find(|(.., partition)| is_hosted(partition)).unwrap();
        let directory = sim.machines[FIRST_BROKER].directory_of(log);

        sim.crash(FIRST_BROKER);
        sim.configure(MAINTENANCE_BROKERS, "");
        sim.eventually("the broker has no replicas", |sim| sim.replicas_on(0) == 0);

        sim.boot_in(FIRST_BROKER, 0);
        let strays = |sim: &Simulation| sim.machines[FIRST_BROKER].count_sibling_strays(&directory);
        sim.run_until("the old replicas are strays", |sim| strays(sim) > 0);
        sim.eventually("the strays are deleted", |sim| strays(sim) == 0);
        sim.eventually("the broker is filled again", |sim| sim.replicas_on(0) > 0);
        sim.await_rest();
    }
    sim.finish_healing();
}

#[test]
fn a_broker_whose_second_disk_still_hangs_is_not_filled_again() {
    let mut sim = Simulation::healing(4);
    sim.configure(MODE, "on");
    let until = sim.now + 30 * SECOND_US;
    let on_second_disk =
        |at: &usize| sim.machines[*at].files_of(sim.log()).is_some_and(|(_, dir)| dir.starts_with("/more"));
    let at = (FIRST_BROKER..FIRST_BROKER + 3).find(on_second_disk).unwrap();
    sim.machines[at].stall_disk(sim.now, DiskStall { calls: Calls::All, log_dir: Some(1), period_us: None, until });
    sim.eventually("the broker is replaced", |sim| sim.replicas_on(at - FIRST_BROKER) == 0);

    sim.assert_no_move();
    assert!(sim.has_problem(at));

    sim.run_for(until - sim.now);
    sim.eventually("the broker is filled again", |sim| sim.replicas_on(at - FIRST_BROKER) > 0);
}

#[test]
fn an_empty_broker_is_filled_and_then_nothing_moves() {
    let mut sim = Simulation::healing(4);
    sim.empty_fourth_broker();
    sim.configure(MODE, "on");
    sim.eventually("the broker has replicas", |sim| sim.replicas_on(3) > 0);
    sim.run_for(GIVE_UP_US);
    sim.assert_no_move();
    sim.finish_healing();
}

/// Such a move would keep its throttle and its old replica until the operator repairs the log directory.
#[test]
fn no_optional_move_waits_for_a_replica_in_a_failed_log_dir() {
    for broker in 0..3 {
        let mut sim = Simulation::healing(4);
        sim.empty_fourth_broker();
        let at = FIRST_BROKER + broker;
        let failing = format!("{}/", sim.plan.log_dirs[1]);
        sim.machines[at].break_disk(sim.now, Operation::Write, &failing);
        sim.open_fault_window(at, MachineFault::DiskFailed);
        sim.eventually("the log directory fails", |sim| sim.machines[at].has_offline_log_dir());
        sim.run_for(SECOND_US);
        sim.configure(MODE, "on");
        sim.run_for(GIVE_UP_US);
        sim.await_rest();
        sim.finish_healing();
    }
}

#[test]
fn a_broker_in_maintenance_leads_nothing_and_is_not_replaced_but_others_are() {
    let mut sim = Simulation::healing(5);
    let resting = sim.broker(0);
    sim.configure(MAINTENANCE_BROKERS, &resting.to_string());
    sim.run_until("it leads nothing", |sim| sim.metadata.partitions().all(|(.., it)| it.leader != Some(resting)));
    sim.configure(MODE, "on");
    sim.crash(FIRST_BROKER);
    sim.run_for(GIVE_UP_US);
    assert!(sim.partition().replicas.contains(&resting));
    sim.boot_in(FIRST_BROKER, 0);
    sim.run_until("it is in sync", |sim| sim.isr_size() == 3);
    sim.crash(FIRST_BROKER + 1);
    sim.eventually("the other broker is replaced", |sim| sim.replicas_on(1) == 0);
    assert_ne!(sim.partition().leader, Some(resting));
    sim.configure(MAINTENANCE_BROKERS, "");
    sim.eventually("it leads again", |sim| sim.partition().leader == Some(resting));
    sim.finish_healing();
}

#[test]
fn a_restarted_broker_gets_its_leaderships_back() {
    let mut sim = Simulation::healing(3);
    sim.crash(FIRST_BROKER);
    sim.run_until("another broker leads", |sim| sim.partition().leader != Some(sim.broker(0)));
    sim.boot_in(FIRST_BROKER, 2 * SECOND_US);
    sim.eventually("the preferred replica leads", |sim| sim.partition().leader == Some(sim.broker(0)));
    sim.finish_healing();
}

#[test]
fn a_new_controller_continues_a_repair_and_starts_no_second_one() {
    let mut sim = Simulation::healing(5);
    let target = sim.start_slow_repair();
    let controller = sim.metadata.controller().unwrap();
    sim.crash(controller);
    sim.eventually("another controller is active", |sim| sim.metadata.controller() != Some(controller));
    sim.run_for(GIVE_UP_US);
    assert_eq!(sim.partition().adding, [target], "the move is still throttled");
    sim.configure(THROTTLE, "100000000");
    sim.eventually("the repair completes", |sim| sim.replicas_on(0) == 0);
    assert!(sim.partition().replicas.contains(&target) && sim.partition().replicas.len() == 3);
    let topic = ConfigResource::topic("topic-0");
    sim.eventually("the throttle is removed", |sim| sim.config(&topic, MOVING_PARTITIONS).is_none());
    sim.finish_healing();
}

#[test]
fn a_repair_whose_target_dies_goes_elsewhere() {
    let mut sim = Simulation::healing(5);
    let target = sim.start_slow_repair();
    sim.crash(sim.machines.iter().position(|it| it.node_id() == target).unwrap());
    sim.eventually("the move is redirected", |sim| !sim.partition().target_replicas().contains(&target));
    sim.finish_healing();
}

#[test]
fn healing_pauses_while_many_brokers_are_down_and_then_repairs_what_failed_meanwhile() {
    let mut sim = Simulation::healing(5);
    for index in [0, 3, 4] {
        sim.crash(FIRST_BROKER + index);
    }
    sim.run_for(2 * SECOND_US);
    sim.configure(MODE, "on");
    sim.assert_no_move();
    sim.boot_in(FIRST_BROKER + 3, 0);
    sim.boot_in(FIRST_BROKER + 4, 0);
    sim.eventually("the remaining broker is replaced", |sim| sim.replicas_on(0) == 0);
    sim.finish_healing();
}

#[test]
fn an_excluded_topic_stays_where_it_is() {
    let mut sim = Simulation::healing(5);
    sim.configure("ottla.balancer.excluded.topics", "topic-*");
    sim.configure(MODE, "on");
    sim.crash(FIRST_BROKER);
    sim.run_for(GIVE_UP_US);
    assert_eq!(sim.partition().replicas, [0, 1, 2].map(|index| sim.broker(index)));
    sim.finish_healing();
}

#[test]
fn an_operators_move_is_left_alone_even_if_its_target_is_dead() {
    let mut sim = Simulation::healing(5);
    sim.crash(FIRST_BROKER + 3);
    let chosen = [0, 1, 3].map(|index| sim.broker(index));
    sim.reassign(sim.log(), &chosen);
    sim.run_until("the move starts", |sim| sim.partition().is_reassigning());
    sim.configure(MODE, "on");
    sim.run_for(GIVE_UP_US);
    assert_eq!(sim.partition().target_replicas(), chosen);
    sim.finish_healing();
}

#[test]
fn neither_a_full_disk_nor_a_broker_that_is_being_removed_gets_a_replica() {
    let mut sim = Simulation::healing(5);
    sim.configure(DECOMMISSIONING_BROKERS, &sim.broker(3).to_string());
    sim.machines[FIRST_BROKER + 4].fill_disk(sim.now, 0);
    sim.crash(FIRST_BROKER);
    sim.configure(MODE, "on");
    sim.run_for(GIVE_UP_US);
    assert_eq!(sim.partition().replicas, [0, 1, 2].map(|index| sim.broker(index)));
    sim.machines[FIRST_BROKER + 4].free_disk(sim.now);
    sim.eventually("the replica moves", |sim| sim.partition().replicas.contains(&sim.broker(4)));
}

#[test]
fn a_removed_broker_leaves_no_state_behind() {
    let mut sim = Simulation::healing(5);
    let removed = sim.broker(0);
    sim.configure(MODE, "on");
    sim.crash(FIRST_BROKER);
    sim.eventually("the broker has no replicas", |sim| sim.replicas_on(0) == 0);
    for list in [MAINTENANCE_BROKERS, DECOMMISSIONING_BROKERS] {
        sim.configure(list, &removed.to_string());
    }
    sim.send_to(FIRST_BROKER + 1, 0, UnregisterBrokerRequest { broker_id: removed.get(), ..Default::default() }.into());
    for list in [MAINTENANCE_BROKERS, DECOMMISSIONING_BROKERS] {
        sim.run_until("the list is empty", |sim| sim.config(&ConfigResource::cluster(), list).is_none());
    }
}
