//! Finds the values in a node's own properties that do not take effect, because the cluster has others.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::replication::MinInsyncReplicas;

use super::auto_replication::MIN_INSYNC_REPLICAS;
use super::connections::is_connection_property;
use super::layers::{ConfigMap, Layers, Source, convert};
use super::{ConfigKey, broker, topic};

/// A property whose value is ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Overridden {
    pub(crate) key: String,
    pub(crate) configured: String,
    /// What applies instead. It names its config, if that is a synonym.
    pub(crate) effective: String,
}

impl Layers<'_> {
    /// Lists the ignored properties, except those of connections, which can be secrets and are replaced routinely.
    pub(crate) fn overridden(&self) -> Vec<Overridden> {
        let none = ConfigMap::new();
        let is_topic_default = |name| topic::all().flat_map(|key| key.synonyms).any(|synonym| synonym.name == name);

        let mut found = Vec::new();
        for key in topic::all() {
            found.extend(self.overridden_by_dynamic_config(key, Some((&none, Source::DynamicTopic))));
        }
        for key in self.properties.keys().filter_map(|name| broker::find(name)) {
            if !is_topic_default(key.name) && !is_connection_property(key.name) && key.name != AUTO_REPLICATION {
                found.extend(self.overridden_by_dynamic_config(key, None));
            }
        }

        found.extend(self.overridden_auto_replication());
        found.extend(self.overridden_min_insync_replicas());
        found
    }

    fn overridden_by_dynamic_config(&self, key: &ConfigKey, own: Option<(&ConfigMap, Source)>) -> Option<Overridden> {
        let values = self.values(key, own);
        let configured = values.iter().find(|layer| layer.source == Source::StaticBroker)?;
        let winner = values.iter().find(|layer| convert(key, layer).is_some())?;
        if convert(key, winner) == convert(key, configured) {
            return None;
        }

        let effective = if winner.name == configured.name {
            winner.value.clone()
        } else {
            [&*winner.name, &winner.value].join("=")
        };
        Some(Overridden { key: configured.name.clone(), configured: configured.value.clone(), effective })
    }

    /// The properties only initialize it, also through `ottla.defaults`.
    fn overridden_auto_replication(&self) -> Option<Overridden> {
        let configured = self.own_auto_replication()?;
        let effective = self.has_auto_replication();

        let is_ignored = self.cluster.contains_key(AUTO_REPLICATION) && configured != effective;
        is_ignored.then(|| Overridden {
            key: AUTO_REPLICATION.into(),
            configured: configured.to_string(),
            effective: effective.to_string(),
        })
    }

    fn overridden_min_insync_replicas(&self) -> Option<Overridden> {
        let configured = self.properties.get(MIN_INSYNC_REPLICAS)?;

        let is_ignored = self.min_insync_replicas(&ConfigMap::new()) == MinInsyncReplicas::Automatic;
        is_ignored.then(|| Overridden {
            key: MIN_INSYNC_REPLICAS.into(),
            configured: configured.clone(),
            effective: "2 with three replicas, and otherwise 1".into(),
        })
    }
}
