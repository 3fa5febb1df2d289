//! Tiered storage properties.

use super::{Row, key};
use crate::config::ConfigType::{Boolean, Int, Long, Password, Short, String};
use crate::config::Cost::Nothing;
use crate::config::Owner::{Operation, Portable, ThisCluster};
use crate::config::Status::Supported;
use crate::config::UpdateMode::{ClusterWide, ReadOnly};
use crate::config::Validator::{Any, AtLeast, Between};
use crate::config::cost;

pub(super) const KEYS: &[Row] = &[
    key(
        "remote.log.storage.system.enable",
        Boolean,
        Some("false"),
        Any,
        ReadOnly,
        Supported,
        "Whether the broker uses the store that the rsm.config.* properties of Aiven's plugin name. Not needed with \
         ottla.remote.storage.url.",
    ),
    key(
        "log.local.retention.ms",
        Long,
        Some("-2"),
        AtLeast(-2),
        ClusterWide(Portable, Nothing),
        Supported,
        "How long tiered records also remain on local disk; -2 uses log.retention.ms. Default for the topic config \
         local.retention.ms.",
    ),
    key(
        "log.local.retention.bytes",
        Long,
        Some("-2"),
        AtLeast(-2),
        ClusterWide(Portable, Nothing),
        Supported,
        "Bytes of a tiered partition that also remain on local disk; -2 uses log.retention.bytes. Default for the \
         topic config local.retention.bytes.",
    ),
    key(
        "log.remote.copy.lag.ms",
        Long,
        Some("0"),
        AtLeast(-1),
        ClusterWide(Portable, Nothing),
        Supported,
        "Delay before a closed segment is uploaded to tiered storage. Default for the topic config \
         remote.copy.lag.ms.",
    ),
    key(
        "log.remote.copy.lag.bytes",
        Long,
        Some("-1"),
        AtLeast(-1),
        ClusterWide(Portable, Nothing),
        Supported,
        "A closed segment is uploaded once this many bytes follow it; -1 uses the local retention. Default for the \
         topic config remote.copy.lag.bytes.",
    ),
    key(
        "remote.fetch.max.wait.ms",
        Int,
        Some("500"),
        AtLeast(1),
        ClusterWide(Portable, Nothing),
        Supported,
        "How long a fetch waits for remote records. The download continues afterwards, and serves the next fetch.",
    ),
    key(
        "remote.list.offsets.request.timeout.ms",
        Long,
        Some("30000"),
        AtLeast(1),
        ClusterWide(Portable, Nothing),
        Supported,
        "How long a timestamp lookup in remote storage may take, unless the request has its own timeout.",
    ),
    key(
        "remote.log.manager.copy.max.bytes.per.second",
        Long,
        Some("9223372036854775807"),
        AtLeast(1),
        ClusterWide(Portable, cost::UPLOAD_RATE),
        Supported,
        "Limit on the bytes that a broker uploads to tiered storage per second.",
    ),
    key(
        "remote.log.manager.fetch.max.bytes.per.second",
        Long,
        Some("9223372036854775807"),
        AtLeast(1),
        ClusterWide(Portable, Nothing),
        Supported,
        "Limit on the bytes that consumers fetch from remote storage through a broker per second.",
    ),
    key(
        "remote.log.manager.task.interval.ms",
        Long,
        Some("30000"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "The longest delay before an upload or a deletion in remote storage is tried again.",
    ),
    key(
        "remote.log.storage.manager.class.name",
        String,
        None,
        Any,
        ReadOnly,
        Supported,
        "The tiered storage plugin of Apache Kafka. Ottla loads no plugin, but has the object layout of \
         io.aiven.kafka.tieredstorage.RemoteStorageManager, and rejects any other.",
    ),
    key(
        "rlmm.config.remote.log.metadata.topic.min.isr",
        Short,
        Some("2"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "The min.insync.replicas with which __remote_log_metadata is created.",
    ),
    key(
        "rlmm.config.remote.log.metadata.topic.num.partitions",
        Int,
        Some("50"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "The number of partitions with which __remote_log_metadata is created.",
    ),
    key(
        "rlmm.config.remote.log.metadata.topic.replication.factor",
        Short,
        Some("3"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "The replication factor of __remote_log_metadata, once there are enough brokers.",
    ),
    key(
        "rsm.config.chunk.size",
        Int,
        Some("4194304"),
        Between(1, 67_108_864),
        ReadOnly,
        Supported,
        "The size of the ranges in which remote segments are checksummed, downloaded and cached.",
    ),
    key(
        "ottla.backup.interval.ms",
        Long,
        Some("0"),
        AtLeast(0),
        ClusterWide(Portable, cost::BACKUP_INTERVAL),
        Supported,
        "If not 0, all topics and the cluster's metadata are backed up to ottla.remote.storage.url, so that ottla \
         restore loses at most this many ms of writes.",
    ),
    key(
        "ottla.backup.purge.request",
        Long,
        Some("0"),
        AtLeast(0),
        ClusterWide(Operation("`ottla backup purge`"), cost::BACKUP_PURGE),
        Supported,
        "A counter that ottla backup purge raises. The backup then drops all earlier restore points.",
    ),
    key(
        "ottla.backup.request",
        Long,
        Some("0"),
        AtLeast(0),
        ClusterWide(Operation("`ottla backup now`"), Nothing),
        Supported,
        "A counter that ottla backup now raises. The brokers then check the backup, and bring it up to date.",
    ),
    key(
        "ottla.backup.retention.ms",
        Long,
        Some("86400000"),
        AtLeast(0),
        ClusterWide(Portable, cost::BACKUP_RETENTION),
        Supported,
        "For how many ms earlier states of the cluster, including deleted records and topics, can be restored.",
    ),
    key(
        "ottla.remote.log.metadata.topic.auto.replication.enable",
        Boolean,
        Some("true"),
        Any,
        ClusterWide(ThisCluster, Nothing),
        Supported,
        "Whether the controller adds replicas to __remote_log_metadata as brokers join.",
    ),
    key(
        "ottla.remote.storage.cache.bytes",
        Long,
        Some("268435456"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Memory limit for the chunks of remote segments that are cached or being downloaded. If unset, at most 1/16 \
         of ottla.memory.max.bytes.",
    ),
    key(
        "ottla.remote.storage.options",
        Password,
        None,
        Any,
        ReadOnly,
        Supported,
        "Settings of the store as name=value pairs, separated by commas, such as endpoint=http://localhost:8333. \
         They have the names of the cloud's environment variables, and override those.",
    ),
    key(
        "ottla.remote.storage.read.only",
        Boolean,
        Some("false"),
        Any,
        ClusterWide(ThisCluster, cost::READ_ONLY_STORE),
        Supported,
        "Whether brokers neither write to remote storage nor delete from it. ottla restore sets this for a drill.",
    ),
    key(
        "ottla.remote.storage.url",
        String,
        None,
        Any,
        ReadOnly,
        Supported,
        "The store for tiered topics and backups: s3://bucket/prefix, gs://bucket/prefix, az://container/prefix, or \
         the absolute path of a directory that all brokers share.",
    ),
];
