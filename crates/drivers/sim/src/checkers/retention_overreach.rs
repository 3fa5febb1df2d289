//! Detects `retention-overreach`: retention deleted a record that the policy requires it to keep.
//!
//! A record may be below the log start offset only if DeleteRecords covered it, it is older than `retention.ms`, or the
//! log after that record had at least `retention.bytes`.

use ottla_collections::{OrdMap, Order as _};

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Operation, Outcome, Tp};

const NAME: &str = "retention-overreach";

/// Upper bound on the size of a record that is no longer in the log, and so cannot be measured.
const RECORD_BYTES_MAX: i64 = 2048;

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, final_log) in &history.final_logs {
        let deleted_to = deleted_up_to(&history.operations, tp);
        for (offset, Acknowledged { timestamp, at, .. }) in acknowledged(history, tp).range(deleted_to..) {
            if history.exempts_invalidated(NAME, tp, *offset, *at) {
                continue;
            }

            let is_old = |now: i64| final_log.retention_ms.is_some_and(|ms| now - timestamp > ms);
            let exceeds_size = |truncated: i64| {
                let unmeasured = final_log.log_start_offset - offset - 1 + truncated.max(0);
                let retained_bytes = final_log.size_bytes + unmeasured * RECORD_BYTES_MAX;
                final_log.retention_bytes.is_some_and(|bytes| retained_bytes >= bytes)
            };
            let is_wrong = *offset < final_log.log_start_offset && !is_old(final_log.now) && !exceeds_size(0);

            let is_wrong = history
                .is_unexcused(NAME, is_wrong, Excuse::WrongClock, |it| is_old(final_log.now + it.max_clock_error_ms));
            // As in Apache Kafka, `retention.bytes` applies to the whole log, including uncommitted records. A replica
            // may therefore delete a segment because of records that it truncates or loses later.
            let is_wrong = history.is_unexcused(NAME, is_wrong, Excuse::UncommittedRecords, |circumstances| {
                circumstances.retentions.iter().filter(|retention| retention.tp == *tp).any(|retention| {
                    let lost = retention.end_offset.saturating_sub(circumstances.first_lost_offset(tp));
                    exceeds_size(retention.uncommitted.max(lost))
                })
            });
            if is_wrong {
                let detail = format!(
                    "{tp}@{offset} is below the log start offset {}, but was not covered by DeleteRecords and is \
                     within retention.ms={:?} and retention.bytes={:?}",
                    final_log.log_start_offset, final_log.retention_ms, final_log.retention_bytes
                );
                found.push(Anomaly { name: NAME, detail });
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

/// A record that its producer knows to be stored.
pub(super) struct Acknowledged {
    pub(super) timestamp: i64,
    /// When the producer sent it, in µs of simulation time.
    pub(super) sent_at: u64,
    /// When the producer learned that, in µs of simulation time.
    pub(super) at: u64,
}

/// Returns the acknowledged records by offset. If a dropped fsync has given an offset to two, it has the later one.
pub(super) fn acknowledged(history: &History, tp: &Tp) -> OrdMap<i64, Acknowledged> {
    let mut sends = Vec::from_iter(history.sends().filter(|(op, at, ..)| *at == tp && op.outcome == Outcome::Ok));
    sends.order_by_key(|(op, ..)| op.completed);

    let mut records = OrdMap::new();
    for (op, _, values, base) in sends {
        let Some(base) = base else { continue };
        for (offset, (_, timestamp)) in (base..).zip(values) {
            records.insert(offset, Acknowledged { timestamp: *timestamp, sent_at: op.invoked, at: op.completed });
        }
    }
    records
}
