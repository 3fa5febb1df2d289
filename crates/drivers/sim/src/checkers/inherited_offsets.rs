//! Detects `inherited-offsets`: a partition's end offset exceeds the number of records sent to it, so it inherited the
//! log of a deleted topic with the same name.
//!
//! Offsets start at 0, and each record or transaction marker takes one offset. An end offset in a response must
//! therefore not exceed the number of records sent before the response arrived, plus the number of markers below that
//! end offset.

use ottla_collections::OrdMap;
use ottla_protocol::ids::TopicId;

use super::Anomaly;
use crate::history::{History, OpKind, Operation, Outcome, Tp};

/// The number of records sent so far to one topic name and partition.
#[derive(Default)]
struct Sent {
    by_id: OrdMap<TopicId, i64>,
    by_name: i64,
}

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut sends: Vec<_> = history.sends().collect();
    sends.sort_by_key(|(op, ..)| op.invoked);
    let mut sends = sends.into_iter().peekable();
    let mut ends: Vec<_> = history.operations.iter().filter_map(|op| reported_end(op).map(|end| (op, end))).collect();
    ends.sort_by_key(|(op, _)| op.completed);
    let mut sent: OrdMap<_, Sent> = OrdMap::new();
    let mut known_ends: OrdMap<&Tp, i64> = OrdMap::new();
    let mut found = Vec::new();
    for (op, (tp, end)) in ends {
        while let Some((_, to, values, base)) = sends.next_if(|(send, ..)| send.invoked <= op.completed) {
            // The first attempt was written at or after the end that was known when the send began.
            let first = known_ends.get(to).copied().unwrap_or(0);
            let copies = 1 + usize::from(history.may_have_forgotten(to, first, base.unwrap_or(i64::MAX)));
            let count = i64::try_from(values.len() * copies).unwrap_or(i64::MAX);
            let sent = sent.entry((&to.topic, to.partition)).or_default();
            *to.id.map_or(&mut sent.by_name, |id| sent.by_id.entry(id).or_default()) += count;
        }
        known_ends.entry(tp).and_modify(|known| *known = end.max(*known)).or_insert(end);
        let Some(id) = tp.id else { continue };
        let max_end = sent
            .get(&(&tp.topic, tp.partition))
            .map_or(0, |sent| sent.by_name + sent.by_id.get(&id).copied().unwrap_or(0));
        let markers = history.final_log(tp).map_or(0, |log| log.transactions.markers.partition_point(|at| *at < end));
        // If the simulated disk dropped an fsync, the log may hold both a record and its retry.
        if end > max_end.saturating_add_unsigned(markers as u64) && history.losses_of(tp).next().is_none() {
            let detail = format!(
                "{tp} had end offset {end} at {} us, but only {max_end} records had been sent to it",
                op.completed
            );
            found.push(Anomaly { name: "inherited-offsets", detail });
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
