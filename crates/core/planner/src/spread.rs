//! Evens out the bytes of the large replicas, and the number of the small ones.
//!
//! The search is greedy. It takes the most loaded source and the least loaded target, and moves the best of a sample of
//! the source's replicas. If none can move, it tries the next pair.
//!
//! Each move makes the gap between its two brokers smaller, so the search ends. Whether a move is allowed depends only
//! on the assignment, so a cluster that has executed a plan gets an empty one.

use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::OrdSet;

use crate::draft::{Broker, Class, Draft, MIN_LARGE_BYTES, Urgency, scramble};
use crate::goals::Spread;
use crate::outcome::Reason;

/// Two brokers count as even if their bytes differ by at most this share of the mean.
const TOLERANCE_PERCENT: u64 = 10;
/// The most that a broker may end up with, as a share of the mean. This bounds the bytes that a new broker copies.
const CEILING_PERCENT: u64 = 120;
/// The number of replicas among which a move chooses, so that its cost does not grow with the cluster.
const SAMPLE_SIZE: usize = 32;

pub(crate) fn even_out(draft: &mut Draft<'_>, spread: &Spread) {
    let is_target = |id| match spread {
        Spread::Nowhere => false,
        Spread::Onto(targets) => targets.contains(&id),
        Spread::All => true,
    };

    let open: Vec<usize> = (0..draft.brokers.len()).filter(|it| draft.brokers[*it].accepts_replicas).collect();
    let targets: Vec<usize> = open.iter().copied().filter(|it| is_target(draft.brokers[*it].id)).collect();
    if targets.is_empty() {
        return;
    }

    // A move can allow another that was impossible before, also in the other class.
    let mut has_moved = true;
    while has_moved {
        has_moved = false;
        for class in [Class::Large, Class::Small] {
            has_moved |= Pass::new(draft, class, &open, &targets).run(draft);
        }
    }
}

/// One attempt to even out a class.
struct Pass {
    class: Class,
    sources: Vec<usize>,
    targets: Vec<usize>,
    /// The largest gap that needs no move.
    tolerance: u64,
    /// The load of each broker in an even spread. A rack with few brokers has more than the cluster's mean.
    shares: Vec<u64>,
    /// The size that each broker may reach with the replicas of both classes.
    ceiling_bytes: Vec<u64>,
    /// The sources and targets between which nothing can move.
    exhausted: OrdSet<(usize, usize)>,
    moves: usize,
}

impl Pass {
    fn new(draft: &Draft<'_>, class: Class, sources: &[usize], targets: &[usize]) -> Self {
        let load = |broker: &Broker| broker.load[class as usize];
        let tolerance = match class {
            Class::Large => mean(sources.iter().map(|source| load(&draft.brokers[*source]))) / 100 * TOLERANCE_PERCENT,
            Class::Small => 1,
        };

        Self {
            class,
            sources: sources.to_vec(),
            targets: targets.to_vec(),
            tolerance,
            shares: even_shares(draft, sources, load),
            ceiling_bytes: even_shares(draft, sources, |broker| broker.size_bytes)
                .into_iter()
                .map(ceiling_bytes)
                .collect(),
            exhausted: OrdSet::new(),
            moves: 0,
        }
    }

    /// Returns whether a replica has moved.
    fn run(mut self, draft: &mut Draft<'_>) -> bool {
        while let Some((partition, source, target)) = self.next_move(draft) {
            draft.replace(partition, source, target, Reason::BelowShare(draft.brokers[target].id));
            self.moves += 1;
        }
        self.moves > 0
    }

    /// Tries the most loaded source and the least loaded target first.
    fn next_move(&mut self, draft: &Draft<'_>) -> Option<(usize, usize, usize)> {
        let class = self.class;
        let load = |broker: usize| draft.brokers[broker].load[class as usize];
        self.sources.sort_by_key(|it| Reverse((load(*it), *it)));
        self.targets.sort_by_key(|it| (load(*it), *it));

        for &source in &self.sources {
            for &target in &self.targets {
                if load(source).saturating_sub(load(target)) <= self.tolerance {
                    break;
                }
                if self.exhausted.contains(&(source, target)) {
                    continue;
                }
                if let Some(partition) = self.choose(draft, source, target) {
                    return Some((partition, source, target));
                }

                self.exhausted.insert((source, target));
            }
        }

        None
    }

    /// Returns the best partition to move from `source` to `target`.
    fn choose(&self, draft: &Draft<'_>, source: usize, target: usize) -> Option<usize> {
        let weights = self.weights(draft, source, target)?;
        let max_bytes = self.ceiling_bytes[target].saturating_sub(draft.brokers[target].size_bytes);

        // Start the sample at another place for each move.
        let hosted = &draft.brokers[source].hosted[self.class as usize];
        let start = (scramble(self.moves), 0);
        let partitions = hosted.range(start..).chain(hosted.range(..start)).map(|(_, partition)| *partition);

        let movable = partitions.filter(|&partition| {
            let (_, weight) = draft.class_and_weight(partition);
            weight <= weights.max
                && draft.placement(partition).known_bytes() <= max_bytes
                && may_move(draft, partition, source, target)
        });
        movable.take(SAMPLE_SIZE).min_by_key(|&partition| MoveCost::of(draft, partition, source, target, weights.ideal))
    }

    /// Returns how much should move from `source` to `target`, or `None` if the target already has its share.
    fn weights(&self, draft: &Draft<'_>, source: usize, target: usize) -> Option<Weights> {
        let source_load = draft.brokers[source].load[self.class as usize];
        let target_load = draft.brokers[target].load[self.class as usize];

        // Anything heavier would not narrow the gap.
        let below_gap = source_load - target_load - 1;
        if self.class == Class::Small {
            return Some(Weights { ideal: below_gap, max: below_gap });
        }

        let share = self.shares[target];
        if target_load >= share {
            return None;
        }

        // A source that falls far below its share would need a move of its own.
        let deficit = share - target_load;
        let surplus = source_load.saturating_sub(share).saturating_add(self.tolerance / 2);
        let up_to_ceiling = deficit.saturating_add(share / 100 * (CEILING_PERCENT - 100));
        Some(Weights { ideal: deficit.min(surplus), max: below_gap.min(up_to_ceiling) })
    }
}

/// Returns what each broker would have of `measure` if it were spread evenly over the `open` brokers: the mean of the
/// cluster, or that of the broker's rack if that is higher.
fn even_shares(draft: &Draft<'_>, open: &[usize], measure: impl Fn(&Broker) -> u64) -> Vec<u64> {
    let open: Vec<&Broker> = open.iter().map(|index| &draft.brokers[*index]).collect();
    let cluster_mean = mean(open.iter().copied().map(&measure));

    let mut shares = Vec::new();
    for broker in &draft.brokers {
        let in_rack = open.iter().copied().filter(|other| other.rack == broker.rack);
        shares.push(cluster_mean.max(mean(in_rack.map(&measure))));
    }

    shares
}

/// Returns 0 if there are no values.
fn mean(values: impl Iterator<Item = u64>) -> u64 {
    let mut sum: u64 = 0;
    let mut count = 0;
    for value in values {
        sum = sum.saturating_add(value);
        count += 1;
    }

    sum.checked_div(count).unwrap_or(0)
}

/// In a cluster that is nearly empty, only the number of replicas matters, so there is no ceiling.
const fn ceiling_bytes(share_bytes: u64) -> u64 {
    if share_bytes < MIN_LARGE_BYTES { u64::MAX } else { (share_bytes / 100).saturating_mul(CEILING_PERCENT) }
}

fn may_move(draft: &Draft<'_>, partition: usize, source: usize, target: usize) -> bool {
    draft.is_candidate(partition, target)
        && draft.keeps_racks(partition, source, target)
        && draft.may_move_optionally(partition)
        && draft.has_space(partition, target, Urgency::Optional)
}

/// The weight that a replica should have for a move between two brokers, and the most that it may have.
#[derive(Debug, Clone, Copy)]
struct Weights {
    ideal: u64,
    max: u64,
}

/// How bad a move is. The lowest value is best, and the fields are compared in their order.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MoveCost {
    /// Redirecting a replica that the plan already moves copies no extra data.
    needs_copy: bool,
    /// By how much the replica exceeds the ideal weight.
    overshoot: u64,
    traffic: TrafficEffect,
    /// How many more replicas of the topic the target has than the source. It should get a part of each topic, instead
    /// of all of one.
    topic_imbalance: isize,
    /// If the target needs more leaderships, moving a preferred leader saves reordering another partition. Otherwise it
    /// causes that.
    is_wrong_role: bool,
    size_bytes: u64,
}

impl MoveCost {
    fn of(draft: &Draft<'_>, partition: usize, source: usize, target: usize, ideal_weight: u64) -> Self {
        let from = &draft.brokers[source];
        let to = &draft.brokers[target];
        let placement = draft.placement(partition);
        let (_, weight) = draft.class_and_weight(partition);

        let is_leader = draft.replicas(partition)[0] == source;
        let target_needs_leaders = to.leaders + 1 < from.leaders;

        Self {
            needs_copy: draft.is_original(partition, source),
            overshoot: weight.saturating_sub(ideal_weight),
            traffic: traffic_effect(placement.bytes_per_second, from.bytes_per_second, to.bytes_per_second),
            topic_imbalance: draft.topic_count(partition, target) - draft.topic_count(partition, source),
            is_wrong_role: is_leader != target_needs_leaders,
            size_bytes: placement.known_bytes(),
        }
    }
}

/// What a move does to the gap between the write rates of its brokers, from the best to the worst.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum TrafficEffect {
    Narrows,
    None,
    Widens,
}

fn traffic_effect(moved_rate: u64, source_rate: u64, target_rate: u64) -> TrafficEffect {
    if moved_rate == 0 {
        TrafficEffect::None
    } else if target_rate.saturating_add(moved_rate) < source_rate {
        TrafficEffect::Narrows
    } else {
        TrafficEffect::Widens
    }
}
