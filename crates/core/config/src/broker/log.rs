//! Log properties: topic defaults, log directories and the log cleaner.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::{Portable, ThisCluster};
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, PerBroker, ReadOnly};
use crate::Validator::{Any, AtLeast, Between, BetweenOr, Fraction, ListOf, OneOf};
use crate::cost;
use crate::typed::keys;

keys! {
    pub(super) const LOG;

    LOG_DIR: List = "log.dir",
        Some("/tmp/kafka-logs"), Any, ReadOnly, Supported,
        "Directory for partition data, used only if log.dirs is not set. If neither is set, the ottla command uses \
         ./ottla-data.";
    LOG_DIRS: List = "log.dirs",
        None, Any, ReadOnly, Supported,
        "Comma-separated list of directories for partition data. Takes precedence over log.dir.";
    CORDONED_LOG_DIRS: List = "cordoned.log.dirs",
        Some(""), Any, PerBroker(ThisCluster, Nothing), Supported,
        "Log directories that get no new replicas, or * for all. A broker whose directories are all cordoned gets no \
         new partitions. Takes effect from metadata.version 4.3.";
    NUM_RECOVERY_THREADS_PER_DATA_DIR: Int = "num.recovery.threads.per.data.dir",
        Some("2"), AtLeast(1), ClusterWide(Portable, Nothing), NoEffect,
        "Number of logs per log directory to recover in parallel after an unclean shutdown. Ottla currently ignores \
         this value.";
    NUM_REPLICA_ALTER_LOG_DIRS_THREADS: Int = "num.replica.alter.log.dirs.threads",
        None, Any, ReadOnly, Unsupported,
        "Number of threads that move replicas between log directories.";
    LOG_DIR_FAILURE_TIMEOUT_MS: Long = "log.dir.failure.timeout.ms",
        Some("30000"), AtLeast(1), ReadOnly, Unsupported,
        "How long a broker tries to report a failed log directory to the controller before it shuts down.";
    LOG_SEGMENT_BYTES: Int = "log.segment.bytes",
        Some("1073741824"), AtLeast(1_048_576), ClusterWide(Portable, Nothing), Supported,
        "Size at which a partition's log rolls to a new segment. Default for the topic config segment.bytes.";
    LOG_ROLL_MS: Long = "log.roll.ms",
        None, AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "Segment age at which a partition's log rolls to a new segment. Default for the topic config segment.ms; if \
         unset, log.roll.hours applies.";
    LOG_ROLL_HOURS: Int = "log.roll.hours",
        Some("168"), AtLeast(1), ReadOnly, Supported,
        "Segment age, in hours, at which a partition's log rolls to a new segment. Used only if log.roll.ms is not \
         set.";
    LOG_ROLL_JITTER_MS: Long = "log.roll.jitter.ms",
        None, AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum random time subtracted from the segment roll age, so that partitions do not all roll at once. \
         Default for the topic config segment.jitter.ms.";
    LOG_ROLL_JITTER_HOURS: Int = "log.roll.jitter.hours",
        Some("0"), AtLeast(0), ReadOnly, Supported,
        "Maximum random time, in hours, subtracted from the segment roll age. Used only if log.roll.jitter.ms is not \
         set.";
    LOG_RETENTION_MS: Long = "log.retention.ms",
        None, Any, ClusterWide(Portable, cost::RETENTION), Supported,
        "How long records are retained before their segment is deleted; -1 means no time limit. Default for the topic \
         config retention.ms; if unset, log.retention.minutes or log.retention.hours applies.";
    LOG_RETENTION_MINUTES: Int = "log.retention.minutes",
        None, Any, ReadOnly, Supported,
        "How long records are retained, in minutes. Used only if log.retention.ms is not set.";
    LOG_RETENTION_HOURS: Int = "log.retention.hours",
        Some("168"), Any, ReadOnly, Supported,
        "How long records are retained, in hours. Used only if neither log.retention.ms nor log.retention.minutes is \
         set.";
    LOG_RETENTION_BYTES: Long = "log.retention.bytes",
        Some("-1"), Any, ClusterWide(Portable, cost::RETENTION), Supported,
        "Size per partition above which the oldest segments are deleted; -1 means no size limit. Default for the \
         topic config retention.bytes.";
    LOG_RETENTION_CHECK_INTERVAL_MS: Long = "log.retention.check.interval.ms",
        Some("300000"), AtLeast(1), ReadOnly, Supported,
        "Interval at which the broker checks for segments that exceed the retention limits.";
    LOG_CLEANUP_POLICY: List = "log.cleanup.policy",
        Some("delete"), ListOf(&["compact", "delete"]), ClusterWide(Portable, cost::CLEANUP_POLICY), Supported,
        "How old data is removed: delete (by retention limits), compact (by key), or both. An empty list keeps all \
         data. Default for the topic config cleanup.policy.";
    LOG_INDEX_SIZE_MAX_BYTES: Int = "log.index.size.max.bytes",
        Some("10485760"), AtLeast(4), ClusterWide(Portable, Nothing), Supported,
        "Maximum size of a segment's index file. Default for the topic config segment.index.bytes.";
    LOG_INDEX_INTERVAL_BYTES: Int = "log.index.interval.bytes",
        Some("4096"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Bytes of log data between two entries in the offset index. Default for the topic config \
         index.interval.bytes.";
    LOG_FLUSH_INTERVAL_MESSAGES: Long = "log.flush.interval.messages",
        Some("9223372036854775807"), AtLeast(1), ClusterWide(Portable, cost::FLUSH), Supported,
        "Number of unflushed records that triggers an fsync of a partition's log; 1 flushes before every \
         acknowledgement. Default for the topic config flush.messages.";
    LOG_FLUSH_INTERVAL_MS: Long = "log.flush.interval.ms",
        None, AtLeast(0), ClusterWide(Portable, cost::FLUSH), Supported,
        "Maximum time that a record stays unflushed before an fsync. Default for the topic config flush.ms; if unset, \
         log.flush.scheduler.interval.ms applies.";
    LOG_FLUSH_SCHEDULER_INTERVAL_MS: Long = "log.flush.scheduler.interval.ms",
        Some("9223372036854775807"), AtLeast(0), ReadOnly, Supported,
        "Maximum time that a record stays unflushed before an fsync. Used only if log.flush.interval.ms is not set.";
    LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS: Int = "log.flush.offset.checkpoint.interval.ms",
        Some("60000"), AtLeast(0), ReadOnly, NoEffect,
        "Interval at which log recovery points are checkpointed to disk. Ottla currently ignores this value.";
    LOG_FLUSH_START_OFFSET_CHECKPOINT_INTERVAL_MS: Int = "log.flush.start.offset.checkpoint.interval.ms",
        Some("60000"), AtLeast(0), ReadOnly, NoEffect,
        "Interval at which log start offsets are checkpointed to disk. Ottla currently ignores this value.";
    LOG_SEGMENT_DELETE_DELAY_MS: Long = "log.segment.delete.delay.ms",
        Some("60000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Delay before the files of a deleted segment are removed from disk. Default for the topic config \
         file.delete.delay.ms.";
    LOG_PREALLOCATE: Boolean = "log.preallocate",
        Some("false"), Any, ClusterWide(Portable, Nothing), Supported,
        "Whether disk space for a whole segment is reserved when the segment is created. Default for the topic config \
         preallocate.";
    LOG_MESSAGE_TIMESTAMP_TYPE: String = "log.message.timestamp.type",
        Some("CreateTime"), OneOf(&["CreateTime", "LogAppendTime"]), ClusterWide(Portable, cost::TIMESTAMP_TYPE),
        Supported,
        "Whether record timestamps are set by the producer (CreateTime) or by the leader (LogAppendTime). Default for \
         the topic config message.timestamp.type.";
    LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS: Long = "log.message.timestamp.before.max.ms",
        Some("9223372036854775807"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "How far a CreateTime timestamp may be behind the broker's clock before the record is rejected. Default for \
         the topic config message.timestamp.before.max.ms.";
    LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS: Long = "log.message.timestamp.after.max.ms",
        Some("3600000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "How far a CreateTime timestamp may be ahead of the broker's clock before the record is rejected. Default for \
         the topic config message.timestamp.after.max.ms.";
    LOG_CLEANER_ENABLE: Boolean = "log.cleaner.enable",
        Some("true"), Any, ReadOnly, Supported,
        "Whether the log cleaner runs. If false, compacted topics, including __consumer_offsets, grow without limit.";
    LOG_CLEANER_THREADS: Int = "log.cleaner.threads",
        Some("1"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum number of logs that the cleaner compacts concurrently.";
    LOG_CLEANER_IO_MAX_BYTES_PER_SECOND: Double = "log.cleaner.io.max.bytes.per.second",
        Some("1.7976931348623157E308"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "Maximum bytes per second that compaction reads and writes, in total over all log.cleaner.threads.";
    LOG_CLEANER_DEDUPE_BUFFER_SIZE: Long = "log.cleaner.dedupe.buffer.size",
        Some("134217728"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Memory in bytes for the key-to-offset maps used in compaction, divided evenly among log.cleaner.threads. If \
         unset, at most 1/32 of ottla.memory.max.bytes.";
    LOG_CLEANER_IO_BUFFER_SIZE: Int = "log.cleaner.io.buffer.size",
        Some("524288"), AtLeast(0), ClusterWide(Portable, Nothing), NoEffect,
        "Memory in bytes for the I/O buffers of Kafka's log cleaner.";
    LOG_CLEANER_IO_BUFFER_LOAD_FACTOR: Double = "log.cleaner.io.buffer.load.factor",
        Some("0.9"), Any, ClusterWide(Portable, Nothing), NoEffect,
        "Maximum load factor of the key-to-offset map in Kafka's log cleaner.";
    LOG_CLEANER_BACKOFF_MS: Long = "log.cleaner.backoff.ms",
        Some("15000"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "How long the log cleaner waits before it checks again when no log needs compaction.";
    LOG_CLEANER_MIN_CLEANABLE_RATIO: Double = "log.cleaner.min.cleanable.ratio",
        Some("0.5"), Fraction(0.0, 1.0), ClusterWide(Portable, Nothing), Supported,
        "Fraction of a log that must be uncompacted before the log is eligible for compaction. Default for the topic \
         config min.cleanable.dirty.ratio.";
    LOG_CLEANER_DELETE_RETENTION_MS: Long = "log.cleaner.delete.retention.ms",
        Some("86400000"), AtLeast(0), ClusterWide(Portable, cost::TOMBSTONES), Supported,
        "How long a tombstone is retained after it is first compacted. Default for the topic config \
         delete.retention.ms.";
    LOG_CLEANER_MIN_COMPACTION_LAG_MS: Long = "log.cleaner.min.compaction.lag.ms",
        Some("0"), AtLeast(0), ClusterWide(Portable, cost::COMPACTION_LAG), Supported,
        "Minimum age of a record before it can be compacted. Default for the topic config min.compaction.lag.ms.";
    LOG_CLEANER_MAX_COMPACTION_LAG_MS: Long = "log.cleaner.max.compaction.lag.ms",
        Some("9223372036854775807"), AtLeast(1), ClusterWide(Portable, cost::COMPACTION_LAG), Supported,
        "Time within which a record is compacted, even if nothing else is written, and regardless of the dirty ratio. \
         Default for the topic config max.compaction.lag.ms.";
    MESSAGE_MAX_BYTES: Int = "message.max.bytes",
        Some("1048588"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum size of a produced record batch after compression, including its header. Default for the topic \
         config max.message.bytes.";
    MAX_DECOMPRESSED_MESSAGE_BYTES: Int = "max.decompressed.message.bytes",
        Some("2147483639"), Between(1, 2_147_483_639), ClusterWide(Portable, Nothing), Supported,
        "Maximum size of a produced record batch after decompression. Default for the topic config of the same name.";
    COMPRESSION_TYPE: String = "compression.type",
        Some("producer"), OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]),
        ClusterWide(Portable, Nothing), Supported,
        "Codec used to store record batches. If set to producer, batches keep their original codec. Default for the \
         topic config of the same name.";
    COMPRESSION_GZIP_LEVEL: Int = "compression.gzip.level",
        Some("-1"), BetweenOr(1, 9, -1), ClusterWide(Portable, Nothing), Supported,
        "Compression level when the broker compresses batches with gzip; -1 selects gzip's default. Default for the \
         topic config of the same name.";
    COMPRESSION_LZ4_LEVEL: Int = "compression.lz4.level",
        Some("9"), Between(1, 17), ClusterWide(Portable, Nothing), Supported,
        "Compression level when the broker compresses batches with lz4. Default for the topic config of the same \
         name.";
    COMPRESSION_ZSTD_LEVEL: Int = "compression.zstd.level",
        Some("3"), Between(-131_072, 22), ClusterWide(Portable, Nothing), Supported,
        "Compression level when the broker compresses batches with zstd. Default for the topic config of the same \
         name.";
    MIN_INSYNC_REPLICAS: Int = "min.insync.replicas",
        Some("1"), AtLeast(1), ClusterWide(Portable, cost::MIN_ISR), Supported,
        "Minimum ISR size, including the leader, for a write to be committed. Default for the topic config of the \
         same name. The value in server.properties only initializes the cluster-wide default; change it later with \
         kafka-configs.";
    UNCLEAN_LEADER_ELECTION_ENABLE: Boolean = "unclean.leader.election.enable",
        Some("false"), Any, ClusterWide(Portable, cost::UNCLEAN_ELECTION), Supported,
        "Whether an out-of-sync replica may become leader when no in-sync replica is available, which can lose \
         acknowledged records. Default for the topic config of the same name.";
}
