//! Detects `compaction-loss`: a compacted topic has lost the latest committed record of a key.

use ottla_collections::OrdMap;

use super::Anomaly;
use super::polls::newest;
use crate::client::value::key_of;
use crate::history::{History, Outcome, Tp};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, final_log) in history.final_logs.iter().filter(|(_, final_log)| final_log.is_compacted) {
        let newest = newest(final_log);
        let expected = observed_values(history, tp).into_iter().filter(|(offset, _)| {
            *offset >= final_log.log_start_offset && !final_log.transactions.is_uncommitted(*offset)
        });
        for (offset, id) in expected {
            let latest = newest.get(&key_of(id));
            if latest.is_none_or(|latest| *latest < offset) {
                let key = key_of(id);
                let detail =
                    format!("{tp}@{offset} had key {key}, but the latest record of that key is now at {latest:?}");
                found.push(Anomaly { name: "compaction-loss", detail });
            }
        }
    }
    found
}

/// Returns the acknowledged or consumed values by offset. If the simulated disk lost data to a dropped fsync, responses
/// that may predate the loss are ignored. This applies even below the first lost offset, because compaction may have
/// removed a record in favor of a newer record that the disk then lost.
fn observed_values(history: &History, tp: &Tp) -> OrdMap<i64, u64> {
    let is_authoritative =
        |offset, observed_at| !history.losses_of(tp).any(|loss| loss.may_outdate(offset, observed_at));
    let mut out = OrdMap::new();
    for (op, at, values, base) in history.sends() {
        if let (true, Outcome::Ok, Some(base)) = (at == tp, op.outcome, base) {
            let sent = (base..).zip(values.iter().map(|(id, _)| *id));
            out.extend(sent.filter(|(offset, _)| is_authoritative(*offset, op.completed)));
        }
    }
    for (op, at, _, response) in history.polls() {
        if at == tp {
            let read = response.records.iter().filter(|r| is_authoritative(r.offset, op.completed));
            out.extend(read.filter_map(|r| Some((r.offset, r.value.as_ref().ok()?.id))));
        }
    }
    out
}
