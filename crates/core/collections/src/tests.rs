//! Compares the collections with those of the standard library.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::ops::Bound;

use proptest::collection::{self, btree_map, btree_set};
use proptest::prelude::*;
use schemars::schema_for;

use crate::chunks::Chunks;
use crate::{OrdMap, OrdSet, Order as _};

/// Large, so that a chunk has only eight entries and short runs split and merge many of them.
type Value = [u64; 64];
const CAPACITY: usize = Chunks::<u8, Value>::CAPACITY;

#[derive(Clone, Debug)]
enum Operation {
    Insert(u8),
    InsertRun(u8, u8),
    Count(u8),
    Remove(u8),
    RemoveRun(u8, u8),
    PopFirst,
    PopLast,
    RetainMultiples(u8),
    RetainOutside(u8, u8),
    SplitOff { key: u8, keeps_upper: bool },
    Range { start: Bound<u8>, end: Bound<u8>, directions: u64 },
}

fn operation() -> impl Strategy<Value = Operation> {
    let key = any::<u8>;
    prop_oneof![
        8 => key().prop_map(Operation::Insert),
        4 => (key(), 0..60u8).prop_map(|(key, count)| Operation::InsertRun(key, key.saturating_add(count))),
        2 => key().prop_map(Operation::Count),
        8 => key().prop_map(Operation::Remove),
        2 => (key(), 0..30u8).prop_map(|(key, count)| Operation::RemoveRun(key, key.saturating_add(count))),
        2 => Just(Operation::PopFirst),
        2 => Just(Operation::PopLast),
        1 => (1..6u8).prop_map(Operation::RetainMultiples),
        1 => (key(), key()).prop_map(|(start, end)| Operation::RetainOutside(start, end)),
        1 => (key(), any::<bool>()).prop_map(|(key, keeps_upper)| Operation::SplitOff { key, keeps_upper }),
        6 => any::<(Bound<u8>, Bound<u8>, u64)>()
            .prop_map(|(start, end, directions)| Operation::Range { start, end, directions }),
    ]
}

/// Takes the items from both ends, as the bits of `directions` say.
fn drain<T>(mut items: impl DoubleEndedIterator<Item = T>, mut directions: u64) -> Vec<T> {
    let (at_least, at_most) = items.size_hint();
    let next = || {
        directions = directions.rotate_left(1);
        if directions & 1 == 0 { items.next() } else { items.next_back() }
    };
    let drained: Vec<T> = core::iter::from_fn(next).collect();
    assert!((at_least..=at_most.unwrap_or(usize::MAX)).contains(&drained.len()));
    drained
}

fn assert_equivalent(map: &OrdMap<u8, Value>, model: &BTreeMap<u8, Value>) {
    assert!(map.iter().eq(model), "{:?} differs from {:?}", Vec::from_iter(map.keys()), model.keys());
    assert_eq!(map.len(), model.len());
    assert_eq!((map.first_key_value(), map.last_key_value()), (model.first_key_value(), model.last_key_value()));
    let sizes: Vec<usize> = map.0.list.iter().map(Vec::len).collect();
    assert!(sizes == [0] || sizes.iter().all(|size| (1..=CAPACITY).contains(size)), "{sizes:?}");
    assert!(sizes.windows(2).all(|pair| pair[0] + pair[1] > CAPACITY / 2), "{sizes:?}");
}

fn apply(operation: Operation, value: Value, map: &mut OrdMap<u8, Value>, model: &mut BTreeMap<u8, Value>) {
    // Evaluates an expression for both maps, and compares the results.
    macro_rules! both {
        (|$it:ident| $result:expr) => {
            assert_eq!(
                {
                    let $it = &mut *map;
                    $result
                },
                {
                    let $it = &mut *model;
                    $result
                }
            )
        };
    }
    match operation {
        Operation::Insert(key) => both!(|it| (it.get(&key).copied(), it.insert(key, value))),
        Operation::InsertRun(start, end) => both!(|it| it.extend((start..=end).map(|key| (key, value)))),
        Operation::Count(key) => both!(|it| *it.entry(key).and_modify(|value| value[0] += 1).or_insert(value)),
        Operation::Remove(key) => both!(|it| (it.contains_key(&key), it.remove_entry(&key))),
        Operation::RemoveRun(start, end) => (start..=end).for_each(|key| both!(|it| it.remove(&key))),
        Operation::PopFirst => both!(|it| it.pop_first()),
        Operation::PopLast => both!(|it| it.pop_last()),
        Operation::RetainMultiples(factor) => both!(|it| it.retain(|key, _| key % factor == 0)),
        Operation::RetainOutside(start, end) => both!(|it| it.retain(|key, _| !(start..=end).contains(key))),
        Operation::SplitOff { key, keeps_upper } => {
            let upper = (map.split_off(&key), model.split_off(&key));
            assert_equivalent(map, model);
            assert_equivalent(&upper.0, &upper.1);
            if keeps_upper {
                (*map, *model) = upper;
            }
        }
        Operation::Range { start, end, directions } => {
            let contains = |key: &u8| core::ops::RangeBounds::contains(&(start, end), key);
            let expected = drain(model.iter().filter(|(key, _)| contains(key)), directions);
            assert_eq!(drain(map.range((start, end)), directions), expected);
            map.range_mut((start, end)).for_each(|(_, value)| value[1] += 1);
            model.iter_mut().filter(|(key, _)| contains(key)).for_each(|(_, value)| value[1] += 1);
            both!(|it| drain(it.clone().into_iter(), directions));
        }
    }
}

proptest! {
    #[test]
    fn map_behaves_like_btree_map(operations in collection::vec(operation(), 0..150)) {
        let mut map = OrdMap::new();
        let mut model = BTreeMap::new();
        for (step, operation) in (0..).zip(operations) {
            apply(operation, [step; 64], &mut map, &mut model);
            assert_equivalent(&map, &model);
        }
        // The copy has other chunks, because its keys were inserted in ascending order.
        assert!(map == model.into_iter().collect());
    }

    #[test]
    fn order_behaves_like_a_stable_sort(mut items in collection::vec((0..8u8, any::<u8>()), 0..100)) {
        let mut expected = items.clone();
        expected.sort_by_key(|(key, _)| *key);
        items.order_by_key(|(key, _)| *key);
        assert_eq!(items, expected);
    }

    #[test]
    fn json_is_that_of_the_standard_library(model in btree_map("[a-c]", btree_set(0..8u8, 0..4), 0..4)) {
        type Ours = OrdMap<String, OrdSet<u8>>;
        let json = serde_json::to_string(&model).unwrap();
        assert_eq!(serde_json::to_string(&serde_json::from_str::<Ours>(&json).unwrap()).unwrap(), json);
        assert_eq!(schema_for!(Ours), schema_for!(BTreeMap<String, BTreeSet<u8>>));
    }

    #[test]
    fn set_behaves_like_btree_set(left in btree_set(0..8u8, 0..6), right in btree_set(0..8u8, 0..6)) {
        let copy = |set: &BTreeSet<u8>| set.iter().copied().collect::<OrdSet<u8>>();
        let mut ours = copy(&left);
        let mut other = copy(&right);
        assert!(ours.difference(&other).eq(left.difference(&right)));
        assert!(ours.intersection(&other).eq(left.intersection(&right)));
        assert!(ours.union(&other).eq(left.union(&right)));
        assert_eq!(ours.is_subset(&other), left.is_subset(&right));
        assert_eq!(ours.is_disjoint(&other), left.is_disjoint(&right));
        assert_eq!((ours == other, ours.cmp(&other)), (left == right, left.cmp(&right)));
        assert_eq!(format!("{ours:?}"), format!("{left:?}"));
        ours.append(&mut other);
        assert!(other.is_empty() && ours.iter().eq(left.union(&right)));
    }
}
