//! Merges state batches.
//!
//! Where batches overlap, the higher delivery count wins, and then the higher state. The result therefore does not
//! depend on the order of writes. The rule is part of the log format, because Apache Kafka replays updates with it.

use alloc::vec::Vec;

use ottla_protocol::ids::Offset;

use crate::calls::persister::values::{DeliveryState, StateBatch};

/// Merges `changes` into `stored`, which is sorted and disjoint, and drops all offsets below `start_offset`.
pub(super) fn merge(stored: &mut Vec<StateBatch>, changes: &[StateBatch], start_offset: Option<Offset>) {
    let start = start_offset.unwrap_or(Offset::ZERO);
    stored.drain(..stored.partition_point(|it| it.last_offset < start));

    if let Some(first) = stored.first_mut() {
        first.first_offset = first.first_offset.max(start);
    }

    let clipped = changes.iter().map(|it| StateBatch { first_offset: it.first_offset.max(start), ..*it });
    clipped.filter(|it| it.first_offset <= it.last_offset).for_each(|batch| insert(stored, batch));
}

fn insert(stored: &mut Vec<StateBatch>, new: StateBatch) {
    let first = new.first_offset.get();
    let last = new.last_offset.get();

    // Include the adjacent batches, which may be coalesced with the new one.
    let from = stored.partition_point(|it| it.last_offset.get() < first - 1);
    let to = stored.partition_point(|it| it.first_offset.get() - 1 <= last);
    let mut merged = Vec::with_capacity(to - from + 2);

    // The last offset that `merged` covers.
    let mut covered = -1;
    let mut extend = |like: &StateBatch, up_to: i64| {
        if covered < up_to && like.first_offset.get() <= up_to {
            let first_offset = like.first_offset.max(Offset::new(covered + 1));
            push(&mut merged, StateBatch { first_offset, last_offset: Offset::new(up_to), ..*like });
            covered = up_to;
        }
    };

    for old in &stored[from..to] {
        if rank(old) >= rank(&new) {
            extend(&new, old.first_offset.get() - 1);
        } else {
            extend(old, first - 1);
            extend(&new, last.min(old.last_offset.get()));
        }

        extend(old, old.last_offset.get());
    }

    extend(&new, last);
    stored.splice(from..to, merged);
}

fn push(batches: &mut Vec<StateBatch>, batch: StateBatch) {
    match batches.last_mut() {
        Some(last) if rank(last) == rank(&batch) && last.last_offset.next() == batch.first_offset => {
            last.last_offset = batch.last_offset;
        }
        _ => batches.push(batch),
    }
}

const fn rank(batch: &StateBatch) -> (i16, DeliveryState) {
    (batch.delivery_count, batch.state)
}

#[cfg(test)]
mod tests {
    use ottla_collections::OrdMap;
    use proptest::prelude::*;

    use super::*;

    fn batch() -> impl Strategy<Value = StateBatch> {
        (-2..30_i64, -2..12_i64, 0..5_i8, 1..3_i16).prop_map(|(first, len, state, delivery_count)| StateBatch {
            first_offset: Offset::new(first),
            last_offset: Offset::new(first + len),
            state: DeliveryState::from_code(state).unwrap(),
            delivery_count,
        })
    }

    fn offsets(batch: &StateBatch) -> impl Iterator<Item = (i64, (i16, DeliveryState))> {
        (batch.first_offset.get()..=batch.last_offset.get()).map(|offset| (offset, rank(batch)))
    }

    proptest! {
        #[test]
        fn batches_match_a_model_that_tracks_each_offset(
            writes in prop::collection::vec((prop::collection::vec(batch(), 0..4), 0..3_i64), 0..12),
        ) {
            let mut stored = Vec::new();
            let mut model = OrdMap::new();
            let mut start = 0;
            for (changes, advance) in writes {
                start += advance;
                merge(&mut stored, &changes, Some(Offset::new(start)));
                for (offset, rank) in changes.iter().flat_map(offsets) {
                    model.entry(offset).and_modify(|old| *old = rank.max(*old)).or_insert(rank);
                }
                model.retain(|offset, _| *offset >= start);
                prop_assert_eq!(Vec::from_iter(stored.iter().flat_map(offsets)), Vec::from_iter(model.clone()));
                let is_apart = |a: &StateBatch, b: &StateBatch| a.last_offset.next() < b.first_offset;
                prop_assert!(stored.is_sorted_by(|a, b| rank(a) != rank(b) || is_apart(a, b)));
            }
        }
    }

    #[test]
    fn the_highest_offset_does_not_overflow() {
        let first_offset = Offset::ZERO;
        let last_offset = Offset::new(i64::MAX);
        let all = |state| StateBatch { first_offset, last_offset, state, delivery_count: 1 };
        let mut stored = Vec::new();
        merge(
            &mut stored,
            &[DeliveryState::Available, DeliveryState::Archived, DeliveryState::Available].map(all),
            None,
        );
        assert_eq!(stored, [all(DeliveryState::Archived)]);
    }
}
