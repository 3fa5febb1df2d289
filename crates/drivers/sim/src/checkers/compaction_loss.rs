//! Detects `compaction-loss`: a compacted topic has lost the latest committed record of a key.

use super::Anomaly;
use super::polls::newest;
use crate::client::value::key_of;
use crate::history::{Excuse, History, Outcome, Tp};

const NAME: &str = "compaction-loss";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, final_log) in history.final_logs.iter().filter(|(_, final_log)| final_log.is_compacted) {
        let newest = newest(final_log);
        for (offset, id, observed_at) in observed_values(history, tp) {
            if offset < final_log.log_start_offset || final_log.transactions.is_uncommitted(offset) {
                continue;
            }

            let key = key_of(id);
            let latest = newest.get(&key);
            let is_lost = latest.is_none_or(|latest| *latest < offset);
            // The excuse applies even below the first lost offset, because compaction may have removed a record in
            // favor of a newer record that the disk then lost.
            if history.is_unexcused(NAME, is_lost, Excuse::DroppedFsync, |circumstances| {
                circumstances.losses_of(tp).any(|loss| loss.may_outdate(offset, observed_at))
            }) {
                let detail =
                    format!("{tp}@{offset} had key {key}, but the latest record of that key is now at {latest:?}");
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    found
}

/// Returns each acknowledgement and each read of a value, as (offset, value id, time of the response).
fn observed_values(history: &History, tp: &Tp) -> Vec<(i64, u64, u64)> {
    let mut out = Vec::new();
    for (op, at, values, base) in history.sends() {
        if let (true, Outcome::Ok, Some(base)) = (at == tp, op.outcome, base) {
            out.extend((base..).zip(values).map(|(offset, (id, _))| (offset, *id, op.completed)));
        }
    }

    for (op, at, _, response) in history.polls() {
        if at == tp {
            out.extend(
                response.records.iter().filter_map(|r| Some((r.offset, r.value.as_ref().ok()?.id, op.completed))),
            );
        }
    }

    out
}
