//! The defaults that follow the size of the cluster (ADR 0045).

use ottla_config::replication::MinInsyncReplicas;

use super::broker;
use super::layers::{ConfigMap, Layers, Source};
use super::reader::Reader;
use super::topic;
use super::value::ConfigValue;

/// The name of the broker property, and of the topic config.
pub(crate) const MIN_INSYNC_REPLICAS: &str = broker::MIN_INSYNC_REPLICAS.name;
pub(crate) const DEFAULT_REPLICATION_FACTOR: &str = broker::DEFAULT_REPLICATION_FACTOR.name;

/// Returns whether `configs` set [`AUTO_REPLICATION`] to true.
pub(super) fn enables_auto_replication(configs: &ConfigMap) -> bool {
    let none = ConfigMap::new();
    Reader { layers: Layers { broker: &none, cluster: configs, properties: &none } }
        .get(broker::OTTLA_AUTO_REPLICATION_ENABLE)
}

impl Layers<'_> {
    /// Returns whether the cluster has [`AUTO_REPLICATION`]. All nodes must agree, so `server.properties` only
    /// initializes it.
    pub(crate) fn has_auto_replication(&self) -> bool {
        enables_auto_replication(self.cluster)
    }

    /// Returns the [`AUTO_REPLICATION`] that the node's own properties choose, if any.
    pub(crate) fn own_auto_replication(&self) -> Option<bool> {
        let none = ConfigMap::new();
        let own = Reader { layers: Layers { broker: &none, cluster: &none, properties: self.properties } };
        own.is_set(broker::OTTLA_AUTO_REPLICATION_ENABLE).then(|| own.get(broker::OTTLA_AUTO_REPLICATION_ENABLE))
    }

    /// Returns the `min.insync.replicas` of a topic with these overrides.
    pub(crate) fn min_insync_replicas(&self, overrides: &ConfigMap) -> MinInsyncReplicas {
        let key = topic::MIN_INSYNC_REPLICAS.definition;
        let Some((ConfigValue::Integer(count), source)) = self.effective(key, Some((overrides, Source::DynamicTopic)))
        else {
            unreachable!("{MIN_INSYNC_REPLICAS} has an integer as its default")
        };

        // The ELR is safe only if the controller and the leaders use the same value, so a node's own does not count.
        if matches!(source, Source::StaticBroker | Source::Default) && self.has_auto_replication() {
            return MinInsyncReplicas::Automatic;
        }
        MinInsyncReplicas::Fixed(usize::try_from(count).unwrap_or(usize::MAX))
    }
}
