//! The settings of the schema registry.

use alloc::borrow::ToOwned as _;
use alloc::string::String;

use super::reader::Reader;
use super::{ConfigError, Listener};
use super::{broker, topic};

/// The port of Confluent's registry, which serializers and tutorials assume.
const DEFAULT_PORT: u16 = 8081;

/// The settings of the schema registry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegistryConfig {
    /// `ottla.registry.enable`.
    pub is_enabled: bool,
    /// `ottla.registry.topic`.
    pub topic: String,
    /// `ottla.registry.compatibility.level`.
    pub compatibility_level: String,
    /// The host and port of the REST API, or `None` if this node does not serve it.
    pub listener: Option<(String, u16)>,
    /// Whether `ottla.registry.listener` is set. If not, a failure to bind the port does not prevent startup.
    pub is_listener_explicit: bool,
}

impl RegistryConfig {
    /// The replication factor of the registry's topic, once there are enough brokers.
    pub const REPLICATION_FACTOR: i16 = 3;
    /// Its configs. Losing an acknowledged record would let an id be issued twice, so every write is flushed and
    /// replicated.
    pub const TOPIC_CONFIGS: [(&str, &str); 4] = [
        (topic::CLEANUP_POLICY.name, "compact"),
        (topic::FLUSH_MESSAGES.name, "1"),
        (topic::MIN_INSYNC_REPLICAS.name, "2"),
        (topic::UNCLEAN_LEADER_ELECTION_ENABLE.name, "false"),
    ];
}

impl Reader<'_> {
    pub(super) fn registry(
        &self,
        listeners: &[Listener],
        http_port: Option<u16>,
    ) -> Result<RegistryConfig, ConfigError> {
        let is_enabled = self.get(broker::OTTLA_REGISTRY_ENABLE);
        let explicit = self.host_and_port(broker::OTTLA_REGISTRY_LISTENER)?;
        let is_listener_explicit = explicit.is_some();

        // By default, bind the same host as the broker listener. This grants no extra access, because the broker's
        // clients could write to the registry's topic anyway.
        let for_clients = if is_enabled { listeners.iter().find(|listener| !listener.is_controller) } else { None };
        let listener = for_clients.map(|listener| {
            let picks_free_ports = listener.port == 0 || http_port == Some(0);
            explicit.unwrap_or_else(|| (listener.host.clone(), if picks_free_ports { 0 } else { DEFAULT_PORT }))
        });

        let topic = self.get(broker::OTTLA_REGISTRY_TOPIC).ok_or_else(|| ConfigError {
            key: broker::OTTLA_REGISTRY_TOPIC.name.to_owned(),
            message: "must not be empty; to disable the registry, set ottla.registry.enable=false".to_owned(),
        })?;

        let compatibility_level =
            self.get(broker::OTTLA_REGISTRY_COMPATIBILITY_LEVEL).expect("the property has a default");
        Ok(RegistryConfig { is_enabled, topic, compatibility_level, listener, is_listener_explicit })
    }
}
