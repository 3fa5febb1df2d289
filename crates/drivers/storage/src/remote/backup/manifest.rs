//! The list of the objects that hold one partition's records.

use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::{BatchHeader, crc32c};
use ottla_storage_api::log::EpochCache;
use ottla_storage_api::remote::RemoteSegment;
use serde::{Deserialize, Serialize};

use crate::remote::manifest::stem;

/// What a leader has copied of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct LogCopy {
    /// The id and the epoch of that leader.
    pub(super) leader: Option<(i32, i32)>,
    /// What a restore uses.
    pub(super) current: LogManifest,
    /// A fresh copy, which replaces `current` once it has caught up.
    pub(super) rewrite: Option<LogManifest>,
}

/// One copy of a partition.
///
/// ```text
/// start            uploaded_end                 end          copied_end()
///   |-- segments --------|-- parts ---------------|-- parts -------|
///   |<------------ a restore has these ---------->|
/// ```
///
/// # Invariants
///
/// - `start` ≤ `uploaded_end` ≤ `end` ≤ `copied_end()`.
/// - Each part starts where the previous one ends.
/// - A stale manifest gets no further parts, but can still be restored.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct LogManifest {
    pub(super) header: Header,
    /// The records from `start` to `uploaded_end`.
    pub(super) segments: Vec<Segment>,
    /// The later records, without gaps. The first part may start earlier.
    pub(super) parts: Vec<Part>,
}

/// The fields of a manifest that do not grow with the partition. All ends are exclusive offsets.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Header {
    pub(super) start: i64,
    pub(super) uploaded_end: i64,
    /// Where a restore ends. Later parts lack records that compaction has removed in favour of even later ones.
    pub(super) end: i64,
    /// Each leader epoch with its first offset.
    pub(super) leader_epochs: Vec<(i32, i64)>,
    /// The latest purge request that the copy has followed.
    pub(super) purge: i64,
    /// Whether the copy cannot be continued, and waits for its rewrite.
    pub(super) is_stale: bool,
    /// Whether the topic's policy was `compact` during the copy, which can then have records that the log has removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) was_compacted: bool,
    /// For a compacted log, when the copy last had all tombstones of its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) baseline: Option<Baseline>,
}

/// A time at which the copy of a compacted log was empty, or had caught up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Baseline {
    pub(super) clock_ms: i64,
    pub(super) wall_ms: i64,
    /// The leader's count of replaced segments.
    pub(super) removals: u64,
}

/// A remote segment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Segment {
    /// The key of its objects, without the store's prefix and their suffixes.
    pub(super) stem: Arc<str>,
    pub(super) end: i64,
    pub(super) size_bytes: u64,
}

/// Consecutive batches in a pack.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Part {
    pub(super) pack: Arc<str>,
    pub(super) position: u64,
    pub(super) size_bytes: u64,
    pub(super) crc32c: u32,
    pub(super) start: i64,
    pub(super) end: i64,
    /// The [`fingerprint`] of its last batch.
    pub(super) last_batch: Option<u32>,
    /// How often its batches have been merged.
    pub(super) level: u8,
    /// Whether it is known to have no record below `start`. Otherwise its first batch may begin earlier.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_trimmed: bool,
}

impl LogCopy {
    pub(super) fn manifests(&self) -> impl Iterator<Item = &LogManifest> {
        [&self.current].into_iter().chain(&self.rewrite)
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.manifests().flat_map(|manifest| &manifest.parts)
    }

    pub(super) fn leader_epoch(&self) -> Option<LeaderEpoch> {
        self.leader.map(|(_, epoch)| LeaderEpoch::new(epoch))
    }

    /// Leaves only the remote segments.
    pub(super) fn clear_parts(&mut self) {
        self.rewrite = None;
        self.current.parts.clear();

        let header = &mut self.current.header;
        header.end = header.uploaded_end;
        header.leader_epochs.retain(|(_, start)| *start < header.end);
    }

    pub(super) fn is_led_by(&self, broker: i32) -> bool {
        self.leader.is_some_and(|(id, _)| id == broker)
    }
}

impl LogManifest {
    /// Returns the offsets that can be restored.
    pub(super) const fn offsets(&self) -> Range<Offset> {
        Offset::new(self.header.start)..Offset::new(self.header.end)
    }

    /// Returns the offset after the last record that has been copied.
    pub(super) fn copied_end(&self) -> Offset {
        Offset::new(self.parts.last().map_or(self.header.uploaded_end, |last| last.end))
    }

    pub(super) fn epochs(&self) -> EpochCache {
        let entries = self.header.leader_epochs.iter();
        EpochCache::from_entries(entries.map(|(epoch, at)| (LeaderEpoch::new(*epoch), Offset::new(*at))))
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.parts.iter().map(|part| part.size_bytes).sum()
    }

    /// Returns the size of the parts and the remote segments.
    pub(super) fn total_bytes(&self) -> u64 {
        self.size_bytes() + self.segments.iter().map(|segment| segment.size_bytes).sum::<u64>()
    }

    pub(super) const fn offset_count(&self) -> u64 {
        self.header.end.abs_diff(self.header.start)
    }
}

impl Segment {
    pub(super) fn of(segment: &RemoteSegment) -> Self {
        Self { stem: stem(segment).into(), end: segment.offsets.end.get(), size_bytes: segment.size_bytes.into() }
    }
}

impl Part {
    pub(super) const fn offsets(&self) -> Range<Offset> {
        Offset::new(self.start)..Offset::new(self.end)
    }

    /// Returns whether it may have a record that a log with this start offset has deleted.
    pub(super) const fn may_have_records_below(&self, log_start: i64) -> bool {
        self.start < log_start || (self.start == log_start && log_start > 0 && !self.is_trimmed)
    }

    pub(super) fn matches(&self, bytes: &[u8]) -> bool {
        bytes.len() as u64 == self.size_bytes && crc32c(bytes) == self.crc32c
    }

    /// Returns its bytes within the pack.
    pub(super) const fn range(&self) -> Range<u64> {
        self.position..self.position.saturating_add(self.size_bytes)
    }
}

/// Returns a value that is equal for the same batch on all replicas, or `None` if compaction has changed the batch.
pub(super) fn fingerprint(header: &BatchHeader) -> Option<u32> {
    let has_all_records = i64::from(header.record_count) == header.next_offset().get() - header.base_offset.get();
    (has_all_records && header.delete_horizon().is_none()).then_some(header.crc)
}
