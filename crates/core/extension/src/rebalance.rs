//! What a coordinator reports about a group's rebalances.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One rebalance of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rebalance {
    /// Milliseconds since the Unix epoch.
    pub began_at_ms: i64,
    /// Such as `member_joined` or `session_expired`.
    pub trigger: String,
    /// The member that joined, left or changed, if known.
    pub member_id: Option<String>,
    /// `None` while the rebalance is in progress. The counts are then 0.
    pub duration_ms: Option<i64>,
    /// The generation id, or the group epoch, afterwards.
    pub generation: i32,
    /// The number of partitions that changed their owner.
    pub moved_partitions: usize,
    /// The number of members afterwards.
    pub members: usize,
    /// The reason that the member gave for leaving (KIP-800).
    pub leave_reason: Option<String>,
    /// A member that caused the rebalance, or left during it, by not polling in time.
    pub poll_timeout: Option<PollTimeout>,
}

/// A member that left its group because it exceeded `max.poll.interval.ms`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PollTimeout {
    /// The id of the member that left.
    pub member_id: String,
    /// Its `client.id`, truncated if it is long.
    pub client_id: String,
    /// Its IP address.
    pub host: String,
    /// The limit that it exceeded.
    pub max_poll_interval_ms: i32,
    /// Whether the coordinator inferred the cause, because the member stated none.
    pub is_guess: bool,
}

/// Two consumers of a topic have recently started and ended, one after the other. That is a crash loop if a record was
/// waiting for both of them, and an ordinary job if none was.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restarts {
    /// How long ago the first of them started to consume.
    pub span_ms: i64,
    /// The `client.id` of the second, truncated if it is long.
    pub client_id: String,
    /// Its IP address.
    pub host: String,
}
