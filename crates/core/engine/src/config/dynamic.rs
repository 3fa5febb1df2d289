//! Broker properties that can be reconfigured at runtime (KIP-226), other than topic defaults.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_extension::access::ACCESS_HOLD;
use ottla_extension::loss::LOSSES_ACKNOWLEDGED;
use ottla_protocol::ids::Timestamp;

use super::broker;
use super::broker::is_balancer_property;
use super::connections::is_connection_property;
use super::cordoned::CORDONED_LOG_DIRS;
use super::error::ConfigError;
use super::layers::{ConfigMap, Layers};
use super::modern_group;
use super::node::NodeConfig;
use super::reader::Reader;
use super::remote_storage::{
    BACKUP_INTERVAL, BACKUP_REQUEST, BACKUP_RETENTION, PURGE_REQUEST, REMOTE_STORAGE_READ_ONLY,
};
use super::security::SecurityConfig;
use super::security_keys;
use super::share_partition::{DEAD_LETTER_AUTO_CREATE, DEAD_LETTER_PREFIX};

/// The property that sets whether a node applies the dynamic overrides of its connection properties.
pub const DYNAMIC_SECURITY: &str = broker::OTTLA_DYNAMIC_SECURITY_ENABLE.name;
/// The properties with which Apache Kafka can close a listener, or secure it, at runtime. Ottla cannot.
const LISTENERS: [&str; 2] = [broker::LISTENERS.name, broker::LISTENER_SECURITY_PROTOCOL_MAP.name];

/// The property that sets whether the controller adds replicas to `__consumer_offsets` as brokers join.
pub(crate) const OFFSETS_AUTO_REPLICATION: &str = broker::OTTLA_OFFSETS_TOPIC_AUTO_REPLICATION_ENABLE.name;
/// The property that sets whether the controller adds replicas to `__transaction_state` as brokers join.
pub(crate) const TRANSACTIONS_AUTO_REPLICATION: &str = broker::OTTLA_TRANSACTION_STATE_LOG_AUTO_REPLICATION_ENABLE.name;
/// The property that sets whether the controller adds replicas to `__share_group_state` as brokers join.
pub(crate) const SHARE_STATE_AUTO_REPLICATION: &str =
    broker::OTTLA_SHARE_COORDINATOR_STATE_TOPIC_AUTO_REPLICATION_ENABLE.name;
/// The property that sets whether the controller adds replicas to `__remote_log_metadata` as brokers join.
pub(crate) const REMOTE_LOG_AUTO_REPLICATION: &str =
    broker::OTTLA_REMOTE_LOG_METADATA_TOPIC_AUTO_REPLICATION_ENABLE.name;
/// The property that sets whether the controller adds replicas to the schema registry's topic as brokers join.
pub(crate) const SCHEMAS_AUTO_REPLICATION: &str = broker::OTTLA_REGISTRY_TOPIC_AUTO_REPLICATION_ENABLE.name;

const RECONFIGURABLE: &[&str] = &[
    ACCESS_HOLD,
    CORDONED_LOG_DIRS,
    DEAD_LETTER_AUTO_CREATE,
    DEAD_LETTER_PREFIX,
    broker::FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE.name,
    broker::FOLLOWER_REPLICATION_THROTTLED_RATE.name,
    broker::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS.name,
    broker::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS.name,
    broker::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS.name,
    broker::LEADER_REPLICATION_THROTTLED_RATE.name,
    broker::LOG_CLEANER_BACKOFF_MS.name,
    broker::LOG_CLEANER_DEDUPE_BUFFER_SIZE.name,
    broker::LOG_CLEANER_IO_MAX_BYTES_PER_SECOND.name,
    broker::LOG_CLEANER_THREADS.name,
    LOSSES_ACKNOWLEDGED,
    broker::NUM_REPLICA_FETCHERS.name,
    OFFSETS_AUTO_REPLICATION,
    BACKUP_INTERVAL,
    BACKUP_REQUEST,
    BACKUP_RETENTION,
    PURGE_REQUEST,
    broker::OTTLA_LOG_SCRUB_BYTES_PER_SECOND.name,
    broker::OTTLA_LOG_SCRUB_INTERVAL_MS.name,
    broker::OTTLA_STALL_FAILOVER_ENABLE.name,
    broker::OTTLA_STALL_TIMEOUT_MS.name,
    broker::OTTLA_STATE_MEMORY_MAX_BYTES.name,
    broker::PRODUCER_ID_EXPIRATION_MS.name,
    broker::REMOTE_FETCH_MAX_WAIT_MS.name,
    broker::REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS.name,
    broker::REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND.name,
    broker::REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND.name,
    REMOTE_LOG_AUTO_REPLICATION,
    REMOTE_STORAGE_READ_ONLY,
    broker::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND.name,
    SCHEMAS_AUTO_REPLICATION,
    SHARE_STATE_AUTO_REPLICATION,
    broker::TRANSACTION_PARTITION_VERIFICATION_ENABLE.name,
    TRANSACTIONS_AUTO_REPLICATION,
];

/// Returns whether this property can change without a restart. Returns `false` for topic defaults even though they are
/// dynamic, so callers must check for those separately.
pub(crate) fn is_reconfigurable(name: &str) -> bool {
    RECONFIGURABLE.contains(&name) || is_connection_property(name) || is_balancer_property(name)
}

impl Layers<'_> {
    /// Returns the time up to which an operator has seen the losses of records.
    pub(crate) fn losses_acknowledged_until(&self) -> Timestamp {
        Timestamp::new(Reader { layers: *self }.integer(broker::OTTLA_LOSSES_ACKNOWLEDGED_UNTIL))
    }
}

impl NodeConfig {
    /// Returns a copy of this configuration with the dynamic overrides in `layers` applied.
    pub(crate) fn with_dynamic_config(&self, layers: Layers<'_>) -> Self {
        let reader = Reader { layers };
        let mut changed = self.clone();
        changed.cordoned_log_dirs = reader.get(broker::CORDONED_LOG_DIRS).join(",");
        changed.groups.share.assignment_interval_ms = reader.assignment_interval_ms(&modern_group::SHARE);
        changed.groups.consumer.common.assignment_interval_ms = reader.assignment_interval_ms(&modern_group::CONSUMER);
        changed.groups.streams.common.assignment_interval_ms = reader.assignment_interval_ms(&modern_group::STREAMS);

        changed.log_cleaner_backoff_ms = reader.integer(broker::LOG_CLEANER_BACKOFF_MS);
        changed.log_cleaner_io_max_bytes_per_second = reader.get(broker::LOG_CLEANER_IO_MAX_BYTES_PER_SECOND);
        changed.log_cleaner_threads = reader.unsigned(broker::LOG_CLEANER_THREADS);
        changed.log_scrub_bytes_per_second = reader.integer(broker::OTTLA_LOG_SCRUB_BYTES_PER_SECOND).unsigned_abs();
        changed.log_scrub_interval_ms = reader.integer(broker::OTTLA_LOG_SCRUB_INTERVAL_MS);
        changed.memory = reader.memory(self.memory.available_bytes);

        changed.producer_id_expiration_ms = reader.integer(broker::PRODUCER_ID_EXPIRATION_MS);
        changed.replication.fetchers_per_leader = reader.unsigned(broker::NUM_REPLICA_FETCHERS);
        changed.replication.has_stall_failover = reader.get(broker::OTTLA_STALL_FAILOVER_ENABLE);
        changed.replication.stall_timeout_ms = reader.integer(broker::OTTLA_STALL_TIMEOUT_MS);
        changed.replication.leader_throttled_rate = reader.throttled_rate(broker::LEADER_REPLICATION_THROTTLED_RATE);
        changed.replication.follower_throttled_rate =
            reader.throttled_rate(broker::FOLLOWER_REPLICATION_THROTTLED_RATE);

        changed.replication.log_dir_move_rate =
            reader.integer(broker::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND).unsigned_abs();
        changed.remote_storage = reader.remote_storage(self.remote_storage.store.clone());
        changed.share_partitions = reader.share_partitions();
        changed.transactions.is_verification_enabled = reader.transactions().is_verification_enabled;
        changed
    }

    /// Returns the dynamic overrides that the driver must pass to [`Self::with_connection_overrides`].
    ///
    /// They include the overrides that only an Apache Kafka controller can have written, and that must not be ignored.
    /// Those for a listener that this node does not know are left out, as in Kafka.
    pub(crate) fn connection_overrides(&self, layers: Layers<'_>) -> ConfigMap {
        let applies = |(name, value): &(&String, &String)| {
            (is_connection_property(name) || LISTENERS.contains(&name.as_str()) || value.contains("${"))
                && self.check_listener_prefix(name).is_ok()
        };
        let overrides = layers.cluster.iter().chain(layers.broker).filter(applies);
        overrides.map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// Checks the listener prefix of the property `name`, if it has one.
    ///
    /// # Errors
    /// This node does not know the listener.
    pub fn check_listener_prefix(&self, name: &str) -> Result<(), ConfigError> {
        security_keys::check_listener_name(name, &self.properties, &self.listeners)
    }

    /// Returns a copy of this configuration with other TLS, SASL and connection limit properties. The HTTP ports keep
    /// their protocols.
    ///
    /// # Errors
    /// An override is invalid, or changes another kind of property.
    pub fn with_connection_overrides(&self, overrides: &ConfigMap) -> Result<Self, Vec<ConfigError>> {
        let is_fixed = |(name, value): &(&String, &String)| {
            !is_connection_property(name) && self.properties.get(*name) != Some(*value)
        };
        if let Some((name, _)) = overrides.iter().find(is_fixed) {
            let message = "Ottla cannot apply this value as a dynamic config; move it to server.properties";
            return Err(Vec::from([ConfigError::new(name, message.into())]));
        }

        let mut properties = self.properties.clone();
        properties.extend(overrides.clone());

        let Self { properties, connection_limits, security, .. } = Self::from_properties(properties)?;
        let SecurityConfig { to_brokers, to_controllers, .. } = security;
        let security = SecurityConfig { to_brokers, to_controllers, ..self.security.clone() };
        Ok(Self { properties, connection_limits, security, ..self.clone() })
    }
}
