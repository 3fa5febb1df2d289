//! Faults that last, with the default timeouts (ADR 0032). [`Simulation::endure`] checks the outage and the diagnosis.

use ottla_engine::event::StallKind;
use ottla_engine::metadata::{ConfigResource, OFFSETS_TOPIC};
use ottla_extension::problem::NodeProblem;
use ottla_extension::tags::HUNG_DISK_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
use ottla_protocol::messages::{
    CreateTopicsRequest, FetchRequest, IncrementalAlterConfigsRequest, ListOffsetsRequest, ProduceRequest, RequestBody,
    ResponseBody, TxnOffsetCommitRequest,
};
use ottla_runtime::discovery::quorum_request;

use super::scenarios::SECOND_US;
use super::{Plan, Simulation};
use crate::simulation::PlannedTopic;
use crate::simulation::access::produce;
use crate::simulation::host::Host;
use crate::simulation::machine::{ADMIN, Calls, DiskStall};
use crate::simulation::network::Fault;
use crate::simulation::probes::Purpose;
use crate::simulation::sick_node::Sickness;

const HANG: DiskStall = DiskStall { calls: Calls::All, log_dir: None, period_us: None, until: u64::MAX };

impl Simulation {
    /// Returns a cluster of three voters whose clients have finished.
    fn quiet() -> Self {
        let mut sim = Self::under_plan(0, Plan { checks_liveness: true, ..Self::loaded_plan(0, 3, 3) });
        sim.drain();
        sim.run_for(3 * SECOND_US);
        sim
    }

    /// Returns the active controller and another machine.
    fn controller_and_other(&self) -> [usize; 2] {
        let controller = self.metadata.controller().unwrap();
        [controller, (controller + 1) % 3]
    }

    fn leader_epochs(&self) -> Vec<LeaderEpoch> {
        self.metadata.partitions().map(|(.., partition)| partition.leader_epoch).collect()
    }

    fn reports(&self, at: usize, kind: StallKind) -> bool {
        self.machines[at].node().unwrap().problems().any(|it| matches!(it, NodeProblem::Stall(it) if it.kind == kind))
    }

    /// Writes with `acks=all`, and returns the error code.
    fn write_to_first_partition(&mut self, at: usize, timeout_ms: i32) -> i16 {
        self.probes.responses.clear();
        let RequestBody::Produce(request) = produce("topic-0", b"waits", self.wall()) else { unreachable!() };
        self.probe(at, ADMIN, Purpose::Script, 9, &ProduceRequest { acks: -1, timeout_ms, ..request }.into());
        let ResponseBody::Produce(response) = self.await_response() else { unreachable!() };
        response.responses[0].partition_responses[0].error_code
    }

    pub(super) fn set_config(&mut self, at: usize, resource: ConfigResource, name: &str, value: &str) {
        let config = AlterableConfig { name: name.to_owned(), value: Some(value.to_owned()), ..Default::default() };
        let resource = AlterConfigsResource {
            resource_type: resource.kind.code(),
            resource_name: resource.name,
            configs: vec![config],
            ..Default::default()
        };
        self.send_to(at, 1, IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }.into());
    }
}

/// Applies the fault to the active controller and, in another cluster, to another node.
fn survives(sickness: impl Fn(usize) -> Sickness) {
    for choice in 0..2 {
        let mut sim = Simulation::quiet();
        let at = sim.controller_and_other()[choice];
        sim.endure(at, sickness(at));
        assert_eq!(sim.anomalies, []);
        let mut others = (0..3).filter(|other| *other != at);
        assert!(others.all(|other| !sim.reports(other, StallKind::Slow)), "a broker that was fenced is not slow");
    }
}

#[test]
fn writes_resume_while_any_kind_of_call_hangs() {
    for calls in [Calls::All, Calls::WritesAndFlushes, Calls::Flushes, Calls::Reads] {
        survives(|_| Sickness::Disk(DiskStall { calls, ..HANG }));
    }
}

#[test]
fn writes_resume_while_followers_cannot_reach_a_leader() {
    survives(|_| Sickness::UnreachableListener);
}

#[test]
fn writes_resume_while_the_link_between_two_brokers_is_blocked() {
    survives(|at| Sickness::BlockedLinks { peer: Some((at + 1) % 3), outgoing: true, incoming: true });
}

#[test]
fn a_leader_that_gets_no_responses_from_the_controller_removes_no_follower() {
    let mut sim = Simulation::quiet();
    let [controller, at] = sim.controller_and_other();
    // An earlier ISR change leaves a connection open, on which the next one would still reach the controller.
    sim.endure(3 - controller - at, Sickness::Disk(HANG));
    sim.endure(at, Sickness::BlockedLinks { peer: Some(controller), outgoing: false, incoming: true });
    assert_eq!(sim.anomalies, []);
}

#[test]
fn an_isolated_leader_sends_waiting_producers_and_consumers_away() {
    let mut sim = Simulation::quiet();
    let log = sim.log();
    let at = sim.leader_of(log.topic_id, 0).unwrap();
    sim.inject(at, Sickness::BlockedLinks { peer: None, outgoing: true, incoming: true }, sim.now + 60 * SECOND_US);
    assert_eq!(sim.write_to_first_partition(at, 30_000), ErrorCode::NotLeaderOrFollower.code());

    let mut fetch = |fetch_offset| {
        let partitions = vec![FetchPartition { fetch_offset, partition_max_bytes: 1000, ..Default::default() }];
        let topics = vec![FetchTopic { topic: "topic-0".into(), partitions, ..Default::default() }];
        sim.probe(at, ADMIN, Purpose::Script, 12, &FetchRequest { topics, ..Default::default() }.into());
        let ResponseBody::Fetch(mut response) = sim.await_response() else { unreachable!() };
        response.responses.remove(0).partitions.remove(0)
    };
    let committed = fetch(0);
    assert_eq!(committed.error_code, 0);
    assert_eq!(fetch(committed.high_watermark).error_code, ErrorCode::NotLeaderOrFollower.code());
    sim.run_for(20 * SECOND_US);
    assert!(!sim.reports(at, StallKind::Unreachable), "its listener is not the cause");
}

#[test]
fn an_isolated_group_coordinator_sends_a_transactional_producer_away() {
    let mut sim = Simulation::quiet();
    let offsets = Vec::from_iter(sim.metadata.partitions().filter(|(_, topic, _)| *topic == OFFSETS_TOPIC));
    let [(log, ..)] = offsets[..] else { panic!("one partition has all groups") };
    let at = sim.leader_of(log.topic_id, log.partition.get()).unwrap();
    sim.inject(at, Sickness::BlockedLinks { peer: None, outgoing: true, incoming: true }, sim.now + 60 * SECOND_US);
    sim.run_for(10 * SECOND_US);
    let partitions = vec![Default::default()];
    let request = TxnOffsetCommitRequest {
        transactional_id: "writer".into(),
        group_id: "other".into(),
        topics: vec![TxnOffsetCommitRequestTopic { name: "topic-0".into(), partitions, ..Default::default() }],
        ..Default::default()
    };
    sim.probe(at, ADMIN, Purpose::Script, 4, &request.into());
    let ResponseBody::TxnOffsetCommit(response) = sim.await_response() else { unreachable!() };
    assert_eq!(response.topics[0].partitions[0].error_code, ErrorCode::NotCoordinator.code());
}

#[test]
fn writes_stop_waiting_for_a_slow_node() {
    survives(|_| Sickness::Starved);
    survives(|_| Sickness::Disk(DiskStall { period_us: Some(1_500_000), ..HANG }));
}

#[test]
fn a_slow_node_that_follows_only_one_leader_hands_over() {
    for sickness in [Sickness::Starved, Sickness::Disk(DiskStall { period_us: Some(1_500_000), ..HANG })] {
        let mut sim = Simulation::quiet();
        sim.create_liveness_topic();
        let [controller, at] = sim.controller_and_other();
        let third = 3 - controller - at;
        let replicas = [controller, at, third].map(|it| sim.machines[it].node_id());
        let of_third = sim.metadata.partitions().filter(|(.., partition)| partition.replicas[0] == replicas[2]);
        for log in Vec::from_iter(of_third.map(|(log, ..)| log)) {
            sim.reassign(log, &replicas);
        }
        sim.run_for(SECOND_US);
        sim.elect_preferred_leaders();
        sim.run_for(SECOND_US);
        assert!(sim.metadata.partitions().all(|(.., partition)| partition.leader != Some(replicas[2])));
        sim.endure(at, sickness);
        assert_eq!(sim.anomalies, []);
    }
}

#[test]
fn a_hung_disk_is_found_although_its_node_has_missed_a_leader_change() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [controller, at] = sim.controller_and_other();
    let replicas = [controller, at, 3 - controller - at].map(|it| sim.machines[it].node_id());
    let is_led = |sim: &Simulation, log| sim.metadata.partition(log).unwrap().leader == Some(replicas[1]);
    let moved = sim.liveness_logs().into_iter().find(|log| is_led(&sim, *log)).unwrap();
    sim.keep_writing(SECOND_US);
    sim.machines[at].stall_disk(sim.now, DiskStall { calls: Calls::Flushes, ..HANG });
    sim.reassign(moved, &replicas);
    sim.run_for(SECOND_US / 10);
    sim.elect_preferred_leaders();
    sim.run_for(SECOND_US / 10);
    assert!(!is_led(&sim, moved));
    // The node still appends to the partition that has moved, and no follower fetches those records.
    sim.keep_writing(12 * SECOND_US);
    assert!(sim.reports(at, StallKind::HungLogDir));
}

#[test]
fn a_lookup_that_hangs_ends_with_the_handover() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let at = sim.leader_of(sim.log().topic_id, 0).unwrap();
    sim.machines[at].stall_disk(sim.now, HANG);
    let partitions = vec![ListOffsetsPartition { timestamp: 1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "topic-0".into(), partitions, ..Default::default() }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    sim.probe(at, ADMIN, Purpose::Script, 7, &request.into());
    sim.keep_writing(15 * SECOND_US);
    let Some(ResponseBody::ListOffsets(response)) = sim.probes.responses.pop() else { panic!("no response") };
    assert_eq!(response.topics[0].partitions[0].error_code, ErrorCode::NotLeaderOrFollower.code());
}

#[test]
fn a_broker_keeps_leading_on_its_other_disk() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [_, at] = sim.controller_and_other();
    let led = |sim: &Simulation| {
        let logs = sim.liveness_logs().into_iter();
        logs.filter(|log| sim.leader_of(log.topic_id, log.partition.get()) == Some(at)).collect::<Vec<_>>()
    };
    let directory = |log| sim.metadata.partition(log).unwrap().directory_of(sim.machines[at].node_id());
    let [first, second] = led(&sim)[..] else { panic!("each broker leads two partitions") };
    assert_ne!(directory(first), directory(second));
    sim.machines[at].stall_disk(sim.now, DiskStall { log_dir: Some(1), ..HANG });
    sim.keep_writing(30 * SECOND_US);
    assert_eq!(led(&sim).len(), 1);
    let symptom = format!(" in {} hangs", sim.plan.log_dirs[1]);
    let mut problems = sim.machines[at].node().unwrap().problems();
    assert!(problems.any(|it| matches!(it, NodeProblem::Stall(stall) if stall.detail.ends_with(&symptom))));
}

#[test]
fn new_replicas_avoid_a_hung_log_dir() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [controller, at] = sim.controller_and_other();
    sim.machines[at].stall_disk(sim.now, DiskStall { log_dir: Some(1), ..HANG });
    sim.keep_writing(8 * SECOND_US);
    let topic = PlannedTopic { name: "new".into(), partitions: 4, replication_factor: 3, configs: Vec::new() };
    sim.send_to(controller, 7, CreateTopicsRequest { topics: vec![topic.to_wire()], ..Default::default() }.into());
    sim.keep_writing(2 * SECOND_US);
    let logs = sim.metadata.partitions().filter(|(_, topic, _)| *topic == "new").map(|(log, ..)| log);
    assert_eq!(logs.filter(|log| sim.machines[at].start_of(*log).is_some()).count(), 4);
}

#[test]
fn a_broker_whose_disk_hangs_finds_the_successor_of_a_controller_whose_disk_hangs() {
    let mut sim = Simulation::under_plan(0, Plan { checks_liveness: true, ..Simulation::loaded_plan(0, 4, 3) });
    sim.drain();
    sim.create_liveness_topic();
    let controller = sim.metadata.controller().unwrap();
    for at in [controller, 3] {
        sim.machines[at].stall_disk(sim.now, HANG);
    }
    sim.keep_writing(30 * SECOND_US);
    let end = sim.metadata.end();
    sim.run_for(2 * SECOND_US);
    assert_ne!(sim.metadata.controller(), Some(controller));
    assert!(sim.machines[3].node().unwrap().image().end_offset >= end);
}

#[test]
fn the_active_controller_names_a_voter_while_its_disk_hangs() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [at, _] = sim.controller_and_other();
    sim.machines[at].stall_disk(sim.now, DiskStall { until: sim.now + 16 * SECOND_US, ..HANG });
    for expected in [vec![sim.machines[at].node_id().get()], Vec::new()] {
        sim.keep_writing(14 * SECOND_US);
        sim.probes.responses.clear();
        sim.probe(sim.metadata.controller().unwrap(), ADMIN, Purpose::Script, 2, &quorum_request());
        let ResponseBody::DescribeQuorum(response) = sim.await_response() else { unreachable!() };
        let voters = response.topics[0].partitions[0].current_voters.iter();
        let hung = voters.filter(|it| HUNG_DISK_TAG.is_in(&it.unknown_tagged_fields));
        assert_eq!(Vec::from_iter(hung.map(|it| it.replica_id)), expected);
    }
}

#[test]
fn a_follower_that_is_known_to_hang_delays_another_partition_only_briefly() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let log = sim.log();
    let leader = sim.leader_of(log.topic_id, 0).unwrap();
    let at = (0..3).find(|at| *at != leader && Some(*at) != sim.metadata.controller()).unwrap();
    sim.machines[at].stall_disk(sim.now, HANG);
    sim.keep_writing(10 * SECOND_US);
    assert_eq!(sim.metadata.partition(log).unwrap().isr.len(), 3, "the partition has been idle");
    assert_eq!(sim.write_to_first_partition(leader, 2500), ErrorCode::None.code());
}

#[test]
fn a_hung_follower_stays_excluded_when_its_registration_changes() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [_, at] = sim.controller_and_other();
    let node = sim.machines[at].node_id();
    sim.machines[at].stall_disk(sim.now, DiskStall { log_dir: Some(1), ..HANG });
    sim.keep_writing(14 * SECOND_US);
    sim.set_config(at, ConfigResource::broker(node), "cordoned.log.dirs", "*");
    for _ in 0..4 {
        sim.keep_writing(2 * SECOND_US);
        assert_eq!(sim.find_unavailability(SECOND_US), None);
    }
    let cordoned = &sim.machines[at].node().unwrap().image().brokers[&node].cordoned_log_dirs;
    assert!(cordoned.as_ref().is_some_and(|dirs| !dirs.is_empty()));
}

#[test]
fn a_slow_leader_takes_back_the_follower_that_it_has_blamed_and_hands_over() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [controller, at] = sim.controller_and_other();
    let link = (Host::Machine(at), Host::Machine(3 - controller - at));
    sim.apply_network_fault(at, &[link], Fault::Slow(2_400_000), sim.now + 100 * SECOND_US);
    sim.keep_writing(30 * SECOND_US);
    assert!(sim.reports(at, StallKind::Follower));
    sim.machines[at].stall_disk(sim.now, DiskStall { period_us: Some(1_500_000), ..HANG });
    sim.keep_writing(60 * SECOND_US);
    assert!(sim.liveness_logs().iter().all(|log| sim.leader_of(log.topic_id, log.partition.get()) != Some(at)));
}

#[test]
fn nothing_moves_if_all_disks_are_slow() {
    // On a saturated disk, a single flush can outlast the stall timeout.
    for (calls, period_us) in [(Calls::All, SECOND_US), (Calls::Flushes, 7 * SECOND_US)] {
        let mut sim = Simulation::quiet();
        sim.create_liveness_topic();
        let before = sim.leader_epochs();
        for (machine, percent) in sim.machines.iter_mut().zip([90, 100, 110]) {
            machine.stall_disk(sim.now, DiskStall { calls, period_us: Some(period_us * percent / 100), ..HANG });
        }
        sim.keep_writing(90 * SECOND_US);
        assert_eq!(sim.leader_epochs(), before, "{calls:?}");
        assert!(sim.metadata.partitions().all(|(.., partition)| partition.isr.len() == 3), "{calls:?}");
    }
}

#[test]
fn the_last_replicas_stay_in_the_isr_although_they_hang() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [controller, at] = sim.controller_and_other();
    sim.crash(3 - controller - at);
    sim.keep_writing(12 * SECOND_US);
    sim.machines[at].stall_disk(sim.now, DiskStall { log_dir: Some(1), ..HANG });
    sim.keep_writing(20 * SECOND_US);
    assert!(sim.reports(at, StallKind::HungLogDir));
    assert!(sim.liveness_logs().iter().all(|log| sim.metadata.partition(*log).unwrap().isr.len() == 2));
}

#[test]
fn followers_that_wait_for_hung_reads_do_not_make_their_leader_unreachable() {
    let mut sim = Simulation::quiet();
    let [_, at] = sim.controller_and_other();
    // A handover would end their wait.
    sim.set_config(at, ConfigResource::cluster(), "ottla.stall.failover.enable", "false");
    sim.create_liveness_topic();
    sim.machines[at].stall_disk(sim.now, DiskStall { calls: Calls::Reads, ..HANG });
    sim.keep_writing(15 * SECOND_US);
    assert!(sim.reports(at, StallKind::HungLogDir));
    assert!(!sim.reports(at, StallKind::Unreachable));
}

#[test]
fn a_disk_that_hangs_again_and_again_leads_less_and_less_often() {
    let mut sim = Simulation::quiet();
    sim.create_liveness_topic();
    let [_, at] = sim.controller_and_other();
    let mut returns = 0;
    for _ in 0..8 {
        sim.machines[at].stall_disk(sim.now, DiskStall { until: sim.now + 8 * SECOND_US, ..HANG });
        sim.keep_writing(24 * SECOND_US);
        let node = sim.machines[at].node_id();
        let logs = sim.liveness_logs();
        returns += usize::from(logs.iter().all(|log| sim.metadata.partition(*log).unwrap().isr.contains(&node)));
    }
    assert_eq!(returns, 1);
}

#[test]
fn without_failover_a_hung_disk_is_only_reported() {
    let mut sim = Simulation::quiet();
    let [_, at] = sim.controller_and_other();
    sim.set_config(at, ConfigResource::cluster(), "ottla.stall.failover.enable", "false");
    sim.run_for(SECOND_US);
    sim.endure(at, Sickness::Disk(HANG));
    assert_eq!(sim.anomalies.iter().map(|it| it.name).collect::<Vec<_>>(), ["unavailable"]);
    assert!(sim.reports(at, StallKind::HungLogDir));
}

#[test]
fn an_election_ends_although_every_flush_is_slow() {
    for flush_us in [250_000, 2 * SECOND_US] {
        let mut sim = Simulation::quiet();
        let [controller, _] = sim.controller_and_other();
        // With equal periods, all flushes of an election would complete together.
        for (machine, percent) in sim.machines.iter_mut().zip([100, 113, 129]) {
            let period_us = Some(flush_us * percent / 100);
            machine.stall_disk(sim.now, DiskStall { calls: Calls::Flushes, period_us, ..HANG });
        }
        sim.crash(controller);
        sim.run_for(40 * SECOND_US);
        let epoch = sim.metadata.controller_epoch();
        assert!(sim.metadata.controller().is_some_and(|it| it != controller), "{flush_us} us per flush");
        sim.run_for(20 * SECOND_US);
        assert_eq!(sim.metadata.controller_epoch(), epoch, "{flush_us} us per flush");
    }
}
