//! Tiered storage properties.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::{Operation, Portable, ThisCluster};
use crate::Status::Supported;
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast, Between};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const TIERED;

    REMOTE_LOG_STORAGE_SYSTEM_ENABLE: Boolean = "remote.log.storage.system.enable",
        Some("false"), Any, ReadOnly, Supported,
        "Whether the broker uses the store that the rsm.config.* properties of Aiven's plugin name. Not needed with \
         ottla.remote.storage.url.";
    LOG_LOCAL_RETENTION_MS: Long = "log.local.retention.ms",
        Some("-2"), AtLeast(-2), ClusterWide(Portable, Nothing), Supported,
        "How long tiered records also remain on local disk; -2 uses log.retention.ms. Default for the topic config \
         local.retention.ms.";
    LOG_LOCAL_RETENTION_BYTES: Long = "log.local.retention.bytes",
        Some("-2"), AtLeast(-2), ClusterWide(Portable, Nothing), Supported,
        "Bytes of a tiered partition that also remain on local disk; -2 uses log.retention.bytes. Default for the \
         topic config local.retention.bytes.";
    LOG_REMOTE_COPY_LAG_MS: Long = "log.remote.copy.lag.ms",
        Some("0"), AtLeast(-1), ClusterWide(Portable, Nothing), Supported,
        "Delay before a closed segment is uploaded to tiered storage. Default for the topic config \
         remote.copy.lag.ms.";
    LOG_REMOTE_COPY_LAG_BYTES: Long = "log.remote.copy.lag.bytes",
        Some("-1"), AtLeast(-1), ClusterWide(Portable, Nothing), Supported,
        "A closed segment is uploaded once this many bytes follow it; -1 uses the local retention. Default for the \
         topic config remote.copy.lag.bytes.";
    REMOTE_FETCH_MAX_WAIT_MS: Int = "remote.fetch.max.wait.ms",
        Some("500"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "How long a fetch waits for remote records. The download continues afterwards, and serves the next fetch.";
    REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS: Long = "remote.list.offsets.request.timeout.ms",
        Some("30000"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "How long a timestamp lookup in remote storage may take, unless the request has its own timeout.";
    REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND: Long = "remote.log.manager.copy.max.bytes.per.second",
        Some("9223372036854775807"), AtLeast(1), ClusterWide(Portable, cost::UPLOAD_RATE), Supported,
        "Limit on the bytes that a broker uploads to tiered storage per second.";
    REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND: Long = "remote.log.manager.fetch.max.bytes.per.second",
        Some("9223372036854775807"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "Limit on the bytes that consumers fetch from remote storage through a broker per second.";
    REMOTE_LOG_MANAGER_TASK_INTERVAL_MS: Long = "remote.log.manager.task.interval.ms",
        Some("30000"), AtLeast(1), ReadOnly, Supported,
        "The longest delay before an upload or a deletion in remote storage is tried again.";
    REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME: String = "remote.log.storage.manager.class.name",
        None, Any, ReadOnly, Supported,
        "The tiered storage plugin of Apache Kafka. Ottla loads no plugin, but has the object layout of \
         io.aiven.kafka.tieredstorage.RemoteStorageManager, and rejects any other.";
    RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_MIN_ISR: Short = "rlmm.config.remote.log.metadata.topic.min.isr",
        Some("2"), AtLeast(1), ReadOnly, Supported,
        "The min.insync.replicas with which __remote_log_metadata is created.";
    RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_NUM_PARTITIONS: Int = "rlmm.config.remote.log.metadata.topic.num.partitions",
        Some("50"), AtLeast(1), ReadOnly, Supported,
        "The number of partitions with which __remote_log_metadata is created.";
    RLMM_CONFIG_REMOTE_LOG_METADATA_TOPIC_REPLICATION_FACTOR: Short =
        "rlmm.config.remote.log.metadata.topic.replication.factor",
        Some("3"), AtLeast(1), ReadOnly, Supported,
        "The replication factor of __remote_log_metadata, once there are enough brokers.";
    RSM_CONFIG_CHUNK_SIZE: Int = "rsm.config.chunk.size",
        Some("4194304"), Between(1, 67_108_864), ReadOnly, Supported,
        "The size of the ranges in which remote segments are checksummed, downloaded and cached.";
    OTTLA_BACKUP_INTERVAL_MS: Long = "ottla.backup.interval.ms",
        Some("0"), AtLeast(0), ClusterWide(Portable, cost::BACKUP_INTERVAL), Supported,
        "If not 0, all topics and the cluster's metadata are backed up to ottla.remote.storage.url, so that ottla \
         restore loses at most this many ms of writes.";
    OTTLA_BACKUP_PURGE_REQUEST: Long = "ottla.backup.purge.request",
        Some("0"), AtLeast(0), ClusterWide(Operation("`ottla backup purge`"), cost::BACKUP_PURGE), Supported,
        "A counter that ottla backup purge raises. The backup then drops all earlier restore points.";
    OTTLA_BACKUP_REQUEST: Long = "ottla.backup.request",
        Some("0"), AtLeast(0), ClusterWide(Operation("`ottla backup now`"), Nothing), Supported,
        "A counter that ottla backup now raises. The brokers then check the backup, and bring it up to date. The \
         controller starts the counter once it has a store that no topic is tiered to, and from then on backups are on \
         by default.";
    OTTLA_BACKUP_RETENTION_MS: Long = "ottla.backup.retention.ms",
        Some("604800000"), AtLeast(0), ClusterWide(Portable, cost::BACKUP_RETENTION), Supported,
        "For how many ms earlier states of the cluster, including deleted records and topics, can be restored.";
    OTTLA_REMOTE_LOG_METADATA_TOPIC_AUTO_REPLICATION_ENABLE: Boolean =
        "ottla.remote.log.metadata.topic.auto.replication.enable",
        Some("true"), Any, ClusterWide(ThisCluster, Nothing), Supported,
        "Whether the controller adds replicas to __remote_log_metadata as brokers join.";
    OTTLA_REMOTE_STORAGE_CACHE_BYTES: Long = "ottla.remote.storage.cache.bytes",
        Some("268435456"), AtLeast(1), ReadOnly, Supported,
        "Memory limit for the chunks of remote segments that are cached or being downloaded. If unset, at most 1/16 \
         of ottla.memory.max.bytes.";
    OTTLA_REMOTE_STORAGE_OPTIONS: Password = "ottla.remote.storage.options",
        None, Any, ReadOnly, Supported,
        "Settings of the store as name=value pairs, separated by commas, such as endpoint=http://localhost:8333. \
         They have the names of the cloud's environment variables, and override those.";
    OTTLA_REMOTE_STORAGE_READ_ONLY: Boolean = "ottla.remote.storage.read.only",
        Some("false"), Any, ClusterWide(ThisCluster, cost::READ_ONLY_STORE), Supported,
        "Whether brokers neither write to remote storage nor delete from it. ottla restore sets this for a drill.";
    OTTLA_REMOTE_STORAGE_URL: String = "ottla.remote.storage.url",
        None, Any, ReadOnly, Supported,
        "The store for tiered topics and backups: s3://bucket/prefix, gs://bucket/prefix, az://container/prefix, or \
         the absolute path of a directory that all brokers share.";
}
