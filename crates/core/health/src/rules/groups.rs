//! The rules for the lag of groups.

use std::cmp::Reverse;
use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, Order as _};
use ottla_extension::activity::STALL_THRESHOLD_MS;
use ottla_extension::problem::{NodeProblem, StuckProblem};
use ottla_lag::{Group, GroupLag, PartitionLag, TransactionStatus, Verdict};

use super::retention::{Unobserved, of_retention};
use crate::findings::groups::{
    Behind, BlockingTransactions, FailingRecords, GrowingLag, OffsetsBeyondEnd, StalledGroups, StoppedGroups,
    UnassignedPartitions, UnavailableRecords,
};
use crate::findings::share::DeadLettersFailing;
use crate::kind::Kind;
use crate::own::OwnGroup;
use crate::problem::Problem;
use crate::snapshot::Snapshot;

/// What is wrong in a partition. The partitions of a group with equal conditions form one problem.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Offline,
    Stopped,
    Unassigned { topic: Arc<str> },
    BeyondEnd { topic: Arc<str> },
    Blocked { producer: Option<i64> },
    FailingRecord,
    Stalled { has_commit: bool },
    WindowFull,
    Growing,
}

/// Returns the problems that follow from the lag of a group, most urgent first.
#[must_use]
pub fn of_group(lag: &GroupLag) -> Vec<Problem> {
    let mut problems = of_retention(lag, Unobserved::KeepsUp);
    // That problem's remedy includes the steps for a stopped group, after the one that saves its records.
    let is_expiring = problems.iter().any(|problem| problem.kind == Kind::ExpiringRecords);

    let mut by_condition = OrdMap::<Condition, Vec<PartitionLag>>::new();
    // Consumers that assign themselves partitions commit without being members.
    let is_committing = lag.partitions.iter().any(|partition| partition.advance.is_some());
    let is_restarting = lag.partitions.iter().any(|partition| partition.verdict == Verdict::StuckAtOffset);
    for partition in lag.partitions.iter().filter(|partition| !partition.is_abandoned()) {
        match condition(partition) {
            Some(Condition::Stopped) if is_committing || is_expiring || is_restarting => {}
            // No operator starts these. The backlog of a redrive is reported as dead letters.
            Some(Condition::Stopped) if OwnGroup::of(&lag.group.id).is_some() => {}
            Some(condition) => by_condition.entry(condition).or_default().push(partition.clone()),
            None => problems.extend(check_dead_letters(lag, partition)),
        }
    }

    for (condition, partitions) in by_condition {
        let behind = Behind { lag: GroupLag { group: Arc::clone(&lag.group), partitions, ..*lag } };
        problems.push(match condition {
            Condition::Offline => Problem::new(UnavailableRecords(behind)),
            Condition::Stopped => Problem::new(StoppedGroups(behind)),
            Condition::Unassigned { .. } => Problem::new(UnassignedPartitions(behind)),
            Condition::BeyondEnd { .. } => Problem::new(OffsetsBeyondEnd(behind)),
            Condition::Blocked { .. } => Problem::new(BlockingTransactions(behind)),
            Condition::FailingRecord => Problem::new(FailingRecords(behind)),
            Condition::Stalled { .. } | Condition::WindowFull => Problem::new(StalledGroups(behind)),
            Condition::Growing => Problem::new(GrowingLag { owned: most_owned(lag, &behind), behind }),
        });
    }

    problems.order_by_key(|problem| Reverse(problem.severity));
    problems
}

/// Returns one problem for each group that the leaders report as stuck.
pub(super) fn of_stuck_groups(snapshot: &Snapshot) -> Vec<Problem> {
    let mut by_group = OrdMap::<_, OrdMap<_, _>>::new();
    for (_, report) in &snapshot.reports {
        let NodeProblem::GroupStuck(StuckProblem { group, name, offset }) = report else { continue };
        let partition = TopicPartition { topic: Arc::clone(&name.topic), partition: name.partition };
        let unknown = PartitionLag::unknown(partition.clone());
        let lag = PartitionLag { next_offset: Some(*offset), verdict: Verdict::StuckAtOffset, ..unknown };
        by_group.entry(group).or_default().insert(partition, lag);
    }

    let mut problems = Vec::new();
    for (id, partitions) in by_group {
        let group = Arc::new(Group { id: Arc::clone(id), ..Group::default() });
        let partitions = partitions.into_values().collect();
        problems.extend(of_group(&GroupLag { group, partitions, ..GroupLag::default() }));
    }
    problems
}

fn condition(lag: &PartitionLag) -> Option<Condition> {
    let topic = Arc::clone(&lag.partition.topic);
    Some(match lag.verdict {
        // A leader that does not respond is a problem of the cluster, and a rebalance normally ends soon.
        Verdict::CaughtUp | Verdict::CatchingUp | Verdict::Unknown | Verdict::Rebalancing => return None,
        // A share group that has not started is not behind, and one slow record does not hold up the others.
        Verdict::NoStartOffset | Verdict::SlowRecord | Verdict::DeadLettersFailing => return None,
        // The rules for retention report this.
        Verdict::RecordsDeleted => return None,
        Verdict::OpenTransaction if !is_blocked_for_long(lag) => return None,

        Verdict::PartitionOffline => Condition::Offline,
        Verdict::NoMembers => Condition::Stopped,
        Verdict::NoOwner => Condition::Unassigned { topic },
        Verdict::OffsetBeyondEnd => Condition::BeyondEnd { topic },
        Verdict::OpenTransaction => {
            Condition::Blocked { producer: lag.blocked_by.as_ref().map(|open| open.producer_id.get()) }
        }
        Verdict::StuckAtOffset | Verdict::RecordFailing => Condition::FailingRecord,
        Verdict::NotFetching | Verdict::NotCommitting | Verdict::Stalled => {
            Condition::Stalled { has_commit: lag.committed.is_some() }
        }
        Verdict::WindowFull => Condition::WindowFull,
        Verdict::SlowerThanProducers => Condition::Growing,
    })
}

fn is_blocked_for_long(lag: &PartitionLag) -> bool {
    let is_hanging = lag.blocked_by.as_ref().is_some_and(|open| open.status == TransactionStatus::Hanging);
    is_hanging || lag.age_ms >= Some(STALL_THRESHOLD_MS.unsigned_abs())
}

/// The partition's leader reports the same problem, with a more exact remedy.
fn check_dead_letters(lag: &GroupLag, partition: &PartitionLag) -> Option<Problem> {
    let reason = partition.delivery()?.dead_letter_error.as_deref()?;
    Some(Problem::new(DeadLettersFailing {
        group: Arc::clone(&lag.group.id),
        partition: partition.partition.clone(),
        reason: reason.into(),
        missing_topic: None,
        awaited: None,
    }))
}

/// Returns the most partitions that the owner of one of those in `behind` consumes.
fn most_owned(lag: &GroupLag, behind: &Behind) -> usize {
    let owners = behind.lag.partitions.iter().filter_map(|partition| partition.owner.as_ref());
    let assignments = owners.filter_map(|owner| lag.group.member(&owner.id)?.assignment.as_ref());
    assignments.map(Vec::len).max().unwrap_or(0)
}
