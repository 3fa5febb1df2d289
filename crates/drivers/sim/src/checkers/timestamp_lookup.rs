//! Detects `timestamp-lookup`: a timestamp lookup did not return the first record whose timestamp is at or after the
//! requested one.

use super::Anomaly;
use super::polls::stable_records;
use super::retention_overreach::deleted_up_to;
use crate::history::{Circumstances, Excuse, History, OpKind, Operation, Outcome, Tp};

const NAME: &str = "timestamp-lookup";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        let OpKind::OffsetForTime { tp, timestamp, found: Some((offset, stamp)) } = &op.kind else { continue };
        let Some(final_log) = history.final_log(tp) else { continue };
        if history.exempts_invalidated(NAME, tp, *offset, op.completed) {
            continue;
        }
        let mut wrong = |why: String| {
            let detail = format!(
                "lookup of timestamp {timestamp} in {tp} returned offset {offset} with timestamp {stamp}: {why}"
            );
            found.push(Anomaly { name: NAME, detail });
        };
        if *offset >= 0 && stamp < timestamp {
            wrong("the record is older than the requested timestamp".to_owned());
        }
        let at = final_log.records.iter().find(|r| r.offset == *offset);
        if let Some(record) = at.filter(|r| r.value.is_ok() && r.timestamp != *stamp) {
            wrong(format!("the record has timestamp {}", record.timestamp));
        }

        // Look for an earlier record that also matches. An empty result cannot be checked, because matching records may
        // have been appended later.
        let earlier = stable_records(history, final_log).filter(|r| r.offset < *offset);
        let skipped = earlier.filter(|r| r.timestamp >= *timestamp).last();
        let is_exempt = history.exempts(NAME, Excuse::UndoneDeletion, |circumstances| {
            history.is_replicated && skipped.is_some_and(|it| was_deleted(history, circumstances, tp, it.offset, op))
        });
        if !is_exempt && let Some(record) = skipped {
            wrong(format!("offset {} has timestamp {}", record.offset, record.timestamp));
        }
    }

    found
}

/// Returns whether the leader may have lacked the record at `offset` during `lookup`, although the final log has it. As
/// in Apache Kafka, a leader deletes records before its followers do. If it fails in between, the next leader still has
/// them, and with another clock or other segments, its retention need not delete them again.
fn was_deleted(history: &History, circumstances: &Circumstances, tp: &Tp, offset: i64, lookup: &Operation) -> bool {
    let undone = history.operations.iter().filter(|deletion| may_be_undone_after(circumstances, deletion, lookup));
    offset < deleted_up_to(undone, tp) || circumstances.has_expired(tp, offset, lookup.completed)
}

/// Returns whether a DeleteRecords request may have been in effect during `lookup`, and then undone by a failover. Such
/// a request is not acknowledged.
fn may_be_undone_after(circumstances: &Circumstances, deletion: &Operation, lookup: &Operation) -> bool {
    deletion.outcome == Outcome::Unknown
        && !matches!(deletion.error, Some("OFFSET_OUT_OF_RANGE" | "POLICY_VIOLATION"))
        && deletion.invoked <= lookup.completed
        && circumstances.fault_windows.iter().any(|fault| fault.overlaps(deletion) && lookup.invoked <= fault.until)
}
