//! Detects `held-record-deleted`: retention deleted a record that a group, which the topic names in
//! `ottla.retention.hold.groups`, had not read (ADR 0048).
//!
//! That holds on every replica, unless DeleteRecords covered the record, or a broker has deleted it while its disk was
//! nearly full.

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

/// Judges each record by its first deletion. The groups only get further, so later ones are no worse.
fn check_partition(history: &History, tp: &Tp, log: &FinalLog) -> Option<Anomaly> {
    let mut expirations = history.held_expirations.iter().filter(|expiration| expiration.tp == *tp).peekable();
    expirations.peek()?;

    let records = acknowledged(history, tp);
    let mut start_offset = deleted_up_to(&history.operations, tp);
    for expiration in expirations {
        if expiration.start_offset <= start_offset {
            continue;
        }

        for group in expiration.groups.iter() {
            let position = highest_position(history, group, expiration);
            for (offset, record) in records.range(start_offset..expiration.start_offset) {
                let is_unread = *offset >= position && !is_passed_unseen(history, group, log, *offset);
                let is_wrong = history.is_unexcused(NAME, is_unread, Excuse::DroppedFsync, |it| {
                    it.is_invalidated(tp, *offset, record.at)
                });

                if history.is_unexcused(NAME, is_wrong, Excuse::StorageFault, |it| had_full_disk(it, expiration)) {
                    let HeldExpiration { machine, at, .. } = expiration;
                    let detail = format!("at {at} us, machine {machine} deleted {tp}@{offset}, unread by {group}");
                    return Some(Anomaly { name: NAME, detail });
                }
            }
        }
        start_offset = expiration.start_offset;
    }

    None
}

/// Returns an offset that the group's stored position cannot have passed by the time of `expiration`, except over
/// offsets without a record. For a share group, which can give up a record by itself, that is the end of its deliveries.
fn highest_position(history: &History, group: &str, expiration: &HeldExpiration) -> i64 {
    let earlier = history.operations.iter().filter(|op| op.invoked <= expiration.at && op.outcome != Outcome::Fail);
    let positions = earlier.filter_map(|op| match &op.kind {
        OpKind::Commit { group: committer, tp, offset } if **committer == *group && tp.may_equal(&expiration.tp) => {
            Some(*offset)
        }
        OpKind::Share(share) if group == SHARE_GROUP => match &**share {
            ShareOp::Acquire { tp, ranges, .. } if tp.may_equal(&expiration.tp) => {
                ranges.iter().map(|(offsets, _)| offsets.end).max()
            }
            _ => None,
        },
        _ => None,
    });
    positions.max().unwrap_or(0)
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
