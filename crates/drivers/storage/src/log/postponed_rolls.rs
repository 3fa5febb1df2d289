//! Lets segments grow while memory is short, without delaying any deletion (ADR 0033).
//!
//! | What deletes records | Why it stays on time |
//! |---|---|
//! | `retention.bytes` | Segments still roll at `segment.bytes` |
//! | Compaction | Segments still roll at `max.compaction.lag.ms`, and whenever the cleaner has merged the earlier ones |
//! | `retention.ms` | The log start offset advances within a segment |

use std::sync::atomic::Ordering;

use ottla_protocol::ids::{LogId, Offset, PartitionName, Timestamp};
use ottla_storage_api::log::{
    AgeBasis, LogConfig, LogSearch, OffsetQuery, RemovalReason, RemovedSegments, RetentionLimits, StorageError,
    retained_until,
};

use super::Log;
use super::retention::Removed;
use crate::segment::Segment;

/// The least time between two rolls for compaction while memory is short. The cleaner could not keep up with more.
const MIN_COMPACTION_ROLL_INTERVAL_MS: i64 = 1000;
/// A compacted log with fewer segments has nothing left for the cleaner but its active one.
const MERGED_SEGMENTS: usize = 4;
/// How often the end of a log is noted within its retention, at most.
const ENDS_PER_RETENTION: i64 = 16;

/// Why a segment is due to roll.
#[derive(Debug, Clone, Copy)]
pub(super) enum Due {
    /// It or an index is full.
    BySize,
    /// The next batch is `age_ms` newer than its first.
    ByAge { age_ms: i64 },
}

impl Log {
    /// Returns whether an active segment that is due to roll does so.
    pub(super) fn may_roll(&self, active: &Segment, due: Due, config: &LogConfig, now: Timestamp) -> bool {
        let count = self.segments.read().len();
        let is_needed = match due {
            Due::BySize => config.cleanup_policy.delete && config.retention_bytes.is_some(),
            Due::ByAge { age_ms } => {
                let is_overdue = config.max_compaction_lag_ms.is_some_and(|lag_ms| age_ms > lag_ms);
                let open_ms = now.get().saturating_sub(active.created_at_or_init(now).get());
                config.cleanup_policy.compact
                    && (is_overdue || count < MERGED_SEGMENTS)
                    && open_ms >= MIN_COMPACTION_ROLL_INTERVAL_MS
            }
        };
        if is_needed || self.id == LogId::METADATA {
            return true;
        }

        let name = PartitionName { topic: self.topic.clone(), partition: self.id.partition };
        let is_allowed = self.shared.open_files.segments.allows_roll(&name, count, active.size_bytes());
        self.has_postponed_roll.fetch_or(!is_allowed, Ordering::Relaxed);
        is_allowed
    }

    /// Deletes the expired records at the start of a segment that should have rolled after them. The segment's file
    /// goes once its last record has expired too.
    pub(super) fn expire_within_segment(
        &self,
        removed: &mut Removed,
        now: Timestamp,
        limits: RetentionLimits,
    ) -> Result<(), StorageError> {
        let aged_end = self.aged_end(now);
        if aged_end == Some(Offset::ZERO) {
            return Ok(());
        }

        let Some(expired_before) = self.overdue_expiry(now)? else { return Ok(()) };
        self.roll_only_segment()?;

        let offsets = self.offsets();
        let query = OffsetQuery::AtOrAfter(expired_before);
        // Damage is for the scrubber to report. Until its repair, the records stay.
        let Ok(found) = self.find_offset(&LogSearch { log: self.id, query, upper: offsets.end, skips_damage: false })
        else {
            return Ok(());
        };

        let ends = [found.map(|found| found.offset), aged_end];
        let expired_end = ends.into_iter().flatten().min().unwrap_or_default().min(offsets.high_watermark);
        let start = expired_end.min(limits.log_start_offset);
        removed.is_limited |= expired_end > start.max(offsets.start);
        if start <= offsets.start {
            return Ok(());
        }

        let start = self.advance_start_durably(start)?;
        removed.passes.push(RemovedSegments {
            reason: RemovalReason::Time,
            segments: 0,
            size_bytes: 0,
            log_start_offset: start,
            local_log_start_offset: start,
        });
        Ok(())
    }

    /// Returns an offset below which `retention.ms` has passed since each record's arrival, or `None` if the arrival
    /// does not matter.
    ///
    /// A segment knows only the arrival of its last record. So while rolls are postponed, each retention job notes
    /// where the log ends.
    fn aged_end(&self, now: Timestamp) -> Option<Offset> {
        let config = self.config();
        let (AgeBasis::Arrival, Some(retention_ms)) = (config.age_basis, config.retention_ms) else {
            return None;
        };
        if !self.expires_within_segments(&config) {
            return Some(Offset::ZERO);
        }

        let now_end = self.offsets().end;
        let mut ends = self.past_ends.lock();
        if ends.last().is_none_or(|(time, _)| now > retained_until(*time, retention_ms / ENDS_PER_RETENTION)) {
            ends.push((now, now_end));
        }

        let aged_count = ends.partition_point(|(time, _)| now > retained_until(*time, retention_ms));
        ends.drain(..aged_count.saturating_sub(1));
        Some(if aged_count > 0 { ends[0].1 } else { Offset::ZERO })
    }

    /// Retention itself rolls a tiered log. A restart forgets which logs have postponed a roll.
    fn expires_within_segments(&self, config: &LogConfig) -> bool {
        let is_postponing =
            self.has_postponed_roll.load(Ordering::Relaxed) || self.shared.open_files.segments.is_postponing();
        is_postponing && config.tiering.is_none() && config.cleanup_policy.delete
    }

    /// Rolls the active segment if it is the first, because further records would keep its file from ever expiring.
    fn roll_only_segment(&self) -> Result<(), StorageError> {
        let is_only = self.segments.read().len() == 1;
        if is_only { self.roll_unless_empty() } else { Ok(()) }
    }

    /// Returns the time before which records have expired, if a roll on time would have deleted some of them by now.
    fn overdue_expiry(&self, now: Timestamp) -> Result<Option<Timestamp>, StorageError> {
        let Some(retention_ms) = self.config().retention_ms else { return Ok(None) };
        let Some(first) = self.segments.read().first().cloned() else { return Ok(None) };
        let Some(roll_time) = self.timely_roll(&first)? else { return Ok(None) };

        let is_overdue = now > retained_until(roll_time, retention_ms);
        Ok(is_overdue.then(|| Timestamp::new(now.get().saturating_sub(retention_ms))))
    }

    /// Returns the time from which `retention.ms` counts for the record at `offset`, if [`Self::expire_within_segment`]
    /// can delete it. It may be early by the timestamps between two entries of the time index.
    pub(super) fn counted_from_within(
        &self,
        segment: &Segment,
        offset: Offset,
    ) -> Result<Option<Timestamp>, StorageError> {
        let Some(roll_time) = self.timely_roll(segment)? else { return Ok(None) };
        let indexed = segment.newest_indexed_up_to(offset)?;
        Ok(Some(indexed.map_or(roll_time, |indexed| indexed.max(roll_time))))
    }

    /// Returns when a segment rolls unless that is postponed, or `None` if retention deletes only whole segments.
    fn timely_roll(&self, segment: &Segment) -> Result<Option<Timestamp>, StorageError> {
        let config = self.config();
        if !self.expires_within_segments(&config) {
            return Ok(None);
        }

        let first = segment.first_timestamp()?.filter(|timestamp| timestamp.get() >= 0);
        Ok(first.map(|first| Timestamp::new(first.get().saturating_add(config.segment_ms))))
    }
}
