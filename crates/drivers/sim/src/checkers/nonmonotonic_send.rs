//! Detects `nonmonotonic-send`: a producer's batches are stored out of send order although the producer is idempotent
//! or never retries.

use ottla_collections::Order as _;

use super::Anomaly;
use super::acknowledged::by_partition;
use crate::history::{History, OpKind};

const NAME: &str = "nonmonotonic-send";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, batches) in by_partition(history, NAME) {
        let mut batches = batches.all;
        batches.retain(|batch| matches!(batch.send.kind, OpKind::Send { is_exactly_once: true, .. }));
        batches.order_by_key(|batch| (batch.send.process, batch.send.invoked, batch.offsets.start));

        for (first, next) in batches.iter().zip(batches.iter().skip(1)) {
            if first.send.process == next.send.process && next.offsets.start < first.offsets.start {
                let detail = format!(
                    "process {} sent {tp}@{} at {} us, and @{} later, at {} us",
                    next.send.process, first.offsets.start, first.send.invoked, next.offsets.start, next.send.invoked
                );
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}
