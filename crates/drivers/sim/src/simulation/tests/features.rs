//! Shows that the features of random seeds have an effect.

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ApiKey;
use ottla_storage_api::memory::StateKind;

use super::{Plan, Simulation};
use crate::history::OpKind;
use crate::{Feature, Features};

fn cluster_with(features: &[Feature]) -> Simulation {
    let mut plan = Plan { work_us: 600_000_000, ..Plan::new(0, &Features::only(Some(3), features)) };
    plan.topics.truncate(1);
    plan.topics[0].partitions = 3;
    Simulation::new(0, plan)
}

impl Simulation {
    /// Like `run_until`, with enough time for a random choice to be made.
    pub(super) fn eventually(&mut self, description: &str, condition: impl Fn(&Self) -> bool) {
        while !condition(self) {
            self.run_for(100_000);
            assert!(self.now < 60_000_000, "timed out waiting until {description}");
        }
    }

    fn await_result(&mut self, api: ApiKey, code: ErrorCode) {
        self.eventually(&format!("{api:?} returns {code:?}"), |sim| sim.administration.results.contains(&(api, code)));
    }

    pub(super) fn assert_clean(mut self) {
        self.drain();
        assert_eq!(self.run().anomalies, []);
    }
}

#[test]
fn dedicated_controllers_join_and_leave_the_quorum() {
    let mut sim = cluster_with(&[Feature::DedicatedControllers, Feature::VoterChanges]);
    sim.await_result(ApiKey::AddRaftVoter, ErrorCode::None);
    sim.await_result(ApiKey::RemoveRaftVoter, ErrorCode::None);
    sim.eventually("the leader is removed", |sim| sim.metadata.controller() != Some(0));
    assert_eq!((sim.machines.len(), sim.machines[0].node().unwrap().image().brokers.len()), (6, 3));
    sim.assert_clean();
}

#[test]
fn a_partition_with_three_replicas_moves_among_five_brokers() {
    let mut sim = cluster_with(&[Feature::Reassignments]);
    sim.eventually("a replica is deleted", |sim| sim.machines.iter().any(|it| !it.deleted_replicas.is_empty()));
    sim.assert_clean();
}

#[test]
fn consumers_fetch_from_followers_in_their_rack() {
    let mut sim = cluster_with(&[Feature::Racks]);
    sim.eventually("a follower returns records", |sim| {
        let mut polls = sim.history.polls().filter(|(.., response)| !response.records.is_empty());
        polls.any(|(op, tp, ..)| op.server.map(|it| it.machine) != sim.leader_of(sim.topics[0].id, tp.partition))
    });
    sim.assert_clean();
}

#[test]
fn placements_and_redirects_that_ignore_racks_are_detected() {
    let mut plan = Plan { racks: 2, ..cluster_with(&[Feature::FiveBrokers]).plan };
    plan.topics[0].partitions = 10;
    let mut sim = Simulation::new(0, plan);
    // The machines keep their own copies of the plan.
    sim.plan.racks = 3;
    for text in ["was placed", "was redirected"] {
        sim.eventually(text, |sim| sim.anomalies.iter().any(|it| it.name == "wrong-rack" && it.detail.contains(text)));
    }
}

#[test]
fn an_added_partition_is_written_consumed_and_assigned_as_a_task() {
    let mut sim = cluster_with(&[Feature::AddedPartitions, Feature::StreamsGroup]);
    sim.eventually("the consumer group commits", |sim| {
        let mut kinds = sim.history.operations.iter().map(|op| &op.kind);
        kinds.any(|kind| matches!(kind, OpKind::Commit { tp, offset: 1.., .. } if tp.partition == 3))
    });
    sim.eventually("a streams member gives up the task", |sim| {
        let mut kinds = sim.history.operations.iter().map(|op| &op.kind);
        kinds.any(|kind| matches!(kind, OpKind::Own { group, tp, .. } if &**group == "streams" && tp.partition == 3))
    });
    sim.assert_clean();
}

#[test]
fn a_config_change_reaches_the_storage() {
    let mut sim = cluster_with(&[Feature::ConfigChanges]);
    sim.run_for(1_000_000);
    let before = sim.machines[2].index_interval_of(sim.log()).unwrap();
    sim.eventually("the config changes", |sim| sim.machines[2].index_interval_of(sim.log()) != Some(before));
    sim.assert_clean();
}

#[test]
fn deletions_of_groups_and_offsets_succeed_and_are_rejected() {
    let mut sim = cluster_with(&[Feature::DeletedGroups]);
    sim.await_result(ApiKey::OffsetCommit, ErrorCode::None);
    sim.await_result(ApiKey::DeleteGroups, ErrorCode::None);
    sim.await_result(ApiKey::DeleteGroups, ErrorCode::NonEmptyGroup);
    sim.await_result(ApiKey::OffsetDelete, ErrorCode::None);
    sim.await_result(ApiKey::OffsetDelete, ErrorCode::GroupSubscribedToTopic);
    sim.assert_clean();
}

#[test]
fn clocks_differ_and_step_back() {
    let mut sim = cluster_with(&[Feature::WrongClocks]);
    sim.eventually("the clocks differ", |sim| sim.machines[0].clock_error_ms != sim.machines[1].clock_error_ms);
    sim.eventually("a clock steps back", |sim| sim.machines.iter().any(|it| it.clock_error_ms < -1_000));
    sim.assert_clean();
}

#[test]
fn a_flood_of_groups_is_rejected_and_one_of_transactional_ids_is_reclaimed() {
    let mut sim = cluster_with(&[Feature::FullMemory, Feature::Transactions]);
    let rejections = |sim: &Simulation, kind| -> u64 {
        let reports = sim.machines.iter().filter_map(|machine| machine.node()).flat_map(|node| node.budgets());
        reports.filter(|report| report.usage.kind == kind).map(|report| report.rejections).sum()
    };

    sim.eventually("groups are rejected", |sim| rejections(sim, StateKind::Offsets) > 10);
    sim.eventually("the ids alone would not fit", |sim| sim.probes.sent > 3000);
    sim.assert_clean();
}
