//! The problems of groups that retention overtakes.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_extension::forecast::{Deletion, Forecast, SizeLimit, TimeLimit, WaitsFor};
use ottla_lag::{Advance, Group, GroupLag, LogBounds, PartitionLag, Trend, Verdict};
use ottla_protocol::ids::{Offset, Timestamp};

use crate::Severity::{Degraded, Notice, Warning};
use crate::rules::{Unobserved, needs_observation, of_group, of_retention};
use crate::{Kind, Severity};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// Returns a forecast for a segment that ends at offset 1,100. The time is 0.
fn forecast(by_time: Option<TimeLimit>, by_size: Option<SizeLimit>) -> Forecast {
    Forecast { deletion: Some(Deletion { end_offset: Offset::new(1_100), by_time, by_size }), ..Forecast::default() }
}

fn by_time(left_ms: i64, retention_ms: i64) -> Forecast {
    let earliest = Timestamp::new(left_ms);
    forecast(Some(TimeLimit { earliest, latest: Some(earliest), retention_ms }), None)
}

/// Returns a stopped group that has 5,000 unread records, from offset 100 on.
fn stopped(id: &str, forecast: Forecast) -> GroupLag {
    let end = Offset::new(5_100);
    let partition = PartitionLag {
        committed: Some(Offset::new(100)),
        next_offset: Some(Offset::new(100)),
        bounds: Some(LogBounds { log_start_offset: Offset::new(100), last_stable_offset: end, high_watermark: end }),
        records: Some(5_000),
        verdict: Verdict::NoMembers,
        forecast: Some(Arc::new(forecast)),
        ..PartitionLag::unknown(TopicPartition::new("t", 0))
    };
    let group = Arc::new(Group { id: id.into(), ..Group::default() });
    GroupLag { group, partitions: vec![partition], ..GroupLag::default() }
}

/// Returns a group that consumes this many records per hour.
fn running(forecast: Forecast, consumed: u64, trend: Trend) -> GroupLag {
    let mut lag = stopped("billing", forecast);
    lag.partitions[0].advance = Some(Advance { consumed, produced: 0, period_ms: HOUR_MS });
    lag.partitions[0].trend = Some(trend);
    lag.partitions[0].verdict = Verdict::CatchingUp;
    lag
}

fn severity(lag: &GroupLag) -> Option<Severity> {
    Some(of_group(lag).iter().find(|problem| problem.kind == Kind::ExpiringRecords)?.severity)
}

#[test]
fn the_warning_begins_at_half_of_the_retention_and_escalates() {
    for (retention_days, left_hours, expected) in [
        (7, 6 * 24, None),
        (7, 84, Some(Warning)),
        (7, 25, Some(Warning)),
        (7, 24, Some(Degraded)),
        (3, 37, None),
        (3, 36, Some(Warning)),
        (3, 12, Some(Degraded)),
        (3, -1, Some(Degraded)),
        (365, 8 * 24, None),
    ] {
        let lag = stopped("billing", by_time(left_hours * HOUR_MS, retention_days * DAY_MS));
        assert_eq!(severity(&lag), expected, "{left_hours} h of {retention_days} d");
    }
}

#[test]
fn the_warning_has_the_deadline_and_first_advises_to_keep_the_records() {
    let [problem] = &of_group(&stopped("billing", by_time(HOUR_MS, DAY_MS)))[..] else { panic!("not one problem") };
    assert_eq!(
        problem.sentence,
        "Group billing has not read 5,000 records of t-0. Retention deletes the first 1,000 in 1h, because of \
         retention.ms."
    );
    let command = problem.remedy.steps()[0].command.as_deref();
    assert_eq!(command, Some("ottla config set ottla.retention.hold.groups=billing --topic t --append"));
}

#[test]
fn by_size_the_warning_outlasts_a_pause_of_the_producers() {
    let judge = |remaining_bytes, expected_ms: Option<i64>| {
        let limit = SizeLimit { remaining_bytes, written_bytes: 1000, expected: expected_ms.map(Timestamp::new) };
        severity(&stopped("billing", forecast(None, Some(limit))))
    };
    assert_eq!(
        [judge(2000, Some(1)), judge(1000, Some(1)), judge(100, Some(1))],
        [None, Some(Warning), Some(Degraded)]
    );
    assert_eq!(judge(100, None), Some(Warning));
}

#[test]
fn a_running_group_is_reported_unless_it_clearly_gets_there_first() {
    let near = by_time(2 * HOUR_MS, DAY_MS);
    assert_eq!(severity(&running(near, 1_000, Trend::Draining)), None);
    assert_eq!(severity(&running(near, 600, Trend::Draining)), Some(Degraded));
    assert_eq!(severity(&running(near, 1_000, Trend::Growing)), Some(Degraded));
    assert_eq!(severity(&running(by_time(1_000, 10_000), 720_000, Trend::Steady)), None, "its commits trail by 5 s");

    let mut unobserved = running(near, 0, Trend::Steady);
    unobserved.partitions[0].advance = None;
    assert!(needs_observation(&unobserved));
    assert_eq!([Unobserved::KeepsUp, Unobserved::FallsBehind].map(|it| of_retention(&unobserved, it).len()), [0, 1]);
}

#[test]
fn a_stopped_group_is_warned_before_the_default_hold_ends_and_then_raises_no_alert() {
    let overdue = Forecast { max_idle_ms: Some(30 * DAY_MS.unsigned_abs()), ..by_time(0, 7 * DAY_MS) };
    let kinds_after = |days: u64| {
        let idle_ms = days * DAY_MS.unsigned_abs();
        let mut lag = stopped("billing", overdue.for_idle_group(idle_ms));
        lag.partitions[0].idle_ms = idle_ms;
        Vec::from_iter(of_group(&lag).iter().map(|problem| problem.kind))
    };

    assert_eq!([kinds_after(8), kinds_after(20)], [[Kind::StoppedGroups]; 2]);
    assert_eq!(kinds_after(27), [Kind::ExpiringRecords]);
    assert_eq!(kinds_after(30), []);
}

#[test]
fn a_held_group_is_not_reported_and_a_throwaway_group_is_only_a_notice() {
    let due = by_time(0, DAY_MS);
    assert_eq!(severity(&stopped("billing", Forecast { waits_for: WaitsFor::ThisGroup, ..due })), None);

    let unlisted = stopped("billing", Forecast { waits_for: WaitsFor::OtherGroups, ..due });
    assert_eq!(severity(&unlisted), Some(Degraded));
    assert!(of_retention(&unlisted, Unobserved::KeepsUp)[0].sentence.contains("other groups"));

    for id in ["console-consumer-4711", "anonymous.0b7e1c5e-3a4f-4c1d-9f0a-5d2e8b6c7a91"] {
        assert_eq!(severity(&stopped(id, due)), Some(Notice), "{id}");
    }
}

#[test]
fn a_stopped_group_stays_a_problem_once_the_loss_has_begun() {
    let problems = |committed| {
        let mut lag = stopped("billing", by_time(DAY_MS, DAY_MS));
        lag.partitions[0].committed = Some(Offset::new(committed));
        Vec::from_iter(of_group(&lag).iter().map(|problem| (problem.kind, problem.severity)))
    };
    assert_eq!(problems(10), [(Kind::UnreadDeletions, Warning), (Kind::StoppedGroups, Notice)]);
    assert_eq!(problems(99), [(Kind::StoppedGroups, Notice)], "one offset may be a transaction's marker");
}

#[test]
fn a_hold_is_not_advised_if_it_is_only_suspended() {
    for (waits_for, is_advised) in [(WaitsFor::NoGroup, true), (WaitsFor::Suspended, false)] {
        let problems = of_group(&stopped("billing", Forecast { waits_for, ..by_time(0, DAY_MS) }));
        let problem = problems.iter().find(|problem| problem.kind == Kind::ExpiringRecords).unwrap();
        assert_eq!(format!("{:?}", problem.remedy).contains("--append"), is_advised);
    }
}

#[test]
fn no_remedy_deletes_a_group_that_ottla_runs() {
    for (id, is_own) in [("billing", false), ("billing.ottla-redrive", true), ("ottla-sample-billing", true)] {
        let mut overtaken = stopped(id, Forecast::default());
        overtaken.partitions[0].committed = Some(Offset::ZERO);

        for lag in [stopped(id, Forecast::default()), stopped(id, by_time(HOUR_MS, 7 * DAY_MS)), overtaken] {
            let remedies = String::from_iter(of_group(&lag).iter().map(|problem| problem.remedy.to_string()));
            let deletes = remedies.contains("group delete") || remedies.contains("delete the group");
            assert_eq!(deletes, !is_own, "{id}: {remedies}");
        }
    }
}
