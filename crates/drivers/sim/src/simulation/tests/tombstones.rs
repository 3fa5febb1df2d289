//! Replicas that are away for longer than `delete.retention.ms`. The first machine is the only controller.

use ottla_protocol::ids::{LogId, NodeId};
use ottla_storage::CrashKind;

use super::scenarios::SECOND_US;
use super::{Plan, Simulation};
use crate::simulation::InjectedBug;

/// Long enough for the leader to give up on a follower, and to remove the tombstones that it lacks.
const ABSENCE_US: u64 = 6 * SECOND_US;
const POWER_LOSS: CrashKind = CrashKind::Power { reorders_dir_entries: true };

/// Returns a cluster, the log with the tombstones, and the machines of its leader and of its two followers.
fn cluster(bug: InjectedBug) -> (Simulation, LogId, [usize; 3]) {
    let mut plan = Plan { bug, expires_tombstones: true, ..Simulation::loaded_plan(0, 4, 1) };
    plan.topics[0].configs.clear();
    let mut sim = Simulation::under_plan(0, plan);

    let log = sim.tombstones_log().unwrap();
    let nodes = [2, 3, 4].map(NodeId::new);
    sim.reassign(log, &nodes);
    sim.run_until("the reassignment completes", |sim| sim.metadata.partition(log).unwrap().replicas == nodes);
    sim.run_for(2 * SECOND_US);

    let mut machines = [1, 2, 3];
    machines.sort_by_key(|at| sim.leader_of(log.topic_id, 0) != Some(*at));
    (sim, log, machines)
}

impl Simulation {
    fn await_return(&mut self, at: usize, log: LogId) {
        self.boot_in(at, 100_000);
        self.run_for(200_000);
        self.run_until("the replica is in sync", |sim| {
            sim.machines[at].is_serving() && sim.metadata.partition(log).unwrap().isr.contains(&sim.plan.node_id(at))
        });
    }

    fn refetches(&self, at: usize, log: LogId) -> usize {
        self.machines[at].resets.iter().filter(|(reset, _)| *reset == log).count()
    }
}

#[test]
fn only_a_replica_that_has_missed_a_tombstone_fetches_the_log_again() {
    let (mut sim, log, [_, follower, _]) = cluster(InjectedBug::None);
    sim.crash(follower);
    sim.await_return(follower, log);
    assert_eq!(sim.refetches(follower, log), 0);

    sim.crash(follower);
    sim.run_for(ABSENCE_US);
    sim.await_return(follower, log);
    assert_eq!(sim.refetches(follower, log), 1);
    sim.assert_clean();
}

#[test]
fn a_replica_that_keeps_a_deleted_key_is_detected() {
    let (mut sim, log, [_, follower, _]) = cluster(InjectedBug::OmissionsAreNotSent);
    sim.crash(follower);
    sim.run_for(ABSENCE_US);
    sim.await_return(follower, log);

    sim.drain();
    assert_eq!(Vec::from_iter(sim.run().anomalies.iter().map(|anomaly| anomaly.name)), ["divergence"]);
}

#[test]
fn a_leader_that_has_only_copied_the_log_knows_its_omissions_after_a_power_loss() {
    let (mut sim, log, [leader, copier, absent]) = cluster(InjectedBug::None);
    sim.crash(copier);
    sim.crash(absent);
    sim.run_for(ABSENCE_US);

    // Without further writes, the copier never removes a tombstone itself.
    sim.plan.expires_tombstones = false;
    sim.await_return(copier, log);
    sim.crash_as(copier, POWER_LOSS);
    sim.run_for(2 * SECOND_US);
    sim.await_return(copier, log);

    sim.crash(leader);
    sim.run_until("the copier leads", |sim| sim.leader_of(log.topic_id, 0) == Some(copier));
    sim.await_return(absent, log);
    assert_eq!((sim.leader_of(log.topic_id, 0), sim.refetches(absent, log)), (Some(copier), 1));
    sim.await_return(leader, log);
    sim.assert_clean();
}
