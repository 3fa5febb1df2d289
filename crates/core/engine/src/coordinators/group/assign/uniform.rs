//! The uniform assignor: balances partition counts as far as subscriptions allow, and moves as few partitions as it
//! can.
//!
//! Members first keep their previous partitions, and unowned partitions go to the least loaded subscriber. Partitions
//! then move one at a time to less loaded members while that improves balance. Each move reduces the sum of squared
//! loads, so this terminates.
//!
//! For rack-aware assignment, [`racks`](super::racks) first divides the members and partitions into cohorts. The steps
//! above then run once per cohort.

use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_protocol::ids::TopicId;

use super::racks::{Racks, cohorts};
use super::{Partitions, Subscriber, TopicIdPartition, partitions_of};

/// Assigns the partitions of `topics`, which maps topic ids to partition counts. Returns one assignment per member, in
/// the order of `members`.
///
/// If `racks` is not empty, as many partitions as possible go to a member in the same rack as a replica, without
/// reducing balance.
#[must_use]
pub fn uniform(members: &[Subscriber], topics: &OrdMap<TopicId, i32>, racks: &Racks) -> Vec<Partitions> {
    if racks.is_empty() {
        let subscribed: OrdSet<TopicId> = members.iter().flat_map(|member| &member.topics).copied().collect();
        let partitions =
            subscribed.into_iter().flat_map(|topic| partitions_of(topic, topics.get(&topic).copied().unwrap_or(0)));
        return spread(&members.iter().collect::<Vec<_>>(), partitions.collect());
    }

    let mut assigned = vec![Partitions::new(); members.len()];
    for cohort in cohorts(members, topics, racks) {
        let cohort_members: Vec<&Subscriber> = cohort.members.iter().filter_map(|at| members.get(*at)).collect();
        for (at, partitions) in cohort.members.iter().zip(spread(&cohort_members, cohort.partitions)) {
            if let Some(member) = assigned.get_mut(*at) {
                *member = partitions;
            }
        }
    }

    assigned
}

/// Spreads partitions over their subscribers, ignoring racks.
fn spread(members: &[&Subscriber], mut unassigned: OrdSet<TopicIdPartition>) -> Vec<Partitions> {
    let mut spread = Spread::new(members);
    for (at, member) in members.iter().enumerate() {
        for tp in member.subscribed_targets() {
            if unassigned.remove(&tp) {
                spread.add(at, tp);
            }
        }
    }

    for tp in unassigned {
        if let Some((_, least_loaded)) = spread.least_loaded(tp.0) {
            spread.add(least_loaded, tp);
        }
    }

    while spread.balance() {}
    spread.shares.into_iter().map(|member| member.partitions).collect()
}

/// The partitions assigned to one member.
struct Share {
    partitions: Partitions,
    /// The number of partitions.
    load: usize,
    /// The index of the member's subscription class.
    class: usize,
}

/// An assignment in progress. Members with the same subscription form a class; most groups have only one class.
struct Spread {
    shares: Vec<Share>,
    /// The members of each class as `(load, index)`, sorted by load.
    classes: Vec<OrdSet<(usize, usize)>>,
    /// The classes subscribed to each topic.
    classes_by_topic: OrdMap<TopicId, Vec<usize>>,
}

impl Spread {
    fn new(members: &[&Subscriber]) -> Self {
        let mut spread = Self { shares: Vec::new(), classes: Vec::new(), classes_by_topic: OrdMap::new() };
        let mut known: OrdMap<&OrdSet<TopicId>, usize> = OrdMap::new();
        for (at, member) in members.iter().enumerate() {
            let class = *known.entry(&member.topics).or_insert_with(|| {
                let class = spread.classes.len();
                spread.classes.push(OrdSet::new());

                for topic in &member.topics {
                    spread.classes_by_topic.entry(*topic).or_default().push(class);
                }
                class
            });
            spread.classes[class].insert((0, at));
            spread.shares.push(Share { partitions: Partitions::new(), load: 0, class });
        }

        spread
    }

    fn set_load(&mut self, at: usize, load: usize) {
        let member = &mut self.shares[at];
        let class = &mut self.classes[member.class];
        class.remove(&(core::mem::replace(&mut member.load, load), at));
        class.insert((load, at));
    }

    fn add(&mut self, at: usize, (topic, partition): TopicIdPartition) {
        self.shares[at].partitions.entry(topic).or_default().insert(partition);
        self.set_load(at, self.shares[at].load + 1);
    }

    /// Removes and returns the member's highest-numbered partition of `topic`.
    fn take(&mut self, at: usize, topic: TopicId) -> Option<TopicIdPartition> {
        let assigned = &mut self.shares[at].partitions;
        let partitions = assigned.get_mut(&topic)?;
        let partition = partitions.pop_last()?;
        if partitions.is_empty() {
            assigned.remove(&topic);
        }

        self.set_load(at, self.shares[at].load - 1);
        Some((topic, partition))
    }

    /// Returns `(load, index)` of the least loaded subscriber of a topic.
    fn least_loaded(&self, topic: TopicId) -> Option<(usize, usize)> {
        let classes = self.classes_by_topic.get(&topic)?.iter().filter_map(|class| self.classes[*class].first());
        classes.min().copied()
    }

    /// Moves at most one partition from each overloaded member, most loaded first. Returns whether any partition moved.
    fn balance(&mut self) -> bool {
        let Some((min_load, _)) = self.classes.iter().filter_map(OrdSet::first).min().copied() else { return false };
        // A member is overloaded only if it has at least two partitions more than the minimum.
        let overloaded = self.classes.iter().flat_map(|class| class.range((min_load + 2, 0)..));
        let mut fullest: Vec<(usize, usize)> = overloaded.copied().collect();
        fullest.order_by_key(|(load, at)| (core::cmp::Reverse(*load), *at));

        let mut has_moved = false;
        for (_, from) in fullest {
            let topics = self.shares[from].partitions.keys();
            let takers = topics.filter_map(|topic| Some((self.least_loaded(*topic)?, *topic)));
            let Some(((load, to), topic)) = takers.min_by_key(|((load, _), _)| *load) else { continue };
            if load + 1 < self.shares[from].load
                && let Some(tp) = self.take(from, topic)
            {
                self.add(to, tp);
                has_moved = true;
            }
        }

        has_moved
    }
}
