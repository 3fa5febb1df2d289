//! The history of client operations and their results. It is the only input of most checkers.

mod circumstances;
mod describe;
mod excuses;
mod exemptions;
mod incarnation;
mod share;
mod transaction;

use std::fmt;
use std::sync::Arc;

use ottla_config::topic::hold::Hold;
use ottla_protocol::ids::{LogId, TopicId};

pub use self::circumstances::{Circumstances, Expiration, FaultWindow, FsyncLoss, MachineFault, Retention};
pub use self::excuses::Excuses;
pub use self::exemptions::{Excuse, Exemptions, Tally};
pub use self::incarnation::TopicIncarnation;
pub use self::share::{DeadLetter, SHARE_GROUP, ShareOp, ShareRules, Verdict};
pub use self::transaction::{
    LateRequest, Marker, ProducerIdentity, Transaction, TransactionInput, TransactionLog, TransactionalBatch,
};

/// The id of the consumer group that subscribes to all topics.
pub const CONSUMER_GROUP: &str = "group";

/// A partition of a topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tp {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The topic id. `None` if the request used only the name and that name does not identify exactly one topic
    /// incarnation (see [`History::resolve_topic_ids`]).
    pub id: Option<TopicId>,
}

impl Tp {
    /// Returns whether `self` and `other` may refer to the same partition. An unknown topic id matches any id.
    #[must_use]
    pub fn may_equal(&self, other: &Self) -> bool {
        self.has_same_name(other) && (self.id.is_none() || other.id.is_none() || self.id == other.id)
    }

    /// Returns whether `self` may refer to this log. An unknown topic id matches any id.
    #[must_use]
    pub fn may_be(&self, log: LogId) -> bool {
        self.partition == log.partition.get() && self.id.is_none_or(|id| id == log.topic_id)
    }

    /// Returns whether `self` and `other` have the same topic name and partition index.
    #[must_use]
    pub fn has_same_name(&self, other: &Self) -> bool {
        self.partition == other.partition && self.topic == other.topic
    }
}

impl fmt::Display for Tp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)?;
        self.id.map_or(Ok(()), |id| write!(f, "#{id}"))
    }
}

/// A decoded record value. Each value belongs to exactly one `Send`, including its retries.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value {
    /// Unique in the history.
    pub id: u64,
    /// The name of the topic that the value was sent to.
    pub topic: Arc<str>,
    /// The partition that the value was sent to.
    pub partition: i32,
}

/// A record as received by a reader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadRecord {
    /// The record's offset.
    pub offset: i64,
    /// The record's timestamp, in ms since the epoch.
    pub timestamp: i64,
    /// The decoded value, or the reason why no client could have sent it.
    pub value: Result<Value, String>,
}

/// The result of a poll for one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PollResponse {
    /// The records at or after the fetch offset.
    pub records: Vec<ReadRecord>,
    /// The high watermark (exclusive).
    pub high_watermark: i64,
    /// The last stable offset (exclusive).
    pub last_stable_offset: i64,
    /// The first offset that may be read.
    pub log_start_offset: i64,
    /// Whether the isolation level was `read_committed`. If so, `records` omits the records of aborted transactions.
    pub is_read_committed: bool,
}

/// The request of an operation and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OpKind {
    /// Produce one batch to one partition.
    Send {
        /// The target partition.
        tp: Tp,
        /// The value ids in order, each with its timestamp.
        values: Vec<(u64, i64)>,
        /// 0, 1, or -1 for all.
        acks: i16,
        /// Whether duplicates are ruled out, because the producer is idempotent or does not retry.
        is_exactly_once: bool,
        /// The offset of the first value, if the response had one.
        base_offset: Option<i64>,
    },
    /// Read from an offset.
    Poll {
        /// The partition.
        tp: Tp,
        /// The fetch offset.
        from: i64,
        /// The result; `None` if the operation failed.
        response: Option<PollResponse>,
    },
    /// Look up the end offset (the high watermark).
    EndOffset {
        /// The partition.
        tp: Tp,
        /// The returned offset; `None` if the operation failed.
        offset: Option<i64>,
    },
    /// Look up the log start offset.
    StartOffset {
        /// The partition.
        tp: Tp,
        /// The returned offset; `None` if the operation failed.
        offset: Option<i64>,
    },
    /// Look up the offset of the first record whose timestamp is at or after a target timestamp.
    OffsetForTime {
        /// The partition.
        tp: Tp,
        /// The target timestamp, in ms since the epoch.
        timestamp: i64,
        /// The returned offset and its record's timestamp; -1 if no record matches.
        found: Option<(i64, i64)>,
    },
    /// Delete the records below an offset.
    DeleteRecords {
        /// The partition.
        tp: Tp,
        /// The first offset to keep, or -1 for the high watermark.
        before: i64,
        /// The returned low watermark.
        low_watermark: Option<i64>,
    },
    /// Create a topic.
    CreateTopic {
        /// The topic name.
        topic: Arc<str>,
        /// The number of partitions.
        partitions: i32,
        /// The topic id, if the response had one.
        id: Option<TopicId>,
    },
    /// Delete a topic.
    DeleteTopic {
        /// The topic name.
        topic: Arc<str>,
        /// The latest topic id known to the client.
        id: TopicId,
    },
    /// Look up a topic by name.
    DescribeTopic {
        /// The topic name.
        topic: Arc<str>,
        /// The topic id; `None` if the topic does not exist.
        id: Option<TopicId>,
    },
    /// Own a partition as a group member. Ownership starts with the assignment and ends when the member revokes the
    /// partition, learns that it was lost, or may have exceeded its session or rebalance timeout.
    Own {
        /// The group.
        group: Arc<str>,
        /// The partition. It has no topic id if the group assigns by topic name.
        tp: Tp,
        /// The coordinator that assigned the partition. The operation's `server` is the member's last coordinator.
        assigned_by: Option<Server>,
    },
    /// Send JoinGroup, SyncGroup, Heartbeat, ConsumerGroupHeartbeat or StreamsGroupHeartbeat.
    JoinOrHeartbeat {
        /// The group.
        group: Arc<str>,
        /// The member's id.
        member: Arc<str>,
        /// The returned generation or member epoch, if any.
        epoch: Option<i32>,
    },
    /// Look up the epochs of a group.
    DescribeGroup {
        /// The group.
        group: Arc<str>,
        /// The group epoch.
        epoch: Option<i32>,
        /// The member ids with their epochs.
        members: Vec<(Arc<str>, i32)>,
    },
    /// Commit an offset for a group.
    Commit {
        /// The group.
        group: Arc<str>,
        /// The partition.
        tp: Tp,
        /// The next offset to be read.
        offset: i64,
    },
    /// Fetch a group's committed offset.
    Committed {
        /// The group.
        group: Arc<str>,
        /// The partition.
        tp: Tp,
        /// The returned offset; -1 if nothing is committed.
        offset: Option<i64>,
    },
    /// Continue reading at another offset. Only copiers (consume-transform-produce clients) record this operation,
    /// because they do not record `Own`. For other group members, `Own` marks where the position may jump.
    Seek {
        /// The partition.
        tp: Tp,
        /// The next offset to be read.
        offset: i64,
    },
    /// Initialize a transactional producer. A fatal error while no transaction is open, such as a failed epoch bump, is
    /// also recorded as this operation, with an unknown outcome.
    InitTransactions {
        /// The transactional id.
        transactional_id: Arc<str>,
        /// The returned producer id and epoch.
        producer: Option<ProducerIdentity>,
    },
    /// Run a transaction from its beginning to its end.
    Transaction(Box<Transaction>),
    /// An operation of the share group.
    Share(Box<ShareOp>),
}

/// One incarnation of a machine's node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Server {
    /// The machine's index.
    pub machine: usize,
    /// The incarnation number, which increases whenever the node starts or stops.
    pub incarnation: u32,
}

/// How an operation ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// The operation succeeded.
    Ok,
    /// The operation failed with an error that guarantees it had and will have no effect.
    Fail,
    /// The operation may or may not have taken effect: there was no response, or its error is ambiguous.
    Unknown,
}

/// One client operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operation {
    /// The id of the client process.
    pub process: u32,
    /// When the request was sent, in µs of simulation time.
    pub invoked: u64,
    /// When the response arrived or the client gave up, in µs of simulation time.
    pub completed: u64,
    /// How the operation ended.
    pub outcome: Outcome,
    /// The name of the protocol error, if any.
    pub error: Option<&'static str>,
    /// The replica that responded; `None` without replication, except for a share request.
    pub server: Option<Server>,
    /// The request and its result.
    pub kind: OpKind,
}

/// The client operations of one simulation, with the context needed to check them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct History {
    /// Whether there are several nodes, so that a request may reach a former leader or coordinator.
    pub is_cluster: bool,
    /// Whether partitions have several replicas, so that a leader may wait for followers.
    pub is_replicated: bool,
    /// Whether `acks=1` waits only for the leader's write, because flushes are off.
    pub has_leader_only_acks: bool,
    /// Whether the readers have read every partition to its end, after the last write.
    pub is_drained: bool,
    /// The operations, in completion order.
    pub operations: Vec<Operation>,
    /// All topic incarnations, in the order in which clients learned of them.
    pub incarnations: Vec<TopicIncarnation>,
    /// The contents of each partition at the end, read directly from storage.
    pub final_logs: Vec<(Tp, FinalLog)>,
    /// The configs of the share group, if there is one.
    pub share_rules: Option<ShareRules>,
    /// The records of the share group's dead-letter topic at the end.
    pub dead_letters: Vec<DeadLetter>,
    /// What retention has deleted from the topics in which it waits for groups, in the order of time.
    pub held_expirations: Vec<HeldExpiration>,
    /// The partitions whose retention is held, each with its topic's hold.
    pub holds: Vec<(Tp, Hold)>,
    /// The partitions that were added to a topic, each with the time of the first request for it, in µs.
    pub added_partitions: Vec<(LogId, u64)>,
    /// What may excuse an operation, and how often it has. See [`Self::exempts`].
    pub excuses: Excuses,
}

/// A deletion by retention from one replica of a topic with a hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldExpiration {
    /// The partition.
    pub tp: Tp,
    /// The replica's machine.
    pub machine: usize,
    /// The new log start offset.
    pub start_offset: i64,
    /// When the records were deleted, in µs of simulation time.
    pub at: u64,
}

/// The contents of a partition's log at the end of the simulation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FinalLog {
    /// The first offset that may be read.
    pub log_start_offset: i64,
    /// The offset that the next record would take.
    pub log_end_offset: i64,
    /// The size of the log's batches, including those below the log start offset that are still stored.
    pub size_bytes: i64,
    /// All records from the log start offset onward, in order.
    pub records: Vec<ReadRecord>,
    /// The transactions in the log, from offset 0 onward.
    pub transactions: TransactionLog,
    /// Whether only the latest record of each key must be present.
    pub is_compacted: bool,
    /// `retention.ms` of the topic, if any.
    pub retention_ms: Option<i64>,
    /// `retention.bytes` of the topic, if any.
    pub retention_bytes: Option<i64>,
    /// The wall clock at the end, in ms since the epoch.
    pub now: i64,
}

impl History {
    /// Marks all acks=1 sends as having an unknown outcome. With flushes off, they wait only for the leader's write,
    /// so a new leader or a power loss may take their records, and their offsets are then reused.
    pub fn discard_leader_only_acks(&mut self) {
        for op in &mut self.operations {
            if let OpKind::Send { acks: 1, base_offset, .. } = &mut op.kind {
                op.outcome = Outcome::Unknown;
                *base_offset = None;
            }
        }
    }

    /// Returns each send, whatever its outcome, with its partition, its values and its base offset if it has one.
    pub fn sends(&self) -> impl Iterator<Item = (&Operation, &Tp, &[(u64, i64)], Option<i64>)> {
        self.operations.iter().filter_map(|op| match &op.kind {
            OpKind::Send { tp, values, base_offset, .. } => Some((op, tp, values.as_slice(), *base_offset)),
            _ => None,
        })
    }

    /// Returns each successful poll with its partition, fetch offset and result.
    pub fn polls(&self) -> impl Iterator<Item = (&Operation, &Tp, i64, &PollResponse)> {
        self.operations.iter().filter_map(|op| match &op.kind {
            OpKind::Poll { tp, from, response: Some(response) } => Some((op, tp, *from, response)),
            _ => None,
        })
    }

    /// Returns each value that a `read_committed` poll returned, as (poll, partition, offset, value id).
    pub fn committed_reads(&self) -> impl Iterator<Item = (&Operation, &Tp, i64, u64)> {
        self.polls().filter(|(.., response)| response.is_read_committed).flat_map(|(op, tp, _, response)| {
            response
                .records
                .iter()
                .filter_map(move |record| Some((op, tp, record.offset, record.value.as_ref().ok()?.id)))
        })
    }

    /// Returns the final log of a partition, unless its topic was deleted.
    #[must_use]
    pub fn final_log(&self, tp: &Tp) -> Option<&FinalLog> {
        self.final_logs.iter().find(|(at, _)| at == tp).map(|(_, final_log)| final_log)
    }

    /// Returns all records that readers and share consumers received, followed by those of the final logs. A received
    /// record is omitted if a dropped fsync invalidated it, unless its value could not be decoded. That counts as an
    /// exemption of `check`.
    pub fn observed_records(&self, check: &'static str) -> impl Iterator<Item = (&Tp, &ReadRecord)> {
        let polled = self.polls().flat_map(move |(op, tp, _, response)| {
            let valid = response
                .records
                .iter()
                .filter(move |r| r.value.is_err() || !self.exempts_invalidated(check, tp, r.offset, op.completed));
            valid.map(move |r| (tp, r))
        });

        let received = self.share_operations().filter_map(move |(_, kind)| match kind {
            ShareOp::Receive { tp, record, .. } if !self.exempts_invalidated(check, tp, record.offset, 0) => {
                Some((tp, record))
            }
            _ => None,
        });
        polled
            .chain(received)
            .chain(self.final_logs.iter().flat_map(|(tp, final_log)| final_log.records.iter().map(move |r| (tp, r))))
    }

    /// Counts an operation that `check` examines, and returns whether `applies` finds an excuse for it. This is the
    /// only way for a checker to read the [`Circumstances`].
    #[must_use]
    pub fn exempts(&self, check: &'static str, excuse: Excuse, applies: impl FnOnce(&Circumstances) -> bool) -> bool {
        self.excuses.exempts(check, excuse, applies)
    }

    /// Returns whether an operation is wrong and has no excuse. Call it for the correct operations too, because they
    /// count as examined.
    #[must_use]
    pub fn is_unexcused(
        &self,
        check: &'static str,
        is_wrong: bool,
        excuse: Excuse,
        applies: impl FnOnce(&Circumstances) -> bool,
    ) -> bool {
        !self.exempts(check, excuse, |circumstances| is_wrong && applies(circumstances)) && is_wrong
    }

    /// Exempts an operation if a dropped fsync invalidates its response about `offset`, received at `observed_at`.
    #[must_use]
    pub fn exempts_invalidated(&self, check: &'static str, tp: &Tp, offset: i64, observed_at: u64) -> bool {
        self.exempts(check, Excuse::DroppedFsync, |it| it.is_invalidated(tp, offset, observed_at))
    }

    /// Returns when a partition was first requested, if it was added to its topic.
    #[must_use]
    pub fn added_at(&self, tp: &Tp) -> Option<u64> {
        self.added_partitions.iter().find(|(log, _)| tp.may_be(*log)).map(|(_, at)| *at)
    }

    /// Returns whether an operation of the share group is wrong, unless a dropped fsync may have given `offset` to a
    /// second record after the group had reached the first. It must then get that record too.
    #[must_use]
    pub fn is_wrong_unless_reused(&self, check: &'static str, is_wrong: bool, tp: &Tp, offset: i64) -> bool {
        self.is_unexcused(check, is_wrong, Excuse::DroppedFsync, |circumstances| {
            circumstances.losses_of(tp).any(|loss| {
                let reused_end = loss.recovered_end.max(self.share_group_reach(tp, loss.observed_until));
                (loss.from..reused_end).contains(&offset)
            })
        })
    }

    /// Exempts an operation if a deposed leader or coordinator has responded to it.
    #[must_use]
    pub fn exempts_stale(&self, check: &'static str, op: &Operation) -> bool {
        self.exempts(check, Excuse::LeaderChange, |it| it.may_be_stale(op))
    }
}
