//! Checkers for the properties that a history must satisfy. Each checker's file is named after the anomaly that it
//! detects; `lost_write.rs` also detects `lost-tail`.
//!
//! A checker learns of faults only through [`History::exempts`], which counts each excuse.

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
mod held_record_deleted;
mod inconsistent_offset;
mod inherited_offsets;
mod lost_acknowledgement;
mod lost_commit;
mod lost_record;
mod lost_write;
mod new_partition_skipped;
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
    /// The anomaly's name, such as `inconsistent-offset`.
    pub name: &'static str,
    /// The partitions, values and operations involved.
    pub detail: String,
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.detail)
    }
}

/// A function that returns every anomaly of one kind in a history.
pub type Checker = fn(&History) -> Vec<Anomaly>;

/// All checkers.
pub const CHECKERS: &[Checker] = &[
    inconsistent_offset::check,
    duplicate::check,
    lost_write::check_interior,
    lost_write::check_tail,
    aborted_read::check,
    phantom::check,
    precommitted_read::check,
    torn_transaction::check,
    poll_skip::check,
    nonmonotonic_poll::check,
    nonmonotonic_send::check,
    realtime_inversion::check,
    stale_end::check,
    offset_mismatch::check,
    corrupted_record::check,
    circular_read::check,
    watermark_regress::check,
    lost_commit::check,
    new_partition_skipped::check,
    delivery_skip::check,
    double_owner::check,
    zombie_write::check,
    resurrected::check,
    compaction_loss::check,
    retention_overreach::check,
    held_record_deleted::check,
    unseen::check,
    double_acquire::check,
    timestamp_lookup::check,
    wrong_response::check,
    not_exactly_once::check,
    lost_acknowledgement::check,
    delivery_count::check,
    lost_record::check,
    wrong_dead_letter::check,
    unlocked_acknowledgement::check,
    start_offset_regress::check,
    consumer_misreport::check,
    unstable_offset::check,
    epoch_regress::check,
    inherited_offsets::check,
];

/// Maximum number of anomalies reported per checker.
const REPORTED_MAX: usize = 5;

/// Runs every checker and returns the first few anomalies of each.
#[must_use]
pub fn check(history: &History) -> Vec<Anomaly> {
    CHECKERS.iter().flat_map(|checker| checker(history).into_iter().take(REPORTED_MAX)).collect()
}
