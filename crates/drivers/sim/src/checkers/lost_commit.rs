//! Detects `lost-commit`: OffsetFetch returned an offset other than the group's latest commit. An acknowledged commit
//! must be returned until a later one replaces it, and a rejected commit must never be returned. A deposed
//! coordinator may return a replaced commit, or none. A partition that was added to its topic may have 0 for none.
//!
//! The offsets in a transaction count as committed only if the transaction commits.
//! OffsetFetch must return them as soon as the producer has received the EndTxn response, even if the markers are still
//! in flight. This holds because the members of a group with transactional commits set `require_stable` (KIP-447).

use ottla_collections::OrdMap;

use super::Anomaly;
use super::transactions::Transactions;
use crate::history::{Excuse, History, OpKind, Outcome};

const NAME: &str = "lost-commit";

/// A commit that may have been stored.
struct Stored {
    offset: i64,
    /// The earliest time at which the commit could have taken effect.
    invoked: u64,
    /// The latest such time. A commit with an unknown outcome has no such bound.
    until: u64,
}

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut commits: OrdMap<_, Vec<Stored>> = OrdMap::new();
    for op in history.operations.iter().filter(|op| op.outcome != Outcome::Fail) {
        if let OpKind::Commit { group, tp, offset } = &op.kind {
            let until = if op.outcome == Outcome::Ok { op.completed } else { u64::MAX };
            commits.entry((group, tp)).or_default().push(Stored { offset: *offset, invoked: op.invoked, until });
        }
    }

    for resolved in Transactions::of(history, NAME).all.iter().filter(|it| it.is_committed() != Some(false)) {
        let Some(input) = &resolved.transaction.input else { continue };
        let invoked = match resolved.transaction.commit_invoked {
            Some(commit_invoked) if !resolved.is_exposed => commit_invoked,
            _ => resolved.op.invoked,
        };

        let until =
            if resolved.op.outcome == Outcome::Ok && !resolved.is_exposed { resolved.op.completed } else { u64::MAX };
        for (tp, offset) in &input.offsets {
            commits.entry((&input.group, tp)).or_default().push(Stored { offset: *offset, invoked, until });
        }
    }

    let mut found = Vec::new();
    for op in &history.operations {
        let OpKind::Committed { group, tp, offset: Some(returned) } = &op.kind else { continue };
        let commits = commits.get(&(group, tp)).map_or(&[][..], Vec::as_slice);
        if tp.id.is_none() {
            continue;
        }

        let acknowledged = commits.iter().filter(|it| it.until < op.invoked);
        // Among the commits acknowledged before the OffsetFetch was sent, take the latest start time. Any commit that
        // completed before that start time has been replaced.
        let replaced_until = acknowledged.map(|it| it.invoked).max();
        let may_be_returned = |stored: &&Stored| {
            stored.invoked <= op.completed && replaced_until.is_none_or(|replaced_until| stored.until >= replaced_until)
        };
        let is_initial = *returned == -1 || (*returned == 0 && history.added_at(tp).is_some());
        let is_valid = if history.exempts_stale(NAME, op) {
            is_initial || commits.iter().any(|it| it.offset == *returned)
        } else {
            (is_initial && replaced_until.is_none())
                || commits.iter().filter(may_be_returned).any(|it| it.offset == *returned)
        };

        // The commit is lowered if the records before it were lost, but no further than to the loss (ADR 0044).
        let is_wrong = history.is_unexcused(NAME, !is_valid, Excuse::DroppedFsync, |circumstances| {
            let lost_from = circumstances.first_lost_offset(tp);
            commits.iter().filter(may_be_returned).any(|it| (lost_from..it.offset).contains(returned))
        });

        if is_wrong {
            let last = commits.iter().rfind(|it| it.until < op.invoked).map(|it| it.offset);
            let detail = format!(
                "at {} us, {group} fetched committed offset {returned} for {tp}, but the last acknowledged commit was \
                 {last:?}",
                op.completed
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
