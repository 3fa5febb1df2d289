//! Node and client configuration: Kafka's defaults, with a few overrides for interactive use, mostly shorter timeouts
//! and intervals.

use std::collections::BTreeMap;

use ottla_client_core::{ConfigError, ConsumerConfig, ProducerConfig, ShareConsumerConfig};
use ottla_engine::config::{Properties, broker};
use ottla_protocol::records::Compression;

use crate::contract::{ClusterSpec, Code, CommitMode, Config, GroupSpec, ProducerSpec, RequestError};

/// `offsets.topic.num.partitions`.
pub(super) const OFFSETS_PARTITIONS: i32 = 50;

/// `transaction.state.log.num.partitions`. Kafka's default of 50 would only slow down the simulation.
pub(super) const TRANSACTION_PARTITIONS: i32 = 3;
/// `transaction.timeout.ms`.
pub(super) const TRANSACTION_TIMEOUT_MS: u32 = 10_000;

const NODES: &[(&str, &str)] = &[
    ("ottla.defaults", "kafka"),
    ("auto.create.topics.enable", "false"),
    ("group.consumer.assignment.interval.ms", "1"),
    ("group.consumer.heartbeat.interval.ms", "3000"),
    ("group.consumer.min.heartbeat.interval.ms", "100"),
    ("group.consumer.min.session.timeout.ms", "100"),
    ("group.consumer.session.timeout.ms", "10000"),
    ("group.min.session.timeout.ms", "100"),
    ("group.share.assignment.interval.ms", "1"),
    ("group.share.heartbeat.interval.ms", "1000"),
    ("group.share.min.heartbeat.interval.ms", "100"),
    ("group.share.min.record.lock.duration.ms", "1000"),
    ("group.share.min.session.timeout.ms", "100"),
    ("group.share.record.lock.duration.ms", "5000"),
    ("group.share.session.timeout.ms", "10000"),
    ("log.cleaner.backoff.ms", "1000"),
    ("log.cleaner.dedupe.buffer.size", "100000"),
    ("log.retention.check.interval.ms", "1000"),
    ("ottla.group.rebalance.heartbeat.interval.ms", "500"),
    ("share.coordinator.state.topic.num.partitions", "1"),
];

const CLIENTS: &[(&str, &str)] = &[("metadata.max.age.ms", "5000"), ("request.timeout.ms", "10000")];
const CONSUMERS: &[(&str, &str)] = &[("auto.offset.reset", "earliest"), ("session.timeout.ms", "10000")];
const SHARE_CONSUMERS: &[(&str, &str)] =
    &[("share.acknowledgement.mode", "explicit"), ("share.acquire.mode", "record_limit")];
/// Overrides for manual consumers. They poll only on command, so they need a long poll interval to stay in the group.
const MANUAL_CONSUMERS: &[(&str, &str)] = &[("max.poll.interval.ms", "3600000")];
/// Properties that the explorer sets itself and that a spec cannot override.
const RESERVED: &[&str] = &["bootstrap.servers", "client.id", "enable.auto.commit", "group.id", "group.instance.id"];
/// Properties that the explorer treats as unknown. They configure consumer prefetching, which is not shown, or
/// transactions, which are enabled only by a group's `is_transactional`.
const UNSUPPORTED: &[&str] = &[
    "enable.fetch.sessions",
    "enable.partition.eof",
    "fetch.prefetch.depth",
    "enable.transaction.v2",
    "transaction.timeout.ms",
    "transactional.id",
];

impl ClusterSpec {
    pub(super) fn properties(&self) -> Properties {
        let mut properties: Properties =
            NODES.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let (replicas, min_isr) = self.internal_replication();
        let internal_topics = [
            ("offsets.topic.num.partitions", OFFSETS_PARTITIONS.to_string()),
            ("offsets.topic.replication.factor", replicas.to_string()),
            ("transaction.state.log.num.partitions", TRANSACTION_PARTITIONS.to_string()),
            ("transaction.state.log.replication.factor", replicas.to_string()),
            ("transaction.state.log.min.isr", min_isr.to_string()),
            ("share.coordinator.state.topic.replication.factor", replicas.to_string()),
            ("share.coordinator.state.topic.min.isr", min_isr.to_string()),
        ];

        properties.extend(internal_topics.map(|(key, value)| (key.to_owned(), value)));
        properties.extend(self.config.clone());
        properties
    }

    /// Returns the replication factor and `min.insync.replicas` of internal topics.
    pub(super) fn internal_replication(&self) -> (u32, u32) {
        if self.brokers >= 3 { (3, 2) } else { (self.brokers, 1) }
    }

    /// Returns a node property given in ms, converted to µs. Returns 0 if the value is not a number; the nodes cannot
    /// start with such a value anyway.
    pub(super) fn micros(&self, key: &str) -> u64 {
        let properties = self.properties();
        let ms = properties.get(key).map(String::as_str).or_else(|| broker::find(key)?.default);
        ms.and_then(|ms| ms.trim().parse().ok()).map_or(0, |ms: u32| u64::from(ms) * 1000)
    }
}

impl ProducerSpec {
    pub(super) fn client_config(&self) -> Result<ProducerConfig, RequestError> {
        let mut config = ProducerConfig::default();
        configure(&[CLIENTS], &self.config, |key, value| config.set(key, value))?;

        // The WebAssembly build has no codecs, and a run must work on every platform.
        if config.compression != Compression::None {
            return Err(Code::Limit.error("The explorer cannot compress batches. Remove compression.type."));
        }

        config.client.client_id = self.id.to_string();
        config.validate().map_err(|error| invalid_config(&error))?;
        Ok(config)
    }
}

impl GroupSpec {
    pub(super) fn client_config(&self) -> Result<ConsumerConfig, RequestError> {
        let mut config = ConsumerConfig { prefetch_depth: 0, enable_fetch_sessions: false, ..Default::default() };
        let manual = if self.commit == CommitMode::Manual { MANUAL_CONSUMERS } else { &[] };
        configure(&[CLIENTS, CONSUMERS, manual], &self.config, |key, value| config.set(key, value))?;
        config.group_id = self.id.to_string();
        config.enable_auto_commit = matches!(self.commit, CommitMode::Auto | CommitMode::Background);
        config.validate().map_err(|error| invalid_config(&error))?;
        Ok(config)
    }

    /// Returns the config of a member's producer, or `None` if the group needs no producer.
    pub(super) fn producer_config(&self, member: &str) -> Option<ProducerConfig> {
        if !self.is_transactional && self.written_topics().next().is_none() {
            return None;
        }

        let mut config = ProducerConfig {
            transactional_id: self.is_transactional.then(|| format!("{}-{member}", self.id)),
            transaction_timeout_ms: TRANSACTION_TIMEOUT_MS,
            ..ProducerConfig::default()
        };
        configure(&[CLIENTS], &Config::new(), |key, value| config.set(key, value)).expect("the defaults are valid");
        Some(config)
    }
}

/// Returns the config of a share group's consumers.
pub(super) fn share_config(group: &str) -> ShareConsumerConfig {
    let mut config = ShareConsumerConfig { group_id: group.to_owned(), ..Default::default() };
    configure(&[CLIENTS, SHARE_CONSUMERS], &Config::new(), |key, value| config.set(key, value))
        .expect("the defaults are valid");
    config
}

/// Returns the client properties to show in the UI.
pub(super) fn displayed_config(entries: BTreeMap<&'static str, String>) -> Config {
    let is_hidden = |key| RESERVED.contains(&key) || UNSUPPORTED.contains(&key);
    let visible = entries.into_iter().filter(|(key, value)| !is_hidden(*key) && !value.is_empty());
    visible.map(|(key, value)| (key.to_owned(), value)).collect()
}

fn configure(
    defaults: &[&[(&str, &str)]],
    config: &Config,
    mut set: impl FnMut(&str, &str) -> Result<(), ConfigError>,
) -> Result<(), RequestError> {
    if let Some(reserved) = RESERVED.iter().find(|key| config.contains_key(**key)) {
        return Err(Code::Limit.error(format!("The explorer sets {reserved} itself.")));
    }
    if let Some(key) = UNSUPPORTED.iter().find(|key| config.contains_key(**key)) {
        return Err(invalid_config(&ConfigError::UnknownKey { key: (*key).to_owned() }));
    }

    let overrides = config.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    defaults
        .concat()
        .into_iter()
        .chain(overrides)
        .try_for_each(|(key, value)| set(key, value))
        .map_err(|error| invalid_config(&error))
}

fn invalid_config(error: &ConfigError) -> RequestError {
    Code::Rejected.error(error.to_string())
}
