//! Checks every broker property against one rule: if Apache Kafka would restrict something because of a setting, Ottla
//! applies that setting or does not start.

use super::*;

/// The prefixes of the properties that may be ignored, by the reason that they restrict nothing.
const HARMLESS: [(&str, &[&str]); 5] = [
    (
        "they configure a feature whose requests Ottla rejects",
        &[
            "delegation.token.expiry.",
            "delegation.token.max.lifetime.ms",
            "group.streams.topology.description.plugin.class",
            "sasl.kerberos.",
            "telemetry.max.bytes",
        ],
    ),
    ("they load or tune the parts of tiered storage that Ottla has built in", &["remote.log."]),
    ("they only enable something", &["transaction.two.phase.commit.enable", "unstable."]),
    ("they only affect what is reported", &["kafka.metrics.", "metric.reporters", "metrics."]),
    (
        "they tune threads, buffers, timers or the JVM",
        &[
            "alter.log.dirs.replication.quota.window.",
            "background.threads",
            "controller.quorum.append.linger.ms",
            "controller.quorum.fetch.max.bytes",
            "controller.quorum.fetch.snapshot.max.bytes",
            "controller.socket.timeout.ms",
            "delete.records.purgatory.",
            "fetch.purgatory.",
            "group.coordinator.append.linger.ms",
            "group.coordinator.background.threads",
            "group.coordinator.cached.buffer.max.bytes",
            "group.coordinator.threads",
            "log.cleaner.io.buffer.",
            "log.dir.failure.timeout.ms",
            "log.flush.offset.checkpoint.interval.ms",
            "log.flush.start.offset.checkpoint.interval.ms",
            "metadata.max.idle.interval.ms",
            "metadata.max.retention.",
            "num.io.threads",
            "num.network.threads",
            "num.recovery.threads.per.data.dir",
            "num.replica.alter.log.dirs.threads",
            "offsets.load.buffer.size",
            "producer.purgatory.",
            "queued.max.requests",
            "replica.high.watermark.checkpoint.interval.ms",
            "replica.socket.receive.buffer.bytes",
            "replication.quota.window.",
            "request.timeout.ms",
            "sasl.login.connect.timeout.ms",
            "sasl.login.read.timeout.ms",
            "sasl.login.refresh.",
            "sasl.login.retry.",
            "sasl.mechanism",
            "sasl.oauthbearer.jwks.endpoint.retry.",
            "share.coordinator.append.linger.ms",
            "share.coordinator.cached.buffer.max.bytes",
            "share.coordinator.load.buffer.size",
            "share.coordinator.threads",
            "share.fetch.purgatory.",
            "socket.connection.setup.",
            "ssl.keymanager.algorithm",
            "ssl.secure.random.implementation",
            "ssl.trustmanager.algorithm",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms",
            "transaction.remove.expired.transaction.cleanup.interval.ms",
            "transaction.state.log.load.buffer.size",
        ],
    ),
];

#[test]
fn only_properties_that_restrict_nothing_are_ignored() {
    let is_ignored = |key: &&ConfigKey| matches!(key.status, Status::NoEffect | Status::Unsupported);
    let ignored = broker::keys().filter(is_ignored).map(|key| key.name).chain(broker::NOT_APPLICABLE.iter().copied());
    let ignored = Vec::from_iter(ignored);
    let prefixes = Vec::from_iter(HARMLESS.iter().flat_map(|it| it.1));
    for name in &ignored {
        assert!(prefixes.iter().any(|it| name.starts_with(*it)), "does ignoring {name} lift a restriction?");
    }
    for prefix in prefixes {
        assert!(ignored.iter().any(|name| name.starts_with(prefix)), "{prefix} is no longer needed");
    }
}

#[test]
fn every_other_unsupported_property_stops_the_node_with_its_name_and_a_remedy() {
    for key in broker::keys().filter(|key| key.status == Status::UnsupportedFatal) {
        let for_listener = is_security_property(key.name).then(|| prefixed("PLAINTEXT", key.name));
        for name in for_listener.as_deref().into_iter().chain([key.name]) {
            let errors = NodeConfig::from_properties(properties(&[(name, "com.example.Plugin")])).unwrap_err();
            let ConfigError { key: named, message } = &errors[0];
            assert!(named == name && message.contains("remove it"), "{errors:?}");
        }
    }
}
