//! Detects `timestamp-lookup`: a timestamp lookup did not return the first record whose timestamp is at or after the
//! requested one.

use super::Anomaly;
use super::polls::stable_records;
use super::retention_overreach::deleted_up_to;
use crate::history::{History, OpKind, Operation, Outcome};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        let OpKind::OffsetForTime { tp, timestamp, found: Some((offset, stamp)) } = &op.kind else { continue };
        let Some(final_log) = history.final_log(tp) else { continue };
        if history.is_invalidated(tp, *offset, op.completed) {
            continue;
        }
        let mut wrong = |why: String| {
            let detail = format!(
                "lookup of timestamp {timestamp} in {tp} returned offset {offset} with timestamp {stamp}: {why}"
            );
            found.push(Anomaly { name: "timestamp-lookup", detail });
        };
        if *offset >= 0 && stamp < timestamp {
            wrong("the record is older than the requested timestamp".to_owned());
        }
        let at = final_log.records.iter().find(|r| r.offset == *offset);
        if let Some(record) = at.filter(|r| r.value.is_ok() && r.timestamp != *stamp) {
            wrong(format!("the record has timestamp {}", record.timestamp));
        }
        // As in Apache Kafka, a deposed leader applies retention on its own, so it may have deleted earlier matches.
        let has_retention = final_log.retention_ms.is_some() || final_log.retention_bytes.is_some();
        if history.exempts("timestamp-lookup", has_retention && history.may_be_stale(op)) {
            continue;
        }
        let start = deleted_up_to(history.operations.iter().filter(|it| may_be_undone_after(history, it, op)), tp);
        // Look for an earlier record that also matches. An empty result cannot be checked, because matching records may
        // have been appended later.
        let mut earlier = stable_records(history, final_log).filter(|r| (start..*offset).contains(&r.offset));
        if let Some(record) = earlier.find(|r| r.timestamp >= *timestamp) {
            wrong(format!("offset {} has timestamp {}", record.offset, record.timestamp));
        }
    }
    found
}

/// Returns whether a DeleteRecords request may have been in effect during `lookup`, although the final log has the
/// records. As in Apache Kafka, a leader deletes records before its followers do. If the leader fails in between, the
/// request is not acknowledged, and the next leader still has the records.
fn may_be_undone_after(history: &History, deletion: &Operation, lookup: &Operation) -> bool {
    history.is_replicated
        && deletion.outcome == Outcome::Unknown
        && !matches!(deletion.error, Some("OFFSET_OUT_OF_RANGE" | "POLICY_VIOLATION"))
        && deletion.invoked <= lookup.completed
        && history.fault_windows.iter().any(|fault| fault.overlaps(deletion) && lookup.invoked <= fault.until)
}
