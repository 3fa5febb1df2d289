//! The configuration of a group member.

use std::sync::Arc;

use ottla_client_core::{Address, Assignor, AutoOffsetReset, ConsumerConfig, GroupProtocol, IsolationLevel};
use ottla_protocol::messages::ApiKey;

use crate::client::ClientIo;
use crate::client::link::random_config;

/// The session timeout.
pub(crate) const SESSION_MS: u32 = 1_500;
/// The rebalance timeout. It exceeds the session timeout, so a silent member loses its partitions by session expiry.
pub(crate) const REBALANCE_MS: u32 = 3_000;

/// The minimum API versions for every member. Fetch needs v10 to support every codec, and JoinGroup needs v1 for the
/// rebalance timeout.
const MIN_VERSIONS: &[(ApiKey, i16)] = &[
    (ApiKey::FindCoordinator, 0),
    (ApiKey::JoinGroup, 1),
    (ApiKey::SyncGroup, 0),
    (ApiKey::Heartbeat, 0),
    (ApiKey::LeaveGroup, 0),
    (ApiKey::DescribeGroups, 0),
    (ApiKey::ConsumerGroupHeartbeat, 0),
    (ApiKey::OffsetCommit, 0),
    (ApiKey::OffsetFetch, 0),
    (ApiKey::ListOffsets, 0),
    (ApiKey::OffsetForLeaderEpoch, 0),
    (ApiKey::Fetch, 10),
];
const MIN_VERSIONS_STATIC: &[(ApiKey, i16)] = &[
    (ApiKey::JoinGroup, 5),
    (ApiKey::SyncGroup, 3),
    (ApiKey::Heartbeat, 3),
    (ApiKey::LeaveGroup, 3),
    (ApiKey::OffsetCommit, 7),
];
const MIN_VERSIONS_CONSUMER_PROTOCOL: &[(ApiKey, i16)] = &[(ApiKey::Metadata, 10), (ApiKey::OffsetCommit, 9)];
const MIN_VERSIONS_TOPIC_IDS: &[(ApiKey, i16)] =
    &[(ApiKey::Metadata, 10), (ApiKey::Fetch, 13), (ApiKey::OffsetCommit, 10), (ApiKey::OffsetFetch, 10)];
/// The minimum API versions for `read_committed` members. OffsetFetch needs v7 to wait for pending transactional
/// commits (KIP-447).
const MIN_VERSIONS_READ_COMMITTED: &[(ApiKey, i16)] = &[(ApiKey::ListOffsets, 2), (ApiKey::OffsetFetch, 7)];

/// The settings that a member keeps across restarts.
#[derive(Debug, Clone)]
pub(crate) struct MemberSetup {
    pub(crate) bootstrap: Vec<Address>,
    pub(crate) group: Arc<str>,
    /// Whether the member uses the consumer protocol (KIP-848) rather than the classic protocol.
    pub(crate) uses_consumer_protocol: bool,
    pub(crate) assignor: Assignor,
    /// Whether ownership in the group is tracked by topic name, as in the classic protocol.
    pub(crate) assigns_by_name: bool,
    /// Whether the group has members of both protocols. Such a group may switch protocols while empty, which resets its
    /// epochs.
    pub(crate) is_mixed: bool,
    /// A static member's instance id (KIP-345).
    pub(crate) instance: Option<String>,
    /// Whether requests must use topic ids, because topics are re-created.
    pub(crate) uses_topic_ids: bool,
    pub(crate) isolation_level: IsolationLevel,
    /// `client.rack`, with which the member may fetch from followers (KIP-392).
    pub(crate) rack: Option<String>,
}

impl MemberSetup {
    /// Generates a random config for one process.
    pub(crate) fn random_config(&self, process: u32, io: &mut ClientIo<'_>) -> ConsumerConfig {
        let needs = [
            (true, MIN_VERSIONS),
            (self.instance.is_some(), MIN_VERSIONS_STATIC),
            (self.uses_consumer_protocol, MIN_VERSIONS_CONSUMER_PROTOCOL),
            (self.isolation_level == IsolationLevel::ReadCommitted, MIN_VERSIONS_READ_COMMITTED),
            (self.uses_topic_ids, MIN_VERSIONS_TOPIC_IDS),
        ];

        let min_versions: Vec<_> =
            needs.into_iter().filter(|(applies, _)| *applies).flat_map(|(_, it)| it).copied().collect();
        ConsumerConfig {
            client: random_config(process, &self.bootstrap, &min_versions, io),
            group_id: self.group.to_string(),
            group_instance_id: self.instance.clone(),
            group_protocol: if self.uses_consumer_protocol { GroupProtocol::Consumer } else { GroupProtocol::Classic },
            client_rack: self.rack.clone(),
            assignor: self.assignor,
            session_timeout_ms: SESSION_MS,
            heartbeat_interval_ms: 350,
            max_poll_interval_ms: REBALANCE_MS,
            max_poll_records: *io.random.pick(&[20, 500]),
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation_level: self.isolation_level,
            auto_commit_interval_ms: 900,
            default_api_timeout_ms: 1_000,
            fetch_max_wait_ms: *io.random.pick(&[300, 1_000]),
            fetch_max_bytes: 1 << io.random.between(13, 22),
            max_partition_fetch_bytes: 1 << io.random.between(12, 20),
            // Disable prefetching and fetch sessions. The history attributes each record to its partition's latest
            // fetch, and that fetch must list the partition explicitly.
            prefetch_depth: 0,
            enable_fetch_sessions: false,
            ..ConsumerConfig::default()
        }
    }
}
