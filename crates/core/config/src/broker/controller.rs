//! Properties of the KRaft quorum and the metadata log.

use super::key;
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::ReadOnly;
use crate::Validator::{Any, AtLeast};
use crate::typed::keys;

keys! {
    pub(super) const CONTROLLER;

    CONTROLLER_QUORUM_VOTERS: List = "controller.quorum.voters",
        Some(""), Any, ReadOnly, Supported,
        "Voters of a static KRaft quorum, as a comma-separated list of id@host:port.";
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: List = "controller.quorum.bootstrap.servers",
        Some(""), Any, ReadOnly, Supported,
        "Controllers to contact to discover the KRaft quorum leader, as a comma-separated list of host:port.";
    CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS: Int = "controller.quorum.election.timeout.ms",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "How long a KRaft candidate waits for a majority of votes before it starts a new election.";
    CONTROLLER_QUORUM_FETCH_TIMEOUT_MS: Int = "controller.quorum.fetch.timeout.ms",
        Some("2000"), AtLeast(0), ReadOnly, Supported,
        "How long a KRaft voter can go without a successful fetch from the leader before it starts an election.";
    CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS: Int = "controller.quorum.election.backoff.max.ms",
        Some("1000"), AtLeast(0), ReadOnly, Supported,
        "Maximum backoff before a KRaft voter starts an election after the leader has resigned.";
    CONTROLLER_QUORUM_APPEND_LINGER_MS: Int = "controller.quorum.append.linger.ms",
        Some("25"), AtLeast(0), ReadOnly, Unsupported,
        "How long the KRaft leader batches metadata records before it writes them to the log.";
    CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS: Int = "controller.quorum.request.timeout.ms",
        Some("2000"), AtLeast(0), ReadOnly, Supported,
        "Timeout for requests between members of the KRaft quorum.";
    CONTROLLER_QUORUM_RETRY_BACKOFF_MS: Int = "controller.quorum.retry.backoff.ms",
        Some("20"), AtLeast(0), ReadOnly, Supported,
        "Backoff before a failed request to a member of the KRaft quorum is retried.";
    CONTROLLER_QUORUM_AUTO_JOIN_ENABLE: Boolean = "controller.quorum.auto.join.enable",
        Some("false"), Any, ReadOnly, Supported,
        "Whether a controller that is not a voter adds itself to the KRaft voter set automatically.";
    CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES: Int = "controller.quorum.fetch.snapshot.max.bytes",
        Some("1048576"), AtLeast(1), ReadOnly, Unsupported,
        "Maximum bytes of a metadata snapshot in one FetchSnapshot response.";
    CONTROLLER_QUORUM_FETCH_MAX_BYTES: Int = "controller.quorum.fetch.max.bytes",
        Some("1048576"), AtLeast(1), ReadOnly, Unsupported,
        "Maximum bytes of the metadata log in one Fetch response.";
    SASL_MECHANISM_CONTROLLER_PROTOCOL: String = "sasl.mechanism.controller.protocol",
        Some("GSSAPI"), Any, ReadOnly, Supported,
        "SASL mechanism used to authenticate connections to controllers. If unset, the controller listener must enable \
         exactly one mechanism, and the node uses that one.";
    METADATA_LOG_DIR: String = "metadata.log.dir",
        None, Any, ReadOnly, Supported,
        "Directory that stores the cluster metadata log. If unset, the first directory in log.dirs is used.";
    METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS: Long = "metadata.log.max.record.bytes.between.snapshots",
        Some("20971520"), AtLeast(1), ReadOnly, Supported,
        "Bytes of new metadata records that trigger a metadata snapshot.";
    METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS: Long = "metadata.log.max.snapshot.interval.ms",
        Some("3600000"), AtLeast(0), ReadOnly, Supported,
        "Maximum time before new metadata records are included in a snapshot. 0 disables time-based snapshots.";
    METADATA_LOG_SEGMENT_BYTES: Int = "metadata.log.segment.bytes",
        Some("1073741824"), AtLeast(8_388_608), ReadOnly, Supported,
        "Size at which the metadata log rolls to a new segment.";
    INTERNAL_METADATA_LOG_SEGMENT_BYTES: Int = "internal.metadata.log.segment.bytes",
        None, AtLeast(1), ReadOnly, Supported,
        "For tests only: overrides metadata.log.segment.bytes and allows sizes below its minimum.";
    METADATA_LOG_SEGMENT_MS: Long = "metadata.log.segment.ms",
        Some("604800000"), Any, ReadOnly, Supported,
        "Segment age at which the metadata log rolls to a new segment.";
    METADATA_MAX_RETENTION_BYTES: Long = "metadata.max.retention.bytes",
        Some("104857600"), Any, ReadOnly, NoEffect,
        "Size limit for retained metadata log segments and snapshots. Ottla currently ignores this value.";
    METADATA_MAX_RETENTION_MS: Long = "metadata.max.retention.ms",
        Some("604800000"), Any, ReadOnly, NoEffect,
        "Age limit for retained metadata log segments and snapshots. Ottla currently ignores this value.";
    METADATA_MAX_IDLE_INTERVAL_MS: Int = "metadata.max.idle.interval.ms",
        Some("500"), AtLeast(0), ReadOnly, NoEffect,
        "Interval at which an idle Kafka controller appends no-op records to the metadata log. Ottla does not write \
         them.";
}
