//! The rules for brokers, their log directories, the quorum and pending operations.

use ottla_collections::Order as _;
use ottla_config::replication::SAFE_REPLICAS;
use ottla_extension::problem::{NodeProblem, Stall, StallKind};
use ottla_extension::status::BrokerCondition;
use ottla_planner::Disk;
use ottla_protocol::ids::NodeId;

use super::quorum::quorum_recovery;
use crate::findings::disks::{FailedLogDirs, LowDiskSpace};
use crate::findings::nodes::{DifferentSettings, FencedBrokers, SuspectBrokers, UnresponsiveBrokers};
use crate::findings::operations::{HealingBlocked, HealingPaused, HealingPlanned, Maintenance, Removals};
use crate::findings::quorum::{LaggingVoters, NoController, TooFewVoters};
use crate::findings::stalls::HungDisks;
use crate::outage::Outage;
use crate::problem::Problem;
use crate::snapshot::{Healing, Liveness, LogDir, Quorum, Snapshot, Voter};

pub(super) fn check(snapshot: &Snapshot, problems: &mut Vec<Problem>) {
    let lacks_controller = Outage::of(snapshot).has_stale_metadata();
    for (&node, broker) in &snapshot.brokers {
        match broker.liveness {
            Liveness::Up => problems.extend(check_suspect(snapshot, node)),
            Liveness::Unresponsive => problems.push(Problem::new(UnresponsiveBrokers { node, lacks_controller })),
            Liveness::Fenced | Liveness::Down => problems.push(fenced_broker(snapshot, node, broker.liveness)),
        }

        problems.extend(broker.log_dirs.iter().filter_map(|log_dir| check_log_dir(snapshot, node, log_dir)));
    }

    problems.extend(check_controller(snapshot));
    if let Quorum::Active(voters) = &snapshot.quorum {
        check_voters(snapshot, voters, problems);
    }

    if !snapshot.setting_differences.is_empty() {
        problems.push(Problem::new(DifferentSettings { differences: snapshot.setting_differences.clone() }));
    }
    check_operations(snapshot, problems);
}

/// A broker that has just recovered from a stall is suspect too, but reports that itself.
fn check_suspect(snapshot: &Snapshot, node: NodeId) -> Option<Problem> {
    let reports_own_stall = snapshot.reports.iter().any(|(reporter, report)| {
        *reporter == node && matches!(report, NodeProblem::Stall(stall) if stall.kind != StallKind::Follower)
    });
    if snapshot.status(node).condition != BrokerCondition::Suspect || reports_own_stall {
        return None;
    }
    Some(Problem::new(SuspectBrokers { node }))
}

fn fenced_broker(snapshot: &Snapshot, node: NodeId, liveness: Liveness) -> Problem {
    let mut targets = snapshot.brokers_with(Liveness::Up);
    targets.retain(|other| snapshot.status(*other).is_last_resort());

    let mut has_replicas = false;
    let mut is_replaceable = !Outage::of(snapshot).has_stale_metadata();
    for partition in snapshot.partitions.iter().filter(|partition| partition.replicas.contains(&node)) {
        has_replicas = true;
        is_replaceable &= partition.leader.is_some() && targets.iter().any(|other| !partition.replicas.contains(other));
    }

    let is_running = liveness == Liveness::Fenced;
    let is_static_voter = match &snapshot.quorum {
        Quorum::Active(voters) => voters.iter().any(|voter| voter.node == node && voter.is_static),
        Quorum::Unknown | Quorum::Leaderless => false,
    };
    Problem::new(FencedBrokers { node, is_running, has_replicas, is_replaceable, is_static_voter })
}

fn check_log_dir(snapshot: &Snapshot, node: NodeId, log_dir: &LogDir) -> Option<Problem> {
    let path = log_dir.path.clone();
    if !log_dir.is_online {
        return Some(Problem::new(FailedLogDirs { node, path }));
    }

    let disk = Disk { total_bytes: log_dir.total_bytes?, usable_bytes: log_dir.usable_bytes?, ..Disk::default() };
    let is_reported_as_full = snapshot.reports.contains(&(node, NodeProblem::LogDirFull(path.as_str().into())));
    let usage = snapshot.volume_usage(node, &path).cloned();
    let is_filling = usage.as_ref().is_some_and(|usage| usage.forecast.is_some());
    if !(disk.is_nearly_full() || is_filling) || is_reported_as_full {
        return None;
    }
    Some(Problem::new(LowDiskSpace { node, path, is_nearly_full: disk.is_nearly_full(), usage }))
}

fn check_controller(snapshot: &Snapshot) -> Option<Problem> {
    // The controller may have fenced some of the missing voters before it lost its majority.
    let mut silent = [Liveness::Unresponsive, Liveness::Down].map(|liveness| snapshot.brokers_with(liveness)).concat();
    silent.order();

    if snapshot.quorum == Quorum::Leaderless {
        return Some(Problem::new(NoController { isolated: Vec::new(), silent, recovery: quorum_recovery(snapshot) }));
    }

    let reports = snapshot.reports.iter().filter(|(_, report)| *report == NodeProblem::NoController);
    let isolated = Vec::from_iter(reports.map(|(node, _)| *node));
    if isolated.is_empty() {
        return None;
    }
    Some(Problem::new(NoController { isolated, silent, recovery: None }))
}

fn check_voters(snapshot: &Snapshot, voters: &[Voter], problems: &mut Vec<Problem>) {
    let caught_up = voters.iter().filter(|voter| !voter.is_behind).count();
    let majority = voters.len() / 2 + 1;

    for &Voter { node, is_behind, has_hung_disk, is_static } in voters {
        if is_behind {
            let is_majority_at_risk = caught_up <= majority;
            let is_dedicated = !snapshot.brokers.contains_key(&node);
            problems.push(Problem::new(LaggingVoters { node, is_majority_at_risk, is_dedicated, is_static }));
        }

        // Clients cannot request the report of a dedicated controller.
        if has_hung_disk && !reports_hung_disk(snapshot, node) {
            let detail = "its metadata log hangs".into();
            let stall = Stall { kind: StallKind::HungLogDir, follower: None, detail, is_current: true };
            problems.push(Problem::new(HungDisks { node, stall, is_broker: snapshot.brokers.contains_key(&node) }));
        }
    }

    if (1..SAFE_REPLICAS).contains(&voters.len()) && snapshot.brokers.len() > 1 {
        let nodes = voters.iter().map(|voter| voter.node).collect();
        let could_have_three = snapshot.brokers.len() >= SAFE_REPLICAS;
        let is_static = voters.iter().any(|voter| voter.is_static);
        let waiting = snapshot.waiting_voters.clone();
        problems.push(Problem::new(TooFewVoters { nodes, could_have_three, is_static, waiting }));
    }
}

fn reports_hung_disk(snapshot: &Snapshot, node: NodeId) -> bool {
    snapshot.reports.iter().any(|(reporter, report)| {
        *reporter == node && matches!(report, NodeProblem::Stall(Stall { kind: StallKind::HungLogDir, .. }))
    })
}

fn check_operations(snapshot: &Snapshot, problems: &mut Vec<Problem>) {
    for &node in &snapshot.maintenance {
        problems.push(Problem::new(Maintenance { node, is_broker: snapshot.brokers.contains_key(&node) }));
    }
    problems.extend(snapshot.removals.iter().map(|&node| Problem::new(Removals { node })));

    let Healing { is_automatic, changes, obstacles, blocked_brokers, pause, awaited_brokers } =
        snapshot.healing.clone();
    if !changes.is_empty() {
        problems.push(Problem::new(HealingPlanned { changes, is_automatic }));
    }
    if !obstacles.is_empty() {
        problems.push(Problem::new(HealingBlocked { obstacles, brokers: blocked_brokers }));
    }
    if is_automatic && let Some(reason) = pause {
        problems.push(Problem::new(HealingPaused { reason, brokers: awaited_brokers }));
    }
}
