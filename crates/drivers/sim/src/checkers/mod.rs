//! Checkers for the properties that a history must satisfy. Each checker's file is named after the anomaly that it
//! detects; `lost_write.rs` also detects `lost-tail`. Each anomaly also has a short code, such as `A1`, which failure
//! reports show.

mod aborted_read;
mod acknowledged;
mod circular_read;
mod compaction_loss;
mod consumer_misreport;
mod corrupted_record;
mod deliveries;
mod delivery_count;
mod delivery_skip;
mod double_acquire;
mod double_owner;
mod duplicate;
mod epoch_regress;
mod inconsistent_offset;
mod inherited_offsets;
mod lost_acknowledgement;
mod lost_commit;
mod lost_record;
mod lost_write;
mod nonmonotonic_poll;
mod nonmonotonic_send;
mod not_exactly_once;
mod offset_mismatch;
mod phantom;
mod poll_skip;
mod polls;
mod precommitted_read;
mod realtime_inversion;
mod resurrected;
mod retention_overreach;
mod stale_end;
mod start_offset_regress;
#[cfg(test)]
mod tests;
mod timestamp_lookup;
mod torn_transaction;
mod transactions;
mod unlocked_acknowledgement;
mod unseen;
mod unstable_offset;
mod watermark_regress;
mod wrong_dead_letter;
mod wrong_response;
mod zombie_write;

use std::fmt;

use crate::history::History;

/// A violation of a checked property.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Anomaly {
    /// The checker code, such as `A1`.
    pub code: &'static str,
    /// The anomaly's name, such as `inconsistent-offset`.
    pub name: &'static str,
    /// The partitions, values and operations involved.
    pub detail: String,
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: {}", self.code, self.name, self.detail)
    }
}

/// A function that returns every anomaly of one kind in a history.
pub type Checker = fn(&History) -> Vec<Anomaly>;

/// All checkers, each with the code and name of its anomaly.
pub const CHECKERS: &[(&str, &str, Checker)] = &[
    ("A1", "inconsistent-offset", inconsistent_offset::check),
    ("A2", "duplicate", duplicate::check),
    ("A3", "lost-write", lost_write::check_interior),
    ("A4", "lost-tail", lost_write::check_tail),
    ("A5", "aborted-read", aborted_read::check),
    ("A6", "phantom", phantom::check),
    ("A7", "precommitted-read", precommitted_read::check),
    ("A8", "torn-transaction", torn_transaction::check),
    ("A9", "poll-skip", poll_skip::check),
    ("A10", "nonmonotonic-poll", nonmonotonic_poll::check),
    ("A11", "nonmonotonic-send", nonmonotonic_send::check),
    ("A13", "realtime-inversion", realtime_inversion::check),
    ("A14", "stale-end", stale_end::check),
    ("A15", "offset-mismatch", offset_mismatch::check),
    ("A16", "corrupted-record", corrupted_record::check),
    ("A17", "circular-read", circular_read::check),
    ("A18", "watermark-regress", watermark_regress::check),
    ("A19", "lost-commit", lost_commit::check),
    ("A20", "delivery-skip", delivery_skip::check),
    ("A21", "double-owner", double_owner::check),
    ("A22", "zombie-write", zombie_write::check),
    ("A27", "resurrected", resurrected::check),
    ("A28", "compaction-loss", compaction_loss::check),
    ("A29", "retention-overreach", retention_overreach::check),
    ("A30", "unseen", unseen::check),
    ("A31", "double-acquire", double_acquire::check),
    ("A32", "timestamp-lookup", timestamp_lookup::check),
    ("A33", "wrong-response", wrong_response::check),
    ("A34", "not-exactly-once", not_exactly_once::check),
    ("A40", "lost-acknowledgement", lost_acknowledgement::check),
    ("A41", "delivery-count", delivery_count::check),
    ("A42", "lost-record", lost_record::check),
    ("A43", "wrong-dead-letter", wrong_dead_letter::check),
    ("A44", "unlocked-acknowledgement", unlocked_acknowledgement::check),
    ("A45", "start-offset-regress", start_offset_regress::check),
    ("A46", "consumer-misreport", consumer_misreport::check),
    ("I29", "unstable-offset", unstable_offset::check),
    ("I32", "epoch-regress", epoch_regress::check),
    ("I38", "inherited-offsets", inherited_offsets::check),
];

/// Maximum number of anomalies reported per checker.
const REPORTED_MAX: usize = 5;

/// Runs every checker and returns the first few anomalies of each.
#[must_use]
pub fn check(history: &History) -> Vec<Anomaly> {
    CHECKERS.iter().flat_map(|(_, _, checker)| checker(history).into_iter().take(REPORTED_MAX)).collect()
}
