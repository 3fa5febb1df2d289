//! Scripted scenarios with held retention (ADR 0048).

use ottla_config::topic::hold::HOLD_GROUPS;
use ottla_extension::problem::{HoldProblem, NodeProblem};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::OffsetCommitRequest;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};

use super::scenarios::{MACHINES, SECOND_US};
use super::{Plan, Simulation};
use crate::simulation::PlannedShareGroup;

/// Long enough for several segments to expire, and for retention to check them.
const EXPIRY_US: u64 = 4 * SECOND_US;
const DAY_MS: i64 = 86_400_000;

fn plan(groups: &str) -> Plan {
    with_hold(Simulation::loaded_plan(0, MACHINES, MACHINES), groups)
}

fn with_hold(mut plan: Plan, groups: &str) -> Plan {
    let configs = [("retention.ms", "300"), ("segment.ms", "200"), (HOLD_GROUPS, groups)];
    plan.topics[0].configs.extend(configs.map(|(name, value)| (name, value.to_owned())));
    Plan { transactions: None, has_acls: false, ..plan }
}

impl Simulation {
    /// Commits in the partition under test, for a group that has no members and no client of the history.
    fn commit_for(&mut self, group: &str, offset: Offset) {
        let partitions = vec![OffsetCommitRequestPartition { committed_offset: offset.get(), ..Default::default() }];
        let topics = vec![OffsetCommitRequestTopic { name: "topic-0".into(), partitions, ..Default::default() }];
        let request = OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() };

        // Only the coordinator accepts it.
        for machine in 0..self.machines.len() {
            self.send_to(machine, 8, request.clone().into());
        }
    }

    fn set_all_clocks(&mut self, error_ms: i64) {
        for machine in &mut self.machines {
            machine.set_clock_error(self.now, error_ms);
        }
    }

    fn starts(&self) -> Vec<Offset> {
        self.machines.iter().filter_map(|machine| machine.start_of(self.log())).collect()
    }

    fn end(&self) -> Offset {
        self.machines[self.leader().unwrap()].end_of(self.log()).unwrap()
    }

    /// Waits until every replica has deleted records, and asserts that they then stay at or below `position`.
    fn assert_deletes_up_to(&mut self, position: Offset) {
        self.run_until("the read records expire", |sim| sim.starts().iter().all(|start| *start > Offset::ZERO));
        self.run_for(EXPIRY_US);
        assert!(self.starts().iter().all(|start| *start <= position), "{:?} and {position}", self.starts());
    }

    fn hold_report(&self, machine: usize) -> Option<HoldProblem> {
        // Each log directory has a report of its own.
        let problems = self.machines[machine].node()?.problems();
        let holds = problems.filter_map(|it| if let NodeProblem::RetentionHold(hold) = it { Some(hold) } else { None });
        holds.max_by_key(|hold| hold.is_leader)
    }
}

#[test]
fn records_stay_for_a_group_without_offsets_and_then_from_its_commit_on_whoever_leads_and_coordinates() {
    for plan in [plan("away"), with_hold(super::tiering::plan(MACHINES, &[]), "away")] {
        let mut sim = Simulation::under_plan(0, plan);
        sim.run_for(EXPIRY_US);
        assert_eq!(sim.starts(), [Offset::ZERO; MACHINES]);

        let position = sim.end();
        sim.commit_for("away", position);
        sim.assert_deletes_up_to(position);

        for machine in 0..MACHINES {
            sim.crash_for(machine, SECOND_US);
            sim.run_for(SECOND_US);
            sim.run_until("all replicas are in sync", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
        }
        sim.assert_deletes_up_to(position);
    }
}

#[test]
fn a_hold_for_all_follows_the_slowest_group_even_if_it_goes_back() {
    let mut sim = Simulation::under_plan(0, plan("*"));
    sim.run_until("read records expire", |sim| sim.starts().iter().all(|start| *start > Offset::ZERO));

    let position = sim.end();
    sim.commit_for("away", Offset::new(position.get() + 1_000_000));
    sim.run_for(SECOND_US / 10);
    sim.commit_for("away", position);
    sim.assert_deletes_up_to(position);

    sim.run_until("the other group has passed it", |sim| {
        let report = sim.hold_report(sim.leader().unwrap()).unwrap();
        assert!(report.held_bytes > 0 && !report.is_suspended);
        report.group.as_deref() == Some("away")
    });
}

#[test]
fn default_retention_waits_for_a_stopped_group_for_thirty_days() {
    let mut plan = Plan { transactions: None, has_acls: false, ..Simulation::loaded_plan(0, MACHINES, MACHINES) };
    plan.topics[0].configs.push(("segment.ms", "200".to_owned()));
    let mut sim = Simulation::under_plan(0, plan);
    sim.run_for(SECOND_US);

    let position = sim.end();
    sim.commit_for("away", position);
    sim.run_for(SECOND_US);

    sim.set_all_clocks(8 * DAY_MS);
    sim.assert_deletes_up_to(position);

    sim.set_all_clocks(31 * DAY_MS);
    sim.run_until("the unread records expire", |sim| sim.starts().iter().all(|start| *start > position));
}

/// Returns a cluster under load whose records expire only by a wrong clock.
fn under_short_retention(configs: &[(&'static str, &str)]) -> Simulation {
    let mut plan = Simulation::loaded_plan(0, MACHINES, MACHINES);
    let configs = [("retention.ms", "600000"), ("segment.ms", "200")].iter().chain(configs);
    plan.topics[0].configs.extend(configs.map(|(name, value)| (*name, (*value).to_owned())));
    Simulation::under_plan(0, plan)
}

#[test]
fn one_clock_that_is_ahead_deletes_nothing_and_is_named_whatever_its_node_does() {
    let mut sim = under_short_retention(&[]);

    let named = |sim: &Simulation| {
        let is_wrong = |problem| matches!(problem, NodeProblem::WrongClock { .. });
        Vec::from_iter(
            (0..MACHINES).filter(|at| sim.machines[*at].node().is_some_and(|it| it.problems().any(is_wrong))),
        )
    };

    for machine in 0..MACHINES {
        sim.machines[machine].set_clock_error(sim.now, 1_800_000);
        sim.run_for(EXPIRY_US);
        assert_eq!(named(&sim), [machine]);

        sim.crash_for(machine, SECOND_US);
        sim.run_for(SECOND_US);
        sim.run_until("all replicas are in sync", |sim| sim.is_healthy() && sim.isr_size() == MACHINES);
        sim.elect_preferred_leaders();
        sim.run_for(EXPIRY_US);
        assert_eq!(sim.starts(), [Offset::ZERO; MACHINES]);

        sim.correct_clocks();
        sim.run_until("no clock is reported", |sim| named(sim).is_empty());
    }
}

#[test]
fn one_clock_that_is_ahead_deletes_nothing_once_the_other_nodes_have_stopped() {
    let mut sim = under_short_retention(&[]);
    sim.run_until("a controller is active", |sim| sim.metadata.controller().is_some());
    let survivor = sim.metadata.controller().unwrap();
    sim.machines[survivor].set_clock_error(sim.now, 1_800_000);

    for machine in (0..MACHINES).filter(|at| *at != survivor) {
        sim.run_for(EXPIRY_US);
        sim.crash(machine);
    }
    sim.run_for(3 * EXPIRY_US);
    assert_eq!(sim.machines[survivor].start_of(sim.log()), Some(Offset::ZERO));
}

#[test]
fn a_leader_whose_clock_is_behind_does_not_backdate_its_records() {
    let mut sim = under_short_retention(&[("message.timestamp.type", "LogAppendTime")]);
    let leader = sim.leader().unwrap();
    sim.machines[leader].set_clock_error(sim.now, -1_800_000);

    let from = sim.wall();
    sim.run_for(EXPIRY_US);
    assert!(sim.machines[leader].last_segment_timestamp(sim.log()) > Some(from));
    assert_eq!(sim.starts(), [Offset::ZERO; MACHINES]);
}

#[test]
fn records_expire_once_a_share_group_is_done_with_them() {
    let mut sim = Simulation::under_plan(0, Plan { share_group: Some(PlannedShareGroup::of(0)), ..plan("queue") });
    sim.run_until("read records expire", |sim| sim.starts().iter().all(|start| *start > Offset::ZERO));
    sim.finish_and_verify();
}

#[test]
fn a_follower_with_a_nearly_full_disk_applies_ordinary_retention_by_itself() {
    let mut sim = Simulation::under_plan(0, plan("away"));
    sim.run_for(EXPIRY_US);
    let leader = sim.leader().unwrap();
    let follower = (leader + 1) % MACHINES;

    sim.machines[follower].fill_disk(sim.now, 20_000);
    sim.run_until("the hold is suspended", |sim| sim.hold_report(follower).is_some_and(|hold| hold.is_suspended));
    sim.run_until("the follower deletes", |sim| sim.machines[follower].start_of(sim.log()) > Some(Offset::ZERO));
    assert_eq!(sim.machines[leader].start_of(sim.log()), Some(Offset::ZERO));

    sim.machines[follower].free_disk(sim.now);
    sim.run_until("the hold resumes", |sim| sim.hold_report(follower).is_some_and(|hold| !hold.is_suspended));
}
