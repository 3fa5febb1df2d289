//! Detects `inherited-offsets`: a partition's end offset exceeds the number of records sent to it, so it inherited the
//! log of a deleted topic with the same name.
//!
//! Offsets start at 0, and each record or transaction marker takes one offset. An end offset in a response must
//! therefore not exceed the number of records sent before the response arrived, plus the number of markers below that
//! end offset.

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::TopicId;

use super::Anomaly;
use crate::history::{Excuse, History, OpKind, Operation, Outcome, Tp};

const NAME: &str = "inherited-offsets";

/// The number of records sent so far to one topic name and partition.
#[derive(Default)]
struct Sent {
    by_id: OrdMap<TopicId, i64>,
    by_name: i64,
}

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut sends: Vec<_> = history.sends().collect();
    sends.order_by_key(|(op, ..)| op.invoked);

    let mut sends = sends.into_iter().peekable();
    let mut ends: Vec<_> = history.operations.iter().filter_map(|op| reported_end(op).map(|end| (op, end))).collect();
    ends.order_by_key(|(op, _)| op.completed);

    let mut sent: OrdMap<_, Sent> = OrdMap::new();
    let mut known_ends: OrdMap<&Tp, i64> = OrdMap::new();

    // Each send so far, as (partition, lowest offset of its first attempt, acknowledged offset, number of records).
    let mut attempts = Vec::new();
    let mut found = Vec::new();
    for (op, (tp, end)) in ends {
        while let Some((_, to, values, base)) = sends.next_if(|(send, ..)| send.invoked <= op.completed) {
            // The first attempt was written at or after the end that was known when the send began.
            let first = known_ends.get(to).copied().unwrap_or(0);
            let count = i64::try_from(values.len()).unwrap_or(i64::MAX);
            attempts.push((to, first, base.unwrap_or(i64::MAX), count));
            let sent = sent.entry((&to.topic, to.partition)).or_default();
            *to.id.map_or(&mut sent.by_name, |id| sent.by_id.entry(id).or_default()) += count;
        }
        known_ends.entry(tp).and_modify(|known| *known = end.max(*known)).or_insert(end);
        let Some(id) = tp.id else { continue };
        let max_end = sent
            .get(&(&tp.topic, tp.partition))
            .map_or(0, |sent| sent.by_name + sent.by_id.get(&id).copied().unwrap_or(0));
        let markers = history.final_log(tp).map_or(0, |log| log.transactions.markers.partition_point(|at| *at < end));
        let excess = end - max_end.saturating_add_unsigned(markers as u64);

        // With either excuse, the log may hold both a record and its retry.
        let is_wrong = history.is_unexcused(NAME, excess > 0, Excuse::DroppedFsync, |it| it.has_loss(tp));
        if history.is_unexcused(NAME, is_wrong, Excuse::ForgottenProducer, |circumstances| {
            let own = attempts.iter().filter(|(to, ..)| to.may_equal(tp));
            let repeated = own.filter(|(to, first, base, _)| circumstances.may_have_forgotten(to, *first, *base));
            excess <= repeated.map(|(.., count)| count).sum::<i64>()
        }) {
            let detail = format!(
                "{tp} had end offset {end} at {} us, but only {max_end} records had been sent to it",
                op.completed
            );
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}

/// Returns the end offset that a response reports, with its partition.
fn reported_end(op: &Operation) -> Option<(&Tp, i64)> {
    match &op.kind {
        _ if op.outcome != Outcome::Ok => None,
        OpKind::Poll { tp, response: Some(response), .. } => Some((tp, response.high_watermark)),
        OpKind::EndOffset { tp, offset: Some(end) } => Some((tp, *end)),
        OpKind::Send { tp, values, base_offset: Some(base), .. } => {
            Some((tp, base + i64::try_from(values.len()).unwrap_or(i64::MAX)))
        }
        _ => None,
    }
}
