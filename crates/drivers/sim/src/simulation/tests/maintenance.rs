//! The operator's maintenance and removal of brokers.

use super::super::broker_tasks::Drill;
use super::super::machine::{Calls, DiskStall};
use super::super::sick_node::Sickness;
use super::{Plan, Simulation};
use crate::{Feature, Features, InjectedBug};

const HUNG_DISK: Sickness = Sickness::Disk(DiskStall { calls: Calls::All, log_dir: None, period_us: None, until: 0 });
/// The last of three brokers goes into maintenance, while no partition gets writes.
const DRILL: Drill = Drill {
    maintained: 2,
    sick: None,
    replication_factor: 3,
    min_insync_replicas: 2,
    busy_partitions: 0,
    delay_us: 4_000_000,
};

/// Runs a drill on three brokers. Returns whether the broker was stopped, and the anomalies.
fn run(drill: Drill, bug: InjectedBug) -> (bool, Vec<&'static str>) {
    run_seed(0, &[Feature::Maintenance], drill, bug)
}

fn run_seed(seed: u64, features: &[Feature], drill: Drill, bug: InjectedBug) -> (bool, Vec<&'static str>) {
    let mut plan = Plan { bug, work_us: 0, ..Plan::new(seed, &Features::only(Some(3), features)) };
    for topic in &mut plan.topics {
        topic.configs.clear();
    }
    let mut sim = Simulation::new(seed, plan);
    sim.run_until("the clients have finished", |sim| sim.is_draining && sim.is_done());

    let was_stopped = sim.run_drill(drill);
    (was_stopped, sim.anomalies.iter().map(|anomaly| anomaly.name).collect())
}

#[test]
fn a_broker_may_stop_if_the_others_are_healthy() {
    assert_eq!(run(DRILL, InjectedBug::None), (true, vec![]));
    assert_eq!(run(Drill { sick: Some((2, HUNG_DISK)), ..DRILL }, InjectedBug::None), (true, vec![]));
}

#[test]
fn a_broker_may_not_stop_while_a_replica_of_a_quiet_partition_hangs() {
    for delay_us in [0, 4_000_000] {
        assert_eq!(run(Drill { sick: Some((1, HUNG_DISK)), delay_us, ..DRILL }, InjectedBug::None), (false, vec![]));
    }
}

#[test]
fn a_broker_does_not_count_for_having_applied_a_record_that_it_cannot_write() {
    // A broker applies a record at once if it is already committed when it arrives, which depends on the timing.
    let features = [Feature::Maintenance, Feature::BatchedSteps];
    let drill = Drill { sick: Some((1, HUNG_DISK)), delay_us: 0, ..DRILL };
    for seed in 0..2 {
        assert_eq!(run_seed(seed, &features, drill, InjectedBug::None), (false, vec![]), "seed {seed}");
    }
}

#[test]
fn a_broker_may_not_stop_until_the_followers_have_reached_its_successors() {
    // The sick broker fetches and sends heartbeats, and has no write that would show the fault.
    for sick in [0, 1] {
        let drill = Drill { sick: Some((sick, Sickness::UnreachableListener)), delay_us: 0, ..DRILL };
        assert_eq!(run(drill, InjectedBug::None), (false, vec![]), "machine {sick}");
    }
}

#[test]
fn a_stop_that_ignores_the_minimum_isr_is_detected() {
    let drill = Drill { sick: Some((1, Sickness::Paused)), ..DRILL };
    assert_eq!(run(drill, InjectedBug::StopIgnoresMinIsr), (true, vec!["unsafe-stop"]));
}

#[test]
fn the_operator_stops_and_removes_brokers_under_load() {
    let features = Features::only(Some(3), &[Feature::Maintenance, Feature::Removals, Feature::MixedReplication]);
    let mut missing = vec!["stop for maintenance", "the broker is removed"];
    let has_done_both = (0..10).any(|seed| {
        let report = Simulation::new(seed, Plan { keeps_events: true, ..Plan::new(seed, &features) }).run();
        assert_eq!(report.anomalies, [], "seed {seed}");
        missing.retain(|step| report.events.iter().all(|event| !event.contains(step)));
        missing.is_empty()
    });
    assert!(has_done_both, "no seed had {missing:?}");
}
