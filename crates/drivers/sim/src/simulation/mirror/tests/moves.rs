//! Moves a group between the clusters, also when that is a mistake.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_admin::{Commit, all};
use ottla_client_core::{CoordinatorType, Target, TopicPartition, requests};
use ottla_engine::metadata::{OFFSETS_TOPIC, TRANSACTION_TOPIC};
use ottla_mirror::{Error, GroupMove, Side};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use ottla_protocol::messages::{
    AddOffsetsToTxnRequest, InitProducerIdRequest, InitProducerIdResponse, TxnOffsetCommitRequest,
};

use super::super::super::transport::Route;
use super::super::reader::READER;
use super::super::workload::OUTPUT;
use super::super::world::{DESTINATION, SOURCE, World};
use super::super::{NAME, SECOND_US};
use super::Running;

impl Running {
    fn readable(hides_topic_ids: bool) -> Self {
        Self::with(|mirroring| {
            mirroring.settings.is_readable = true;
            !mirroring.facts.has_short_tombstones && mirroring.testbed.hides_topic_ids == hides_topic_ids
        })
    }

    /// Returns a move whose group has read a while in the destination, and has then stopped.
    fn moved(hides_topic_ids: bool) -> Self {
        let mut running = Self::readable(hides_topic_ids);
        assert!(running.mirroring.move_reader().unwrap());
        running.wait(12);
        running.mirroring.stop_reader().unwrap();
        running
    }

    fn execute<T: 'static>(&mut self, command: impl AsyncFnOnce(&World) -> T + 'static) -> T {
        self.mirroring.testbed.execute(100 * SECOND_US, command).unwrap().unwrap()
    }

    fn plan(&mut self, to: Side) -> Result<GroupMove, Error> {
        self.execute(async move |world| ottla_mirror::plan_move(world, NAME, READER, to).await)
    }

    fn committed(&self) -> Offset {
        self.mirroring.reader.progress.borrow().committed
    }

    fn commit(&mut self, cluster: usize, offset: Offset) {
        let commits = BTreeMap::from([(TopicPartition::new(OUTPUT, 0), Commit::from(offset))]);
        let groups = BTreeMap::from([(READER.to_owned(), commits)]);
        let results = self.execute(async move |world| world.admin(cluster).commit_offsets(&groups).await);
        all(results.into_values().flatten().collect()).unwrap();
    }

    fn is_on_both_sides(&mut self) -> bool {
        self.wait(20);
        self.mirroring.status().unwrap().unwrap().homes.iter().any(|group| group.is_on_both_sides)
    }
}

#[track_caller]
fn assert_blocked<T>(result: Result<T, Error>, reason: &str) {
    let error = result.err().expect("it is blocked").to_string();
    assert!(error.contains(reason), "{error}");
}

#[test]
fn a_group_moves_back_and_forth_and_is_told_if_its_copy_fails() {
    let mut running = Running::readable(false);

    for home in [Side::Destination, Side::Source, Side::Destination] {
        let before = running.mirroring.reader.progress.borrow().committed;
        assert!(running.mirroring.move_reader().unwrap());
        running.wait(12);

        let status = running.mirroring.status().unwrap().unwrap();
        let group = status.homes.iter().find(|group| group.id == READER).unwrap();
        assert_eq!((group.home, group.is_on_both_sides), (home, false));
        assert!(running.mirroring.reader.progress.borrow().committed > before);
    }

    running.mirroring.stop_reader().unwrap();
    running.mirroring.start_reader();
    let status = running.interrupt(|mirroring| mirroring.recreate_topic(OUTPUT).unwrap());
    assert!(running.mirroring.reader.progress.borrow().is_turned_away, "{status:?}");
}

#[test]
fn no_offset_moves_between_two_topics_of_one_name_while_the_mirror_is_down() {
    for hides_topic_ids in [false, true] {
        let mut running = Running::moved(hides_topic_ids);
        running.mirroring.kill_processes();
        running.mirroring.recreate_topic(OUTPUT).unwrap();
        running.wait(120);

        let back = running.plan(Side::Source).unwrap();
        assert!(back.offsets.is_empty() && back.warnings[0].contains("has failed"), "{back:?}");

        running.commit(SOURCE, Offset::new(2));
        assert_blocked(running.plan(Side::Destination), "no longer matches");
    }
}

#[test]
fn a_replay_is_no_problem_but_later_commits_in_the_source_block_the_promotion() {
    let mut running = Running::moved(false);
    running.commit(DESTINATION, Offset::ZERO);
    assert!(!running.is_on_both_sides());

    running.commit(SOURCE, running.committed());
    assert!(running.is_on_both_sides());

    running.stop_applications();
    running.wait(9);
    let standstill = async |world: &World| ottla_mirror::await_standstill(world, NAME, Duration::ZERO, false).await;
    assert_blocked(running.execute(standstill), "the source has later offsets");

    let back = running.plan(Side::Source).unwrap();
    assert!(back.warnings[0].contains("repeats records"), "{back:?}");

    let plan = running.plan(Side::Destination).unwrap();
    running.execute(async move |world| ottla_mirror::apply_move(world, &plan).await).unwrap();
    running.execute(standstill).unwrap();
}

#[test]
fn a_group_returns_after_the_promotion_unless_it_has_read_new_records() {
    let mut running = Running::moved(false);
    running.stop_applications();
    running.mirroring.testbed.bucket = None;
    running.mirroring.switch_over().unwrap();

    // The group may have been stopped during a later commit.
    running.commit(DESTINATION, running.committed());
    let plan = running.plan(Side::Source).unwrap();
    assert_eq!(Vec::from_iter(plan.offsets.values().map(|commit| commit.offset)), [running.committed()]);
    running.execute(async move |world| ottla_mirror::apply_move(world, &plan).await).unwrap();

    // The command is repeated after the group has continued in the source.
    running.commit(DESTINATION, Offset::ZERO);
    let repeated = running.plan(Side::Source).unwrap();
    assert!(repeated.offsets.is_empty() && repeated.warnings[0].contains("keeps its later"), "{repeated:?}");

    running.commit(DESTINATION, Offset::new(1_000_000));
    assert_blocked(running.plan(Side::Source), "that the source lacks");
}

#[test]
fn a_group_does_not_leave_while_a_transaction_has_its_offsets() {
    let mut running = Running::moved(false);
    let has_begun = (0..10).any(|_| {
        running.wait(1);
        running.execute(begin_transactional_commit).is_some()
    });
    assert!(has_begun);

    assert_blocked(running.plan(Side::Source), "an open transaction");
}

/// Returns `None` if a coordinator is not ready.
async fn begin_transactional_commit(world: &World) -> Option<()> {
    let id = || "transaction".to_owned();
    let lookup = requests::find_coordinator(CoordinatorType::Transaction, vec![id()], 3);
    world.request(DESTINATION, Route::Client(Target::Any), 3, lookup).await?;

    let coordinator = Route::Leader(TRANSACTION_TOPIC, 0);
    let init =
        InitProducerIdRequest { transactional_id: Some(id()), transaction_timeout_ms: 600_000, ..Default::default() };
    let InitProducerIdResponse { producer_id, producer_epoch, .. } =
        world.request(DESTINATION, coordinator, 4, init).await.filter(|response| response.error_code == 0)?;

    let add = AddOffsetsToTxnRequest {
        transactional_id: id(),
        producer_id,
        producer_epoch,
        group_id: READER.into(),
        ..Default::default()
    };
    world.request(DESTINATION, coordinator, 3, add).await?;

    let partitions = vec![TxnOffsetCommitRequestPartition::default()];
    let commit = TxnOffsetCommitRequest {
        transactional_id: id(),
        producer_id,
        producer_epoch,
        group_id: READER.into(),
        topics: vec![TxnOffsetCommitRequestTopic { name: OUTPUT.into(), partitions, ..Default::default() }],
        ..Default::default()
    };
    let response = world.request(DESTINATION, Route::Leader(OFFSETS_TOPIC, 0), 3, commit).await?;
    (response.topics[0].partitions[0].error_code == 0).then_some(())
}
