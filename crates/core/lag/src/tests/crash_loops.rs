//! Consumers that keep restarting. The measurements are 10 s apart.

use ottla_extension::activity::Fetching;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::messages::ApiKey;

use super::broker::Harness;
use crate::Verdict;

/// Creates a group whose last two consumers have run within `span_ms`.
fn restarting(committed: &[i64], span_ms: i64) -> Harness {
    let mut harness = Harness::new(committed);
    harness.broker.brief_groups = Some(usize::MAX);
    harness.broker.restarts_span_ms = Some(span_ms);
    harness
}

fn is_stuck_after(harness: &mut Harness, intervals: usize) -> bool {
    harness.after(intervals).conclusive_verdict() == Some(Verdict::StuckAtOffset)
}

#[test]
fn a_record_must_have_waited_for_both_consumers_and_for_30_seconds() {
    for (span_ms, intervals) in [(5000, 3), (120_000, 12)] {
        let mut harness = restarting(&[40, 100], span_ms);
        assert!(!is_stuck_after(&mut harness, intervals));
        assert!(is_stuck_after(&mut harness, 1));

        harness.broker.failing = Some(ApiKey::ListOffsets);
        harness.measure();
        harness.broker.failing = None;
        assert!(is_stuck_after(&mut harness, 1));

        harness.broker.committed[0] += 1;
        assert!(!is_stuck_after(&mut harness, 1));
    }
}

#[test]
fn a_job_that_had_nothing_to_consume_is_not_stuck_when_records_appear() {
    for (before, after) in [([0, 40, 40], [0, 100, 100]), ([0, 40, 100], [0, 100, 100])] {
        let mut harness = restarting(&[40, 100], 100_000);
        harness.broker.logs[0] = Ok(before);
        assert!(!is_stuck_after(&mut harness, 20));

        harness.broker.logs[0] = Ok(after);
        assert!(!is_stuck_after(&mut harness, 10));
    }
}

#[test]
fn a_deployment_is_not_stuck_however_often_it_rebalances() {
    let mut harness = restarting(&[40, 100], 0);
    harness.broker.restarts_span_ms = None;
    for member_id in ["a", "b", "c", "d"] {
        harness.broker.member_id = member_id;
        assert!(!is_stuck_after(&mut harness, 3));
    }
}

#[test]
fn without_a_commit_the_consumers_must_have_received_records() {
    let mut harness = restarting(&[100], 5000);
    harness.broker.fetching = Fetching::No;
    assert!(!is_stuck_after(&mut harness, 10));

    harness.broker.fetching = Fetching::Yes;
    assert!(is_stuck_after(&mut harness, 1));
    harness.broker.fetching = Fetching::No;
    assert!(is_stuck_after(&mut harness, 1));
}

#[test]
fn a_first_measurement_adopts_the_leaders_verdict_on_the_same_record() {
    let lag = restarting(&[40, 10], 5000).after(1);
    let report = NodeProblem::GroupStuck(lag.partitions[0].as_stuck(&lag.group.id).unwrap());

    for (committed, is_stuck) in [(40, true), (41, false)] {
        let mut harness = restarting(&[committed, 10], 5000);
        harness.broker.problems.push(report.clone());
        assert_eq!(is_stuck_after(&mut harness, 1), is_stuck);
    }
}
