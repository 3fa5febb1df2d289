//! Tests of the planners.

use std::collections::BTreeSet;

use ottla_client::TopicPartition;
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::*;

/// Creates brokers 1, 2, ... with one character of `racks` each, where `-` means no rack.
fn layout(racks: &str, partitions: &[(&str, &[i32])]) -> Layout {
    let brokers = (1..).zip(racks.chars().map(|rack| (rack != '-').then(|| rack.to_string()))).collect();
    let partitions = (0..).zip(partitions).map(|(index, (topic, replicas))| Placement {
        partition: TopicPartition::new(*topic, index),
        replicas: replicas.to_vec(),
        size_bytes: Some(100),
    });
    Layout { brokers, cordoned: BTreeSet::new(), partitions: partitions.collect() }
}

fn apply(layout: &Layout, plan: &Plan) -> Layout {
    let mut layout = layout.clone();
    for it in &plan.moves {
        let placement = layout.partitions.iter_mut().find(|placement| placement.partition == it.topic_partition());
        placement.unwrap().replicas.clone_from(&it.to);
    }
    layout
}

fn targets(plan: &Plan) -> Vec<(i32, &[i32])> {
    plan.moves.iter().map(|it| (it.partition, &it.to[..])).collect()
}

fn rack_count(layout: &Layout, replicas: &[i32]) -> usize {
    replicas.iter().map(|it| &layout.brokers[it]).collect::<BTreeSet<_>>().len()
}

fn spread(counts: impl Iterator<Item = usize> + Clone) -> usize {
    counts.clone().max().unwrap() - counts.min().unwrap()
}

#[test]
fn move_skips_partitions_that_are_in_place_and_counts_the_bytes_to_copy() {
    let plan = layout("---", &[("t", &[1]), ("t", &[2, 3]), ("t", &[3, 2])]).plan_move(&[2, 3]).unwrap();
    assert_eq!(targets(&plan), [(0, &[2, 3][..]), (2, &[2, 3])]);
    assert_eq!((plan.new_replicas(), plan.copy_bytes()), (2, Some(200)));
    let load = BrokerLoad { broker: 2, replicas_before: 2, replicas_after: 3, leaders_before: 1, leaders_after: 3 };
    assert_eq!(plan.brokers[1], load);
}

#[test]
fn move_rejects_impossible_replicas() {
    let layout = layout("--", &[("t", &[1, 7, 8]), ("t", &[1, 7])]);
    assert_eq!(layout.plan_move(&[]), Err(PlanError::InvalidReplicas));
    assert_eq!(layout.plan_move(&[1, 1]), Err(PlanError::InvalidReplicas));
    assert_eq!(layout.plan_move(&[9]), Err(PlanError::UnknownBroker(9)));
    assert_eq!(layout.plan_move(&[8]), Err(PlanError::BrokerDown(8)));
    assert!(layout.plan_move(&[2, 7]).is_ok());
}

#[test]
fn drain_prefers_an_unused_rack_to_an_idle_broker() {
    let plan = layout("abab", &[("t", &[1, 2]), ("t", &[4])]).plan_drain(&[2]).unwrap();
    assert_eq!(targets(&plan), [(0, &[1, 4][..])]);
}

#[test]
fn drain_spreads_the_leaders_of_a_dead_broker() {
    let plan = layout("--", &[("t", &[3, 1]), ("t", &[3, 1])]).plan_drain(&[3]).unwrap();
    assert_eq!(targets(&plan), [(0, &[2, 1][..]), (1, &[1, 2])]);
}

#[test]
fn drain_never_lowers_the_replication_factor() {
    let layout = layout("---", &[("t", &[1, 2, 3])]);
    let partition = TopicPartition::new("t", 0);
    assert_eq!(layout.plan_drain(&[3]), Err(PlanError::TooFewBrokers { partition, replication_factor: 3, brokers: 2 }));
    assert_eq!(layout.plan_drain(&[4]), Err(PlanError::UnknownBroker(4)));
}

#[test]
fn balance_gives_a_new_broker_a_part_of_each_topic() {
    let mut layout = layout("--", &[("big", &[1]), ("big", &[1]), ("small", &[1]), ("small", &[1])]);
    layout.partitions[0].size_bytes = Some(9_000);
    layout.partitions[1].size_bytes = Some(8_000);
    assert_eq!(targets(&layout.plan_balance().unwrap()), [(1, &[2][..]), (2, &[2])]);
}

#[test]
fn balance_passes_leadership_along_a_chain_without_copying() {
    let plan = layout("---", &[("t", &[1, 2]), ("t", &[1]), ("t", &[2, 3])]).plan_balance().unwrap();
    assert_eq!(targets(&plan), [(0, &[2, 1][..]), (2, &[3, 2])]);
}

#[test]
fn balance_fails_if_a_broker_with_replicas_is_down() {
    assert_eq!(layout("--", &[("t", &[1, 3])]).plan_balance(), Err(PlanError::BrokerDown(3)));
}

/// Six brokers, of which the last has no replicas.
fn any_layout(racks: &'static str) -> impl Strategy<Value = Layout> {
    let replicas = subsequence(vec![1, 2, 3, 4, 5], 1..=3).prop_shuffle();
    (racks, prop::collection::vec((any::<bool>(), replicas), 0..30)).prop_map(|(racks, partitions)| {
        let partitions = partitions.iter().map(|(is_a, replicas)| (if *is_a { "a" } else { "b" }, &replicas[..]));
        layout(&racks, &partitions.collect::<Vec<_>>())
    })
}

proptest! {
    #[test]
    fn balance_without_racks_is_even_and_copies_as_little_as_possible(layout in any_layout("-{6}")) {
        let plan = layout.plan_balance().unwrap();
        prop_assert!(spread(plan.brokers.iter().map(|it| it.replicas_after)) <= 1);
        let mut counts: Vec<_> = plan.brokers.iter().map(|it| it.replicas_before).collect();
        counts.sort_unstable();
        let total: usize = counts.iter().sum();
        let missing = counts.iter().enumerate().map(|(rank, count)| ((total + rank) / 6).saturating_sub(*count));
        prop_assert_eq!(plan.new_replicas(), missing.sum::<usize>());
    }

    #[test]
    fn balance_uses_every_rack_and_is_stable(layout in any_layout("[abc]{6}")) {
        let balanced = apply(&layout, &layout.plan_balance().unwrap());
        let racks = rack_count(&layout, &[1, 2, 3, 4, 5, 6]);
        for (before, after) in layout.partitions.iter().zip(&balanced.partitions) {
            prop_assert_eq!(BTreeSet::from_iter(&after.replicas).len(), before.replicas.len());
            prop_assert_eq!(rack_count(&layout, &after.replicas), racks.min(before.replicas.len()));
        }
        prop_assert_eq!(balanced.plan_balance().unwrap().moves, []);
    }

    #[test]
    fn drain_copies_only_the_drained_replicas(layout in any_layout("[abc]{6}")) {
        let plan = layout.plan_drain(&[1, 2]).unwrap();
        prop_assert_eq!(plan.new_replicas(), plan.brokers[0].replicas_before + plan.brokers[1].replicas_before);
        let racks = rack_count(&layout, &[3, 4, 5, 6]);
        for it in &plan.moves {
            prop_assert!(!it.to.contains(&1) && !it.to.contains(&2));
            prop_assert_eq!(BTreeSet::from_iter(&it.to).len(), it.from.len());
            prop_assert!(rack_count(&layout, &it.to) >= rack_count(&layout, &it.from).min(racks));
        }
    }
}

#[test]
fn cordoned_brokers_get_no_replicas() {
    let layout = Layout { cordoned: [3].into(), ..layout("aabb", &[("t", &[1, 2][..]); 8]) };
    for plan in [layout.plan_balance().unwrap(), layout.plan_drain(&[1]).unwrap()] {
        assert!(!plan.moves.is_empty() && plan.moves.iter().all(|it| !it.to.contains(&3)), "{plan:?}");
    }
}
