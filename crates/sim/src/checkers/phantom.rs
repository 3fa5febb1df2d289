//! A6: a reader was given a record that is gone later, although neither retention nor compaction removed it. (If another record has taken its
//! offset, A1 tells.)

use std::collections::BTreeSet;

use super::Anomaly;
use super::reading::{lied_from, newest};
use crate::client::value::key_of;
use crate::history::History;

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for (tp, truth) in &history.truth {
        let must_stay = truth.log_start_offset..lied_from(history, tp);
        let held: BTreeSet<i64> = truth.records.iter().map(|record| record.offset).collect();
        let newest = newest(truth);
        // The disk may have taken the newer record for which compaction removed this one.
        let is_superseded = |id, offset| {
            must_stay.end < i64::MAX || newest.get(&key_of(id)).is_some_and(|newest: &i64| *newest > offset)
        };
        for (op, _, _, answer) in history.polls().filter(|(_, polled, ..)| *polled == tp) {
            for record in &answer.records {
                if let Ok(value) = &record.value
                    && must_stay.contains(&record.offset)
                    && !held.contains(&record.offset)
                    && !(truth.is_compacted && is_superseded(value.id, record.offset))
                {
                    let detail = format!(
                        "process {} read value {} from {tp}@{} at {} us, and it is gone",
                        op.process, value.id, record.offset, op.completed
                    );
                    found.push(Anomaly { code: "A6", name: "phantom", detail });
                }
            }
        }
    }
    found
}
