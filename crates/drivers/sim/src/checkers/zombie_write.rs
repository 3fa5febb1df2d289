//! Detects `zombie-write`: a batch is in the log although it was sent after a later producer with the same
//! transactional id had been initialized.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{History, OpKind};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut initialized: OrdMap<i64, Vec<_>> = OrdMap::new();
    for op in &history.operations {
        if let OpKind::InitTransactions { producer: Some(producer), .. } = op.kind {
            initialized.entry(producer.id).or_default().push((producer.epoch, op));
        }
    }

    let sends = history.sends().filter_map(|(op, _, values, _)| Some((values.first()?.0, op.invoked)));
    let sent_at: OrdMap<u64, u64> = sends.collect();
    let mut found = Vec::new();
    for (tp, batch) in history.transactional_batches() {
        let Some(sent_at) = batch.values.first().and_then(|id| sent_at.get(id)) else { continue };
        let mut inits = initialized.get(&batch.producer.id).into_iter().flatten();
        if let Some((_, init)) = inits.find(|(epoch, op)| *epoch > batch.producer.epoch && op.completed < *sent_at) {
            let detail = format!("{} sent {tp}@{} at {sent_at} us, after: {init}", batch.producer, batch.offsets.start);
            found.push(Anomaly { name: "zombie-write", detail });
        }
    }

    found
}
