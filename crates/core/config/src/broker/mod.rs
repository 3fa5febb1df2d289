//! All broker properties: those of Apache Kafka 4.4 and the `ottla.*` extensions.
//!
//! Source: "Broker Configs" in the Kafka 4.4 documentation.

mod balancer;
mod controller;
mod general;
mod groups;
mod log;
mod memory;
mod metrics;
mod network;
mod ottla;
mod replication;
mod security;
mod share_groups;
mod streams_groups;
mod tiered;
mod transactions;

pub use self::balancer::*;
pub use self::controller::*;
pub use self::general::*;
pub use self::groups::*;
pub use self::log::*;
pub use self::memory::*;
pub use self::metrics::*;
pub use self::network::*;
pub use self::ottla::*;
pub use self::replication::*;
pub use self::security::*;
pub use self::share_groups::*;
pub use self::streams_groups::*;
pub use self::tiered::*;
pub use self::transactions::*;
use super::{ConfigKey, ConfigType, Status, UpdateMode, Validator};

/// Binds to localhost, so that a node accepts only local connections by default.
pub const DEFAULT_LISTENER: &str = "PLAINTEXT://localhost:9092";

const fn key(
    name: &'static str,
    kind: ConfigType,
    default: Option<&'static str>,
    validator: Validator,
    update: UpdateMode,
    status: Status,
    doc: &'static str,
) -> ConfigKey {
    ConfigKey { name, kind, default, validator, update, status, doc: ConfigKey::doc(doc), synonyms: &[] }
}

const TABLES: &[&[ConfigKey]] = &[
    GENERAL,
    NETWORK,
    LOG,
    REPLICATION,
    CONTROLLER,
    GROUPS,
    SHARE_GROUPS,
    STREAMS_GROUPS,
    TRANSACTIONS,
    TIERED,
    METRICS,
    SECURITY,
    OTTLA,
    MEMORY,
    BALANCER,
];

/// Kafka properties that do not apply to Ottla: Java classes, metrics reporters, and the tuning of tiered storage,
/// Kerberos and SASL logins. They are safe to ignore, and are listed so that they are not reported as typos.
pub const NOT_APPLICABLE: &[&str] = &[
    "group.streams.topology.description.plugin.class",
    "kafka.metrics.polling.interval.secs",
    "kafka.metrics.reporters",
    "metric.reporters",
    "remote.log.index.file.cache.total.size.bytes",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.copy.quota.window.num",
    "remote.log.manager.copy.quota.window.size.seconds",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.fetch.quota.window.num",
    "remote.log.manager.fetch.quota.window.size.seconds",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.manager.thread.pool.size",
    "remote.log.metadata.custom.metadata.max.bytes",
    "remote.log.metadata.manager.class.name",
    "remote.log.metadata.manager.class.path",
    "remote.log.metadata.manager.impl.prefix",
    "remote.log.metadata.manager.listener.name",
    "remote.log.reader.max.pending.tasks",
    "remote.log.reader.threads",
    "remote.log.storage.manager.class.path",
    "remote.log.storage.manager.impl.prefix",
    "sasl.kerberos.kinit.cmd",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.principal.to.local.rules",
    "sasl.kerberos.service.name",
    "sasl.kerberos.ticket.renew.jitter",
    "sasl.kerberos.ticket.renew.window.factor",
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.refresh.buffer.seconds",
    "sasl.login.refresh.min.period.seconds",
    "sasl.login.refresh.window.factor",
    "sasl.login.refresh.window.jitter",
    "sasl.login.retry.backoff.max.ms",
    "sasl.login.retry.backoff.ms",
    "sasl.mechanism",
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
    "ssl.keymanager.algorithm",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
];

/// Returns every broker property, in no particular order.
pub fn keys() -> impl Iterator<Item = &'static ConfigKey> {
    TABLES.iter().flat_map(|table| table.iter())
}

/// Looks up a broker property by name.
#[must_use]
pub fn find(name: &str) -> Option<&'static ConfigKey> {
    keys().find(|key| key.name == name)
}

/// Returns whether only the active controller applies this property, so that it has one dynamic value per cluster.
#[must_use]
pub fn is_balancer_property(name: &str) -> bool {
    BALANCER.iter().any(|key| key.name == name)
}

/// Returns whether `name` is a Kafka property that does not apply to Ottla.
#[must_use]
pub fn is_not_applicable(name: &str) -> bool {
    NOT_APPLICABLE.contains(&name)
}

/// Returns whether DescribeConfigs lists this property even if it is not set. In Apache Kafka, the properties
/// of the authorizer and of remote storage belong to plugins, the share coordinator's intervals are internal, and the
/// throttles exist only as dynamic configs. `kafka-reassign-partitions` and other tools take a listed throttle for one
/// that is set.
#[must_use]
pub fn is_always_described(name: &str) -> bool {
    !name.starts_with("rsm.config.")
        && !name.starts_with("rlmm.config.")
        && !matches!(
            name,
            "super.users"
                | "allow.everyone.if.no.acl.found"
                | "leader.replication.throttled.rate"
                | "follower.replication.throttled.rate"
                | "replica.alter.log.dirs.io.max.bytes.per.second"
                | "share.coordinator.state.topic.prune.interval.ms"
                | "share.coordinator.cold.partition.snapshot.interval.ms"
        )
}
