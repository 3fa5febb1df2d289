//! What operators fear, step by step: three nodes with three replicas of everything, two of which must have a record before it is acknowledged.
//! Clients work all the time, and in the end the checkers judge what they saw.

use std::sync::Arc;

use ottla_protocol::ids::{NodeId, Offset, PartitionId, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, DeleteRecordsRequest, ElectLeadersRequest, ProduceRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage::CrashKind;

use super::super::network::{Fault, Place};
use super::{Plan, World};
use crate::history::{Outcome, TroubleKind, What};
use crate::world::PlannedTopic;

const SECOND_US: u64 = 1_000_000;
const MACHINES: usize = 3;

impl World {
    /// A cluster whose clients are at work.
    fn working(seed: u64, machines: usize, voters: usize) -> Self {
        let topic = PlannedTopic {
            name: Arc::from("topic-0"),
            partitions: 2,
            replication_factor: 3,
            configs: vec![("min.insync.replicas", "2".to_owned())],
        };
        let mut world = Self::new(
            seed,
            Plan {
                machines,
                voters,
                topics: vec![topic],
                crash: CrashKind::Process,
                has_faults: false,
                lies: false,
                deletes_records: false,
                recreates_topics: false,
                work_us: 600 * SECOND_US,
                ..Plan::of(seed)
            },
        );
        world.pass_until("the cluster forms", |world| world.is_whole() && !world.topics.is_empty());
        world.goes_on();
        world
    }

    /// Four machines. The first is the only controller and has no replica of the partition, so faults of replicas spare
    /// it.
    fn with_separate_controller() -> Self {
        let mut world = Self::working(0, 4, 1);
        world.reassign([2, 3, 4]);
        world.pass_until("it has moved", |world| {
            world.decisions.partition(world.log()).unwrap().replicas == [2, 3, 4].map(NodeId::new)
        });
        world
    }

    /// The partition that the scenarios are about.
    fn log(&self) -> LogId {
        LogId { topic_id: self.topics[0].id, partition: PartitionId::new(0) }
    }

    fn leader(&self) -> Option<usize> {
        self.leader_of(self.log().topic_id, 0)
    }

    fn in_sync(&self) -> usize {
        self.decisions.partition(self.log()).map_or(0, |partition| partition.isr.len())
    }

    fn acknowledged(&self) -> usize {
        let of_all = |what: &What| matches!(what, What::Send { acks: -1, tp, .. } if tp.partition == 0);
        self.history.operations.iter().filter(|op| op.outcome == Outcome::Ok && of_all(&op.what)).count()
    }

    /// Producers that wait for all in-sync replicas are answered.
    fn goes_on(&mut self) {
        let before = self.acknowledged();
        self.pass_until("records are acknowledged", |world| world.acknowledged() > before + 10);
    }

    /// Everybody is in sync again, and no client has seen anything wrong.
    fn ends_well(mut self) {
        self.pass_until("all replicas are in sync", |world| world.is_whole() && world.in_sync() == MACHINES);
        self.goes_on();
        self.drain();
        assert_eq!(self.run().anomalies, []);
    }

    /// Cuts a machine off from all others, and from every other client.
    fn cut_off(&mut self, at: usize, us: u64) {
        let others = (0..self.machines.len()).filter(|other| *other != at).map(Place::Machine);
        let clients = (0..self.clients.len()).step_by(2).map(Place::Client);
        let here = Place::Machine(at);
        let ways: Vec<_> = others.chain(clients).flat_map(|there| [(here, there), (there, here)]).collect();
        self.disturb(at, &ways, Fault::Cut, self.now + us);
    }

    /// Fills a machine's disk until [`Self::free_space`].
    fn exhaust_space(&mut self, at: usize) {
        self.machines[at].exhaust_disk();
        self.begin_trouble(at, TroubleKind::Full);
    }

    fn free_space(&mut self, at: usize) {
        self.free_disk(at, self.machines[at].life());
    }

    fn leader_epoch(&self) -> i32 {
        self.decisions.partition(self.log()).unwrap().leader_epoch.get()
    }

    fn elect_preferred_leaders(&mut self) {
        self.ask(2, ElectLeadersRequest { topic_partitions: None, timeout_ms: 10_000, ..Default::default() }.into());
    }

    /// Crashes all nodes at once. One of them loses power, and with it what it has not flushed.
    fn crash_all(&mut self, powerless: usize) {
        for at in 0..self.machines.len() {
            let power_loss = CrashKind::Power { reorders_names: false };
            self.crash_as(at, if at == powerless { power_loss } else { CrashKind::Process });
        }
    }

    fn reassign(&mut self, to: [i32; 3]) {
        let partition = ReassignablePartition { replicas: Some(to.to_vec()), ..Default::default() };
        let name = self.topics[0].name.to_string();
        let topics = vec![ReassignableTopic { name, partitions: vec![partition], ..Default::default() }];
        self.ask(0, AlterPartitionReassignmentsRequest { topics, timeout_ms: 10_000, ..Default::default() }.into());
    }
}

/// With one voter and with three.
fn each_quorum(scenario: impl Fn(World)) {
    for (seed, voters) in [(0, 1), (1, 3), (2, 3)] {
        scenario(World::working(seed, MACHINES, voters));
    }
}

#[test]
fn a_leader_crashes_under_load() {
    each_quorum(|mut world| {
        let leader = world.leader().unwrap();
        world.crash(leader);
        world.boot_in(leader, 4 * SECOND_US);
        world.pass_until("another one leads", |world| world.leader().is_some_and(|at| at != leader));
        world.goes_on();
        world.ends_well();
    });
}

#[test]
fn a_follower_falls_out_of_sync_and_returns() {
    each_quorum(|mut world| {
        let follower = (world.leader().unwrap() + 1) % MACHINES;
        world.cut_off(follower, 5 * SECOND_US);
        world.pass_until("it is not in sync", |world| world.in_sync() == 2);
        world.goes_on();
        world.ends_well();
    });
}

#[test]
fn all_replicas_crash_and_return_in_every_order() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        each_quorum(|mut world| {
            for at in 0..MACHINES {
                world.crash(at);
                world.pass(200_000);
            }
            for (at, seconds) in order.into_iter().zip(1..) {
                world.boot_in(at, seconds * SECOND_US);
            }
            world.ends_well();
        });
    }
}

#[test]
fn all_replicas_crash_and_the_one_that_lost_power_returns_at_any_position() {
    for position in 0..MACHINES {
        for damaged in 0..MACHINES {
            let mut world = World::working(u64::try_from(position * MACHINES + damaged).unwrap(), MACHINES, MACHINES);
            world.crash_all(damaged);
            for (place, seconds) in (0..MACHINES).zip(1..) {
                world.boot_in((damaged + MACHINES + place - position) % MACHINES, seconds * SECOND_US);
            }
            world.ends_well();
        }
    }
}

#[test]
fn all_replicas_crash_and_two_of_them_continue_without_the_third() {
    for absent in 0..MACHINES {
        let mut world = World::working(u64::try_from(absent).unwrap(), MACHINES, MACHINES);
        world.crash_all((absent + 1) % MACHINES);
        (1..MACHINES).for_each(|step| world.boot_in((absent + step) % MACHINES, SECOND_US));
        world.pass(30 * SECOND_US);
        world.goes_on();
        world.boot_in(absent, 1);
        world.ends_well();
    }
}

#[test]
fn a_leader_is_cut_off_with_clients_on_both_sides() {
    each_quorum(|mut world| {
        let leader = world.leader().unwrap();
        world.cut_off(leader, 8 * SECOND_US);
        // Where it is the only controller, nobody can take over.
        if world.plan.voters > 1 || leader != 0 {
            world.pass_until("another one leads", |world| world.leader().is_some_and(|at| at != leader));
            world.goes_on();
        }
        world.ends_well();
    });
}

#[test]
fn the_disk_of_a_leader_fills_up() {
    each_quorum(|mut world| {
        let leader = world.leader().unwrap();
        world.fill_disk(leader);
        world.pass(6 * SECOND_US);
        world.ends_well();
    });
}

#[test]
fn a_leader_with_a_full_disk_hands_over_and_leads_again_only_with_free_space() {
    let mut world = World::with_separate_controller();
    let full = 1;
    world.elect_preferred_leaders();
    world.pass_until("the preferred replica leads", |world| world.leader() == Some(full));
    world.goes_on();
    // Its metadata log is on the same disk, so it does not see the result of the election.
    world.exhaust_space(full);
    world.pass_until("another replica leads", |world| world.leader().is_some_and(|at| at != full));
    world.goes_on();
    let epoch = world.leader_epoch();
    world.pass(6 * SECOND_US);
    world.elect_preferred_leaders();
    world.pass(SECOND_US);
    assert_eq!((world.leader_epoch(), world.in_sync()), (epoch, 2));
    world.free_space(full);
    world.pass_until("it is in sync again", |world| world.in_sync() == MACHINES);
    world.elect_preferred_leaders();
    world.pass_until("it leads again", |world| world.leader() == Some(full));
    world.ends_well();
}

#[test]
fn leadership_does_not_circle_when_all_disks_are_full() {
    let mut world = World::with_separate_controller();
    world.goes_on();
    let epoch = world.leader_epoch();
    (1..4).for_each(|at| world.exhaust_space(at));
    world.pass(12 * SECOND_US);
    assert_eq!((world.leader_epoch(), world.in_sync()), (epoch + 1, 2));
    (1..4).for_each(|at| world.free_space(at));
    world.ends_well();
}

#[test]
fn a_follower_that_cannot_open_its_log_replicates_it_again() {
    each_quorum(|mut world| {
        let follower = (world.leader().unwrap() + 1) % MACHINES;
        let directory = world.machines[follower].directory_of(world.log());
        world.crash(follower);
        world.machines[follower].corrupt_compaction(&directory);
        world.boot_in(follower, SECOND_US);
        world.pass_until("the log is set aside", |world| world.machines[follower].strays_beside(&directory) == 1);
        world.ends_well();
    });
}

#[test]
fn a_follower_that_cannot_truncate_its_corrupt_log_replicates_it_again() {
    let mut world = World::working(1, MACHINES, MACHINES);
    let (former, log) = (world.leader().unwrap(), world.log());
    let directory = world.machines[former].directory_of(log);
    world.cut_off(former, 8 * SECOND_US);
    world.pass_until("another replica leads", |world| world.leader().is_some_and(|at| at != former));
    // No client reads the corrupt log, so the truncation of its uncommitted records finds the corruption.
    let here = Place::Machine(former);
    let clients = (0..world.clients.len()).map(Place::Client);
    let ways: Vec<_> = clients.flat_map(|client| [(here, client), (client, here)]).collect();
    world.disturb(former, &ways, Fault::Cut, world.now + 12 * SECOND_US);
    world.pass(SECOND_US);
    world.machines[former].corrupt_batches(&directory);
    world.pass_until("the log is set aside", |world| world.machines[former].strays_beside(&directory) == 1);
    world.ends_well();
}

#[test]
fn a_corrupt_log_stays_in_place_while_no_other_replica_leads() {
    // Machine 3 is the last leader.
    for (corrupt, intact) in [(1, [2, 3]), (3, [1, 2])] {
        let mut world = World::with_separate_controller();
        let directory = world.machines[corrupt].directory_of(world.log());
        for (at, in_sync) in [(1, 2), (2, 1), (3, 0)] {
            world.crash(at);
            world.pass_until("it has left the ISR", |world| world.in_sync() == in_sync);
        }
        world.machines[corrupt].corrupt_compaction(&directory);
        world.boot_in(corrupt, 1);
        world.pass(6 * SECOND_US);
        assert_eq!((world.leader(), world.machines[corrupt].strays_beside(&directory)), (None, 0));
        intact.into_iter().for_each(|at| world.boot_in(at, 1));
        // A replica that cannot report its log is awaited until the timeout of the recovery.
        world.pass(30 * SECOND_US);
        world.pass_until("the log is set aside", |world| world.machines[corrupt].strays_beside(&directory) == 1);
        world.ends_well();
    }
}

#[test]
fn nodes_are_restarted_one_after_the_other() {
    each_quorum(|mut world| {
        for at in 0..MACHINES {
            world.stop(at);
            world.pass_until("it has stopped", |world| !world.machines[at].is_running());
            world.pass_until("it is back", |world| world.is_whole() && world.in_sync() == MACHINES);
            world.goes_on();
        }
        world.ends_well();
    });
}

#[test]
fn a_partition_moves_while_nodes_crash() {
    for (seed, voters) in [(0, 1), (1, 3), (2, 3)] {
        let mut world = World::working(seed, 4, voters);
        let replicas = world.decisions.partition(world.log()).unwrap().replicas.clone();
        let newcomer = (1..=4).map(NodeId::new).find(|node| !replicas.contains(node)).unwrap();
        let target = [newcomer, replicas[1], replicas[2]];
        world.reassign(target.map(NodeId::get));
        world.pass_until("it moves", |world| {
            let partition = world.decisions.partition(world.log()).unwrap();
            partition.replicas.contains(&newcomer)
        });
        for node in [newcomer, replicas[1]] {
            let at = world.machines.iter().position(|machine| machine.node_id() == node).unwrap();
            world.crash(at);
            world.boot_in(at, SECOND_US);
            world.pass(300_000);
        }
        world.pass_until("it has moved", |world| {
            let partition = world.decisions.partition(world.log()).unwrap();
            partition.replicas == target && partition.adding.is_empty() && partition.removing.is_empty()
        });
        world.ends_well();
    }
}

/// On an idle partition the leader sends its log start offset only once, together with the batch that contains it.
#[test]
fn records_deleted_inside_a_batch_stay_deleted_on_a_new_replica() {
    for seed in 0..3 {
        let mut world = World::working(seed, 4, 3);
        let log = world.log();
        world.drain();
        world.pass_until("the clients are done", World::is_done);
        let leader = world.leader().unwrap();
        let base = world.machines[leader].end_of(log).unwrap();
        let mut batch = BatchBuilder::new();
        for _ in 0..10 {
            batch.push(&NewRecord { timestamp: Timestamp::new(world.wall()), key: None, value: None, headers: &[] });
        }
        let name = world.topics[0].name.to_string();
        let data = PartitionProduceData { records: Some(Records::Memory(batch.build())), ..Default::default() };
        let topic_data =
            vec![TopicProduceData { name: name.clone(), partition_data: vec![data], ..Default::default() }];
        world.send_to(
            leader,
            9,
            ProduceRequest { acks: -1, timeout_ms: 5000, topic_data, ..Default::default() }.into(),
        );
        world.pass(2 * SECOND_US);
        let start = Offset::new(base.get() + 5);
        let partitions = vec![DeleteRecordsPartition { offset: start.get(), ..Default::default() }];
        let topics = vec![DeleteRecordsTopic { name, partitions, ..Default::default() }];
        world.send_to(leader, 2, DeleteRecordsRequest { topics, timeout_ms: 5000, ..Default::default() }.into());
        world.pass_until("the records are deleted", |world| world.machines[leader].start_of(log) == Some(start));

        let replicas = world.decisions.partition(log).unwrap().replicas.clone();
        let newcomer = world.machines.iter().position(|machine| !replicas.contains(&machine.node_id())).unwrap();
        let kept = replicas.iter().filter(|node| **node != world.machines[leader].node_id()).collect::<Vec<_>>();
        world.reassign([world.machines[newcomer].node_id(), *kept[0], *kept[1]].map(NodeId::get));
        world.pass_until("the new replica leads", |world| world.leader() == Some(newcomer));
        assert_eq!(world.machines[newcomer].start_of(log), Some(start));
        world.join_replicas();
        assert_eq!(world.anomalies, []);
    }
}

#[test]
fn the_active_controller_is_lost() {
    for seed in 0..3 {
        let mut world = World::working(seed, MACHINES, MACHINES);
        let controller = world.decisions.controller().unwrap();
        world.crash(controller);
        world.pass_until("another one leads", |world| world.decisions.controller() != Some(controller));
        world.pass_until("its broker is given up", |world| world.in_sync() == 2);
        world.goes_on();
        world.boot_in(controller, 1);
        world.ends_well();
    }
}
