//! The rules for what nodes report about themselves.

use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_collections::{OrdMap, Order as _};
use ottla_extension::mirror::MirrorStatus;
use ottla_extension::problem::{
    BackupProblem, DamageProblem, NodeProblem, Outlook, ReplicaProblem, ShareProblem, Stall, StallKind,
};
use ottla_protocol::ids::{NodeId, PartitionName, Timestamp};

use super::groups::of_stuck_groups;
use crate::findings::access::{AccessOnHold, OpenListeners};
use crate::findings::backup::{
    BackupOverdue, IncompleteDeletedTopics, NoBackup, RemoteStorageFailing, RemoteStorageReadOnly, TieringFailing,
    UnfinishedRestores,
};
use crate::findings::disks::{FullDisks, StrayLogs};
use crate::findings::limits::{ConnectionLimits, ExpiringCertificates, MemoryBudgets};
use crate::findings::losses::LostRecords;
use crate::findings::mirrors::{FailingMirrors, Mirror, RunningMirrors, StoppedMirrors};
use crate::findings::names::Replica;
use crate::findings::nodes::{UnknownProblems, WrongClocks};
use crate::findings::quorum::{DamagedMetadata, RecoveringVoters};
use crate::findings::replicas::{
    DamagedRecords, FailedCoordinators, OfflineReplicas, UncleanableLogs, UnrepairableRecords, WithdrawnReplicas,
};
use crate::findings::share::{DeadLetters, DeadLettersFailing, LostShareState};
use crate::findings::stalls::{BrokenLinks, HungDisks, SlowBrokers, StalledFollowers, UnreachableBrokers};
use crate::problem::Problem;
use crate::snapshot::{Partition, Snapshot};

/// Returns only the problems that follow from [`Snapshot::reports`] and [`Snapshot::missing_reports`]. Their remedies
/// also depend on the brokers, and on the partitions that the reports name.
#[must_use]
pub fn of_reports(snapshot: &Snapshot) -> Vec<Problem> {
    let reports = Reports::new(snapshot);
    let mut problems =
        Vec::from_iter(snapshot.reports.iter().filter_map(|(node, report)| reports.judge(*node, report)));
    problems.extend(of_losses(snapshot));
    problems.extend(of_stuck_groups(snapshot));
    problems.extend(super::holds::check(snapshot));

    for (node, error) in &snapshot.missing_reports {
        problems
            .push(Problem::new(UnknownProblems { node: *node, reason: format!("its report is missing ({error})") }));
    }
    problems
}

/// Returns one problem for each topic and cause, because a crash affects many partitions alike.
fn of_losses(snapshot: &Snapshot) -> impl Iterator<Item = Problem> {
    let mut by_topic = OrdMap::<_, Vec<_>>::new();
    let mut latest = Timestamp::default();
    for (_, report) in &snapshot.reports {
        if let NodeProblem::RecordsLost { name, loss } = report {
            by_topic.entry((name.topic.clone(), loss.cause)).or_default().push((partition(name), *loss));
            latest = latest.max(loss.detected_at);
        }
    }

    by_topic.into_iter().map(move |((topic, cause), mut losses)| {
        losses.order_by_key(|(partition, loss)| (partition.clone(), loss.leader_epoch));
        Problem::new(LostRecords { topic, cause, losses, latest })
    })
}

/// A snapshot, with an index of the partitions that a report is judged with.
struct Reports<'a> {
    snapshot: &'a Snapshot,
    partitions: OrdMap<&'a TopicPartition, &'a Partition>,
}

impl<'a> Reports<'a> {
    fn new(snapshot: &'a Snapshot) -> Self {
        let partitions = snapshot.partitions.iter().map(|partition| (&partition.name, partition)).collect();
        Self { snapshot, partitions }
    }

    /// Returns `None` if another report or rule gives the same problem.
    fn judge(&self, node: NodeId, report: &NodeProblem) -> Option<Problem> {
        Some(match report.clone() {
            // The rules for nodes compare these with the quorum.
            NodeProblem::NoController | NodeProblem::Leaderless(_) => return None,
            // `of_reports` combines these.
            NodeProblem::RecordsLost { .. } | NodeProblem::GroupStuck(_) | NodeProblem::RetentionHold(_) => {
                return None;
            }
            NodeProblem::VoterRecovering => Problem::new(RecoveringVoters { node }),
            NodeProblem::MetadataDamaged => Problem::new(DamagedMetadata { node }),
            NodeProblem::AccessOnHold => {
                Problem::new(AccessOnHold { nodes: self.all_reporters_if_first(node, report)? })
            }
            NodeProblem::Open { listeners, serves_everyone } => {
                let nodes = self.all_reporters_if_first(node, report)?;
                Problem::new(OpenListeners { nodes, listeners, serves_everyone })
            }
            NodeProblem::Stall(stall) => self.judge_stall(node, stall),
            NodeProblem::LogDirFull(path) => {
                let usage = self.snapshot.volume_usage(node, &path).cloned();
                Problem::new(FullDisks { node, path: path.to_string(), usage })
            }
            // It adds details to the problem of its log directory.
            NodeProblem::LowSpace(_) => return None,
            NodeProblem::StrayLogs { log_dir, count, size_bytes } => {
                Problem::new(StrayLogs { node, path: log_dir.to_string(), count, size_bytes })
            }
            NodeProblem::WrongClock { ahead_ms } => Problem::new(WrongClocks { node, ahead_ms }),
            NodeProblem::MemoryBudget(budget) => Problem::new(MemoryBudgets { node, budget }),
            NodeProblem::ConnectionsNearLimit { open, max } => Problem::new(ConnectionLimits { node, open, max }),
            NodeProblem::CertificateExpiring { listener, has_expired, .. } => {
                Problem::new(ExpiringCertificates { node, listener, has_expired })
            }
            NodeProblem::Unknown { kind } => {
                Problem::new(UnknownProblems { node, reason: format!("this release cannot read its report of {kind}") })
            }

            NodeProblem::Damage(damage) => self.judge_damage(node, damage),
            NodeProblem::CoordinatorFailed(failed) => {
                let replica = replica(node, &failed);
                Problem::new(FailedCoordinators { reordered: self.demote(&replica), replica, reason: failed.reason })
            }
            NodeProblem::ReplicaWithdrawn(withdrawn) => {
                Problem::new(WithdrawnReplicas { replica: replica(node, &withdrawn), reason: withdrawn.reason })
            }
            NodeProblem::ReplicaOffline(offline) => Problem::new(OfflineReplicas {
                replica: replica(node, &offline),
                reason: offline.reason,
                is_leader: offline.is_leader,
            }),
            NodeProblem::LogUncleanable(name) => {
                Problem::new(UncleanableLogs { replica: Replica { name: partition(&name), node } })
            }

            NodeProblem::DeadLettersFailing(ShareProblem { group, name, reason, missing_topic, awaited }) => {
                Problem::new(DeadLettersFailing { group, partition: partition(&name), reason, missing_topic, awaited })
            }
            NodeProblem::DeadLettersWaiting(waiting) => Problem::new(DeadLetters(waiting)),
            NodeProblem::ShareStateMissing(ShareProblem { group, name, .. }) => {
                Problem::new(LostShareState { group, partition: partition(&name) })
            }

            NodeProblem::RestoreUnfinished(name) => Problem::new(UnfinishedRestores { topic: name.topic }),
            NodeProblem::Mirror(status) => judge_mirror(status)?,
            NodeProblem::Tiering(failed) => Problem::new(TieringFailing {
                replica: replica(node, &failed),
                reason: failed.reason,
                awaited: failed.awaited,
            }),
            NodeProblem::RemoteStorageFailing(reason) => {
                Problem::new(RemoteStorageFailing { nodes: self.all_reporters_if_first(node, report)?, reason })
            }
            NodeProblem::RemoteStorageReadOnly => {
                Problem::new(RemoteStorageReadOnly { nodes: self.all_reporters_if_first(node, report)? })
            }
            NodeProblem::NoBackup { has_store } => {
                Problem::new(NoBackup { nodes: self.all_reporters_if_first(node, report)?, has_store })
            }
            NodeProblem::BackupOverdue(BackupProblem { reason, awaited }) => {
                Problem::new(BackupOverdue { node, reason, awaited })
            }
            NodeProblem::DeletedTopicIncomplete(BackupProblem { reason: missing, awaited }) => {
                self.all_reporters_if_first(node, report)?;
                Problem::new(IncompleteDeletedTopics { missing, awaited })
            }
        })
    }

    /// The brokers share the metadata and the object store, so the first of several equal reports stands for all.
    fn all_reporters_if_first(&self, node: NodeId, report: &NodeProblem) -> Option<Vec<NodeId>> {
        let equal = self.snapshot.reports.iter().filter(|(_, other)| other == report);
        let reporters = Vec::from_iter(equal.map(|(reporter, _)| *reporter));
        if reporters.first() == Some(&node) { Some(reporters) } else { None }
    }

    fn judge_stall(&self, node: NodeId, stall: Stall) -> Problem {
        match stall.kind {
            StallKind::HungLogDir => {
                Problem::new(HungDisks { node, stall, is_broker: self.snapshot.brokers.contains_key(&node) })
            }
            StallKind::Slow => Problem::new(SlowBrokers { node, stall }),
            StallKind::Unreachable => Problem::new(UnreachableBrokers { node, stall }),
            StallKind::BrokenLink => Problem::new(BrokenLinks { node, stall }),
            StallKind::Follower => {
                Problem::new(StalledFollowers { node: stall.follower.unwrap_or(node), leader: node, stall })
            }
        }
    }

    fn judge_damage(&self, node: NodeId, damage: DamageProblem) -> Problem {
        let DamageProblem { name, is_leader, offsets, outlook, log_dir } = damage;
        let replica = Replica { name: partition(&name), node };
        let stopped = self.stopped_peers(&replica);

        match outlook {
            // Never advise giving up records that may still exist.
            Outlook::Unrepairable if stopped.is_empty() => {
                Problem::new(UnrepairableRecords { replica, offsets, log_dir })
            }
            Outlook::Unrepairable | Outlook::Repairing => {
                Problem::new(DamagedRecords { replica, offsets, is_leader, stopped })
            }
        }
    }

    /// Returns the partition's other replicas whose brokers are not up. A fenced broker can still report its own.
    fn stopped_peers(&self, replica: &Replica) -> Vec<NodeId> {
        let Some(partition) = self.partitions.get(&replica.name) else { return Vec::new() };
        let mut peers = partition.replicas.clone();
        peers.retain(|peer| *peer != replica.node && !self.snapshot.is_up(*peer));
        peers
    }

    /// Returns the partition's replicas in an order that prefers another in-sync one as leader, if there is one.
    fn demote(&self, replica: &Replica) -> Option<Vec<NodeId>> {
        let partition = self.partitions.get(&replica.name).filter(|partition| !partition.is_moving)?;
        let may_lead = |node: &NodeId| *node != replica.node && partition.isr.contains(node);

        let mut reordered = partition.replicas.clone();
        reordered.order_by_key(|node| (*node == replica.node, !may_lead(node)));
        if reordered.first().is_some_and(may_lead) { Some(reordered) } else { None }
    }
}

fn replica(node: NodeId, problem: &ReplicaProblem) -> Replica {
    Replica { name: partition(&problem.name), node }
}

fn partition(name: &PartitionName) -> TopicPartition {
    TopicPartition { topic: Arc::clone(&name.topic), partition: name.partition }
}

/// Returns `None` while a new leader of the mirror's state waits for its first report.
fn judge_mirror(status: MirrorStatus) -> Option<Problem> {
    let mirror = Mirror { name: status.name().to_owned(), state_topic: status.state.topic };
    if status.is_stopped {
        return Some(Problem::new(StoppedMirrors { mirror }));
    }

    let report = status.report?;
    Some(match report.first_problem {
        Some(first_problem) => Problem::new(FailingMirrors { mirror, first_problem, problems: report.problems }),
        None => Problem::new(RunningMirrors {
            mirror,
            topics: report.topics,
            lag_offsets: report.lag_offsets,
            overtaken_offsets: report.overtaken_offsets,
        }),
    })
}
