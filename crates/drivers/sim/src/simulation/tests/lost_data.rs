//! Scripted scenarios in which a disk is swapped or the metadata log is damaged.

use std::path::PathBuf;

use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::UnregisterBrokerRequest;

use super::super::machine::FileDamage;
use super::scenarios::{MACHINES, SECOND_US};
use super::{Plan, Simulation};

impl Simulation {
    /// Returns a loaded cluster that takes snapshots and verifies its metadata logs often.
    fn with_snapshots(seed: u64, voters: usize) -> Self {
        let mut sim = Self::under_plan(
            seed,
            Plan { damages_metadata: true, keeps_events: true, ..Self::loaded_plan(seed, MACHINES, voters) },
        );
        sim.run_until("the metadata is replicated", Self::is_metadata_replicated);
        sim
    }

    fn last_metadata_file(&self, at: usize, suffix: &str) -> PathBuf {
        let mut files = self.machines[at].metadata_files().into_iter();
        files.rfind(|path| path.to_string_lossy().ends_with(suffix)).unwrap()
    }

    fn has_event(&self, text: &str) -> bool {
        self.events.iter().any(|line| line.contains(text))
    }

    fn metadata_end(&self, at: usize) -> Offset {
        self.machines[at].node().unwrap().image().end_offset
    }

    /// Stops a node, and keeps it down until the test boots it.
    fn shut_down(&mut self, at: usize) {
        self.stop(at);
        self.run_until("the node stops", |sim| !sim.machines[at].is_running());
        self.queue.retain(|event| !matches!(event, super::ScheduledEvent::Boot { .. }));
    }

    /// Commits records that only the other two voters have, and then crashes both of them. Returns the end of those
    /// records.
    fn commit_without(&mut self, lagging: usize) -> Offset {
        self.crash(lagging);
        self.run_until("the crashed node leaves the ISR", |sim| sim.isr_size() == 2);
        let committed = self.metadata.end();
        self.run_for(SECOND_US);
        (1..MACHINES).for_each(|step| self.crash((lagging + step) % MACHINES));
        committed
    }

    /// Starts the lagging voter and the damaged one, which must not elect a leader, and then the intact one.
    fn assert_waits_for_intact_voter(mut self, [lagging, damaged, intact]: [usize; 3], committed: Offset) {
        let controller = self.metadata.controller_epoch();
        self.boot_in(lagging, 1);
        self.boot_in(damaged, 1);
        self.run_for(8 * SECOND_US);
        assert_eq!(self.metadata.controller_epoch(), controller, "a voter that is behind was elected");
        self.boot_in(intact, 1);
        self.run_until("the cluster is healthy", Self::is_healthy);
        assert!(self.metadata_end(lagging) >= committed);
        self.finish_and_verify();
    }
}

#[test]
fn without_elr_a_last_leader_that_returns_with_an_outdated_disk_truncates_no_follower() {
    let plan = Plan { has_elr: false, swaps_disks: true, ..Simulation::loaded_plan(0, 4, 1) };
    let mut sim = Simulation::under_plan(0, plan).with_replicas_apart_from_controller();
    sim.shut_down(1);
    sim.boot_in(1, 1);
    sim.run_until("the replica rejoins the ISR", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
    sim.await_progress();
    [3, 2, 1].into_iter().for_each(|at| sim.shut_down(at));
    assert!(sim.machines[1].restore_old_disk(sim.now));
    for (at, seconds) in [(1, 0), (2, 2), (3, 3)] {
        sim.boot_in(at, seconds * SECOND_US);
    }
    sim.finish_and_verify();
}

#[test]
fn a_static_voter_with_an_empty_disk_does_not_elect_a_voter_that_is_behind() {
    let mut sim = Simulation::under_load(1, MACHINES, MACHINES);
    let committed = sim.commit_without(0);
    sim.empty_disk(1);
    sim.assert_waits_for_intact_voter([0, 1, 2], committed);
}

#[test]
fn a_voter_that_lost_its_segments_does_not_elect_a_voter_that_is_behind() {
    let mut sim = Simulation::under_load(1, MACHINES, MACHINES);
    let committed = sim.commit_without(0);
    let segment = sim.last_metadata_file(1, ".log");
    sim.machines[1].damage_metadata(sim.now, &segment, FileDamage::Missing, 0);
    sim.assert_waits_for_intact_voter([0, 1, 2], committed);
}

#[test]
fn a_running_sole_voter_repairs_every_kind_of_damage_from_memory() {
    let mut sim = Simulation::with_snapshots(0, 1);
    sim.drain();
    sim.run_until("the clients are done", Simulation::is_done);
    for (suffix, damage) in
        [".log", ".checkpoint", "quorum-state"].into_iter().flat_map(|it| FileDamage::ALL.map(|damage| (it, damage)))
    {
        // A restart gives the log some records, and proves that the previous repair was complete.
        sim.crash_for(0, 10_000);
        sim.run_until("the cluster is healthy", |sim| sim.is_healthy() && sim.is_metadata_replicated());
        sim.run_for(2 * SECOND_US);
        let path = sim.last_metadata_file(0, suffix);
        sim.events.clear();
        sim.machines[0].damage_metadata(sim.now, &path, damage, 8 * 30);
        sim.run_until(&format!("{path:?} is repaired after {damage:?}"), |sim| sim.has_event("meta.repaired"));
        assert!(sim.has_event("meta.damaged") && !sim.has_event("fatal"), "{suffix}, {damage:?}");
    }
    assert_eq!(sim.run().anomalies, []);
}

#[test]
fn a_sole_voter_that_lost_records_does_not_start_and_changes_nothing() {
    let mut sim = Simulation::under_plan(0, Plan { keeps_events: true, ..Simulation::loaded_plan(0, MACHINES, 1) });
    sim.crash(0);
    let segment = sim.last_metadata_file(0, ".log");
    sim.machines[0].damage_metadata(sim.now, &segment, FileDamage::FlippedBit, 8 * 1000);
    sim.boot_in(0, 1);
    sim.run_for(2 * SECOND_US);
    assert!(!sim.machines[0].is_serving());
    assert!(sim.has_event("00000000000000000000.log is corrupt at byte"));
    // Flip the bit back.
    sim.machines[0].damage_metadata(sim.now, &segment, FileDamage::FlippedBit, 8 * 1000);
    sim.finish_and_verify();
}

#[test]
fn stopped_voters_that_are_all_damaged_in_different_places_repair_each_other() {
    for first in 0..MACHINES {
        let mut sim = Simulation::under_load(1, MACHINES, MACHINES);
        sim.run_until("the metadata is replicated", Simulation::is_metadata_replicated);
        let log = sim.machines[0].dump(LogId::METADATA.topic_id, 0);
        let sizes = ottla_protocol::records::batches(&log).map(|batch| batch.unwrap().bytes().len() as u64);
        let ends: Vec<u64> = sizes.scan(0, |end, size| Some(std::mem::replace(end, *end + size) + size)).collect();
        for (step, batch) in [0, ends.len() / 2, ends.len() - 1].into_iter().enumerate() {
            let at = (first + step) % MACHINES;
            sim.crash(at);
            let segment = sim.last_metadata_file(at, ".log");
            sim.machines[at].damage_metadata(sim.now, &segment, FileDamage::FlippedBit, 8 * (ends[batch] - 5));
            sim.boot_in(at, SECOND_US);
        }
        sim.run_until("all voters have recovered", |sim| sim.is_healthy() && sim.is_metadata_replicated());
        assert!(sim.machines.iter().all(|it| it.dump(LogId::METADATA.topic_id, 0).starts_with(&log)));
        sim.finish_and_verify();
    }
}

#[test]
fn a_static_voter_cannot_be_unregistered_while_it_is_stopped() {
    let mut sim =
        Simulation::under_plan(1, Plan { keeps_events: true, ..Simulation::loaded_plan(1, MACHINES, MACHINES) });
    sim.drain();
    let controller = sim.metadata.controller().unwrap();
    let retired = (controller + 1) % MACHINES;
    let node = sim.machines[retired].node_id();
    let unregister = |sim: &mut Simulation| {
        sim.send_to(controller, 0, UnregisterBrokerRequest { broker_id: node.get(), ..Default::default() }.into());
        sim.run_for(SECOND_US);
    };
    sim.shut_down(retired);
    sim.run_for(3 * SECOND_US);
    unregister(&mut sim);
    assert!(sim.machines[controller].node().unwrap().image().brokers.contains_key(&node));
    sim.boot_in(retired, 1);
    sim.run_until("the cluster is healthy", Simulation::is_healthy);
    unregister(&mut sim);
    assert!(sim.has_event("voter.unregistered"));
}
