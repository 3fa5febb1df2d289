//! General broker properties.

use super::key;
use crate::Owner::Portable;
use crate::Status::{NoEffect, Supported, UnsupportedFatal};
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, ListOf};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const GENERAL;

    NODE_ID: Int = "node.id",
        Some("1"), AtLeast(0), ReadOnly, Supported,
        "Unique id of this node in the cluster. It must not change after the node's first start.";
    BROKER_ID: Int = "broker.id",
        Some("-1"), Any, ReadOnly, Supported,
        "Legacy name for node.id. If both are set, they must have the same value.";
    PROCESS_ROLES: List = "process.roles",
        Some("broker,controller"), ListOf(&["broker", "controller"]), ReadOnly, Supported,
        "Roles that this node runs: broker, controller, or both.";
    BROKER_RACK: String = "broker.rack",
        None, Any, ReadOnly, Supported,
        "Rack or availability zone of this broker. The controller spreads each partition's replicas across racks.";
    NUM_PARTITIONS: Int = "num.partitions",
        Some("1"), AtLeast(1), ReadOnly, Supported,
        "Partition count of topics that are created without an explicit count, including auto-created topics.";
    DEFAULT_REPLICATION_FACTOR: Int = "default.replication.factor",
        Some("1"), Any, ReadOnly, Supported,
        "Replication factor of topics that are created without an explicit one, including auto-created topics.";
    AUTO_CREATE_TOPICS_ENABLE: Boolean = "auto.create.topics.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether a Metadata request for a missing topic creates that topic, provided that the client allows it.";
    DELETE_TOPIC_ENABLE: Boolean = "delete.topic.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether topics can be deleted. If false, DeleteTopics requests are rejected.";
    CREATE_TOPIC_POLICY_CLASS_NAME: Class = "create.topic.policy.class.name",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin class that approves or rejects topic creation requests.";
    ALTER_CONFIG_POLICY_CLASS_NAME: Class = "alter.config.policy.class.name",
        None, Any, ReadOnly, UnsupportedFatal,
        "Java plugin class that approves or rejects configuration changes.";
    FETCH_MAX_BYTES: Int = "fetch.max.bytes",
        Some("57671680"), AtLeast(1_024), ReadOnly, Supported,
        "Broker-side limit on the bytes of records in one Fetch response, regardless of what the client requests.";
    MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS: Int = "max.incremental.fetch.session.cache.slots",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "Maximum number of incremental fetch sessions that the broker caches.";
    MAX_REQUEST_PARTITION_SIZE_LIMIT: Int = "max.request.partition.size.limit",
        Some("2000"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of partitions in one page of a DescribeTopicPartitions response.";
    PRODUCER_ID_EXPIRATION_MS: Int = "producer.id.expiration.ms",
        Some("86400000"), AtLeast(1), ClusterWide(Portable, cost::PRODUCER_EXPIRY), Supported,
        "How long a partition retains the sequence numbers of an idle idempotent producer. After that, the producer's \
         retries can no longer be deduplicated.";
    PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS: Int = "producer.id.expiration.check.interval.ms",
        Some("600000"), AtLeast(1), ReadOnly, Supported,
        "Maximum interval between checks for expired producer ids. They are part of the retention check, so a value \
         below log.retention.check.interval.ms also makes that check more frequent.";
    CONTROLLED_SHUTDOWN_ENABLE: Boolean = "controlled.shutdown.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether a broker transfers its partition leaderships to other brokers before it shuts down.";
    AUTHORIZER_CLASS_NAME: String = "authorizer.class.name",
        Some(""), Any, ReadOnly, Supported,
        "Set to org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce ACLs. If empty, every operation \
         is allowed. Any other class prevents start-up.";
    CONFIG_PROVIDERS: List = "config.providers",
        Some(""), Any, ReadOnly, Supported,
        "Aliases of the providers that resolve placeholders such as ${env:NAME} in other values. Each needs \
         config.providers.ALIAS.class. Ottla implements the file, directory and environment providers.";
    INITIAL_BROKER_REGISTRATION_TIMEOUT_MS: Int = "initial.broker.registration.timeout.ms",
        Some("60000"), Any, ReadOnly, Supported,
        "How long a starting broker retries a rejected registration before exiting. Registration is rejected, for \
         example, while the broker's previous session is still active.";
    BROKER_HEARTBEAT_INTERVAL_MS: Int = "broker.heartbeat.interval.ms",
        Some("2000"), Any, ReadOnly, Supported,
        "Interval between a broker's heartbeats to the active controller.";
    BROKER_SESSION_TIMEOUT_MS: Int = "broker.session.timeout.ms",
        Some("9000"), Any, ReadOnly, Supported,
        "How long the controller waits for a heartbeat before it fences the broker and moves its leaderships.";
    AUTO_LEADER_REBALANCE_ENABLE: Boolean = "auto.leader.rebalance.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether the controller periodically moves partition leadership back to the preferred replicas.";
    LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS: Long = "leader.imbalance.check.interval.seconds",
        Some("300"), AtLeast(1), ReadOnly, Supported,
        "Interval at which the controller checks for partitions that are not led by their preferred replica.";
    FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "fetch.purgatory.purge.interval.requests",
        Some("1000"), Any, ReadOnly, NoEffect,
        "Tunes how often Kafka purges completed Fetch requests from its purgatory. Ottla needs no such purge.";
    PRODUCER_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "producer.purgatory.purge.interval.requests",
        Some("1000"), Any, ReadOnly, NoEffect,
        "Tunes how often Kafka purges completed Produce requests from its purgatory. Ottla needs no such purge.";
    DELETE_RECORDS_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "delete.records.purgatory.purge.interval.requests",
        Some("1"), Any, ReadOnly, NoEffect,
        "Tunes how often Kafka purges completed DeleteRecords requests from its purgatory. Ottla needs no such purge.";
    SHARE_FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS: Int = "share.fetch.purgatory.purge.interval.requests",
        Some("1000"), Any, ReadOnly, NoEffect,
        "Tunes how often Kafka purges completed ShareFetch requests from its purgatory. Ottla needs no such purge.";
}
