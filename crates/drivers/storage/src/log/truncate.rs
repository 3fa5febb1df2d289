//! Log truncation, either to an offset or in full.
//!
//! After a crash, flushed batches that were truncated must neither reappear nor be reported as lost. Truncation
//! therefore lowers the checkpoints and the bounds first, then durably deletes whole segments newest first, and finally
//! truncates the last remaining segment. A crash at any step leaves a prefix of the log.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_storage_api::log::{EpochCache, LogRestart, ProducerTable, StorageError, StorageErrorKind};

use super::append::create_segment;
use super::flush::RecoveryCheckpoint;
use super::recover::{Recovery, remove_derived_state_files};
use super::{Checkpointed, Log, LogOffsets};
use crate::coverage;
use crate::disk::replace_file;
use crate::error::{IoResultExt, corrupt, failed_midway};
use crate::files::bounds::Bounds;
use crate::files::names::FileKind;
use crate::files::{checkpoint, producer_snapshot};
use crate::segment::{Segment, SegmentState, Step};

/// A callback that durably writes the log directory's checkpoint files. It receives the new log end offset. Before
/// calling it, truncation caps the in-memory high watermark and recovery point at that offset. If the disk is full, the
/// log remains unchanged.
pub(crate) type SaveEnd<'a> = &'a dyn Fn(Offset) -> Result<(), StorageError>;

impl Log {
    /// Removes everything at or above `to`, including the whole batch that contains `to`. If `to` is below the log
    /// start offset, the log becomes empty and starts at `to`. If it is among the remote records, the log becomes empty
    /// and keeps its start offset.
    pub(crate) fn truncate(&self, to: Offset, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        self.exclusively(|| self.truncate_to(to, save_end))
    }

    /// Removes all records and continues the log after the remote ones. A crash leaves a prefix of the log, an empty
    /// log at the new log start offset, or the result.
    pub(crate) fn restart(&self, restart: &LogRestart, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        let LogRestart { log_start_offset: start, prefix, .. } = restart;
        let at = prefix.end_offset;
        let epochs = prefix.epochs.slice(&(*start..prefix.end_offset));

        let producers = match producer_snapshot::decode(&prefix.producer_snapshot) {
            Some(producers) if *start < at => producers,
            Some(_) | None => return Err(corrupt("restart", self.dir.display(), "the remote state is invalid")),
        };
        self.exclusively(|| {
            self.empty_at(*start, save_end)?;
            self.shrink_bounds_without_space(&|bounds| bounds.first_base = None)?;

            // Without a segment, recovery discards the files that are written next.
            self.remove_last(&[self.active()]).map_err(failed_midway)?;

            let files = [
                (FileKind::ProducerSnapshot.path(&self.dir, at), prefix.producer_snapshot.to_vec()),
                (self.file(checkpoint::LEADER_EPOCHS), checkpoint::encode_epochs(epochs.entries()).into_bytes()),
            ];
            for (path, content) in &files {
                replace_file(self.disk(), path, content).context("write", path).map_err(failed_midway)?;
            }

            let created = Arc::new(create_segment(&self.shared, &self.dir, at, &self.config()).map_err(failed_midway)?);
            self.sync_dir(&self.dir)?;
            self.derived.update_producers(|current| *current = producers);
            self.derived.update_epochs(|current| *current = epochs);

            let mut segments = self.segments.write();
            *segments = vec![created];
            *self.offsets.lock() = LogOffsets { start: *start, high_watermark: at, recovery_point: at, end: at };
            *self.recovery_checkpoint.lock() = RecoveryCheckpoint::new(at, Some(at));
            drop(segments);

            self.grow_bounds(&|bounds| {
                bounds.first_base = Some(at);
                bounds.epochs = self.derived().epochs();
            })
        })
    }

    /// Removes all records and restarts the log at `at`.
    pub(crate) fn truncate_fully(&self, at: Offset, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        self.exclusively(|| self.empty_at(at, save_end))
    }

    fn empty_at(&self, at: Offset, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        let LogOffsets { start, end, .. } = self.offsets();
        if start < at && at <= end {
            // Truncate to `start` first. `reset_to` checkpoints `at` as the log start offset and then deletes the
            // segments. After a crash between those steps, recovery discards only the segments that end below `at`,
            // so records at or above `at` would otherwise survive.
            self.truncate_to(start, save_end)?;
        }
        self.reset_to(at, save_end)
    }

    /// Runs `change` while appends, flushes, compaction and retention are excluded.
    fn exclusively(&self, change: impl FnOnce() -> Result<(), StorageError>) -> Result<(), StorageError> {
        let _cleaning = self.interrupt_cleaning();
        let _flushing = self.flushing.write();
        let mut writer = self.writer.lock();
        self.mark_modified();

        let result = change().and_then(|()| self.limit_inherited(self.offsets().end));
        self.truncations.fetch_add(1, Ordering::AcqRel);

        if self.derived().has_damage() {
            self.publish_damage();
        }

        match &result {
            Ok(()) => writer.rejects_appends = false,
            // Reject in-flight appends, because their offsets assume that the truncation succeeded.
            Err(error) => writer.rejects_appends |= error.kind == StorageErrorKind::Full,
        }

        result
    }

    fn truncate_to(&self, to: Offset, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        let LogOffsets { start, end, .. } = self.offsets();
        if to >= end {
            return Ok(());
        }

        // The producer state is unknown between the log start offset and the local one. Restarting there would also
        // raise the log start offset.
        if to < self.local_start() {
            coverage::TRUNCATION_BELOW_LOG_START.hit();
            return self.reset_to(to.min(start), save_end);
        }

        let segments = self.segments_from(to);
        let (last, removed) = segments.split_first().expect("an open log always has a segment");
        let before = last.state_before(to)?;
        let end = before.next_offset;
        if end < start {
            // The log start offset was inside the truncated batch, so restart the log, empty, at that offset.
            return self.reset_to(start, save_end);
        }

        let producers = self.producers_from(last, before.size_bytes, removed)?;
        self.lower_checkpoints(end, save_end, &|bounds| {
            bounds.sealed.retain(|extent| extent.end <= last.base);
            bounds.checkpointed = self.index_prefix(self.checkpoint_offset());
        })?;
        self.truncate_in_memory(last, before, LogOffsets { end, ..self.offsets() });

        if self.derived.update_epochs(|epochs| epochs.truncate_end(end)) {
            self.epochs_file.mark_dirty();
        }

        self.restore_epoch_before_start();
        self.remove_last(removed).map_err(failed_midway)?;
        last.truncate_to(before).map_err(failed_midway)?;
        self.restore_producers(producers, end).map_err(failed_midway)
    }

    /// Empties the log and restarts it at `at`, which must be at or below the log start offset, or above the log end
    /// offset.
    fn reset_to(&self, at: Offset, save_end: SaveEnd<'_>) -> Result<(), StorageError> {
        let segments = self.segments.read().clone();
        let first = segments.first().expect("an open log always has a segment");

        // `partition.metadata` must be durable before the checkpoints refer to this log.
        self.sync_dir_entries()?;
        *self.pending_start.lock() = Some(at);

        let saved = self.lower_checkpoints(at, save_end, &|bounds| {
            *bounds = Bounds { start: at, gaps: bounds.gaps, omissions: bounds.omissions, ..Bounds::default() }
        });
        if saved.is_ok() {
            let offsets = LogOffsets { start: at, high_watermark: at, recovery_point: at, end: at };
            self.truncate_in_memory(first, SegmentState::empty(first.base), offsets);
            *self.recovery_checkpoint.lock() = RecoveryCheckpoint::new(at, None);
        }

        *self.pending_start.lock() = None;
        saved?;
        self.derived.update_producers(|producers| *producers = ProducerTable::default());
        self.derived.update_epochs(EpochCache::clear);
        self.epochs_file.mark_dirty();
        self.remove_last(&segments).map_err(failed_midway)?;
        remove_derived_state_files(self.disk(), &self.dir).map_err(failed_midway)?;

        let created = create_segment(&self.shared, &self.dir, at, &self.config()).map_err(failed_midway)?;
        *self.segments.write() = vec![Arc::new(created)];
        self.sync_dir(&self.dir)?;
        self.grow_bounds(&|bounds| bounds.first_base = Some(at))
    }

    /// Lowers the high watermark and the recovery point to `end` and persists them, and then a `change` of the bounds.
    /// Restores the old values on error.
    fn lower_checkpoints(
        &self,
        end: Offset,
        save_end: SaveEnd<'_>,
        change: &dyn Fn(&mut Bounds),
    ) -> Result<(), StorageError> {
        let offsets = self.offsets();
        let checkpoint = *self.recovery_checkpoint.lock();
        let high_watermark = offsets.high_watermark.min(end);
        let recovery_point = offsets.recovery_point.min(end);
        *self.offsets.lock() = LogOffsets { high_watermark, recovery_point, ..offsets };
        self.recovery_checkpoint.lock().lower(end);

        let saved = save_end(end).and_then(|()| self.shrink_bounds(change));
        if saved.is_err() {
            *self.offsets.lock() = offsets;
            *self.recovery_checkpoint.lock() = checkpoint;
        }

        saved
    }

    /// Truncates the in-memory state so that `last` is the active segment. The caller then truncates the files.
    fn truncate_in_memory(&self, last: &Segment, state: SegmentState, offsets: LogOffsets) {
        let mut segments = self.segments.write();
        // Increment first, so that any reader that observes part of the change retries.
        self.truncations.fetch_add(1, Ordering::AcqRel);
        segments.retain(|segment| segment.base <= last.base);
        last.restore_state(state);
        *self.offsets.lock() = offsets;
    }

    /// Returns the producers that have a batch at or after `position` in the segment `last`, or anywhere in the
    /// `removed` segments.
    fn producers_from(
        &self,
        last: &Arc<Segment>,
        position: u64,
        removed: &[Arc<Segment>],
    ) -> Result<OrdSet<ProducerId>, StorageError> {
        let mut found = OrdSet::new();
        for (segment, from) in [(last, position)].into_iter().chain(removed.iter().map(|segment| (segment, 0))) {
            let mut scanner = segment.scanner_from(from)?;
            loop {
                match scanner.next_header() {
                    Ok(Step::Batch { header, .. }) => found.extend(header.producer_id),
                    Ok(Step::End) => break,
                    Ok(Step::Corrupt { .. }) | Err(_) => {
                        // The producer of a corrupt batch is unknown, so include all producers.
                        self.derived().for_each_producer(|id, _| found.extend([id]));
                        return Ok(found);
                    }
                }
            }
        }

        Ok(found)
    }

    /// Restores the given producers to their state at `end`.
    fn restore_producers(&self, producers: OrdSet<ProducerId>, end: Offset) -> Result<(), StorageError> {
        let segments = self.segments.read().clone();
        let bases: Vec<Offset> = segments.iter().map(|segment| segment.base).collect();
        let config = self.config();
        let mut recovery = Recovery::new(&self.shared, &self.dir, &config, Checkpointed::default(), &bases);
        let states = recovery.states_at(producers, &segments, end)?;

        // Make the next flush sync the directory. `states_at` deleted the producer snapshots above `end`, and a crash
        // must not bring them back once the log has grown past their offsets.
        self.dir_entries.mark_dirty();
        self.derived.update_producers(|producers| producers.undo(end, states));
        self.recovery_checkpoint.lock().set_snapshot(recovery.snapshot);
        self.check_replay(recovery.snapshot.unwrap_or(Offset::ZERO))
    }
}
