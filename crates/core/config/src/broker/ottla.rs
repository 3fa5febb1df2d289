//! Ottla-specific properties. Add one only if Kafka has no equivalent.

use ottla_extension::access::ACCESS_HOLD;
use ottla_extension::loss::LOSSES_ACKNOWLEDGED;

use super::key;
use crate::Cost::Nothing;
use crate::Owner::{Portable, ThisCluster};
use crate::Status::Supported;
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, Between, ListOf, OneOf, OneOfIgnoringCase};
use crate::cost;
use crate::typed::keys;

const PROTOCOLS: &[&str] = &["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

keys! {
    pub(super) const OTTLA;

    OTTLA_ACCESS_HOLD: Boolean = ACCESS_HOLD,
        Some("false"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether only super users are served, because users, passwords or ACLs that were revoked may be back. Only \
         ottla recover and ottla restore can turn this on. Unset it once you have reviewed the access.";
    OTTLA_CLUSTER_ID: String = "ottla.cluster.id",
        None, Any, ReadOnly, Supported,
        "Cluster id written to new log directories. If unset, a new cluster generates an id, and a joining broker \
         obtains it from the controllers.";
    OTTLA_CONSOLE_ANONYMOUS_ACCESS: String = "ottla.console.anonymous.access",
        Some("local"), OneOf(&["local", "read", "write"]), ReadOnly, Supported,
        "What the web console offers to visitors who are not authenticated. With local, only visitors at localhost \
         can read records and make changes. With read, all visitors can read records. With write, all visitors can \
         also make changes. ACLs apply in every case.";
    OTTLA_CONSOLE_CONNECT_URL: Password = "ottla.console.connect.url",
        None, Any, ReadOnly, Supported,
        "URL of the Kafka Connect worker whose connectors the web console shows, such as http://localhost:8083. It \
         may contain a user name and a password.";
    OTTLA_DEFAULTS: String = "ottla.defaults",
        Some("ottla"), OneOfIgnoringCase(&["ottla", "kafka"]), ReadOnly, Supported,
        "Whose defaults apply. With kafka, the node behaves like an Apache Kafka broker without settings, and can \
         lose records as that does. A config that is set keeps its value. It must be the same on all nodes.";
    OTTLA_DELETE_INTERNAL_TOPIC_ENABLE: Boolean = "ottla.delete.internal.topic.enable",
        Some("false"), Any, ReadOnly, Supported,
        "Whether a controller lets clients delete internal topics, such as __consumer_offsets. The state in a deleted \
         topic is lost.";
    OTTLA_LEADER_RETURN_DELAY_MS: Long = "ottla.leader.return.delay.ms",
        Some("5000"), AtLeast(-1), ReadOnly, Supported,
        "How soon a broker that has restarted or left maintenance gets its leaderships back once it is in sync, if \
         auto.leader.rebalance.enable is set. With -1, it waits for the periodic check, as in Apache Kafka.";
    OTTLA_GROUP_LAG_INTERVAL_MS: Long = "ottla.group.lag.interval.ms",
        Some("10000"), AtLeast(1000), ReadOnly, Supported,
        "Interval at which the node measures consumer group lag and diagnoses its cause.";
    OTTLA_GROUP_LAG_MAX_EMPTY_GROUPS: Int = "ottla.group.lag.max.empty.groups",
        Some("500"), AtLeast(0), ReadOnly, Supported,
        "Maximum number of groups without members that are monitored, of those that this node coordinates. The others \
         have no metrics, and their lag is measured only on request.";
    OTTLA_GROUP_REBALANCE_HEARTBEAT_INTERVAL_MS: Long = "ottla.group.rebalance.heartbeat.interval.ms",
        Some("500"), AtLeast(1), ReadOnly, Supported,
        "Heartbeat interval for members of a consumer, share or streams group during a rebalance, so that partitions \
         move sooner. The regular heartbeat interval applies if it is shorter.";
    OTTLA_HTTP_ALLOWED_HOSTS: List = "ottla.http.allowed.hosts",
        None, Any, ReadOnly, Supported,
        "Host names that the HTTP port and the registry accept in addition to IP addresses, private names and the \
         node's own names. An entry such as .example.com includes subdomains, and * disables this protection against \
         DNS rebinding.";
    OTTLA_HTTP_LISTENER: String = "ottla.http.listener",
        Some("localhost:9080"), Any, ReadOnly, Supported,
        "Address (host:port) of the HTTP endpoint for metrics and health checks. An empty host binds all interfaces, \
         port 0 picks a free port, and an empty value disables the endpoint.";
    OTTLA_LOG_SCRUB_BYTES_PER_SECOND: Long = "ottla.log.scrub.bytes.per.second",
        Some("8388608"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Rate at which the broker reads its logs in the background, to find damage before a consumer does. With 0, \
         damage is found only when the records are read, and is repaired all the same.";
    OTTLA_LOG_SCRUB_INTERVAL_MS: Long = "ottla.log.scrub.interval.ms",
        Some("21600000"), AtLeast(100), ClusterWide(Portable, Nothing), Supported,
        "Pause between the end of one background pass over all logs and the start of the next.";
    OTTLA_METADATA_LOG_VERIFY_INTERVAL_MS: Long = "ottla.metadata.log.verify.interval.ms",
        Some("600000"), AtLeast(0), ReadOnly, Supported,
        "How often a node verifies its metadata log, latest snapshot and quorum-state. It repairs damaged files from \
         memory. 0 disables the verification.";
    OTTLA_METRICS_MAX_SERIES: Int = "ottla.metrics.max.series",
        Some("2000"), AtLeast(0), ReadOnly, Supported,
        "Maximum number of series that the node exports for each metric with a topic or group label. The metric \
         ottla_metrics_series_omitted counts the rest.";
    OTTLA_FLUSH_BEFORE_ACK: Boolean = "ottla.flush.before.ack",
        Some("true"), Any, ClusterWide(Portable, cost::FLUSH_BEFORE_ACK), Supported,
        "Whether every in-sync replica flushes a record before it is acknowledged and consumers get it. With false, \
         a power loss can take recent records and offset commits, and acks=1 waits only for the leader. A temporary \
         node defaults to false. Default for the topic config of the same name.";
    OTTLA_LOSSES_ACKNOWLEDGED_UNTIL: Long = LOSSES_ACKNOWLEDGED,
        // A later loss needs a later time.
        Some("0"), Between(0, i64::MAX - 1), ClusterWide(ThisCluster, Nothing), Supported,
        "The health check no longer reports the losses of records that were detected up to this time, in ms since the \
         Unix epoch. Its remedy has the value to set. A later loss is reported whatever the value.";
    OTTLA_OFFSETS_TOPIC_AUTO_REPLICATION_ENABLE: Boolean = "ottla.offsets.topic.auto.replication.enable",
        Some("true"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether the controller adds replicas to __consumer_offsets as brokers join, up to \
         offsets.topic.replication.factor.";
    OTTLA_TRANSACTION_STATE_LOG_AUTO_REPLICATION_ENABLE: Boolean =
        "ottla.transaction.state.log.auto.replication.enable",
        Some("true"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether the controller adds replicas to __transaction_state as brokers join, up to \
         transaction.state.log.replication.factor.";
    OTTLA_SHARE_COORDINATOR_STATE_TOPIC_AUTO_REPLICATION_ENABLE: Boolean =
        "ottla.share.coordinator.state.topic.auto.replication.enable",
        Some("true"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether the controller adds replicas to __share_group_state as brokers join, up to \
         share.coordinator.state.topic.replication.factor.";
    OTTLA_REGISTRY_COMPATIBILITY_LEVEL: String = "ottla.registry.compatibility.level",
        Some("backward"),
        OneOfIgnoringCase(&[
            "none",
            "backward",
            "backward_transitive",
            "forward",
            "forward_transitive",
            "full",
            "full_transitive",
        ]), ReadOnly, Supported,
        "Compatibility level of the schema registry's subjects whose config sets none, like schema.compatibility.level \
         in Confluent's registry. It should be the same on all brokers.";
    OTTLA_REGISTRY_ENABLE: Boolean = "ottla.registry.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether a broker serves the schema registry's REST API, and whether a controller protects the registry's \
         topic from deletion and retention. Broker-side schema validation works in either case.";
    OTTLA_REGISTRY_LISTENER: String = "ottla.registry.listener",
        None, Any, ReadOnly, Supported,
        "Address (host:port) of the schema registry. If unset, the registry uses port 8081 on the host of the first \
         broker listener. If that default port is in use, the node logs a warning and still starts.";
    OTTLA_REGISTRY_TOPIC: String = "ottla.registry.topic",
        Some("_schemas"), Any, ReadOnly, Supported,
        "Topic in which the schema registry stores its state. It must be the same on all nodes.";
    OTTLA_REGISTRY_TOPIC_AUTO_REPLICATION_ENABLE: Boolean = "ottla.registry.topic.auto.replication.enable",
        Some("true"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether the controller adds replicas to the schema registry's topic as brokers join, up to three.";
    OTTLA_STALL_FAILOVER_ENABLE: Boolean = "ottla.stall.failover.enable",
        Some("true"), Any, ClusterWide(Portable, Nothing), Supported,
        "Whether a node that hangs, is slow or cannot be reached gives up its leaderships, and whether leaders remove \
         such followers from the ISR before replica.lag.time.max.ms. With false, such a node keeps its \
         work, and only its status changes.";
    OTTLA_STALL_TIMEOUT_MS: Int = "ottla.stall.timeout.ms",
        Some("5000"), AtLeast(100), ClusterWide(Portable, Nothing), Supported,
        "How long a disk or a follower may make no progress before it counts as stalled. A follower counts as slow if \
         it is often more than a tenth of this time behind, and the other followers are not.";
    OTTLA_UNCLEAN_RECOVERY_TIMEOUT_MS: Long = "ottla.unclean.recovery.timeout.ms",
        Some("30000"), AtLeast(0), ReadOnly, Supported,
        "After all in-sync replicas of a partition have crashed, how long the controller waits for missing replicas \
         before it elects the available replica with the most complete log. Records held only by a missing replica \
         are then lost.";
    OTTLA_AUTHENTICATION_TIMEOUT_MS: Int = "ottla.authentication.timeout.ms",
        Some("10000"), AtLeast(1), ReadOnly, Supported,
        "Time within which a new connection must complete its TLS and SASL handshakes.";
    OTTLA_TRUSTED_NETWORKS: List = "ottla.trusted.networks",
        Some(""), Any, ReadOnly, Supported,
        "Addresses and networks, such as 203.0.113.0/24, that a port without authentication serves in addition to \
         this machine and the private ranges. With 0.0.0.0/0,::/0, it serves everyone.";
    OTTLA_JAAS_FILE: String = "ottla.jaas.file",
        None, Any, ReadOnly, Supported,
        "Path of a JAAS file, whose KafkaServer sections apply where sasl.jaas.config is not set for a listener and \
         mechanism. -Djava.security.auth.login.config in KAFKA_OPTS sets this property too.";
    OTTLA_DYNAMIC_SECURITY_ENABLE: Boolean = "ottla.dynamic.security.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether dynamic configs can override this node's ssl.* and sasl.* properties and its connection limits. If \
         false, the node ignores the stored overrides and rejects new ones.";
    OTTLA_SSL_RELOAD_INTERVAL_MS: Int = "ottla.ssl.reload.interval.ms",
        Some("10000"), AtLeast(1), ReadOnly, Supported,
        "Interval at which keystore and truststore files are checked for changes. If the new files are invalid, the \
         previous certificates stay in use.";
    OTTLA_SASL_SCRAM_BOOTSTRAP_CREDENTIALS: Password = "ottla.sasl.scram.bootstrap.credentials",
        None, Any, ReadOnly, Supported,
        "SCRAM users that the controller creates if the cluster has none, separated by semicolons. Each has the syntax \
         of kafka-storage format --add-scram, such as SCRAM-SHA-512=[name=admin,password=secret]. While this property \
         is set on the active controller, even to an empty value, the last SCRAM user cannot be deleted.";
    OTTLA_HTTP_SECURITY_PROTOCOL: String = "ottla.http.security.protocol",
        None, OneOf(PROTOCOLS), ReadOnly, Supported,
        "Security protocol of the HTTP endpoint. If unset, the endpoint inherits the protocol of the first broker \
         listener that authenticates clients or, failing that, the first that uses TLS. Properties with the prefix \
         listener.name.http. override the inherited settings.";
    OTTLA_REGISTRY_SECURITY_PROTOCOL: String = "ottla.registry.security.protocol",
        None, OneOf(PROTOCOLS), ReadOnly, Supported,
        "Security protocol of the schema registry, with the same default as ottla.http.security.protocol. \
         Properties with the prefix listener.name.registry. override those of the HTTP endpoint.";
    OTTLA_HTTP_ANONYMOUS_ACCESS: List = "ottla.http.anonymous.access",
        Some(""), ListOf(&["metrics", "explorer"]), ReadOnly, Supported,
        "Parts of a secured HTTP endpoint that need no authentication: metrics, explorer, or both. Health probes never \
         need authentication.";
}
