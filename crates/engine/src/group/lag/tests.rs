//! The tracker, with measurements that the test makes up.

use alloc::sync::Arc;
use alloc::vec;

use ottla_protocol::ids::{Offset, PartitionId, TopicId};
use ottla_protocol::log::LogId;

use super::*;
use crate::time::Mono;

const INTERVAL_MS: i64 = 10_000;

/// One group on the two partitions of one topic.
struct World {
    /// `None`: the coordinator does not respond.
    group: Option<GroupDescription>,
    is_deleted: bool,
    logs: [PartitionStatus; 2],
    fetching: Fetching,
}

impl Cluster for World {
    fn is_deleted(&self, _: &str) -> bool {
        self.is_deleted
    }

    fn status(&self, log: LogId) -> PartitionStatus {
        self.logs[usize::try_from(log.partition.get()).unwrap()]
    }

    fn fetching(&self, _: LogId, _: &Member) -> Fetching {
        self.fetching
    }
}

struct Run {
    world: World,
    tracker: Tracker,
    now: Mono,
}

impl Run {
    /// Both partitions end at offset 100, and member `a` has committed these offsets.
    fn new(committed: &[i64]) -> Self {
        let group = Some(group("a", committed));
        let world = World { group, is_deleted: false, logs: [online(0, 100); 2], fetching: Fetching::Unknown };
        Self { world, tracker: Tracker::new(INTERVAL_MS), now: Mono::default() }
    }

    /// The group after so many more intervals.
    fn after(&mut self, intervals: usize) -> GroupLag {
        (0..intervals).filter_map(|_| self.measure()).last().unwrap()
    }

    fn measure(&mut self) -> Option<GroupLag> {
        self.now = self.now.plus_ms(INTERVAL_MS);
        self.tracker.update(self.world.group.iter().cloned().collect(), &self.world, self.now).pop()
    }
}

fn partition(index: i32) -> TopicPartition {
    let log = LogId { topic_id: TopicId::from_u128(7), partition: PartitionId::new(index) };
    TopicPartition { topic: "orders".into(), log }
}

fn group(member_id: &str, committed: &[i64]) -> GroupDescription {
    let member = Member { id: member_id.into(), assigned: vec![partition(0), partition(1)], ..Member::default() };
    GroupDescription {
        id: "billing".into(),
        state: "Stable".into(),
        members: vec![Arc::new(member)],
        committed: (0..).map(partition).zip(committed.iter().copied().map(Offset::new)).collect(),
        ..GroupDescription::default()
    }
}

fn online(start: i64, end: i64) -> PartitionStatus {
    let (log_start_offset, end) = (Offset::new(start), Offset::new(end));
    PartitionStatus::Online(LogBounds { log_start_offset, last_stable_offset: end, high_watermark: end })
}

fn summary(lag: &GroupLag) -> (Option<u64>, Option<i64>, Option<Verdict>) {
    (PartitionLag::total(&lag.partitions), lag.age_ms(), lag.verdict())
}

#[test]
fn lag_is_summed_without_deleted_records() {
    let mut run = Run::new(&[40, 10]);
    run.world.logs[1] = online(30, 100);
    let lag = run.after(1);
    assert_eq!(summary(&lag), (Some(130), None, Some(Verdict::RecordsDeleted)));
    assert_eq!(lag.partitions[1].next_record(), Some((partition(1).log, Offset::new(30))));
    assert_eq!(summary(&Run::new(&[100, 100]).after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn unknown_lag_is_never_zero() {
    let cases = [
        (&[100, 100][..], PartitionStatus::Unknown, Verdict::Unknown),
        (&[100, 100], PartitionStatus::Offline, Verdict::PartitionOffline),
        (&[100, 101], online(0, 100), Verdict::OffsetBeyondEnd),
        (&[100], online(0, 100), Verdict::CatchingUp),
    ];
    for (committed, status, verdict) in cases {
        let mut run = Run::new(committed);
        run.world.logs[1] = status;
        let lag = run.after(1);
        assert_eq!((lag.partitions[0].records, lag.partitions[1].records), (Some(0), None));
        assert_eq!(summary(&lag), (None, None, Some(verdict)));
    }
}

#[test]
fn an_empty_partition_needs_no_commit() {
    let mut run = Run::new(&[100]);
    run.world.logs[1] = online(5, 5);
    assert_eq!(summary(&run.after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn a_group_stays_unknown_until_its_coordinator_responds() {
    let mut run = Run::new(&[100, 100]);
    run.after(1);
    run.world.group = None;
    let lag = run.after(2);
    assert_eq!((lag.state(), summary(&lag)), ("Unknown", (None, None, Some(Verdict::Unknown))));
    run.world.is_deleted = true;
    assert_eq!(run.measure(), None);
}

#[test]
fn stalled_commits_are_explained_as_far_as_fetches_are_visible() {
    let mut run = Run::new(&[40, 100]);
    assert_eq!(run.after(3).verdict(), Some(Verdict::CatchingUp));
    let lag = run.after(1);
    assert_eq!((lag.verdict(), lag.partitions[0].trend), (Some(Verdict::Stalled), Some(Trend::Stuck)));
    run.world.fetching = Fetching::No;
    assert_eq!(run.after(1).verdict(), Some(Verdict::NotFetching));
    run.world.fetching = Fetching::Yes;
    assert_eq!(run.after(1).verdict(), Some(Verdict::NotCommitting));
    for (member_id, verdict) in [("b", Verdict::NotCommitting), ("c", Verdict::StuckAtOffset)] {
        run.world.group = Some(group(member_id, &[40, 100]));
        assert_eq!(run.after(1).verdict(), Some(verdict));
    }
    run.world.group = Some(group("c", &[41, 100]));
    assert_eq!(run.after(1).verdict(), Some(Verdict::CatchingUp));
}

#[test]
fn the_first_record_after_an_idle_period_is_no_stall() {
    let mut run = Run::new(&[100, 100]);
    run.after(10);
    run.world.logs[0] = online(0, 101);
    assert_eq!(run.after(1).verdict(), Some(Verdict::SlowerThanProducers));
}
