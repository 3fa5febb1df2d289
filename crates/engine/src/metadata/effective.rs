//! Computes effective configurations from the metadata image and the node's static properties.

use crate::config::{Layers, NodeConfig, TopicConfig};

use super::image::{ConfigResource, Image, Topic};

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
    layers(image, config).topic_config(image.configs.get(&ConfigResource::topic(&topic.name)))
}
