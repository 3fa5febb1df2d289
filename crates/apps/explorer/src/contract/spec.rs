//! The specification of a simulated cluster and its clients.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::id::Name;

/// Configuration properties, keyed by their Kafka names.
pub type Config = BTreeMap<String, String>;

/// The brokers and controllers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClusterSpec {
    /// The number of brokers. Their ids start at 1.
    pub brokers: u32,
    /// The number of controllers, 1 or 3. They run on dedicated nodes with ids starting at 101.
    #[serde(default = "one")]
    pub controllers: u32,
    /// Racks, assigned to the brokers round-robin.
    #[serde(default)]
    pub racks: Vec<Name>,
    #[serde(default)]
    pub config: Config,
}

/// A topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopicSpec {
    pub id: Name,
    pub partitions: u32,
    /// The replication factor.
    pub rf: u32,
    /// The replica assignment of each partition, leader first. By default, replicas are assigned round-robin, so the
    /// first broker leads partition 0, the second broker leads partition 1, and so on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<Vec<i32>>,
    #[serde(default)]
    pub config: Config,
}

/// A producer application.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ProducerSpec {
    pub id: Name,
    pub topic: Name,
    /// A caption shown below the producer's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<Name>,
    /// Records per second. At 0, the producer sends only on command.
    #[serde(default)]
    pub rate: f64,
    /// The producer stops after generating this many records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
    #[serde(default)]
    pub keys: Keys,
    /// The value of each record, unless a `send` command gives another. By default, values are generated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Name>,
    /// Makes the producer a stand-in for a Kafka Connect source connector that reads this external table. Rows keep
    /// arriving at `rate` while the connector is down. It stores its source offset every 2 s, and after a crash resends
    /// the rows that follow that offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<Name>,
    /// The schema that the serializer registers under `<topic>-value` and writes values with. Requires a registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<OrderSchema>,
    /// Supports `acks`, `enable.idempotence` (default: on with acks=all), `linger.ms`, `batch.size`, `retries`,
    /// `retry.backoff.ms`, `request.timeout.ms`, `delivery.timeout.ms`, `metadata.max.age.ms` and `partitioner`
    /// (`murmur2`, `crc32` or `round_robin`; the first two are sticky for records without a key).
    #[serde(default)]
    pub config: Config,
}

/// The distribution of a producer's record keys.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "dist", rename_all = "snake_case")]
pub enum Keys {
    #[default]
    None,
    /// Sequential numbers starting at `from`.
    Counter { prefix: Name, from: u32 },
    /// Random numbers from 1 to `n`.
    Uniform { prefix: Name, n: u32 },
    /// `percent` percent of the records use `key`. If `salts` > 1, a random suffix from 1 to `salts` is appended to
    /// `key`. The other records get random keys, as with `Uniform`.
    Hot {
        key: Name,
        percent: u32,
        #[serde(default = "one")]
        salts: u32,
        prefix: Name,
        n: u32,
    },
}

/// A consumer group or a share group that consumes one topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupSpec {
    pub id: Name,
    pub topic: Name,
    /// The number of consumers, which are named C1, C2, ...
    pub members: u32,
    /// Makes it a share group (KIP-932), whose consumers each take one record at a time and accept it once it is
    /// processed. Of the fields below, only `process_us`, `is_idempotent`, `result` and `external` apply to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_share: bool,
    #[serde(default)]
    pub commit: CommitMode,
    /// The processing time per record.
    #[serde(default = "default_process_us")]
    pub process_us: u64,
    /// Whether the members are static, meaning that they have a `group.instance.id` (KIP-345).
    #[serde(default)]
    pub is_static: bool,
    /// Whether processing is idempotent: the system that the consumers write to ignores a record that it has already
    /// received.
    #[serde(default)]
    pub is_idempotent: bool,
    /// What the group computes from the records that it processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<ResultKind>,
    /// The kind of application that the group represents. Only the page uses this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<GroupRole>,
    /// The name of the system that the consumers write to. Only the page uses it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external: Option<Name>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output: Option<OutputSpec>,
    /// Whether each consumer commits its output and its offsets in one transaction (KIP-98, KIP-447), with the
    /// transactional id `<group>-<member>`. Requires the commit mode `Sync` or `Manual`.
    #[serde(default)]
    pub is_transactional: bool,
    /// In `Sync` mode, the minimum time from processing a record to committing it.
    #[serde(default)]
    pub commit_interval_us: u64,
    /// The reader schema of the deserializer. Requires a registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<OrderSchema>,
    #[serde(default)]
    pub on_error: ErrorPolicy,
    /// The topic for [`ErrorPolicy::DeadLetter`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letters: Option<Name>,
    /// Supports `group.protocol` (classic, consumer), `partition.assignment.strategy` (range, roundrobin, sticky,
    /// cooperative-sticky), `group.remote.assignor` (range, uniform), `auto.offset.reset`, `session.timeout.ms`,
    /// `heartbeat.interval.ms`, `max.poll.interval.ms`, `max.poll.records`, `auto.commit.interval.ms`,
    /// `request.timeout.ms`, `metadata.max.age.ms`, `client.rack` and `isolation.level` (default: `read_uncommitted`).
    #[serde(default)]
    pub config: Config,
}

impl GroupSpec {
    pub(crate) fn written_topics(&self) -> impl Iterator<Item = &Name> {
        self.output.iter().map(|output| &output.topic).chain(&self.dead_letters)
    }

    /// Returns the schemas of the deserializer and the serializer.
    pub(crate) fn schemas(&self) -> impl Iterator<Item = OrderSchema> {
        self.schema.into_iter().chain(self.output.as_ref().and_then(|output| output.schema))
    }
}

/// What a group computes. A record's amount is its value if that is an integer, such as `+10`, or else the field
/// `amount` of its JSON value, or else 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ResultKind {
    /// The sum of all amounts.
    Total,
    /// The sum of the amounts of each key.
    Balances,
    /// The last value of each key. A tombstone deletes the value.
    Table,
}

/// The kind of application that a group stands in for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum GroupRole {
    /// A Kafka Connect sink connector.
    Sink,
    /// A stream processor, such as Kafka Streams or Flink.
    Processor,
}

/// A group's output topic. For each record that the group processes, it writes one record with the same key to this
/// topic. A `Sync` commit waits for these records to be acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OutputSpec {
    pub topic: Name,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<OrderSchema>,
}

/// What a consumer does with a record that it cannot deserialize.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ErrorPolicy {
    /// Commits up to the failed record and exits. A supervisor restarts the consumer after 2 s.
    #[default]
    Crash,
    Skip,
    /// Copies the record to the dead letter topic and continues.
    DeadLetter,
}

/// When a consumer commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum CommitMode {
    /// After processing the records of each poll (at least once).
    #[default]
    Sync,
    /// Before processing the records of each poll (at most once).
    Before,
    /// Every `auto.commit.interval.ms`.
    Auto,
    /// Like `Auto`, but another thread processes the records, so a commit can include unprocessed ones.
    Background,
    /// The consumer polls, processes and commits only on command.
    Manual,
}

pub(super) const fn one() -> u32 {
    1
}

const fn default_process_us() -> u64 {
    2_000
}

/// The registry's initial settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RegistrySpec {
    #[serde(default)]
    pub compatibility: Compatibility,
}

/// The rule that a new version of a subject must satisfy with respect to the latest version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "UPPERCASE")]
pub enum Compatibility {
    /// The new schema can read the old one's data.
    #[default]
    Backward,
    /// The old schema can read the new one's data.
    Forward,
    Full,
    None,
}

/// A version of the Avro record `Order`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum OrderSchema {
    /// `id: string` and `amount: int`.
    Base,
    /// Adds `coupon`, which has a default. Fully compatible with `Base`.
    OptionalField,
    /// Adds `currency`, which has no default. Only forward compatible with `Base`.
    RequiredField,
    /// Makes `amount` a string. Incompatible with `Base` in both directions.
    ChangedType,
    /// Removes `amount`. Only backward compatible with `Base`.
    RemovedField,
}
