//! Detects `consumer-misreport`: the share consumer returned a record that no leader had locked for it, or reported an
//! acknowledgement as confirmed that no leader had confirmed.

use super::Anomaly;
use super::deliveries::Deliveries;
use crate::history::{History, ShareOp, Tp};

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let deliveries = Deliveries::of(history);
    let wrong = history.share_operations().filter(|(op, kind)| match kind {
        ShareOp::Receive { member, tp, record, delivery_count } => {
            let mut earlier = deliveries.get(tp, record.offset).iter().filter(|it| it.op.completed < op.completed);
            !earlier.any(|it| (it.member, it.count) == (member, *delivery_count))
        }
        ShareOp::Confirm { member, tp, offsets } => !history.incarnations_of(tp).any(|topic| {
            let tp = Tp { id: Some(topic.id), ..tp.clone() };
            offsets.iter().all(|(offset, verdict)| {
                let own = deliveries.get(&tp, *offset).iter().filter(|it| it.member == &**member);
                own.flat_map(|it| it.confirmed()).any(|(it, sent)| sent == *verdict && it.completed < op.completed)
            })
        }),
        _ => false,
    });
    wrong.map(|(op, _)| Anomaly { name: "consumer-misreport", detail: op.to_string() }).collect()
}
