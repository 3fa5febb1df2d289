//! An assignment that a planner changes step by step, with the counts that guide its choices.

use std::collections::{BTreeMap, BTreeSet};

use super::plan::{Layout, Plan};

/// The target replicas of a layout's partitions, which are identified by their index in the layout.
#[derive(Debug)]
pub(super) struct Draft<'a> {
    pub(super) layout: &'a Layout,
    replicas: Vec<Vec<i32>>,
    /// The partitions that each broker has a replica of.
    hosted: BTreeMap<i32, BTreeSet<usize>>,
    /// For each broker, the number of partitions that have it as their preferred leader.
    leaders: BTreeMap<i32, usize>,
    /// The number of replicas per broker and topic.
    topic_replicas: BTreeMap<(i32, &'a str), usize>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(layout: &'a Layout) -> Self {
        let mut draft = Self {
            layout,
            replicas: vec![Vec::new(); layout.partitions.len()],
            hosted: BTreeMap::new(),
            leaders: BTreeMap::new(),
            topic_replicas: BTreeMap::new(),
        };
        for (partition, placement) in layout.partitions.iter().enumerate() {
            draft.assign(partition, placement.replicas.clone());
        }
        draft
    }

    pub(super) fn into_plan(self) -> Plan {
        self.layout.plan(self.replicas)
    }

    pub(super) fn replicas(&self, partition: usize) -> &[i32] {
        &self.replicas[partition]
    }

    pub(super) fn hosted(&self, broker: i32) -> impl Iterator<Item = usize> {
        self.hosted.get(&broker).into_iter().flatten().copied()
    }

    pub(super) fn replica_count(&self, broker: i32) -> usize {
        self.hosted.get(&broker).map_or(0, BTreeSet::len)
    }

    pub(super) fn leader_count(&self, broker: i32) -> usize {
        self.leaders.get(&broker).copied().unwrap_or(0)
    }

    /// Returns how many replicas of the partition's topic the broker has.
    pub(super) fn topic_count(&self, partition: usize, broker: i32) -> usize {
        self.topic_replicas.get(&(broker, self.topic(partition))).copied().unwrap_or(0)
    }

    /// Returns how many of the partition's replicas, other than the one on `ignored`, are in the rack of `broker`.
    pub(super) fn rack_count(&self, partition: usize, broker: i32, ignored: i32) -> usize {
        let rack = |broker: &i32| self.layout.brokers.get(broker);
        self.replicas(partition).iter().filter(|it| **it != ignored && rack(it) == rack(&broker)).count()
    }

    /// Returns the best of `candidates` to take over the partition's replica on `source`. Prefers the rack with the
    /// fewest other replicas of the partition, and then the least loaded broker.
    pub(super) fn best_target(&self, partition: usize, source: i32, candidates: &[i32]) -> Option<i32> {
        candidates.iter().copied().filter(|it| !self.replicas(partition).contains(it)).min_by_key(|&it| {
            (self.rack_count(partition, it, source), self.replica_count(it), self.topic_count(partition, it))
        })
    }

    /// Moves the partition's replica on `source` to `target`, at the same place in the replica list.
    pub(super) fn replace(&mut self, partition: usize, source: i32, target: i32) {
        let replicas = self.replicas(partition).iter().map(|it| if *it == source { target } else { *it });
        self.assign(partition, replicas.collect());
    }

    /// Makes one of the partition's replicas its preferred leader.
    pub(super) fn prefer(&mut self, partition: usize, leader: i32) {
        let mut replicas = self.replicas(partition).to_vec();
        replicas.sort_by_key(|it| *it != leader);
        self.assign(partition, replicas);
    }

    fn assign(&mut self, partition: usize, replicas: Vec<i32>) {
        let topic = self.topic(partition);
        for (index, broker) in self.replicas[partition].iter().enumerate() {
            self.hosted.entry(*broker).or_default().remove(&partition);
            *self.leaders.entry(*broker).or_default() -= usize::from(index == 0);
            *self.topic_replicas.entry((*broker, topic)).or_default() -= 1;
        }
        for (index, broker) in replicas.iter().enumerate() {
            self.hosted.entry(*broker).or_default().insert(partition);
            *self.leaders.entry(*broker).or_default() += usize::from(index == 0);
            *self.topic_replicas.entry((*broker, topic)).or_default() += 1;
        }
        self.replicas[partition] = replicas;
    }

    fn topic(&self, partition: usize) -> &'a str {
        &self.layout.partitions[partition].partition.topic
    }
}
