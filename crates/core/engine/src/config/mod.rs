//! Validates and resolves the configs that [`ottla_config`] defines.
//!
//! The same tables drive `server.properties` parsing, CreateTopics, the config-altering APIs, DescribeConfigs and the
//! node's typed settings. Values stay unparsed until [`Validate::check`] validates them.

mod auto_replication;
mod balancer;
pub(crate) mod classic_group;
mod cluster;
pub mod cluster_defaults;
mod connections;
pub mod consumer_group;
pub(crate) mod cordoned;
mod dynamic;
mod error;
mod groups;
mod layers;
mod listener;
mod memory;
pub(crate) mod modern_group;
mod node;
pub(crate) mod offset_reset;
mod outbound;
mod overridden;
mod reader;
mod registry;
mod remote_storage;
mod runtime_bounds;
mod security;
mod security_keys;
pub(crate) mod share_partition;
mod share_state;
pub mod streams_group;
mod throttled_replicas;
pub mod topic;
mod topic_config;
mod transactions;
mod value;

pub(crate) use auto_replication::{DEFAULT_REPLICATION_FACTOR, MIN_INSYNC_REPLICAS};
pub(crate) use balancer::{BALANCER_MODE, BalancerConfig};
pub use cluster::{LifecycleConfig, QuorumConfig, RebalanceConfig, ReplicationConfig, SoleVoter};
pub use connections::{Capacity, ConnectionLimits, is_connection_property};
pub use dynamic::DYNAMIC_SECURITY;
pub(crate) use dynamic::{
    OFFSETS_AUTO_REPLICATION, REMOTE_LOG_AUTO_REPLICATION, SCHEMAS_AUTO_REPLICATION, SHARE_STATE_AUTO_REPLICATION,
    TRANSACTIONS_AUTO_REPLICATION, is_reconfigurable,
};
pub use error::ConfigError;
pub use groups::GroupsConfig;
pub use layers::{ConfigMap, LayerValue, Layers, Properties, Source, format_value};
pub use listener::Listener;
pub use memory::MemoryConfig;
pub use modern_group::ModernGroupSettings;
pub use node::{MetadataLogConfig, NodeConfig, PropertyReport, broker_synonym, check_properties};
pub use ottla_config::prefix::{is_security_property, prefixed, unprefixed};
pub use ottla_config::{
    CLIENT_METRICS, ConfigKey, ConfigType, Defaults, GROUP, Key, Owner, Scope, Status, Synonym, Unit, UpdateMode,
    Validator, broker, group,
};
pub(crate) use overridden::Overridden;
pub use registry::RegistryConfig;
pub(crate) use remote_storage::{BACKUP_INTERVAL, BACKUP_REQUEST, PURGE_REQUEST};
pub use remote_storage::{REMOTE_STORAGE_READ_ONLY, REMOTE_STORAGE_URL, RemoteStorageConfig, Store};
pub use security::{HttpSecurity, STANDARD_AUTHORIZER, SecurityConfig};
pub use share_partition::SharePartitionConfig;
pub use share_state::ShareStateConfig;
pub use throttled_replicas::ThrottledReplicas;
pub use transactions::TransactionsConfig;
pub use value::{ConfigValue, Validate};

pub use crate::primitives::endpoint::host_with_port;
pub use topic_config::{ElectionConfig, TopicConfig};

/// Maximum length of a config value, in bytes.
pub const MAX_VALUE_BYTES: usize = 32_767;

/// Returns the names of all broker, topic, group and client metrics configs. A name can appear more than once.
pub fn names() -> impl Iterator<Item = &'static str> {
    broker::keys()
        .chain([topic::KEYS, topic::EXTENSIONS, CLIENT_METRICS, GROUP].into_iter().flatten())
        .map(|key| key.name)
}

#[cfg(test)]
mod tests;
