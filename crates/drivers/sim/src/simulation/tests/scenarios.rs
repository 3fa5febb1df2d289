//! Scripted failure scenarios on a cluster with replication factor 3 and `min.insync.replicas=2`. Clients run
//! throughout, and the checkers verify their history at the end.

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, NodeId, Offset, PartitionId, Timestamp};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    DeleteRecordsRequest, ElectLeadersRequest, ListOffsetsRequest, ProduceRequest, ResponseBody,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage::CrashKind;

use super::super::network::Fault;
use super::{Plan, Simulation};
use crate::history::{MachineFault, OpKind, Operation, Outcome, Tp};
use crate::simulation::PlannedTopic;
use crate::simulation::host::Host;
use crate::simulation::machine::ADMIN;
use crate::simulation::probes::Purpose;

pub(super) const SECOND_US: u64 = 1_000_000;
pub(super) const MACHINES: usize = 3;

impl Simulation {
    /// Returns a healthy cluster with active clients.
    pub(super) fn under_load(seed: u64, machines: usize, voters: usize) -> Self {
        Self::under_plan(seed, Self::loaded_plan(seed, machines, voters))
    }

    pub(super) fn loaded_plan(seed: u64, machines: usize, voters: usize) -> Plan {
        let topic = PlannedTopic {
            name: Arc::from("topic-0"),
            partitions: 2,
            replication_factor: 3,
            configs: vec![("min.insync.replicas", "2".to_owned())],
        };
        Plan { machines, voters, topics: vec![topic], ..Plan::of_scenario(seed) }
    }

    pub(super) fn under_plan(seed: u64, plan: Plan) -> Self {
        let mut sim = Self::new(seed, plan);
        sim.run_until("the cluster forms", |sim| sim.is_healthy() && !sim.topics.is_empty());
        sim.await_progress();
        sim
    }

    /// Returns a cluster of four machines. The first is the only controller and hosts no replica of the partition, so
    /// replica faults do not affect it.
    fn with_separate_controller() -> Self {
        Self::under_load(0, 4, 1).with_replicas_apart_from_controller()
    }

    pub(super) fn with_replicas_apart_from_controller(mut self) -> Self {
        self.reassign(self.log(), &[2, 3, 4].map(NodeId::new));
        self.run_until("the reassignment completes", |sim| {
            sim.metadata.partition(sim.log()).unwrap().replicas == [2, 3, 4].map(NodeId::new)
        });
        self
    }

    /// Returns the partition under test.
    pub(super) fn log(&self) -> LogId {
        LogId { topic_id: self.topics[0].id, partition: PartitionId::new(0) }
    }

    pub(super) fn leader(&self) -> Option<usize> {
        self.leader_of(self.log().topic_id, 0)
    }

    pub(super) fn isr_size(&self) -> usize {
        self.metadata.partition(self.log()).map_or(0, |partition| partition.isr.len())
    }

    fn acknowledged(&self) -> usize {
        let is_acks_all = |kind: &OpKind| matches!(kind, OpKind::Send { acks: -1, tp, .. } if tp.partition == 0);
        self.history.operations.iter().filter(|op| op.outcome == Outcome::Ok && is_acks_all(&op.kind)).count()
    }

    /// Runs until more acks=all batches have been acknowledged.
    pub(super) fn await_progress(&mut self) {
        let before = self.acknowledged();
        self.run_until("records are acknowledged", |sim| sim.acknowledged() > before + 10);
    }

    /// Waits for a full ISR, drains the clients and asserts that there are no anomalies.
    pub(super) fn finish_and_verify(mut self) {
        self.run_until("all replicas are in sync", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
        self.await_progress();
        self.drain();
        assert_eq!(self.run().anomalies, []);
    }

    /// Commits a batch of ten records that the history does not know. Returns its base offset.
    pub(super) fn produce(&mut self, timestamp: Timestamp) -> Offset {
        let mut batch = BatchBuilder::new();
        (0..10).for_each(|_| batch.push(&NewRecord { timestamp, key: None, value: None, headers: &[] }));
        self.commit_batch(self.log(), batch.build())
    }

    /// Commits a batch in the first partition of a topic. Returns its base offset.
    pub(super) fn commit_batch(&mut self, log: LogId, batch: Bytes) -> Offset {
        let leader = self.leader_of(log.topic_id, 0).unwrap();
        let base = self.machines[leader].end_of(log).unwrap();
        let name = self.metadata.topic_of(log).unwrap().into();
        let data = PartitionProduceData { records: Some(Records::Memory(batch)), ..Default::default() };
        let topic_data = vec![TopicProduceData { name, partition_data: vec![data], ..Default::default() }];
        // Only a broker may write to `__remote_log_metadata`.
        self.probes.client_id = Some("ottla-9".to_owned());
        self.send_to(leader, 9, ProduceRequest { acks: -1, timeout_ms: 5000, topic_data, ..Default::default() }.into());
        self.run_until("the batch is committed", |sim| sim.machines[leader].high_watermark(log) > base);
        base
    }

    pub(super) fn delete_records(&mut self, start: Offset) {
        let log = self.log();
        let leader = self.leader().unwrap();
        let partitions = vec![DeleteRecordsPartition { offset: start.get(), ..Default::default() }];
        let topics =
            vec![DeleteRecordsTopic { name: self.topics[0].name.to_string(), partitions, ..Default::default() }];
        self.send_to(leader, 2, DeleteRecordsRequest { topics, timeout_ms: 5000, ..Default::default() }.into());
        self.run_until("the records are deleted", |sim| sim.machines[leader].start_of(log) == Some(start));
    }

    /// Partitions a machine from all other machines and from half of the clients, for `us` µs.
    pub(super) fn isolate(&mut self, at: usize, us: u64) {
        let others = (0..self.machines.len()).filter(|other| *other != at).map(Host::Machine);
        let clients = (0..self.clients.len()).step_by(2).map(Host::Client);
        let here = Host::Machine(at);
        let links: Vec<_> = others.chain(clients).flat_map(|there| [(here, there), (there, here)]).collect();
        self.apply_network_fault(at, &links, Fault::Blocked, self.now + us);
    }

    /// Fills a machine's disk until [`Self::free_space`].
    fn exhaust_space(&mut self, at: usize) {
        self.machines[at].exhaust_disk();
        self.open_fault_window(at, MachineFault::DiskFull);
    }

    fn free_space(&mut self, at: usize) {
        self.free_disk(at, self.machines[at].incarnation());
    }

    fn leader_epoch(&self) -> i32 {
        self.metadata.partition(self.log()).unwrap().leader_epoch.get()
    }

    pub(super) fn elect_preferred_leaders(&mut self) {
        self.send_setup_request(
            2,
            ElectLeadersRequest { topic_partitions: None, timeout_ms: 10_000, ..Default::default() }.into(),
        );
    }

    /// Crashes all nodes at once. One of them loses power, and with it its unflushed data.
    fn crash_all(&mut self, loses_power: usize) {
        for at in 0..self.machines.len() {
            let power_loss = CrashKind::Power { reorders_dir_entries: false };
            self.crash_as(at, if at == loses_power { power_loss } else { CrashKind::Process });
        }
    }
}

/// Runs a scenario on quorums of one voter and of three voters.
fn for_each_quorum_size(scenario: impl Fn(Simulation)) {
    for (seed, voters) in [(0, 1), (1, 3), (2, 3)] {
        scenario(Simulation::under_load(seed, MACHINES, voters));
    }
}

#[test]
fn a_leader_crashes_under_load() {
    for_each_quorum_size(|mut sim| {
        let leader = sim.leader().unwrap();
        sim.crash(leader);
        sim.boot_in(leader, 4 * SECOND_US);
        sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != leader));
        sim.await_progress();
        sim.finish_and_verify();
    });
}

#[test]
fn a_follower_falls_out_of_sync_and_returns() {
    for_each_quorum_size(|mut sim| {
        let follower = (sim.leader().unwrap() + 1) % MACHINES;
        sim.isolate(follower, 5 * SECOND_US);
        sim.run_until("the follower leaves the ISR", |sim| sim.isr_size() == 2);
        sim.await_progress();
        sim.finish_and_verify();
    });
}

#[test]
fn all_replicas_crash_and_return_in_every_order() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        for_each_quorum_size(|mut sim| {
            for at in 0..MACHINES {
                sim.crash(at);
                sim.run_for(200_000);
            }
            for (at, seconds) in order.into_iter().zip(1..) {
                sim.boot_in(at, seconds * SECOND_US);
            }
            sim.finish_and_verify();
        });
    }
}

#[test]
fn replica_that_lost_power_may_restart_in_any_order() {
    for position in 0..MACHINES {
        for damaged in 0..MACHINES {
            let mut sim =
                Simulation::under_load(u64::try_from(position * MACHINES + damaged).unwrap(), MACHINES, MACHINES);
            sim.crash_all(damaged);
            for (index, seconds) in (0..MACHINES).zip(1..) {
                sim.boot_in((damaged + MACHINES + index - position) % MACHINES, seconds * SECOND_US);
            }
            sim.finish_and_verify();
        }
    }
}

#[test]
fn all_nodes_crash_and_one_returns_with_an_empty_disk() {
    for position in 0..MACHINES {
        for wiped in 0..MACHINES {
            let mut sim =
                Simulation::under_load(u64::try_from(position * MACHINES + wiped).unwrap(), MACHINES, MACHINES);
            (0..MACHINES).for_each(|at| sim.crash(at));
            sim.empty_disk(wiped);
            for (index, seconds) in (0..MACHINES).zip(1..) {
                sim.boot_in((wiped + MACHINES + index - position) % MACHINES, seconds * SECOND_US);
            }
            sim.run_for(5 * SECOND_US);
            sim.finish_and_verify();
        }
    }
}

#[test]
fn all_replicas_crash_and_two_of_them_continue_without_the_third() {
    for absent in 0..MACHINES {
        let mut sim = Simulation::under_load(u64::try_from(absent).unwrap(), MACHINES, MACHINES);
        sim.crash_all((absent + 1) % MACHINES);
        (1..MACHINES).for_each(|step| sim.boot_in((absent + step) % MACHINES, SECOND_US));
        sim.run_for(30 * SECOND_US);
        sim.await_progress();
        sim.boot_in(absent, 1);
        sim.finish_and_verify();
    }
}

#[test]
fn leader_is_isolated_with_clients_on_both_sides() {
    for_each_quorum_size(|mut sim| {
        let leader = sim.leader().unwrap();
        sim.isolate(leader, 8 * SECOND_US);
        // If the leader is the only controller, no failover is possible.
        if sim.plan.voters > 1 || leader != 0 {
            sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != leader));
            sim.await_progress();
        }
        sim.finish_and_verify();
    });
}

#[test]
fn leader_disk_fills_up() {
    for_each_quorum_size(|mut sim| {
        let leader = sim.leader().unwrap();
        sim.fill_disk(leader);
        sim.run_for(6 * SECOND_US);
        sim.finish_and_verify();
    });
}

#[test]
fn leader_with_full_disk_resigns_until_space_is_freed() {
    let mut sim = Simulation::with_separate_controller();
    let full = 1;
    sim.elect_preferred_leaders();
    sim.run_until("the preferred replica leads", |sim| sim.leader() == Some(full));
    sim.await_progress();
    // The leader's metadata log is on the same full disk, so the leader will not learn that another replica has been
    // elected.
    sim.exhaust_space(full);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != full));
    sim.await_progress();
    let epoch = sim.leader_epoch();
    sim.run_for(6 * SECOND_US);
    sim.elect_preferred_leaders();
    sim.run_for(SECOND_US);
    assert_eq!((sim.leader_epoch(), sim.isr_size()), (epoch, 2));
    sim.free_space(full);
    sim.run_until("the replica rejoins the ISR", |sim| sim.isr_size() == MACHINES);
    // Writes of groups prove nothing, so their directory counts as full until it is measured.
    sim.run_until("no directory is full", |sim| !sim.has_problem(full));
    sim.run_for(SECOND_US);
    sim.elect_preferred_leaders();
    sim.run_until("the preferred replica leads again", |sim| sim.leader() == Some(full));
    sim.finish_and_verify();
}

#[test]
fn leadership_does_not_flap_when_all_disks_are_full() {
    let mut sim = Simulation::with_separate_controller();
    sim.await_progress();
    let epoch = sim.leader_epoch();
    (1..4).for_each(|at| sim.exhaust_space(at));
    sim.run_for(12 * SECOND_US);
    assert_eq!((sim.leader_epoch(), sim.isr_size()), (epoch + 1, 2));
    (1..4).for_each(|at| sim.free_space(at));
    sim.finish_and_verify();
}

#[test]
fn a_follower_that_cannot_open_its_log_replicates_it_again() {
    for_each_quorum_size(|mut sim| {
        let follower = (sim.leader().unwrap() + 1) % MACHINES;
        let directory = sim.machines[follower].directory_of(sim.log());
        sim.crash(follower);
        sim.machines[follower].corrupt_compaction(&directory);
        sim.boot_in(follower, SECOND_US);
        sim.run_until("the log is renamed to a stray", |sim| {
            sim.machines[follower].count_sibling_strays(&directory) == 1
        });
        sim.finish_and_verify();
    });
}

#[test]
fn a_follower_that_cannot_truncate_its_corrupt_log_replicates_it_again() {
    let mut sim = Simulation::under_load(1, MACHINES, MACHINES);
    let old_leader = sim.leader().unwrap();
    let log = sim.log();
    let directory = sim.machines[old_leader].directory_of(log);
    sim.isolate(old_leader, 8 * SECOND_US);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != old_leader));
    // Keep clients away from the corrupt log, so that the old leader first detects the corruption when it truncates its
    // uncommitted records.
    let here = Host::Machine(old_leader);
    let clients = (0..sim.clients.len()).map(Host::Client);
    let links: Vec<_> = clients.flat_map(|client| [(here, client), (client, here)]).collect();
    sim.apply_network_fault(old_leader, &links, Fault::Blocked, sim.now + 12 * SECOND_US);
    sim.run_for(SECOND_US);
    sim.machines[old_leader].corrupt_batches(&directory);
    sim.machines[old_leader].on_damaged(log, Offset::ZERO);
    sim.run_until("the log is renamed to a stray", |sim| {
        sim.machines[old_leader].count_sibling_strays(&directory) == 1
    });
    sim.finish_and_verify();
}

#[test]
fn a_corrupt_log_stays_in_place_while_no_other_replica_leads() {
    // Machines 1, 2 and 3 crash in that order, so machine 3 is the last to lead the partition.
    for (corrupt, intact) in [(1, [2, 3]), (3, [1, 2])] {
        let mut sim = Simulation::with_separate_controller();
        let directory = sim.machines[corrupt].directory_of(sim.log());
        for (at, isr_size) in [(1, 2), (2, 1), (3, 0)] {
            sim.crash(at);
            sim.run_until("the replica leaves the ISR", |sim| sim.isr_size() == isr_size);
        }
        sim.machines[corrupt].corrupt_compaction(&directory);
        sim.boot_in(corrupt, 1);
        sim.run_for(6 * SECOND_US);
        assert_eq!((sim.leader(), sim.machines[corrupt].count_sibling_strays(&directory)), (None, 0));
        intact.into_iter().for_each(|at| sim.boot_in(at, 1));
        // If a replica cannot report its log, unclean recovery waits for it until the timeout.
        sim.run_for(30 * SECOND_US);
        sim.run_until("the log is renamed to a stray", |sim| {
            sim.machines[corrupt].count_sibling_strays(&directory) == 1
        });
        sim.finish_and_verify();
    }
}

#[test]
fn rolling_restart() {
    for_each_quorum_size(|mut sim| {
        for at in 0..MACHINES {
            sim.stop(at);
            sim.run_until("the node stops", |sim| !sim.machines[at].is_running());
            sim.run_until("the node rejoins the ISR", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
            sim.await_progress();
        }
        sim.finish_and_verify();
    });
}

#[test]
fn reassignment_completes_while_nodes_crash() {
    for (seed, voters) in [(0, 1), (1, 3), (2, 3)] {
        let mut sim = Simulation::under_load(seed, 4, voters);
        let replicas = sim.metadata.partition(sim.log()).unwrap().replicas.clone();
        let newcomer = (1..=4).map(NodeId::new).find(|node| !replicas.contains(node)).unwrap();
        let target = [newcomer, replicas[1], replicas[2]];
        sim.reassign(sim.log(), &target);
        sim.run_until("the reassignment starts", |sim| {
            let partition = sim.metadata.partition(sim.log()).unwrap();
            partition.replicas.contains(&newcomer)
        });
        for node in [newcomer, replicas[1]] {
            let at = sim.machines.iter().position(|machine| machine.node_id() == node).unwrap();
            sim.crash(at);
            sim.boot_in(at, SECOND_US);
            sim.run_for(300_000);
        }
        sim.run_until("the reassignment completes", |sim| {
            let partition = sim.metadata.partition(sim.log()).unwrap();
            partition.replicas == target && partition.adding.is_empty() && partition.removing.is_empty()
        });
        sim.finish_and_verify();
    }
}

/// On an idle partition, a new follower gets only one chance to learn the log start offset: the leader sends it in the
/// same response as the batch that contains that offset.
#[test]
fn records_deleted_inside_a_batch_stay_deleted_on_a_new_replica() {
    for seed in 0..3 {
        let mut sim = Simulation::under_load(seed, 4, 3);
        let log = sim.log();
        sim.drain();
        sim.run_until("the clients are done", Simulation::is_done);
        let leader = sim.leader().unwrap();
        let start = Offset::new(sim.produce(Timestamp::new(sim.wall())).get() + 5);
        sim.delete_records(start);

        let replicas = sim.metadata.partition(log).unwrap().replicas.clone();
        let newcomer = sim.machines.iter().position(|machine| !replicas.contains(&machine.node_id())).unwrap();
        let kept = replicas.iter().filter(|node| **node != sim.machines[leader].node_id()).collect::<Vec<_>>();
        sim.reassign(sim.log(), &[sim.machines[newcomer].node_id(), *kept[0], *kept[1]]);
        sim.run_until("the new replica leads", |sim| sim.leader() == Some(newcomer));
        assert_eq!(sim.machines[newcomer].start_of(log), Some(start));
        sim.await_convergence();
        assert_eq!(sim.anomalies, []);
    }
}

#[test]
fn a_lookup_by_timestamp_skips_expired_records_that_a_failover_brings_back() {
    let mut plan = Simulation::loaded_plan(0, MACHINES, MACHINES);
    plan.topics[0].configs.extend([("retention.ms", "40000".to_owned()), ("segment.ms", "100".to_owned())]);
    let mut sim = Simulation::under_plan(0, plan);
    let log = sim.log();
    let leader = sim.leader().unwrap();

    // Only the leader finds the records expired, and its followers do not hear of that.
    sim.isolate(leader, 4 * SECOND_US);
    let end = sim.machines[leader].end_of(log);
    sim.run_until("uncommitted records keep the last segment", |sim| sim.machines[leader].end_of(log) > end);
    sim.machines[leader].set_clock_error(sim.now, 55_000);
    sim.run_until("the leader deletes records", |sim| sim.machines[leader].start_of(log) > Some(Offset::ZERO));

    let invoked = sim.now;
    let partitions = vec![ListOffsetsPartition { timestamp: 1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "topic-0".into(), partitions, ..Default::default() }];
    sim.probes.responses.clear();
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    sim.probe(leader, ADMIN, Purpose::Script, 7, &request.into());
    let ResponseBody::ListOffsets(response) = sim.await_response() else { unreachable!() };
    let found = &response.topics[0].partitions[0];
    assert!(found.offset > 0 && sim.leader() == Some(leader), "{found:?}");

    let tp = Tp { topic: "topic-0".into(), partition: 0, id: Some(log.topic_id) };
    let kind = OpKind::OffsetForTime { tp, timestamp: 1, found: Some((found.offset, found.timestamp)) };
    let lookup =
        Operation { process: 10, invoked, completed: sim.now, outcome: Outcome::Ok, error: None, server: None, kind };
    sim.history.operations.push(lookup);

    sim.correct_clocks();
    sim.crash(leader);
    sim.empty_disk(leader);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != leader));
    sim.boot_in(leader, 1);
    sim.run_until("all replicas are in sync", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
    assert!(sim.machines.iter().all(|machine| machine.start_of(log) == Some(Offset::ZERO)));
    sim.finish_and_verify();
}

#[test]
fn the_active_controller_is_lost() {
    for seed in 0..3 {
        let mut sim = Simulation::under_load(seed, MACHINES, MACHINES);
        let controller = sim.metadata.controller().unwrap();
        sim.crash(controller);
        sim.run_until("another controller is active", |sim| sim.metadata.controller() != Some(controller));
        sim.run_until("the crashed node leaves the ISR", |sim| sim.isr_size() == 2);
        sim.await_progress();
        sim.boot_in(controller, 1);
        sim.finish_and_verify();
    }
}
