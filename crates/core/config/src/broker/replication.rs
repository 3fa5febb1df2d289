//! Replication and quota properties.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::Portable;
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast};
use crate::typed::keys;

keys! {
    pub(super) const REPLICATION;

    REPLICA_LAG_TIME_MAX_MS: Long = "replica.lag.time.max.ms",
        Some("30000"), Any, ReadOnly, Supported,
        "How long a follower can go without catching up to the leader before it is removed from the ISR.";
    REPLICA_SOCKET_TIMEOUT_MS: Int = "replica.socket.timeout.ms",
        Some("30000"), Any, ReadOnly, Supported,
        "Timeout for a follower's fetch request to the leader.";
    REPLICA_SOCKET_RECEIVE_BUFFER_BYTES: Int = "replica.socket.receive.buffer.bytes",
        Some("65536"), Any, ReadOnly, Unsupported,
        "Socket receive buffer size for a follower's connection to the leader.";
    REPLICA_FETCH_MAX_BYTES: Int = "replica.fetch.max.bytes",
        Some("1048576"), AtLeast(0), ReadOnly, Supported,
        "Maximum bytes per partition that a follower requests in one fetch.";
    REPLICA_FETCH_WAIT_MAX_MS: Int = "replica.fetch.wait.max.ms",
        Some("500"), Any, ReadOnly, Supported,
        "Maximum time that the leader holds a follower's fetch while it waits for replica.fetch.min.bytes.";
    REPLICA_FETCH_BACKOFF_MS: Int = "replica.fetch.backoff.ms",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "Maximum backoff before a follower fetches again after an error.";
    REPLICA_FETCH_MIN_BYTES: Int = "replica.fetch.min.bytes",
        Some("1"), Any, ReadOnly, Supported,
        "Bytes that the leader waits for, up to replica.fetch.wait.max.ms, before it responds to a follower's fetch.";
    REPLICA_FETCH_RESPONSE_MAX_BYTES: Int = "replica.fetch.response.max.bytes",
        Some("10485760"), AtLeast(0), ReadOnly, Supported,
        "Maximum bytes across all partitions that a follower requests in one fetch.";
    NUM_REPLICA_FETCHERS: Int = "num.replica.fetchers",
        Some("1"), AtLeast(1), ClusterWide(Portable, Nothing), Supported,
        "Number of connections over which a follower fetches from each leader. The partitions are divided among them, \
         and each connection has one request in flight.";
    REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS: Long = "replica.high.watermark.checkpoint.interval.ms",
        Some("5000"), Any, ReadOnly, NoEffect,
        "Interval at which high watermarks are checkpointed to disk. Ottla currently ignores this value.";
    REPLICA_SELECTOR_CLASS: String = "replica.selector.class",
        None, Any, ReadOnly, Supported,
        "Selects the replica that a consumer fetches from. Ottla implements only \
         org.apache.kafka.common.replica.RackAwareReplicaSelector, which prefers a replica in the consumer's rack.";
    FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE: Boolean = "follower.fetch.last.tiered.offset.enable",
        Some("true"), Any, ClusterWide(Portable, Nothing), Supported,
        "Whether an empty follower copies only the records that are not in tiered storage.";
    QUOTA_WINDOW_NUM: Int = "quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Supported,
        "Number of windows for client quotas. A previously idle client may burst up to the combined quota of all \
         windows but one.";
    QUOTA_WINDOW_SIZE_SECONDS: Int = "quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Supported,
        "Length of each window for client quotas. See quota.window.num.";
    REPLICATION_QUOTA_WINDOW_NUM: Int = "replication.quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Unsupported,
        "Number of samples used to measure rates for replication throttles.";
    REPLICATION_QUOTA_WINDOW_SIZE_SECONDS: Int = "replication.quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Unsupported,
        "Length of each sample used to measure rates for replication throttles.";
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_NUM: Int = "alter.log.dirs.replication.quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Unsupported,
        "Number of samples used to throttle replica moves between log directories.";
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_SIZE_SECONDS: Int = "alter.log.dirs.replication.quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Unsupported,
        "Length of each sample used to throttle replica moves between log directories.";
    CONTROLLER_QUOTA_WINDOW_NUM: Int = "controller.quota.window.num",
        Some("11"), AtLeast(1), ReadOnly, Supported,
        "Number of windows for controller mutation quotas. A previously idle client may burst up to the combined quota \
         of all windows.";
    CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS: Int = "controller.quota.window.size.seconds",
        Some("1"), AtLeast(1), ReadOnly, Supported,
        "Length of each window for controller mutation quotas. See controller.quota.window.num.";
    LEADER_REPLICATION_THROTTLED_RATE: Long = "leader.replication.throttled.rate",
        Some("9223372036854775807"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum bytes per second that this broker sends to followers for the replicas in \
         leader.replication.throttled.replicas. In-sync followers count against the rate but are never delayed.";
    FOLLOWER_REPLICATION_THROTTLED_RATE: Long = "follower.replication.throttled.rate",
        Some("9223372036854775807"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum bytes per second that this broker fetches from leaders for the replicas in \
         follower.replication.throttled.replicas. In-sync replicas count against the rate but are never delayed.";
    REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND: Long = "replica.alter.log.dirs.io.max.bytes.per.second",
        Some("9223372036854775807"), AtLeast(0), ClusterWide(Portable, Nothing), Supported,
        "Maximum bytes per second that this broker copies to move replicas between its log directories.";
}
