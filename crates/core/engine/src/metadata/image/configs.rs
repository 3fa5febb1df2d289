//! Dynamic configurations by resource.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::mirror::{Access, MirrorId};
use ottla_protocol::ids::NodeId;

use crate::config::topic::restore::{ANY_TOPIC, MIRROR_ACCESS, MIRROR_GENERATION, MIRROR_SOURCE_TOPICS, RESTORE_ID};
use crate::config::{ConfigMap, Scope, broker, unprefixed};

/// The memory of a resource that has overrides, in a controller's images and while it writes a snapshot.
const RESOURCE_BYTES: usize = 2048;
/// The same for an override, without its texts.
const OVERRIDE_BYTES: usize = 384;
/// The number of copies of each text. Besides those in the images, a snapshot has one as records and one encoded.
const TEXT_COPIES: usize = 5;

/// The resource types that can have dynamic configs, with Kafka's codes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum ResourceType {
    /// A topic.
    Topic = 2,
    /// A broker, or the cluster-wide default if the name is empty.
    Broker = 4,
    /// A node's log levels, which are never stored.
    BrokerLogger = 8,
    /// A client-metrics subscription (KIP-714).
    ClientMetrics = 16,
    /// A group (KIP-848).
    Group = 32,
}

impl ResourceType {
    /// Returns where the configs of such a resource are defined.
    pub(crate) const fn scope(self) -> Scope {
        match self {
            Self::Topic => Scope::Topic,
            Self::Broker => Scope::Broker,
            Self::BrokerLogger => Scope::Logger,
            Self::ClientMetrics => Scope::ClientMetrics,
            Self::Group => Scope::Group,
        }
    }

    /// Returns whether a config's value may have a password. As in Kafka, a broker config that is unknown may be the
    /// password of a plugin. No other resource has a sensitive config, or accepts an unknown one.
    pub(crate) fn is_secret(self, name: &str) -> bool {
        self == Self::Broker && broker::find(unprefixed(name)).is_none_or(|key| key.is_sensitive() || key.is_url())
    }

    /// Returns the resource type for a wire code.
    #[must_use]
    pub const fn from_code(code: i8) -> Option<Self> {
        Some(match code {
            2 => Self::Topic,
            4 => Self::Broker,
            8 => Self::BrokerLogger,
            16 => Self::ClientMetrics,
            32 => Self::Group,
            _ => return None,
        })
    }

    /// Returns the wire code.
    #[must_use]
    pub const fn code(self) -> i8 {
        self as i8
    }

    /// Returns Kafka's name for the type.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Topic => "TOPIC",
            Self::Broker => "BROKER",
            Self::BrokerLogger => "BROKER_LOGGER",
            Self::ClientMetrics => "CLIENT_METRICS",
            Self::Group => "GROUP",
        }
    }
}

/// A resource that can have dynamic configs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    /// The resource type.
    pub kind: ResourceType,
    /// The resource name. Empty for the cluster-wide broker default.
    pub name: String,
}

impl ConfigResource {
    /// Returns the resource for a topic.
    #[must_use]
    pub fn topic(name: &str) -> Self {
        Self { kind: ResourceType::Topic, name: name.to_string() }
    }

    /// Returns the resource for a broker.
    #[must_use]
    pub fn broker(node: NodeId) -> Self {
        Self { kind: ResourceType::Broker, name: node.to_string() }
    }

    /// Returns the resource for the cluster-wide broker default.
    #[must_use]
    pub const fn cluster() -> Self {
        Self { kind: ResourceType::Broker, name: String::new() }
    }

    /// Estimates the memory that the resource takes with these overrides, in bytes.
    pub(crate) fn bytes_with(&self, overrides: &ConfigMap) -> u64 {
        if overrides.is_empty() {
            return 0;
        }

        let text_bytes = overrides.iter().map(|(key, value)| self.name.len() + key.len() + value.len()).sum::<usize>();
        (RESOURCE_BYTES + overrides.len() * OVERRIDE_BYTES + TEXT_COPIES * text_bytes) as u64
    }
}

/// Config overrides by resource. Resources without overrides have no entry.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Configs {
    resources: OrdMap<ConfigResource, ConfigMap>,
    /// `ottla.restore.id` by topic name. Every read and write consults this index, which is usually empty.
    restore_ids: OrdMap<String, String>,
    /// `ottla.mirror.access` by topic name, for the same reason.
    accesses: OrdMap<String, Access>,
    /// `ottla.mirror.source.topics` by state topic. One Metadata request can look up a million names.
    source_topics: OrdMap<String, Arc<OrdSet<String>>>,
    held_bytes: u64,
}

impl Configs {
    /// Returns a resource's overrides, which may be empty.
    #[must_use]
    pub fn get(&self, resource: &ConfigResource) -> &ConfigMap {
        static NONE: ConfigMap = ConfigMap::new();
        self.resources.get(resource).unwrap_or(&NONE)
    }

    /// Iterates over the resources that have overrides, ordered by type and name.
    pub fn iter(&self) -> impl Iterator<Item = (&ConfigResource, &ConfigMap)> {
        self.resources.iter()
    }

    /// Returns a topic's `ottla.restore.id`, which it has only while it is being restored.
    #[must_use]
    pub fn restore_id(&self, topic: &str) -> Option<&str> {
        self.restore_ids.get(topic).map(String::as_str)
    }

    /// Returns what clients can do with a topic, if it is being restored or mirrored.
    #[inline]
    pub(crate) fn access(&self, topic: &str) -> Option<Access> {
        self.restore_id(topic)?;
        Some(self.accesses.get(topic).copied().unwrap_or_default())
    }

    /// Returns whether the source of a mirror has a topic with this name.
    pub(crate) fn is_in_mirror_source(&self, topic: &str) -> bool {
        self.source_topics.values().any(|names| names.contains(topic) || names.contains(ANY_TOPIC))
    }

    /// Iterates over the topics that are being restored or mirrored, each with its restore id.
    pub(crate) fn hidden_topics(&self) -> impl Iterator<Item = (&str, &str)> {
        self.restore_ids.iter().map(|(topic, id)| (topic.as_str(), id.as_str()))
    }

    pub(crate) fn has_hidden_topics(&self) -> bool {
        !self.restore_ids.is_empty()
    }

    /// Returns the generation of the process that may write to a mirror's topics.
    pub(crate) fn mirror_generation(&self, mirror: MirrorId<'_>) -> Option<i64> {
        self.get(&ConfigResource::topic(&mirror.state_topic())).get(MIRROR_GENERATION)?.trim().parse().ok()
    }

    /// Returns the estimated memory of all overrides, in bytes.
    pub(crate) const fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    pub(super) fn set(&mut self, resource: ConfigResource, key: String, value: Option<String>) {
        if resource.kind == ResourceType::Topic {
            self.index(&resource.name, &key, value.as_deref());
        }

        let overrides = self.resources.entry(resource.clone()).or_default();
        self.held_bytes -= resource.bytes_with(overrides);

        match value {
            Some(value) => overrides.insert(key, value),
            None => overrides.remove(&key),
        };

        self.held_bytes += resource.bytes_with(overrides);
        if overrides.is_empty() {
            self.resources.remove(&resource);
        }
    }

    pub(super) fn remove(&mut self, resource: &ConfigResource) {
        if resource.kind == ResourceType::Topic {
            for key in [RESTORE_ID, MIRROR_ACCESS, MIRROR_SOURCE_TOPICS] {
                self.index(&resource.name, key, None);
            }
        }
        if let Some(overrides) = self.resources.remove(resource) {
            self.held_bytes -= resource.bytes_with(&overrides);
        }
    }

    fn index(&mut self, topic: &str, key: &str, value: Option<&str>) {
        match (key, value) {
            (RESTORE_ID, Some(id)) => _ = self.restore_ids.insert(topic.into(), id.into()),
            (RESTORE_ID, None) => _ = self.restore_ids.remove(topic),
            (MIRROR_ACCESS, Some(_)) => _ = self.accesses.insert(topic.into(), Access::of_config(value)),
            (MIRROR_ACCESS, None) => _ = self.accesses.remove(topic),
            (MIRROR_SOURCE_TOPICS, Some(names)) => {
                let names = names.split(',').map(|name| name.trim().into());
                self.source_topics.insert(topic.into(), Arc::new(names.collect()));
            }
            (MIRROR_SOURCE_TOPICS, None) => _ = self.source_topics.remove(topic),
            _ => {}
        }
    }
}
