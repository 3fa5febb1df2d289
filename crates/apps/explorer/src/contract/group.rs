//! The state of a consumer group.

use serde::Serialize;

use super::command::ActiveFault;
use super::id::Name;
use super::result::GroupResult;
use super::spec::{CommitMode, Config, ErrorPolicy, GroupRole, OrderSchema};
use super::transaction::BlockingTransaction;

/// A consumer group or a share group on one topic.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Group {
    pub id: Name,
    pub topic: Name,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_share: bool,
    /// Kafka's group state, such as `Stable`. `Unknown` if a live group's coordinator does not respond.
    pub state: String,
    /// The generation (classic protocol) or the group epoch (consumer protocol). -1 for a share group, and for a live
    /// classic group, whose generation no API exposes.
    #[serde(rename = "gen")]
    pub generation: i32,
    pub commit: Option<CommitMode>,
    pub process_us: Option<u64>,
    pub is_static: bool,
    pub is_idempotent: bool,
    pub role: Option<GroupRole>,
    pub external: Option<Name>,
    /// The topic that the group writes to.
    pub output: Option<Name>,
    pub is_transactional: bool,
    pub commit_interval_us: u64,
    pub schema: Option<OrderSchema>,
    pub on_error: ErrorPolicy,
    pub dead_letters: Option<Name>,
    /// All settings, including defaults.
    pub config: Config,
    pub coordinator: Option<i32>,
    /// The group's partition of `__consumer_offsets`.
    pub offsets_partition: i32,
    pub session_us: u64,
    pub members: Vec<Member>,
    /// One entry per partition of the topic.
    pub offsets: Vec<GroupOffset>,
    /// The group's last 12 records in `__consumer_offsets`, oldest first. Empty for the live cluster.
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
    /// Records that took effect twice, because they were reprocessed or were duplicates of an earlier record.
    pub applied_twice: usize,
    /// Reprocessed or repeated records that had no effect, because the group's processing is idempotent.
    pub absorbed: usize,
    /// Records that were never processed, because their consumer committed their offsets early and then stopped.
    pub skipped: usize,
    /// Failed attempts to deserialize a record.
    pub deserialization_errors: usize,
    /// Records that were skipped after a deserialization error.
    pub discarded: usize,
    /// Records that were copied to the dead letter topic after a deserialization error.
    pub dead_lettered: usize,
    /// Records that were processed after a newer record with the same key. "Newer" refers to the send order.
    pub out_of_order: usize,
    /// Records that were processed after a newer record from another partition.
    pub overtaken: usize,
    /// Present if the group's spec has a `result`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<GroupResult>,
    pub rebalances: usize,
    /// The latest rebalance.
    pub rebalance: Option<Rebalance>,
}

/// A commit in `__consumer_offsets`. Its key is the group, the topic and the partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Rebalance {
    pub began_us: u64,
    pub ended_us: Option<u64>,
    pub reason: Name,
    pub moved: Vec<PartitionMove>,
    /// The time without a running owner, summed over all partitions.
    pub paused_us: u64,
}

/// A partition's change of owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PartitionMove {
    pub partition: i32,
    pub from: Option<Name>,
    pub to: Name,
}

/// A consumer.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Member {
    pub id: Name,
    /// The consumer's `client.id`. Only a real cluster reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_id: Option<Name>,
    pub state: MemberState,
    pub assigned: Vec<i32>,
    pub faults: Vec<ActiveFault>,
    /// When the coordinator last received a heartbeat from the member.
    pub last_heartbeat_us: Option<u64>,
    pub processed: usize,
    /// Why the consumer is not progressing. Cleared when the consumer next processes a record.
    #[cfg_attr(test, schemars(extend("enum" = ["DESERIALIZATION_ERROR", "REGISTRY_UNAVAILABLE", null])))]
    pub error: Option<&'static str>,
}

/// The state of a consumer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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

/// A group's progress on one partition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GroupOffset {
    /// The partition index.
    pub id: i32,
    /// Always `None` in a share group, where every member whose `assigned` has the partition reads it.
    pub owner: Option<Name>,
    /// The current or most recent owner.
    pub last_owner: Option<Name>,
    /// When the partition's owner stopped or lost the partition. Cleared when the partition is assigned again.
    pub unread_since_us: Option<u64>,
    /// The broker that the owner last fetched from.
    pub from: Option<i32>,
    /// The offset at which the group started consuming.
    pub began_at: i64,
    /// The next offset to read after a restart. In a share group, the start offset: that of the oldest unfinished
    /// record.
    pub committed: Option<i64>,
    /// The next offset that a poll returns.
    pub position: Option<i64>,
    pub last_processed: Option<i64>,
    /// All lower offsets have been delivered at least once.
    pub delivered_to: i64,
    /// The latest offsets that were delivered again.
    pub redelivered: Option<OffsetRange>,
    /// The offset that was sent to an open transaction. It becomes `committed` if the transaction commits.
    pub pending: Option<i64>,
    /// The consumer whose transaction holds `pending`.
    #[serde(skip)]
    pub pending_by: Option<Name>,
    /// The offset of the last record that could not be deserialized.
    pub poisoned: Option<i64>,
    /// The log end offset minus the committed offset. If nothing is committed, the greater of `began_at` and the log
    /// start offset is subtracted instead. For the live cluster, this is the lag reported by `api/v1/groups`, or `None`
    /// if unknown.
    pub lag: Option<i64>,
    /// The open transaction that blocks the group's next record. Only the live cluster reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<Box<BlockingTransaction>>,
    /// The records that the consumers of a share group have acquired.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locks: Vec<RecordLock>,
    /// The offsets from `committed` on that the consumers of a share group have accepted. `lag` excludes them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<i64>,
}

/// A record that a consumer of a share group has acquired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RecordLock {
    pub offset: i64,
    pub member: Name,
}

/// The offsets from `from` to `to` (exclusive).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OffsetRange {
    pub from: i64,
    pub to: i64,
}
