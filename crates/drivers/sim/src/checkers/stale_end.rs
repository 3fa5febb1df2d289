//! Detects `stale-end`: a leader returned an end offset that excludes a record acknowledged before the request was
//! sent.
//!
//! As in Apache Kafka, leaders hold no lease. A leader that has not yet learned that it is deposed may therefore
//! return a stale end offset.

use super::Anomaly;
use super::acknowledged::by_partition;
use crate::history::{History, OpKind};

const NAME: &str = "stale-end";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let partitions = by_partition(history, NAME);
    let mut found = Vec::new();
    for op in &history.operations {
        if let OpKind::EndOffset { tp, offset: Some(reported) } = &op.kind
            && let Some(end) = partitions.get(tp).and_then(|batches| batches.end_before(op.invoked))
            && !history.exempts_stale(NAME, op)
            && *reported < end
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
