//! Group configs (KIP-848, KIP-932, KIP-1071) and the broker properties that supply their defaults.

use super::ConfigType::{Boolean, Int, List, String};
use super::Cost::Nothing;
use super::Owner::Portable;
use super::Validator::{Any, AtLeast, Between, NotInternal, OffsetReset, OneOf};
use super::{ConfigKey, ConfigType, Cost, Owner, Status, Synonym, Unit, UpdateMode, Validator, cost};

/// All group configs, sorted by name.
pub const GROUP: &[ConfigKey] = &[
    key(
        "consumer.assignment.interval.ms",
        Int,
        "1000",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.consumer.assignment.interval.ms")],
        "Minimum time between two assignment computations for this consumer group.",
    ),
    key(
        "consumer.heartbeat.interval.ms",
        Int,
        "5000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.consumer.heartbeat.interval.ms")],
        "Heartbeat interval for the members of this consumer group.",
    ),
    key(
        "consumer.session.timeout.ms",
        Int,
        "45000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.consumer.session.timeout.ms")],
        "Time without a heartbeat after which a member is removed from this consumer group.",
    ),
    key(
        "errors.deadletterqueue.copy.record.enable",
        Boolean,
        "false",
        Any,
        (Portable, cost::DEAD_LETTER_COPIES),
        &[],
        "Whether dead-letter records include the original record's content, rather than only its topic, partition and \
         offset. Unless this is set, only those in the group's default dead-letter topic do, and only if no ACL lets \
         anyone read that topic who was not meant to.",
    ),
    key(
        "errors.deadletterqueue.topic.name",
        String,
        "",
        NotInternal,
        (Portable, cost::DEAD_LETTERS),
        &[],
        "Dead-letter topic for records that this share group fails to process. Unless this is set, it is dlq. followed \
         by the group id. With an empty value, the group drops those records, as in Apache Kafka.",
    ),
    key(
        "share.assignment.interval.ms",
        Int,
        "1000",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.share.assignment.interval.ms")],
        "Minimum time between two assignment computations for this share group.",
    ),
    key(
        "share.auto.offset.reset",
        String,
        "latest",
        OffsetReset,
        (Portable, Nothing),
        &[],
        "Where this share group starts in a partition that it has not consumed before: earliest, latest, or \
         by_duration:<ISO 8601 duration>. Unless this is set, it starts at the earliest record of a topic that names it \
         in ottla.retention.hold.groups.",
    ),
    key(
        "share.delivery.count.limit",
        Int,
        "5",
        AtLeast(2),
        (Portable, cost::DELIVERY_LIMIT),
        &[same("group.share.delivery.count.limit")],
        "Maximum number of times that this share group delivers a record.",
    ),
    key(
        "share.heartbeat.interval.ms",
        Int,
        "5000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.share.heartbeat.interval.ms")],
        "Heartbeat interval for the members of this share group.",
    ),
    key(
        "share.isolation.level",
        String,
        "read_uncommitted",
        OneOf(&["read_uncommitted", "read_committed"]),
        (Portable, Nothing),
        &[],
        "Whether this share group receives records of open and aborted transactions (read_uncommitted) or not \
         (read_committed).",
    ),
    key(
        "share.partition.max.record.locks",
        Int,
        "2000",
        Between(100, 10_000),
        (Portable, Nothing),
        &[same("group.share.partition.max.record.locks")],
        "Maximum number of records per partition that this share group can have acquired at once.",
    ),
    key(
        "share.record.lock.duration.ms",
        Int,
        "30000",
        Between(1000, 3_600_000),
        (Portable, Nothing),
        &[same("group.share.record.lock.duration.ms")],
        "How long a member of this share group holds an acquired record before it can be redelivered.",
    ),
    key(
        "share.release.backoff.max.ms",
        Int,
        "60000",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.share.max.release.backoff.ms")],
        "Longest time that a record of this share group waits before it is delivered again.",
    ),
    key(
        "share.release.backoff.mode",
        String,
        "exponential",
        OneOf(&["off", "fixed", "exponential"]),
        (Portable, Nothing),
        &[],
        "Whether a record that is released, or whose lock expires, waits before it is delivered again, and whether \
         each delivery doubles that wait.",
    ),
    key(
        "share.release.backoff.ms",
        Int,
        "2000",
        AtLeast(0),
        (Portable, Nothing),
        &[],
        "How long a record of this share group waits after its first delivery, unless share.release.backoff.mode is \
         off. Each wait varies by up to 20%.",
    ),
    key(
        "share.renew.acknowledge.enable",
        Boolean,
        "true",
        Any,
        (Portable, Nothing),
        &[],
        "Whether members of this share group may renew the lock on an acquired record.",
    ),
    key(
        "share.session.timeout.ms",
        Int,
        "45000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.share.session.timeout.ms")],
        "Time without a heartbeat after which a member is removed from this share group.",
    ),
    key(
        "streams.assignment.interval.ms",
        Int,
        "1000",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.streams.assignment.interval.ms")],
        "Minimum time between two assignment computations for this streams group.",
    ),
    key(
        "streams.assignor.name",
        String,
        "sticky",
        OneOf(&["sticky"]),
        (Portable, Nothing),
        &[same("group.streams.assignors")],
        "Server-side task assignor that this streams group uses.",
    ),
    key(
        "streams.heartbeat.interval.ms",
        Int,
        "5000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.streams.heartbeat.interval.ms")],
        "Heartbeat interval for the members of this streams group.",
    ),
    key(
        "streams.initial.rebalance.delay.ms",
        Int,
        "3000",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.streams.initial.rebalance.delay.ms")],
        "How long the first rebalance of this streams group waits for more members to join.",
    ),
    key(
        "streams.num.standby.replicas",
        Int,
        "0",
        AtLeast(0),
        (Portable, Nothing),
        &[same("group.streams.num.standby.replicas")],
        "Number of standby replicas per task in this streams group.",
    ),
    key(
        "streams.rack.aware.assignment.tags",
        List,
        "",
        Any,
        (Portable, Nothing),
        &[same("group.streams.rack.aware.assignment.tags")],
        "Client tags used to spread this streams group's standby tasks across racks or zones.",
    ),
    key(
        "streams.session.timeout.ms",
        Int,
        "45000",
        AtLeast(1),
        (Portable, Nothing),
        &[same("group.streams.session.timeout.ms")],
        "Time without a heartbeat after which a member is removed from this streams group.",
    ),
];

const fn key(
    name: &'static str,
    kind: ConfigType,
    default: &'static str,
    validator: Validator,
    (owner, cost): (Owner, Cost),
    synonyms: &'static [Synonym],
    doc: &'static str,
) -> ConfigKey {
    ConfigKey {
        name,
        kind,
        default: Some(default),
        validator,
        update: UpdateMode::ClusterWide(owner, cost),
        status: Status::Supported,
        doc: ConfigKey::doc(doc),
        synonyms,
    }
}

const fn same(name: &'static str) -> Synonym {
    Synonym { name, unit: Unit::Same }
}
