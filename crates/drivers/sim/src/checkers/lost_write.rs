//! Detects `lost-write` and `lost-tail`: an acknowledged value was never read and is missing from the final log,
//! although its offset is at or above that log's start offset. `lost-write` applies if a reader got past its offset,
//! and `lost-tail` otherwise. Compacted topics are checked in `compaction_loss.rs`.

use ottla_collections::{OrdMap, OrdSet};

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Operation, Outcome, Tp};

const NAME: &str = "lost-write";

/// Returns the acknowledged values that were never read and are not in the final log, with their acknowledged offsets.
fn missing(history: &History) -> Vec<(&Operation, &Tp, u64, Option<i64>)> {
    let seen: OrdSet<u64> = history
        .observed_records(NAME)
        .filter_map(|(_, record)| record.value.as_ref().ok())
        .map(|value| value.id)
        .collect();

    let mut out = Vec::new();
    for (op, tp, values, base) in history.sends() {
        let is_acked = matches!(op.kind, OpKind::Send { acks, .. } if acks != 0) && op.outcome == Outcome::Ok;
        if !is_acked || is_compacted(history, tp) || tp.id.is_none() {
            continue;
        }

        for (i, (id, _)) in (0..).zip(values) {
            let offset = base.map(|b| b + i);
            let is_missing = !seen.contains(id) && !may_be_deleted(history, tp, offset);
            if history.is_unexcused(NAME, is_missing, Excuse::DroppedFsync, |circumstances| {
                offset.is_some_and(|offset| circumstances.is_invalidated(tp, offset, op.completed))
            }) {
                out.push((op, tp, *id, offset));
            }
        }
    }

    out
}

fn is_compacted(history: &History, tp: &Tp) -> bool {
    history.final_log(tp).is_some_and(|final_log| final_log.is_compacted)
}

/// Returns whether retention or DeleteRecords may have removed the record, that is, whether it is below the final log
/// start offset. All records of a deleted topic qualify.
fn may_be_deleted(history: &History, tp: &Tp, offset: Option<i64>) -> bool {
    let start = history.final_log(tp).map_or(i64::MAX, |final_log| final_log.log_start_offset);
    offset.is_none_or(|offset| offset < start)
}

/// Returns the highest offset delivered to any reader, per partition.
fn highest_read(history: &History) -> OrdMap<&Tp, i64> {
    let mut highest = OrdMap::new();
    for (_, tp, _, response) in history.polls() {
        for record in &response.records {
            let top = highest.entry(tp).or_insert(record.offset);
            *top = (*top).max(record.offset);
        }
    }
    highest
}

fn describe((op, tp, id, offset): (&Operation, &Tp, u64, Option<i64>)) -> String {
    let offset = offset.map_or("unknown".to_owned(), |o| o.to_string());
    format!(
        "value {id}, acknowledged to process {} at {} us for {tp} offset {offset}, is lost",
        op.process, op.completed
    )
}

pub(super) fn check_interior(history: &History) -> Vec<Anomaly> {
    let highest_read = highest_read(history);
    let lost =
        missing(history).into_iter().filter(|(_, tp, _, offset)| is_below_highest_read(&highest_read, tp, *offset));
    lost.map(|m| Anomaly { name: NAME, detail: describe(m) }).collect()
}

pub(super) fn check_tail(history: &History) -> Vec<Anomaly> {
    let highest_read = highest_read(history);
    let lost =
        missing(history).into_iter().filter(|(_, tp, _, offset)| !is_below_highest_read(&highest_read, tp, *offset));
    lost.map(|m| Anomaly { name: "lost-tail", detail: describe(m) }).collect()
}

fn is_below_highest_read(highest_read: &OrdMap<&Tp, i64>, tp: &Tp, offset: Option<i64>) -> bool {
    offset.is_some_and(|offset| highest_read.get(tp).is_some_and(|top| offset < *top))
}
