//! Detects `offset-mismatch`: a value was read at a different offset than the one acknowledged to its producer.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Outcome};

const NAME: &str = "offset-mismatch";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut acked = OrdMap::new();
    let mut found = Vec::new();
    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        let OpKind::Send { tp, values, acks, base_offset, .. } = &op.kind else { continue };
        match base_offset {
            Some(base) if *base >= 0 => {
                let valid = (*base..)
                    .zip(values)
                    .filter(|(offset, _)| !history.exempts_invalidated(NAME, tp, *offset, op.completed));
                acked.extend(valid.map(|(offset, (id, _))| (*id, (tp.clone(), offset))));
            }
            _ if *acks == 0 => {}
            other => {
                let detail = format!(
                    "process {} received an ack with offset {other:?} for values {values:?} on {tp}",
                    op.process
                );
                found.push(Anomaly { name: NAME, detail });
            }
        }
    }

    for (tp, record) in history.observed_records(NAME).filter(|(tp, _)| tp.id.is_some()) {
        let Ok(value) = &record.value else { continue };
        if let Some((acked_tp, offset)) = acked.get(&value.id)
            && acked_tp == tp
            && history.is_unexcused(NAME, *offset != record.offset, Excuse::ForgottenProducer, |circumstances| {
                circumstances.may_have_forgotten(tp, record.offset, *offset)
            })
        {
            let detail = format!(
                "value {} was acknowledged at {acked_tp}@{offset} but read at {tp}@{}",
                value.id, record.offset
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
