//! Detects `corrupted-record`: a record differs from what was sent, was never sent, or appears in the wrong partition.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{Excuse, History, OpKind};

const NAME: &str = "corrupted-record";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut sent = OrdMap::new();
    for op in &history.operations {
        if let OpKind::Send { tp, values, .. } = &op.kind {
            sent.extend(values.iter().map(|(id, timestamp)| (*id, (tp, *timestamp))));
        }
    }

    let mut found = Vec::new();
    for (tp, record) in history.observed_records(NAME) {
        // If the simulated disk dropped an fsync, records may be corrupt on disk, and the broker serves them unchanged.
        if history.exempts(NAME, Excuse::DroppedFsync, |circumstances| {
            record.value.is_err()
                && circumstances.losses_of(tp).any(|loss| record.offset < 0 || record.offset >= loss.from)
        }) {
            continue;
        }

        let wrong = match &record.value {
            Err(why) => Some(why.clone()),
            Ok(value) => match sent.get(&value.id) {
                None => Some(format!("value {} was never sent", value.id)),
                Some((sent_to, _))
                    if !sent_to.has_same_name(tp) || value.topic != tp.topic || value.partition != tp.partition =>
                {
                    Some(format!("value {} was sent to {sent_to}", value.id))
                }
                Some((_, timestamp)) if *timestamp != record.timestamp => {
                    Some(format!("value {} was sent with timestamp {timestamp}, not {}", value.id, record.timestamp))
                }
                Some(_) => None,
            },
        };
        if let Some(why) = wrong {
            let detail = format!("{tp}@{}: {why}", record.offset);
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
