//! The events of a simulation.

use std::sync::Arc;

pub use ottla_timeline::Level;
use serde::Serialize;

use super::command::{Author, Command, Fault, Peers};
use super::group::{PartitionMove, RecordLock};
use super::id::{Id, Name, Part, Rec, Seq};
use super::script::Script;
use super::spec::{Compatibility, Config, ErrorPolicy, GroupSpec, OrderSchema, ProducerSpec};
use super::state::{Cell, ExpectationResult, ResultValue, TopKey};

/// One state change.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Event {
    pub seq: Seq,
    pub t_us: u64,
    /// The node or client on which the event occurred.
    pub node: Id,
    /// The events that caused this one, main cause first. Empty for a root cause: the spec, a command or a timer.
    pub cause: Box<[Seq]>,
    /// The records involved.
    pub recs: Box<[Rec]>,
    #[serde(flatten)]
    pub detail: Detail,
}

/// An event with the derived fields that are sent to the page.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Event"))]
pub struct EventView<'a> {
    #[serde(flatten)]
    pub event: &'a Event,
    /// The event's subject.
    pub on: Id,
    pub level: Level,
    /// A short sentence without a final period. To use it after "because", lowercase a leading "The" or "You".
    pub text: String,
    /// The keys of the first four `recs`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<Option<Name>>,
}

/// A header of a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RecordHeader {
    pub key: Name,
    pub value: Name,
}

macro_rules! details {
    ($($(#[$doc:meta])* $kind:literal $level:ident $name:ident $fields:tt)*) => {
        /// The kind of an event and its fields.
        #[derive(Debug, Clone, PartialEq, Serialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[serde(tag = "kind", content = "d")]
        pub enum Detail {
            $($(#[$doc])* #[serde(rename = $kind)] $name $fields,)*
        }

        impl Detail {
            /// The names of all event kinds.
            pub const KINDS: &[&str] = &[$($kind),*];

            /// Returns the name of the event's kind.
            #[must_use]
            pub const fn kind(&self) -> &'static str {
                match self { $(Self::$name { .. } => $kind,)* }
            }

            /// Returns the event's severity.
            #[must_use]
            pub const fn level(&self) -> Level {
                match self { $(Self::$name { .. } => Level::$level,)* }
            }
        }
    };
}

details! {
    /// Setup is complete. All earlier events belong to the setup.
    "run.began" Notice RunBegan {}
    /// A command was given. A `Fault` command emits `fault.injected` instead. A `Heal` command that clears a fault
    /// emits `fault.cleared` instead.
    "command.given" Notice CommandGiven { cmd: Box<Command>, by: Author }
    /// A command from a scenario or a replay could not be executed, or the cluster rejected it.
    "command.rejected" Alarm CommandRejected { reason: String }
    "fault.injected" Alarm FaultInjected { fault: Fault, target: Id, from: Option<Peers>, delay_us: Option<u64>, by: Author }
    /// A fault was cleared. `is_restart` means that the target was not running and has been restarted.
    "fault.cleared" Notice FaultCleared { target: Id, by: Author, is_restart: bool }
    /// A `drop` command has reset the connection of a message in flight. The event's records were in that message.
    "message.dropped" Alarm MessageDropped { from: Id, to: Id, api: &'static str, is_response: bool, by: Author }
    "entity.removed" Notice Removed { target: Id }
    /// A node or consumer hit a fatal error, or an invariant was violated.
    "node.failed" Alarm NodeFailed { reason: String }
    "network.configured" Trace NetworkConfigured { latency_us: u64 }
    "days.skipped" Notice DaysSkipped { days: u32 }

    "ctrl.added" Trace ControllerAdded { ctrl: i32 }
    "ctrl.elected" Notice ControllerElected { ctrl: i32, epoch: i32 }
    /// The active controller has lost its majority.
    "ctrl.resigned" Alarm ControllerResigned { ctrl: i32 }
    /// A metadata record was committed. Records for internal topics and no-op records are omitted.
    "metadata.appended" Trace MetadataAppended { offset: i64, name: &'static str, about: Option<Id> }
    "broker.added" Trace BrokerAdded { broker: i32, rack: Option<Name>, session_us: u64 }
    "broker.started" Notice BrokerStarted { broker: i32 }
    "broker.stopped" Notice BrokerStopped { broker: i32 }
    "broker.fenced" Notice BrokerFenced { broker: i32 }
    "broker.unfenced" Notice BrokerUnfenced { broker: i32 }
    /// The broker is being removed, and its replicas are being reassigned.
    "broker.draining" Notice BrokerDraining { broker: i32 }
    /// `from` is a broker or a consumer.
    "heartbeat.received" Trace HeartbeatReceived { from: Id }
    "heartbeat.missed" Notice HeartbeatMissed { from: Id, session_us: u64 }
    /// The controller detected that a broker's connection closed because its process exited.
    "connection.closed" Notice ConnectionClosed { broker: i32 }

    "topic.configured" Notice TopicConfigured { topic: Name, min_isr: usize, lag_max_us: u64, config: Config }
    "part.created" Notice PartitionCreated { part: Part, replicas: Vec<i32>, leader: Option<i32>, isr: Vec<i32> }
    /// `clean` is true if the new leader was in the ISR or the ELR.
    "leader.elected" Notice LeaderElected { part: Part, from: Option<i32>, to: i32, epoch: i32, clean: bool }
    "part.offline" Alarm PartitionOffline { part: Part, epoch: i32 }
    "isr.shrunk" Notice IsrShrunk { part: Part, broker: i32, isr: Vec<i32> }
    "isr.expanded" Notice IsrExpanded { part: Part, broker: i32, isr: Vec<i32> }
    "elr.changed" Trace ElrChanged { part: Part, elr: Vec<i32> }
    /// `replicas` includes those in `adding` and in `removing`.
    "reassignment.started" Notice ReassignmentStarted { part: Part, replicas: Vec<i32>, adding: Vec<i32>, removing: Vec<i32> }
    /// A reassignment that adds no replica can finish without a `reassignment.started`.
    "reassignment.finished" Notice ReassignmentFinished { part: Part, replicas: Vec<i32>, isr: Vec<i32> }

    "producer.configured" Trace ProducerConfigured { spec: Box<ProducerSpec> }
    /// The producer crashed. The event's records were still unacknowledged.
    "producer.stopped" Notice ProducerStopped { prod: Name }
    /// The application sent a record. If a consumer group produced the record, `prod` is the group's name and `input`
    /// is the consumed record that the group was processing. `is_manual` means that the user sent the record.
    /// All `producer.*` events of a group have the group as `prod` and the consumer as `node`.
    /// `value` is `None` for a tombstone. `timestamp_ms` is the record's timestamp, on the simulated wall clock.
    "producer.send" Info Send {
        prod: Name, key: Option<Name>, value: Option<Name>, headers: Box<[RecordHeader]>, timestamp_ms: i64,
        input: Option<Rec>, is_manual: bool,
    }
    "producer.serialized" Info Serialized {
        prod: Name, key_bytes: Option<usize>, value_bytes: usize, schema_id: Option<i32>,
    }
    "producer.partitioned" Info Partitioned {
        prod: Name, part: Part,
        #[cfg_attr(test, schemars(extend("enum" = ["murmur2", "crc32", "sticky", "round_robin", "explicit"])))]
        how: &'static str,
        hash: Option<i64>, masked: Option<u32>, n: u32,
    }
    /// The record was added to a batch, which now has `count` records and `bytes` bytes.
    "producer.batched" Info Batched { prod: Name, batch: Rec, part: Part, count: usize, bytes: usize }
    /// A batch was sent. `reason` is what triggered the send, and `age_us` is the batch's age.
    "producer.request" Info Request {
        prod: Name, batch: Rec, part: Part, to: i32, acks: &'static str, pid: Option<i64>, epoch: Option<i16>, base_seq: Option<i32>,
        attempt: u32,
        #[cfg_attr(test, schemars(extend("enum" = ["size", "linger", "flush"])))]
        reason: &'static str,
        age_us: u64,
    }
    /// With acks=0, there is no `base_offset` and the write is not confirmed.
    "producer.acked" Info Acked { prod: Name, batch: Rec, part: Part, from: i32, base_offset: Option<i64>, latency_us: u64 }
    "producer.retry" Info Retry { prod: Name, batch: Rec, part: Part, code: &'static str }
    /// The producer sent a batch to a different broker than in its previous request for this partition.
    "producer.redirected" Info Redirected { prod: Name, part: Part, from: i32, to: i32 }
    /// A send failed. `code` is a Kafka error, or one of the serializer's: `SERIALIZATION_ERROR` (the value does not
    /// match the schema), `INCOMPATIBLE_SCHEMA` or `REGISTRY_UNAVAILABLE`. `message` is the serializer's explanation.
    "producer.failed" Alarm Failed { prod: Name, batch: Option<Rec>, code: &'static str, message: Option<String> }
    /// A source connector read a row, or rewound to its stored source offset. `rows` is its new position.
    "source.read" Trace SourceRead { prod: Name, rows: u32 }
    "source.stored" Info SourceStored { prod: Name, rows: u32 }
    /// The leader recognized a duplicate batch by its sequence number and did not append it.
    "log.deduplicated" Notice Deduplicated { part: Part, broker: i32, base: i64 }

    /// The leader appended records. `twice` counts the records that were already in its log and are now stored twice.
    /// `txn_pid` is the producer id of a transactional batch.
    "log.appended" Info Appended {
        part: Part, broker: i32, base: i64, leo: i64, epoch: i32, twice: usize, txn_pid: Option<i64>,
        top_key: Option<TopKey>,
    }
    /// A follower replicated records. `gaps` lists the offsets that compaction has removed.
    "log.copied" Info Copied {
        part: Part, broker: i32, from: i32, base: i64, leo: i64, epoch: i32, gaps: Box<[i64]>, txn_pid: Option<i64>,
    }
    /// A replica appended a transaction marker. The event lists the records that the marker commits or aborts.
    "log.marked" Info Marked {
        part: Part, broker: i32, offset: i64, epoch: i32, pid: i64, is_commit: bool, is_leader: bool,
    }
    "log.rolled" Info Rolled { part: Part, broker: i32, segment: i64 }
    /// The log was truncated to end offset `to`. `tail` holds the last records that remain in the log.
    /// `fault` is set if a lost disk or a power loss destroyed the records.
    "log.truncated" Alarm Truncated { part: Part, broker: i32, from: i64, to: i64, tail: Vec<Cell>, fault: Option<Fault> }
    "log.flushed" Info Flushed { part: Part, broker: i32, to: i64 }
    /// A broker deleted the log of a replica that was reassigned.
    "log.deleted" Notice LogDeleted { part: Part, broker: i32 }
    /// A bit flipped in the stored batch with the offsets from `from` to `to`.
    "log.corrupted" Alarm Corrupted { part: Part, broker: i32, from: i64, to: i64 }
    /// The broker read a batch whose CRC is wrong.
    "log.damage_found" Alarm DamageFound { part: Part, broker: i32, from: i64, to: i64 }
    /// The broker replaced the damaged batch with the copy on broker `source`. Apache Kafka does not do this.
    "log.repaired" Notice Repaired { part: Part, broker: i32, from: i64, to: i64, source: Option<i32> }
    /// No other replica has an intact copy of the damaged batch.
    "log.unrepairable" Alarm Unrepairable { part: Part, broker: i32, from: i64, to: i64 }
    "log.expired" Notice Expired { part: Part, broker: i32, new_start: i64, reason: &'static str }
    /// The log cleaner removed superseded records. The offsets below `to` now form one segment.
    "log.compacted" Notice Compacted {
        part: Part, broker: i32, to: i64, tail: Vec<Cell>,
        /// The offsets of the removed records and markers, in ascending order.
        #[serde(skip)]
        offsets: Vec<i64>,
    }
    "follower.caught_up" Trace CaughtUp { part: Part, broker: i32, at_us: u64 }
    /// `lso` is the last stable offset after the advance.
    "hw.advanced" Info HighWatermarkAdvanced { part: Part, from: i64, to: i64, lso: i64 }
    /// Records were lost: they are no longer in the leader's log, or never reached it.
    "loss.detected" Alarm Lost { part: Part, acked: bool, cells: Vec<Cell> }

    "group.configured" Trace GroupConfigured { spec: Box<GroupSpec>, offsets_partition: i32, session_us: u64 }
    "coordinator.moved" Notice CoordinatorMoved { group: Name, to: Option<i32> }
    "group.state" Trace GroupState { group: Name, state: &'static str, #[serde(rename = "gen")] generation: i32 }
    "member.joined" Notice MemberJoined { group: Name, member: Name }
    /// A member left the group. `is_former` means that only an old membership ended, because the consumer has already
    /// restarted or rejoined.
    "member.left" Notice MemberLeft { group: Name, member: Name, reason: Name, is_former: bool }
    "member.expired" Notice MemberExpired { group: Name, member: Name, reason: Name, is_former: bool }
    "rebalance.started" Notice RebalanceStarted { group: Name, reason: Name }
    /// The group is empty, or it is stable with a balanced assignment in which every partition has an owner.
    "rebalance.finished" Notice RebalanceFinished { group: Name, #[serde(rename = "gen")] generation: i32, moved: Vec<PartitionMove>, paused_us: u64 }
    "consumer.started" Notice ConsumerStarted { group: Name, member: Name }
    /// `skipped` counts the records that the consumer had committed but not processed.
    "consumer.stopped" Notice ConsumerStopped { group: Name, member: Name, skipped: usize }
    /// The consumer exceeded `max.poll.interval.ms` and leaves the group.
    "consumer.stalled" Notice ConsumerStalled { group: Name, member: Name }
    /// `partitions` is the consumer's complete assignment.
    "consumer.assigned" Notice Assigned { group: Name, member: Name, partitions: Vec<i32> }
    "consumer.revoked" Notice Revoked { group: Name, member: Name, partitions: Vec<i32>, is_lost: bool }
    "consumer.positioned" Notice Positioned {
        group: Name, member: Name, part: Part, offset: i64,
        #[cfg_attr(test, schemars(extend("enum" = ["committed", "earliest", "latest", "out_of_range", "seek"])))]
        why: &'static str,
    }
    /// A poll returned the offsets from `offset` to `next` (exclusive). `again` counts the redelivered records.
    "consumer.polled" Info Polled { group: Name, member: Name, part: Part, from: i32, offset: i64, next: i64, again: usize }
    /// A poll moved the position to `next`, past offsets that hold no record for this consumer.
    "consumer.advanced" Info Advanced { group: Name, member: Name, part: Part, next: i64 }
    /// The consumer could not deserialize a record, and applies `policy`.
    "consumer.poisoned" Alarm Poisoned {
        group: Name, member: Name, part: Part, offset: i64, reason: String, policy: ErrorPolicy,
    }
    "consumer.processed" Info Processed {
        group: Name, member: Name, part: Part, offset: i64, is_again: bool, is_out_of_order: bool, is_overtaken: bool,
    }
    /// A consumer of a share group has accepted a record. `code` is the error, if the leader did not confirm that.
    "share.acknowledged" Info Acknowledged { group: Name, member: Name, part: Part, offset: i64, code: Option<&'static str> }
    /// The leader's start offset or locks for a share group have changed.
    "share.sampled" Trace ShareSampled { group: Name, part: Part, start: i64, locks: Vec<RecordLock> }
    /// With `is_transactional`, the offset was sent to the open transaction.
    "commit.requested" Info CommitRequested {
        group: Name, member: Name, part: Part, offset: i64, is_transactional: bool,
    }
    "commit.failed" Notice CommitFailed { group: Name, member: Name, code: &'static str }
    /// `log_offset` is the commit's offset in `__consumer_offsets`, or `None` if the coordinator has changed since the
    /// commit.
    "commit.stored" Info CommitStored { group: Name, part: Part, offset: i64, log_offset: Option<i64> }
    /// The coordinator's log cleaner removed some of the group's recent commit records, at the listed offsets.
    "offsets.compacted" Info CommitsCompacted { group: Name, offsets: Vec<i64> }
    /// Emitted once per second. `processed` is cumulative.
    "lag.sampled" Trace LagSampled { group: Name, lag: i64, processed: usize }

    "txn.configured" Trace TxnConfigured { id: Name, owner: Id, state_partition: i32, timeout_us: u64 }
    "txn.coordinator_moved" Notice TxnCoordinatorMoved { id: Name, to: Option<i32> }
    /// The coordinator has stored a new state.
    "txn.state" Info TxnState {
        id: Name,
        #[cfg_attr(test, schemars(extend("enum" = super::transaction::STATES)))]
        state: &'static str,
        pid: i64, epoch: i16,
    }
    /// The transaction exceeded `transaction.timeout.ms`, so the coordinator aborts it.
    "txn.timed_out" Alarm TxnTimedOut { id: Name, timeout_us: u64 }
    /// The coordinator fenced a producer, because a newer one has the same transactional id.
    "txn.fenced" Notice TxnFenced { id: Name }
    /// The application's transaction failed. The application aborts it and rewinds, or restarts if `is_fatal` is set.
    "txn.failed" Alarm TxnFailed { group: Name, member: Name, code: &'static str, is_fatal: bool }

    "registry.started" Notice RegistryStarted {}
    "registry.stopped" Notice RegistryStopped {}
    /// `_schemas` has lost records that the registry had already read, so the registry reloads the topic from the
    /// start.
    "registry.reloaded" Alarm RegistryReloaded {}
    /// The leader of `_schemas` changed.
    "registry.leader_moved" Notice RegistryLeaderMoved { to: Option<i32> }
    "registry.configured" Notice RegistryConfigured { compatibility: Compatibility }
    /// A serializer requests the id of `schema`, or a deserializer requests the schema with `id`.
    "schema.requested" Info SchemaRequested { subject: Option<Name>, schema: Option<OrderSchema>, id: Option<i32> }
    /// The registry stored a new version in `_schemas`.
    "schema.registered" Notice SchemaRegistered { subject: Name, version: i32, id: i32, schema: OrderSchema }
    "schema.rejected" Alarm SchemaRejected { subject: Name, schema: OrderSchema, message: String }
    /// A client received an id or a schema, which it caches from now on.
    "schema.resolved" Info SchemaResolved { id: i32, schema: OrderSchema }
    /// A client could not reach the registry, or the registry could not reach its topic.
    "schema.unavailable" Alarm SchemaUnavailable {}

    /// A scenario step started. `text` is its narration at that moment, or `None` if the step's `requires` conditions
    /// did not hold.
    "scenario.step" Notice ScenarioStep {
        id: Name, text: Option<[String; 2]>, highlight: Option<String>, #[serde(skip)] script: Arc<Script>,
    }
    "scenario.ended" Notice ScenarioEnded { expect: Vec<ExpectationResult>, results: Vec<ResultValue> }
}

impl Event {
    /// Returns the entity that the event is about.
    #[must_use]
    pub fn subject(&self) -> Id {
        use Detail::*;

        match &self.detail {
            FaultInjected { target, .. } | FaultCleared { target, .. } | Removed { target } => target.clone(),
            HeartbeatReceived { from } | HeartbeatMissed { from, .. } => from.clone(),
            BrokerFenced { broker } | BrokerUnfenced { broker } | ConnectionClosed { broker } => Id::Broker(*broker),
            TopicConfigured { topic, .. } => Id::Topic(topic.clone()),
            IsrShrunk { part, broker, .. }
            | IsrExpanded { part, broker, .. }
            | Deduplicated { part, broker, .. }
            | Appended { part, broker, .. }
            | Copied { part, broker, .. }
            | Marked { part, broker, .. }
            | Rolled { part, broker, .. }
            | Truncated { part, broker, .. }
            | Flushed { part, broker, .. }
            | LogDeleted { part, broker }
            | Corrupted { part, broker, .. }
            | DamageFound { part, broker, .. }
            | Repaired { part, broker, .. }
            | Unrepairable { part, broker, .. }
            | Expired { part, broker, .. }
            | Compacted { part, broker, .. }
            | CaughtUp { part, broker, .. } => Id::Replica(part.clone(), *broker),
            PartitionCreated { part, .. }
            | LeaderElected { part, .. }
            | PartitionOffline { part, .. }
            | ElrChanged { part, .. }
            | ReassignmentStarted { part, .. }
            | ReassignmentFinished { part, .. }
            | Partitioned { part, .. }
            | Batched { part, .. }
            | Request { part, .. }
            | Acked { part, .. }
            | Redirected { part, .. }
            | Retry { part, .. }
            | HighWatermarkAdvanced { part, .. }
            | Lost { part, .. }
            | Positioned { part, .. }
            | Polled { part, .. }
            | Advanced { part, .. }
            | Poisoned { part, .. }
            | Processed { part, .. }
            | Acknowledged { part, .. }
            | CommitRequested { part, .. } => Id::Partition(part.clone()),
            CoordinatorMoved { group, .. }
            | GroupState { group, .. }
            | RebalanceStarted { group, .. }
            | RebalanceFinished { group, .. }
            | ShareSampled { group, .. }
            | CommitsCompacted { group, .. }
            | CommitStored { group, .. } => Id::Group(group.clone()),
            MemberJoined { group, member } | MemberLeft { group, member, .. } | MemberExpired { group, member, .. } => {
                Id::Consumer(group.clone(), member.clone())
            }
            TxnConfigured { id, .. }
            | TxnCoordinatorMoved { id, .. }
            | TxnState { id, .. }
            | TxnTimedOut { id, .. }
            | TxnFenced { id } => Id::Transaction(id.clone()),
            RegistryLeaderMoved { .. } | SchemaRequested { .. } | SchemaResolved { .. } | SchemaUnavailable {} => {
                Id::Registry
            }
            _ => self.node.clone(),
        }
    }

    /// Returns whether the event can be one of several that result from a single controller decision.
    pub(crate) const fn is_part_of_decision(&self) -> bool {
        use Detail::*;

        matches!(
            self.detail,
            PartitionCreated { .. }
                | LeaderElected { .. }
                | PartitionOffline { .. }
                | IsrShrunk { .. }
                | IsrExpanded { .. }
                | ElrChanged { .. }
                | ReassignmentStarted { .. }
                | ReassignmentFinished { .. }
                | CoordinatorMoved { .. }
                | TxnCoordinatorMoved { .. }
                | RegistryLeaderMoved { .. }
                | MetadataAppended { .. }
        )
    }

    /// Returns whether the event involves `id` or one of its children.
    #[must_use]
    pub fn is_about(&self, id: &Id) -> bool {
        let is_named = match &self.detail {
            Detail::LeaderElected { part, to, .. } => id.contains(&Id::Replica(part.clone(), *to)),
            Detail::CommitStored { part, .. } => id.contains(&Id::Partition(part.clone())),
            _ => false,
        };
        is_named || id.contains(&self.node) || id.contains(&self.subject())
    }
}
