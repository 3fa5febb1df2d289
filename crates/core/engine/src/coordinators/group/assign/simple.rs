//! The `simple` assignor of share groups (KIP-932).
//!
//! Topics that have the same subscribers form a pool. Within a pool, all partitions get the same number of members,
//! which is the lowest that leaves no member idle, and the members' partition counts differ by at most one. Members
//! keep their previous partitions where that balance allows it.

use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};

use super::{Partitions, Subscriber, TopicIdPartition, subscribers};

/// Assigns the `assignable` partitions of the subscribed topics. Returns the targets in the order of `members`.
#[must_use]
pub fn simple(members: &[Subscriber], assignable: &Partitions) -> Vec<Partitions> {
    let mut pools = OrdMap::<Vec<usize>, Vec<TopicIdPartition>>::new();
    for (topic, subscribers) in subscribers(members) {
        if let Some(partitions) = assignable.get(&topic).filter(|partitions| !partitions.is_empty()) {
            pools.entry(subscribers).or_default().extend(partitions.iter().map(|partition| (topic, *partition)));
        }
    }

    let mut targets = vec![Partitions::new(); members.len()];
    for (indexes, partitions) in pools {
        let pool: Vec<&Subscriber> = indexes.iter().map(|index| &members[*index]).collect();
        for ((topic, partition), holders) in partitions.iter().zip(assign_pool(&pool, &partitions)) {
            for holder in holders {
                targets[indexes[holder]].entry(*topic).or_default().insert(*partition);
            }
        }
    }

    targets
}

/// Returns the members of each partition, as indexes into `members`. `partitions` must be sorted.
fn assign_pool(members: &[&Subscriber], partitions: &[TopicIdPartition]) -> Vec<Vec<usize>> {
    let sharing = members.len().div_ceil(partitions.len());
    let slots = sharing * partitions.len();
    let quota = slots / members.len();
    let mut above_quota = slots % members.len();
    let mut holders = vec![Vec::new(); partitions.len()];

    let mut loads = vec![0; members.len()];
    let topics: OrdSet<_> = partitions.iter().map(|(topic, _)| topic).collect();
    for limit in [quota, quota + 1] {
        for (member, subscriber) in members.iter().enumerate() {
            let previous = topics.iter().filter_map(|topic| subscriber.target.get_key_value(topic));
            let previous = previous.flat_map(|(topic, ids)| ids.iter().map(|id| (*topic, *id)));
            for index in previous.filter_map(|partition| partitions.binary_search(&partition).ok()) {
                if loads[member] == limit || (loads[member] == quota && above_quota == 0) {
                    break;
                }

                if holders[index].len() < sharing && !holders[index].contains(&member) {
                    above_quota -= usize::from(loads[member] == quota);
                    holders[index].push(member);
                    loads[member] += 1;
                }
            }
        }
    }

    let mut by_load: OrdSet<(usize, usize)> = loads.into_iter().zip(0..).collect();
    for holders in &mut holders {
        while holders.len() < sharing {
            let free = by_load.iter().find(|(_, member)| !holders.contains(member));
            let (load, member) = *free.expect("a partition needs no more members than the pool has");
            by_load.remove(&(load, member));
            by_load.insert((load + 1, member));
            holders.push(member);
        }
    }

    holders
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use ottla_protocol::ids::{PartitionId, Uuid};
    use proptest::prelude::*;

    use super::*;

    fn assignable(counts: &[i32]) -> Partitions {
        counts
            .iter()
            .zip(1..)
            .map(|(count, id)| (Uuid::from_u128(id), (0..*count).map(PartitionId::new).collect()))
            .collect()
    }

    fn member(index: usize, topics: impl Iterator<Item = Uuid>, previous: &[Partitions]) -> Subscriber {
        let member_id = format!("m{index}").into();
        let target = previous.get(index).cloned().unwrap_or_default();
        Subscriber { member_id, instance_id: None, rack: None, topics: topics.collect(), target }
    }

    fn flat(target: &Partitions) -> OrdSet<TopicIdPartition> {
        target.iter().flat_map(|(topic, ids)| ids.iter().map(|id| (*topic, *id))).collect()
    }

    proptest! {
        #[test]
        fn equal_subscriptions_are_balanced_and_sticky(
            steps in prop::collection::vec((1..20_usize, prop::collection::vec(1..8_i32, 1..3)), 1..5),
        ) {
            let mut targets = Vec::new();
            for (count, partitions) in steps {
                let all = assignable(&partitions);
                let members = |count, previous: &[_]| -> Vec<_> {
                    (0..count).map(|index| member(index, all.keys().copied(), previous)).collect()
                };
                targets = simple(&members(count, &targets), &all);
                let loads: Vec<usize> = targets.iter().map(|target| flat(target).len()).collect();
                let min = *loads.iter().min().unwrap();
                let max = *loads.iter().max().unwrap();
                prop_assert!(min >= 1 && max - min <= 1, "{loads:?}");
                for partition in flat(&all) {
                    let holders = targets.iter().filter(|target| flat(target).contains(&partition)).count();
                    prop_assert_eq!(holders, count.div_ceil(flat(&all).len()));
                }
                prop_assert_eq!(&simple(&members(count, &targets), &all), &targets);
                if count < flat(&all).len() {
                    // A new member takes partitions from the others, which get no new ones.
                    let grown = simple(&members(count + 1, &targets), &all);
                    prop_assert!(targets.iter().zip(&grown).all(|(old, new)| flat(new).is_subset(&flat(old))));
                }
            }
        }

        #[test]
        fn members_get_all_and_only_subscribed_partitions(
            partitions in prop::collection::vec(0..5_i32, 3),
            masks in prop::collection::vec(0..8_u8, 1..8),
        ) {
            let all = assignable(&partitions);
            let topics = |mask: u8| all.keys().copied().filter(move |id| mask & (1 << (id.as_u128() - 1)) != 0);
            let members: Vec<_> = masks.iter().zip(0..).map(|(mask, at)| member(at, topics(*mask), &[])).collect();
            let mut assigned = OrdSet::new();
            let mut subscribed = OrdSet::new();
            for (member, target) in members.iter().zip(simple(&members, &all)) {
                let own: OrdSet<_> = flat(&all).into_iter().filter(|it| member.topics.contains(&it.0)).collect();
                prop_assert!(flat(&target).is_subset(&own) && target.is_empty() == own.is_empty());
                assigned.extend(flat(&target));
                subscribed.extend(own);
            }
            prop_assert_eq!(assigned, subscribed);
        }
    }
}
