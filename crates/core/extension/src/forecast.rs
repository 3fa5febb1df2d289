//! When retention will delete a record, according to its partition's leader (ADR 0050).

use ottla_protocol::ids::{Offset, Timestamp};
use serde::{Deserialize, Serialize};

/// What retention will do to the record at one offset.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forecast {
    /// The time of the forecast on the leader's clock, which is the one that retention uses.
    pub now: Timestamp,
    /// The record's deletion, regardless of `waits_for`. `None` if there is no such record, or the topic keeps it.
    pub deletion: Option<Deletion>,
    /// Whether held retention postpones the deletion.
    pub waits_for: WaitsFor,
    /// The size of the records before the offset, if that was requested.
    pub bytes_below: Option<BytesBelow>,
    /// The size of the segments before the record's that have reached a limit. Only the broker itself needs it.
    #[serde(skip)]
    pub expired_bytes: u64,
}

/// The deletion of a segment by whichever limit is reached first. Retention notices that at its next check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    /// The end of the segment, exclusive.
    pub end_offset: Offset,
    /// `None` if `retention.ms` is -1.
    pub by_time: Option<TimeLimit>,
    /// `None` if `retention.bytes` is -1.
    pub by_size: Option<SizeLimit>,
}

/// When `retention.ms` deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeLimit {
    /// When the record goes if nothing more is written.
    pub earliest: Timestamp,
    /// When it goes at the latest. That is later only while its segment takes more records. `None` in a compacted log,
    /// whose segments can merge with newer ones.
    pub latest: Option<Timestamp>,
    /// `retention.ms`.
    pub retention_ms: i64,
}

/// When `retention.bytes` deletes a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SizeLimit {
    /// How much more can be written to the partition until then.
    pub remaining_bytes: u64,
    /// About how much has been written since the record.
    pub written_bytes: u64,
    /// When that happens at the current write rate. `None` if it takes writes, and there are none.
    pub expected: Option<Timestamp>,
}

/// The groups for which a topic's retention waits (ADR 0048).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitsFor {
    /// The topic has no hold, or a suspended one for other groups.
    #[default]
    NoGroup,
    /// The hold includes the group that the request names, but is suspended.
    Suspended,
    /// The hold does not include that group.
    OtherGroups,
    /// The hold includes that group.
    ThisGroup,
}

/// The size of a partition's records below an offset.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BytesBelow {
    /// The records in either tier, each counted once.
    pub total: u64,
    /// Those on the leader's disk.
    pub local: u64,
    /// The remote segments that have no other records.
    pub remote: u64,
}

impl Forecast {
    /// Returns the ms from the forecast until `time`, or 0 if that has passed.
    #[must_use]
    pub fn ms_until(&self, time: Timestamp) -> u64 {
        time.get().saturating_sub(self.now.get()).try_into().unwrap_or(0)
    }
}

impl Deletion {
    /// Returns when the first limit is reached, or `None` if that depends on writes that are not happening.
    #[must_use]
    pub fn time(&self) -> Option<Timestamp> {
        let by_time = self.by_time.map(|limit| limit.earliest);
        let by_size = self.by_size.and_then(|limit| limit.expected);
        [by_time, by_size].into_iter().flatten().min()
    }
}
