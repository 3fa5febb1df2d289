//! Share groups and streams groups.

use alloc::format;
use alloc::vec::Vec;

use ottla_access::acl::ResourceType;
use ottla_client_core::GroupType;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ApiKey;

use super::broker::Harness;
use crate::{DeliveredRecord, Delivery, Verdict, redact};

/// Creates a share group that has finished partition 1. Partition 0 has this start offset and lag.
fn share_group(start_offset: i64, lag: i64, delivery: Option<Delivery>) -> Harness {
    let mut harness = Harness::new(&[start_offset, 100]);
    harness.broker.group_type = GroupType::Share;
    harness.broker.share_lags = [Ok(lag), Ok(0)];
    harness.broker.delivery = delivery;
    harness
}

fn after(harness: &mut Harness, intervals: usize) -> (Option<u64>, Verdict) {
    let lag = harness.after(intervals).partitions.remove(0);
    (lag.records, lag.verdict)
}

#[test]
fn backlog_excludes_finished_and_deleted_records() {
    assert_eq!(after(&mut share_group(40, 7, None), 1), (Some(7), Verdict::CatchingUp));
    // Apache Kafka stores the start offset from before the last acknowledgement.
    assert_eq!(after(&mut share_group(40, 0, None), 1), (Some(0), Verdict::CaughtUp));
    for (lag, expected) in [(60, (Some(50), Verdict::RecordsDeleted)), (50, (Some(50), Verdict::CatchingUp))] {
        let mut harness = share_group(40, lag, None);
        harness.broker.logs[0] = Ok([50, 100, 100]);
        assert_eq!(after(&mut harness, 1), expected);
    }
}

#[test]
fn unknown_backlog_is_never_zero() {
    assert_eq!(after(&mut share_group(-1, -1, None), 9), (None, Verdict::NoStartOffset));
    assert_eq!(after(&mut share_group(40, -1, None), 1), (None, Verdict::CatchingUp));
    let mut harness = share_group(40, 7, Some(Delivery::default()));
    harness.broker.share_lags[0] = Err(ErrorCode::NotLeaderOrFollower);
    assert_eq!(after(&mut harness, 1), (None, Verdict::Unknown));
}

#[test]
fn a_new_partition_without_share_state_is_not_left_out() {
    let mut harness = share_group(100, 0, None);
    harness.broker.committed.truncate(1);
    let lag = harness.after(1);
    let verdicts = Vec::from_iter(lag.partitions.iter().map(|it| it.verdict));
    assert_eq!((lag.records(), &verdicts[..]), (None, &[Verdict::CaughtUp, Verdict::NoStartOffset][..]));
}

#[test]
fn backlog_and_age_follow_the_start_offset_of_the_leader() {
    for (stored, lag, expected) in [(-1, -1, 10), (40, 7, 7)] {
        let mut harness = share_group(stored, lag, Some(Delivery { start_offset: Some(90), ..Delivery::default() }));
        let measurement = harness.measure();
        let lag = harness.run(harness.collector.time_lag(measurement)).groups.remove(0).partitions.remove(0);
        assert_eq!((lag.committed, lag.records, lag.age_ms), (Some(Offset::new(90)), Some(expected), Some(910)));
    }
}

#[test]
fn records_in_flight_are_unknown_unless_the_leader_reports_them() {
    let in_flight = |harness: &mut Harness| harness.after(1).total_deliveries(|it| Some(it.in_flight_records));
    assert_eq!(in_flight(&mut share_group(40, 7, None)), None);
    let mut harness = share_group(40, 7, Some(Delivery { in_flight_records: 3, ..Delivery::default() }));
    assert_eq!(in_flight(&mut harness), Some(3));
    harness.broker.logs[1] = Err(ErrorCode::NotLeaderOrFollower);
    assert_eq!(in_flight(&mut harness), None);
}

#[test]
fn each_cause_of_a_backlog_has_its_verdict() {
    let held = Delivery { in_flight_records: 1, ..Delivery::default() };
    let delivered = |delivery_count, delivery_count_limit| Delivery {
        most_delivered: Some(DeliveredRecord { offset: 40, delivery_count, delivery_count_limit }),
        ..held.clone()
    };
    let failing = Delivery { dead_letter_error: Some("no such topic".into()), ..delivered(5, 5) };
    // The verdict at once, and after 30 s without progress.
    let cases = [
        (None, Verdict::CatchingUp, Verdict::Stalled),
        (Some(Delivery { is_window_full: true, ..Delivery::default() }), Verdict::CatchingUp, Verdict::NotFetching),
        (Some(delivered(2, 5)), Verdict::CatchingUp, Verdict::SlowRecord),
        (Some(Delivery { is_window_full: true, ..held.clone() }), Verdict::CatchingUp, Verdict::WindowFull),
        (Some(delivered(3, 5)), Verdict::RecordFailing, Verdict::RecordFailing),
        (Some(delivered(2, 2)), Verdict::RecordFailing, Verdict::RecordFailing),
        (Some(failing), Verdict::DeadLettersFailing, Verdict::DeadLettersFailing),
    ];
    for (delivery, at_once, later) in cases {
        let mut harness = share_group(40, 7, delivery.clone());
        assert_eq!(after(&mut harness, 1).1, at_once, "{delivery:?}");
        // Changes of the membership do not point to a failing record, as they do in a consumer group.
        for member_id in ["b", "c"] {
            harness.broker.member_id = member_id;
            harness.after(1);
        }
        assert_eq!(after(&mut harness, 1).1, later, "{delivery:?}");
    }
}

#[test]
fn a_coordinator_that_waits_for_share_offsets_still_gets_other_requests() {
    let mut harness = share_group(40, 7, None);
    harness.broker.group_ids = (0..250).map(|id| format!("{id}")).collect();
    harness.broker.failing = Some(ApiKey::DescribeShareGroupOffsets);
    let measurement = harness.measure().select(|_| true);
    assert!(measurement.errors.len() == 250 && !measurement.is_complete() && !measurement.covers("0"));
    assert_eq!([ApiKey::ShareGroupDescribe, ApiKey::DescribeShareGroupOffsets].map(|api| harness.count(api)), [3, 1]);
}

#[test]
fn redaction_hides_the_topics_of_a_share_group() {
    let mut groups = share_group(40, 7, Some(Delivery::default())).measure().groups;
    redact(&mut groups, |resource_type, _| resource_type != ResourceType::Topic);
    assert!(groups.len() == 1 && !format!("{groups:?}").contains("orders"), "{groups:?}");
}

#[test]
fn a_streams_member_owns_the_input_partitions_of_its_active_tasks() {
    let mut harness = Harness::new(&[40, 90]);
    harness.broker.group_type = GroupType::Streams;
    let lag = harness.after(1);
    let partitions = Vec::from_iter(lag.partitions.iter().map(|it| (it.records, it.verdict)));
    assert_eq!(partitions, [(Some(60), Verdict::NoOwner), (Some(10), Verdict::CatchingUp)]);
    let tasks = lag.group.members[0].tasks.as_ref().unwrap();
    assert_eq!([tasks.active.concat(), tasks.standby.concat()], ["7_1", "7_0"]);
}
