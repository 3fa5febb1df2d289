//! An event as nodes store and exchange it.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::id::Id;

/// The kind of a record that says that earlier events of a category are missing. It is not an event itself.
pub const OMITTED: &str = "events.omitted";
/// The kind of the event that counts events that a node has not kept.
pub const DROPPED: &str = "events.dropped";

/// One event of one node. Kinds and fields are text, so that a node can keep the events of a newer release.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Record {
    /// When and where the event occurred.
    pub key: RecordKey,
    /// The event's name, such as `leader.elected`.
    pub kind: String,
    /// The event's subject.
    pub on: Id,
    /// The event's severity.
    pub level: Level,
    /// The event's fields, as in its log line.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub d: BTreeMap<String, Value>,
    /// What the node knows about the cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trigger: Option<Trigger>,
}

/// Identifies a record in the whole cluster. Keys are ordered by time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct RecordKey {
    /// Milliseconds since the Unix epoch, on the node's clock.
    pub time_ms: i64,
    /// The node that reported the event.
    pub node: i32,
    /// Counts the node's records since it started.
    pub seq: u64,
}

/// The operation that an event is part of. A number is a node id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// A client's request.
    Request(Requester),
    /// The node's connections have closed, and new ones are refused.
    ProcessDied(i32),
    /// The broker has sent no heartbeat for a session timeout.
    SessionExpired(i32),
    /// The broker has registered.
    Registration(i32),
    /// The same, after an unclean shutdown.
    UncleanRestart(i32),
    /// A heartbeat of the broker.
    Heartbeat(i32),
    /// The broker's controlled shutdown.
    Shutdown(i32),
    /// A request of this partition leader.
    AlterPartition(i32),
    /// The broker has withdrawn replicas, or put them back into service (ADR 0011).
    AssignReplicasToDirs(i32),
    /// The controller's check for preferred leaders.
    LeaderRebalance,
    /// A round of self-healing.
    SelfHealing,
}

/// The sender of a request that changed the cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Requester {
    /// The principal, such as `User:alice`.
    pub user: String,
    /// Untrusted text, shortened if it is long.
    pub client_id: String,
    /// The client's IP address.
    pub address: String,
    /// The request's API.
    pub api: String,
    /// The number that the node has given the request.
    pub request: u64,
}

/// The severity of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// Heartbeats and samples.
    Trace,
    /// Per-record events.
    Info,
    /// Changes of role, membership or configuration, and other infrequent events.
    Notice,
    /// Faults and data loss.
    Alarm,
}

/// Events compete for space by category, so that a flood of one cannot displace the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Category {
    /// Brokers, controllers and disks.
    Node,
    /// Leaders, ISRs, replicas and their logs.
    Partition,
    /// Groups and transactions.
    Group,
    /// Changes to topics, configs, users, ACLs and quotas.
    Change,
}

impl Category {
    /// All categories, in the order of their discriminants.
    pub const ALL: [Self; 4] = [Self::Node, Self::Partition, Self::Group, Self::Change];

    /// Returns the category of an event's kind.
    #[must_use]
    pub fn of(kind: &str) -> Self {
        match kind.split_once('.').unwrap_or_default() {
            ("config" | "feature" | "quota", "changed")
            | ("topic" | "acl" | "group" | "offsets", "created" | "deleted" | "resized")
            | ("voter", "added" | "removed")
            | ("credential", _) => Self::Change,
            ("member" | "rebalance" | "group" | "consumer" | "offsets" | "pattern" | "share" | "txn", _) => Self::Group,
            ("leader" | "part" | "isr" | "reassignment" | "recovery" | "replica" | "log" | "loss", _)
            // Kafka Streams deletes records all the time, which must not displace the other changes.
            | ("records" | "fetch" | "remote" | "coordinator" | "topic", _)
            | ("balancer", "moving") => Self::Partition,
            _ => Self::Node,
        }
    }

    /// Returns the category's name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Partition => "partition",
            Self::Group => "group",
            Self::Change => "change",
        }
    }
}

impl Record {
    /// Creates a record at the level `Notice`, without fields or a trigger.
    #[must_use]
    pub fn new(key: RecordKey, kind: &str, on: Id) -> Self {
        Self { key, kind: kind.to_owned(), on, level: Level::Notice, d: BTreeMap::new(), trigger: None }
    }

    /// Creates the event that counts the events of `category` that a node has not kept.
    #[must_use]
    pub fn dropped(key: RecordKey, category: Category, count: u64) -> Self {
        Self::new(key, DROPPED, Id::Cluster).with("category", category.name()).with("count", count)
    }

    /// Creates the marker for events of `category` that are missing up to `time_ms`.
    #[must_use]
    pub fn omitted(category: Category, time_ms: i64) -> Self {
        Self::new(RecordKey { time_ms, ..RecordKey::default() }, OMITTED, Id::Cluster).with("category", category.name())
    }

    /// Adds a field.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.d.insert(name.to_owned(), value.into());
        self
    }

    /// Parses the result of [`Self::to_json`].
    #[must_use]
    pub fn from_json(json: &str) -> Option<Self> {
        serde_json::from_str(json).ok()
    }

    /// Returns the record as one line of JSON.
    #[must_use]
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a record's map has string keys")
    }

    /// Returns the record's category. A record about missing events has theirs.
    #[must_use]
    pub fn category(&self) -> Category {
        let named = Category::ALL.into_iter().find(|it| self.text("category") == Some(it.name()));
        named.unwrap_or_else(|| Category::of(&self.kind))
    }

    /// Returns a field if it is text.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        self.d.get(name)?.as_str()
    }

    /// Returns a field if it is a node id.
    #[must_use]
    pub fn node(&self, name: &str) -> Option<i32> {
        self.d.get(name)?.as_i64()?.try_into().ok()
    }

    /// Returns the node ids in a field such as `1,2`.
    pub fn nodes(&self, name: &str) -> impl Iterator<Item = i32> {
        self.text(name).unwrap_or_default().split(',').filter_map(|id| id.parse().ok())
    }

    /// Returns whether a field such as `1,2` has this node id.
    #[must_use]
    pub fn lists(&self, name: &str, node: i32) -> bool {
        self.nodes(name).any(|id| id == node)
    }

    /// Returns whether the node has only inferred the event.
    #[must_use]
    pub fn is_guess(&self) -> bool {
        self.d.get("guess") == Some(&Value::Bool(true))
    }

    /// Returns the sender of the request that caused the event.
    #[must_use]
    pub const fn requester(&self) -> Option<&Requester> {
        if let Some(Trigger::Request(requester)) = &self.trigger { Some(requester) } else { None }
    }
}
