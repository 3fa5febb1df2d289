//! The client-side partition assignors that the leader of a classic group runs.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Reverse;

use ottla_collections::{OrdMap, OrdSet, Order as _};

use crate::topic::TopicPartition;

/// A partition assignment strategy. Members are ordered by instance id, then by member id. No strategy is rack-aware.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Assignor {
    /// Splits each topic into contiguous ranges. If the split is uneven, the first members get one extra partition.
    Range,
    /// Assigns the partitions of all topics to the members in turn.
    RoundRobin,
    /// Preserves the previous assignment as far as a balanced result allows (KIP-54).
    Sticky,
    /// Like `Sticky`, but members keep consuming their retained partitions during a rebalance. Moving a partition takes
    /// a second rebalance (KIP-429).
    CooperativeSticky,
}

/// The subscription that a member sends to the group leader.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Subscription {
    pub(super) topics: OrdSet<Arc<str>>,
    /// The partitions that the member owns. With the eager `Sticky` assignor, its previous assignment.
    pub(super) owned: Assignment,
    /// The generation in which `owned` was assigned.
    pub(super) generation: Option<i32>,
}

pub(super) type Assignment = OrdSet<TopicPartition>;
pub(super) type PartitionCounts = OrdMap<Arc<str>, u32>;

impl Assignor {
    /// Returns one assignment per member, in the order of `members`.
    pub(super) fn assign(self, members: &[Subscription], counts: &PartitionCounts) -> Vec<Assignment> {
        let mut plan = Plan { members, assignments: vec![Assignment::new(); members.len()] };
        let all = counts.iter().flat_map(|(topic, count)| partitions(topic, *count));
        match self {
            Self::Range => counts.iter().for_each(|(topic, count)| plan.range(topic, *count)),
            Self::RoundRobin => plan.round_robin(all),
            Self::Sticky => plan.sticky(all),
            Self::CooperativeSticky => {
                plan.sticky(all);
                plan.withhold_moving();
            }
        }

        plan.assignments
    }
}

/// An assignment under construction. Members are identified by their index in `members`.
struct Plan<'a> {
    members: &'a [Subscription],
    assignments: Vec<Assignment>,
}

impl Plan<'_> {
    fn range(&mut self, topic: &Arc<str>, count: u32) {
        let subscribers: Vec<_> = self.subscribers(topic).collect();
        let mut rest = partitions(topic, count);
        for (served, member) in subscribers.iter().enumerate() {
            let share = rest.len().div_ceil(subscribers.len() - served);
            self.assignments[*member].extend(rest.by_ref().take(share));
        }
    }

    fn round_robin(&mut self, all: impl Iterator<Item = TopicPartition>) {
        let mut turn = 0;
        for partition in all {
            let Some(member) = self.subscribers(&partition.topic).min_by_key(|member| *member < turn) else { continue };
            self.assignments[member].insert(partition);
            turn = member + 1;
        }
    }

    fn sticky(&mut self, all: impl Iterator<Item = TopicPartition>) {
        let mut unassigned = Vec::new();
        for partition in all {
            match self.owners(&partition)[..] {
                [owner] if self.members[owner].topics.contains(&partition.topic) => {
                    self.assignments[owner].insert(partition);
                }
                _ => unassigned.push(partition),
            }
        }

        for partition in unassigned {
            let Some(member) = self.least_loaded(&partition.topic) else { continue };
            self.assignments[member].insert(partition);
        }

        // The loop terminates because each move lowers the sum of the squares of the members' partition counts.
        while let Some((partition, from, to)) = self.next_move() {
            self.assignments[from].remove(&partition);
            self.assignments[to].insert(partition);
        }
    }

    /// Finds a partition that can move from its owner to a subscriber with at least two fewer partitions. Tries
    /// the most loaded owners first. Returns `(partition, from, to)`.
    fn next_move(&self) -> Option<(TopicPartition, usize, usize)> {
        let load = |member: usize| self.assignments[member].len();
        let mut donors: Vec<_> = (0..self.members.len()).rev().collect();
        donors.order_by_key(|member| Reverse(load(*member)));

        donors.into_iter().find_map(|from| {
            self.assignments[from].iter().rev().find_map(|partition| {
                let to = self.least_loaded(&partition.topic).filter(|to| load(*to) + 1 < load(from))?;
                Some((partition.clone(), from, to))
            })
        })
    }

    /// Withholds every partition that another member still owns. That owner revokes it and rejoins, which triggers a
    /// second rebalance that assigns the partition (KIP-429).
    fn withhold_moving(&mut self) {
        let mut assignments = core::mem::take(&mut self.assignments);
        for (member, assignment) in assignments.iter_mut().enumerate() {
            assignment.retain(|partition| self.owners(partition).iter().all(|owner| *owner == member));
        }
        self.assignments = assignments;
    }

    /// Returns the members that claim to own the partition. If their generations differ, returns only those with the
    /// highest generation (KIP-341).
    fn owners(&self, partition: &TopicPartition) -> Vec<usize> {
        let claims = self.members.iter().enumerate().filter(|(_, it)| it.owned.contains(partition));
        let latest = claims.clone().filter_map(|(_, it)| it.generation).max();
        claims.filter(|(_, it)| it.generation == latest).map(|(member, _)| member).collect()
    }

    fn least_loaded(&self, topic: &str) -> Option<usize> {
        self.subscribers(topic).min_by_key(|member| self.assignments[*member].len())
    }

    fn subscribers(&self, topic: &str) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(move |member| self.members[*member].topics.contains(topic))
    }
}

pub(super) fn partitions(topic: &Arc<str>, count: u32) -> impl ExactSizeIterator<Item = TopicPartition> {
    (0..count).map(|index| TopicPartition::new(Arc::clone(topic), index.cast_signed()))
}

#[cfg(test)]
mod tests;
