//! What brokers report about their clients. Times are in milliseconds since the Unix epoch, and rates cover the last
//! five to ten seconds.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use ottla_protocol::ErrorCode;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An address or a group counts as in use until this long before a client's last request. Even an idle client
/// refreshes its metadata in that time.
pub const IDENTITY_WINDOW_MS: i64 = 600_000;
/// A library or a producer's setting counts as in use until this long before the client's last request or write, so
/// that a fix soon shows.
pub const SETTINGS_WINDOW_MS: i64 = 60_000;
/// The client id of the web console.
pub const CONSOLE_CLIENT_ID: &str = "ottla-console";
/// The maximum number of clients in one broker's report.
const MAX_REPORTED_CLIENTS: usize = 2_000;

/// Selects clients.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Query {
    /// Only the clients that write to or read from this topic, or have tried to.
    pub topic: Option<String>,
    /// Only the clients with this `client.id`.
    pub client_id: Option<String>,
    /// Only the clients that have had an error, a missing subscription or `acks=0` within this time. A broker leaves out
    /// the others, even if they match on another broker.
    pub troubled_within_ms: Option<i64>,
}

/// The clients of one broker.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// The clients.
    pub clients: Vec<Client>,
    /// The latest failed logins, newest first. They need DESCRIBE on the cluster.
    pub failed_logins: Vec<FailedLogin>,
    /// The number of further clients that match the query.
    pub omitted: usize,
    /// The broker knows nothing about writes and reads before this time.
    pub tracked_since_ms: i64,
    /// Whether the broker has recently lacked the memory to track a connected client.
    pub is_full: bool,
    /// Whether the user may see only its own clients.
    pub is_own_only: bool,
}

/// All connections with the same user and `client.id`. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Client {
    /// The principal, such as `User:alice`.
    pub user: String,
    /// Untrusted text, shortened if it is long. Empty if the client sends none.
    pub client_id: String,
    /// The number of open connections, which is 0 if the client has left.
    pub connections: u32,
    /// The brokers that it has recently used.
    pub brokers: BTreeSet<i32>,
    /// IP addresses.
    pub addresses: BTreeSet<String>,
    /// Names and versions, as the client reports them (KIP-511): `librdkafka 2.3.0`.
    pub libraries: BTreeSet<String>,
    /// The time of the first request.
    pub first_seen_ms: i64,
    /// The time of the last request.
    pub last_seen_ms: i64,
    /// The time of the first request on the newest connection.
    pub last_connected_ms: i64,
    /// The time of this description. Compare the other times with it, because the reader's clock may differ.
    pub reported_at_ms: i64,
    /// Requests of all kinds.
    pub requests_per_second: f64,
    /// The number of requests that a quota has delayed.
    pub throttled_requests: u64,
    /// The sum of those delays.
    pub throttle_time_ms: u64,
    /// The time of the last such request.
    pub last_throttled_ms: Option<i64>,
    /// The groups that it is a member of, or commits offsets for.
    pub groups: BTreeSet<String>,
    /// The topics that have accepted its records, by name.
    pub produces: Vec<ProducedTopic>,
    /// The topics that it has fetched, by name.
    pub consumes: Vec<ConsumedTopic>,
    /// The most recent kinds of errors, newest first.
    pub errors: Vec<ClientError>,
    /// Its subscriptions to topics that do not exist. With the group protocols of KIP-848 and KIP-932, a consumer gets
    /// no error for them.
    pub missing_subscriptions: Vec<Subscription>,
    /// Whether it has more addresses, libraries, groups or topics than are listed.
    pub is_truncated: bool,
}

/// A client's accepted writes to one topic. Sizes are those of the batches as they were sent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ProducedTopic {
    /// The topic's name.
    pub topic: String,
    /// The recent rate of records.
    pub records_per_second: f64,
    /// The recent rate of bytes.
    pub bytes_per_second: f64,
    /// The total number of records.
    pub records: u64,
    /// Their total size.
    pub bytes: u64,
    /// The number of their batches.
    pub batches: u64,
    /// The time of the last write.
    pub last_used_ms: i64,
    /// The recent values of `acks`: `0`, `1` or `all`.
    pub acks: BTreeSet<String>,
    /// Whether `acks=1` was among them, and waits only for the leader, because the topic's flushes are off.
    #[serde(default)]
    pub has_leader_only_acks: bool,
    /// The codecs of the recent batches.
    pub compression: BTreeSet<String>,
    /// Whether all recent batches had a producer id.
    pub is_idempotent: bool,
    /// Whether any recent batch was part of a transaction.
    pub is_transactional: bool,
}

/// A client's reads from one topic.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConsumedTopic {
    /// The topic's name.
    pub topic: String,
    /// The recent rate of bytes.
    pub bytes_per_second: f64,
    /// The total size of the fetched batches.
    pub bytes: u64,
    /// The time of the last response about the topic. A fetch session gets none while the topic is idle (KIP-227).
    pub last_used_ms: i64,
    /// Whether the last fetch had `isolation.level=read_committed`. Absent for a share consumer, whose group decides.
    pub is_read_committed: Option<bool>,
}

/// An error that a client has received at least once.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClientError {
    /// Kafka's name for the error, such as `MESSAGE_TOO_LARGE`.
    pub error: String,
    /// The API, such as `Produce`.
    pub api: String,
    /// The topic, for an error of a write, a read or a lookup.
    pub topic: Option<String>,
    /// The group, for an error of a request about one.
    pub group: Option<String>,
    /// The `transactional.id`, for an error of a request about one.
    pub transactional_id: Option<String>,
    /// The broker that returned it last.
    pub broker: i32,
    /// The size of the largest batch that got this error.
    pub batch_bytes: Option<u32>,
    /// Whether the error says that the topic is unknown, and the topic still does not exist.
    pub is_topic_missing: bool,
    /// The number of occurrences.
    pub count: u64,
    /// The time of the last one.
    pub last_seen_ms: i64,
}

/// A topic that a member of a group has subscribed to by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Subscription {
    /// The group id.
    pub group: String,
    /// The topic's name.
    pub topic: String,
    /// The time of the client's last heartbeat in that group.
    pub last_seen_ms: i64,
}

/// The latest failed handshake or login of one user at one address.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailedLogin {
    /// The name of the listener.
    pub listener: String,
    /// The client's IP address.
    pub address: String,
    /// The name that the client claimed, if it got that far. Untrusted text.
    pub user: Option<String>,
    /// The cause, as in the audit log.
    pub reason: String,
    /// The time since the failure.
    pub age_ms: i64,
    /// Whether any client at the address has logged in on the listener since.
    pub has_succeeded_since: bool,
}

impl ClientError {
    /// Returns `None` for an error that this release does not know.
    #[must_use]
    pub fn code(&self) -> Option<ErrorCode> {
        ErrorCode::ALL.iter().copied().find(|code| code.name() == self.error)
    }
}

impl Query {
    /// Returns whether the query selects `client`.
    #[must_use]
    pub fn matches(&self, client: &Client) -> bool {
        self.client_id.as_ref().is_none_or(|id| *id == client.client_id)
            && self.topic.as_ref().is_none_or(|topic| client.uses(topic))
    }
}

impl Report {
    /// Keeps the most relevant clients. A client that does not use the query's topic on this broker may do so on
    /// another one, so it is kept too if there is room.
    pub fn limit(&mut self, query: &Query) {
        self.clients.retain(|client| query.client_id.as_ref().is_none_or(|id| *id == client.client_id));
        if let Some(window_ms) = query.troubled_within_ms {
            self.clients.retain(|client| client.is_troubled_since(client.reported_at_ms.saturating_sub(window_ms)));
        }

        self.clients.sort_by(Client::busiest_first);
        self.clients.sort_by_cached_key(|it| !query.matches(it));
        self.omitted = self.clients.iter().skip(MAX_REPORTED_CLIENTS).filter(|it| query.matches(it)).count();
        self.clients.truncate(MAX_REPORTED_CLIENTS);
    }
}

impl ProducedTopic {
    /// Returns whether a recent write had `acks=0`.
    #[must_use]
    pub fn is_unacknowledged(&self) -> bool {
        self.acks.contains("0")
    }
}

impl Client {
    /// Returns the rate of its writes to all topics.
    #[must_use]
    pub fn produced_bytes_per_second(&self) -> f64 {
        self.produces.iter().map(|it| it.bytes_per_second).sum()
    }

    /// Returns the rate of its reads from all topics.
    #[must_use]
    pub fn consumed_bytes_per_second(&self) -> f64 {
        self.consumes.iter().map(|it| it.bytes_per_second).sum()
    }

    fn is_troubled_since(&self, since_ms: i64) -> bool {
        self.errors.iter().any(|error| error.last_seen_ms >= since_ms)
            || self.missing_subscriptions.iter().any(|missing| missing.last_seen_ms >= since_ms)
            || self.produces.iter().any(|writes| writes.is_unacknowledged() && writes.last_used_ms >= since_ms)
    }

    fn uses(&self, topic: &str) -> bool {
        self.produces.iter().any(|it| it.topic == topic)
            || self.consumes.iter().any(|it| it.topic == topic)
            || self.errors.iter().any(|it| it.topic.as_deref() == Some(topic))
            || self.missing_subscriptions.iter().any(|missing| missing.topic == topic)
    }

    /// Orders by load. Clients that have left come last, so that a flood of them cannot hide a quiet application.
    #[must_use]
    pub fn busiest_first(&self, other: &Self) -> Ordering {
        let load = |client: &Self| {
            let bytes_per_second = client.produced_bytes_per_second() + client.consumed_bytes_per_second();
            let has_topics = !client.produces.is_empty() || !client.consumes.is_empty();
            (client.connections > 0, bytes_per_second, has_topics, client.requests_per_second, client.last_seen_ms)
        };
        load(other).partial_cmp(&load(self)).unwrap_or(Ordering::Equal)
    }
}
