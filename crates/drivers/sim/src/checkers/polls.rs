//! Splits a client's polls into uninterrupted sequences, and determines which records they must contain.

use ottla_collections::{OrdMap, OrdSet};

use crate::client::value::key_of;
use crate::history::{Excuse, FinalLog, History, OpKind, Operation, Outcome, PollResponse, ReadRecord, Tp};

/// Consecutive polls of one partition by one client, with no seek, rewind, assignment change, offset reset or skipped
/// corrupt record in between.
pub(super) struct PollSequence<'a> {
    pub(super) process: u32,
    pub(super) tp: &'a Tp,
    pub(super) polls: Vec<(&'a Operation, i64, &'a PollResponse)>,
}

/// Returns all poll sequences, leaving out polls whose topic id is unknown.
pub(super) fn poll_sequences(history: &History) -> Vec<PollSequence<'_>> {
    let mut restarts: OrdMap<_, Vec<&Operation>> = OrdMap::new();
    for op in &history.operations {
        if let OpKind::Own { tp, .. } | OpKind::Seek { tp, .. } | OpKind::Committed { tp, .. } = &op.kind {
            restarts.entry((op.process, &tp.topic, tp.partition)).or_default().push(op);
        }
    }

    // Counts how often the client had discarded its position in the partition before a poll. Polls with the same count
    // belong to the same assignment.
    let assignment = |poll: &Operation, tp: &Tp| {
        let all = restarts.get(&(poll.process, &tp.topic, tp.partition)).map_or(&[][..], Vec::as_slice);
        all.iter().filter(|op| op.invoked <= poll.invoked && discards_position(op, tp)).count()
    };

    let mut open: OrdMap<(u32, &Tp), (usize, PollSequence<'_>)> = OrdMap::new();
    let mut done = Vec::new();
    for op in &history.operations {
        let OpKind::Poll { tp, from, response } = &op.kind else { continue };
        let key = (op.process, tp);
        let Some(response) = response else {
            // These errors make the client change its position.
            if matches!(op.error, Some("OFFSET_OUT_OF_RANGE" | "CORRUPT_MESSAGE")) {
                done.extend(open.remove(&key).map(|(_, sequence)| sequence));
            }
            continue;
        };

        if tp.id.is_none() {
            // Before v13, Fetch identifies a topic by name only (KIP-516). This poll may have reached either a
            // re-created topic or its predecessor. Records from either topic advance the client's position, as in
            // Apache Kafka's consumer, so they end the client's current sequence.
            if !response.records.is_empty() {
                let is_affected = |(process, other): &(u32, &Tp)| *process == op.process && other.may_equal(tp);
                let affected: Vec<_> = open.keys().copied().filter(is_affected).collect();
                done.extend(affected.iter().filter_map(|key| open.remove(key)).map(|(_, sequence)| sequence));
            }
            continue;
        }

        let number = assignment(op, tp);
        // A client outside a group may rewind on purpose.
        let is_rewind = |polls: &[(&Operation, i64, &PollResponse)]| {
            let last = polls.iter().rev().find_map(|(.., response)| response.records.last());
            number == 0 && last.is_some_and(|last| *from <= last.offset)
        };
        if open.get(&key).is_some_and(|(open, sequence)| *open != number || is_rewind(&sequence.polls)) {
            done.extend(open.remove(&key).map(|(_, sequence)| sequence));
        }

        let new = || (number, PollSequence { process: op.process, tp, polls: Vec::new() });
        open.entry(key).or_insert_with(new).1.polls.push((op, *from, response));
    }

    done.extend(open.into_values().map(|(_, sequence)| sequence));
    done
}

/// Returns whether an assignment, a seek or an OffsetFetch shows that its client discarded its position in `tp`.
///
/// An OffsetFetch counts only if it succeeded for another topic of the same name, because the consumer has then
/// switched topics. Topic ids have no order, so stale metadata can make the consumer switch back to the deleted topic,
/// which it resumes at the committed offset. Until the coordinator confirms the other id, the consumer must keep its
/// position.
fn discards_position(op: &Operation, tp: &Tp) -> bool {
    !matches!(&op.kind, OpKind::Committed { tp: other, .. } if other.may_equal(tp) || op.outcome != Outcome::Ok)
}

/// Returns the records of the final log that no replica can have removed at any time. Replicas compact independently,
/// so in a replicated compacted topic only the latest record of each key qualifies.
pub(super) fn stable_records<'a>(history: &History, final_log: &'a FinalLog) -> impl Iterator<Item = &'a ReadRecord> {
    let newest = (history.is_replicated && final_log.is_compacted).then(|| newest(final_log));
    let is_newest = |record: &ReadRecord, newest: &OrdMap<u64, i64>| {
        record.value.as_ref().is_ok_and(|value| newest.get(&key_of(value.id)) == Some(&record.offset))
    };
    final_log.records.iter().filter(move |record| newest.as_ref().is_none_or(|newest| is_newest(record, newest)))
}

/// Returns the offset of the latest committed record of each key.
pub(super) fn newest(final_log: &FinalLog) -> OrdMap<u64, i64> {
    let committed = final_log.records.iter().filter(|record| !final_log.transactions.is_uncommitted(record.offset));
    let values = committed.filter_map(|record| Some((record.value.as_ref().ok()?, record.offset)));
    values.map(|(value, offset)| (key_of(value.id), offset)).collect()
}

/// Returns, per partition, the offsets of the records that stayed readable until the end of the simulation. With
/// `is_read_committed`, the offsets of aborted and open transactions are excluded.
pub(super) fn retained_offsets(history: &History, is_read_committed: bool) -> OrdMap<&Tp, OrdSet<i64>> {
    let mut retained_offsets = OrdMap::new();
    for (tp, final_log) in &history.final_logs {
        let offsets =
            stable_records(history, final_log).filter(|record| record.value.is_ok()).map(|record| record.offset);
        let is_hidden = |offset| is_read_committed && final_log.transactions.is_uncommitted(offset);
        retained_offsets.insert(tp, offsets.filter(|offset| !is_hidden(*offset)).collect());
    }
    retained_offsets
}

/// Returns whether a leader may have deleted a record by the time `at`, although the final log has it. A deletion that
/// was not confirmed may have reached no other replica, and a share group skips its records meanwhile.
pub(super) fn was_briefly_deleted(history: &History, tp: &Tp, offset: i64, at: u64) -> bool {
    history
        .operations
        .iter()
        .filter(|op| op.outcome == Outcome::Unknown && op.invoked <= at)
        .any(|op| matches!(&op.kind, OpKind::DeleteRecords { tp: own, before, .. } if own == tp && offset < *before))
}

/// Returns the first of the `offsets` that was skipped, unless a dropped fsync may have lost it for a while.
pub(super) fn first_unexcused(
    history: &History,
    check: &'static str,
    tp: &Tp,
    mut offsets: impl Iterator<Item = i64>,
    is_skipped: impl Fn(i64) -> bool,
) -> Option<i64> {
    offsets.find(|offset| {
        history.is_unexcused(check, is_skipped(*offset), Excuse::DroppedFsync, |it| *offset >= it.first_lost_offset(tp))
    })
}
