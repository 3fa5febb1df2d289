//! Evens out the bytes of the large replicas, and the number of the small ones.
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
        let mean = |rack: Option<usize>, measure: &dyn Fn(&Broker) -> u64| {
            let members = sources.iter().map(|it| &draft.brokers[*it]);
            let values = members.filter(|broker| rack.is_none_or(|rack| broker.rack == rack)).map(measure);
            values.clone().fold(0, u64::saturating_add).checked_div(values.count() as u64).unwrap_or(0)
        };

        let shares = |measure: &dyn Fn(&Broker) -> u64| {
            let overall = mean(None, measure);
            Vec::from_iter(draft.brokers.iter().map(|it| overall.max(mean(Some(it.rack), measure))))
        };

        let load = |broker: &Broker| broker.load[class as usize];

        // In a cluster that is nearly empty, only the number of replicas matters.
        let ceiling =
            |share: u64| if share < MIN_LARGE_BYTES { u64::MAX } else { (share / 100).saturating_mul(CEILING_PERCENT) };
        Self {
            class,
            sources: sources.to_vec(),
            targets: targets.to_vec(),
            tolerance: if class == Class::Large { mean(None, &load) / 100 * TOLERANCE_PERCENT } else { 1 },
            shares: shares(&load),
            ceiling_bytes: shares(&|broker| broker.size_bytes).into_iter().map(ceiling).collect(),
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
            for &target in self.targets.iter().take_while(|it| load(source).saturating_sub(load(**it)) > self.tolerance)
            {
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
        let from = &draft.brokers[source];
        let to = &draft.brokers[target];
        let source_load = from.load[self.class as usize];

        let target_load = to.load[self.class as usize];
        let mut max_weight = source_load - target_load - 1;
        let mut ideal_weight = max_weight;
        if self.class == Class::Large {
            let share = self.shares[target];
            let deficit = share.checked_sub(target_load).filter(|it| *it > 0)?;
            max_weight = max_weight.min(deficit.saturating_add(share / 100 * (CEILING_PERCENT - 100)));
            // A source that falls far below its share would need a move of its own.
            ideal_weight = deficit.min(source_load.saturating_sub(share).saturating_add(self.tolerance / 2));
        }

        let max_bytes = self.ceiling_bytes[target].saturating_sub(to.size_bytes);
        let weight = |partition| draft.class_and_weight(partition).1;
        let hosted = &from.hosted[self.class as usize];

        let start = (scramble(self.moves), 0);
        let partitions = hosted.range(start..).chain(hosted.range(..start)).map(|(_, partition)| *partition);
        let movable = partitions.filter(|&partition| {
            weight(partition) <= max_weight
                && draft.placement(partition).known_bytes() <= max_bytes
                && draft.is_candidate(partition, target)
                && draft.keeps_racks(partition, source, target)
                && draft.is_free(partition)
                && draft.has_space(partition, target, Urgency::Optional)
        });

        movable.take(SAMPLE_SIZE).min_by_key(|&partition| {
            let placement = draft.placement(partition);

            // Redirecting a replica that the plan already moves copies no extra data.
            let needs_copy = draft.is_original(partition, source);
            let overshoot = weight(partition).saturating_sub(ideal_weight);
            let traffic = traffic_effect(placement.bytes_per_second, from.bytes_per_second, to.bytes_per_second);

            // Give the target a part of each topic, instead of all of one.
            let topic_excess = draft.topic_count(partition, source) - draft.topic_count(partition, target);

            // If the target needs more leaderships, moving a preferred leader saves reordering another partition.
            let is_leader = draft.replicas(partition)[0] == source;
            let should_lead = to.leaders + 1 < from.leaders;
            (needs_copy, overshoot, traffic, Reverse(topic_excess), is_leader != should_lead, placement.known_bytes())
        })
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
