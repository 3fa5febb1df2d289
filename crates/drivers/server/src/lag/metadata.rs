//! The part of the cluster's metadata that one measurement needs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_engine::group::lag::TopicPartition;
use ottla_engine::metadata::{Broker, OFFSETS_TOPIC, TRANSACTION_TOPIC, Topic};
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId, TopicId};
use ottla_protocol::log::LogId;
use parking_lot::Mutex;

use crate::driver::Driver;

/// A metadata cache. Topics are read from the image on first use, so the core lock is taken only briefly, once per
/// topic.
#[derive(Debug)]
pub(super) struct Metadata {
    driver: Arc<Driver>,
    pub(super) brokers: BTreeMap<NodeId, Broker>,
    offsets_topic: Option<Arc<Topic>>,
    topics: Mutex<Topics>,
}

#[derive(Debug, Default)]
struct Topics {
    by_name: BTreeMap<Arc<str>, Arc<Topic>>,
    by_id: BTreeMap<TopicId, Arc<Topic>>,
}

impl Metadata {
    pub(super) fn read(driver: &Arc<Driver>) -> Self {
        let (brokers, offsets_topic) =
            driver.with_image(|image| (image.brokers.clone(), image.topics.by_name(OFFSETS_TOPIC).cloned()));
        Self { driver: Arc::clone(driver), brokers, offsets_topic, topics: Mutex::default() }
    }

    /// Whether `__consumer_offsets` exists. Without it there are no groups.
    pub(super) const fn has_offsets_topic(&self) -> bool {
        self.offsets_topic.is_some()
    }

    /// The leader of each partition of `__consumer_offsets`.
    pub(super) fn coordinators(&self) -> impl Iterator<Item = Option<NodeId>> {
        self.offsets_topic.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader)
    }

    /// The leaders of the partitions of `__transaction_state`. Includes `None` if a partition has no leader.
    pub(super) fn transaction_coordinators(&self) -> BTreeSet<Option<NodeId>> {
        let topic = self.topic_by_name(TRANSACTION_TOPIC);
        topic.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader).collect()
    }

    pub(super) fn coordinator(&self, group_id: &str) -> Option<NodeId> {
        let topic = self.offsets_topic.as_ref()?;
        let count = i32::try_from(topic.partitions.len()).ok().filter(|count| *count > 0)?;
        topic.partition(coordinator_partition(group_id, count))?.leader
    }

    pub(super) fn leader(&self, log: LogId) -> Option<(NodeId, LeaderEpoch)> {
        let topic = self.topic_by_id(log.topic_id)?;
        let partition = topic.partition(log.partition)?;
        Some((partition.leader?, partition.leader_epoch))
    }

    pub(super) fn topic_by_name(&self, name: &str) -> Option<Arc<Topic>> {
        let known = self.topics.lock().by_name.get(name).cloned();
        known.or_else(|| Some(self.cache(self.driver.with_image(|image| image.topics.by_name(name).cloned())?)))
    }

    pub(super) fn topic_by_id(&self, id: TopicId) -> Option<Arc<Topic>> {
        let known = self.topics.lock().by_id.get(&id).cloned();
        known.or_else(|| Some(self.cache(self.driver.with_image(|image| image.topics.by_id(id).cloned())?)))
    }

    fn cache(&self, topic: Arc<Topic>) -> Arc<Topic> {
        let mut topics = self.topics.lock();
        topics.by_name.insert(Arc::clone(&topic.name), Arc::clone(&topic));
        topics.by_id.insert(topic.id, Arc::clone(&topic));
        topic
    }
}

/// Returns a topic's partition, or `None` if it does not exist, for example because the topic was re-created with fewer
/// partitions.
pub(super) fn partition_of(topic: &Topic, index: i32) -> Option<TopicPartition> {
    let log = LogId { topic_id: topic.id, partition: PartitionId::new(index) };
    topic.partition(log.partition).map(|_| TopicPartition { topic: Arc::clone(&topic.name), log })
}
