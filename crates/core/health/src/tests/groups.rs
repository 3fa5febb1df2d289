//! The problems of groups.

use std::sync::Arc;

use ottla_client_core::{MemberDescription, TopicPartition};
use ottla_extension::rebalance::{PollTimeout, Rebalance};
use ottla_lag::{Advance, Group, GroupLag, PartitionLag, Verdict};
use ottla_protocol::ids::Offset;

use crate::rules::{of_group, of_rebalances};
use crate::{Kind, Problem, Severity};

fn partition(index: i32, verdict: Verdict) -> PartitionLag {
    PartitionLag { committed: Some(Offset::ZERO), verdict, ..PartitionLag::unknown(TopicPartition::new("t", index)) }
}

/// Judges a group whose only member owns all partitions.
fn judge(partitions: &[PartitionLag]) -> Vec<Problem> {
    let assignment = Some(partitions.iter().map(|lag| lag.partition.clone()).collect());
    let member = Arc::new(MemberDescription { assignment, ..MemberDescription::default() });
    let owned = partitions.iter().map(|lag| PartitionLag { owner: Some(Arc::clone(&member)), ..lag.clone() });

    let partitions = owned.collect();
    let group = Arc::new(Group { members: vec![member], ..Group::default() });
    of_group(&GroupLag { group, partitions, ..GroupLag::default() })
}

fn kinds(problems: &[Problem]) -> Vec<Kind> {
    problems.iter().map(|problem| problem.kind).collect()
}

#[test]
fn a_stalled_partition_is_a_problem_whatever_the_lag_of_the_others() {
    let partitions = [
        partition(0, Verdict::CatchingUp),
        PartitionLag { age_ms: Some(100), ..partition(1, Verdict::OpenTransaction) },
        partition(2, Verdict::SlowerThanProducers),
        partition(3, Verdict::Stalled),
        partition(4, Verdict::NotFetching),
    ];
    assert_eq!(kinds(&judge(&partitions[..2])), []);
    assert_eq!(kinds(&judge(&partitions)), [Kind::StalledGroups, Kind::GrowingLag]);

    let blocked = PartitionLag { age_ms: Some(60_000), ..partitions[1].clone() };
    assert_eq!(kinds(&judge(&[blocked])), [Kind::BlockingTransactions]);
}

#[test]
fn a_consumer_that_may_have_started_at_the_end_is_only_a_notice() {
    let uncommitted = PartitionLag { committed: None, ..partition(0, Verdict::Stalled) };
    assert_eq!(judge(&[uncommitted])[0].severity, Severity::Notice);
}

#[test]
fn a_group_whose_consumers_assign_themselves_partitions_is_not_stopped() {
    let advance = Some(Advance { consumed: 1, produced: 1, period_ms: 5_000 });
    let own = PartitionLag { advance, ..partition(0, Verdict::CatchingUp) };
    let other = PartitionLag { committed: None, ..partition(1, Verdict::NoMembers) };
    let judge = |partitions| kinds(&of_group(&GroupLag { partitions, ..GroupLag::default() }));

    assert_eq!(judge(vec![own, other.clone()]), []);
    assert_eq!(judge(vec![other]), [Kind::StoppedGroups]);
}

#[test]
fn more_members_are_advised_only_if_they_can_take_over_a_partition() {
    let partitions = [partition(0, Verdict::SlowerThanProducers), partition(1, Verdict::CaughtUp)];
    assert!(judge(&partitions)[0].remedy.to_string().starts_with("Add members"));
    assert!(judge(&partitions[..1])[0].remedy.to_string().starts_with("Make the consumer faster"));
}

fn rebalance(trigger: &str) -> Rebalance {
    Rebalance { trigger: trigger.to_owned(), duration_ms: Some(0), ..Rebalance::default() }
}

fn timeout(began_at_ms: i64, is_guess: bool) -> Rebalance {
    let timeout = PollTimeout { max_poll_interval_ms: 6000, is_guess, ..PollTimeout::default() };
    Rebalance { began_at_ms, poll_timeout: Some(timeout), ..rebalance("member_left") }
}

#[test]
fn recent_poll_timeouts_are_named_and_a_guess_is_marked() {
    let group = "billing".into();
    for is_guess in [false, true] {
        let history = [timeout(0, is_guess), rebalance("member_joined"), timeout(20_000, is_guess)];
        let sentence = of_rebalances(&group, &history, 80_000).unwrap().sentence;
        assert!(sentence.contains("max.poll.interval.ms (6,000 ms)") && sentence.contains("every 20 s"), "{sentence}");
        assert_eq!(sentence.contains("guess"), is_guess);
        assert_eq!(of_rebalances(&group, &history, 80_001), None);

        let unfinished = Rebalance { duration_ms: None, ..timeout(0, is_guess) };
        assert!(of_rebalances(&group, &[unfinished], 3_600_000).is_some());
    }
}

#[test]
fn other_triggers_are_named_only_if_they_repeat() {
    let group = "billing".into();
    let mut history = vec![rebalance("member_joined"); 5];
    history.extend(["session_expired"; 2].map(rebalance));
    assert_eq!(of_rebalances(&group, &history, 0), None);

    history.extend([rebalance("session_expired"), timeout(0, true)]);
    assert_eq!(of_rebalances(&group, &history, 0).unwrap().kind, Kind::RepeatedRebalances);
}
