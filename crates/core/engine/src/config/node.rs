//! The typed configuration of a node, built from its properties.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use ottla_access::SecurityProtocol;
use ottla_config::prefix::{self, is_security_property};
use ottla_protocol::ids::NodeId;

use super::classic_group;
use super::cluster::{LifecycleConfig, QuorumConfig, RebalanceConfig, ReplicationConfig};
use super::connections::ConnectionLimits;
use super::consumer_group::{self, Assignor, Migration};
use super::cordoned::{self, CORDONED_LOG_DIRS};
use super::error::ConfigError;
use super::groups::{GroupsConfig, codec};
use super::layers::{ConfigMap, Layers, Properties};
use super::listener::{self, Listener, controller_names};
use super::memory::{MemoryConfig, SIMULATED_MEMORY_BYTES};
use super::modern_group;
use super::reader::Reader;
use super::registry::RegistryConfig;
use super::remote_storage::{RemoteStorageConfig, is_plugin_property};
use super::security::SecurityConfig;
use super::security_keys;
use super::share_partition::SharePartitionConfig;
use super::share_state::ShareStateConfig;
use super::transactions::TransactionsConfig;
use super::value::Validate as _;
use super::{Defaults, GROUP, Status, broker, names, topic};

/// The errors and warnings from validating each property individually.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PropertyReport {
    /// Problems that prevent the node from starting.
    pub errors: Vec<ConfigError>,
    /// Problems that do not prevent the node from starting: unknown properties, and unsupported values that are safe to
    /// ignore.
    pub warnings: Vec<ConfigError>,
}

/// Validates each property individually, without cross-property checks.
#[must_use]
pub fn check_properties(properties: &Properties) -> PropertyReport {
    let mut report = PropertyReport::default();
    for (name, value) in properties {
        let error = |message: String| ConfigError { key: name.clone(), message };
        let unprefixed = prefix::unprefixed(name);
        let Some(key) = broker::find(unprefixed) else {
            if is_security_property(name) && !broker::is_not_applicable(unprefixed) {
                let message = "is not a security property that Ottla supports, and ignoring it could be unsafe";
                report.errors.push(error(format!("{name} {message}; correct or remove it")));
            } else if !name.starts_with("config.providers.") && !is_plugin_property(name) {
                report.warnings.push(error(unknown(name)));
            }
            continue;
        };

        match (key.check(value), key.check_supported(value), key.status) {
            (Err(message), _, _) | (_, Err(message), Status::UnsupportedFatal) => report.errors.push(error(message)),
            (_, Err(message), _) => report.warnings.push(error(message)),
            (Ok(_), Ok(_), _) => {}
        }
    }

    report
}

fn unknown(name: &str) -> String {
    if let Some(default) = broker_synonym(name) {
        format!("{name} is a topic or group config and is ignored here; to change the default, set {default}")
    } else if names().any(|known| known == name) {
        format!("{name} is a topic, group or client metrics config and is ignored here")
    } else if broker::is_not_applicable(name)
        || ["listener.name.", "rlmm.config.", "rsm.config."].iter().any(|it| name.starts_with(it))
    {
        format!("{name} does not apply to Ottla and is ignored")
    } else {
        format!("{name} is not a Kafka 4.4 or Ottla property and is ignored")
    }
}

/// Returns the broker property that supplies the default of a topic or group config.
#[must_use]
pub fn broker_synonym(name: &str) -> Option<&'static str> {
    let key = topic::find(name).or_else(|| GROUP.iter().find(|key| key.name == name))?;
    key.synonyms.first().map(|synonym| synonym.name)
}

/// Settings of the metadata log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MetadataLogConfig {
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub max_record_bytes_between_snapshots: u64,
    /// `metadata.log.max.snapshot.interval.ms`. `None` disables time-based snapshots.
    pub max_snapshot_interval_ms: Option<i64>,
    /// `metadata.log.segment.bytes`.
    pub segment_bytes: u32,
    /// `metadata.log.segment.ms`.
    pub segment_ms: i64,
    /// `ottla.metadata.log.verify.interval.ms`. `None` disables the verification.
    pub verify_interval_ms: Option<i64>,
}

/// The configuration of a node. `Debug` omits the values of `properties`, which include secrets.
#[derive(Clone, PartialEq)]
pub struct NodeConfig {
    /// `node.id`.
    pub node_id: NodeId,
    /// Whether `node.id` was just auto-assigned, in which case another new node may have picked the same id. Set by the
    /// driver.
    pub is_id_provisional: bool,
    /// Whether the node's data need not survive a power loss. Without `ottla.flush.before.ack`, such a node flushes no
    /// records at all, and does not take a crash for a loss. Set by the driver.
    pub is_temporary: bool,
    /// Whether the driver has added the controller listener, so that the cluster can grow without settings (ADR 0045).
    pub has_implicit_controller: bool,
    /// The lowest producer id that the controller allocates. A driver raises it when it replaces a cluster whose
    /// producers may still be running.
    pub first_producer_id: i64,
    /// Whether a new broker must have every listener that all other brokers have. The driver sets this for `--join`,
    /// because an operator who uses that flag may not know the cluster's listeners.
    pub requires_cluster_listeners: bool,
    /// Whether `--join` found no broker with which to [compare defaults](super::cluster_defaults). A new broker may
    /// then start only as the cluster's first broker.
    pub has_unchecked_defaults: bool,
    /// `ottla.defaults`.
    pub defaults: Defaults,
    /// Whether `process.roles` includes `broker`.
    pub is_broker: bool,
    /// Whether `process.roles` includes `controller`.
    pub is_controller: bool,
    /// KRaft quorum settings.
    pub quorum: QuorumConfig,
    /// Broker heartbeat and session settings.
    pub lifecycle: LifecycleConfig,
    /// Replica fetcher and ISR settings.
    pub replication: ReplicationConfig,
    /// Preferred leader election settings.
    pub leader_rebalance: RebalanceConfig,
    /// `ottla.unclean.recovery.timeout.ms`.
    pub unclean_recovery_timeout_ms: i64,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// The cluster id. The driver generates it on the first start and reads it from `meta.properties` afterwards. Until
    /// the driver sets it, this is `ottla.cluster.id` or empty.
    pub cluster_id: String,
    /// `listeners` combined with `advertised.listeners`. The driver replaces port 0 with the bound port.
    pub listeners: Vec<Listener>,
    /// `log.dirs`, or `log.dir`.
    pub log_dirs: Vec<String>,
    /// `cordoned.log.dirs`: `*`, or some of `log_dirs`, separated by commas.
    pub cordoned_log_dirs: String,
    /// `metadata.log.dir`, or the first of `log_dirs`.
    pub metadata_log_dir: String,
    /// Metadata log settings.
    pub metadata_log: MetadataLogConfig,
    /// `num.partitions`.
    pub num_partitions: i32,
    /// `default.replication.factor`, if it is set.
    pub default_replication_factor: Option<i16>,
    /// `auto.create.topics.enable`.
    pub auto_create_topics_enable: bool,
    /// `delete.topic.enable`.
    pub delete_topic_enable: bool,
    /// `ottla.delete.internal.topic.enable`.
    pub delete_internal_topic_enable: bool,
    /// `socket.send.buffer.bytes`. `None` uses the OS default.
    pub socket_send_buffer_bytes: Option<u32>,
    /// `socket.receive.buffer.bytes`. `None` uses the OS default.
    pub socket_receive_buffer_bytes: Option<u32>,
    /// `socket.listen.backlog.size`.
    pub socket_listen_backlog_size: u32,
    /// The limits on Kafka connections.
    pub connection_limits: ConnectionLimits,
    /// `connections.max.idle.ms`. `None` means no limit.
    pub connections_max_idle_ms: Option<u64>,
    /// The memory limit and its budgets.
    pub memory: MemoryConfig,
    /// `ottla.http.listener`, host and port.
    pub http_listener: Option<(String, u16)>,
    /// `ottla.http.allowed.hosts`.
    pub http_allowed_hosts: Vec<String>,
    /// `ottla.metrics.max.series`.
    pub metrics_max_series: u32,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: u32,
    /// `max.incremental.fetch.session.cache.slots`.
    pub max_incremental_fetch_session_cache_slots: u32,
    /// `max.request.partition.size.limit`.
    pub max_request_partition_size_limit: u32,
    /// `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// `log.retention.check.interval.ms`, or `producer.id.expiration.check.interval.ms` if that is set and shorter.
    pub log_retention_check_interval_ms: i64,
    /// `ottla.log.scrub.bytes.per.second`; 0 disables the background pass.
    pub log_scrub_bytes_per_second: u64,
    /// `ottla.log.scrub.interval.ms`.
    pub log_scrub_interval_ms: i64,
    /// `log.cleaner.enable`.
    pub log_cleaner_enable: bool,
    /// `log.cleaner.threads`: the number of logs compacted concurrently.
    pub log_cleaner_threads: u32,
    /// `log.cleaner.io.max.bytes.per.second`, shared by all cleaner threads.
    pub log_cleaner_io_max_bytes_per_second: f64,
    /// `log.cleaner.backoff.ms`.
    pub log_cleaner_backoff_ms: i64,
    /// Group coordinator settings.
    pub groups: GroupsConfig,
    /// The settings with which the broker delivers records to share groups.
    pub share_partitions: SharePartitionConfig,
    /// Transaction settings.
    pub transactions: TransactionsConfig,
    /// Share coordinator settings.
    pub share_state: ShareStateConfig,
    /// Tiered storage and backup settings.
    pub remote_storage: RemoteStorageConfig,
    /// Schema registry settings.
    pub registry: RegistryConfig,
    /// Authentication, authorization and quota settings.
    pub security: SecurityConfig,
    /// The unparsed static properties, used by DescribeConfigs and as a layer of topic defaults.
    pub properties: Properties,
}

impl fmt::Debug for NodeConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeConfig")
            .field("node_id", &self.node_id)
            .field("listeners", &self.listeners)
            .field("security", &self.security)
            .field("properties", &self.properties.keys())
            .finish_non_exhaustive()
    }
}

impl Default for NodeConfig {
    /// Returns the configuration of a node with no properties set.
    fn default() -> Self {
        Self::from_properties(Properties::new()).expect("the default properties are valid, as a unit test verifies")
    }
}

impl NodeConfig {
    /// Returns whether the listeners have an advertised address only in case that other nodes join.
    #[must_use]
    pub fn has_guessed_address(&self) -> bool {
        self.has_implicit_controller && !self.properties.contains_key(broker::ADVERTISED_LISTENERS.name)
    }

    /// Builds a configuration from properties.
    ///
    /// # Errors
    ///
    /// Returns the properties that are invalid or conflict with each other. Use [`check_properties`] to get warnings.
    pub fn from_properties(mut properties: Properties) -> Result<Self, Vec<ConfigError>> {
        listener::apply_defaults(&mut properties);
        let mut errors = check_properties(&properties).errors;
        if !errors.is_empty() {
            return Err(errors);
        }

        let none = ConfigMap::new();
        let reader = Reader { layers: Layers { broker: &none, cluster: &none, properties: &properties } };
        let node_id = reader.node_id().map_err(|error| errors.push(error)).unwrap_or_default();
        let listeners = listener::read(&properties).map_err(|error| errors.push(error)).unwrap_or_default();

        let http_listener = reader.host_and_port(broker::OTTLA_HTTP_LISTENER);
        let http_listener = http_listener.map_err(|error| errors.push(error)).unwrap_or_default();
        let registry = reader.registry(&listeners, http_listener.as_ref().map(|(_, port)| *port));
        let registry = registry.map_err(|error| errors.push(error)).unwrap_or_default();
        let http_allowed_hosts = reader.http_allowed_hosts().map_err(|error| errors.push(error)).unwrap_or_default();
        let store = reader.store().map_err(|error| errors.push(error)).unwrap_or_default();

        let is_broker = reader.has_role("broker");
        let is_controller = reader.has_role("controller");
        if errors.is_empty() {
            let checked = listener::check_roles(&listeners, is_broker, is_controller);
            checked.unwrap_or_else(|error| errors.push(error));
        }

        let quorum = reader.quorum(node_id, is_controller, &listeners);
        let quorum = quorum.map_err(|error| errors.push(error)).unwrap_or_default();
        if !errors.is_empty() {
            return Err(errors);
        }

        let security = reader.security(&listeners, &quorum).map_err(|error| Vec::from([error]))?;
        let connection_limits = reader.connection_limits(&listeners).map_err(|error| Vec::from([error]))?;
        let log_dirs = reader.log_dirs();
        let cordoned_log_dirs = reader.get(broker::CORDONED_LOG_DIRS).join(",");
        let checked = cordoned::check(&cordoned_log_dirs, &log_dirs);
        checked.map_err(|message| Vec::from([ConfigError::new(CORDONED_LOG_DIRS, message)]))?;

        Ok(Self {
            node_id,
            is_id_provisional: false,
            is_temporary: false,
            has_implicit_controller: false,
            first_producer_id: 0,
            requires_cluster_listeners: false,
            has_unchecked_defaults: false,
            defaults: reader.layers.defaults(),
            is_broker,
            is_controller,
            quorum,
            lifecycle: reader.lifecycle(),
            replication: reader.replication(security.to_brokers.listener.clone()),
            leader_rebalance: reader.leader_rebalance(),
            unclean_recovery_timeout_ms: reader.integer(broker::OTTLA_UNCLEAN_RECOVERY_TIMEOUT_MS),
            rack: reader.get(broker::BROKER_RACK),
            cluster_id: reader.get(broker::OTTLA_CLUSTER_ID).unwrap_or_default(),
            listeners,
            metadata_log_dir: reader
                .get(broker::METADATA_LOG_DIR)
                .or_else(|| log_dirs.first().cloned())
                .unwrap_or_default(),
            log_dirs,
            cordoned_log_dirs,
            metadata_log: reader.metadata_log(),
            num_partitions: reader.get(broker::NUM_PARTITIONS),
            // As in Kafka, an impossibly large value is accepted here and causes an error when a topic is created.
            default_replication_factor: reader
                .is_set(broker::DEFAULT_REPLICATION_FACTOR)
                .then(|| i16::try_from(reader.integer(broker::DEFAULT_REPLICATION_FACTOR)).unwrap_or(i16::MAX)),
            auto_create_topics_enable: reader.get(broker::AUTO_CREATE_TOPICS_ENABLE),
            delete_topic_enable: reader.get(broker::DELETE_TOPIC_ENABLE),
            delete_internal_topic_enable: reader.get(broker::OTTLA_DELETE_INTERNAL_TOPIC_ENABLE),
            socket_send_buffer_bytes: u32::try_from(reader.integer(broker::SOCKET_SEND_BUFFER_BYTES)).ok(),
            socket_receive_buffer_bytes: u32::try_from(reader.integer(broker::SOCKET_RECEIVE_BUFFER_BYTES)).ok(),
            socket_listen_backlog_size: reader.unsigned(broker::SOCKET_LISTEN_BACKLOG_SIZE),
            connection_limits,
            connections_max_idle_ms: u64::try_from(reader.integer(broker::CONNECTIONS_MAX_IDLE_MS)).ok(),
            memory: reader.memory(SIMULATED_MEMORY_BYTES),
            http_listener,
            http_allowed_hosts,
            metrics_max_series: reader.unsigned(broker::OTTLA_METRICS_MAX_SERIES),
            fetch_max_bytes: reader.unsigned(broker::FETCH_MAX_BYTES),
            max_incremental_fetch_session_cache_slots: reader
                .unsigned(broker::MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS),
            max_request_partition_size_limit: reader.unsigned(broker::MAX_REQUEST_PARTITION_SIZE_LIMIT),
            producer_id_expiration_ms: reader.integer(broker::PRODUCER_ID_EXPIRATION_MS),
            log_retention_check_interval_ms: reader.retention_check_interval_ms(),
            log_cleaner_enable: reader.get(broker::LOG_CLEANER_ENABLE),
            log_cleaner_threads: reader.unsigned(broker::LOG_CLEANER_THREADS),
            log_cleaner_io_max_bytes_per_second: reader.get(broker::LOG_CLEANER_IO_MAX_BYTES_PER_SECOND),
            log_scrub_bytes_per_second: reader.integer(broker::OTTLA_LOG_SCRUB_BYTES_PER_SECOND).unsigned_abs(),
            log_scrub_interval_ms: reader.integer(broker::OTTLA_LOG_SCRUB_INTERVAL_MS),
            log_cleaner_backoff_ms: reader.integer(broker::LOG_CLEANER_BACKOFF_MS),
            groups: reader.groups(),
            share_partitions: reader.share_partitions(),
            transactions: reader.transactions(),
            share_state: reader.share_state(),
            remote_storage: reader.remote_storage(store),
            registry,
            security,
            properties,
        })
    }

    /// Derives the memory limits from the bytes that the container or the machine has for this node.
    pub fn set_available_memory(&mut self, available_bytes: u64) {
        let none = ConfigMap::new();
        let reader = Reader { layers: Layers { broker: &none, cluster: &none, properties: &self.properties } };
        self.memory = reader.memory(available_bytes);
    }

    /// Returns the name of the listener through which this node connects to controllers.
    #[must_use]
    pub fn controller_listener_name(&self) -> String {
        controller_names(&self.properties).into_iter().next().unwrap_or_default()
    }

    /// Returns a listener's `ssl.*`, `sasl.*` and `connections.max.reauth.ms` properties. Starts with the unprefixed
    /// properties. Then, for each of `names` in order, applies the overrides with the prefix `listener.name.<name>.`.
    /// The returned keys omit that prefix. The last name identifies the listener: a Kafka listener, `http` or
    /// `registry`.
    #[must_use]
    pub fn listener_properties(&self, names: &[&str]) -> Properties {
        let name = names.last().copied().unwrap_or_default();
        let protocol = match name {
            "http" => Some(self.security.http.protocol),
            "registry" => Some(self.security.registry.protocol),
            _ => self.listeners.iter().find(|it| it.name.eq_ignore_ascii_case(name)).map(|it| it.protocol),
        };
        security_keys::for_listener(&self.properties, names, protocol.unwrap_or(SecurityProtocol::Plaintext))
    }

    /// Returns the client properties with which this node connects to brokers.
    #[must_use]
    pub fn inter_broker_client_properties(&self) -> Properties {
        self.security.to_brokers.client_properties(&self.properties)
    }

    /// Returns the client properties with which this node connects to controllers.
    #[must_use]
    pub fn controller_client_properties(&self) -> Properties {
        self.security.to_controllers.client_properties(&self.properties)
    }
}

impl Reader<'_> {
    fn node_id(&self) -> Result<NodeId, ConfigError> {
        let node = self.integer(broker::NODE_ID);
        let legacy = self.integer(broker::BROKER_ID);
        let has_node_id = self.is_set(broker::NODE_ID);
        if self.is_set(broker::BROKER_ID) && legacy >= 0 && has_node_id && legacy != node {
            let message = format!("broker.id ({legacy}) conflicts with node.id ({node}); remove broker.id");
            return Err(ConfigError { key: broker::BROKER_ID.name.to_owned(), message });
        }

        let id = if has_node_id || legacy < 0 { node } else { legacy };
        Ok(NodeId::new(i32::try_from(id).unwrap_or_default()))
    }

    /// One round of checks applies retention and expires producers, so the shorter interval counts.
    fn retention_check_interval_ms(&self) -> i64 {
        let interval_ms = self.integer(broker::LOG_RETENTION_CHECK_INTERVAL_MS);
        let for_producers = broker::PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS;
        if self.is_set(for_producers) { interval_ms.min(self.integer(for_producers)) } else { interval_ms }
    }

    fn log_dirs(&self) -> Vec<String> {
        let dirs = self.get(broker::LOG_DIRS);
        if dirs.is_empty() { self.get(broker::LOG_DIR) } else { dirs }
    }

    fn metadata_log(&self) -> MetadataLogConfig {
        let snapshot_interval_ms = self.integer(broker::METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS);
        let verify_interval_ms = self.integer(broker::OTTLA_METADATA_LOG_VERIFY_INTERVAL_MS);
        MetadataLogConfig {
            max_record_bytes_between_snapshots: self
                .integer(broker::METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS)
                .unsigned_abs(),
            max_snapshot_interval_ms: (snapshot_interval_ms > 0).then_some(snapshot_interval_ms),
            segment_bytes: match self.unsigned(broker::INTERNAL_METADATA_LOG_SEGMENT_BYTES) {
                0 => self.unsigned(broker::METADATA_LOG_SEGMENT_BYTES),
                internal => internal,
            },
            segment_ms: self.integer(broker::METADATA_LOG_SEGMENT_MS),
            verify_interval_ms: (verify_interval_ms > 0).then_some(verify_interval_ms),
        }
    }

    fn groups(&self) -> GroupsConfig {
        let classic = classic_group::Settings {
            min_session_timeout_ms: self.get(broker::GROUP_MIN_SESSION_TIMEOUT_MS),
            max_session_timeout_ms: self.get(broker::GROUP_MAX_SESSION_TIMEOUT_MS),
            initial_rebalance_delay_ms: self.get(broker::GROUP_INITIAL_REBALANCE_DELAY_MS),
            max_size: self.unsigned(broker::GROUP_MAX_SIZE) as usize,
        };

        let protocols = self.get(broker::GROUP_COORDINATOR_REBALANCE_PROTOCOLS);
        GroupsConfig {
            classic,
            is_consumer_protocol_enabled: protocols.iter().any(|protocol| protocol == "consumer"),
            share: self.modern_group(&modern_group::SHARE),
            is_streams_protocol_enabled: protocols.iter().any(|protocol| protocol == "streams"),
            streams: self.streams_group(),
            consumer: consumer_group::Settings {
                common: self.modern_group(&modern_group::CONSUMER),
                assignors: self
                    .get(broker::GROUP_CONSUMER_ASSIGNORS)
                    .iter()
                    .filter_map(|it| Assignor::of_setting(it))
                    .collect(),
                migration: match self
                    .get(broker::GROUP_CONSUMER_MIGRATION_POLICY)
                    .unwrap_or_default()
                    .to_lowercase()
                    .as_str()
                {
                    "disabled" => Migration::Disabled,
                    "upgrade" => Migration::Upgrade,
                    "downgrade" => Migration::Downgrade,
                    _ => Migration::Bidirectional,
                },
                classic,
            },
            lag_interval_ms: self.integer(broker::OTTLA_GROUP_LAG_INTERVAL_MS),
            lag_max_empty_groups: self.unsigned(broker::OTTLA_GROUP_LAG_MAX_EMPTY_GROUPS),
            offset_metadata_max_bytes: self.unsigned(broker::OFFSET_METADATA_MAX_BYTES),
            offsets_commit_timeout_ms: self.integer(broker::OFFSETS_COMMIT_TIMEOUT_MS),
            offsets_retention_ms: self.integer(broker::OFFSETS_RETENTION_MINUTES).saturating_mul(60_000),
            is_offsets_retention_set: self.is_set(broker::OFFSETS_RETENTION_MINUTES),
            offsets_retention_check_interval_ms: self.integer(broker::OFFSETS_RETENTION_CHECK_INTERVAL_MS),
            offsets_topic_partitions: self.get(broker::OFFSETS_TOPIC_NUM_PARTITIONS),
            offsets_topic_replication_factor: self.get(broker::OFFSETS_TOPIC_REPLICATION_FACTOR),
            offsets_topic_segment_bytes: self.unsigned(broker::OFFSETS_TOPIC_SEGMENT_BYTES),
            offsets_topic_compression: codec(self.integer(broker::OFFSETS_TOPIC_COMPRESSION_CODEC)),
        }
    }

    fn http_allowed_hosts(&self) -> Result<Vec<String>, ConfigError> {
        const KEY: &str = broker::OTTLA_HTTP_ALLOWED_HOSTS.name;

        let hosts = self.get(broker::OTTLA_HTTP_ALLOWED_HOSTS);
        match hosts.iter().find(|host| *host != "*" && host.contains([':', '/', '*'])) {
            None => Ok(hosts),
            Some(host) => Err(ConfigError {
                key: KEY.to_owned(),
                message: format!("'{host}' can never match; use name.example or .example, without scheme or port"),
            }),
        }
    }
}
