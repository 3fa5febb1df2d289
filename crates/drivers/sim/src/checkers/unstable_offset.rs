//! Detects `unstable-offset`, in two forms:
//!
//! - A fetch response's last stable offset is past the start of an open transaction. A transaction counts as open if it
//!   has no marker below the response's high watermark.
//! - A `read_committed` poll returned a record at or past the last stable offset.

use super::Anomaly;
use crate::history::{Excuse, History, PollResponse, TransactionalBatch};

const NAME: &str = "unstable-offset";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (op, tp, _, response) in history.polls() {
        let Some(log) = history.final_log(tp).filter(|log| !log.transactions.batches.is_empty()) else { continue };
        let PollResponse { high_watermark, last_stable_offset, log_start_offset, .. } = *response;
        let first_open = |below| {
            let is_open = |batch: &&TransactionalBatch| batch.marker.is_none_or(|marker| marker.offset >= below);
            // As in Apache Kafka, a replica whose log was reset does not know about batches that are already deleted.
            let mut retained = log.transactions.batches.iter().filter(|batch| batch.offsets.end > log_start_offset);
            retained.find(is_open).map_or(i64::MAX, |batch| batch.offsets.start)
        };

        // If the first records of an open transaction were deleted, the last stable offset is the log start offset.
        let passes_open = |below| last_stable_offset > first_open(below).max(log_start_offset);

        // A restarted leader, or a follower that is catching up, can report a lower high watermark than another
        // response has. A transaction whose marker lies between the two then looks open. If compaction has removed its
        // first records, the replica does not know about those, so the last stable offset may pass them.
        let was_compacted = || {
            let earlier = history.polls().filter(|(it, other, ..)| *other == tp && it.completed <= op.completed);
            log.is_compacted && earlier.map(|(.., it)| it.high_watermark).max().is_some_and(|it| !passes_open(it))
        };

        let last_read = if response.is_read_committed { response.records.last() } else { None };
        let is_early =
            history.is_unexcused(NAME, passes_open(high_watermark), Excuse::ForgottenProducer, |_| was_compacted());
        let why = if is_early {
            format!("a transaction is open at offset {}", first_open(high_watermark))
        } else if last_read.is_some_and(|record| record.offset >= last_stable_offset) {
            "a record is not below the last stable offset".to_owned()
        } else {
            continue;
        };
        found.push(Anomaly { name: NAME, detail: format!("{why}: {op}") });
    }

    found
}
