//! Detects `corrupted-record`: a record differs from what was sent, was never sent, or appears in the wrong partition.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{History, OpKind};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut sent = OrdMap::new();
    for op in &history.operations {
        if let OpKind::Send { tp, values, .. } = &op.kind {
            sent.extend(values.iter().map(|(id, timestamp)| (*id, (tp, *timestamp))));
        }
    }
    let mut found = Vec::new();
    for (tp, record) in history.observed_records() {
        let wrong = match &record.value {
            // If the simulated disk dropped an fsync, records may be corrupt on disk, and the broker serves them
            // unchanged.
            Err(_) if history.losses_of(tp).any(|loss| record.offset < 0 || record.offset >= loss.from) => None,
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
            found.push(Anomaly { name: "corrupted-record", detail });
        }
    }
    found
}
