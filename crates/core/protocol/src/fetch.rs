//! The special values in the fields of Fetch and ListOffsets requests.

use crate::ids::Timestamp;

/// The replica id of a client. It reads only committed records.
pub const CONSUMER_REPLICA_ID: i32 = -1;
/// The replica id for reading from a replica that need not be the leader. Tools, unclean recovery and repairs use it.
/// For this id, the latest offset is the log end offset.
pub const DEBUGGING_REPLICA_ID: i32 = -2;
/// The ListOffsets timestamp of [`OffsetSpec::Latest`].
pub const LATEST_TIMESTAMP: i64 = -1;
/// The ListOffsets timestamp of [`OffsetSpec::Earliest`].
pub const EARLIEST_TIMESTAMP: i64 = -2;
/// The ListOffsets timestamp of [`OffsetSpec::MaxTimestamp`].
pub const MAX_TIMESTAMP: i64 = -3;
/// The ListOffsets timestamp of [`OffsetSpec::EarliestLocal`].
pub const EARLIEST_LOCAL_TIMESTAMP: i64 = -4;
/// The ListOffsets timestamp of [`OffsetSpec::LatestTiered`].
pub const LATEST_TIERED_TIMESTAMP: i64 = -5;

/// Which transactional records a consumer receives (`isolation.level`, KIP-98).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(i8)]
pub enum IsolationLevel {
    /// All records below the high watermark.
    ReadUncommitted = 0,
    /// The records below the last stable offset, except those of aborted transactions. An open transaction holds back
    /// all later records of its partitions, including those of other producers.
    ReadCommitted = 1,
}

/// The offset to look up in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The high watermark; with `read_committed`, the last stable offset.
    Latest,
    /// The first record whose timestamp is at or after this one.
    Timestamp(Timestamp),
    /// The record with the largest timestamp (KIP-734). Needs Apache Kafka 3.0.
    MaxTimestamp,
    /// The first offset on the leader's disk (KIP-405). Needs Apache Kafka 3.5.
    EarliestLocal,
    /// The highest offset in remote storage, if any (KIP-1005). Needs Apache Kafka 3.9.
    LatestTiered,
}

impl OffsetSpec {
    /// Returns the value of the ListOffsets `timestamp` field.
    #[must_use]
    pub fn to_wire(self) -> i64 {
        match self {
            Self::Earliest => EARLIEST_TIMESTAMP,
            Self::Latest => LATEST_TIMESTAMP,
            Self::MaxTimestamp => MAX_TIMESTAMP,
            Self::EarliestLocal => EARLIEST_LOCAL_TIMESTAMP,
            Self::LatestTiered => LATEST_TIERED_TIMESTAMP,
            // Clamp to 0, because the negative timestamps have special meanings.
            Self::Timestamp(timestamp) => timestamp.get().max(0),
        }
    }
}
