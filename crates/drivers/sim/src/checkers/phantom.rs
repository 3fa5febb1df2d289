//! Detects `phantom`: a record was delivered to a reader and later disappeared, although neither retention nor
//! compaction removed it. `inconsistent_offset.rs` covers the case where another record took its offset.

use ottla_collections::OrdSet;

use super::Anomaly;
use super::polls::newest;
use crate::client::value::key_of;
use crate::history::{Excuse, History};

const NAME: &str = "phantom";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, final_log) in &history.final_logs {
        let present: OrdSet<i64> = final_log.records.iter().map(|record| record.offset).collect();
        let newest = newest(final_log);

        // Compaction may remove a record if it is aborted or a newer one has the same key.
        let is_superseded = |id, offset| {
            final_log.transactions.is_uncommitted(offset)
                || newest.get(&key_of(id)).is_some_and(|newest: &i64| *newest > offset)
        };

        for (op, _, _, response) in history.polls().filter(|(_, polled, ..)| *polled == tp) {
            for record in &response.records {
                let Ok(value) = &record.value else { continue };
                let is_missing = record.offset >= final_log.log_start_offset
                    && !present.contains(&record.offset)
                    && !(final_log.is_compacted && is_superseded(value.id, record.offset));
                if history.is_unexcused(NAME, is_missing, Excuse::DroppedFsync, |circumstances| {
                    // The newer record for which compaction has removed this one may itself be lost.
                    record.offset >= circumstances.first_lost_offset(tp)
                        || (final_log.is_compacted && circumstances.has_loss(tp))
                }) {
                    let detail = format!(
                        "process {} read value {} from {tp}@{} at {} us, but it is not in the final log",
                        op.process, value.id, record.offset, op.completed
                    );
                    found.push(Anomaly { name: NAME, detail });
                }
            }
        }
    }

    found
}
