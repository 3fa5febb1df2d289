//! Retention: deletes the oldest segments of a log.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::{
    LogConfig, ProducerExpiration, RemovalReason, RemovedSegments, RetentionLimits, StorageError, StorageErrorKind,
};
use ottla_storage_api::log::{Tiering, bytes_until_excess, retained_until};

use super::{Log, LogOffsets};
use crate::files::bounds::Bounds;
use crate::segment::Segment;

/// The removed segments, and the files to delete after `file.delete.delay.ms`.
#[derive(Debug, Default)]
pub(crate) struct Removed {
    pub(crate) passes: Vec<RemovedSegments>,
    pub(crate) files: Vec<PathBuf>,
    /// See [`RetentionReport::is_limited`](ottla_storage_api::log::RetentionReport::is_limited).
    pub(crate) is_limited: bool,
}

/// The state of a retention run. The caller holds `writer` while it deletes segments.
///
/// # Invariants
///
/// - Segments are deleted oldest first, so the log never has a hole, and the log keeps at least one segment.
/// - Only records below the high watermark are deleted.
#[derive(Default)]
struct Removal {
    removed: Removed,
    scope: Scope,
}

/// What the current pass deletes.
#[derive(Clone, Copy, Default)]
enum Scope {
    /// The records themselves, so the log start offset advances.
    #[default]
    Records,
    /// Only the local copies of remote records, so the log start offset stays.
    LocalCopies,
}

impl Log {
    /// Deletes segments in three passes: by log start offset, by `retention.bytes` and by `retention.ms`. The last two
    /// run only if `cleanup.policy` includes `delete`. In a tiered log, `local.retention.*` then applies. No pass
    /// exceeds `limits`.
    pub(crate) fn apply_retention(&self, now: Timestamp, limits: RetentionLimits) -> Result<Removed, StorageError> {
        if limits.local_log_start_offset > self.checkpoint_offset() {
            // Only the checkpoint makes the leader epochs of the deleted segments durable.
            self.maybe_advance_checkpoint(now)?;
        }
        // A cleaning round can take a long time, so skip this run instead of waiting.
        let Some(mut paused_round) = self.cleaning.try_lock() else { return Ok(Removed::default()) };
        if paused_round.exists() && self.config().cleanup_policy.compact {
            return Ok(Removed::default());
        }
        // If a round is paused here, `cleanup.policy` no longer includes `compact`, so the engine will not resume it.
        paused_round.abandon();

        let mut removal = Removal::default();
        match self.run_retention(&mut removal, now, limits) {
            Ok(()) => Ok(removal.removed),
            // On a full disk, report the passes that succeeded. The next run handles the rest.
            Err(error) if error.kind == StorageErrorKind::Full && !removal.removed.passes.is_empty() => {
                Ok(removal.removed)
            }
            Err(error) => Err(error),
        }
    }

    /// Expires producers that have been idle for long enough. Works in steps, so that the engine and appends are
    /// not blocked for long.
    pub(crate) fn expire_producers(&self, now: Timestamp, expiration: ProducerExpiration) {
        let mut after = None;
        let mut expired = 0;
        loop {
            let _writer = self.writer.lock();
            let count = self.derived().producer_count();
            after = self.derived.expire_producers(after, now, expiration);

            if self.derived().producer_count() < count {
                expired += count - self.derived().producer_count();
                self.mark_modified();
            }

            if after.is_none() {
                break;
            }
        }

        self.recovery_checkpoint.lock().expired_producers += expired;
    }

    /// Runs all passes, and stops at the first that fails.
    fn run_retention(
        &self,
        removal: &mut Removal,
        now: Timestamp,
        limits: RetentionLimits,
    ) -> Result<(), StorageError> {
        let writer = self.writer.lock();
        let config = self.config();
        self.remove_below_start(removal)?;
        self.store_arrivals();

        // Older records that are only remote have to expire first, which the leader decides.
        let has_remote_only_records = config.tiering.is_some() && self.local_start() != self.offsets().start;
        if config.cleanup_policy.delete && !has_remote_only_records {
            self.remove_expired(removal, &config, now, limits.log_start_offset)?;
        }

        if let Some(tiering) = config.tiering {
            self.remove_local_copies(removal, tiering, now, limits.local_log_start_offset)?;

            // Only closed segments are uploaded, and a quiet log has no append that would roll its active segment.
            let active = self.active();
            if is_due_for_upload(&active, tiering, config.segment_ms, now)? {
                self.mark_modified();
                self.roll(&active, self.offsets().end)?;
            }
        }
        drop(writer);

        self.expire_within_segment(&mut removal.removed, now, limits)
    }

    /// Dates the files of the segments that have changed. No append may run meanwhile.
    pub(super) fn store_arrivals(&self) {
        let segments = self.segments.read().clone();
        for (index, segment) in segments.iter().enumerate() {
            segment.store_arrival(index + 1 == segments.len());
        }
    }

    /// Applies `retention.bytes` and `retention.ms` to the segments that end at or below `limit`.
    fn remove_expired(
        &self,
        removal: &mut Removal,
        config: &LogConfig,
        now: Timestamp,
        limit: Offset,
    ) -> Result<(), StorageError> {
        let end = self.offsets().end;
        let is_limited = Cell::new(false);
        let may_remove = |next_base: Option<Offset>| {
            let is_below_limit = next_base.unwrap_or(end) <= limit;
            is_limited.set(is_limited.get() || !is_below_limit);
            is_below_limit
        };

        self.remove_by_size(removal, config.retention_bytes, may_remove)?;
        if let Some(retention_ms) = config.retention_ms {
            self.remove_while(removal, RemovalReason::Time, |segment, next_base| {
                let has_expired = now > retained_until(segment.ages_from(config.age_basis, now)?, retention_ms);
                Ok(has_expired && may_remove(next_base))
            })?;
        }

        removal.removed.is_limited = is_limited.get();
        Ok(())
    }

    /// Applies `local.retention.bytes` and `local.retention.ms` to the sealed segments that end at or below
    /// `uploaded_end`.
    fn remove_local_copies(
        &self,
        removal: &mut Removal,
        tiering: Tiering,
        now: Timestamp,
        uploaded_end: Offset,
    ) -> Result<(), StorageError> {
        removal.scope = Scope::LocalCopies;

        let limit = uploaded_end.min(self.checkpoint_offset());
        let is_uploaded = |next_base: Option<Offset>| next_base.is_some_and(|next_base| next_base <= limit);
        self.remove_by_size(removal, tiering.local_retention_bytes, is_uploaded)?;

        self.remove_while(removal, RemovalReason::Time, |segment, next_base| {
            Ok(is_uploaded(next_base) && exceeds_local_retention_ms(segment, tiering, now)?)
        })
    }

    /// Deletes segments as long as `retained_bytes` remain. `may_remove` receives the base offset of the next segment.
    fn remove_by_size(
        &self,
        removal: &mut Removal,
        retained_bytes: Option<u64>,
        may_remove: impl Fn(Option<Offset>) -> bool,
    ) -> Result<(), StorageError> {
        let Some(bytes) = retained_bytes else { return Ok(()) };
        let mut later_bytes = self.size_bytes();
        self.remove_while(removal, RemovalReason::Size, |segment, next| {
            let size = segment.size_bytes();
            later_bytes = later_bytes.saturating_sub(size);
            Ok(bytes_until_excess(size, later_bytes, bytes) == 0 && may_remove(next))
        })
    }

    /// Deletes the segments that are entirely below the log start offset.
    pub(crate) fn trim(&self) -> Result<Removed, StorageError> {
        let mut paused_round = self.cleaning.lock();
        paused_round.abandon();

        let _writer = self.writer.lock();
        let mut removal = Removal::default();
        self.remove_below_start(&mut removal)?;
        Ok(removal.removed)
    }

    /// Like [`Log::trim`], but also replaces the active segment if all its records are below the log start offset.
    pub(crate) fn trim_including_active(&self) -> Result<Removed, StorageError> {
        let mut paused_round = self.cleaning.lock();
        self.check_not_aborted()?;
        paused_round.abandon();

        let _writer = self.writer.lock();
        let mut removal = Removal::default();
        let LogOffsets { start, end, .. } = self.offsets();
        self.remove_while(&mut removal, RemovalReason::LogStart, |_, next| Ok(next.unwrap_or(end) <= start))?;
        Ok(removal.removed)
    }

    fn remove_below_start(&self, removal: &mut Removal) -> Result<(), StorageError> {
        let start = self.offsets().start;
        self.remove_while(removal, RemovalReason::LogStart, |_, next| Ok(next.is_some_and(|base| base <= start)))
    }

    /// Deletes the oldest segments while `should_remove` returns `true`. Only segments below the high watermark are
    /// eligible, and an empty active segment is never deleted.
    fn remove_while(
        &self,
        removal: &mut Removal,
        reason: RemovalReason,
        mut should_remove: impl FnMut(&Segment, Option<Offset>) -> Result<bool, StorageError>,
    ) -> Result<(), StorageError> {
        let segments: Vec<Arc<Segment>> = self.segments.read().clone();
        let LogOffsets { high_watermark, end, .. } = self.offsets();
        let mut count = 0;
        for (at, segment) in segments.iter().enumerate() {
            let next = segments.get(at + 1).map(|next| next.base);
            let is_empty_active = next.is_none() && segment.size_bytes() == 0;
            let is_committed = next.unwrap_or(end) <= high_watermark;
            if is_empty_active || !is_committed || !should_remove(segment, next)? {
                break;
            }

            count += 1;
        }

        if count == 0 {
            return Ok(());
        }

        self.mark_modified();
        if count == segments.len() {
            match self.roll(&self.active(), end) {
                Ok(_) => {}
                // There is no space for a new segment. Keep the active one, and delete the others to free space.
                Err(error) if error.kind == StorageErrorKind::Full && count > 1 => count -= 1,
                Err(error) => return Err(error),
            }
        }

        self.remove_front(removal, reason, count)
    }

    /// Deletes the `count` oldest segments: records the new start in the bounds file, advances the offsets, and then
    /// renames the files.
    fn remove_front(&self, removal: &mut Removal, reason: RemovalReason, count: usize) -> Result<(), StorageError> {
        let first_base = self.segments.read().get(count).map_or(self.offsets().end, |first| first.base);
        self.sync_producer_snapshot(first_base)?;

        let new_start = match removal.scope {
            Scope::Records => first_base,
            Scope::LocalCopies => Offset::ZERO,
        };
        let is_saved = self.save_new_front(first_base, new_start)?;

        // Advance the log start offset before the files are renamed to `.deleted`. A reader that then finds a file
        // missing will retry.
        let removed: Vec<Arc<Segment>> = {
            let mut segments = self.segments.write();
            assert!(count < segments.len(), "retention keeps the active segment");
            let removed = segments.drain(..count).collect();
            let mut offsets = self.offsets.lock();
            offsets.start = offsets.start.max(new_start);
            offsets.recovery_point = offsets.recovery_point.max(offsets.start).max(first_base);
            removed
        };

        self.removals.fetch_add(1, Ordering::AcqRel);
        if self.derived().has_damage() {
            self.publish_damage();
        }

        let start = self.offsets().start;
        self.truncate_epochs_from_start(start);

        let mut size_bytes = 0;
        for segment in &removed {
            size_bytes += segment.size_bytes();
            segment.close_indexes();
            removal.removed.files.extend(segment.mark_deleted()?);

            if !is_saved {
                // Nothing records that these segments are gone. Sync after each one, so that if a power loss undoes
                // some of the deletions, the log has no hole.
                self.sync_dir(&self.dir)?;
            }
        }

        if is_saved {
            // Even if the bounds are damaged later, the segments must not reappear.
            self.sync_dir(&self.dir)?;
        }

        let segments = u32::try_from(count).unwrap_or(u32::MAX);
        removal.removed.passes.push(RemovedSegments {
            reason,
            segments,
            size_bytes,
            log_start_offset: start,
            local_log_start_offset: start.max(first_base),
        });

        Ok(())
    }

    /// Records in the bounds file that the first segment is now at `first_base`, and that the log starts at or after
    /// `new_start`. Returns `false` if the disk is too full for that and the deletion is safe without it.
    fn save_new_front(&self, first_base: Offset, new_start: Offset) -> Result<bool, StorageError> {
        let change = |bounds: &mut Bounds| {
            self.raise_start_in(bounds, new_start);
            bounds.remove_front(first_base);
        };

        if self.config().tiering.is_some() && new_start > self.offsets().start {
            // Recovery would take the missing segments for remote ones. The caller retries with the reserve.
            self.shrink_bounds(&change)?;
            return Ok(true);
        }

        self.shrink_bounds_without_space(&change)
    }

    /// Returns `file.delete.delay.ms`.
    pub(crate) fn delete_delay_ms(&self) -> i64 {
        let config: Arc<LogConfig> = self.config();
        config.file_delete_delay_ms
    }
}

/// Returns whether the newest record of `segment` is older than `local.retention.ms`.
fn exceeds_local_retention_ms(segment: &Segment, tiering: Tiering, now: Timestamp) -> Result<bool, StorageError> {
    let Some(retention_ms) = tiering.local_retention_ms else { return Ok(false) };
    Ok(segment.age_ms(segment.largest_timestamp()?, now)? > retention_ms)
}

/// Returns whether the active segment of a tiered log should be rolled, so that its records can be uploaded.
fn is_due_for_upload(
    active: &Segment,
    tiering: Tiering,
    segment_ms: i64,
    now: Timestamp,
) -> Result<bool, StorageError> {
    let Some(first_timestamp) = active.first_timestamp()? else { return Ok(false) };
    if tiering.is_copy_disabled {
        return Ok(false);
    }

    Ok(tiering.local_retention_bytes == Some(0)
        || active.age_ms(first_timestamp, now)? > segment_ms
        || exceeds_local_retention_ms(active, tiering, now)?)
}
