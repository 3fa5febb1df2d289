//! The client's metadata cache: the brokers, and the partition leaders of the topics in use.

use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, TopicId};
use ottla_protocol::messages::MetadataResponse;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::metadata_response::MetadataResponseTopic;
use ottla_protocol::topic_name;

use crate::config::Address;
use crate::topic::TopicPartition;

/// A live broker, as listed in a Metadata response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Broker {
    /// The broker's `node.id`.
    pub id: NodeId,
    /// The advertised address.
    pub address: Address,
    /// The broker's `broker.rack`.
    pub rack: Option<String>,
}

/// The leader of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) node: NodeId,
    pub(crate) epoch: Option<LeaderEpoch>,
    /// Zero if the brokers do not support topic ids.
    pub(crate) topic_id: TopicId,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Topic {
    pub(crate) id: TopicId,
    /// `None` until a Metadata response has included the topic.
    status: Option<Result<(), ErrorCode>>,
    /// Retained across topic errors, because the leader epochs are needed to detect stale responses.
    partitions: OrdMap<PartitionId, Partition>,
    /// The result of [`Self::available_partitions`], which the partitioner needs for every batch.
    available: Vec<PartitionId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Partition {
    leader: Option<NodeId>,
    epoch: Option<LeaderEpoch>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Metadata {
    pub(crate) brokers: OrdMap<NodeId, Broker>,
    topics: OrdMap<Arc<str>, Topic>,
    /// Whether an entry was found to be missing or outdated since the last response.
    is_stale: bool,
    /// Whether a topic has been added since the last request.
    pub(crate) has_new_topic: bool,
}

impl Metadata {
    /// Includes the topic in all future Metadata requests.
    pub(crate) fn track(&mut self, name: &Arc<str>) {
        if !self.topics.contains_key(name) {
            let status = (!has_valid_length(name)).then_some(Err(ErrorCode::InvalidTopicException));
            self.has_new_topic |= status.is_none();
            self.topics.insert(Arc::clone(name), Topic { status, ..Topic::default() });
        }
    }

    /// Drops the topic from the cache and from future Metadata requests.
    pub(crate) fn untrack(&mut self, name: &str) {
        self.topics.remove(name);
    }

    /// Untracks every topic for which `is_needed` returns false.
    pub(crate) fn retain(&mut self, mut is_needed: impl FnMut(&str) -> bool) {
        self.topics.retain(|name, _| is_needed(name));
    }

    pub(crate) const fn request_update(&mut self) {
        self.is_stale = true;
    }

    pub(crate) fn needs_update(&self) -> bool {
        self.is_stale || self.brokers.is_empty() || self.topics.values().any(|topic| topic.status.is_none())
    }

    /// Returns the topic's status in the latest response, or `None` if no response has included the topic yet.
    pub(crate) fn status(&self, name: &str) -> Option<Result<(), ErrorCode>> {
        self.topics.get(name)?.status
    }

    /// Keeps requesting the `topics` that are unavailable. Replaces `errors` with their errors, and returns the new
    /// ones.
    pub(crate) fn watch(
        &mut self,
        topics: &OrdSet<Arc<str>>,
        errors: &mut OrdMap<Arc<str>, ErrorCode>,
    ) -> Vec<(Arc<str>, ErrorCode)> {
        self.is_stale |= topics.iter().any(|topic| self.topic(topic).is_none());
        let current = topics.iter().filter_map(|topic| Some((Arc::clone(topic), self.status(topic)?.err()?)));
        let known = core::mem::replace(errors, current.collect());
        let new = errors.iter().filter(|(topic, error)| known.get(*topic) != Some(error));
        new.map(|(topic, error)| (Arc::clone(topic), *error)).collect()
    }

    /// Returns the topic if it exists and has partitions.
    pub(crate) fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name).filter(|topic| topic.status == Some(Ok(())) && !topic.partitions.is_empty())
    }

    /// Returns 0 if the topic is not known to exist.
    pub(crate) fn partition_count(&self, name: &str) -> u32 {
        self.topic(name).map_or(0, Topic::partition_count)
    }

    pub(crate) fn name_of(&self, id: TopicId) -> Option<&Arc<str>> {
        self.topics.iter().find(|(_, topic)| topic.id == id).map(|(name, _)| name)
    }

    /// Returns the partition's leader. Requests a metadata update if there is none.
    pub(crate) fn find_leader(&mut self, partition: &TopicPartition) -> Option<Leader> {
        let leader = self.topic(&partition.topic).and_then(|topic| {
            let known = topic.partitions.get(&partition.partition)?;
            Some(Leader { node: known.leader?, epoch: known.epoch, topic_id: topic.id })
        });
        self.is_stale |= leader.is_none();
        leader
    }

    /// Overrides the cached leader. The leader epoch is unchanged, so the next response replaces the override.
    pub(crate) fn assume_leader(&mut self, partition: &TopicPartition, leader: NodeId) {
        if let Some(topic) = self.topics.get_mut(&partition.topic)
            && let Some(known) = topic.partitions.get_mut(&partition.partition)
        {
            known.leader = Some(leader);
            topic.update_available();
        }
    }

    pub(crate) fn topics_to_request(&self) -> Vec<MetadataRequestTopic> {
        let names = self.topics.keys().filter(|name| has_valid_length(name));
        names.map(|name| MetadataRequestTopic { name: Some(name.to_string()), ..Default::default() }).collect()
    }

    /// Applies a Metadata response. Returns whether the cache changed.
    pub(crate) fn apply(&mut self, response: MetadataResponse) -> bool {
        let brokers = response.brokers.into_iter().filter_map(|broker| {
            let id = NodeId::from_wire(broker.node_id)?;
            Some((id, Broker { id, address: Address::from_wire(broker.host, broker.port)?, rack: broker.rack }))
        });
        let brokers: OrdMap<_, _> = brokers.collect();

        // Ignore a response with an empty broker list. It comes from a broker that is still starting.
        self.is_stale = brokers.is_empty();

        if self.is_stale {
            return false;
        }

        let mut has_changed = brokers != self.brokers;
        self.brokers = brokers;

        for update in &response.topics {
            if let Some(topic) = update.name.as_deref().and_then(|name| self.topics.get_mut(name)) {
                let before = topic.clone();
                topic.apply(update);
                has_changed |= *topic != before;
            }
        }

        has_changed
    }
}

impl Topic {
    pub(crate) fn partition_count(&self) -> u32 {
        u32::try_from(self.partitions.len()).unwrap_or(u32::MAX)
    }

    pub(crate) fn has_partition(&self, partition: PartitionId) -> bool {
        self.partitions.contains_key(&partition)
    }

    /// Returns the partitions that have a leader, or all partitions if none has one, in ascending order.
    pub(crate) fn available_partitions(&self) -> &[PartitionId] {
        &self.available
    }

    fn update_available(&mut self) {
        let is_offline = self.partitions.values().all(|it| it.leader.is_none());
        let available = self.partitions.iter().filter(|(_, it)| is_offline || it.leader.is_some());
        self.available = available.map(|(id, _)| *id).collect();
    }

    fn apply(&mut self, update: &MetadataResponseTopic) {
        if self.status.insert(check(update.error_code)).is_err() {
            return;
        }

        // A re-created topic restarts its leader epochs at 0. Without topic ids, the client cannot distinguish a
        // re-created topic from a stale response, so in that case it always discards the cached epochs.
        if update.topic_id != self.id || update.topic_id.is_zero() {
            self.id = update.topic_id;
            self.partitions.clear();
        }

        for reported in &update.partitions {
            let new = Partition {
                leader: NodeId::from_wire(reported.leader_id),
                epoch: LeaderEpoch::from_wire(reported.leader_epoch),
            };
            let known = self.partitions.entry(PartitionId::new(reported.partition_index)).or_insert(new);

            // Ignore older leader epochs, so that a broker with stale metadata cannot reinstate a former leader
            // (KIP-320).
            if new.epoch.is_none() || new.epoch >= known.epoch {
                *known = new;
            }
        }

        self.update_available();
    }
}

/// Brokers validate topic names. The client checks only the length, because a name too long to encode would fail the
/// Metadata request for all topics.
fn has_valid_length(name: &str) -> bool {
    (1..=topic_name::MAX_BYTES).contains(&name.len())
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_protocol::messages::metadata_response::MetadataResponsePartition;

    use super::*;

    #[test]
    fn stale_leader_epoch_is_ignored_unless_topic_id_changed() {
        let mut topic = Topic::default();
        let mut apply = |id, leader_id, leader_epoch| {
            let partitions = vec![MetadataResponsePartition { leader_id, leader_epoch, ..Default::default() }];
            topic.apply(&MetadataResponseTopic { topic_id: TopicId::from_u128(id), partitions, ..Default::default() });
            topic.partitions[&PartitionId::new(0)].leader.map(NodeId::get)
        };
        assert_eq!(
            [apply(7, 1, 5), apply(7, 2, 4), apply(7, -1, 6), apply(8, 3, 0)],
            [Some(1), Some(1), None, Some(3)]
        );
    }
}
