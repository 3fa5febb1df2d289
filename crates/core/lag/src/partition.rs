//! The lag of a group on one partition.

use alloc::sync::Arc;

use ottla_client_core::{MemberDescription, TopicPartition};
use ottla_extension::forecast::{Forecast, WaitsFor};
use ottla_extension::hold::ACTIVE_MS;
use ottla_extension::problem::StuckProblem;
use ottla_protocol::ids::{Offset, PartitionName, ProducerId, Timestamp, TopicId};

use crate::commits::{Advance, Trend};
use crate::share::{Delivery, ShareLag};
use crate::topic::Leader;
use crate::verdict::Verdict;

/// The states of a transaction whose coordinator has yet to write its markers.
pub const OPEN_TRANSACTION_STATES: [&str; 4] = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

/// The lag of a group on one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition.
    pub partition: TopicPartition,
    /// The topic id, which distinguishes a re-created topic.
    pub topic_id: TopicId,
    /// The partition's leader.
    pub leader: Leader,
    /// The committed offset or, for a share group, the start offset, if there is one.
    pub committed: Option<Offset>,
    /// The committed offset, advanced past deleted records and then past any known markers and aborted records. `None`
    /// if `committed` or `bounds` is `None`.
    pub next_offset: Option<Offset>,
    /// The leader's offsets; `None` if the partition is offline, or if its leader or the group's coordinator did not
    /// respond.
    pub bounds: Option<LogBounds>,
    /// The number of offsets from the committed offset to the high watermark, excluding deleted ones. It is 0 if only
    /// markers and aborted records are left, and `None` if unknown. For example, the lag is unknown if a partition has
    /// records but no committed offset, because it then depends on the client's `auto.offset.reset`. The lag of a
    /// share group also excludes the records that are finished.
    pub records: Option<u64>,
    /// The time lag: the age in ms of the next record to consume. It is 0 if there is no such record, and `None` if
    /// unknown or not measured.
    pub age_ms: Option<u64>,
    /// What retention will do to the next record to consume. `None` if there is no such record, or if the leader did
    /// not report it, which Apache Kafka never does.
    pub forecast: Option<Arc<Forecast>>,
    /// The ms since the group was last active in the topic. It is 0 if it is active, or if that is unknown.
    pub idle_ms: u64,
    /// Whether the lag is shrinking or growing; `None` if `bounds` is `None`, or the group is not monitored.
    pub trend: Option<Trend>,
    /// The offset advances from which `trend` was computed; `None` until two commits have been seen at least 4 s apart,
    /// and while commits have stalled.
    pub advance: Option<Advance>,
    /// The reason for the lag.
    pub verdict: Verdict,
    /// Whether the verdict is [`Verdict::CatchingUp`] only because the group has not been observed for long enough.
    pub is_provisional: bool,
    /// The cause of the verdict [`Verdict::OpenTransaction`], if it could be identified.
    pub blocked_by: Option<Arc<BlockingTransaction>>,
    /// The member to which the partition is assigned. `None` in a share group, whose members share partitions.
    pub owner: Option<Arc<MemberDescription>>,
    /// `None` unless the group is a share group.
    pub share: Option<ShareLag>,
}

/// The offsets of a partition's leader, from ListOffsets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogBounds {
    /// The first offset that is not deleted.
    pub log_start_offset: Offset,
    /// The end offset for `read_committed` consumers, exclusive.
    pub last_stable_offset: Offset,
    /// The end offset for all other consumers, exclusive.
    pub high_watermark: Offset,
}

/// The open transaction that holds back a partition's last stable offset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockingTransaction {
    /// The id of the transaction's producer.
    pub producer_id: ProducerId,
    /// The offset of the transaction's first record in the partition.
    pub first_offset: Offset,
    /// The timestamp of the producer's last batch in the partition.
    pub last_timestamp: Option<Timestamp>,
    /// What the transaction coordinators know about the transaction.
    pub status: TransactionStatus,
}

/// What the transaction coordinators know about a transaction that is open in a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TransactionStatus {
    /// The coordinator of this transactional id will end the transaction.
    Open(Arc<str>),
    /// No coordinator has an open transaction for the producer, so no timeout will end it (KIP-664).
    Hanging,
    /// A coordinator did not respond, or the transaction ended during the measurement.
    Unknown,
}

/// An offset in one incarnation of a partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) partition: TopicPartition,
    pub(crate) topic_id: TopicId,
    pub(crate) offset: Offset,
}

impl PartitionLag {
    /// Creates a partition of which nothing is known.
    #[must_use]
    pub fn unknown(partition: TopicPartition) -> Self {
        Self {
            partition,
            topic_id: TopicId::ZERO,
            leader: Leader::default(),
            committed: None,
            next_offset: None,
            bounds: None,
            records: None,
            age_ms: None,
            forecast: None,
            idle_ms: 0,
            trend: None,
            advance: None,
            verdict: Verdict::Unknown,
            is_provisional: false,
            blocked_by: None,
            owner: None,
            share: None,
        }
    }

    /// Returns the total lag in records, or `None` if there are no partitions or any partition's lag is unknown.
    pub fn total<'a>(partitions: impl IntoIterator<Item = &'a Self>) -> Option<u64> {
        partitions.into_iter().map(|lag| lag.records).reduce(|a, b| Some(a?.saturating_add(b?)))?
    }

    /// Returns the leader's report on a share group's records, if there is one.
    #[must_use]
    pub fn delivery(&self) -> Option<&Delivery> {
        self.share.as_ref()?.delivery.as_deref()
    }

    /// Returns whether retention is known to wait until the group has consumed its next record.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.forecast.as_ref().is_some_and(|forecast| forecast.waits_for == WaitsFor::ThisGroup)
    }

    /// Returns whether the group has left the topic for so long that its lag there concerns nobody.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        let awaited_ms = self.forecast.as_ref().and_then(|forecast| forecast.max_idle_ms);
        self.idle_ms >= awaited_ms.map_or(ACTIVE_MS, |awaited_ms| awaited_ms.max(ACTIVE_MS))
    }

    /// Returns the ms until retention may delete the next record to consume, or `None` if no such time is known.
    #[must_use]
    pub fn deleted_in_ms(&self) -> Option<u64> {
        if self.is_held() {
            return None;
        }

        let forecast = self.forecast.as_deref()?;
        Some(forecast.ms_until(forecast.deletion?.time()?))
    }

    /// Returns the verdict, unless it is provisional.
    #[must_use]
    pub fn conclusive_verdict(&self) -> Option<Verdict> {
        (!self.is_provisional).then_some(self.verdict)
    }

    /// Returns the trend, unless the group has not been observed for long enough.
    #[must_use]
    pub fn conclusive_trend(&self) -> Option<Trend> {
        self.trend.filter(|trend| *trend == Trend::Stuck || self.advance.is_some())
    }

    /// Returns a key that orders partitions by their lag. Unknown lag is the largest, and `CaughtUp` is the smallest.
    /// `StuckAtOffset` exceeds any lag, because the consumers that it crashes also leave their other partitions behind.
    #[must_use]
    pub fn severity(&self) -> impl Ord + use<> {
        (self.verdict == Verdict::StuckAtOffset, self.verdict != Verdict::CaughtUp, self.records.unwrap_or(u64::MAX))
    }

    /// Returns the first offset that the group may have to consume. Without a commit, that is the start of the log.
    #[must_use]
    pub fn first_unread(&self) -> Option<Offset> {
        self.next_offset.or(self.committed).or(self.bounds.map(|bounds| bounds.log_start_offset))
    }

    /// Describes this partition as one in which `group` is stuck.
    #[must_use]
    pub fn as_stuck(&self, group: &Arc<str>) -> Option<StuckProblem> {
        let name = PartitionName { topic: Arc::clone(&self.partition.topic), partition: self.partition.partition };
        Some(StuckProblem { group: Arc::clone(group), name, offset: self.first_unread()? })
    }

    /// Returns the position of the record whose timestamp determines the time lag, or `None` unless the group is known
    /// to be behind.
    pub(crate) fn next_record(&self) -> Option<Position> {
        self.records.filter(|records| *records > 0).and(self.next_offset).map(|offset| self.position(offset))
    }

    pub(crate) fn position(&self, offset: Offset) -> Position {
        Position { partition: self.partition.clone(), topic_id: self.topic_id, offset }
    }
}

impl TransactionStatus {
    /// Returns the name used in the HTTP API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Open(_) => "open",
            Self::Hanging => "hanging",
            Self::Unknown => "unknown",
        }
    }

    /// Returns the transactional id, if a transaction coordinator reported it.
    #[must_use]
    pub const fn transactional_id(&self) -> Option<&Arc<str>> {
        match self {
            Self::Open(id) => Some(id),
            Self::Hanging | Self::Unknown => None,
        }
    }
}
