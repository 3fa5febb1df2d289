//! Retention: deletes the oldest segments of a log.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::{
    LogConfig, ProducerExpiration, RemovalReason, RemovedSegments, RetentionLimits, StorageError, StorageErrorKind,
};

use super::{Log, LogOffsets};
use crate::files::bounds::Bounds;
use crate::segment::Segment;

/// The removed segments, and the files to delete after `file.delete.delay.ms`.
#[derive(Debug, Default)]
pub(crate) struct Removed {
    pub(crate) passes: Vec<RemovedSegments>,
    pub(crate) files: Vec<PathBuf>,
}

/// The state of a retention run. The caller holds `writer` throughout.
#[derive(Default)]
struct Removal {
    removed: Removed,
    /// Set while only the local copies of remote records are deleted, which leaves the log start offset unchanged.
    is_local: bool,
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
        let result = {
            let _writer = self.writer.lock();
            self.run_retention_passes(&mut removal, now, limits)
        };
        let result = result.and_then(|()| self.expire_within_segment(now, limits));
        match result.map(|pass| removal.removed.passes.extend(pass)) {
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

    fn run_retention_passes(
        &self,
        removal: &mut Removal,
        now: Timestamp,
        limits: RetentionLimits,
    ) -> Result<(), StorageError> {
        let config = self.config();
        self.remove_below_start(removal)?;

        // Older records that are only remote have to expire first, which the leader decides.
        if config.cleanup_policy.delete && (config.tiering.is_none() || self.local_start() == self.offsets().start) {
            let end = self.offsets().end;
            let is_allowed = |next: Option<Offset>| next.unwrap_or(end) <= limits.log_start_offset;
            self.remove_by_size(removal, config.retention_bytes, is_allowed)?;

            if let Some(ms) = config.retention_ms {
                self.remove_while(removal, RemovalReason::Time, |segment, next| {
                    Ok(is_allowed(next) && now.get().saturating_sub(segment.largest_timestamp()?.get()) > ms)
                })?;
            }
        }

        let Some(tiering) = config.tiering else { return Ok(()) };
        removal.is_local = true;

        let limit = limits.local_log_start_offset.min(self.checkpoint_offset());
        let is_uploaded = |next: Option<Offset>| next.is_some_and(|next| next <= limit);
        let is_expired = |segment: &Segment| -> Result<bool, StorageError> {
            let Some(retention_ms) = tiering.local_retention_ms else { return Ok(false) };
            Ok(segment.age_ms(segment.largest_timestamp()?, now)? > retention_ms)
        };

        self.remove_by_size(removal, tiering.local_retention_bytes, is_uploaded)?;
        self.remove_while(removal, RemovalReason::Time, |segment, next| Ok(is_uploaded(next) && is_expired(segment)?))?;

        // Only closed segments are uploaded, and a quiet log has no append that would roll its active segment.
        let active = self.active();
        if let Some(first) = active.first_timestamp()?
            && !tiering.is_copy_disabled
            && (tiering.local_retention_bytes == Some(0)
                || active.age_ms(first, now)? > config.segment_ms
                || is_expired(&active)?)
        {
            self.mark_modified();
            self.roll(&active, self.offsets().end)?;
        }

        Ok(())
    }

    /// Deletes segments as long as `retained_bytes` remain. `may_remove` receives the base offset of the next segment.
    fn remove_by_size(
        &self,
        removal: &mut Removal,
        retained_bytes: Option<u64>,
        may_remove: impl Fn(Option<Offset>) -> bool,
    ) -> Result<(), StorageError> {
        let Some(bytes) = retained_bytes else { return Ok(()) };
        let mut excess = self.size_bytes().saturating_sub(bytes);
        self.remove_while(removal, RemovalReason::Size, |segment, next| {
            let size = segment.size_bytes();
            let should_remove = size <= excess && excess > 0 && may_remove(next);
            if should_remove {
                excess -= size;
            }
            Ok(should_remove)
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

    fn remove_front(&self, removal: &mut Removal, reason: RemovalReason, count: usize) -> Result<(), StorageError> {
        let first_base = self.segments.read().get(count).map_or(self.offsets().end, |first| first.base);
        self.sync_producer_snapshot(first_base)?;

        let new_start = if removal.is_local { Offset::ZERO } else { first_base };
        let change = |bounds: &mut Bounds| {
            self.raise_start_in(bounds, new_start);
            bounds.remove_front(first_base);
        };

        let is_saved = if self.config().tiering.is_some() && new_start > self.offsets().start {
            // Recovery would take the missing segments for remote ones. The caller retries with the reserve.
            self.shrink_bounds(&change)?;
            true
        } else {
            self.shrink_bounds_without_space(&change)?
        };

        // Advance the log start offset before the files are renamed to `.deleted`. A reader that then finds a file
        // missing will retry.
        let removed: Vec<Arc<Segment>> = {
            let mut segments = self.segments.write();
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

    /// Returns `file.delete.delay.ms`.
    pub(crate) fn delete_delay_ms(&self) -> i64 {
        let config: Arc<LogConfig> = self.config();
        config.file_delete_delay_ms
    }
}
