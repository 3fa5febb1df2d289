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
    /// Retention also waits for any group that has been idle for less than this. See [`Self::for_idle_group`].
    pub max_idle_ms: Option<u64>,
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
    /// The topic lists no group, or its hold is suspended and is for other groups.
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

    /// Returns the forecast for a group that was last active in the topic `idle_ms` ago, which the leader cannot know.
    ///
    /// For the first half of [`Self::max_idle_ms`], the group counts as held. Then its records get the time at which
    /// retention stops waiting, so that a warning precedes their deletion.
    #[must_use]
    pub fn for_idle_group(mut self, idle_ms: u64) -> Self {
        let Some(left_ms) = self.max_idle_ms.and_then(|max_idle_ms| max_idle_ms.checked_sub(idle_ms)) else {
            return self;
        };

        if left_ms > idle_ms {
            self.waits_for = WaitsFor::ThisGroup;
        } else if let Some(deletion) = &mut self.deletion {
            deletion.postpone(Timestamp::new(self.now.get().saturating_add_unsigned(left_ms)));
        }
        self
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

    fn postpone(&mut self, until: Timestamp) {
        if let Some(limit) = &mut self.by_time {
            limit.earliest = limit.earliest.max(until);
            limit.latest = limit.latest.map(|latest| latest.max(until));
        }
        if let Some(limit) = &mut self.by_size {
            limit.expected = limit.expected.map(|expected| expected.max(until));
        }
    }
}
