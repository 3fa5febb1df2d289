//! Detects `lost-record`: the share group skipped a record. Each record below a reported start offset was accepted,
//! rejected or delivered up to the limit by then. So was each acknowledged record once the group reports no lag at the
//! end.

use ottla_collections::OrdMap;

use super::Anomaly;
use super::acknowledged::by_partition;
use super::deliveries::{Deliveries, Delivery};
use super::polls::{retained_offsets, was_briefly_deleted};
use crate::history::{Excuse, History, ShareOp, Verdict};

const NAME: &str = "lost-record";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let Some(rules) = history.share_rules else { return Vec::new() };

    // For each partition, the times by which the offsets below a bound must be finished.
    let mut bounds: OrdMap<_, Vec<(u64, i64)>> = OrdMap::new();
    for (op, kind) in history.share_operations() {
        if let ShareOp::Describe { tp, start_offset, .. } = kind {
            bounds.entry(tp).or_default().push((op.completed, *start_offset));
        }
    }

    if history.is_drained {
        for (tp, batches) in &by_partition(history, NAME) {
            let end = batches.end_before(u64::MAX);
            bounds.entry(*tp).or_default().extend(end.map(|end| (u64::MAX, end)));
        }
    }

    let finished_at = |delivery: &Delivery<'_>| {
        let is_last = delivery.count >= rules.delivery_limit;
        let outcome = delivery.acknowledgements.iter().find(|(_, it)| matches!(it, Verdict::Accept | Verdict::Reject));
        if is_last { Some(delivery.op.completed) } else { outcome.map(|(op, _)| op.invoked) }
    };

    let deliveries = Deliveries::of(history);
    let mut found = Vec::new();
    for (tp, offsets) in retained_offsets(history, rules.is_read_committed) {
        let mut bounds = bounds.get(tp).into_iter().flatten().peekable();
        for offset in offsets {
            while bounds.next_if(|(_, bound)| *bound <= offset).is_some() {}

            let (Some((due, bound)), deliveries) = (bounds.peek(), deliveries.get(tp, offset)) else { break };
            let is_unfinished = !deliveries.iter().filter_map(finished_at).any(|at| at <= *due);
            let is_wrong = history.is_unexcused(NAME, is_unfinished, Excuse::DroppedFsync, |circumstances| {
                // A share group cannot skip a corrupt batch, so it may never reach the end.
                offset >= circumstances.first_lost_offset(tp) || (*due == u64::MAX && circumstances.has_loss(tp))
            });

            if history.is_unexcused(NAME, is_wrong, Excuse::UndoneDeletion, |_| {
                was_briefly_deleted(history, tp, offset, *due)
            }) {
                let when = if *due == u64::MAX { "the end".to_owned() } else { format!("{due} us") };
                let count = deliveries.len();
                let detail = format!(
                    "the share group was at {tp}@{bound} at {when}, but offset {offset} was unfinished after \
                     {count} deliveries"
                );
                found.push(Anomaly { name: NAME, detail });
                break;
            }
        }
    }

    found
}
