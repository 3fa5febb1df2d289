//! What a broker reports about authorization.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cluster-wide config with which only super users are served, because the metadata has gone back in time.
pub const ACCESS_HOLD: &str = "ottla.access.hold";

/// An action that one broker has denied at least once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeniedAction {
    /// The time of the latest attempt, in milliseconds since the Unix epoch.
    pub last_seen_ms: i64,
    /// The number of attempts.
    pub count: u64,
    /// Such as `User:alice`.
    pub principal: String,
    /// The client's IP address.
    pub host: String,
    /// The Kafka API or the HTTP port of the latest attempt.
    pub api: String,
    /// Such as `READ`.
    pub operation: String,
    /// Such as `TOPIC`.
    pub resource_type: String,
    /// The name of the resource, truncated if it is long.
    pub resource_name: String,
    /// The rule that decided the latest attempt.
    pub reason: String,
}

/// A connection, as the broker sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CallerIdentity {
    /// Such as `User:alice`.
    pub principal: String,
    /// The client's IP address.
    pub host: IpAddr,
    /// Whether the broker has an authorizer.
    pub has_authorizer: bool,
    /// `allow.everyone.if.no.acl.found`. False if it is hidden.
    pub allows_if_no_acl_found: bool,
    /// `super.users`. Absent if they are hidden, or if there is no authorizer.
    pub super_users: Option<Vec<String>>,
    /// Whether the broker serves only super users, because `ottla.access.hold` is set.
    #[serde(default)]
    pub is_access_on_hold: bool,
}
