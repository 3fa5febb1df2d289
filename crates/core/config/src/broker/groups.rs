//! Properties of the group coordinator, and of classic and consumer groups.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::Portable;
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, ListOf, OneOfIgnoringCase};
use crate::typed::keys;

keys! {
    pub(super) const GROUPS;

    GROUP_COORDINATOR_REBALANCE_PROTOCOLS: List = "group.coordinator.rebalance.protocols",
        Some("classic,consumer,streams"), ListOf(&["consumer", "classic", "share", "streams"]), ReadOnly, Supported,
        "Rebalance protocols that the group coordinator enables. The classic protocol is always enabled, and share \
         has no effect.";
    GROUP_COORDINATOR_THREADS: Int = "group.coordinator.threads",
        Some("4"), AtLeast(1), ReadOnly, NoEffect,
        "Number of request threads in Kafka's group coordinator. Ottla has no such thread pool.";
    GROUP_COORDINATOR_BACKGROUND_THREADS: Int = "group.coordinator.background.threads",
        Some("2"), AtLeast(1), ReadOnly, NoEffect,
        "Number of background threads in Kafka's group coordinator. Ottla has no such thread pool.";
    GROUP_COORDINATOR_APPEND_LINGER_MS: Int = "group.coordinator.append.linger.ms",
        Some("-1"), AtLeast(-1), ReadOnly, Unsupported,
        "How long the group coordinator batches records before it writes them. -1 selects an adaptive delay.";
    GROUP_COORDINATOR_CACHED_BUFFER_MAX_BYTES: Int = "group.coordinator.cached.buffer.max.bytes",
        Some("1048588"), AtLeast(524_288), ClusterWide(Portable, Nothing), NoEffect,
        "Size of the largest write buffer that Kafka's group coordinator keeps for reuse.";
    OFFSETS_COMMIT_TIMEOUT_MS: Int = "offsets.commit.timeout.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "How long an offset commit or other group update may wait to be replicated before it fails.";
    OFFSETS_LOAD_BUFFER_SIZE: Int = "offsets.load.buffer.size",
        Some("5242880"), AtLeast(1), ReadOnly, Unsupported,
        "Bytes read at a time when a coordinator loads a __consumer_offsets partition.";
    OFFSETS_TOPIC_REPLICATION_FACTOR: Short = "offsets.topic.replication.factor",
        Some("3"), AtLeast(1), ReadOnly, Supported,
        "Replication factor of __consumer_offsets. With fewer brokers, Ottla creates the topic with one replica per \
         broker; see ottla.offsets.topic.auto.replication.enable.";
    OFFSETS_TOPIC_NUM_PARTITIONS: Int = "offsets.topic.num.partitions",
        Some("50"), AtLeast(1), ReadOnly, Supported,
        "Partition count of __consumer_offsets. It applies only when the topic is created.";
    OFFSETS_TOPIC_SEGMENT_BYTES: Int = "offsets.topic.segment.bytes",
        Some("104857600"), AtLeast(1), ReadOnly, Supported,
        "Segment size of __consumer_offsets. It applies only when the topic is created.";
    OFFSETS_TOPIC_COMPRESSION_CODEC: Int = "offsets.topic.compression.codec",
        Some("0"), Any, ReadOnly, Supported,
        "Compression codec for __consumer_offsets: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).";
    OFFSET_METADATA_MAX_BYTES: Int = "offset.metadata.max.bytes",
        Some("4096"), Any, ReadOnly, Supported,
        "Maximum length of the metadata string that a client can attach to a committed offset.";
    OFFSETS_RETENTION_MINUTES: Int = "offsets.retention.minutes",
        Some("10080"), AtLeast(1), ReadOnly, Supported,
        "How long a group's committed offsets are retained after the group becomes empty.";
    OFFSETS_RETENTION_CHECK_INTERVAL_MS: Long = "offsets.retention.check.interval.ms",
        Some("600000"), AtLeast(1), ReadOnly, Supported,
        "Interval at which the group coordinator removes expired committed offsets.";
    GROUP_MIN_SESSION_TIMEOUT_MS: Int = "group.min.session.timeout.ms",
        Some("6000"), Any, ReadOnly, Supported,
        "Minimum session timeout that a member of a classic group may request.";
    GROUP_MAX_SESSION_TIMEOUT_MS: Int = "group.max.session.timeout.ms",
        Some("1800000"), Any, ReadOnly, Supported,
        "Maximum session timeout that a member of a classic group may request.";
    GROUP_INITIAL_REBALANCE_DELAY_MS: Int = "group.initial.rebalance.delay.ms",
        Some("3000"), Any, ReadOnly, Supported,
        "How long the first rebalance of an empty classic group waits for more members to join.";
    GROUP_MAX_SIZE: Int = "group.max.size",
        Some("2147483647"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of members in a classic group.";
    GROUP_CONSUMER_SESSION_TIMEOUT_MS: Int = "group.consumer.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Default time without a heartbeat after which a member is removed from a consumer group (KIP-848).";
    GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS: Int = "group.consumer.min.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config consumer.session.timeout.ms.";
    GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS: Int = "group.consumer.max.session.timeout.ms",
        Some("60000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config consumer.session.timeout.ms.";
    GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: Int = "group.consumer.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Default heartbeat interval for members of consumer groups (KIP-848).";
    GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS: Int = "group.consumer.min.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config consumer.heartbeat.interval.ms.";
    GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS: Int = "group.consumer.max.heartbeat.interval.ms",
        Some("15000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config consumer.heartbeat.interval.ms.";
    GROUP_CONSUMER_MAX_SIZE: Int = "group.consumer.max.size",
        Some("2147483647"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of members in a consumer group (KIP-848).";
    GROUP_CONSUMER_ASSIGNORS: List = "group.consumer.assignors",
        Some("uniform,range"), ListOf(&[
            "uniform",
            "range",
            "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
            "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
        ]), ReadOnly, Supported,
        "Server-side assignors available to consumer groups (KIP-848). The first one is the default.";
    GROUP_CONSUMER_MIGRATION_POLICY: String = "group.consumer.migration.policy",
        Some("bidirectional"), OneOfIgnoringCase(&["disabled", "downgrade", "upgrade", "bidirectional"]), ReadOnly,
        Supported,
        "Online conversions allowed between group protocols: upgrade (classic to consumer), downgrade (consumer to \
         classic), bidirectional or disabled.";
    GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS: Int = "group.consumer.assignment.interval.ms",
        Some("1000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Default minimum time between two assignment computations for a consumer group.";
    GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS: Int = "group.consumer.min.assignment.interval.ms",
        Some("0"), AtLeast(0), ReadOnly, Supported,
        "Lowest value allowed for the group config consumer.assignment.interval.ms.";
    GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS: Int = "group.consumer.max.assignment.interval.ms",
        Some("15000"), AtLeast(0), ReadOnly, Supported,
        "Highest value allowed for the group config consumer.assignment.interval.ms.";
}
