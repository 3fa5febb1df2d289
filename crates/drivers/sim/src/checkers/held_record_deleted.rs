//! Detects `held-record-deleted`: retention deleted a record that a group of the topic's hold had not committed or
//! finished (ADR 0048).
//!
//! That holds on every replica, unless DeleteRecords covered the record, or a broker has deleted it while its disk was
//! nearly full.

use std::ops::Range;

use ottla_config::topic::hold::{ACTIVE_MS, Hold};

use super::Anomaly;
use super::retention_overreach::{acknowledged, deleted_up_to};
use crate::history::{
    Circumstances, Excuse, FinalLog, HeldExpiration, History, MachineFault, OpKind, Outcome, SHARE_GROUP, ShareOp, Tp,
};

const NAME: &str = "held-record-deleted";

/// A broker needs two measurements to see that a full disk has room, and one more to resume its holds.
const RESUMED_WITHIN_US: u64 = 15_000_000;

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    history.final_logs.iter().filter_map(|(tp, log)| check_partition(history, tp, log)).collect()
}

/// Judges each record by its first deletion, if it has one. The groups only get further, so later ones are no worse.
fn check_partition(history: &History, tp: &Tp, log: &FinalLog) -> Option<Anomaly> {
    let (_, hold) = history.holds.iter().find(|(held, _)| held == tp)?;
    let expirations = Vec::from_iter(history.held_expirations.iter().filter(|expiration| expiration.tp == *tp));

    let records = acknowledged(history, tp);
    let trimmed_end = deleted_up_to(&history.operations, tp);
    for (group, since) in awaited_groups(history, tp, hold) {
        let passed = Vec::from_iter(expirations.iter().map(|expiration| passed_offsets(history, group, expiration)));

        for (offset, record) in records.range(trimmed_end..).filter(|(_, record)| record.sent_at >= since) {
            let deletion = expirations.iter().zip(&passed).find(|(expiration, _)| expiration.start_offset > *offset);
            let premature = deletion.filter(|(_, passed)| {
                !passed.iter().any(|offsets| offsets.contains(offset))
                    && !is_passed_unseen(history, group, log, *offset)
            });

            let is_wrong = history.is_unexcused(NAME, premature.is_some(), Excuse::DroppedFsync, |circumstances| {
                circumstances.is_invalidated(tp, *offset, record.at)
            });
            let is_wrong = history.is_unexcused(NAME, is_wrong, Excuse::StorageFault, |circumstances| {
                premature.is_some_and(|(expiration, _)| had_full_disk(circumstances, expiration))
            });

            if is_wrong && let Some((HeldExpiration { machine, at, .. }, _)) = premature {
                let detail = format!("at {at} us, machine {machine} deleted {tp}@{offset}, unread by {group}");
                return Some(Anomaly { name: NAME, detail });
            }
        }
    }

    None
}

/// Returns the groups for which retention has to wait, each with the time of the first records that it keeps for them.
/// A group that the hold does not name counts from its first commit.
fn awaited_groups<'a>(history: &'a History, tp: &Tp, hold: &'a Hold) -> Vec<(&'a str, u64)> {
    let mut groups = Vec::from_iter(hold.named.iter().map(|group| (group.as_str(), 0)));
    if hold.has_list() || hold.max_idle_ms < Some(ACTIVE_MS) {
        return groups;
    }

    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        if let OpKind::Commit { group, tp: committed, .. } = &op.kind
            && committed == tp
            && groups.iter().all(|(known, _)| **known != **group)
        {
            groups.push((group, op.completed));
        }
    }
    groups
}

/// Returns the offsets that the group may have been done with by the time of `expiration`.
fn passed_offsets(history: &History, group: &str, expiration: &HeldExpiration) -> Vec<Range<i64>> {
    let mut committed_end = 0;
    let mut passed = Vec::new();
    for op in history.operations.iter().filter(|op| op.invoked <= expiration.at && op.outcome != Outcome::Fail) {
        match &op.kind {
            OpKind::Commit { group: committer, tp, offset }
                if **committer == *group && tp.may_equal(&expiration.tp) =>
            {
                committed_end = committed_end.max(*offset);
            }
            OpKind::Share(share) if group == SHARE_GROUP => passed.extend(finished_by(history, share, &expiration.tp)),
            _ => {}
        }
    }

    passed.push(0..committed_end);
    passed
}

/// Returns the offsets of `partition` that an operation finishes. After its last delivery, a record ends by itself.
fn finished_by(history: &History, operation: &ShareOp, partition: &Tp) -> Vec<Range<i64>> {
    let is_last = |count: i16| history.share_rules.is_some_and(|rules| count >= rules.delivery_limit);
    match operation {
        ShareOp::Acquire { tp, ranges, .. } if tp.may_equal(partition) => {
            ranges.iter().filter(|(_, count)| is_last(*count)).map(|(offsets, _)| offsets.clone()).collect()
        }
        ShareOp::Acknowledge { tp, ranges, .. } if tp.may_equal(partition) => {
            ranges.iter().filter(|(_, verdict)| verdict.is_final()).map(|(offsets, _)| offsets.clone()).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns whether `group` moves past the record without a delivery: a `read_committed` share group, and an aborted record.
fn is_passed_unseen(history: &History, group: &str, log: &FinalLog, offset: i64) -> bool {
    let is_read_committed = history.share_rules.is_some_and(|rules| rules.is_read_committed);
    group == SHARE_GROUP && is_read_committed && log.transactions.is_uncommitted(offset)
}

fn had_full_disk(circumstances: &Circumstances, expiration: &HeldExpiration) -> bool {
    circumstances.fault_windows.iter().any(|window| {
        let suspension = window.from..=window.until.saturating_add(RESUMED_WITHIN_US);
        window.kind == MachineFault::DiskFull
            && window.machine == expiration.machine
            && suspension.contains(&expiration.at)
    })
}
