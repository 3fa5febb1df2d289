//! Detects `stale-end`: a leader returned an end offset that excludes a record acknowledged before the request was
//! sent.
//!
//! As in Apache Kafka, leaders hold no lease. A leader that has not yet learned that it is deposed may therefore
//! return a stale end offset.

use super::Anomaly;
use super::acknowledged::{Batches, by_partition};
use crate::history::{Excuse, History, OpKind};

const NAME: &str = "stale-end";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let partitions = by_partition(history, NAME);
    let mut found = Vec::new();
    for op in &history.operations {
        if let OpKind::EndOffset { tp, offset: Some(reported) } = &op.kind
            && let Some(batches) = partitions.get(tp)
            && let Some(end) = batches.end_before(op.invoked)
            && !history.exempts_stale(NAME, op)
            && history.is_unexcused(NAME, *reported < end, Excuse::LeaderOnlyAck, |_| {
                history.has_leader_only_acks && lacks_only_acks_1(batches, *reported, op.invoked)
            })
        {
            let detail = format!(
                "{tp} was acknowledged up to {end} at {} us, but process {} then received end offset {reported}",
                op.invoked, op.process
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}

/// Returns whether all batches beyond `end` that were acknowledged before `us` had `acks=1`. Even on one node, their
/// commit waits for the flush of an earlier batch of a transaction.
fn lacks_only_acks_1(batches: &Batches<'_>, end: i64, us: u64) -> bool {
    let mut lacking = batches.all.iter().filter(|batch| batch.send.completed < us && batch.offsets.end > end);
    lacking.all(|batch| matches!(batch.send.kind, OpKind::Send { acks: 1, .. }))
}
