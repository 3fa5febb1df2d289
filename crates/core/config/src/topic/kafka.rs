//! Apache Kafka's topic configs.
//!
//! Source: "Topic Configs" in the Kafka 4.4 documentation.

use crate::Cost::Nothing;
use crate::Owner::{Operation, Portable};
use crate::Validator::{Any, AtLeast, Between, BetweenOr, Fraction, ListOf, OneOf, ThrottledReplicas};
use crate::inherited::{hours, key, milliseconds, minutes, same};
use crate::typed::keys;
use crate::{broker, cost};

/// The valid values of `compression.type`.
const COMPRESSION_TYPES: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];

keys! {
    /// Apache Kafka's topic configs, sorted by name.
    pub const KEYS;

    CLEANUP_POLICY: List = "cleanup.policy",
        "delete", ListOf(&["compact", "delete"]), (Portable, cost::CLEANUP_POLICY), &[same(broker::LOG_CLEANUP_POLICY)],
        "How old data is removed. delete drops segments that exceed the retention limits, and compact keeps the \
         latest record per key. List both to combine them, or neither to keep all data.";
    COMPRESSION_GZIP_LEVEL: Int = "compression.gzip.level",
        "-1", BetweenOr(1, 9, -1), (Portable, Nothing), &[same(broker::COMPRESSION_GZIP_LEVEL)],
        "Compression level when the broker compresses batches with gzip. -1 selects gzip's default.";
    COMPRESSION_LZ4_LEVEL: Int = "compression.lz4.level",
        "9", Between(1, 17), (Portable, Nothing), &[same(broker::COMPRESSION_LZ4_LEVEL)],
        "Compression level when the broker compresses batches with lz4.";
    COMPRESSION_TYPE: String = "compression.type",
        "producer", OneOf(COMPRESSION_TYPES), (Portable, Nothing), &[same(broker::COMPRESSION_TYPE)],
        "Codec used to store record batches. If set to producer, batches keep their original codec; any other value \
         makes the broker recompress as needed.";
    COMPRESSION_ZSTD_LEVEL: Int = "compression.zstd.level",
        "3", Between(-131_072, 22), (Portable, Nothing), &[same(broker::COMPRESSION_ZSTD_LEVEL)],
        "Compression level when the broker compresses batches with zstd.";
    DELETE_RETENTION_MS: Long = "delete.retention.ms",
        "86400000", AtLeast(0), (Portable, cost::TOMBSTONES), &[same(broker::LOG_CLEANER_DELETE_RETENTION_MS)],
        "How long a tombstone is retained after it is first compacted. A consumer that lags by more than this can \
         miss the deletion.";
    ERRORS_DEADLETTERQUEUE_GROUP_ENABLE: Boolean = "errors.deadletterqueue.group.enable",
        "false", Any, (Portable, Nothing), &[],
        "Whether share groups may use this topic as a dead-letter topic.";
    FILE_DELETE_DELAY_MS: Long = "file.delete.delay.ms",
        "60000", AtLeast(0), (Portable, Nothing), &[same(broker::LOG_SEGMENT_DELETE_DELAY_MS)],
        "Delay before the files of a deleted segment are removed from disk. After DeleteRecords, it is at most 10 s.";
    FLUSH_MESSAGES: Long = "flush.messages",
        "9223372036854775807", AtLeast(1), (Portable, cost::FLUSH), &[same(broker::LOG_FLUSH_INTERVAL_MESSAGES)],
        "Number of unflushed records that triggers an fsync of a partition's log. 1 flushes before every \
         acknowledgement, even with acks=1. It only adds to the flushes of ottla.flush.before.ack.";
    FLUSH_MS: Long = "flush.ms",
        "9223372036854775807", AtLeast(0), (Portable, cost::FLUSH),
        &[same(broker::LOG_FLUSH_INTERVAL_MS), same(broker::LOG_FLUSH_SCHEDULER_INTERVAL_MS)],
        "Maximum time that a record stays unflushed before an fsync. 0 flushes before every acknowledgement, even with \
         acks=1. It only adds to the flushes of ottla.flush.before.ack.";
    FOLLOWER_REPLICATION_THROTTLED_REPLICAS: List = "follower.replication.throttled.replicas",
        "", ThrottledReplicas, (Operation("a throttled reassignment"), Nothing), &[],
        "Replicas that follower.replication.throttled.rate applies to, as partition:broker pairs or * for all.";
    INDEX_INTERVAL_BYTES: Int = "index.interval.bytes",
        "4096", AtLeast(0), (Portable, Nothing), &[same(broker::LOG_INDEX_INTERVAL_BYTES)],
        "Bytes of log data between two entries in the offset index.";
    INTERNAL_SEGMENT_BYTES: Int = "internal.segment.bytes",
        "0", AtLeast(0), (Portable, Nothing), &[],
        "For tests only: unless it is 0, overrides segment.bytes and allows sizes below its minimum.";
    LEADER_REPLICATION_THROTTLED_REPLICAS: List = "leader.replication.throttled.replicas",
        "", ThrottledReplicas, (Operation("a throttled reassignment"), Nothing), &[],
        "Replicas that leader.replication.throttled.rate applies to, as partition:broker pairs or * for all.";
    LOCAL_RETENTION_BYTES: Long = "local.retention.bytes",
        "-2", AtLeast(-2), (Portable, Nothing), &[same(broker::LOG_LOCAL_RETENTION_BYTES)],
        "Bytes of a tiered partition that also remain on local disk. -2 uses retention.bytes.";
    LOCAL_RETENTION_MS: Long = "local.retention.ms",
        "-2", AtLeast(-2), (Portable, Nothing), &[same(broker::LOG_LOCAL_RETENTION_MS)],
        "How long tiered records also remain on local disk. -2 uses retention.ms.";
    MAX_COMPACTION_LAG_MS: Long = "max.compaction.lag.ms",
        "9223372036854775807", AtLeast(1), (Portable, cost::COMPACTION_LAG),
        &[same(broker::LOG_CLEANER_MAX_COMPACTION_LAG_MS)],
        "Time within which a record is compacted, even if nothing else is written, and regardless of \
         min.cleanable.dirty.ratio. On a compacted topic, it also caps segment.ms.";
    MAX_DECOMPRESSED_MESSAGE_BYTES: Int = "max.decompressed.message.bytes",
        "2147483639", Between(1, 2_147_483_639), (Portable, Nothing), &[same(broker::MAX_DECOMPRESSED_MESSAGE_BYTES)],
        "Maximum size of a produced record batch after decompression. The default stands for 1/8 of the leader's \
         ottla.memory.max.bytes. Ottla accepts at most 1 GiB.";
    MAX_MESSAGE_BYTES: Int = "max.message.bytes",
        "1048588", AtLeast(0), (Portable, Nothing), &[same(broker::MESSAGE_MAX_BYTES)],
        "Maximum size of a produced record batch after compression, including its header.";
    MESSAGE_TIMESTAMP_AFTER_MAX_MS: Long = "message.timestamp.after.max.ms",
        "3600000", AtLeast(0), (Portable, Nothing), &[same(broker::LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS)],
        "How far a CreateTime timestamp may be ahead of the broker's clock before the record is rejected.";
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS: Long = "message.timestamp.before.max.ms",
        "9223372036854775807", AtLeast(0), (Portable, Nothing), &[same(broker::LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS)],
        "How far a CreateTime timestamp may be behind the broker's clock before the record is rejected.";
    MESSAGE_TIMESTAMP_TYPE: String = "message.timestamp.type",
        "CreateTime", OneOf(&["CreateTime", "LogAppendTime"]), (Portable, cost::TIMESTAMP_TYPE),
        &[same(broker::LOG_MESSAGE_TIMESTAMP_TYPE)],
        "Whether record timestamps are set by the producer (CreateTime) or by the leader (LogAppendTime).";
    MIN_CLEANABLE_DIRTY_RATIO: Double = "min.cleanable.dirty.ratio",
        "0.5", Fraction(0.0, 1.0), (Portable, Nothing), &[same(broker::LOG_CLEANER_MIN_CLEANABLE_RATIO)],
        "Fraction of a log that must be uncompacted before the log is eligible for compaction.";
    MIN_COMPACTION_LAG_MS: Long = "min.compaction.lag.ms",
        "0", AtLeast(0), (Portable, cost::COMPACTION_LAG), &[same(broker::LOG_CLEANER_MIN_COMPACTION_LAG_MS)],
        "Minimum age of a record before it can be compacted.";
    MIN_INSYNC_REPLICAS: Int = "min.insync.replicas",
        "1", AtLeast(1), (Portable, cost::MIN_ISR), &[same(broker::MIN_INSYNC_REPLICAS)],
        "Minimum ISR size, including the leader, for a write to be committed. Below it, writes with acks=all are \
         rejected with NOT_ENOUGH_REPLICAS, and so are those with acks=1 unless flushes are off.";
    PREALLOCATE: Boolean = "preallocate",
        "false", Any, (Portable, Nothing), &[same(broker::LOG_PREALLOCATE)],
        "Whether disk space for a whole segment is reserved when the segment is created.";
    REMOTE_COPY_LAG_BYTES: Long = "remote.copy.lag.bytes",
        "-1", AtLeast(-1), (Portable, Nothing), &[same(broker::LOG_REMOTE_COPY_LAG_BYTES)],
        "A closed segment is uploaded once this many bytes follow it, whatever its age. -1 uses the local retention.";
    REMOTE_COPY_LAG_MS: Long = "remote.copy.lag.ms",
        "0", AtLeast(-1), (Portable, Nothing), &[same(broker::LOG_REMOTE_COPY_LAG_MS)],
        "The age at which a closed segment is uploaded to tiered storage. -1 uses the local retention.";
    REMOTE_LOG_COPY_DISABLE: Boolean = "remote.log.copy.disable",
        "false", Any, (Portable, Nothing), &[],
        "Whether uploads to tiered storage are stopped. Segments already uploaded are kept.";
    REMOTE_LOG_DELETE_ON_DISABLE: Boolean = "remote.log.delete.on.disable",
        "false", Any, (Portable, Nothing), &[],
        "Confirms that turning off remote.storage.enable deletes the records that are only in tiered storage.";
    REMOTE_STORAGE_ENABLE: Boolean = "remote.storage.enable",
        "false", Any, (Portable, cost::TIERING), &[],
        "Whether the topic uses tiered storage, which moves closed segments to object storage.";
    RETENTION_BYTES: Long = "retention.bytes",
        "-1", Any, (Portable, cost::RETENTION), &[same(broker::LOG_RETENTION_BYTES)],
        "Size per partition above which the delete cleanup policy removes the oldest segments. -1 means no size \
         limit.";
    RETENTION_MS: Long = "retention.ms",
        "604800000", AtLeast(-1), (Portable, cost::RETENTION),
        &[milliseconds(broker::LOG_RETENTION_MS), minutes(broker::LOG_RETENTION_MINUTES),
          hours(broker::LOG_RETENTION_HOURS)],
        "How long records are retained before the delete cleanup policy removes their segment. -1 means no time \
         limit.";
    SEGMENT_BYTES: Int = "segment.bytes",
        "1073741824", AtLeast(1_048_576), (Portable, Nothing), &[same(broker::LOG_SEGMENT_BYTES)],
        "Size at which a partition's log rolls to a new segment. Retention and compaction work on whole segments.";
    SEGMENT_INDEX_BYTES: Int = "segment.index.bytes",
        "10485760", AtLeast(4), (Portable, Nothing), &[same(broker::LOG_INDEX_SIZE_MAX_BYTES)],
        "Maximum size of a segment's index file.";
    SEGMENT_JITTER_MS: Long = "segment.jitter.ms",
        "0", AtLeast(0), (Portable, Nothing), &[same(broker::LOG_ROLL_JITTER_MS), hours(broker::LOG_ROLL_JITTER_HOURS)],
        "Maximum random time subtracted from segment.ms, so that partitions do not all roll at once.";
    SEGMENT_MS: Long = "segment.ms",
        "604800000", AtLeast(1), (Portable, Nothing), &[same(broker::LOG_ROLL_MS), hours(broker::LOG_ROLL_HOURS)],
        "Segment age at which a partition's log rolls to a new segment, even if the segment is not full.";
    UNCLEAN_LEADER_ELECTION_ENABLE: Boolean = "unclean.leader.election.enable",
        "false", Any, (Portable, cost::UNCLEAN_ELECTION), &[same(broker::UNCLEAN_LEADER_ELECTION_ENABLE)],
        "Whether an out-of-sync replica may become leader when no in-sync replica is available, which can lose \
         acknowledged records.";
}
