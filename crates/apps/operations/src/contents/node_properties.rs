//! What the brokers' own properties decide. They are not part of a cluster's state, so a copy would lack them.

use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use ottla_client::{Admin, NodeId};
use ottla_collections::{OrdMap, OrdSet};
use ottla_config::{Owner, Scope, Status, UpdateMode, broker, topic};

use super::error::Result;
use crate::configs::{inherited_value, related_names};

/// The starts of the properties that only say where a node runs. No other cluster could use them.
const LOCATIONS: [&str; 15] = [
    broker::ADVERTISED_LISTENERS.name,
    broker::BROKER_ID.name,
    broker::BROKER_RACK.name,
    broker::CONTROLLER_LISTENER_NAMES.name,
    "controller.quorum.",
    broker::INTER_BROKER_LISTENER_NAME.name,
    broker::LISTENER_SECURITY_PROTOCOL_MAP.name,
    broker::LISTENERS.name,
    broker::LOG_DIR.name,
    broker::METADATA_LOG_DIR.name,
    broker::NODE_ID.name,
    broker::OTTLA_CLUSTER_ID.name,
    broker::OTTLA_HTTP_LISTENER.name,
    broker::OTTLA_REGISTRY_LISTENER.name,
    broker::PROCESS_ROLES.name,
];

/// The configs of each broker.
pub(super) struct NodeProperties {
    brokers: Vec<Vec<ConfigEntry>>,
    /// The brokers whose configs cannot be read.
    pub(super) unknown: OrdMap<NodeId, ottla_client::Error>,
}

impl NodeProperties {
    pub(super) async fn read(admin: &Admin) -> Result<Self> {
        let brokers = admin.describe_cluster().await?.brokers;
        let resources = brokers.iter().map(|broker| ConfigResource::Broker(broker.id));

        let mut properties = Self { brokers: Vec::new(), unknown: OrdMap::new() };
        for (resource, described) in admin.describe_configs(resources).await {
            let ConfigResource::Broker(id) = resource else { continue };
            match described {
                Ok(entries) => properties.brokers.push(entries),
                Err(error) => _ = properties.unknown.insert(id, error),
            }
        }
        Ok(properties)
    }

    /// Returns the [exported defaults](is_exported_default) that all brokers have changed to the same value, unless
    /// they are also cluster-wide configs. Each has the unit of its name.
    pub(super) fn shared_defaults(&self) -> OrdMap<&'static str, String> {
        let mut defaults = OrdMap::new();
        for name in broker::keys().map(|key| key.name).filter(|name| is_exported_default(name)) {
            let values = OrdSet::from_iter(self.brokers.iter().map(|entries| own_value(name, entries)));
            if let [Some(value)] = &Vec::from_iter(values)[..] {
                defaults.insert(name, value.clone());
            }
        }
        defaults
    }

    /// Returns the names of the other properties that a broker has changed, including its own dynamic configs.
    pub(super) fn others(&self) -> OrdSet<&str> {
        let shared = self.shared_defaults();
        let shared = OrdSet::from_iter(shared.keys().flat_map(|name| related_names(Scope::Broker, name)));

        let changed = self.brokers.iter().flatten().filter(|entry| is_own(entry) && !has_built_in_value(entry));
        changed.map(|entry| entry.name.as_str()).filter(|name| matters(name) && !shared.contains(*name)).collect()
    }

    /// Returns whether no broker has a value for `name` in any source.
    pub(super) fn is_unset(&self, name: &str) -> bool {
        self.entries(name).all(|entry| entry.source == ConfigSource::Default)
    }

    /// Returns whether `name` is known to be true.
    pub(super) fn is_enabled(&self, name: &str) -> bool {
        self.entries(name).any(|entry| entry.value.as_deref() == Some("true"))
    }

    fn entries(&self, name: &str) -> impl Iterator<Item = &ConfigEntry> {
        self.brokers.iter().flatten().filter(move |entry| entry.name == name)
    }
}

/// Returns whether an export turns the property `name` into a cluster-wide config, because a copy with another value
/// could lose records.
pub(super) fn is_exported_default(name: &str) -> bool {
    let Some(UpdateMode::ClusterWide(Owner::Portable, cost)) = broker::find(name).map(|key| key.update) else {
        return false;
    };

    // The export of a temporary node must not give a cluster that does not flush.
    cost.risks_records() && name != topic::FLUSH_BEFORE_ACK
}

/// Returns the value of `name` on one broker, unless that is the built-in default or a cluster-wide config.
fn own_value(name: &str, entries: &[ConfigEntry]) -> Option<String> {
    let names = related_names(Scope::Broker, name);
    let mut related = entries.iter().filter(|entry| names.contains(&entry.name));
    if related.clone().any(is_set_for_cluster) || !related.any(is_own) {
        return None;
    }

    let built_in = inherited_value(&ConfigResource::Cluster, name, &[]);
    inherited_value(&ConfigResource::Cluster, name, entries).filter(|value| Some(value) != built_in.as_ref())
}

fn is_own(entry: &ConfigEntry) -> bool {
    matches!(entry.source, ConfigSource::Static | ConfigSource::Broker)
}

fn is_set_for_cluster(entry: &ConfigEntry) -> bool {
    entry.source == ConfigSource::Cluster || entry.synonyms.iter().any(|it| it.source == ConfigSource::Cluster)
}

fn has_built_in_value(entry: &ConfigEntry) -> bool {
    let built_in = broker::find(&entry.name).and_then(|key| key.default);
    built_in.is_some() && entry.value.as_deref() == built_in
}

/// Returns whether a copy of the cluster could behave differently without the property.
fn matters(name: &str) -> bool {
    let only_tunes_kafka = broker::find(name).is_some_and(|key| key.status == Status::NoEffect);
    !only_tunes_kafka && !LOCATIONS.iter().any(|start| name.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::ConfigSource::{Broker, Cluster, Static};
    use super::*;

    fn properties(brokers: &[&[(&str, &str, ConfigSource)]]) -> NodeProperties {
        let entry = |&(name, value, source): &(&str, &str, ConfigSource)| ConfigEntry {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            source,
            is_read_only: false,
            is_sensitive: false,
            type_name: None,
            documentation: None,
            synonyms: Vec::new(),
        };
        let brokers = brokers.iter().map(|entries| entries.iter().map(entry).collect());
        NodeProperties { brokers: brokers.collect(), unknown: OrdMap::new() }
    }

    #[test]
    fn a_default_that_all_brokers_share_is_exported_in_its_finest_unit() {
        let shared = properties(&[&[("log.retention.hours", "1", Static)], &[("log.retention.ms", "3600000", Broker)]]);

        assert_eq!(shared.shared_defaults(), OrdMap::from([("log.retention.ms", "3600000".to_owned())]));
        assert_eq!(shared.others(), OrdSet::new());
    }

    #[test]
    fn what_cannot_be_exported_is_named() {
        let common = [
            ("offsets.retention.minutes", "5", Static),
            ("super.users", "User:admin", Static),
            (topic::FLUSH_BEFORE_ACK, "false", Static),
        ];
        let forever = [("log.retention.ms", "-1", Static)];
        let differing = properties(&[&common, &[&common[..], &forever[..]].concat()]);

        assert_eq!(differing.shared_defaults(), OrdMap::new());
        assert_eq!(differing.others(), common.iter().chain(&forever).map(|(name, ..)| *name).collect());
    }

    #[test]
    fn locations_built_in_values_and_cluster_wide_configs_are_neither_exported_nor_named() {
        let plain = properties(&[&[
            ("log.dirs", "/data", Static),
            ("log.retention.hours", "168", Static),
            ("log.retention.bytes", "10", Cluster),
        ]]);

        assert_eq!(plain.shared_defaults(), OrdMap::new());
        assert_eq!(plain.others(), OrdSet::new());
    }
}
