//! Reads and changes the configs of topics, brokers and groups.

use std::collections::BTreeMap;
use std::fmt;
use std::future::{Ready, ready};
use std::sync::Arc;

use futures_util::future::BoxFuture;
use ottla_client_core::Target;
use ottla_collections::Order as _;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::describe_configs_response::DescribeConfigsResourceResult;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_protocol::messages::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::{CHANGES_PER_REQUEST, Results, only, single};

/// Bounds the size of a response, which includes the documentation of every config.
const RESOURCES_PER_REQUEST: usize = 100;
/// The first DescribeConfigs version with types and documentation (KIP-569).
const FIRST_VERSION_WITH_DOCUMENTATION: i16 = 3;
/// The names of the config types, in order of their wire codes, which start at 1.
const TYPE_NAMES: [&str; 9] = ["boolean", "string", "int", "short", "long", "double", "list", "class", "password"];

/// The names of configs, each with its new value, or `None` to delete it.
pub type ConfigChanges = Vec<(String, Option<String>)>;

/// The values of a topic's configs, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TopicConfigs {
    /// The topic's own configs.
    pub overrides: BTreeMap<String, String>,
    /// All its configs, including the cluster's defaults.
    pub effective: BTreeMap<String, String>,
    /// Whether the topic or its brokers set `retention.ms` or `retention.bytes`.
    pub has_chosen_retention: bool,
}

/// How much a broker says about each config.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Detail {
    Value,
    /// Also its synonyms and its documentation.
    Full,
}

/// A resource that has configs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConfigResource {
    /// A topic.
    Topic(String),
    /// One broker.
    Broker(NodeId),
    /// The log levels of one broker, which last until it restarts (KIP-412).
    BrokerLogger(NodeId),
    /// The dynamic defaults of all brokers (KIP-226). Only the configs that are set are described.
    Cluster,
    /// A group (KIP-848).
    Group(String),
}

/// A config and its effective value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigEntry {
    /// The name, such as `retention.ms`.
    pub name: String,
    /// The value; `None` if it is null or sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
    /// Whether changing it needs a restart.
    pub is_read_only: bool,
    /// Whether the broker hides the value.
    pub is_sensitive: bool,
    /// The type, such as `long`; `None` before Kafka 2.6.
    pub type_name: Option<&'static str>,
    /// What the config does; `None` before Kafka 2.6.
    pub documentation: Option<String>,
    /// The config's value in each source that sets it, in order of precedence.
    pub synonyms: Vec<ConfigSynonym>,
}

/// A config's name and value in one config source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigSynonym {
    /// The config's name in this source, such as `log.retention.hours` for `retention.ms`.
    pub name: String,
    /// The value in this source.
    pub value: Option<String>,
    /// The config source.
    pub source: ConfigSource,
}

/// Where a config value comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigSource {
    /// It is set for the topic.
    Topic,
    /// It is set for the group.
    Group,
    /// It is set dynamically for the broker.
    Broker,
    /// It is the level of one of the broker's loggers.
    Logger,
    /// It is set dynamically for all brokers.
    Cluster,
    /// It is set in the broker's `server.properties`.
    Static,
    /// It is the built-in default.
    Default,
    /// The broker reported another source.
    Unknown,
}

impl Admin {
    /// Returns the configs of each resource, sorted by name. A broker applies a change shortly after the controller has
    /// committed it, so a change that was just made may be missing.
    pub async fn describe_configs(
        &self,
        resources: impl IntoIterator<Item = ConfigResource>,
    ) -> Results<ConfigResource, Vec<ConfigEntry>> {
        self.describe_named_configs(resources, &[]).await
    }

    /// Like [`Self::describe_configs`], but returns only the configs in `names`, or all configs if `names` is empty.
    /// The broker omits some unset configs from the full list, but returns them if they are requested by name.
    pub async fn describe_named_configs(
        &self,
        resources: impl IntoIterator<Item = ConfigResource>,
        names: &[String],
    ) -> Results<ConfigResource, Vec<ConfigEntry>> {
        self.request_configs(Vec::from_iter(resources), names, Detail::Full).await
    }

    /// Returns only the values of each topic's configs, which makes the responses much smaller.
    pub fn describe_topic_configs(&self, topics: Vec<Arc<str>>) -> BoxFuture<'_, Results<Arc<str>, TopicConfigs>> {
        Box::pin(async move {
            let resources = Vec::from_iter(topics.iter().map(|name| ConfigResource::Topic(name.to_string())));
            let described = self.request_configs(resources, &[], Detail::Value).await;
            described.into_iter().map(|(topic, entries)| (topic.to_wire().1.into(), entries.map(From::from))).collect()
        })
    }

    fn request_configs<'a>(
        &'a self,
        resources: Vec<ConfigResource>,
        names: &'a [String],
        detail: Detail,
    ) -> BoxFuture<'a, Results<ConfigResource, Vec<ConfigEntry>>> {
        Box::pin(async move {
            let operation = self.operation("describing configs");
            let send = |target, resources: Vec<ConfigResource>| async move {
                let requested = resources.iter().map(ConfigResource::to_wire).map(|(resource_type, resource_name)| {
                    let configuration_keys = (!names.is_empty()).then(|| names.to_vec());
                    DescribeConfigsResource { resource_type, resource_name, configuration_keys, ..Default::default() }
                });

                let include_synonyms = detail == Detail::Full;
                let request =
                    DescribeConfigsRequest { resources: requested.collect(), include_synonyms, ..Default::default() };
                let build = move |version| DescribeConfigsRequest {
                    include_documentation: detail == Detail::Full && version >= FIRST_VERSION_WITH_DOCUMENTATION,
                    ..request.clone()
                };

                let results =
                    operation.call_with(target, i16::MAX, build).await?.results.into_iter().filter_map(|result| {
                        let resource = find(&resources, (result.resource_type, result.resource_name))?;
                        let mut entries: Vec<_> = result.configs.into_iter().map(entry).collect();
                        entries.order_by(|a, b| a.name.cmp(&b.name));

                        Some((
                            resource,
                            Error::check(result.error_code, result.error_message.as_deref()).map(|()| entries),
                        ))
                    });
                Ok(results.collect())
            };
            operation.route(resources, RESOURCES_PER_REQUEST, locate, send).await
        })
    }

    /// Sets configs of a resource, or removes those whose value is `None`. The change is atomic, and leaves all other
    /// configs as they are (KIP-339).
    ///
    /// # Errors
    /// INVALID_CONFIG or INVALID_REQUEST for an unknown name, an invalid value, or a config that needs a restart.
    pub async fn alter_configs(&self, resource: &ConfigResource, changes: &[(String, Option<String>)]) -> Result<()> {
        only(self.send_config_changes(single(resource.clone(), set_or_delete(changes)), false).await)
    }

    /// Like [`Self::alter_configs`], with a result for each topic.
    pub fn alter_topic_configs(
        &self,
        changes: BTreeMap<Arc<str>, ConfigChanges>,
    ) -> BoxFuture<'_, Results<Arc<str>, ()>> {
        Box::pin(async move {
            let changes = changes.iter().map(|(name, it)| (ConfigResource::Topic(name.to_string()), set_or_delete(it)));
            let results = self.send_config_changes(BTreeMap::from_iter(changes), false).await;
            results.into_iter().map(|(topic, result)| (topic.to_wire().1.into(), result)).collect()
        })
    }

    /// Adds `item` to a config of the type list, or removes it, without overwriting a concurrent change.
    ///
    /// # Errors
    /// As for [`Self::alter_configs`].
    pub async fn edit_config_list(
        &self,
        resource: &ConfigResource,
        name: &str,
        item: &str,
        is_listed: bool,
    ) -> Result<()> {
        const APPEND: i8 = 2;
        const SUBTRACT: i8 = 3;

        let config_operation = if is_listed { APPEND } else { SUBTRACT };
        let config =
            AlterableConfig { name: name.into(), config_operation, value: Some(item.into()), ..Default::default() };
        only(self.send_config_changes(single(resource.clone(), vec![config]), false).await)
    }

    /// Checks whether [`Self::alter_configs`] would succeed, without changing anything.
    ///
    /// # Errors
    /// As for [`Self::alter_configs`].
    pub async fn validate_configs(
        &self,
        resource: &ConfigResource,
        changes: &[(String, Option<String>)],
    ) -> Result<()> {
        only(self.send_config_changes(single(resource.clone(), set_or_delete(changes)), true).await)
    }

    fn send_config_changes(
        &self,
        changes: BTreeMap<ConfigResource, Vec<AlterableConfig>>,
        validate_only: bool,
    ) -> BoxFuture<'_, Results<ConfigResource, ()>> {
        Box::pin(async move {
            let operation = self.operation("changing configs");
            let changes = &changes;
            let send = |target, resources: Vec<ConfigResource>| async move {
                let mut request = IncrementalAlterConfigsRequest { validate_only, ..Default::default() };
                for resource in &resources {
                    let (resource_type, resource_name) = resource.to_wire();
                    let configs = changes[resource].clone();
                    let entry = AlterConfigsResource { resource_type, resource_name, configs, ..Default::default() };
                    request.resources.push(entry);
                }

                let results = operation.call(target, request).await?.responses.into_iter().filter_map(|result| {
                    let resource = find(&resources, (result.resource_type, result.resource_name))?;
                    Some((resource, Error::check(result.error_code, result.error_message.as_deref())))
                });
                Ok(results.collect())
            };

            let mut results = Results::new();
            for resources in Vec::from_iter(changes.keys().cloned()).chunks(CHANGES_PER_REQUEST) {
                results.extend(operation.route(resources.to_vec(), CHANGES_PER_REQUEST, locate, &send).await);
            }
            results
        })
    }
}

impl From<Vec<ConfigEntry>> for TopicConfigs {
    fn from(entries: Vec<ConfigEntry>) -> Self {
        let mut configs = Self::default();
        for entry in entries {
            let Some(value) = entry.value else { continue };
            if entry.source == ConfigSource::Topic {
                configs.overrides.insert(entry.name.clone(), value.clone());
            }

            let is_limit = ["retention.ms", "retention.bytes"].contains(&entry.name.as_str());
            configs.has_chosen_retention |= is_limit && entry.source != ConfigSource::Default;
            configs.effective.insert(entry.name, value);
        }
        configs
    }
}

fn locate(resources: Vec<ConfigResource>, _failures: u32) -> Ready<Result<Results<ConfigResource, Target>>> {
    ready(Ok(resources.into_iter().map(|resource| (resource.clone(), Ok(resource.target()))).collect()))
}

/// Returns the requested resource that a response names.
fn find(requested: &[ConfigResource], wire: (i8, String)) -> Option<ConfigResource> {
    requested.iter().find(|resource| resource.to_wire() == wire).cloned()
}

fn set_or_delete(changes: &[(String, Option<String>)]) -> Vec<AlterableConfig> {
    const SET: i8 = 0;
    const DELETE: i8 = 1;

    let configs = changes.iter().cloned().map(|(name, value)| {
        let config_operation = if value.is_some() { SET } else { DELETE };
        AlterableConfig { name, config_operation, value, ..Default::default() }
    });
    configs.collect()
}

impl ConfigResource {
    /// Returns the source of the values that are set for this resource itself.
    #[must_use]
    pub const fn source(&self) -> ConfigSource {
        match self {
            Self::Topic(_) => ConfigSource::Topic,
            Self::Broker(_) => ConfigSource::Broker,
            Self::BrokerLogger(_) => ConfigSource::Logger,
            Self::Cluster => ConfigSource::Cluster,
            Self::Group(_) => ConfigSource::Group,
        }
    }

    /// Returns where to send requests for this resource. Only a broker itself knows its static configs, so
    /// requests for a broker's configs go to that broker.
    const fn target(&self) -> Target {
        if let Self::Broker(node) | Self::BrokerLogger(node) = self { Target::Broker(*node) } else { Target::Any }
    }

    fn to_wire(&self) -> (i8, String) {
        match self {
            Self::Topic(name) => (2, name.clone()),
            Self::Broker(node) => (4, node.to_string()),
            Self::BrokerLogger(node) => (8, node.to_string()),
            Self::Cluster => (4, String::new()),
            Self::Group(id) => (32, id.clone()),
        }
    }
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(name) => write!(f, "topic {name}"),
            Self::Broker(node) => write!(f, "broker {node}"),
            Self::BrokerLogger(node) => write!(f, "the log of broker {node}"),
            Self::Cluster => f.write_str("the cluster"),
            Self::Group(id) => write!(f, "group {id}"),
        }
    }
}

impl ConfigSource {
    /// Returns the name of the variant in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Topic => "topic",
            Self::Group => "group",
            Self::Broker => "broker",
            Self::Logger => "logger",
            Self::Cluster => "cluster",
            Self::Static => "static",
            Self::Default => "default",
            Self::Unknown => "unknown",
        }
    }

    pub(crate) const fn from_wire(source: i8) -> Self {
        match source {
            1 => Self::Topic,
            2 => Self::Broker,
            3 => Self::Cluster,
            4 => Self::Static,
            5 => Self::Default,
            6 => Self::Logger,
            8 => Self::Group,
            _ => Self::Unknown,
        }
    }
}

fn entry(config: DescribeConfigsResourceResult) -> ConfigEntry {
    let synonyms = config.synonyms.into_iter();
    let synonyms =
        synonyms.map(|it| ConfigSynonym { name: it.name, value: it.value, source: ConfigSource::from_wire(it.source) });
    ConfigEntry {
        name: config.name,
        value: config.value,
        source: ConfigSource::from_wire(config.config_source),
        is_read_only: config.read_only,
        is_sensitive: config.is_sensitive,
        type_name: (1..).zip(TYPE_NAMES).find_map(|(code, name)| (code == config.config_type).then_some(name)),
        documentation: config.documentation.filter(|text| !text.is_empty()),
        synonyms: synonyms.collect(),
    }
}
