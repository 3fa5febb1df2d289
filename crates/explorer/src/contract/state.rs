//! The state of a simulated or live cluster at one point in time.

use serde::{Deserialize, Serialize};

use super::command::{Fault, Peers};
use super::id::{Id, Name, Part, Rec};
use super::spec::{CommitMode, Config, Keys};

/// Everything that the page displays about a cluster.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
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
    pub ledger: Ledger,
    pub metrics: Vec<Metric>,
    /// The most recent narration from a scenario step.
    pub narration: Option<Narration>,
    /// Set once the last step has finished.
    pub ending: Option<Ending>,
}

/// Whether a state describes a simulation or the live cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    #[default]
    Sim,
    Live,
}

/// The metadata quorum.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Controller {
    pub active: Option<i32>,
    pub epoch: i32,
    pub voters: Vec<Voter>,
    /// The last records of the metadata log, oldest first.
    pub log: Vec<MetadataRecord>,
}

/// A committed record of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MetadataRecord {
    pub offset: i64,
    /// Kafka's name for the record type, such as `PARTITION_CHANGE_RECORD`.
    pub name: &'static str,
    pub about: Option<Id>,
}

/// A member of the quorum.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Voter {
    pub id: i32,
    pub faults: Vec<ActiveFault>,
}

/// A fault that has not been healed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ActiveFault {
    pub fault: Fault,
    pub since_us: u64,
    /// The other side of a network partition.
    pub from: Option<Peers>,
    /// The delay of a `slow` fault.
    pub delay_us: Option<u64>,
}

/// A broker.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Broker {
    pub id: i32,
    pub rack: Option<Name>,
    /// Whether the broker's process is running.
    pub is_running: bool,
    /// Whether the controller has fenced the broker.
    pub is_fenced: bool,
    pub faults: Vec<ActiveFault>,
    /// When the controller last received a heartbeat from the broker.
    pub last_heartbeat_us: Option<u64>,
    /// `broker.session.timeout.ms`.
    pub session_us: u64,
}

/// A topic.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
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
    /// The log start offset.
    pub start: i64,
    /// The high watermark.
    pub hw: i64,
    /// The log end offset.
    pub leo: i64,
    /// The number of records. For the live cluster this is the number of offsets, including compacted ones.
    pub records: usize,
    /// The preferred leader comes first.
    pub replicas: Vec<Replica>,
    /// The most recent records that were acknowledged and then lost.
    pub lost: Vec<Cell>,
    /// Records per second. Set only for the live cluster.
    pub rate: Option<f64>,
}

/// A partition's log on one broker.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Replica {
    /// The broker id.
    pub id: i32,
    pub start: i64,
    /// The log end offset. Can be `None` only for the live cluster.
    pub leo: Option<i64>,
    /// The number of records. Only the leader's count is serialized, as the partition's `records`.
    #[serde(skip)]
    pub records: usize,
    /// When the leader last saw this follower fully caught up.
    pub caught_up_us: Option<u64>,
    /// The base offsets of the log's segments.
    pub segments: Vec<i64>,
    /// The last records, oldest first.
    pub tail: Vec<Cell>,
}

/// A record in a log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cell {
    pub offset: i64,
    pub rec: Rec,
    pub key: Option<Name>,
    /// The leader epoch in which the record was written.
    pub epoch: i32,
}

/// A producer application.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
pub struct Producer {
    pub id: Name,
    pub topic: Name,
    pub note: Option<Name>,
    /// Records per second.
    pub rate: f64,
    pub keys: Keys,
    /// All settings, including defaults.
    pub config: Config,
    /// The producer id, if the producer is idempotent.
    pub pid: Option<i64>,
    pub epoch: Option<i16>,
    /// The next sequence number of producer id `pid`, indexed by partition. Missing entries are 0.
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

/// A consumer group on one topic.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Group {
    pub id: Name,
    pub topic: Name,
    /// Kafka's group state, such as `Stable`.
    pub state: String,
    /// The generation (classic protocol) or the group epoch (consumer protocol).
    #[serde(rename = "gen")]
    pub generation: i32,
    pub commit: Option<CommitMode>,
    pub process_us: Option<u64>,
    pub is_static: bool,
    pub is_idempotent: bool,
    /// All settings, including defaults.
    pub config: Config,
    pub coordinator: Option<i32>,
    /// The group's partition of `__consumer_offsets`.
    pub offsets_partition: i32,
    pub session_us: u64,
    pub members: Vec<Member>,
    /// One entry per partition of the topic.
    pub offsets: Vec<GroupOffset>,
    /// The group's last records in `__consumer_offsets`, oldest first.
    pub commits: Vec<CommitRecord>,
    /// The total lag over all partitions. `None` if unknown, which happens only for the live cluster.
    pub lag: Option<i64>,
    /// The sum of the lag samples, which are taken once per second. The samples exclude records that were processed but
    /// not yet committed.
    pub lag_area: i64,
    /// The number of members without a partition.
    pub idle: usize,
    pub delivered: usize,
    pub processed: usize,
    /// Records that were redelivered to the group.
    pub duplicates: usize,
    /// Reprocessed records that took effect twice.
    pub applied_twice: usize,
    /// Reprocessed records that had no effect, because the group's processing is idempotent.
    pub absorbed: usize,
    /// Records that were committed but never processed because their consumer stopped.
    pub skipped: usize,
    /// Records that were processed after a newer record with the same key. "Newer" refers to the send order.
    pub out_of_order: usize,
    /// Records that were processed after a newer record from another partition.
    pub overtaken: usize,
    pub rebalances: usize,
    /// The latest rebalance.
    pub rebalance: Option<Rebalance>,
}

/// A commit in `__consumer_offsets`. Its key is the group, the topic and the partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct CommitRecord {
    /// The record's offset in `__consumer_offsets`.
    pub offset: i64,
    pub partition: i32,
    pub committed: i64,
    /// Whether the coordinator's log cleaner has removed the record.
    pub is_compacted: bool,
}

/// A rebalance. It lasts until the group is empty, or is stable with a balanced assignment in which every partition has
/// an owner.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Rebalance {
    pub began_us: u64,
    pub ended_us: Option<u64>,
    pub reason: Name,
    pub moved: Vec<PartitionMove>,
    /// The time without an owner, summed over all partitions.
    pub paused_us: u64,
}

/// A partition's change of owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PartitionMove {
    pub partition: i32,
    pub from: Option<Name>,
    pub to: Name,
}

/// A consumer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Member {
    pub id: Name,
    pub state: MemberState,
    pub assigned: Vec<i32>,
    pub faults: Vec<ActiveFault>,
    /// When the coordinator last received a heartbeat from the member.
    pub last_heartbeat_us: Option<u64>,
    pub processed: usize,
}

/// The state of a consumer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberState {
    #[default]
    Joining,
    Active,
    /// The consumer is a member but has no partition.
    Idle,
    /// The consumer has revoked all its partitions for a rebalance.
    Paused,
    /// The consumer is running but is not a member.
    Out,
    /// The consumer has stopped. Unless it left the group, it keeps its partitions until its session expires.
    Dead,
}

/// An open transaction that `read_committed` consumers cannot read past.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct BlockingTransaction {
    pub producer_id: i64,
    /// `None` if no transaction coordinator reported the id.
    pub transactional_id: Option<Name>,
    /// Whether the transaction is hanging, which means that no coordinator will commit or abort it.
    pub is_hanging: bool,
}

/// A group's progress on one partition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct GroupOffset {
    /// The partition index.
    pub id: i32,
    pub owner: Option<Name>,
    /// The current or most recent owner.
    pub last_owner: Option<Name>,
    /// When the partition lost its owner, if it has none now.
    pub unread_since_us: Option<u64>,
    /// The broker that the owner last fetched from.
    pub from: Option<i32>,
    /// The offset at which the group started consuming.
    pub began_at: i64,
    /// The next offset to read after a restart.
    pub committed: Option<i64>,
    /// The next offset that a poll returns.
    pub position: Option<i64>,
    pub last_processed: Option<i64>,
    /// All lower offsets have been delivered at least once.
    pub delivered_to: i64,
    /// The log end offset minus the committed offset. If nothing is committed, the greater of `began_at` and the log
    /// start offset is subtracted instead. For the live cluster, this is the lag reported by `api/v1/groups`, or `None`
    /// if unknown.
    pub lag: Option<i64>,
    /// The open transaction that blocks the group's next record. Only the live cluster reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<Box<BlockingTransaction>>,
}

/// The outcomes of all sends, counted in records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Ledger {
    pub sent: usize,
    pub acked: usize,
    /// Records whose send failed permanently.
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
pub struct Metric {
    pub id: &'static str,
    pub value: usize,
    /// The value before the current trend. A trend is a series of changes in one direction in quick succession.
    pub from: usize,
    /// When the value last changed, or `None` if `value` equals `from`.
    pub moved_us: Option<u64>,
}

/// The narration of a scenario step, with its placeholders filled in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Narration {
    pub id: Name,
    pub text: [String; 2],
    pub highlight: Option<String>,
    pub t_us: u64,
}

/// The outcome of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Ending {
    pub expect: Vec<ExpectationResult>,
    pub results: Vec<ResultValue>,
}

/// The result of checking one expectation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ExpectationResult {
    pub that: String,
    pub description: String,
    pub holds: bool,
    /// The value on the left side of the condition.
    pub found: String,
}

/// A labeled value reported at the end of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResultValue {
    pub label: String,
    pub value: String,
}
