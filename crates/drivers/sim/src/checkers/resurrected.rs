//! Detects `resurrected`: a deleted record or topic is served again, or a re-created topic serves a record of its
//! predecessor.

use ottla_collections::OrdMap;

use super::Anomaly;
use crate::history::{Excuse, History, MachineFault, OpKind, Operation, Outcome, Tp};

const NAME: &str = "resurrected";

pub(super) fn check(history: &History) -> Vec<Anomaly> {
    let mut found = deleted_records(history);
    found.extend(deleted_topics(history));
    found.extend(inherited_records(history));
    found
}

/// A poll sent after a DeleteRecords response must not return records below the low watermark.
fn deleted_records(history: &History) -> Vec<Anomaly> {
    let mut bounds: OrdMap<_, Vec<(u64, i64)>> = OrdMap::new();
    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        if let OpKind::DeleteRecords { tp, low_watermark: Some(low), .. } = &op.kind {
            bounds.entry(tp).or_default().push((op.completed, *low));
        }
    }

    let mut found = Vec::new();

    // A deposed leader does not learn of the deletions that its successor confirms.
    let is_authoritative = |op: &Operation, tp: &Tp| tp.id.is_some() && !history.exempts_stale(NAME, op);
    for (op, tp, _, response) in history.polls().filter(|(op, tp, ..)| is_authoritative(op, tp)) {
        let known = bounds.get(tp).into_iter().flatten().filter(|(at, _)| *at < op.invoked);
        // Skip corrupt batches, whose offsets are unknown.
        let mut resurrected = Vec::new();
        for (at, low) in known {
            let read = response.records.iter().filter(|r| r.value.is_ok() && r.offset < *low);
            resurrected.extend(read.map(|r| (r.offset, *low, *at)));
        }

        // Offsets that were lost to a dropped fsync after the deletion may be reused.
        if history.is_unexcused(NAME, !resurrected.is_empty(), Excuse::DroppedFsync, |circumstances| {
            resurrected.retain(|(offset, _, at)| !circumstances.is_invalidated(tp, *offset, *at));
            resurrected.is_empty()
        }) && let Some((offset, bound, _)) = resurrected.iter().min()
        {
            let detail =
                format!("{tp}@{offset} was read at {} us although records below {bound} were deleted", op.completed);
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}

/// A request sent after a topic's deletion was confirmed must not find the topic.
fn deleted_topics(history: &History) -> Vec<Anomaly> {
    let mut found = Vec::new();
    for op in history.operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        let (topic, id) = match &op.kind {
            OpKind::DescribeTopic { topic, id: Some(id) } => (topic, Some(*id)),
            // With acks=0 there is no response to prove that the topic existed.
            OpKind::Send { acks: 0, .. } => continue,
            kind => match kind.tp() {
                Some(Tp { topic, id, .. }) => (topic, *id),
                None => continue,
            },
        };

        let mut candidates = history
            .incarnations
            .iter()
            .filter(|incarnation| incarnation.topic == *topic && id.is_none_or(|id| id == incarnation.id));
        if !history.incarnations.is_empty()
            && !candidates.any(|incarnation| incarnation.may_exist(op.invoked, op.completed))
        {
            let detail = format!("topic {topic} was deleted but found at {} us: {}", op.completed, op.kind);
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}

/// A record sent to one topic must not be read from another topic with the same name.
fn inherited_records(history: &History) -> Vec<Anomaly> {
    let mut sent: OrdMap<u64, (&Operation, &Tp)> = OrdMap::new();
    for (op, tp, values, _) in history.sends() {
        sent.extend(values.iter().map(|(id, _)| (*id, (op, tp))));
    }

    let mut found = Vec::new();
    for (tp, record) in history.observed_records(NAME) {
        let Ok(value) = &record.value else { continue };
        if tp.id.is_none() {
            continue;
        }

        let Some((op, sent_to)) = sent.get(&value.id) else { continue };
        let until = if op.outcome == Outcome::Ok { op.completed } else { u64::MAX };
        let may_exist = |until| history.incarnations_of(tp).any(|incarnation| incarnation.may_exist(op.invoked, until));
        let may_hold = sent_to.may_equal(tp) && may_exist(until);
        let is_inherited = sent_to.has_same_name(tp) && !may_hold && !history.incarnations.is_empty();

        // A network partition can hold back an attempt until after its retry has succeeded. Before v13, Produce
        // identifies a topic by name only, so that attempt may reach a re-created topic.
        if history.is_unexcused(NAME, is_inherited, Excuse::LateRequest, |circumstances| {
            let mut isolations =
                circumstances.fault_windows.iter().filter(|window| window.kind == MachineFault::Isolated);
            isolations.any(|window| window.overlaps(op) && may_exist(window.until))
        }) {
            let detail = format!("value {} was sent to {sent_to} and is at {tp}@{}", value.id, record.offset);
            found.push(Anomaly { name: NAME, detail });
        }
    }

    found
}
