//! Tests of the plans for each goal, and of what holds for all of them.

extern crate std;

use alloc::string::ToString as _;
use alloc::vec::Vec;
use alloc::{format, vec};

use ottla_collections::OrdSet;
use ottla_extension::balancer::BalancerStatus;
use ottla_extension::status::{BrokerCondition, BrokerStatus};
use proptest::prelude::*;
use proptest::sample::subsequence;

use super::healing::healing_goals;
use super::*;

const GIB: u64 = 1 << 30;

/// Creates brokers 1, 2, ... with one character of `racks` each, where `-` means no rack.
fn layout(racks: &str, partitions: &[(&str, &[i32])]) -> Layout {
    let broker = |rack: char| Broker {
        rack: (rack != '-').then(|| rack.to_string()),
        status: BrokerCondition::Up.into(),
        ..Broker::default()
    };
    let partitions = (0..).zip(partitions).map(|(partition, (topic, replicas))| Placement {
        topic: (*topic).into(),
        partition,
        replicas: replicas.to_vec(),
        size_bytes: Some(100),
        ..Placement::default()
    });
    Layout { brokers: (1..).zip(racks.chars().map(broker)).collect(), partitions: partitions.collect() }
}

fn with_sizes(mut layout: Layout, sizes: impl IntoIterator<Item = u64>) -> Layout {
    for (placement, size_bytes) in layout.partitions.iter_mut().zip(sizes) {
        placement.size_bytes = Some(size_bytes);
    }
    layout
}

/// Gives each broker one disk of 100 GiB, which holds its replicas and the given GiB of other files.
fn with_disks(mut layout: Layout, others_gib: &[u64]) -> Layout {
    for (id, others) in (1..).zip(others_gib) {
        let partitions = (0..layout.partitions.len()).filter(|it| layout.partitions[*it].replicas.contains(&id));
        let usable_bytes = ((100 - others) * GIB).saturating_sub(bytes_on(&layout, id));
        let disk = Disk { total_bytes: 100 * GIB, usable_bytes, is_cordoned: false, partitions: partitions.collect() };
        broker(&mut layout, id).disks = vec![disk];
    }
    layout
}

/// Spreads partitions with three replicas over the first `used` brokers.
fn striped(brokers: usize, used: i32, partitions: i32) -> Layout {
    let placement = |index: i32| Placement {
        topic: format!("t{:06}", index / 50).into(),
        partition: index % 50,
        replicas: [0, 1, 2 + index / used % (used - 2)].map(|offset| (index + offset) % used + 1).to_vec(),
        size_bytes: Some(100),
        ..Placement::default()
    };
    Layout { partitions: (0..partitions).map(placement).collect(), ..layout(&"-".repeat(brokers), &[]) }
}

fn broker(layout: &mut Layout, id: i32) -> &mut Broker {
    layout.brokers.get_mut(&id).unwrap()
}

fn apply(layout: &Layout, moves: &[Move]) -> Layout {
    let mut layout = layout.clone();
    for it in moves {
        layout.partitions[it.partition].replicas.clone_from(&it.to);
    }
    layout
}

fn targets(plan: &Plan) -> Vec<(usize, &[i32])> {
    plan.moves.iter().map(|it| (it.partition, &it.to[..])).collect()
}

fn bytes_on(layout: &Layout, id: i32) -> u64 {
    layout.partitions.iter().filter(|it| it.replicas.contains(&id)).map(Placement::known_bytes).sum()
}

/// Returns the size of each replica that the moves copy.
fn copies(layout: &Layout, moves: &[Move]) -> Vec<u64> {
    let mut sizes = Vec::new();
    for it in moves {
        let placement = &layout.partitions[it.partition];
        sizes.extend(it.to.iter().filter(|id| !placement.replicas.contains(id)).map(|_| placement.known_bytes()));
    }
    sizes
}

fn rack_count(layout: &Layout, replicas: &[i32]) -> usize {
    replicas.iter().map(|it| &layout.brokers[it].rack).collect::<OrdSet<_>>().len()
}

fn heal(layout: &Layout, gone: &[i32], filling: &[i32]) -> Plan {
    let mut layout = layout.clone();
    for id in gone {
        broker(&mut layout, *id).status.is_gone = true;
    }
    let balancer = BalancerStatus { filling: filling.to_vec(), max_disk_percent: 80, ..BalancerStatus::default() };
    plan(&layout, &healing_goals(&layout, &balancer).unwrap())
}

#[test]
fn drain_prefers_an_unused_rack_to_an_idle_broker() {
    let plan = plan(&layout("abab", &[("t", &[1, 2]), ("t", &[4])]), &Goals::drain(&[2]));
    assert_eq!(plan.moves, [Move { partition: 0, to: vec![1, 4], reason: Reason::BrokerDrained(2) }]);
}

#[test]
fn drain_spreads_the_leaders_of_a_dead_broker() {
    let plan = plan(&layout("--", &[("t", &[3, 1]), ("t", &[3, 1])]), &Goals::drain(&[3]));
    assert_eq!(targets(&plan), [(0, &[2, 1][..]), (1, &[1, 2])]);
}

#[test]
fn drain_names_what_keeps_a_replica() {
    let obstacles = |layout: &Layout| {
        let plan = plan(layout, &Goals::drain(&[3]));
        assert_eq!(plan.moves, []);
        plan.blocked.iter().map(|it| it.obstacle).collect::<Vec<_>>()
    };
    assert_eq!(obstacles(&layout("---", &[("t", &[1, 2, 3])])), [Obstacle::NoBroker]);
    let mut large = with_sizes(layout("---", &[("t", &[1, 3])]), [30 * GIB]);
    assert_eq!(obstacles(&with_disks(large.clone(), &[0, 61, 0])), [Obstacle::NoSpace]);
    large.partitions[0].mobility = Mobility::Pinned;
    assert_eq!(obstacles(&large), [Obstacle::Pinned]);
}

#[test]
fn added_replicas_go_to_other_racks_and_keep_the_leader() {
    let layout = layout("aabc", &[("t", &[1]), ("t", &[2, 3, 4])]);
    let raise = |min_replicas| plan(&layout, &Goals { min_replicas, ..Goals::default() });
    assert_eq!(targets(&raise(3)), [(0, &[1, 3, 4][..])]);
    assert_eq!(raise(5).blocked.len(), 2);
}

#[test]
fn space_is_reserved_for_growth_and_for_moves_in_progress() {
    let base = with_sizes(layout("---", &[("t", &[3]), ("t", &[1])]), [30 * GIB, 30 * GIB]);
    let base = with_disks(base, &[60, 40, 0]);
    assert_eq!(targets(&plan(&base, &Goals::drain(&[3]))), [(0, &[2][..])]);
    let mut growing = base.clone();
    growing.partitions[0].bytes_per_second = 100 << 20;
    let mut busy = base;
    busy.partitions[1].replicas = vec![2];
    busy.partitions[1].copying = vec![2];
    for layout in [growing, busy] {
        assert_eq!(plan(&layout, &Goals::drain(&[3])).moves, []);
    }
}

#[test]
fn balance_gives_a_new_broker_a_part_of_each_topic() {
    let layout = with_sizes(layout("--", &[("a", &[1]), ("a", &[1]), ("b", &[1]), ("b", &[1])]), [9000, 8000, 1, 2]);
    assert_eq!(targets(&plan(&layout, &Goals::balance())), [(1, &[2][..]), (2, &[2])]);
}

#[test]
fn balance_evens_out_bytes_and_small_partitions_separately() {
    let sizes = [6 * GIB, 2 * GIB, 2 * GIB, 2 * GIB, 0, 0, 0, 0];
    let layout = with_sizes(layout("--", &[("t", &[1][..]); 8]), sizes);
    let balanced = apply(&layout, &plan(&layout, &Goals::balance()).moves);
    assert_eq!(bytes_on(&balanced, 2), 6 * GIB);
    assert_eq!(balanced.partitions[4..].iter().filter(|it| it.replicas == [2]).count(), 2);
}

#[test]
fn a_new_broker_gets_its_share_of_the_traffic() {
    for hot in [[0, 1], [2, 5], [6, 7]] {
        let mut layout = with_sizes(layout("--", &[("t", &[1][..]); 8]), [GIB; 8]);
        for index in hot {
            layout.partitions[index].bytes_per_second = 1 << 20;
        }
        let plan = heal(&layout, &[], &[]);
        assert_eq!((plan.moves.len(), plan.moves.iter().filter(|it| hot.contains(&it.partition)).count()), (4, 1));
    }
}

#[test]
fn balance_passes_leadership_along_a_chain_without_copying() {
    let plan = plan(&layout("---", &[("t", &[1, 2]), ("t", &[1]), ("t", &[2, 3])]), &Goals::balance());
    assert_eq!(targets(&plan), [(0, &[2, 1][..]), (2, &[3, 2])]);
}

#[test]
fn brokers_that_are_being_removed_get_no_replicas() {
    let mut layout = layout("aabb", &[("t", &[1, 2][..]); 8]);
    broker(&mut layout, 3).status.is_being_removed = true;
    for plan in [plan(&layout, &Goals::balance()), plan(&layout, &Goals::drain(&[1])), heal(&layout, &[], &[3])] {
        assert!(!plan.moves.is_empty() && plan.moves.iter().all(|it| !it.to.contains(&3)), "{plan:?}");
    }
}

#[test]
fn healing_waits_for_a_broker_until_it_is_gone() {
    let mut layout = layout("----", &[("t", &[1, 2, 3][..]); 4]);
    broker(&mut layout, 3).status = BrokerCondition::Down.into();
    assert_eq!(heal(&layout, &[], &[]), Plan::default());
    let plan = heal(&layout, &[3], &[]);
    assert_eq!(plan.moves.iter().map(|it| it.reason).collect::<Vec<_>>(), [Reason::BrokerGone(3); 4]);
    layout.brokers.remove(&3);
    assert_eq!(heal(&layout, &[], &[]), plan, "an unregistered broker is gone at once");
}

#[test]
fn only_a_suspect_broker_is_a_last_resort_and_no_other_that_is_out_of_service_gets_a_replica() {
    let in_maintenance = BrokerStatus { is_in_maintenance: true, ..BrokerCondition::Up.into() };
    let keeps_crashing = BrokerStatus { is_gone: true, ..BrokerCondition::Suspect.into() };
    let unusable = [BrokerCondition::Full, BrokerCondition::Stalled, BrokerCondition::Unreachable].map(Into::into);
    let targets_with = |racks: &str, status: BrokerStatus| {
        let mut layout = layout(racks, &[("t", &[1, 2][..]); 4]);
        broker(&mut layout, 3).status = status;
        OrdSet::from_iter(plan(&layout, &Goals::drain(&[1])).moves.into_iter().flat_map(|planned| planned.to))
    };

    for status in unusable.into_iter().chain([in_maintenance, keeps_crashing]) {
        assert_eq!(targets_with("---", status), OrdSet::new(), "{status:?}");
        assert_eq!(targets_with("----", status), OrdSet::from_iter([2, 4]), "{status:?}");
    }
    assert_eq!(targets_with("----", BrokerCondition::Suspect.into()), OrdSet::from_iter([2, 4]));
    assert_eq!(targets_with("---", BrokerCondition::Suspect.into()), OrdSet::from_iter([2, 3]));
}

#[test]
fn healing_replaces_a_broker_that_stays_stalled_or_keeps_crashing() {
    for condition in [BrokerCondition::Stalled, BrokerCondition::Suspect] {
        let mut layout = layout("----", &[("t", &[1, 2, 3][..]); 4]);
        broker(&mut layout, 3).status = condition.into();
        assert_eq!(heal(&layout, &[], &[]), Plan::default(), "broker 4 is not filled while broker 3 may return");

        let reasons = Vec::from_iter(heal(&layout, &[3], &[]).moves.iter().map(|planned| planned.reason));
        assert_eq!(reasons, [Reason::BrokerFailing(3); 4]);
    }
}

#[test]
fn a_silent_broker_pauses_only_what_can_wait() {
    let balancer = BalancerStatus { max_disk_percent: 80, ..BalancerStatus::default() };
    let mut silent = with_disks(layout("-----", &[("t", &[1, 2, 3][..]); 8]), &[0; 4]);
    assert_eq!(prepare_healing(&mut silent.clone(), &balancer), Err(Pause::Silent(5)));

    broker(&mut silent, 1).status = BrokerStatus { is_gone: true, ..BrokerCondition::Down.into() };
    let goals = prepare_healing(&mut silent, &balancer).unwrap();
    let moves = plan(&silent, &goals).moves;
    assert!(moves.len() == 8 && moves.iter().all(|planned| planned.to.contains(&4)), "{moves:?}");
}

#[test]
fn healing_pauses_when_many_brokers_are_down() {
    let pause = |brokers: i32, down| {
        let mut layout = striped(brokers.try_into().unwrap(), brokers, 100);
        (1..=down).for_each(|id| broker(&mut layout, id).status = BrokerCondition::Down.into());
        healing_goals(&layout, &BalancerStatus::default()).err()
    };
    assert_eq!([pause(3, 1), pause(5, 2), pause(50, 10)], [None; 3]);
    assert_eq!(pause(4, 2), Some(Pause::TooManyDown { down: 2, brokers: 4 }));
    assert_eq!(pause(50, 11), Some(Pause::TooManyDown { down: 11, brokers: 50 }));
}

#[test]
fn healing_relieves_a_disk_with_the_smallest_replica_that_is_enough() {
    let partitions = [("t", &[1][..]), ("t", &[1]), ("t", &[1]), ("t", &[2]), ("t", &[2])];
    let layout = with_sizes(layout("--", &partitions), [60, 15, 7, 1, 1].map(|gib| gib * GIB));
    let plan = heal(&with_disks(layout.clone(), &[0, 0]), &[], &[]);
    assert_eq!(plan.moves, [Move { partition: 2, to: vec![2], reason: Reason::DiskUsage(1) }]);
    assert_eq!(heal(&with_disks(layout.clone(), &[0, 70]), &[], &[]).moves, [], "the target would be too full");
    let mut moving = with_disks(layout, &[0, 0]);
    moving.partitions[2].replicas = vec![2];
    assert_eq!(heal(&moving, &[], &[]).moves, [], "the move in progress is enough");
}

#[test]
fn healing_repairs_racks_only_if_all_brokers_have_one() {
    let partitions = [("t", &[1, 2][..]), ("t", &[3])];
    assert_eq!(heal(&layout("aab", &partitions), &[], &[]).moves[0].reason, Reason::Racks);
    assert_eq!(heal(&layout("aa-", &partitions), &[], &[]).moves, []);
}

#[test]
fn healing_ignores_uneven_sizes_between_old_brokers() {
    let layout = with_sizes(layout("--", &[("t", &[1]), ("t", &[1]), ("t", &[2])]), [50 * GIB, 50 * GIB, GIB]);
    assert_eq!(healing_goals(&layout, &BalancerStatus::default()), Ok(Goals::default()));
}

#[test]
fn a_large_cluster_is_healed_and_balanced() {
    let sizes = (0..).map(|index: u64| (index * 7919 % 1000) << 20);
    let layout = with_sizes(striped(100, 99, 100_000), sizes);
    let share = bytes_on(&layout, 1) * 99 / 100;
    for plan in [heal(&layout, &[], &[]), plan(&layout, &Goals::balance())] {
        let copied: u64 = copies(&layout, &plan.moves).iter().sum();
        assert!((share * 8 / 10..=share * 12 / 10).contains(&copied), "{copied} of {share}");
    }
}

/// Six brokers, of which the last has no replicas.
fn any_layout(racks: &'static str, max_size_bytes: u64) -> impl Strategy<Value = Layout> {
    let replicas = subsequence(vec![1, 2, 3, 4, 5], 1..=3).prop_shuffle();
    let size_bytes = prop_oneof![Just(0), 0..=max_size_bytes / 10, 0..=max_size_bytes];
    (racks, prop::collection::vec((any::<bool>(), replicas, size_bytes), 0..30)).prop_map(|(racks, mut partitions)| {
        partitions.sort_by_key(|(is_b, ..)| *is_b);
        let named = partitions.iter().map(|(is_b, replicas, _)| (if *is_b { "b" } else { "a" }, &replicas[..]));
        with_sizes(layout(&racks, &named.collect::<Vec<_>>()), partitions.iter().map(|(.., size_bytes)| *size_bytes))
    })
}

proptest! {
    #[test]
    fn balance_of_small_partitions_is_even_and_copies_as_few_as_possible(layout in any_layout("-{6}", 100)) {
        let sorted_counts = |layout: &Layout| {
            let counts = layout.replica_counts();
            let mut counts: Vec<usize> = (1..=6).map(|id| counts.get(&id).copied().unwrap_or(0)).collect();
            counts.sort_unstable();
            counts
        };
        let plan = plan(&layout, &Goals::balance());
        let after = sorted_counts(&apply(&layout, &plan.moves));
        prop_assert!(after[5] - after[0] <= 1);
        let missing = after.iter().zip(sorted_counts(&layout)).map(|(after, before)| after.saturating_sub(before));
        prop_assert_eq!(copies(&layout, &plan.moves).len(), missing.sum::<usize>());
    }

    #[test]
    fn balance_uses_every_rack_and_is_stable(layout in any_layout("[abc]{6}", 10 * GIB)) {
        let balanced = apply(&layout, &plan(&layout, &Goals::balance()).moves);
        let racks = rack_count(&layout, &[1, 2, 3, 4, 5, 6]);
        for (before, after) in layout.partitions.iter().zip(&balanced.partitions) {
            prop_assert_eq!(OrdSet::from_iter(&after.replicas).len(), before.replicas.len());
            prop_assert_eq!(rack_count(&layout, &after.replicas), racks.min(before.replicas.len()));
        }
        prop_assert_eq!(plan(&balanced, &Goals::balance()).moves, []);
        prop_assert_eq!(heal(&balanced, &[], &[]).moves, []);
    }

    #[test]
    fn drain_copies_only_the_drained_replicas(layout in any_layout("[abc]{6}", 10 * GIB)) {
        let plan = plan(&layout, &Goals::drain(&[1, 2]));
        let drained = layout.partitions.iter().flat_map(|it| &it.replicas).filter(|id| **id <= 2).count();
        prop_assert_eq!(copies(&layout, &plan.moves).len(), drained);
        let racks = rack_count(&layout, &[3, 4, 5, 6]);
        for it in &plan.moves {
            let from = &layout.partitions[it.partition].replicas;
            prop_assert!(!it.to.contains(&1) && !it.to.contains(&2));
            prop_assert_eq!(OrdSet::from_iter(&it.to).len(), from.len());
            prop_assert!(rack_count(&layout, &it.to) >= rack_count(&layout, from).min(racks));
        }
    }

    /// The controller executes only a part of each plan, and then plans again.
    #[test]
    fn filling_a_broker_in_rounds_copies_at_most_a_fifth_more_than_its_share_and_stops(
        mut layout in any_layout("-{6}", 10 * GIB),
        moves_per_round in 1..5_usize,
    ) {
        let fill = Goals { spread: Spread::Onto([6].into()), ..Goals::default() };
        let share = (1..=6).map(|id| bytes_on(&layout, id)).sum::<u64>() / 6;
        let mut copied = 0;
        for _ in 0..=layout.partitions.len() {
            let mut moves = plan(&layout, &fill).moves;
            moves.truncate(moves_per_round);
            copied += copies(&layout, &moves).iter().sum::<u64>();
            layout = apply(&layout, &moves);
        }
        prop_assert_eq!(plan(&layout, &fill).moves, []);
        prop_assert!(copied <= share + share / 5 || share < 1 << 20, "{} of {}", copied, share);
    }

    #[test]
    fn only_an_evacuation_moves_a_partition_with_an_offline_replica(
        layout in any_layout("[ab]{6}", 20 * GIB),
        others_gib in prop::collection::vec(0..90_u64, 6),
    ) {
        let mut layout = with_disks(layout, &others_gib);
        let drained = plan(&layout, &Goals::drain(&[1]));
        layout.partitions.iter_mut().step_by(2).for_each(|it| it.has_offline_replica = true);
        for optional in [heal(&layout, &[], &[6]), plan(&layout, &Goals::balance())] {
            prop_assert!(optional.moves.iter().all(|it| it.partition % 2 != 0));
        }
        prop_assert_eq!(plan(&layout, &Goals::drain(&[1])).moves, drained.moves);
    }

    #[test]
    fn healing_never_fills_a_disk_or_moves_a_pinned_partition(
        layout in any_layout("[ab]{6}", 20 * GIB),
        others_gib in prop::collection::vec(0..90_u64, 6),
    ) {
        let mut layout = with_disks(layout, &others_gib);
        broker(&mut layout, 1).status = BrokerCondition::Down.into();
        layout.partitions.iter_mut().step_by(3).for_each(|it| it.mobility = Mobility::Pinned);
        let plan = heal(&layout, &[1], &[]);
        prop_assert!(plan.moves.iter().all(|it| it.partition % 3 != 0));
        for (id, broker) in &layout.brokers {
            let is_added = |it: &&Move| it.to.contains(id) && !layout.partitions[it.partition].replicas.contains(id);
            let added = plan.moves.iter().filter(is_added).map(|it| layout.partitions[it.partition].known_bytes());
            prop_assert!(added.sum::<u64>() <= broker.disks[0].capacity_bytes());
        }
    }
}

#[test]
fn growth_adds_the_wanted_replicas_where_there_is_space_and_spreads_the_leaders() {
    let grow = |others_gib: &[u64]| {
        let mut layout = with_disks(layout("---", &[("a", &[1]), ("a", &[1]), ("a", &[1]), ("b", &[1])]), others_gib);
        layout.partitions[..3].iter_mut().for_each(|placement| placement.wanted_replicas = 3);

        let moves = plan(&layout, &Goals { grows: true, ..Goals::default() }).moves;
        Vec::from_iter(moves.iter().map(|planned| (planned.partition, planned.to[0], planned.to.len())))
    };
    assert_eq!(grow(&[0, 0, 0]), [(0, 1, 3), (1, 2, 3), (2, 3, 3)]);
    assert_eq!(grow(&[0, 99, 0]), [(0, 1, 2), (1, 3, 2), (2, 1, 2)]);
}
