//! The lag and the verdicts that follow from successive measurements.

use alloc::vec::Vec;

use ottla_extension::activity::Fetching;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::messages::ApiKey;

use super::broker::Harness;
use crate::{GroupLag, Trend, Verdict};

fn online(start: i64, end: i64) -> Result<[i64; 3], ErrorCode> {
    Ok([start, end, end])
}

fn verdict(lag: &GroupLag) -> Option<Verdict> {
    lag.slowest().map(|lag| lag.verdict)
}

fn summary(lag: &GroupLag) -> (Option<u64>, Option<u64>, Option<Verdict>) {
    (lag.records(), lag.age_ms(), verdict(lag))
}

#[test]
fn lag_is_summed_without_deleted_records() {
    let mut harness = Harness::new(&[40, 10]);
    harness.broker.logs[1] = online(30, 100);
    let lag = harness.after(1);
    assert_eq!(summary(&lag), (Some(130), None, Some(Verdict::RecordsDeleted)));
    assert_eq!(lag.partitions[1].next_offset, Some(Offset::new(30)));
    assert_eq!(summary(&Harness::new(&[100, 100]).after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn unknown_lag_is_never_zero() {
    let cases = [
        (&[100, 100][..], Err(ErrorCode::NotLeaderOrFollower), Verdict::Unknown),
        (&[100, 100], Err(ErrorCode::KafkaStorageError), Verdict::PartitionOffline),
        (&[100, 101], online(0, 100), Verdict::OffsetBeyondEnd),
        (&[100], online(0, 100), Verdict::CatchingUp),
    ];
    for (committed, status, verdict) in cases {
        let mut harness = Harness::new(committed);
        harness.broker.logs[1] = status;
        let lag = harness.after(1);
        assert_eq!((lag.partitions[0].records, lag.partitions[1].records), (Some(0), None));
        assert_eq!(summary(&lag), (None, None, Some(verdict)));
    }
}

#[test]
fn an_empty_partition_without_a_commit_has_no_lag() {
    let mut harness = Harness::new(&[100]);
    harness.broker.logs[1] = online(5, 5);
    assert_eq!(summary(&harness.after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn a_group_stays_unknown_until_its_coordinator_responds() {
    let mut harness = Harness::new(&[100, 100]);
    harness.after(1);
    harness.broker.failing = Some(ApiKey::ListGroups);
    let lag = harness.after(2);
    assert_eq!((lag.state(), summary(&lag)), ("Unknown", (None, None, Some(Verdict::Unknown))));
    assert!(!harness.measure().is_complete() && !harness.measure().covers("other"));
    harness.broker.failing = None;
    harness.broker.group_ids = Vec::new();
    assert_eq!(harness.measure().groups, []);
}

#[test]
fn stalled_commits_are_diagnosed_from_fetch_activity() {
    let mut harness = Harness::new(&[40, 100]);
    assert_eq!(verdict(&harness.after(3)), Some(Verdict::CatchingUp));
    let lag = harness.after(1);
    assert_eq!((verdict(&lag), lag.partitions[0].trend), (Some(Verdict::Stalled), Some(Trend::Stuck)));
    harness.broker.fetching = Fetching::No;
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::NotFetching));
    harness.broker.fetching = Fetching::Yes;
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::NotCommitting));
    for (member_id, expected) in [("b", Verdict::NotCommitting), ("c", Verdict::StuckAtOffset)] {
        harness.broker.member_id = member_id;
        assert_eq!(verdict(&harness.after(1)), Some(expected));
    }
    harness.broker.committed[0] = 41;
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::CatchingUp));
}

#[test]
fn members_that_commit_rarely_are_stalled_only_when_a_commit_is_overdue() {
    let mut harness = Harness::new(&[40, 100]);
    assert_eq!(verdict(&harness.after(6)), Some(Verdict::Stalled));
    for _ in 0..3 {
        harness.broker.committed[0] += 1;
        assert_eq!(verdict(&harness.after(6)), Some(Verdict::CatchingUp));
    }
    assert_eq!(verdict(&harness.after(4)), Some(Verdict::Stalled));

    // A restart that ends a stall says nothing about the new member.
    harness.broker.member_id = "b";
    harness.broker.committed[0] += 1;
    assert_eq!(verdict(&harness.after(4)), Some(Verdict::Stalled));
}

#[test]
fn first_record_after_an_idle_period_is_not_a_stall() {
    let mut harness = Harness::new(&[100, 100]);
    harness.after(10);
    harness.broker.logs[0] = online(0, 101);
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::CatchingUp));
}

#[test]
fn trailing_markers_are_not_lag() {
    let mut harness = Harness::new(&[99, 97]);
    harness.broker.markers = 97..100;
    assert_eq!(summary(&harness.after(10)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
    harness.broker.logs[0] = online(0, 101);
    let lag = harness.after(1);
    assert_eq!(summary(&lag), (Some(2), None, Some(Verdict::CatchingUp)));
    assert_eq!(lag.partitions[0].next_offset, Some(Offset::new(100)));
}

#[test]
fn an_open_transaction_blocks_a_group_that_has_not_committed_past_a_marker() {
    let mut harness = Harness::new(&[89, 100]);
    harness.broker.logs[0] = Ok([0, 90, 100]);
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::CatchingUp));
    harness.broker.markers = 88..90;
    harness.broker.committed[0] = 88;
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::OpenTransaction));
}

#[test]
fn a_group_is_slower_than_producers_only_if_its_commits_fall_behind() {
    // 100 records arrive per second. The group commits every 7 s, so each measurement finds a different lag.
    for (consumed_per_second, expected) in [(100, Verdict::CatchingUp), (40, Verdict::SlowerThanProducers)] {
        let mut harness = Harness::new(&[]);
        for second in (0..300).step_by(10) {
            harness.broker.committed = [second / 7 * 7 * consumed_per_second, 100].into();
            harness.broker.logs[0] = online(0, 1 + second * 100);
            let lag = harness.after(1).partitions.remove(0);
            assert_eq!(lag.is_provisional, second < 20);
            assert!(second < 30 || lag.verdict == expected, "after {second} s: {lag:?}");
        }
    }
}

#[test]
fn a_recreated_topic_starts_a_new_history() {
    let mut harness = Harness::new(&[40, 100]);
    assert_eq!(verdict(&harness.after(4)), Some(Verdict::Stalled));
    harness.broker.topic_id = TopicId::from_u128(8);
    assert_eq!(verdict(&harness.after(1)), Some(Verdict::CatchingUp));
}

#[test]
fn a_group_without_members_has_unknown_lag_where_it_never_committed() {
    let mut harness = Harness::new(&[100]);
    // This broker describes every group as empty.
    harness.broker.is_old = true;
    assert_eq!(summary(&harness.after(1)), (None, None, Some(Verdict::NoMembers)));

    harness.broker.logs[1] = online(0, 0);
    assert_eq!(summary(&harness.after(1)), (Some(0), Some(0), Some(Verdict::CaughtUp)));
}

#[test]
fn only_commits_without_members_show_a_consumer_that_assigns_itself_partitions() {
    let mut harness = Harness::new(&[10, 100]);
    let commit = |harness: &mut Harness| {
        harness.broker.committed[0] += 10;
        verdict(&harness.after(1)).unwrap()
    };
    for _ in 0..3 {
        commit(&mut harness);
    }

    harness.broker.is_old = true;
    let verdicts = [(); 3].map(|()| commit(&mut harness));
    assert_eq!(verdicts, [Verdict::NoMembers, Verdict::NoMembers, Verdict::CatchingUp]);
    assert_eq!(verdict(&harness.after(3)), Some(Verdict::NoMembers));
}
