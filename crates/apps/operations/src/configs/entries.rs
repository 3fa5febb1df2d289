//! Lists and looks up the configs of a resource.

use ottla_client::Admin;
use ottla_client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use ottla_collections::Order as _;
use ottla_config::broker;

use crate::failure::{Failure, Rejection};
use crate::suggestion::with_suggestion;

/// Returns all configs of a resource, sorted by name. They include the `keys` that are described only on request.
///
/// # Errors
/// The resource does not exist, or the user may not describe its configs.
pub async fn read_entries(
    admin: &Admin,
    resource: &ConfigResource,
    keys: &[String],
) -> ottla_client::Result<Vec<ConfigEntry>> {
    let mut resources = vec![resource.clone()];
    // Describing the cluster returns only the configs that are set, so take the remaining configs from a broker.
    if *resource == ConfigResource::Cluster {
        let mut brokers = admin.describe_cluster().await?.brokers.into_iter().map(|it| it.id);
        resources.extend(brokers.find(|id| !admin.avoided_brokers().any(|it| it == *id)).map(ConfigResource::Broker));
    }

    let mut described = admin.describe_configs(resources).await;
    let mut entries = described.remove(resource).transpose()?.unwrap_or_default();
    for entry in described.into_values().next().transpose()?.unwrap_or_default() {
        if !entries.iter().any(|it| it.name == entry.name) {
            entries.push(built_in_default(entry));
        }
    }

    // Request the missing keys by name, because the full list omits Ottla-specific topic configs that are not set.
    let missing: Vec<_> = keys.iter().filter(|key| !entries.iter().any(|it| it.name == **key)).cloned().collect();
    if matches!(resource, ConfigResource::Topic(_)) && !missing.is_empty() {
        let named = admin.describe_named_configs([resource.clone()], &missing).await;
        entries.extend(named.into_values().next().transpose()?.unwrap_or_default());
    }

    if matches!(resource, ConfigResource::Broker(_) | ConfigResource::Cluster) {
        entries.extend(missing.into_iter().filter(|key| THROTTLES.contains(&key.as_str())).map(unset_throttle));
    }

    entries.order_by(|a, b| a.name.cmp(&b.name));
    Ok(entries)
}

/// The broker configs that Apache Kafka and Ottla describe only while they are set.
const THROTTLES: [&str; 3] = [
    broker::FOLLOWER_REPLICATION_THROTTLED_RATE.name,
    broker::LEADER_REPLICATION_THROTTLED_RATE.name,
    broker::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND.name,
];

const fn unset_throttle(name: String) -> ConfigEntry {
    ConfigEntry {
        name,
        value: None,
        source: ConfigSource::Default,
        is_read_only: false,
        is_sensitive: false,
        type_name: Some("long"),
        documentation: None,
        synonyms: Vec::new(),
    }
}

/// Turns a broker's entry into the config's built-in default, by removing the values that are set for that broker.
fn built_in_default(mut entry: ConfigEntry) -> ConfigEntry {
    entry.synonyms.retain(|it| it.source == ConfigSource::Default);
    if entry.source != ConfigSource::Default {
        entry.value = entry.synonyms.iter().find(|it| it.name == entry.name).and_then(|it| it.value.clone());
    }
    ConfigEntry { source: ConfigSource::Default, ..entry }
}

/// Returns the config `key` among the entries of `resource`.
///
/// # Errors
/// There is no such config. The message suggests a similar name.
pub fn find_entry<'a>(
    entries: &'a [ConfigEntry],
    key: &str,
    resource: &ConfigResource,
) -> Result<&'a ConfigEntry, Rejection> {
    if let Some(entry) = entries.iter().find(|entry| entry.name == key) {
        return Ok(entry);
    }

    let names = entries.iter().map(|entry| &entry.name);
    Err(Rejection::new(Failure::NotFound, with_suggestion(format!("{resource} has no config \"{key}\""), key, names)))
}
