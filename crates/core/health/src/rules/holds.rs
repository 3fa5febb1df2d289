//! Combines the brokers' reports of held retention into one problem for each topic.

use std::cmp::Reverse;

use ottla_collections::{OrdMap, Order as _};
use ottla_extension::problem::{HoldProblem, HoldingDir, NodeProblem};
use ottla_planner::Disk;
use ottla_protocol::ids::NodeId;

use crate::findings::holds::{HeldRecords, HoldStage};
use crate::problem::Problem;
use crate::snapshot::Snapshot;

pub(super) fn check(snapshot: &Snapshot) -> impl Iterator<Item = Problem> {
    let mut by_topic = OrdMap::<&str, Vec<(&HoldProblem, HoldStage)>>::new();
    for (node, report) in &snapshot.reports {
        if let NodeProblem::RetentionHold(hold) = report
            && let Some(stage) = stage_of(*node, hold)
        {
            by_topic.entry(&hold.name.topic).or_default().push((hold, stage));
        }
    }

    by_topic.into_values().filter_map(|mut reports| {
        reports.order_by_key(|(hold, stage)| (room_bytes(*stage), Reverse(hold.held_bytes)));
        let &(worst, stage) = reports.first()?;

        let group = reports.iter().find_map(|(hold, _)| hold.group.clone());
        let HoldProblem { held_bytes, is_unlisted, .. } = *worst;
        Some(Problem::new(HeldRecords { topic: worst.name.topic.clone(), group, held_bytes, is_unlisted, stage }))
    })
}

/// Returns `None` for a follower with enough space. It also has expired records while it waits for its leader's next
/// retention check, so only the leader can tell that a group is behind.
fn stage_of(node: NodeId, hold: &HoldProblem) -> Option<HoldStage> {
    if hold.is_suspended {
        return Some(HoldStage::Suspended { node });
    }

    match hold.log_dir.as_ref().and_then(|log_dir| scarce_capacity_bytes(log_dir, hold.is_unlisted)) {
        Some(capacity_bytes) => Some(HoldStage::Ending { node, capacity_bytes }),
        None => hold.is_leader.then_some(HoldStage::Keeping),
    }
}

/// Returns how much a directory can take before its holds are suspended, if that is little.
///
/// The first rule leaves three times as long as the records have been held, whatever the rate and the size of the disk.
/// The second one covers a disk that something else fills.
fn scarce_capacity_bytes(log_dir: &HoldingDir, is_unlisted: bool) -> Option<u64> {
    let disk = Disk { total_bytes: log_dir.total_bytes, usable_bytes: log_dir.usable_bytes, ..Disk::default() };
    let capacity_bytes = if is_unlisted { disk.bytes_until_tight() } else { disk.capacity_bytes() };

    let has_taken_a_quarter = log_dir.held_bytes >= capacity_bytes / 3;
    (has_taken_a_quarter || disk.is_getting_full()).then_some(capacity_bytes)
}

/// Orders the stages from the worst. `None` stands for no room at all.
const fn room_bytes(stage: HoldStage) -> Option<u64> {
    match stage {
        HoldStage::Suspended { .. } => None,
        HoldStage::Ending { capacity_bytes, .. } => Some(capacity_bytes),
        HoldStage::Keeping => Some(u64::MAX),
    }
}
