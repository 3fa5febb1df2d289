//! Detects `inconsistent-offset`: two different values were read or acknowledged at the same offset of a partition.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{History, Outcome};

const NAME: &str = "inconsistent-offset";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut at: OrdMap<_, u64> = OrdMap::new();
    let mut found = Vec::new();
    let mut observe = |tp: &crate::history::Tp, offset: i64, id: u64, source: &str| {
        if tp.id.is_none() {
            return;
        }

        let first = *at.entry((tp.clone(), offset)).or_insert(id);
        if first != id {
            let detail = format!("{tp} offset {offset} holds value {first}, and value {id} ({source})");
            found.push(Anomaly { name: NAME, detail });
        }
    };

    for (tp, record) in history.observed_records(NAME) {
        if let Ok(value) = &record.value {
            observe(tp, record.offset, value.id, "read");
        }
    }

    for (op, tp, values, base) in history.sends().filter(|(op, ..)| op.outcome == Outcome::Ok) {
        if let Some(base) = base {
            for (offset, (id, _)) in (base..).zip(values) {
                if history.exempts_invalidated(NAME, tp, offset, op.completed) {
                    continue;
                }
                observe(tp, offset, *id, &format!("acknowledged to process {} at {} us", op.process, op.completed));
            }
        }
    }

    found.dedup();
    found
}
