//! Tests of the tracker with synthetic measurements.

use alloc::sync::Arc;
use alloc::vec;
use core::ops::Range;

use ottla_protocol::ids::{Offset, PartitionId, TopicId};
use ottla_protocol::log::LogId;

use super::*;

const INTERVAL_MS: i64 = 10_000;

/// A cluster with one group that consumes a topic with two partitions.
struct FakeCluster {
    /// `None` if the coordinator does not respond.
    group: Option<GroupDescription>,
    is_deleted: bool,
    logs: [PartitionStatus; 2],
    /// The offsets that hold markers or aborted records. They are the same in both partitions.
    skipped: Range<i64>,
    fetching: Fetching,
}

impl Cluster for FakeCluster {
    fn is_deleted(&self, _: &str) -> bool {
        self.is_deleted
    }

    fn status(&self, log: LogId) -> PartitionStatus {
        self.logs[usize::try_from(log.partition.get()).unwrap()]
    }

    fn next_record_offset(&self, _: LogId, offset: Offset) -> Offset {
        if self.skipped.contains(&offset.get()) { Offset::new(self.skipped.end) } else { offset }
    }

    fn fetching(&self, _: LogId, _: &Member) -> Fetching {
        self.fetching
    }
}

struct Harness {
    cluster: FakeCluster,
    tracker: Tracker,
    now_ms: i64,
}

impl Harness {
    /// Creates a cluster in which both partitions end at offset 100. `committed` holds the group's committed offsets,
    /// in partition order, and the only member is `a`.
    fn new(committed: &[i64]) -> Self {
        let group = Some(group("a", committed));
        let cluster = FakeCluster {
            group,
            is_deleted: false,
            logs: [online(0, 100); 2],
            skipped: 0..0,
            fetching: Fetching::Unknown,
        };
        Self { cluster, tracker: Tracker::default(), now_ms: 0 }
    }

    /// Measures once per interval, and returns the last result.
    fn after(&mut self, intervals: usize) -> GroupLag {
        (0..intervals).filter_map(|_| self.measure()).last().unwrap()
    }

    fn measure(&mut self) -> Option<GroupLag> {
        self.now_ms += INTERVAL_MS;
        self.tracker.update(self.cluster.group.iter().cloned().collect(), &self.cluster, self.now_ms).pop()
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
    let mut harness = Harness::new(&[40, 10]);
    harness.cluster.logs[1] = online(30, 100);
    let lag = harness.after(1);
    assert_eq!(summary(&lag), (Some(130), None, Some(Verdict::RecordsDeleted)));
    assert_eq!(lag.partitions[1].next_record(), Some((partition(1).log, Offset::new(30))));
    assert_eq!(summary(&Harness::new(&[100, 100]).after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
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
        let mut harness = Harness::new(committed);
        harness.cluster.logs[1] = status;
        let lag = harness.after(1);
        assert_eq!((lag.partitions[0].records, lag.partitions[1].records), (Some(0), None));
        assert_eq!(summary(&lag), (None, None, Some(verdict)));
    }
}

#[test]
fn an_empty_partition_without_a_commit_has_no_lag() {
    let mut harness = Harness::new(&[100]);
    harness.cluster.logs[1] = online(5, 5);
    assert_eq!(summary(&harness.after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn a_group_stays_unknown_until_its_coordinator_responds() {
    let mut harness = Harness::new(&[100, 100]);
    harness.after(1);
    harness.cluster.group = None;
    let lag = harness.after(2);
    assert_eq!((lag.state(), summary(&lag)), ("Unknown", (None, None, Some(Verdict::Unknown))));
    harness.cluster.is_deleted = true;
    assert_eq!(harness.measure(), None);
}

#[test]
fn stalled_commits_are_diagnosed_from_fetch_activity() {
    let mut harness = Harness::new(&[40, 100]);
    assert_eq!(harness.after(3).verdict(), Some(Verdict::CatchingUp));
    let lag = harness.after(1);
    assert_eq!((lag.verdict(), lag.partitions[0].trend), (Some(Verdict::Stalled), Some(Trend::Stuck)));
    harness.cluster.fetching = Fetching::No;
    assert_eq!(harness.after(1).verdict(), Some(Verdict::NotFetching));
    harness.cluster.fetching = Fetching::Yes;
    assert_eq!(harness.after(1).verdict(), Some(Verdict::NotCommitting));
    for (member_id, verdict) in [("b", Verdict::NotCommitting), ("c", Verdict::StuckAtOffset)] {
        harness.cluster.group = Some(group(member_id, &[40, 100]));
        assert_eq!(harness.after(1).verdict(), Some(verdict));
    }
    harness.cluster.group = Some(group("c", &[41, 100]));
    assert_eq!(harness.after(1).verdict(), Some(Verdict::CatchingUp));
}

#[test]
fn first_record_after_an_idle_period_is_not_a_stall() {
    let mut harness = Harness::new(&[100, 100]);
    harness.after(10);
    harness.cluster.logs[0] = online(0, 101);
    assert_eq!(harness.after(1).verdict(), Some(Verdict::CatchingUp));
}

#[test]
fn trailing_markers_are_not_lag() {
    let mut harness = Harness::new(&[99, 97]);
    harness.cluster.skipped = 97..100;
    assert_eq!(summary(&harness.after(10)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
    harness.cluster.logs[0] = online(0, 101);
    let lag = harness.after(1);
    assert_eq!(summary(&lag), (Some(2), None, Some(Verdict::CatchingUp)));
    assert_eq!(lag.partitions[0].next_record(), Some((partition(0).log, Offset::new(100))));
}

#[test]
fn an_open_transaction_blocks_a_group_that_has_not_committed_past_a_marker() {
    let mut harness = Harness::new(&[89, 100]);
    let [log_start_offset, last_stable_offset, high_watermark] = [0, 90, 100].map(Offset::new);
    harness.cluster.logs[0] =
        PartitionStatus::Online(LogBounds { log_start_offset, last_stable_offset, high_watermark });
    assert_eq!(harness.after(1).verdict(), Some(Verdict::CatchingUp));
    harness.cluster.skipped = 89..90;
    assert_eq!(harness.after(1).verdict(), Some(Verdict::OpenTransaction));
}

#[test]
fn a_group_is_slower_than_producers_only_if_its_commits_fall_behind() {
    // 100 records arrive per second. The group commits every 7 s, so each measurement finds a different lag.
    for (consumed_per_second, expected) in [(100, Verdict::CatchingUp), (40, Verdict::SlowerThanProducers)] {
        let mut harness = Harness::new(&[]);
        for second in (0..300).step_by(10) {
            harness.cluster.group = Some(group("a", &[second / 7 * 7 * consumed_per_second, 100]));
            harness.cluster.logs[0] = online(0, 1 + second * 100);
            let lag = harness.after(1).partitions.remove(0);
            assert_eq!(lag.is_provisional, second < 20);
            assert!(second < 30 || lag.verdict == expected, "after {second} s: {lag:?}");
        }
    }
}
