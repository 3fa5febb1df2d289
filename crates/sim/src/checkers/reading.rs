//! What one client read of a partition without a break.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::value::key_of;
use crate::history::{History, Operation, PollAnswer, ReadRecord, Tp, Truth, What};

/// Polls in a row of one client, each from where the one before ended: no seek, no change of its assignment and no reset came between.
pub(super) struct Reading<'a> {
    pub(super) process: u32,
    pub(super) tp: &'a Tp,
    pub(super) polls: Vec<(&'a Operation, i64, &'a PollAnswer)>,
}

/// Every reading of partitions of which the topic is known.
pub(super) fn readings(history: &History) -> Vec<Reading<'_>> {
    let mut owned: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for op in &history.operations {
        if let What::Own { tp, .. } = &op.what {
            owned.entry((op.process, &tp.topic, tp.partition)).or_default().push(op.invoked);
        }
    }
    // Which assignment a poll belongs to: how many began before it.
    let assignment = |op: &Operation, tp: &Tp| {
        let all = owned.get(&(op.process, &tp.topic, tp.partition)).map_or(&[][..], Vec::as_slice);
        all.iter().filter(|from| **from <= op.invoked).count()
    };
    let mut open: BTreeMap<(u32, &Tp), (usize, Reading<'_>)> = BTreeMap::new();
    let mut done = Vec::new();
    for op in &history.operations {
        let What::Poll { tp, from, answer } = &op.what else { continue };
        let key = (op.process, tp);
        let Some(answer) = answer else {
            // The client goes on elsewhere.
            if matches!(op.error, Some("OFFSET_OUT_OF_RANGE" | "CORRUPT_MESSAGE")) {
                done.extend(open.remove(&key).map(|(_, reading)| reading));
            }
            continue;
        };
        if tp.id.is_none() {
            // Before v13, Fetch names a topic without its id (KIP-516). While a re-created topic and its predecessor may
            // both be served, Apache Kafka's consumer also advances its position by records of either one.
            if !answer.records.is_empty() {
                let is_affected = |(process, other): &(u32, &Tp)| *process == op.process && other.may_be(tp);
                let affected: Vec<_> = open.keys().copied().filter(is_affected).collect();
                done.extend(affected.iter().filter_map(|key| open.remove(key)).map(|(_, reading)| reading));
            }
            continue;
        }
        let number = assignment(op, tp);
        // Whoever is in no group may read what it likes: it went back on purpose.
        let is_sought = |polls: &[(&Operation, i64, &PollAnswer)]| {
            let last = polls.iter().rev().find_map(|(.., answer)| answer.records.last());
            number == 0 && last.is_some_and(|last| *from <= last.offset)
        };
        if open.get(&key).is_some_and(|(open, reading)| *open != number || is_sought(&reading.polls)) {
            done.extend(open.remove(&key).map(|(_, reading)| reading));
        }
        let new = || (number, Reading { process: op.process, tp, polls: Vec::new() });
        open.entry(key).or_insert_with(new).1.polls.push((op, *from, answer));
    }
    done.extend(open.into_values().map(|(_, reading)| reading));
    done
}

/// The records at the end that were there from their beginning on, whoever led. Of a compacted topic, each replica drops older records of a key
/// when it likes: only the newest were there all the time.
pub(super) fn constant<'a>(history: &History, truth: &'a Truth) -> impl Iterator<Item = &'a ReadRecord> {
    let newest = (history.is_replicated && truth.is_compacted).then(|| newest(truth));
    let is_newest = |record: &ReadRecord, newest: &BTreeMap<u64, i64>| {
        record.value.as_ref().is_ok_and(|value| newest.get(&key_of(value.id)) == Some(&record.offset))
    };
    truth.records.iter().filter(move |record| newest.as_ref().is_none_or(|newest| is_newest(record, newest)))
}

/// Where the newest record of each key is.
pub(super) fn newest(truth: &Truth) -> BTreeMap<u64, i64> {
    let values = truth.records.iter().filter_map(|record| Some((record.value.as_ref().ok()?, record.offset)));
    values.map(|(value, offset)| (key_of(value.id), offset)).collect()
}

/// The offsets that hold a record at the end, by partition: they held it all the time, but for those that a disk lied about.
pub(super) fn lasting(history: &History) -> BTreeMap<&Tp, BTreeSet<i64>> {
    let mut lasting = BTreeMap::new();
    for (tp, truth) in &history.truth {
        let lied_from = lied_from(history, tp);
        let offsets = constant(history, truth).filter(|record| record.value.is_ok()).map(|record| record.offset);
        lasting.insert(tp, offsets.filter(|offset| *offset < lied_from).collect());
    }
    lasting
}

/// The first offset of a partition that a disk lied about; `i64::MAX` if none did.
pub(super) fn lied_from(history: &History, tp: &Tp) -> i64 {
    history.losses_of(tp).map(|loss| loss.from).min().unwrap_or(i64::MAX)
}
