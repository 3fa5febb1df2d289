//! Detects `new-partition-skipped`: OffsetFetch returned no offset for a partition that was added to its topic after
//! the group had committed in that topic. A consumer would start at the end of that partition (ADR 0052).

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Outcome, Tp};

const NAME: &str = "new-partition-skipped";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for op in &history.operations {
        let OpKind::Committed { group, tp, offset: Some(returned) } = &op.kind else { continue };
        if !history.added_at(tp).is_some_and(|added_at| has_committed_before(history, group, tp, added_at)) {
            continue;
        }

        // Only for a group with members does a coordinator assume a partition that it does not know yet.
        let is_wrong = history.is_unexcused(NAME, *returned == -1, Excuse::NewPartition, |circumstances| {
            circumstances.is_on_new_partition(op, op.invoked)
        });
        if history.is_unexcused(NAME, is_wrong, Excuse::LeaderChange, |it| it.may_be_stale(op)) {
            let detail = format!("at {} us, {group} had no offset in {tp}, which is new to it", op.completed);
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}

/// Returns whether the group has had a commit acknowledged in the topic of `partition` before the time `at`.
fn has_committed_before(history: &History, of_group: &str, partition: &Tp, at: u64) -> bool {
    let mut earlier =
        history.operations.iter().take_while(|op| op.completed < at).filter(|op| op.outcome == Outcome::Ok);
    earlier.any(|op| {
        let OpKind::Commit { group, tp, .. } = &op.kind else { return false };
        **group == *of_group && tp.topic == partition.topic
    })
}
