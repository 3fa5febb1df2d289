//! Detects `retention-overreach`: retention deleted a record that the policy requires it to keep.
//!
//! A record may be below the log start offset only if DeleteRecords covered it, it is older than `retention.ms`, or the
//! log after that record had at least `retention.bytes`.

use ottla_collections::OrdMap;

use super::Anomaly;
use super::polls::first_lost_offset;
use crate::history::{History, OpKind, Operation, Outcome, Tp};

/// Upper bound on the size of a record that is no longer in the log, and so cannot be measured.
const RECORD_BYTES_MAX: i64 = 2048;

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, final_log) in &history.final_logs {
        let deleted_to = deleted_up_to(&history.operations, tp);
        if final_log.log_start_offset <= deleted_to {
            continue;
        }
        // As in Apache Kafka, `retention.bytes` applies to the whole log, including uncommitted records. A replica may
        // therefore delete a segment because of records that it truncates later.
        let lost = final_log.retention_end_offset.saturating_sub(first_lost_offset(history, tp));
        let truncated = final_log.retention_uncommitted.max(lost);
        for (offset, timestamp) in acknowledged(history, tp).range(deleted_to..final_log.log_start_offset) {
            let is_old = final_log.retention_ms.is_some_and(|ms| final_log.now - timestamp > ms);
            let unmeasured = final_log.log_start_offset - offset - 1 + truncated;
            let retained_bytes = final_log.size_bytes + unmeasured * RECORD_BYTES_MAX;
            let exceeds_size = final_log.retention_bytes.is_some_and(|bytes| retained_bytes >= bytes);
            if !is_old && !exceeds_size {
                let detail = format!(
                    "{tp}@{offset} is below the log start offset {}, but was not covered by DeleteRecords and is \
                     within retention.ms={:?} and retention.bytes={:?}",
                    final_log.log_start_offset, final_log.retention_ms, final_log.retention_bytes
                );
                found.push(Anomaly { name: "retention-overreach", detail });
                break;
            }
        }
    }
    found
}

/// Returns the highest offset that any DeleteRecords request may have advanced the log start offset to, including
/// requests with an unknown outcome.
pub(super) fn deleted_up_to<'a>(operations: impl IntoIterator<Item = &'a Operation>, tp: &Tp) -> i64 {
    let mut highest = 0;
    for op in operations.into_iter().filter(|op| op.outcome != Outcome::Fail) {
        if let OpKind::DeleteRecords { tp: at, before, low_watermark } = &op.kind
            && at.may_equal(tp)
        {
            // `before` = -1 deletes up to the high watermark. Without a response, that could be any offset.
            let all = if *before < 0 && low_watermark.is_none() { i64::MAX } else { *before };
            highest = highest.max(low_watermark.unwrap_or(all));
        }
    }
    highest
}

/// Returns the timestamps of the acknowledged records by offset.
fn acknowledged(history: &History, tp: &Tp) -> OrdMap<i64, i64> {
    let mut out = OrdMap::new();
    for (op, at, values, base) in history.sends() {
        if let (true, Outcome::Ok, Some(base)) = (at == tp, op.outcome, base) {
            let valid = (base..).zip(values).filter(|(offset, _)| !history.is_invalidated(tp, *offset, op.completed));
            out.extend(valid.map(|(offset, (_, timestamp))| (offset, *timestamp)));
        }
    }
    out
}
