//! The settings of a member.

use std::sync::Arc;

use ottla_client_core::{Address, Assignor, AutoOffsetReset, ConsumerConfig, GroupProtocol};
use ottla_protocol::messages::ApiKey;

use crate::client::ClientIo;
use crate::client::link::draw_config;

/// How long a member may be silent.
pub(crate) const SESSION_MS: u32 = 1_500;
/// Its rebalance timeout. It is longer than the session timeout, so that a silent member loses its partitions by the latter.
pub(super) const REBALANCE_MS: u32 = 3_000;

/// The oldest versions that any member can do with. Fetch brings every codec from 10 on, and JoinGroup has a rebalance timeout from 1 on.
const OLDEST: &[(ApiKey, i16)] = &[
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
const OLDEST_WITH_INSTANCE: &[(ApiKey, i16)] = &[
    (ApiKey::JoinGroup, 5),
    (ApiKey::SyncGroup, 3),
    (ApiKey::Heartbeat, 3),
    (ApiKey::LeaveGroup, 3),
    (ApiKey::OffsetCommit, 7),
];
const OLDEST_WITH_EPOCHS: &[(ApiKey, i16)] = &[(ApiKey::Metadata, 10), (ApiKey::OffsetCommit, 9)];
const OLDEST_WITH_IDS: &[(ApiKey, i16)] =
    &[(ApiKey::Metadata, 10), (ApiKey::Fetch, 13), (ApiKey::OffsetCommit, 10), (ApiKey::OffsetFetch, 10)];

/// What does not change when a member's process dies.
#[derive(Debug, Clone)]
pub(crate) struct MemberSetup {
    pub(crate) bootstrap: Vec<Address>,
    pub(crate) group: Arc<str>,
    /// Whether it speaks the consumer protocol (KIP-848), or the classic one.
    pub(crate) has_epochs: bool,
    pub(crate) assignor: Assignor,
    /// Whether members of its group own partitions by their topics' names, as the classic protocol has it.
    pub(crate) owns_names: bool,
    /// Whether others in its group speak the other protocol. A group that is empty may change its own then, and its epochs begin anew.
    pub(crate) is_mixed: bool,
    /// A static member's instance id (KIP-345).
    pub(crate) instance: Option<String>,
    /// Whether topics are created again: their names are not enough then.
    pub(crate) is_by_id: bool,
}

impl MemberSetup {
    /// Draws the settings of one process.
    pub(super) fn draw_config(&self, process: u32, io: &mut ClientIo<'_>) -> ConsumerConfig {
        let needs = [
            (true, OLDEST),
            (self.instance.is_some(), OLDEST_WITH_INSTANCE),
            (self.has_epochs, OLDEST_WITH_EPOCHS),
            (self.is_by_id, OLDEST_WITH_IDS),
        ];
        let oldest: Vec<_> =
            needs.into_iter().filter(|(applies, _)| *applies).flat_map(|(_, it)| it).copied().collect();
        ConsumerConfig {
            client: draw_config(process, &self.bootstrap, &oldest, io),
            group_id: self.group.to_string(),
            group_instance_id: self.instance.clone(),
            group_protocol: if self.has_epochs { GroupProtocol::Consumer } else { GroupProtocol::Classic },
            assignor: self.assignor,
            session_timeout_ms: SESSION_MS,
            heartbeat_interval_ms: 350,
            max_poll_interval_ms: REBALANCE_MS,
            max_poll_records: *io.random.pick(&[20, 500]),
            auto_offset_reset: AutoOffsetReset::Earliest,
            auto_commit_interval_ms: 900,
            default_api_timeout_ms: 1_000,
            fetch_max_wait_ms: *io.random.pick(&[300, 1_000]),
            fetch_max_bytes: 1 << io.random.between(13, 22),
            max_partition_fetch_bytes: 1 << io.random.between(12, 20),
            ..ConsumerConfig::default()
        }
    }
}
