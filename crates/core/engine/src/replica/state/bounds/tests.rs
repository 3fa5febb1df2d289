use alloc::collections::VecDeque;
use alloc::vec;

use proptest::prelude::*;

use super::*;

const LEADER: Conditions = Conditions { is_leader: true, is_stable: true, high_watermark: at(10), next_offset: at(20) };
const FOLLOWER: Conditions = Conditions { is_leader: false, ..LEADER };

const fn at(offset: i64) -> Offset {
    Offset::new(offset)
}

fn apply(bounds: &mut LogBounds, report: BoundsReport) {
    bounds.apply(report, &EpochCache::default());
}

const fn opened(start: i64, next_offset: i64) -> BoundsReport {
    BoundsReport::Opened { start: at(start), local_start: at(start), next_offset: at(next_offset) }
}

#[test]
fn a_proposal_counts_only_in_its_role() {
    for (by, expected) in [
        (Proposer::DeleteRecords, [true, false]),
        (Proposer::RemoteRetention, [true, false]),
        (Proposer::Pruning, [true, false]),
        (Proposer::Repair, [true, false]),
        (Proposer::Leader, [false, true]),
        (Proposer::LeaderRetention, [false, true]),
        (Proposer::Tiering, [true, true]),
    ] {
        let is_accepted = |conditions| {
            let mut bounds = LogBounds::default();
            bounds.propose(by, at(5), conditions);
            bounds.is_save_due(conditions)
        };
        assert_eq!([LEADER, FOLLOWER].map(is_accepted), expected, "{by:?}");
    }
}

#[test]
fn a_proposal_outlasts_the_high_watermark_a_failure_and_an_election() {
    let mut bounds = LogBounds::default();
    bounds.propose(Proposer::Leader, at(15), FOLLOWER);
    assert_eq!(bounds.begin_save(FOLLOWER), Some(at(10)));
    let elected = Conditions { high_watermark: at(20), ..LEADER };
    assert_eq!(bounds.begin_save(elected), None, "one job at a time");
    bounds.on_save_failed();
    assert_eq!(bounds.begin_save(elected), Some(at(15)));
    assert_eq!(bounds.start(), at(0));
    apply(&mut bounds, BoundsReport::Saved { start: at(15) });
    assert_eq!([bounds.start(), bounds.local_start()], [at(15); 2]);
    assert!(!bounds.is_save_due(elected));
}

#[test]
fn only_the_deletions_that_include_a_trim_are_erased() {
    let mut bounds = LogBounds::default();
    let mut follow = |erased_below, start| {
        bounds.propose(Proposer::Leader, at(erased_below), FOLLOWER);
        bounds.propose(Proposer::LeaderRetention, at(start), FOLLOWER);
        assert_eq!(bounds.begin_save(FOLLOWER), Some(at(start)));

        let cause = bounds.pending_cause();
        apply(&mut bounds, BoundsReport::Saved { start: at(start) });
        cause
    };

    assert_eq!(follow(0, 2), DeletionCause::Retention);
    assert_eq!(follow(3, 5), DeletionCause::Trim);
    assert_eq!(follow(3, 7), DeletionCause::Retention);
}

#[test]
fn a_lowered_start_is_restored_only_for_records_that_were_already_assigned() {
    for (next_offset, expected) in [(10, Some(at(5))), (2, None)] {
        let mut bounds = LogBounds::default();
        apply(&mut bounds, opened(5, 5));
        apply(&mut bounds, opened(2, next_offset));
        assert_eq!(bounds.begin_save(FOLLOWER), expected);
    }
}

#[test]
fn retention_is_limited_by_the_leader_the_high_watermark_and_remote_storage() {
    let mut bounds = LogBounds::default();
    bounds.propose(Proposer::Leader, at(3), FOLLOWER);
    let limits = |by, stored_end, conditions| {
        let limits = bounds.retention_limits(by, at(stored_end), conditions);
        [limits.log_start_offset.get(), limits.local_log_start_offset.get()]
    };
    assert_eq!(limits(RetentionBy::Leader, 7, FOLLOWER), [3, 7]);
    assert_eq!(limits(RetentionBy::Replica, 15, LEADER), [10, 10]);
    let truncating = Conditions { is_stable: false, ..FOLLOWER };
    assert_eq!(limits(RetentionBy::Leader, 7, truncating), [0, 0]);
    assert_eq!(limits(RetentionBy::Replica, 7, truncating), [10, 0], "the truncation may need space");
}

#[test]
fn the_epoch_before_the_start_does_not_outlast_its_start() {
    let epochs = EpochCache::from_entries(vec![(LeaderEpoch::new(2), at(4))]);
    for next in [opened(5, 5), BoundsReport::Saved { start: at(6) }] {
        let mut bounds = LogBounds::default();
        bounds.apply(BoundsReport::Removed { start: at(5), local_start: at(5) }, &epochs);
        assert_eq!(bounds.epoch_before_start(), Some(LeaderEpoch::new(2)));
        apply(&mut bounds, next);
        assert_eq!(bounds.epoch_before_start(), None);
    }
}

#[derive(Debug, Clone, Copy)]
enum Step {
    Append,
    Commit(Offset),
    Propose(Offset),
    Retain(Offset),
    Truncate(Offset),
    RunJob { is_disk_full: bool },
}

fn step() -> impl Strategy<Value = Step> {
    let offset = || (0..12_i64).prop_map(at);
    prop_oneof![
        3 => Just(Step::Append),
        2 => offset().prop_map(Step::Commit),
        2 => offset().prop_map(Step::Propose),
        1 => offset().prop_map(Step::Retain),
        1 => offset().prop_map(Step::Truncate),
        3 => any::<bool>().prop_map(|is_disk_full| Step::RunJob { is_disk_full }),
    ]
}

enum Job {
    Save(Offset),
    Retain(RetentionLimits),
    Truncate(Offset),
}

/// An in-sync follower whose records have all expired, and its storage.
struct Follower {
    bounds: LogBounds,
    conditions: Conditions,
    jobs: VecDeque<Job>,
    stored_start: Offset,
    /// The leader has deleted this log's records below this offset.
    deleted_end: Offset,
}

impl Follower {
    fn take(&mut self, step: Step) {
        let Conditions { is_stable, high_watermark, next_offset, .. } = self.conditions;
        match step {
            Step::Append | Step::Commit(_) | Step::Truncate(_) if !is_stable => {}
            Step::Append => self.conditions.next_offset = next_offset.next(),
            Step::Commit(to) => self.conditions.high_watermark = to.clamp(high_watermark, next_offset),
            Step::Propose(to) => {
                self.deleted_end = to.clamp(self.deleted_end, next_offset);
                self.bounds.propose(Proposer::Leader, to, self.conditions);
            }
            Step::Retain(stored_end) => {
                let limits = self.bounds.retention_limits(RetentionBy::Leader, stored_end, self.conditions);
                self.jobs.push_back(Job::Retain(limits));
            }
            Step::Truncate(to) => {
                self.conditions.is_stable = false;
                self.jobs.push_back(Job::Truncate(to.min(next_offset)));
            }
            Step::RunJob { is_disk_full } => self.run_job(is_disk_full),
        }
        self.jobs.extend(self.bounds.begin_save(self.conditions).map(Job::Save));
    }

    fn run_job(&mut self, is_disk_full: bool) {
        let report = match self.jobs.pop_front() {
            None => return,
            Some(Job::Save(_)) if is_disk_full => return self.bounds.on_save_failed(),
            Some(Job::Save(to)) => {
                self.stored_start = self.stored_start.max(to);
                BoundsReport::Saved { start: self.stored_start }
            }
            Some(Job::Retain(limits)) => {
                self.stored_start = self.stored_start.max(limits.log_start_offset);
                BoundsReport::Removed { start: self.stored_start, local_start: limits.local_log_start_offset }
            }
            Some(Job::Truncate(to)) => {
                self.stored_start = self.stored_start.min(to);
                self.deleted_end = self.deleted_end.min(to);
                let high_watermark = self.conditions.high_watermark.min(to);
                self.conditions = Conditions { high_watermark, next_offset: to, ..FOLLOWER };
                opened(self.stored_start.get(), to.get())
            }
        };
        apply(&mut self.bounds, report);
    }
}

proptest! {
    #[test]
    fn a_follower_deletes_exactly_the_committed_records_that_its_leader_has_deleted(
        steps in proptest::collection::vec(step(), 0..100),
    ) {
        let mut follower = Follower {
            bounds: LogBounds::default(),
            conditions: Conditions { high_watermark: at(0), next_offset: at(0), ..FOLLOWER },
            jobs: VecDeque::new(),
            stored_start: at(0),
            deleted_end: at(0),
        };
        for step in steps {
            follower.take(step);
            let start = follower.bounds.start();
            let high_watermark = follower.conditions.high_watermark;
            prop_assert_eq!(start, follower.stored_start);
            prop_assert!(start <= follower.deleted_end);
            prop_assert!((start..=high_watermark).contains(&follower.bounds.local_start()));
            if follower.jobs.is_empty() {
                prop_assert_eq!(start, follower.deleted_end.min(high_watermark));
            }
        }
    }
}
