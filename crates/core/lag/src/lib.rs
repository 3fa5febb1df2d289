//! Consumer lag: how far behind a group is on a partition, whether it is catching up, and if not, why.
//!
//! A group's offsets are on its coordinator and the log end offsets are on the partition leaders, so no single broker
//! has all the inputs. A driver collects them with standard Kafka requests, as [`GroupDescription`]s and
//! [`PartitionStatus`]es, and the [`Tracker`] computes each [`GroupLag`]. Every number that could not be measured is
//! `None`, never 0.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

mod commits;
mod description;
mod history;
mod scan;
#[cfg(test)]
mod tests;
mod tracker;
mod verdict;

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::Offset;
use ottla_protocol::log::LogId;

pub use commits::{Advance, Trend};
pub use description::{
    BlockingTransaction, GroupDescription, LogBounds, Member, PartitionStatus, TopicPartition, TransactionStatus,
};
pub use scan::Scan;
pub use tracker::{Cluster, Tracker};
pub use verdict::{Fetching, STALL_THRESHOLD_MS, Verdict};

/// The client id of the requests that measure lag. Fetches with this id do not count as consumer activity.
pub const CLIENT_ID: &str = "ottla-lag";

/// A group and its lag.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupLag {
    /// The group, as its coordinator last described it.
    pub group: Arc<GroupDescription>,
    /// False if the coordinator did not respond, in which case the description is stale and the lag is unknown.
    pub is_current: bool,
    /// Every partition that is assigned or has a committed offset, in sorted order.
    pub partitions: Vec<PartitionLag>,
}

/// The lag of a group on one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub committed: Option<Offset>,
    /// The committed offset, advanced past deleted records and then past any known markers and aborted records. `None`
    /// if `committed` or `bounds` is `None`.
    pub next_offset: Option<Offset>,
    /// The leader's offsets; `None` if the partition is offline, or if its leader or the group's coordinator did not
    /// respond.
    pub bounds: Option<LogBounds>,
    /// The number of offsets from the committed offset to the high watermark, excluding deleted ones. It is 0 if only
    /// markers and aborted records are left, and `None` if unknown. For example, the lag is unknown if a partition has
    /// records but no committed offset, because it then depends on the client's `auto.offset.reset`.
    pub records: Option<u64>,
    /// The time lag: the age in ms of the next record to consume. It is 0 if there is no such record, and `None` if
    /// unknown. If the group is behind, the tracker leaves this `None`, and the driver fills it in from the timestamp
    /// of [`Self::next_record`].
    pub age_ms: Option<i64>,
    /// Whether the lag is shrinking or growing; `None` if `bounds` is `None`.
    pub trend: Option<Trend>,
    /// The offset advances from which `trend` was computed; `None` until two commits have been seen at least 4 s apart,
    /// and while commits have stalled.
    pub advance: Option<Advance>,
    /// The reason for the lag.
    pub verdict: Verdict,
    /// Whether the verdict is [`Verdict::CatchingUp`] only because the group has not been observed for long enough.
    pub is_provisional: bool,
    /// The cause of the verdict [`Verdict::OpenTransaction`]. The tracker leaves this `None` for the driver to fill in.
    pub blocked_by: Option<Arc<BlockingTransaction>>,
    /// The member to which the partition is assigned.
    pub owner: Option<Arc<Member>>,
}

impl GroupLag {
    /// Returns Kafka's name for the group state, or `Unknown` if the coordinator did not respond.
    #[must_use]
    pub fn state(&self) -> &str {
        if self.is_current { &self.group.state } else { "Unknown" }
    }

    /// Returns the largest time lag in ms, or `None` if there are no partitions or any partition's time lag is unknown.
    #[must_use]
    pub fn age_ms(&self) -> Option<i64> {
        self.partitions.iter().map(|lag| lag.age_ms).reduce(|a, b| Some(a?.max(b?)))?
    }

    /// Returns the verdict of the partition with the largest lag, counting unknown lag as the largest. It is `CaughtUp`
    /// only if every partition is caught up, and `None` if there are no partitions.
    #[must_use]
    pub fn verdict(&self) -> Option<Verdict> {
        let severity = |lag: &&PartitionLag| (lag.verdict != Verdict::CaughtUp, lag.records.unwrap_or(u64::MAX));
        self.partitions.iter().max_by_key(severity).map(|lag| lag.verdict)
    }
}

impl PartitionLag {
    /// Returns the total lag in records, or `None` if there are no partitions or any partition's lag is unknown.
    pub fn total<'a>(partitions: impl IntoIterator<Item = &'a Self>) -> Option<u64> {
        partitions.into_iter().map(|lag| lag.records).reduce(|a, b| Some(a?.saturating_add(b?)))?
    }

    /// Returns the position of the record whose timestamp determines the time lag, or `None` unless the group is known
    /// to be behind.
    #[must_use]
    pub fn next_record(&self) -> Option<(LogId, Offset)> {
        self.records.filter(|records| *records > 0)?;
        Some((self.partition.log, self.next_offset?))
    }
}
