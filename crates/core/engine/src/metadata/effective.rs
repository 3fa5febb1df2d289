//! Computes effective configurations from the metadata image and the node's static properties.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ids::TopicId;
use ottla_storage_api::log::FlushScope;

use crate::config::{ConfigMap, ConfigValue, Layers, NodeConfig, Source, TopicConfig, format_value, topic};

use super::coordinator_topics::CoordinatorTopic;
use super::image::{ConfigResource, Image, Topic};
use super::internal_topic::InternalTopic;

/// Returns this node's broker-level config layers.
pub(crate) fn layers<'a>(image: &'a Image, config: &'a NodeConfig) -> Layers<'a> {
    Layers {
        broker: image.configs.get(&ConfigResource::broker(config.node_id)),
        cluster: image.configs.get(&ConfigResource::cluster()),
        properties: &config.properties,
    }
}

/// Returns a topic's effective configuration.
#[must_use]
pub fn topic_config(image: &Image, config: &NodeConfig, topic: &Topic) -> TopicConfig {
    let overrides = image.configs.get(&ConfigResource::topic(&topic.name));
    let mut effective = layers(image, config).topic_config(overrides);
    let internal = InternalTopic::by_name(&topic.name, config);
    if let Some(internal) = internal {
        effective.remove_limits();
        internal.restrict(Arc::make_mut(&mut effective.log), overrides);
    }

    if effective.log.flush_scope != FlushScope::Everything {
        let is_essential = is_essential(&effective, internal, image);
        Arc::make_mut(&mut effective.log).flush_scope = match (config.is_temporary, is_essential) {
            (true, _) => FlushScope::Nothing,
            (false, true) => FlushScope::Everything,
            (false, false) => FlushScope::Essential,
        };
    }

    effective
}

/// Returns whether a topic is flushed even without `ottla.flush.before.ack`, because the loss of its latest records
/// would take more than those.
fn is_essential(topic: &TopicConfig, internal: Option<InternalTopic>, image: &Image) -> bool {
    match internal {
        // A restore and a mirror copy the groups' positions too.
        Some(InternalTopic::Coordinator(CoordinatorTopic::Offsets | CoordinatorTopic::ShareState)) => {
            image.configs.has_hidden_topics()
        }
        // Partitions, replicas and serializers would remember epochs, segments and ids that these have forgotten.
        Some(InternalTopic::Coordinator(CoordinatorTopic::Transactions | CoordinatorTopic::RemoteLog)) => true,
        Some(InternalTopic::Registry) => true,
        // These hold copies, whose originals are given up.
        None => topic.is_restoring || topic.accepts_dead_letters,
    }
}

/// Returns the effective values of the configs that decide which of a topic's records are deleted.
#[must_use]
pub fn cleanup_configs(image: &Image, config: &NodeConfig, topic: &Topic) -> Vec<(&'static str, String)> {
    let own = Some((image.configs.get(&ConfigResource::topic(&topic.name)), Source::DynamicTopic));
    let is_tiered = topic_config(image, config, topic).log.tiering.is_some();

    let mut values = Vec::new();
    for key in topic::KEYS.iter().filter(|key| key.update.cost().deletes_records()) {
        let (mut value, _) = layers(image, config).effective(key, own).expect("every topic config has a default");
        // A tiered topic ignores the compaction that it inherits.
        if is_tiered && let ConfigValue::List(policies) = &mut value {
            policies.retain(|policy| policy != "compact");
        }
        values.push((key.name, format_value(key, &value)));
    }
    values
}

/// Computes the configurations of many topics from one image. Topics with equal overrides share one computation and its
/// allocations.
#[derive(Debug)]
pub(crate) struct TopicConfigs<'a> {
    image: &'a Image,
    by_overrides: OrdMap<(&'a ConfigMap, Option<InternalTopic>), TopicConfig>,
}

impl<'a> TopicConfigs<'a> {
    pub(crate) const fn new(image: &'a Image) -> Self {
        Self { image, by_overrides: OrdMap::new() }
    }

    /// Returns a topic's effective configuration, or `None` if the topic does not exist. `config` must be the same in
    /// every call.
    pub(crate) fn get(&mut self, topic_id: TopicId, config: &NodeConfig) -> Option<&TopicConfig> {
        let image = self.image;
        let topic = image.topics.by_id(topic_id)?;
        let overrides = image.configs.get(&ConfigResource::topic(&topic.name));
        Some(
            self.by_overrides
                .entry((overrides, InternalTopic::by_name(&topic.name, config)))
                .or_insert_with(|| topic_config(image, config, topic)),
        )
    }
}
