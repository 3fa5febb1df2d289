//! Scripted scenarios with tiered storage and backups. Most reproduce a bug that another implementation has had.

use bytes::Bytes;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::{LogId, NodeId, Offset, Timestamp};
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{CreateTopicsRequest, DeleteTopicsRequest, IncrementalAlterConfigsRequest};
use ottla_protocol::records::{BatchBuilder, NewRecord, batches};
use ottla_storage::Operation;
use ottla_storage_api::remote::{REMOTE_LOG_METADATA_TOPIC, RemoteRecord, SegmentState};

use super::super::bucket::StoreFault;
use super::super::machine::{Calls, DiskStall};
use super::scenarios::{MACHINES, SECOND_US};
use super::{Plan, Simulation};
use crate::simulation::{PlannedTiering, PlannedTransactions};

pub(super) const FOREVER_US: u64 = 600 * SECOND_US;

/// Returns a plan with one tiered topic, whose segments are deleted from the disks soon after their upload.
pub(super) fn plan(machines: usize, configs: &[(&'static str, &str)]) -> Plan {
    let mut plan = Simulation::loaded_plan(0, machines, machines);
    let configs = [("remote.storage.enable", "true"), ("local.retention.ms", "200")].iter().chain(configs);
    plan.topics[0].configs = configs.map(|(name, value)| (*name, (*value).to_owned())).collect();
    plan.topics[0].replication_factor = machines.try_into().unwrap();
    let tiering = Some(PlannedTiering {
        backup_interval_ms: 0,
        backup_retention_ms: 0,
        chunk_bytes: 4_000,
        cache_bytes: 10_000_000,
        max_backoff_ms: 1_000,
        metadata_partitions: 1,
        skips_uploaded_records: false,
        bytes_per_second: 1 << 40,
    });
    Plan {
        tiering,
        transactions: None,
        has_acls: false,
        validates_schemas: false,
        quota_bytes_per_second: None,
        ..plan
    }
}

fn with_backups(plan: Plan) -> Plan {
    Plan { tiering: plan.tiering.map(|it| PlannedTiering { backup_interval_ms: 1_000, ..it }), ..plan }
}

impl Simulation {
    /// Returns a cluster with active clients, once the leader has records that are only remote.
    pub(super) fn tiered(plan: Plan) -> Self {
        let mut sim = Self::under_plan(0, plan);
        sim.await_local_deletion();
        sim
    }

    pub(super) fn local_start(&self) -> Option<Offset> {
        self.machines[self.leader()?].local_start_of(self.log())
    }

    pub(super) fn await_local_deletion(&mut self) {
        let before = self.local_start().max(Some(Offset::ZERO));
        self.run_until("a local segment is deleted", |sim| sim.local_start() > before);
    }

    /// Lets the clients finish. A test that then changes the log by itself cannot use the checkers of the history.
    pub(super) fn stop_clients(&mut self) {
        self.drain();
        self.run_until("the clients are done", Self::is_done);
    }

    pub(super) fn assert_caught_up(&mut self) {
        self.await_remote_storage();
        assert_eq!(self.anomalies, []);
    }

    fn drain_and_verify(mut self) {
        self.drain();
        assert_eq!(self.run().anomalies, []);
    }

    pub(super) fn count_objects(&self, text: &str) -> usize {
        self.tiering.bucket.store().objects.keys().filter(|key| key.contains(text)).count()
    }

    fn alter_topic(&mut self, configs: &[(&str, &str)]) {
        let config = |(name, value): &(&str, &str)| AlterableConfig {
            name: (*name).to_owned(),
            value: Some((*value).to_owned()),
            ..Default::default()
        };
        self.plan.topics[0].configs.retain(|(planned, _)| configs.iter().all(|(name, _)| name != planned));
        let resource_name = "topic-0".to_owned();
        let configs = configs.iter().map(config).collect();
        let resources = vec![AlterConfigsResource { resource_type: 2, resource_name, configs, ..Default::default() }];
        self.send_to(0, 1, IncrementalAlterConfigsRequest { resources, ..Default::default() }.into());
    }

    fn create_contested_topic(&mut self, at: usize, num_partitions: i32) {
        let topic =
            CreatableTopic { name: "contested".into(), num_partitions, replication_factor: 1, ..Default::default() };
        self.send_to(at, 5, CreateTopicsRequest { topics: vec![topic], timeout_ms: 5000, ..Default::default() }.into());
    }

    fn delete_topic(&mut self) {
        self.history.incarnations[0].delete_requested_at = Some(self.now);
        let topic_names = vec!["topic-0".to_owned()];
        self.send_to(0, 5, DeleteTopicsRequest { topic_names, timeout_ms: 5000, ..Default::default() }.into());
        self.run_until("the topic is deleted", |sim| !sim.metadata.has_topic(sim.log().topic_id));
    }
}

/// KAFKA-15351 and KAFKA-17995.
#[test]
fn restarts_and_a_retention_longer_than_the_unix_time_keep_the_remote_records() {
    let mut sim = Simulation::tiered(plan(1, &[("retention.ms", "4000000000000000000")]));
    for restart in [Simulation::stop, |sim: &mut Simulation, at| sim.crash_for(at, 10_000)] {
        restart(&mut sim, 0);
        sim.run_until("the node is back", Simulation::is_healthy);
        assert_eq!(sim.machines[0].start_of(sim.log()), Some(Offset::ZERO));
    }
    sim.drain_and_verify();
}

/// KAFKA-20732, KAFKA-17062, KAFKA-16890, KAFKA-15479 and KAFKA-15352.
#[test]
fn retention_counts_each_byte_once_after_failed_uploads_and_a_leader_change() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[("retention.bytes", "30000")]));
    sim.break_store(StoreFault::Flaky, None, 2 * SECOND_US);
    sim.run_for(SECOND_US);
    sim.crash_for(sim.leader().unwrap(), SECOND_US);
    sim.run_for(2 * SECOND_US);
    sim.stop_clients();
    sim.assert_caught_up();
    let leader = &sim.machines[sim.leader().unwrap()];
    assert!(leader.start_of(sim.log()) > Some(Offset::ZERO));
    assert!(sim.dump_both_tiers(leader, sim.log()).len() >= 30_000);
    sim.drain_and_verify();
}

/// KAFKA-19995, and the plugin's issue 820.
#[test]
fn a_hung_store_delays_no_write_or_election_and_is_reported_as_lag() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[]));
    sim.break_store(StoreFault::Hang, None, FOREVER_US);
    let leader = sim.leader().unwrap();
    sim.crash_for(leader, SECOND_US);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != leader));
    sim.await_progress();
    sim.run_until("the leader reports the failure and the lag", |sim| {
        let node = sim.machines[sim.leader().unwrap()].node().unwrap();
        node.problems().any(|it| matches!(it, NodeProblem::RemoteStorageFailing(_)))
            && node.remote_storage().partitions.iter().any(|it| it.lag_segments > 1)
    });
    sim.drain_and_verify();
}

/// KAFKA-17801 and Redpanda's issue 7819. The last reader takes the aborted transactions from the new leader's
/// remote segments.
#[test]
fn a_replica_with_an_empty_disk_skips_the_remote_records_and_can_lead() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[]).with_transactions(PlannedTransactions::of(0)));
    let log = sim.log();
    let leader = sim.leader().unwrap();
    let emptied = (leader + 1) % MACHINES;
    sim.crash_for(emptied, 10_000);
    sim.empty_disk(emptied);
    sim.run_until("the replica has a log", |sim| sim.machines[emptied].end_of(log) > Some(Offset::ZERO));
    let machine = &sim.machines[emptied];
    assert_eq!((machine.start_of(log), machine.local_start_of(log)), (Some(Offset::ZERO), machine.end_of(log)));
    sim.reassign(log, &[machine.node_id()]);
    sim.run_until("it leads", |sim| sim.leader() == Some(emptied));
    sim.drain_and_verify();
}

#[test]
fn a_replica_with_an_empty_disk_backs_off_while_the_store_fails() {
    let mut plan = plan(MACHINES, &[]);
    plan.tiering.as_mut().unwrap().max_backoff_ms = 6_000;
    let mut sim = Simulation::tiered(plan);
    sim.stop_clients();
    sim.assert_caught_up();
    let emptied = (sim.leader().unwrap() + 1) % MACHINES;
    sim.break_store(StoreFault::Outage, Some(emptied), FOREVER_US);
    sim.crash_for(emptied, 10_000);
    sim.empty_disk(emptied);
    sim.run_for(20 * SECOND_US);
    let before = sim.tiering.bucket.store().requests;
    sim.run_for(12 * SECOND_US);
    // Two partitions and the check of the store each wait for the longest backoff. The search for an earlier
    // backup is repeated every 10 s.
    let requests = sim.tiering.bucket.store().requests - before;
    assert!((4..=8).contains(&requests), "{requests} requests");
    sim.heal_store();
    sim.run_until("the replica has a log", |sim| sim.machines[emptied].end_of(sim.log()) > Some(Offset::ZERO));
}

#[test]
fn an_empty_replica_that_is_elected_continues_after_the_remote_records() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[("unclean.leader.election.enable", "true")]));
    let log = sim.log();
    let leader = sim.leader().unwrap();
    let emptied = (leader + 1) % MACHINES;
    sim.stop_clients();
    sim.reassign(log, &[leader, emptied].map(|at| sim.machines[at].node_id()));
    sim.run_until("there are two replicas", |sim| sim.isr_size() == 2);
    sim.run_until("all records are only remote", |sim| sim.local_start() == sim.machines[leader].end_of(log));
    let end = sim.machines[leader].end_of(log);
    let records = sim.dump_both_tiers(&sim.machines[leader], log);
    // Without the store, the replica stays empty.
    sim.break_store(StoreFault::Hang, Some(emptied), 20 * SECOND_US);
    sim.crash_for(emptied, 10_000);
    sim.empty_disk(emptied);
    sim.run_until("it has a log", |sim| sim.machines[emptied].end_of(log) == Some(Offset::ZERO));
    sim.crash_for(leader, FOREVER_US);
    sim.run_until("it leads", |sim| sim.leader() == Some(emptied));
    sim.run_for(20 * SECOND_US);
    sim.run_until("the log has its old end", |sim| sim.machines[emptied].end_of(log) == end);
    assert_eq!(sim.dump_both_tiers(&sim.machines[emptied], log), records);
}

/// KAFKA-15241.
#[test]
fn after_an_unclean_election_uploads_resume_where_the_histories_diverge() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[("unclean.leader.election.enable", "true")]));
    sim.stop_clients();
    let log = sim.log();
    let leader = sim.leader().unwrap();
    let behind = (leader + 1) % MACHINES;
    let replicas: Vec<NodeId> = [leader, behind].map(|at| sim.machines[at].node_id()).into();
    sim.reassign(log, &replicas);
    sim.run_until("two replicas remain", |sim| sim.isr_size() == 2);
    sim.assert_caught_up();
    let fork = sim.machines[leader].end_of(log).unwrap();
    sim.crash(behind);
    sim.produce(Timestamp::new(sim.wall()));
    sim.await_local_deletion();
    sim.crash(leader);
    sim.boot_in(behind, 1);
    sim.run_until("the outdated replica leads", |sim| {
        sim.leader() == Some(behind) && sim.machines[behind].is_serving()
    });
    sim.tiering.committed.retain(|(other, offset), _| *other != log || *offset < fork);
    sim.run_for(SECOND_US);
    sim.produce(Timestamp::new(sim.wall()));
    sim.run_until("the new records are only remote", |sim| sim.local_start() > Some(fork));
    let suffix = format!("/0/{:020}-", fork.get());
    assert_eq!(sim.count_objects(&suffix), 6, "each history has a segment with three objects");
}

/// KAFKA-15047 and KAFKA-20609.
#[test]
fn a_quiet_partition_with_future_timestamps_leaves_the_disk_and_then_causes_no_requests() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.stop_clients();
    sim.produce(Timestamp::new(sim.wall() + 1_000_000));
    sim.run_until("no record is local", |sim| sim.local_start() == sim.machines[0].end_of(sim.log()));
    sim.assert_caught_up();
    let requests = sim.tiering.bucket.store().requests;
    sim.run_for(5 * SECOND_US);
    assert_eq!(sim.tiering.bucket.store().requests, requests);
}

/// Redpanda's issue 26052.
#[test]
fn uploads_and_backups_continue_after_records_are_deleted_inside_a_batch() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.break_store(StoreFault::Outage, None, SECOND_US);
    let start = Offset::new(sim.produce(Timestamp::new(sim.wall())).get() + 5);
    sim.delete_records(start);
    sim.assert_caught_up();
    assert_eq!(sim.count_objects(&format!("topic-0-{}/0/", sim.log().topic_id)), 3);
    assert_eq!(sim.local_start(), sim.machines[0].end_of(sim.log()));
}

/// Redpanda's issues 10315 and 6844.
#[test]
fn a_topic_deletion_survives_a_restart_while_the_store_rejects_deletions() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    sim.break_store(StoreFault::NoDeletions, None, 2 * SECOND_US);
    sim.delete_topic();
    sim.crash_for(0, SECOND_US);
    sim.run_until("the node is back", Simulation::is_healthy);
    sim.assert_caught_up();
    assert_eq!(sim.count_objects(&sim.log().topic_id.to_string()), 0);
}

#[test]
fn a_topic_that_is_deleted_before_its_segments_are_loaded_does_not_hold_back_the_backup() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.crash_for(0, 10_000);
    sim.run_until("the node is back", Simulation::is_healthy);
    sim.delete_topic();
    sim.run_for(3 * SECOND_US);
    sim.assert_caught_up();
}

#[test]
fn a_leader_that_has_missed_a_deletion_does_not_add_those_records_to_the_backup() {
    let mut sim = Simulation::tiered(with_backups(plan(MACHINES, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    let leader = sim.leader().unwrap();
    let start = sim.local_start().unwrap();
    sim.isolate(leader, FOREVER_US);
    sim.delete_records(start);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != leader));
    sim.run_for(4 * SECOND_US);
    assert_eq!(sim.plan_restore(sim.log()).unwrap().offsets.start, start);
}

#[test]
fn a_log_without_local_records_keeps_its_producers_if_a_checkpoint_fails() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.stop_clients();
    sim.assert_caught_up();
    sim.machines[0].break_disk(sim.now, Operation::Write, "topic-0-");
    sim.stop(0);
    // `producers-differ` compares the producers when the log is opened.
    sim.run_until("the node is back", Simulation::is_healthy);
}

#[test]
fn retention_on_a_full_disk_deletes_only_what_it_can_record() {
    for has_reserve in [true, false] {
        let mut sim = Simulation::under_plan(0, Plan { fills_up: has_reserve, ..plan(1, &[("retention.ms", "3000")]) });
        let starts = |sim: &Simulation| sim.machines[0].start_of(sim.log()).zip(sim.local_start()).unwrap();
        sim.break_store(StoreFault::Outage, None, 8 * SECOND_US);
        sim.run_for(2 * SECOND_US);
        if has_reserve {
            sim.machines[0].fill_disk(sim.now, 0);
            sim.run_until("a segment expires", |sim| starts(sim).0 > Offset::ZERO);
        } else {
            sim.machines[0].exhaust_disk();
            sim.run_for(3 * SECOND_US);
        }
        let (before, _) = starts(&sim);
        sim.crash_for(0, 10_000);
        sim.machines[0].free_disk(sim.now);
        sim.run_until("the node is back", Simulation::is_healthy);
        let (start, local_start) = starts(&sim);
        assert!(before <= start && start == local_start, "{before}, {start}, {local_start}");
    }
}

/// Redpanda's issue 8959.
#[test]
fn an_idle_partition_completes_an_upload_that_a_crash_has_interrupted() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    let segment = format!("/0/{:020}-", sim.produce(Timestamp::new(sim.wall())).get());
    sim.run_until("the first object is written", |sim| sim.count_objects(&segment) == 1);
    sim.crash_for(0, 10_000);
    sim.run_until("the node is back", Simulation::is_healthy);
    sim.assert_caught_up();
    assert_eq!(sim.count_objects(&segment), 3);
}

/// KAFKA-15388.
#[test]
fn readers_cross_the_gaps_of_a_topic_that_was_compacted_before_it_was_tiered() {
    let mut plan = plan(1, &[("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0")]);
    plan.topics[0].configs.retain(|(name, _)| *name != "remote.storage.enable");
    let mut sim = Simulation::under_plan(0, plan.clone());
    sim.run_for(4 * SECOND_US);
    sim.alter_topic(&[("cleanup.policy", "delete"), ("remote.storage.enable", "true")]);
    sim.plan = plan;
    sim.run_for(2 * SECOND_US);
    sim.drain();
    let mut anomalies: Vec<_> = sim.run().anomalies.iter().map(|it| it.name).collect();
    anomalies.sort_unstable();
    anomalies.dedup();
    assert_eq!(
        anomalies,
        ["metadata-regress", "wrong-segment"],
        "only the changed config and the segments with gaps are reported"
    );
}

#[test]
fn a_late_retry_does_not_add_a_deleted_segment_again() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.stop_clients();
    sim.delete_records(sim.local_start().unwrap());
    sim.assert_caught_up();
    let (log, ..) = sim.metadata.partitions().find(|(_, topic, _)| *topic == REMOTE_LOG_METADATA_TOPIC).unwrap();
    let requests = sim.tiering.bucket.store().requests;
    let first = sim.tiering.committed.range((log, Offset::ZERO)..).take(4).map(|(_, it)| [&[0; 8], &it[8..]].concat());
    for batch in first.collect::<Vec<_>>() {
        sim.commit_batch(log, batch.into());
    }
    sim.run_for(SECOND_US);
    assert_eq!(sim.tiering.bucket.store().requests, requests);
}

#[test]
fn uploads_continue_after_another_broker_has_deleted_one_before_its_start_was_read_back() {
    let mut sim = Simulation::tiered(plan(MACHINES, &[]));
    let (log, ..) = sim.metadata.partitions().find(|(_, topic, _)| *topic == REMOTE_LOG_METADATA_TOPIC).unwrap();
    let leaders = [sim.leader_of(log.topic_id, 0).unwrap(), sim.leader().unwrap()];
    let started = |sim: &Simulation| {
        let bytes = sim.dump_both_tiers(&sim.machines[leaders[0]], log);
        let value = batches(&bytes).last()?.ok()?.records()?.last()?.ok()?.value.map(Bytes::copy_from_slice)?;
        let RemoteRecord::Added { segment, .. } = RemoteRecord::from_value(value).ok()?? else { return None };
        Some(segment)
    };
    sim.run_until("no upload is starting", |sim| started(sim).is_none());
    sim.run_until("an upload is starting", |sim| started(sim).is_some());
    // Until this follower has left the ISR, nothing is committed. Then all three records are, at once.
    sim.pause_for((0..MACHINES).find(|at| !leaders.contains(at)).unwrap(), 4 * SECOND_US);
    let segment = started(&sim).unwrap();
    let timestamp = Timestamp::new(sim.wall());
    let mut batch = BatchBuilder::default();
    for state in [SegmentState::DeleteStarted, SegmentState::DeleteFinished] {
        let value = segment.to_record(state, NodeId::new(9), timestamp, Offset::ZERO, false);
        batch.push(&NewRecord { timestamp, key: None, value: Some(&value), headers: &[] });
    }
    sim.commit_batch(log, batch.build());
    sim.run_until("the follower is back", Simulation::is_healthy);
    sim.stop_clients();
    sim.assert_caught_up();
    assert!(!sim.tiering.late_objects.iter().any(|key| key.contains(&segment.id.to_string())), "the upload has run");
}

#[test]
fn a_replica_keeps_its_log_start_when_another_broker_is_first_to_see_the_deletion_of_its_topic() {
    for is_topic_deleted in [false, true] {
        let mut sim = Simulation::tiered(plan(1, &[]));
        sim.stop_clients();
        sim.assert_caught_up();

        let (log, ..) = sim.metadata.partitions().find(|(_, topic, _)| *topic == REMOTE_LOG_METADATA_TOPIC).unwrap();
        let bytes = sim.dump_both_tiers(&sim.machines[0], log);
        let first = batches(&bytes).next().unwrap().unwrap();
        let value = first.records().unwrap().next().unwrap().unwrap().value.map(Bytes::copy_from_slice).unwrap();
        let Ok(Some(RemoteRecord::Added { segment, .. })) = RemoteRecord::from_value(value) else { panic!() };

        let timestamp = Timestamp::new(sim.wall());
        let value =
            segment.to_record(SegmentState::DeleteStarted, NodeId::new(9), timestamp, Offset::ZERO, is_topic_deleted);
        let mut batch = BatchBuilder::default();
        batch.push(&NewRecord { timestamp, key: None, value: Some(&value), headers: &[] });
        sim.commit_batch(log, batch.build());
        sim.run_for(SECOND_US);

        let expected = if is_topic_deleted { Offset::ZERO } else { segment.offsets.end };
        assert_eq!(sim.machines[0].start_of(segment.log), Some(expected));
    }
}

/// KAFKA-19858 and KAFKA-19425.
#[test]
fn uploads_wait_for_two_replicas_of_the_metadata_topic_and_then_resume() {
    let mut sim = Simulation::tiered(Plan { voters: 1, ..plan(MACHINES, &[("min.insync.replicas", "1")]) });
    sim.stop_clients();
    sim.assert_caught_up();
    (1..MACHINES).for_each(|at| sim.stop(at));
    sim.run_until("one replica remains", |sim| sim.leader() == Some(0) && sim.isr_size() == 1);
    sim.run_for(SECOND_US);
    let base = sim.produce(Timestamp::new(sim.wall()));
    (1..MACHINES).for_each(|at| sim.isolate(at, 30 * SECOND_US));
    sim.run_for(20 * SECOND_US);
    assert_eq!(sim.local_start(), Some(base));
    assert!(sim.machines[0].node().unwrap().problems().any(|it| matches!(it, NodeProblem::Tiering(_))));
    sim.run_for(10 * SECOND_US);
    sim.assert_caught_up();
    assert!(sim.local_start() > Some(base));
}

#[test]
fn objects_that_arrive_after_the_deletion_of_their_segment_are_deleted_too() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.stop_clients();
    sim.assert_caught_up();
    sim.break_store(StoreFault::Outage, None, FOREVER_US);
    sim.produce(Timestamp::new(sim.wall()));
    sim.run_until("an upload has failed", |sim| sim.tiering.abandoned().is_some());
    sim.heal_store();
    let key = format!("{}.log", sim.tiering.abandoned().unwrap());
    sim.assert_caught_up();
    sim.tiering.bucket.store().objects.insert(key.clone(), Bytes::new());
    sim.run_until("the late object is deleted", |sim| sim.count_objects(&key) == 0);
}

#[test]
fn a_restore_shows_no_time_after_records_that_a_former_leader_has_not_copied() {
    for leave in [Simulation::stop, Simulation::crash] {
        let mut sim = Simulation::tiered(with_backups(plan(MACHINES, &[])));
        sim.stop_clients();
        sim.assert_caught_up();
        let leader = sim.leader().unwrap();
        sim.break_store(StoreFault::Outage, Some(leader), FOREVER_US);
        sim.produce(Timestamp::new(sim.wall()));
        sim.run_for(2 * SECOND_US);
        leave(&mut sim, leader);
        for _ in 0..1000 {
            sim.run_for(10_000);
            assert_eq!(sim.check_coverage(), None);
        }
    }
}

#[test]
fn a_deposed_leader_does_not_confirm_the_records_of_its_successor() {
    let mut sim = Simulation::tiered(with_backups(plan(MACHINES, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    let deposed = sim.leader().unwrap();
    sim.isolate(deposed, FOREVER_US);
    sim.run_until("another replica leads", |sim| sim.leader().is_some_and(|at| at != deposed));
    sim.break_store(StoreFault::Outage, sim.leader(), FOREVER_US);
    sim.run_for(SECOND_US);
    sim.produce(Timestamp::new(sim.wall()));
    let committed_at = sim.wall();
    sim.run_for(5 * SECOND_US);
    let summary = sim.latest_point().unwrap().summary();
    assert!(summary.complete.unwrap().wall.get() < committed_at && committed_at < summary.latest.wall.get());
}

#[test]
fn outdated_objects_do_not_pass_for_those_that_the_catalog_lists() {
    for dir in ["/logs/", "/metadata/"] {
        let mut plan = with_backups(plan(1, &[]));
        plan.topics[0].configs.clear();
        let mut sim = Simulation::under_plan(0, plan);
        sim.stop_clients();
        sim.assert_caught_up();
        let old = sim.tiering.bucket.store().objects.clone();
        let first = sim.produce(Timestamp::new(sim.wall()));
        sim.alter_topic(&[("max.message.bytes", "2000000")]);
        sim.run_for(2 * SECOND_US);
        sim.tiering.bucket.store().objects.retain(|key, _| !key.contains(dir));
        sim.tiering.bucket.store().objects.extend(old.into_iter().filter(|(key, _)| key.contains(dir)));
        let lost = Vec::from_iter(sim.plan_restore(sim.log()).unwrap().losses.iter().map(|loss| loss.offsets.start));
        assert_eq!(lost, if dir == "/logs/" { vec![first] } else { vec![] });
        assert!(sim.check_restores().unwrap().detail.contains(dir));
    }
}

#[test]
fn a_deleted_topic_stays_restorable_until_it_is_purged() {
    let mut plan = with_backups(plan(1, &[]));
    plan.tiering.as_mut().unwrap().backup_retention_ms = 86_400_000;
    let mut sim = Simulation::tiered(plan);
    sim.stop_clients();
    sim.await_absence(Simulation::find_remote_work);
    assert_eq!(sim.check_coverage(), None);
    sim.delete_topic();
    sim.run_for(3 * SECOND_US);
    assert_eq!(sim.check_restores(), None);
    assert!(sim.count_objects("topic-0") > 0 && sim.find_deleted_batch().is_some());

    sim.tiering.requests.request_purge();
    sim.await_absence(Simulation::find_remote_work);
    assert_eq!((sim.count_objects("topic-0"), sim.find_deleted_batch()), (0, None));
    sim.tiering.requests.configs.clear();
    assert_eq!(sim.check_restores().unwrap().name, "lost-restore-point", "only the request excuses the loss");
}

/// A member whose disk hangs applies the committed records from memory, before it has truncated its own.
#[test]
fn records_that_a_deposed_controller_has_yet_to_truncate_do_not_stop_the_backup() {
    let mut sim = Simulation::tiered(Plan { keeps_events: true, ..with_backups(plan(MACHINES, &[])) });
    let deposed = sim.metadata.controller().unwrap();
    let hang = DiskStall { calls: Calls::Flushes, log_dir: None, period_us: None, until: sim.now + 15 * SECOND_US };
    sim.machines[deposed].stall_disk(sim.now, hang);
    sim.isolate(deposed, 4 * SECOND_US);

    // The records of the first request reach beyond all that the successor appends. The second one keeps its retry out.
    sim.create_contested_topic(deposed, 500);
    sim.run_until("another controller is active", |sim| sim.metadata.controller() != Some(deposed));
    sim.create_contested_topic(sim.metadata.controller().unwrap(), 1);

    sim.run_for(hang.until - sim.now - SECOND_US);
    let applied = sim.machines[deposed].node().unwrap().image().end_offset;
    assert!(applied >= sim.metadata.end() && sim.machines[deposed].end_of(LogId::METADATA) > Some(applied));

    sim.run_until("the cluster is healthy", Simulation::is_healthy);
    assert_eq!(sim.events.iter().find(|event| event.contains("changes that this cluster has lost")), None);
    sim.drain_and_verify();
}

#[test]
fn damaged_indexes_of_the_last_segment_are_a_loss_instead_of_a_failure() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    let last = sim.produce(Timestamp::new(sim.wall()));
    sim.run_for(2 * SECOND_US);
    let is_last = |key: &String| key.contains(&format!("/0/{:020}-", last.get())) && key.ends_with(".indexes");
    for (_, indexes) in sim.tiering.bucket.store().objects.iter_mut().filter(|(key, _)| is_last(key)) {
        *indexes = indexes.iter().map(|byte| !byte).collect();
    }
    let plan = sim.plan_restore(sim.log()).unwrap();
    assert_eq!((plan.offsets.end, plan.losses[0].offsets.start), (last, last));
}

/// KIP-950.
#[test]
fn turning_tiering_off_deletes_the_remote_records() {
    let mut sim = Simulation::tiered(plan(1, &[]));
    sim.stop_clients();
    sim.alter_topic(&[("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")]);
    sim.run_until("the bucket is empty", |sim| sim.count_objects("topic-0") == 0);
    assert_eq!(sim.machines[0].start_of(sim.log()), sim.local_start());
}

#[test]
fn each_check_detects_a_bucket_that_was_tampered_with() {
    let mut sim = Simulation::tiered(with_backups(plan(1, &[])));
    sim.stop_clients();
    sim.assert_caught_up();
    let log = sim.log();
    let bucket = sim.tiering.bucket.clone();
    let is_segment = |key: &&String| key.starts_with("topic-0") && key.ends_with(".log");
    let key = bucket.store().objects.keys().find(is_segment).unwrap().clone();
    let other = Bytes::from_static(b"other");
    let content = bucket.store().objects.remove(&key);
    let found = [
        sim.find_remote_gap(),
        sim.check_write(&key, None, Some(&other)),
        sim.check_write(&key, content.as_ref(), Some(&other)),
        sim.check_write(&key, content.as_ref(), None),
        sim.check_restores(),
    ];
    assert_eq!(
        found.map(|it| it.unwrap().name),
        ["remote-gap", "wrong-segment", "unsafe-write", "unsafe-write", "wrong-restore"]
    );

    bucket.store().objects.insert(key, content.unwrap());
    assert_eq!(sim.check_caches(0).unwrap().name, "cache-overflow");
    sim.break_store(StoreFault::Outage, None, FOREVER_US);
    let base = sim.produce(Timestamp::new(sim.wall()));
    assert_eq!(sim.find_remote_work().unwrap().name, "tiering-behind");
    let committed_at = sim.tiering.commit_times.insert((log, base), 0).unwrap();
    assert_eq!(sim.check_coverage().unwrap().name, "wrong-restore");
    sim.tiering.commit_times.insert((log, base), committed_at);

    // Make the first batch look as if it had been written in another leader epoch.
    let first = sim.tiering.committed.get_mut(&(log, Offset::ZERO)).unwrap();
    *first = [&first[..12], &99_i32.to_be_bytes(), &first[16..]].concat().into();
    sim.crash_for(0, 10_000);
    sim.run_for(SECOND_US);
    assert_eq!(sim.anomalies.iter().map(|it| it.name).collect::<Vec<_>>(), ["epochs-differ"]);
}
