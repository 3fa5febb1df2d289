//! Group configs (KIP-848, KIP-932, KIP-1071) and the broker properties that supply their defaults.

use super::Cost::Nothing;
use super::Owner::Portable;
use super::Validator::{Any, AtLeast, Between, NotInternal, OffsetReset, OneOf};
use super::inherited::{key, same};
use super::typed::keys;
use super::{broker, cost};

keys! {
    /// All group configs, sorted by name.
    pub const GROUP;

    CONSUMER_ASSIGNMENT_INTERVAL_MS: Int = "consumer.assignment.interval.ms",
        "1000", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS)],
        "Minimum time between two assignment computations for this consumer group.";
    CONSUMER_HEARTBEAT_INTERVAL_MS: Int = "consumer.heartbeat.interval.ms",
        "5000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS)],
        "Heartbeat interval for the members of this consumer group.";
    CONSUMER_SESSION_TIMEOUT_MS: Int = "consumer.session.timeout.ms",
        "45000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_CONSUMER_SESSION_TIMEOUT_MS)],
        "Time without a heartbeat after which a member is removed from this consumer group.";
    ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE: Boolean = "errors.deadletterqueue.copy.record.enable",
        "false", Any, (Portable, cost::DEAD_LETTER_COPIES), &[],
        "Whether dead-letter records include the original record's content, rather than only its topic, partition and \
         offset. Unless this is set, only those in the group's default dead-letter topic do, and only if no ACL lets \
         anyone read that topic who was not meant to.";
    ERRORS_DEADLETTERQUEUE_TOPIC_NAME: String = "errors.deadletterqueue.topic.name",
        "", NotInternal, (Portable, cost::DEAD_LETTERS), &[],
        "Dead-letter topic for records that this share group fails to process. Unless this is set, it is dlq. followed \
         by the group id. With an empty value, the group drops those records, as in Apache Kafka.";
    SHARE_ASSIGNMENT_INTERVAL_MS: Int = "share.assignment.interval.ms",
        "1000", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS)],
        "Minimum time between two assignment computations for this share group.";
    SHARE_AUTO_OFFSET_RESET: String = "share.auto.offset.reset",
        "earliest", OffsetReset, (Portable, Nothing), &[],
        "Where this share group starts in a partition that it has not consumed before: earliest, latest, or \
         by_duration:<ISO 8601 duration>.";
    SHARE_DELIVERY_COUNT_LIMIT: Int = "share.delivery.count.limit",
        "5", AtLeast(2), (Portable, cost::DELIVERY_LIMIT), &[same(broker::GROUP_SHARE_DELIVERY_COUNT_LIMIT)],
        "Maximum number of times that this share group delivers a record.";
    SHARE_HEARTBEAT_INTERVAL_MS: Int = "share.heartbeat.interval.ms",
        "5000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_SHARE_HEARTBEAT_INTERVAL_MS)],
        "Heartbeat interval for the members of this share group.";
    SHARE_ISOLATION_LEVEL: String = "share.isolation.level",
        "read_committed", OneOf(&["read_uncommitted", "read_committed"]), (Portable, Nothing), &[],
        "Whether this share group receives records of open and aborted transactions (read_uncommitted) or not \
         (read_committed).";
    SHARE_PARTITION_MAX_RECORD_LOCKS: Int = "share.partition.max.record.locks",
        "2000", Between(100, 10_000), (Portable, Nothing), &[same(broker::GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS)],
        "Maximum number of records per partition that this share group can have acquired at once.";
    SHARE_RECORD_LOCK_DURATION_MS: Int = "share.record.lock.duration.ms",
        "30000", Between(1000, 3_600_000), (Portable, Nothing), &[same(broker::GROUP_SHARE_RECORD_LOCK_DURATION_MS)],
        "How long a member of this share group holds an acquired record before it can be redelivered.";
    SHARE_RELEASE_BACKOFF_MAX_MS: Int = "share.release.backoff.max.ms",
        "60000", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_SHARE_MAX_RELEASE_BACKOFF_MS)],
        "Longest time that a record of this share group waits before it is delivered again.";
    SHARE_RELEASE_BACKOFF_MODE: String = "share.release.backoff.mode",
        "exponential", OneOf(&["off", "fixed", "exponential"]), (Portable, Nothing), &[],
        "Whether a record that is released, or whose lock expires, waits before it is delivered again, and whether \
         each delivery doubles that wait.";
    SHARE_RELEASE_BACKOFF_MS: Int = "share.release.backoff.ms",
        "2000", AtLeast(0), (Portable, Nothing), &[],
        "How long a record of this share group waits after its first delivery, unless share.release.backoff.mode is \
         off. Each wait varies by up to 20%.";
    SHARE_RENEW_ACKNOWLEDGE_ENABLE: Boolean = "share.renew.acknowledge.enable",
        "true", Any, (Portable, Nothing), &[],
        "Whether members of this share group may renew the lock on an acquired record.";
    SHARE_SESSION_TIMEOUT_MS: Int = "share.session.timeout.ms",
        "45000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_SHARE_SESSION_TIMEOUT_MS)],
        "Time without a heartbeat after which a member is removed from this share group.";
    STREAMS_ASSIGNMENT_INTERVAL_MS: Int = "streams.assignment.interval.ms",
        "1000", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS)],
        "Minimum time between two assignment computations for this streams group.";
    STREAMS_ASSIGNOR_NAME: String = "streams.assignor.name",
        "sticky", OneOf(&["sticky"]), (Portable, Nothing), &[same(broker::GROUP_STREAMS_ASSIGNORS)],
        "Server-side task assignor that this streams group uses.";
    STREAMS_HEARTBEAT_INTERVAL_MS: Int = "streams.heartbeat.interval.ms",
        "5000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS)],
        "Heartbeat interval for the members of this streams group.";
    STREAMS_INITIAL_REBALANCE_DELAY_MS: Int = "streams.initial.rebalance.delay.ms",
        "3000", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS)],
        "How long the first rebalance of this streams group waits for more members to join.";
    STREAMS_NUM_STANDBY_REPLICAS: Int = "streams.num.standby.replicas",
        "0", AtLeast(0), (Portable, Nothing), &[same(broker::GROUP_STREAMS_NUM_STANDBY_REPLICAS)],
        "Number of standby replicas per task in this streams group.";
    STREAMS_RACK_AWARE_ASSIGNMENT_TAGS: List = "streams.rack.aware.assignment.tags",
        "", Any, (Portable, Nothing), &[same(broker::GROUP_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS)],
        "Client tags used to spread this streams group's standby tasks across racks or zones.";
    STREAMS_SESSION_TIMEOUT_MS: Int = "streams.session.timeout.ms",
        "45000", AtLeast(1), (Portable, Nothing), &[same(broker::GROUP_STREAMS_SESSION_TIMEOUT_MS)],
        "Time without a heartbeat after which a member is removed from this streams group.";
}
