//! DescribeConfigs (KIP-133, KIP-226, KIP-569) and ListConfigResources (KIP-1142).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::{OrdSet, Order as _};
use ottla_config::balancer::MOVING_PARTITIONS;
use ottla_config::replication::SAFE_REPLICAS;
use ottla_config::topic::hold::HOLD_ACTIVE_MS;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_configs_request::{DescribeConfigsRequest, DescribeConfigsResource};
use ottla_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym,
};
use ottla_protocol::messages::list_config_resources_request::ListConfigResourcesRequest;
use ottla_protocol::messages::list_config_resources_response::{
    ConfigResource as ListedResource, ListConfigResourcesResponse,
};

use super::View;
use super::config_entries::{ConfigEntry, entry, listener_entry, logger_entry, topic_entries};
use crate::api::{ApiError, MAX_DESCRIBED_CONFIGS, too_many_configs};
use crate::config::{
    BACKUP_INTERVAL, BALANCER_MODE, CLIENT_METRICS, ConfigKey, ConfigMap, DEFAULT_REPLICATION_FACTOR, Defaults, GROUP,
    Layers, Source, UpdateMode, broker, topic, unprefixed,
};
use crate::interface::event::Loggers;
use crate::metadata::image::{ConfigResource, ResourceType};
use crate::metadata::{layers, names, share_settings};

/// Handles DescribeConfigs. Each resource succeeds or fails independently.
pub(crate) fn describe(view: View<'_>, request: &DescribeConfigsRequest) -> DescribeConfigsResponse {
    let mut remaining = MAX_DESCRIBED_CONFIGS;
    let results = request.resources.iter().map(|resource| {
        let (error_code, error_message, configs) = match entries(view, resource, remaining) {
            Ok(entries) => {
                remaining = remaining.saturating_sub(entries.len());
                let shown = entries.into_iter().map(|(entry, read_only)| result(entry, read_only, request));
                (ErrorCode::None as i16, Some(String::new()), shown.collect())
            }
            Err(error) => (error.code as i16, Some(error.message), Vec::new()),
        };

        DescribeConfigsResult {
            error_code,
            error_message,
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            configs,
            ..Default::default()
        }
    });
    DescribeConfigsResponse { results: results.collect(), ..Default::default() }
}

/// Returns the requested config entries of a resource, each with its read-only flag.
fn entries(
    view: View<'_>,
    requested: &DescribeConfigsResource,
    remaining: usize,
) -> Result<Vec<(ConfigEntry, bool)>, ApiError> {
    if remaining == 0 {
        return Err(too_many_configs());
    }
    let resource = check(view, requested)?;
    let overrides = view.image.configs.get(&resource);
    let below = layers(view.image, view.config);
    // An empty list selects all keys, as a null list does.
    let keys = requested.configuration_keys.as_ref().filter(|keys| !keys.is_empty());
    let names: Option<OrdSet<&str>> = keys.map(|keys| keys.iter().map(String::as_str).collect());
    let is_named = |name: &str| names.as_ref().is_none_or(|names| names.contains(name));
    let is_requested = |key: &ConfigKey| is_named(key.name);
    let is_set = |name: &str| [below.broker, below.cluster, below.properties].iter().any(|it| it.contains_key(name));
    let own = |source| Some((overrides, source));
    let of = |keys: &'static [ConfigKey], source| -> Vec<_> {
        keys.iter().filter(|key| is_requested(key)).map(|key| (entry(key, &below, own(source)), false)).collect()
    };
    let mut entries: Vec<_> = match resource.kind {
        ResourceType::Topic if names.is_some() => {
            [topic::KEYS, topic::EXTENSIONS].into_iter().flat_map(|keys| of(keys, Source::DynamicTopic)).collect()
        }
        // Strimzi's operator deletes every override that it does not know, which would end a move's throttle.
        ResourceType::Topic => topic_entries(&below, overrides)
            .filter(|entry| entry.name != MOVING_PARTITIONS)
            .map(|entry| (entry, false))
            .collect(),
        ResourceType::ClientMetrics => of(CLIENT_METRICS, Source::DynamicClientMetrics),
        ResourceType::Group => of(GROUP, Source::DynamicGroup),
        ResourceType::BrokerLogger => {
            let loggers = view.loggers.into_iter().flat_map(Loggers::list);
            loggers.filter(|logger| is_named(&logger.name)).map(|logger| (logger_entry(logger), false)).collect()
        }
        ResourceType::Broker if resource.name.is_empty() => {
            // The cluster default resource lists only the configs that were set explicitly.
            let none = ConfigMap::new();
            let only = Layers { broker: &none, cluster: overrides, properties: &none };
            let set = broker::keys().filter(|key| overrides.contains_key(key.name) && is_requested(key));
            let own_only = |(mut entry, is_read_only): (ConfigEntry, bool)| {
                entry.synonyms.retain(|layer| layer.source != Source::Default);
                (entry, is_read_only)
            };

            let entries = set.map(|key| (entry(key, &only, None), key.update == UpdateMode::ReadOnly));
            entries.chain(listener_entries(&only, is_named)).map(own_only).collect()
        }
        ResourceType::Broker => broker::keys()
            .filter(|key| is_requested(key))
            .filter(|key| broker::is_always_described(key.name) || is_set(key.name))
            .map(|key| (entry(key, &below, None), key.update == UpdateMode::ReadOnly))
            .chain(listener_entries(&below, is_named))
            .collect(),
    };

    let replication_factor = replication_factor(view, &resource);
    for (entry, _) in &mut entries {
        entry.resolve_min_isr(&below, overrides, replication_factor);
        if entry.source == Source::Default
            && let Some(value) = derived_default(view, &entry.name)
        {
            entry.value = Some(value);
        }
        if entry.name == BACKUP_INTERVAL
            && let Some(interval_ms) = below.default_backup_interval_ms(view.config.remote_storage.is_enabled())
        {
            entry.replace_default(interval_ms.to_string());
        }
        if entry.name == HOLD_ACTIVE_MS && entry.source == Source::Default {
            entry.replace_default(below.hold_active_ms(overrides).to_string());
        }
        if resource.kind == ResourceType::Group
            && let Some(value) = share_settings::derived_default(&entry.name, &resource.name, view.config, view.image)
        {
            entry.replace_default(value);
        }
    }
    Ok(entries)
}

/// Returns the lowest replication factor of a topic's partitions. For another resource, returns that of a new topic.
fn replication_factor(view: View<'_>, resource: &ConfigResource) -> usize {
    let topic = if resource.kind == ResourceType::Topic { view.image.topics.by_name(&resource.name) } else { None };
    let partitions = topic.iter().flat_map(|topic| topic.partitions.iter());
    let lowest = partitions.map(|partition| partition.replication().replication_factor()).min();
    lowest.unwrap_or_else(|| default_replication_factor(view))
}

fn default_replication_factor(view: View<'_>) -> usize {
    match view.config.default_replication_factor {
        Some(factor) => usize::try_from(factor).unwrap_or(0),
        None => view.image.brokers.len().clamp(1, SAFE_REPLICAS),
    }
}

/// Returns the default of a broker property, if it depends on the machine or on the cluster. Tools such as Debezium
/// create their topics with the `default.replication.factor` that they read here.
fn derived_default(view: View<'_>, name: &str) -> Option<String> {
    match name {
        DEFAULT_REPLICATION_FACTOR => Some(default_replication_factor(view).to_string()),
        BALANCER_MODE if view.config.defaults == Defaults::Ottla => {
            layers(view.image, view.config).has_auto_replication().then(|| "on".into())
        }
        _ => view.config.memory.derived_default(name).map(|bytes| bytes.to_string()),
    }
}

/// Returns the entries of the properties that are set for one listener, each with its read-only flag.
fn listener_entries(layers: &Layers<'_>, is_named: impl Fn(&str) -> bool) -> Vec<(ConfigEntry, bool)> {
    let names = [layers.broker, layers.cluster, layers.properties].into_iter().flat_map(ConfigMap::keys);
    let names: OrdSet<&String> = names.filter(|name| unprefixed(name) != *name && is_named(name)).collect();
    let describe = |name: &String| {
        let key = broker::find(unprefixed(name))?;
        Some((listener_entry(name, key, layers), key.name.starts_with("sasl.oauthbearer.")))
    };
    names.into_iter().filter_map(describe).collect()
}

fn check(view: View<'_>, requested: &DescribeConfigsResource) -> Result<ConfigResource, ApiError> {
    let name = requested.resource_name.as_str();
    let invalid_request = |message: String| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let Some(kind) = ResourceType::from_code(requested.resource_type) else {
        return invalid_request(format!("Unsupported resource type: {}", requested.resource_type));
    };

    let own = view.config.node_id.to_string();
    match kind {
        ResourceType::Topic => {
            names::check(name)?;
            if view.image.topics.by_name(name).is_none() {
                let message = format!("The topic '{name}' does not exist.");
                return Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
            }
        }
        ResourceType::Broker if !name.is_empty() && name != own => {
            return invalid_request(format!(
                "Unexpected broker id, expected {own} or empty string, but received {name}"
            ));
        }
        ResourceType::BrokerLogger if name != own => {
            return invalid_request(format!("Unexpected broker id, expected {own} but received {name}"));
        }
        ResourceType::ClientMetrics | ResourceType::Group if name.is_empty() => {
            return invalid_request(format!("The name of a {} resource must not be empty.", kind.name()));
        }
        ResourceType::Broker | ResourceType::BrokerLogger | ResourceType::ClientMetrics | ResourceType::Group => {}
    }

    Ok(ConfigResource { kind, name: name.to_string() })
}

fn result(entry: ConfigEntry, read_only: bool, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let shown = |value: String| (!entry.is_sensitive).then_some(value);
    let synonyms = entry.synonyms.into_iter().map(|layer| DescribeConfigsSynonym {
        name: layer.name,
        value: shown(layer.value),
        source: layer.source as i8,
        ..Default::default()
    });
    DescribeConfigsResourceResult {
        name: entry.name.into_owned(),
        value: entry.value,
        read_only,
        config_source: entry.source as i8,
        is_sensitive: entry.is_sensitive,
        synonyms: if request.include_synonyms { synonyms.collect() } else { Vec::new() },
        config_type: entry.kind as i8,
        documentation: request.include_documentation.then(|| entry.doc.to_string()),
        ..Default::default()
    }
}

/// Handles ListConfigResources: returns the resources of the requested types. Fenced brokers are omitted, and so are
/// groups that have no config overrides.
pub(crate) fn list(view: View<'_>, request: &ListConfigResourcesRequest) -> ListConfigResourcesResponse {
    use ResourceType::{Broker, BrokerLogger, ClientMetrics, Group, Topic};

    let all = [Topic, Broker, BrokerLogger, ClientMetrics, Group];
    let kinds: Option<Vec<ResourceType>> = if view.request.version == 0 {
        Some(Vec::from([ClientMetrics]))
    } else if request.resource_types.is_empty() {
        Some(all.to_vec())
    } else {
        request.resource_types.iter().map(|code| ResourceType::from_code(*code)).collect()
    };

    let Some(mut kinds) = kinds else {
        let error_code = ErrorCode::UnsupportedVersion as i16;
        return ListConfigResourcesResponse { error_code, ..Default::default() };
    };

    kinds.order();
    kinds.dedup();

    let listed = kinds.into_iter().flat_map(|kind| {
        resource_names(view, kind).into_iter().map(move |resource_name| ListedResource {
            resource_name,
            resource_type: kind.code(),
            ..Default::default()
        })
    });
    ListConfigResourcesResponse { config_resources: listed.collect(), ..Default::default() }
}

fn resource_names(view: View<'_>, kind: ResourceType) -> Vec<String> {
    match kind {
        ResourceType::Topic => view.image.topics.iter().map(|topic| topic.name.to_string()).collect(),
        ResourceType::Broker | ResourceType::BrokerLogger => {
            let unfenced = view.image.brokers.iter().filter(|(_, broker)| !broker.is_fenced);
            unfenced.map(|(id, _)| id.to_string()).collect()
        }
        ResourceType::ClientMetrics | ResourceType::Group => {
            let set = view.image.configs.iter().filter(|(resource, _)| resource.kind == kind);
            set.map(|(resource, _)| resource.name.clone()).collect()
        }
    }
}
