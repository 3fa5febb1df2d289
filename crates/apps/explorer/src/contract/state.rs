//! The state of a simulated or live cluster at one point in time.

use std::sync::Arc;

use ottla_collections::OrdSet;
use serde::{Deserialize, Serialize};

use super::command::ActiveFault;
use super::group::Group;
use super::id::{Id, Name, Part, Rec};
use super::registry::Registry;
use super::script::Script;
use super::spec::{Config, Keys, OrderSchema};
use super::transaction::{Transaction, TransactionStatus};

/// Everything that the page displays about a cluster.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct State {
    pub src: Source,
    pub controller: Controller,
    /// The network latency added to every message.
    pub latency_us: u64,
    pub skipped_days: u32,
    pub brokers: Vec<Broker>,
    /// Excludes internal topics.
    pub topics: Vec<Topic>,
    pub producers: Vec<Producer>,
    pub groups: Vec<Group>,
    /// Empty for the live cluster.
    pub transactions: Vec<Transaction>,
    /// `None` if the run has no registry, and for the live cluster.
    pub registry: Option<Registry>,
    pub ledger: Ledger,
    pub metrics: Vec<Metric>,
    /// The most recent narration from a scenario step.
    pub narration: Option<Narration>,
    /// Set once the last step has finished.
    pub ending: Option<Ending>,
}

/// Whether a state describes a simulation or the live cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Source {
    #[default]
    Sim,
    Live,
}

/// The metadata quorum.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Controller {
    pub active: Option<i32>,
    pub epoch: i32,
    pub voters: Vec<Voter>,
    /// The last 12 records of the metadata log, oldest first. Empty for the live cluster.
    pub log: Vec<MetadataRecord>,
}

/// A committed record of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MetadataRecord {
    pub offset: i64,
    /// Kafka's name for the record type, such as `PARTITION_CHANGE_RECORD`.
    pub name: &'static str,
    /// The affected entity, if the explorer shows it.
    pub about: Option<Id>,
}

/// A member of the quorum.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Voter {
    pub id: i32,
    pub faults: Vec<ActiveFault>,
}

/// A broker.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Broker {
    pub id: i32,
    pub rack: Option<Name>,
    /// Whether the broker's process is running.
    pub is_running: bool,
    /// Whether the controller has fenced the broker.
    pub is_fenced: bool,
    /// Whether the broker will be removed once its replicas have been reassigned.
    pub is_draining: bool,
    pub faults: Vec<ActiveFault>,
    /// When the controller last received a heartbeat from the broker.
    pub last_heartbeat_us: Option<u64>,
    /// `broker.session.timeout.ms`.
    pub session_us: u64,
}

/// A topic.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Topic {
    pub id: Name,
    /// The replication factor.
    pub rf: usize,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// `replica.lag.time.max.ms`.
    pub lag_max_us: u64,
    /// The topic's config overrides.
    pub config: Config,
    pub partitions: Vec<Partition>,
}

/// A partition. Its offsets come from the current leader, or from the last leader if the partition is offline.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Partition {
    pub id: i32,
    /// `None` if the partition is offline.
    pub leader: Option<i32>,
    /// The leader epoch.
    pub epoch: i32,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<i32>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<i32>,
    /// The replicas that a reassignment will remove once the added ones are in sync.
    pub removing: Vec<i32>,
    /// The log start offset.
    pub start: i64,
    /// The high watermark.
    pub hw: i64,
    /// The log end offset.
    pub leo: i64,
    /// The last stable offset, below which no transaction is open. For the live cluster it equals `hw`.
    pub lso: i64,
    /// `None` if no record had a key, and for the live cluster.
    pub top_key: Option<TopKey>,
    /// The number of records, excluding markers. For the live cluster this is the number of offsets, including
    /// compacted ones.
    pub records: usize,
    /// The preferred leader comes first.
    pub replicas: Vec<Replica>,
    /// The logs on brokers that are no longer replicas. Another reassignment can bring one back before it is deleted.
    #[serde(skip)]
    pub former_replicas: Vec<Replica>,
    /// The records of aborted transactions.
    #[serde(skip)]
    pub aborted: OrdSet<Rec>,
    /// The last 12 records that were acknowledged and then lost.
    pub lost: Vec<Cell>,
    /// Records per second. Set only for the live cluster.
    pub rate: Option<f64>,
}

/// The key that was appended to a partition most often.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TopKey {
    pub key: Name,
    pub records: usize,
}

/// A partition's log on one broker.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Replica {
    /// The broker id.
    pub id: i32,
    pub start: i64,
    /// The log end offset. Can be `None` only for the live cluster.
    pub leo: Option<i64>,
    /// The number of records. Only the leader's count is serialized, as the partition's `records`.
    #[serde(skip)]
    pub records: usize,
    /// The offset below which the records are flushed to disk. Absent for the live cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flushed: Option<i64>,
    pub damage: Option<Damage>,
    /// When the leader last saw this follower fully caught up.
    pub caught_up_us: Option<u64>,
    /// The first offset from which the records differ from the leader's, so that the replica must truncate them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diverges_at: Option<i64>,
    /// The base offsets of the log's segments.
    pub segments: Vec<i64>,
    /// The last 12 records, oldest first, or up to 48 on a leader in a topic with few partitions. Compaction leaves
    /// gaps in the offsets. Empty for the live cluster.
    pub tail: Vec<Cell>,
    /// The last 12 records that compaction has removed from `tail`, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<Cell>,
}

/// The offsets of a record batch that is corrupt on a replica's disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Damage {
    pub from: i64,
    pub to: i64,
    pub status: DamageStatus,
}

/// What a broker knows about damage to its log (ADR 0019).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DamageStatus {
    Undetected,
    Repairing,
    /// No other replica has an intact copy.
    Unrepairable,
}

/// A record or a transaction marker in a log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cell {
    pub offset: i64,
    /// `None` for a marker.
    pub rec: Option<Rec>,
    pub key: Option<Name>,
    /// Absent if the value is generated, or if the record is a tombstone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Name>,
    /// Whether the record's value is null.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_tombstone: bool,
    /// The leader epoch in which the record was written.
    pub epoch: i32,
    /// Absent outside transactions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub txn: Option<TransactionStatus>,
    /// The producer id of the transaction.
    #[serde(skip)]
    pub txn_pid: Option<i64>,
    /// Absent if the value was not written by a schema registry serializer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_id: Option<i32>,
    /// Whether the record is a duplicate: a group wrote a second output record for the same input record, or a source
    /// connector sent the same row again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_duplicate: bool,
}

/// The progress of a source connector, counted in rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SourceProgress {
    pub table: Name,
    pub read: u32,
    /// The source offset, from which the connector resumes after a crash.
    pub stored: u32,
}

/// A producer application.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Producer {
    pub id: Name,
    pub topic: Name,
    pub note: Option<Name>,
    /// Records per second.
    pub rate: f64,
    pub keys: Keys,
    pub source: Option<SourceProgress>,
    pub schema: Option<OrderSchema>,
    /// The id of `schema`, once the serializer has received it.
    pub schema_id: Option<i32>,
    /// All settings, including defaults.
    pub config: Config,
    /// The producer id, if the producer is idempotent.
    pub pid: Option<i64>,
    pub epoch: Option<i16>,
    /// The producer's next sequence numbers, indexed by partition. Missing entries are 0.
    pub sequences: Vec<usize>,
    pub faults: Vec<ActiveFault>,
    /// Open and in-flight batches, oldest first.
    pub batches: Vec<Batch>,
    pub sent: usize,
    pub acked: usize,
    /// The name of the last error. Cleared by the next acknowledgement.
    pub error: Option<&'static str>,
}

/// A producer's record batch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Batch {
    /// The record number of the batch's first record.
    pub id: Rec,
    pub part: Part,
    pub recs: Vec<Rec>,
    pub bytes: usize,
    pub opened_us: u64,
    /// The broker to which the batch is in flight.
    pub to: Option<i32>,
    /// When the in-flight request was sent.
    pub sent_us: Option<u64>,
    /// The number of send attempts.
    pub attempt: u32,
    pub base_seq: Option<i32>,
}

/// The outcomes of all sends, counted in records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ledger {
    pub sent: usize,
    pub acked: usize,
    /// Records whose send failed permanently, or whose producer crashed before the acknowledgement.
    pub rejected: usize,
    pub retried: usize,
    pub lost_acked: usize,
    /// Records sent with acks=0 that are not in any leader's log.
    pub lost_unacked: usize,
    /// Records that appear twice in one log.
    pub stored_twice: usize,
    /// Records truncated from replicas.
    pub truncated: usize,
    /// The longest time from `send` to an acknowledgement.
    pub longest_wait_us: u64,
}

/// A metric, identified by its Kafka name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Metric {
    pub id: &'static str,
    pub value: usize,
    /// The value before the current trend. A trend is a series of changes in one direction in quick succession.
    pub from: usize,
    /// When the value last changed, or `None` if `value` equals `from`.
    pub moved_us: Option<u64>,
}

/// The narration of a scenario step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Narration {
    pub id: Name,
    /// The narration, with its placeholders filled in from this state. `None` if the step's `requires` conditions do
    /// not hold, or while a fault that the user injected is active. The page then derives its own narration.
    pub text: Option<[String; 2]>,
    pub highlight: Option<String>,
    pub t_us: u64,
    #[serde(skip)]
    pub script: Arc<Script>,
}

/// The outcome of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Ending {
    pub expect: Vec<ExpectationResult>,
    pub results: Vec<ResultValue>,
}

/// The result of checking one expectation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ExpectationResult {
    pub that: String,
    pub description: String,
    pub holds: bool,
    /// The expectation's `otherwise` if it has one, and else the value on the left side of the condition.
    pub found: String,
}

/// A labeled value reported at the end of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ResultValue {
    pub label: String,
    pub value: String,
}
