//! Detects `duplicate`: a value is stored at two offsets although its producer was idempotent or did not retry.

use ottla_collections::{OrdMap, OrdSet};

use super::Anomaly;
use crate::history::{Excuse, History, OpKind};

const NAME: &str = "duplicate";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut may_repeat = OrdSet::new();
    for op in &history.operations {
        if let OpKind::Send { values, is_exactly_once: false, .. } = &op.kind {
            may_repeat.extend(values.iter().map(|(id, _)| *id));
        }
    }

    let mut places: OrdMap<_, OrdSet<_>> = OrdMap::new();
    // A retry by topic name may reach a re-created topic, so each topic id may hold the value once.
    for (tp, record) in history.observed_records(NAME).filter(|(tp, _)| tp.id.is_some()) {
        if let Ok(value) = &record.value {
            places.entry((value.id, tp.id)).or_default().insert((tp.clone(), record.offset));
        }
    }

    places
        .into_iter()
        .filter(|((id, _), places)| {
            let mut pairs = places.iter().zip(places.iter().skip(1));
            !may_repeat.contains(id)
                && history.is_unexcused(NAME, places.len() > 1, Excuse::ForgottenProducer, |circumstances| {
                    pairs.all(|((tp, first), (other, second))| {
                        tp == other && circumstances.may_have_forgotten(tp, *first, *second)
                    })
                })
        })
        .map(|((id, _), places)| {
            let places: Vec<_> = places.iter().map(|(tp, offset)| format!("{tp}@{offset}")).collect();
            Anomaly { name: NAME, detail: format!("value {id} is at {}", places.join(" and ")) }
        })
        .collect()
}
