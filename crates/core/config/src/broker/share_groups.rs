//! Properties of share groups, their dead-letter topics, and the share coordinator.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::Portable;
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, Between, ListOf};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const SHARE_GROUPS;

    GROUP_SHARE_SESSION_TIMEOUT_MS: Int = "group.share.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Default time without a heartbeat after which a member is removed from a share group.";
    GROUP_SHARE_MIN_SESSION_TIMEOUT_MS: Int = "group.share.min.session.timeout.ms",
        Some("45000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config share.session.timeout.ms.";
    GROUP_SHARE_MAX_SESSION_TIMEOUT_MS: Int = "group.share.max.session.timeout.ms",
        Some("60000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config share.session.timeout.ms.";
    GROUP_SHARE_HEARTBEAT_INTERVAL_MS: Int = "group.share.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Default heartbeat interval for members of share groups.";
    GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS: Int = "group.share.min.heartbeat.interval.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "Lowest value allowed for the group config share.heartbeat.interval.ms.";
    GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS: Int = "group.share.max.heartbeat.interval.ms",
        Some("15000"), AtLeast(1), ReadOnly, Supported,
        "Highest value allowed for the group config share.heartbeat.interval.ms.";
    GROUP_SHARE_MAX_SIZE: Int = "group.share.max.size",
        Some("200"), Between(1, 1_000), ReadOnly, Supported,
        "Maximum number of members in a share group.";
    GROUP_SHARE_ASSIGNORS: List = "group.share.assignors",
        Some("simple"), ListOf(&["simple", "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"]), ReadOnly,
        Supported,
        "Server-side assignors available to share groups.";
    GROUP_SHARE_ASSIGNMENT_INTERVAL_MS: Int = "group.share.assignment.interval.ms",
        Some("1000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Default minimum time between two assignment computations for a share group.";
    GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS: Int = "group.share.min.assignment.interval.ms",
        Some("0"), AtLeast(0), ReadOnly, Supported,
        "Lowest value allowed for the group config share.assignment.interval.ms.";
    GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS: Int = "group.share.max.assignment.interval.ms",
        Some("15000"), AtLeast(0), ReadOnly, Supported,
        "Highest value allowed for the group config share.assignment.interval.ms.";
    GROUP_SHARE_DELIVERY_COUNT_LIMIT: Int = "group.share.delivery.count.limit",
        Some("5"), Between(2, 10), ReadOnly, Supported,
        "Default maximum number of times that a share group delivers a record.";
    GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT: Int = "group.share.max.delivery.count.limit",
        Some("10"), Between(5, 25), ReadOnly, Supported,
        "Highest value allowed for the group config share.delivery.count.limit.";
    GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT: Int = "group.share.min.delivery.count.limit",
        Some("2"), Between(2, 5), ReadOnly, Supported,
        "Lowest value allowed for the group config share.delivery.count.limit.";
    GROUP_SHARE_RECORD_LOCK_DURATION_MS: Int = "group.share.record.lock.duration.ms",
        Some("30000"), Between(1_000, 3_600_000), ReadOnly, Supported,
        "Default time that a share group member holds an acquired record before it can be redelivered.";
    GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS: Int = "group.share.min.record.lock.duration.ms",
        Some("15000"), Between(1_000, 30_000), ReadOnly, Supported,
        "Lowest value allowed for the group config share.record.lock.duration.ms.";
    GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS: Int = "group.share.max.record.lock.duration.ms",
        Some("60000"), Between(30_000, 3_600_000), ReadOnly, Supported,
        "Highest value allowed for the group config share.record.lock.duration.ms.";
    GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS: Int = "group.share.partition.max.record.locks",
        Some("2000"), Between(100, 10_000), ReadOnly, Supported,
        "Default maximum number of records per partition that a share group can have acquired at once.";
    GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS: Int = "group.share.max.partition.max.record.locks",
        Some("4000"), Between(2_000, 10_000), ReadOnly, Supported,
        "Highest value allowed for the group config share.partition.max.record.locks.";
    GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS: Int = "group.share.min.partition.max.record.locks",
        Some("100"), Between(100, 2_000), ReadOnly, Supported,
        "Lowest value allowed for the group config share.partition.max.record.locks.";
    GROUP_SHARE_MAX_RELEASE_BACKOFF_MS: Int = "group.share.max.release.backoff.ms",
        Some("60000"), AtLeast(0), ReadOnly, Supported,
        "Highest value allowed for the group configs share.release.backoff.ms and share.release.backoff.max.ms.";
    GROUP_SHARE_MAX_SHARE_SESSIONS: Int = "group.share.max.share.sessions",
        Some("2000"), AtLeast(1), ReadOnly, Supported,
        "Maximum number of share sessions that the broker caches.";
    ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE: Boolean = "errors.deadletterqueue.auto.create.topics.enable",
        Some("true"), Any, ClusterWide(Portable, cost::DEFAULT_DEAD_LETTERS), Supported,
        "Whether the broker creates a share group's dead-letter topic if it does not exist. With false, a group \
         that names no dead-letter topic has none.";
    ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX: String = "errors.deadletterqueue.topic.name.prefix",
        Some("dlq."), Any, ClusterWide(Portable, Nothing), Supported,
        "Required name prefix for the dead-letter topics of share groups.";
    SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: Int = "share.coordinator.state.topic.num.partitions",
        Some("50"), AtLeast(1), ReadOnly, Supported,
        "Partition count of __share_group_state. It applies only when the topic is created.";
    SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: Short = "share.coordinator.state.topic.replication.factor",
        Some("3"), AtLeast(1), ReadOnly, Supported,
        "Replication factor of __share_group_state. With fewer brokers, Ottla creates the topic with one replica per \
         broker; see ottla.share.coordinator.state.topic.auto.replication.enable.";
    SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: Short = "share.coordinator.state.topic.min.isr",
        Some("2"), AtLeast(1), ReadOnly, Supported,
        "min.insync.replicas of __share_group_state. It applies only when the topic is created.";
    SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES: Int = "share.coordinator.state.topic.segment.bytes",
        Some("104857600"), AtLeast(1), ReadOnly, Supported,
        "Segment size of __share_group_state. It applies only when the topic is created.";
    SHARE_COORDINATOR_THREADS: Int = "share.coordinator.threads",
        Some("1"), AtLeast(1), ReadOnly, NoEffect,
        "Number of threads in Kafka's share coordinator. Ottla has no such thread pool.";
    SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT: Int =
        "share.coordinator.snapshot.update.records.per.snapshot",
        Some("500"), Between(0, 500), ReadOnly, Supported,
        "Number of update records that the share coordinator writes between two snapshots of a share partition.";
    SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS: Int = "share.coordinator.state.topic.prune.interval.ms",
        Some("300000"), AtLeast(1), ReadOnly, Supported,
        "Interval at which the share coordinator deletes the records of __share_group_state that snapshots replace.";
    SHARE_COORDINATOR_COLD_PARTITION_SNAPSHOT_INTERVAL_MS: Int =
        "share.coordinator.cold.partition.snapshot.interval.ms",
        Some("300000"), AtLeast(1), ReadOnly, Supported,
        "Interval at which the share coordinator writes old snapshots again, so that idle share-partitions do not \
         keep __share_group_state from being pruned.";
    SHARE_COORDINATOR_LOAD_BUFFER_SIZE: Int = "share.coordinator.load.buffer.size",
        Some("5242880"), AtLeast(1), ReadOnly, Unsupported,
        "Bytes read at a time when a share coordinator loads a __share_group_state partition.";
    SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC: Int = "share.coordinator.state.topic.compression.codec",
        Some("0"), Any, ReadOnly, Supported,
        "Compression codec for __share_group_state: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd).";
    SHARE_COORDINATOR_APPEND_LINGER_MS: Int = "share.coordinator.append.linger.ms",
        Some("-1"), AtLeast(-1), ReadOnly, Unsupported,
        "How long the share coordinator batches records before it writes them. -1 selects an adaptive delay.";
    SHARE_COORDINATOR_WRITE_TIMEOUT_MS: Int = "share.coordinator.write.timeout.ms",
        Some("5000"), AtLeast(1), ReadOnly, Supported,
        "How long a write of share group state may wait to be replicated before it fails.";
    SHARE_COORDINATOR_CACHED_BUFFER_MAX_BYTES: Int = "share.coordinator.cached.buffer.max.bytes",
        Some("1048588"), AtLeast(524_288), ClusterWide(Portable, Nothing), NoEffect,
        "Size of the largest write buffer that Kafka's share coordinator keeps for reuse.";
}
