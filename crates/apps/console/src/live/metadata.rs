//! A size-limited copy of the node's metadata image.

use std::cmp::Reverse;
use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_config::replication::MinInsyncReplicas;
use ottla_engine::config::{ConfigMap, Layers, NodeConfig};
use ottla_engine::metadata::{
    Broker, ConfigResource, Image, OFFSETS_TOPIC, Partition, SHARE_STATE_TOPIC, TRANSACTION_TOPIC, Topic,
};
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::ids::{NodeId, PartitionId, TopicId};
use ottla_server::http::NodeView;

const MAX_TOPICS: usize = 200;
const MAX_PARTITIONS: usize = 2_000;
/// The number of topics read per acquisition of the node's lock.
const TOPICS_PER_LOCK: usize = 100;
const INTERNAL_TOPICS: [&str; 3] = [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_STATE_TOPIC];

#[derive(Debug, Default)]
pub(super) struct Metadata {
    pub(super) brokers: OrdMap<NodeId, Broker>,
    /// The quorum epoch of the last metadata record.
    pub(super) epoch: i32,
    /// In name order, without internal topics. Requested topics are the last to be omitted, after unhealthy ones.
    pub(super) topics: Vec<ShownTopic>,
    pub(super) omitted_topics: usize,
    pub(super) omitted_partitions: usize,
    pub(super) health: Health,
    offsets_topic: Option<Arc<Topic>>,
    shown_partitions: usize,
}

#[derive(Debug)]
pub(super) struct ShownTopic {
    pub(super) topic: Arc<Topic>,
    pub(super) min_isr: MinInsyncReplicas,
    /// The topic's config overrides.
    pub(super) config: ConfigMap,
    pub(super) is_requested: bool,
    shown_partitions: usize,
}

/// Partition counts. As in Kafka's metrics, they cover all topics, including internal ones.
#[derive(Debug, Default)]
pub(super) struct Health {
    pub(super) offline: usize,
    pub(super) under_replicated: usize,
    pub(super) under_min_isr: usize,
}

impl Metadata {
    pub(super) async fn read(node: &NodeView, requested: &OrdSet<&str>) -> Self {
        let mut metadata = node.with_image(|image| Self {
            brokers: image.brokers.clone().into_iter().collect(),
            epoch: image.epoch,
            offsets_topic: image.topics.by_name(OFFSETS_TOPIC).cloned(),
            ..Self::default()
        });

        let mut candidates = Vec::new();
        let mut next = Some(Arc::from(""));
        while let Some(from) = next {
            let topics;
            (topics, next) = node.with_image(|image| topics_from(&from, image, &node.config));

            for mut shown in topics {
                let mut health = Health::default();
                for (_, partition) in shown.topic.iter() {
                    health.count(partition, shown.min_isr);
                    metadata.health.count(partition, shown.min_isr);
                }

                shown.is_requested = requested.contains(&*shown.topic.name);
                let priority =
                    [shown.is_requested, health.offline > 0, health.under_min_isr > 0, health.under_replicated > 0];
                candidates.push((priority, shown));
            }

            tokio::task::yield_now().await;
        }

        candidates.order_by_key(|(priority, _)| Reverse(*priority));
        for (_, shown) in candidates {
            metadata.add(shown);
        }

        metadata.topics.order_by(|a, b| a.topic.name.cmp(&b.topic.name));
        metadata
    }

    /// Returns the id of a topic, if it is shown.
    pub(super) fn topic_id(&self, name: &str) -> Option<TopicId> {
        let index = self.topics.binary_search_by_key(&name, |shown| &shown.topic.name).ok()?;
        Some(self.topics[index].topic.id)
    }

    /// Returns a group's `__consumer_offsets` partition and its leader.
    pub(super) fn coordinator(&self, group: &str) -> Option<(PartitionId, Option<NodeId>)> {
        let topic = self.offsets_topic.as_ref()?;
        let count = i32::try_from(topic.partitions.len()).ok().filter(|count| *count > 0)?;
        let partition = coordinator_partition(group, count);
        Some((partition, topic.partition(partition)?.leader))
    }

    fn add(&mut self, mut shown: ShownTopic) {
        let Topic { name, partitions, .. } = &*shown.topic;
        if INTERNAL_TOPICS.contains(&&**name) {
            return;
        }

        let capacity = if self.topics.len() < MAX_TOPICS { MAX_PARTITIONS - self.shown_partitions } else { 0 };
        shown.shown_partitions = partitions.len().min(capacity);
        self.shown_partitions += shown.shown_partitions;
        self.omitted_partitions += partitions.len() - shown.shown_partitions;

        if capacity == 0 {
            self.omitted_topics += 1;
        } else {
            self.topics.push(shown);
        }
    }
}

/// Returns up to `TOPICS_PER_LOCK` topics starting at the name `from`, and the name of the next topic.
fn topics_from(from: &str, image: &Image, node: &NodeConfig) -> (Vec<ShownTopic>, Option<Arc<str>>) {
    let layers = Layers {
        broker: image.configs.get(&ConfigResource::broker(node.node_id)),
        cluster: image.configs.get(&ConfigResource::cluster()),
        properties: &node.properties,
    };

    let copy = |topic: &Arc<Topic>| {
        let config = image.configs.get(&ConfigResource::topic(&topic.name)).clone();
        let min_isr = layers.election_config(&config).min_insync_replicas;
        ShownTopic { topic: Arc::clone(topic), min_isr, config, is_requested: false, shown_partitions: 0 }
    };

    let mut rest = image.topics.iter_from(from);
    let topics = rest.by_ref().take(TOPICS_PER_LOCK).map(copy).collect();
    (topics, rest.next().map(|topic| Arc::clone(&topic.name)))
}

impl ShownTopic {
    /// Returns the partitions that are shown.
    pub(super) fn partitions(&self) -> impl Iterator<Item = (PartitionId, &Partition)> {
        self.topic.iter().take(self.shown_partitions)
    }
}

impl Health {
    fn count(&mut self, partition: &Partition, min_isr: MinInsyncReplicas) {
        let replication = partition.replication();
        self.offline += usize::from(!replication.has_leader);
        self.under_replicated += usize::from(replication.is_under_replicated());
        self.under_min_isr += usize::from(replication.is_under_min_isr(min_isr));
    }
}
