use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use proptest::prelude::*;

use super::{Partitions, Racks, Subscriber, TopicIdPartition, range, uniform};

fn id(topic: u8) -> TopicId {
    Uuid::from_u128(u128::from(topic) << 100)
}

fn member(name: &str, topics: &[u8]) -> Subscriber {
    Subscriber {
        member_id: name.into(),
        instance_id: None,
        rack: None,
        topics: topics.iter().map(|topic| id(*topic)).collect(),
        target: Partitions::new(),
    }
}

impl Subscriber {
    fn rack(&self) -> Option<&str> {
        self.rack.as_deref()
    }

    fn has(&self, (topic, partition): TopicIdPartition) -> bool {
        self.target.get(&topic).is_some_and(|partitions| partitions.contains(&partition))
    }
}

fn counts(topics: &[i32]) -> OrdMap<TopicId, i32> {
    topics.iter().enumerate().map(|(at, count)| (id(u8::try_from(at).unwrap()), *count)).collect()
}

fn load(partitions: &Partitions) -> usize {
    partitions.values().map(OrdSet::len).sum()
}

fn numbers(partitions: &Partitions, topic: u8) -> Vec<i32> {
    partitions.get(&id(topic)).into_iter().flatten().map(|partition| partition.get()).collect()
}

/// Asserts that every partition of a subscribed topic has exactly one owner, which subscribes to the topic.
fn check(members: &[Subscriber], topics: &OrdMap<TopicId, i32>, assigned: &[Partitions]) {
    assert_eq!(members.len(), assigned.len());
    let mut read = OrdSet::new();
    for (member, partitions) in members.iter().zip(assigned) {
        for (topic, partitions) in partitions {
            assert!(member.topics.contains(topic));
            assert!(partitions.iter().all(|partition| read.insert((*topic, *partition))), "a partition has two owners");
        }
    }
    let subscribed = topics.iter().filter(|(topic, _)| members.iter().any(|member| member.topics.contains(*topic)));
    assert_eq!(read.len(), subscribed.map(|(_, count)| usize::try_from(*count).unwrap()).sum::<usize>());
}

fn with_targets(mut members: Vec<Subscriber>, assigned: Vec<Partitions>) -> Vec<Subscriber> {
    for (member, target) in members.iter_mut().zip(assigned) {
        member.target = target;
    }
    members
}

#[test]
fn range_gives_the_remainder_to_the_first_members() {
    let members = ["c", "a", "b"].map(|name| member(name, &[0, 1]));
    let assigned = range(&members, &counts(&[5, 2]), &Racks::new());
    assert_eq!([0, 1, 2].map(|at| numbers(&assigned[at], 0)), [vec![4], vec![0, 1], vec![2, 3]]);
    assert_eq!([0, 1, 2].map(|at| numbers(&assigned[at], 1)), [vec![], vec![0], vec![1]]);
}

#[test]
fn range_orders_static_members_first() {
    let mut members = ["a", "b"].map(|name| member(name, &[0]));
    members[1].instance_id = Some("z".into());
    assert_eq!(numbers(&range(&members, &counts(&[3]), &Racks::new())[1], 0), [0, 1]);
}

#[test]
fn uniform_moves_minimal_partitions_for_a_new_member() {
    let topics = counts(&[8, 4]);
    let members: Vec<_> = (0..3).map(|at| member(&format!("m{at}"), &[0, 1])).collect();
    let mut members = with_targets(members.clone(), uniform(&members, &topics, &Racks::new()));
    members.push(member("new", &[0, 1]));
    let assigned = uniform(&members, &topics, &Racks::new());
    assert_eq!(assigned.iter().map(load).collect::<Vec<_>>(), [3, 3, 3, 3]);
    assert!(members.iter().zip(&assigned).take(3).all(|(member, now)| topic_partitions(now).all(|tp| member.has(tp))));
}

/// Creates one member per entry of `racks`, named after its rack: `a0`, `a1`, `b0` and so on.
fn members_in(racks: &[&str], topics: &[u8]) -> Vec<Subscriber> {
    let mut members: Vec<Subscriber> = Vec::new();
    for rack in racks {
        let nth = members.iter().filter(|member| member.rack.as_deref() == Some(rack)).count();
        members.push(Subscriber { rack: Some((*rack).into()), ..member(&format!("{rack}{nth}"), topics) });
    }
    members
}

/// Builds the racks from one string per partition. Each letter of a string names a rack that has a replica.
fn racks(topics: &[&[&str]]) -> Racks {
    let of = |letters: &&str| letters.chars().map(|letter| format!("{letter}").into()).collect();
    topics.iter().zip(0..).map(|(partitions, topic)| (id(topic), partitions.iter().map(of).collect())).collect()
}

fn is_local(racks: &Racks, rack: Option<&str>, (topic, partition): TopicIdPartition) -> bool {
    rack.is_some_and(|rack| racks[&topic][usize::try_from(partition.get()).unwrap()].contains(rack))
}

fn topic_partitions(partitions: &Partitions) -> impl Iterator<Item = TopicIdPartition> {
    partitions.iter().flat_map(|(topic, partitions)| partitions.iter().map(|partition| (*topic, *partition)))
}

/// Counts the partitions assigned to a member in the same rack as one of their replicas.
fn count_local(members: &[Subscriber], assigned: &[Partitions], racks: &Racks) -> usize {
    let local = |(member, assignment)| {
        topic_partitions(assignment).filter(|tp| is_local(racks, Subscriber::rack(member), *tp)).count()
    };
    members.iter().zip(assigned).map(local).sum()
}

#[test]
fn uniform_assigns_rack_local_partitions() {
    let members = members_in(&["a", "b", "a", "b"], &[0]);
    let racks = racks(&[&["a", "a", "a", "a", "b", "b", "b", "b"]]);
    let assigned = uniform(&members, &counts(&[8]), &racks);
    assert_eq!(assigned.iter().map(load).collect::<Vec<_>>(), [2, 2, 2, 2]);
    assert_eq!(count_local(&members, &assigned, &racks), 8);
}

#[test]
fn uniform_prefers_balance_to_racks() {
    let members = members_in(&["a", "b"], &[0]);
    let racks = racks(&[&["a", "a", "a", "a", "a", "b"]]);
    let assigned = uniform(&members, &counts(&[6]), &racks);
    assert_eq!(assigned.iter().map(load).collect::<Vec<_>>(), [3, 3]);
    assert!(numbers(&assigned[1], 0).contains(&5));
}

#[test]
fn uniform_chains_moves_across_racks() {
    // Partition 2 is not local to its owner in rack `b`. It can move to `c` only if `c` passes a partition to `b`.
    let mut members = members_in(&["a", "b", "c"], &[0]);
    let racks = racks(&[&["ac", "ac", "ac", "bc", "bc", "ab"]]);
    members[0].target = [(id(0), [0, 1].map(PartitionId::new).into())].into();
    members[1].target = [(id(0), [2, 5].map(PartitionId::new).into())].into();
    members[2].target = [(id(0), [3, 4].map(PartitionId::new).into())].into();
    let assigned = uniform(&members, &counts(&[6]), &racks);
    assert_eq!(assigned.iter().map(load).collect::<Vec<_>>(), [2, 2, 2]);
    assert_eq!(count_local(&members, &assigned, &racks), 6);
    assert_eq!((numbers(&assigned[0], 0), numbers(&assigned[1], 0).contains(&5)), (vec![0, 1], true));
}

#[test]
fn rack_aware_uniform_moves_minimal_partitions_for_a_new_member() {
    let topics = counts(&[12]);
    let racks = racks(&[&["a", "b", "c", "a", "b", "c", "a", "b", "c", "a", "b", "c"]]);
    let members = members_in(&["a", "b", "c"], &[0]);
    let mut members = with_targets(members.clone(), uniform(&members, &topics, &racks));
    members.push(Subscriber { rack: Some("b".into()), ..member("new", &[0]) });
    let assigned = uniform(&members, &topics, &racks);
    assert_eq!(assigned.iter().map(load).collect::<Vec<_>>(), [3, 3, 3, 3]);
    assert_eq!(count_local(&members, &assigned, &racks), 10);
    assert!(members.iter().zip(&assigned).take(3).all(|(member, now)| topic_partitions(now).all(|tp| member.has(tp))));
}

#[test]
fn range_exchanges_partitions_for_locality() {
    let members = members_in(&["a", "b", "a"], &[0, 1, 2]);
    let racks = racks(&[&["a", "b", "b", "a", "a"], &["a", "b", "b", "a", "a"], &["b", "a"]]);
    let assigned = range(&members, &counts(&[5, 5, 2]), &racks);
    // `a0`, `a1` and `b0` have ranges of 2, 2 and 1 partitions.
    assert_eq!([0, 1, 2].map(|at| numbers(&assigned[at], 0)), [vec![0, 1], vec![2], vec![3, 4]]);
    assert_eq!(
        [0, 1, 2].map(|at| numbers(&assigned[at], 1)),
        [vec![0, 1], vec![2], vec![3, 4]],
        "topics stay co-partitioned"
    );
    assert_eq!(
        [0, 1, 2].map(|at| numbers(&assigned[at], 2)),
        [vec![0], vec![], vec![1]],
        "`b0` has an empty range for this topic"
    );
}

/// Asserts that locality cannot be improved by a single move or swap, unless the balance gets worse.
fn check_racks(members: &[Subscriber], assigned: &[Partitions], racks: &Racks) {
    let all = || members.iter().zip(assigned);
    for (from, assignment) in all() {
        for tp in topic_partitions(assignment).filter(|tp| !is_local(racks, from.rack(), *tp)) {
            let local = |member: &Subscriber| member.topics.contains(&tp.0) && is_local(racks, member.rack(), tp);
            for (to, others) in all().filter(|(member, _)| local(member)) {
                assert!(load(assignment) <= load(others), "{tp:?} could move from {from:?} to {to:?}");
                let is_no_loss = |other: &TopicIdPartition| {
                    is_local(racks, from.rack(), *other) || !is_local(racks, to.rack(), *other)
                };
                let back = topic_partitions(others).find(|other| from.topics.contains(&other.0) && is_no_loss(other));
                assert_eq!(back, None, "{tp:?} could be exchanged between {from:?} and {to:?}");
            }
        }
    }
}

/// Generates 4 topics of 12 partitions, each hosted in up to two of the racks `a`, `b` and `c`.
fn any_racks() -> impl Strategy<Value = Racks> {
    let partition = prop::sample::subsequence(vec!["a", "b", "c"], 0..=2);
    let partition = partition.prop_map(|racks| racks.into_iter().map(Into::into).collect());
    let topics = prop::collection::vec(prop::collection::vec(partition, 12), 4);
    topics.prop_map(|topics| topics.into_iter().zip(0..).map(|(partitions, topic)| (id(topic), partitions)).collect())
}

proptest! {
    #[test]
    fn assignments_are_valid_balanced_and_sticky(
        subscriptions in prop::collection::vec((prop::collection::btree_set(0..5_u8, 0..5), 0..4_usize), 1..12),
        partitions in prop::collection::vec(0..12_i32, 4),
        gone in 0..12_usize,
        racks in prop_oneof![Just(Racks::new()), any_racks()],
    ) {
        let topics = counts(&partitions);
        let subscriber = |(at, (topics, rack)): (usize, &(alloc::collections::BTreeSet<u8>, usize))| {
            let rack = ["a", "b", "c"].get(*rack).map(|rack| (*rack).into());
            Subscriber { rack, ..member(&format!("m{at}"), &topics.iter().copied().collect::<Vec<_>>()) }
        };
        let mut members: Vec<_> = subscriptions.iter().enumerate().map(subscriber).collect();
        let plain = range(&members, &topics, &Racks::new());
        let runs = range(&members, &topics, &racks);
        check(&members, &topics, &runs);
        for (plain, run) in plain.iter().zip(&runs) {
            prop_assert!(plain.iter().all(|(topic, partitions)| run[topic].len() == partitions.len()), "racks must not change range sizes");
        }
        for _ in 0..2 {
            let assigned = uniform(&members, &topics, &racks);
            check(&members, &topics, &assigned);
            for (from, has) in assigned.iter().enumerate() {
                for (to, other) in members.iter().enumerate().filter(|(to, _)| *to != from) {
                    let could_take = has.keys().any(|topic| other.topics.contains(topic));
                    prop_assert!(!could_take || load(has) <= load(&assigned[to]) + 1, "moving a partition would improve balance");
                }
            }
            if !racks.is_empty() {
                check_racks(&members, &assigned, &racks);
            }
            members = with_targets(members, assigned.clone());
            prop_assert_eq!(uniform(&members, &topics, &racks), assigned, "reassignment must not move partitions");
            if members.len() > 1 {
                members.remove(gone % members.len());
            }
        }
    }

    #[test]
    fn locality_is_optimal_for_homogeneous_subscriptions(
        member_racks in prop::collection::vec(0..4_usize, 1..4),
        count in 1..7_i32,
        racks in any_racks(),
    ) {
        let rack = |rack: &usize| ["a", "b", "c"].get(*rack).map(|rack| (*rack).into());
        let members: Vec<_> =
            member_racks.iter().enumerate().map(|(at, tp)| Subscriber { rack: rack(tp), ..member(&format!("m{at}"), &[0]) }).collect();
        let topics = counts(&[count]);
        let runs = range(&members, &topics, &Racks::new()).iter().map(load).collect::<Vec<_>>();
        // Enumerate all assignments: each digit of `way` in base `size` is the owner of one partition.
        let count = u32::try_from(count).unwrap();
        let size = members.len();
        let mut best = 0;
        let mut best_of_runs = 0;
        for way in 0..size.pow(count) {
            let mut others = vec![Partitions::new(); size];
            for partition in 0..count {
                let candidate = way / size.pow(partition) % size;
                others[candidate].entry(id(0)).or_default().insert(PartitionId::new(i32::try_from(partition).unwrap()));
            }
            let loads: Vec<_> = others.iter().map(load).collect();
            if loads.iter().max() <= loads.iter().min().map(|least| least + 1).as_ref() {
                best = best.max(count_local(&members, &others, &racks));
            }
            if loads == runs {
                best_of_runs = best_of_runs.max(count_local(&members, &others, &racks));
            }
        }
        prop_assert_eq!(count_local(&members, &uniform(&members, &topics, &racks), &racks), best);
        prop_assert_eq!(count_local(&members, &range(&members, &topics, &racks), &racks), best_of_runs);
    }
}
