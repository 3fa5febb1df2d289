//! Adds partitions to the planned topics. The clients use a partition as soon as any node knows it, and all checks
//! apply to it. `metadata-regress` checks the partition counts.

use std::ops::RangeInclusive;
use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_protocol::messages::CreatePartitionsRequest;
use ottla_protocol::messages::create_partitions_request::CreatePartitionsTopic;

use super::super::probes::AdminRequest;
use super::super::{Machine, PlannedTopic, Simulation};

/// The most partitions that a topic gains.
const ADDED_MAX: i32 = 2;

/// The partition counts of the topics, by name.
#[derive(Debug, Default)]
pub(in crate::simulation) struct AddedPartitions {
    requested: OrdMap<Arc<str>, i32>,
    /// When each count was first requested, in µs.
    requested_at: OrdMap<(Arc<str>, i32), u64>,
    /// The counts that were acknowledged or seen in an image, each with the newest metadata offset at that time.
    confirmed: Vec<(Arc<str>, i32, Offset)>,
}

impl AddedPartitions {
    /// Returns the partition counts that a topic may have in the image that ends at `end`.
    pub(in crate::simulation) fn possible_counts(&self, topic: &PlannedTopic, end: Offset) -> RangeInclusive<i32> {
        let confirmed = self.confirmed.iter().filter(|(name, _, since)| *name == topic.name && *since <= end);
        let min = confirmed.map(|(_, count, _)| *count).fold(topic.partitions, i32::max);
        min..=self.requested.get(&topic.name).copied().unwrap_or(topic.partitions)
    }
}

impl Simulation {
    pub(super) fn maybe_add_partition(&mut self) {
        if self.is_draining || !self.probe_random.chance(1, 16) {
            return;
        }
        let Some(at) = self.pick_reachable() else { return };

        let topic = self.probe_random.index(self.topics.len());
        let count = self.topics[topic].partitions + 1;
        let planned = &self.plan.topics[topic];
        if count > planned.partitions + ADDED_MAX {
            return;
        }

        let AddedPartitions { requested, requested_at, .. } = &mut self.administration.partitions;
        requested.insert(Arc::clone(&planned.name), count);
        requested_at.entry((Arc::clone(&planned.name), count)).or_insert(self.now);

        let name = planned.name.to_string();
        let topics = vec![CreatePartitionsTopic { name, count, assignments: None, ..Default::default() }];
        let body = CreatePartitionsRequest { topics, timeout_ms: 10_000, ..Default::default() };
        self.send_admin_request(at, AdminRequest::AddPartitions { topic, count }, 3, &body.into());
    }

    pub(super) fn on_partition_added(&mut self, topic: usize, count: i32) {
        let name = Arc::clone(&self.topics[topic].name);
        self.administration.partitions.confirmed.push((name, count, self.metadata.end()));
    }

    /// Shows new partitions to the clients, and records when the last node has learned of each.
    pub(in crate::simulation) fn track_added_partitions(&mut self) {
        if !self.plan.adds_partitions {
            return;
        }

        for index in 0..self.topics.len() {
            let topic = &mut self.topics[index];
            let next = LogId { topic_id: topic.id, partition: PartitionId::new(topic.partitions) };
            if self.metadata.partition(next).is_some() {
                topic.partitions += 1;
                let requested_at = self.administration.partitions.requested_at[&(topic.name.clone(), topic.partitions)];
                self.history.added_partitions.push((next, requested_at));
                self.history.excuses.record().added_partitions.push((next, u64::MAX));
                self.on_partition_added(index, next.partition.get() + 1);
            }
        }

        for (log, until) in
            self.history.excuses.record().added_partitions.iter_mut().filter(|(_, until)| *until == u64::MAX)
        {
            let mut brokers = self.machines[self.plan.brokers()].iter().filter_map(Machine::node);
            if brokers.all(|node| node.image().partition(*log).is_some()) {
                *until = self.now;
            }
        }
    }
}
