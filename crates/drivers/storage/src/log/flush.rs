//! Flushing and recovery checkpoints. Appends and reads run concurrently with a flush, but a truncation waits until the
//! flush has finished.

use std::io;
use std::path::Path;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use parking_lot::RecursiveRwLockReadGuard;

use super::{Log, LogOffsets};
use crate::disk::replace_file;
use crate::error::{IoResultExt, into_fatal};
use crate::files::names::FileKind;
use crate::files::producer_snapshot::Snapshot;
use crate::files::{checkpoint, partition_metadata};
use crate::segment::{Segment, remove_if_exists};
use crate::{EntryNumber, FileMode};

/// Interval for advancing the checkpoint within the active segment. Equals the default of Kafka's
/// `log.flush.offset.checkpoint.interval.ms`.
const CHECKPOINT_INTERVAL_MS: i64 = 60_000;
/// For a flushed log, the checkpoint also advances once the active segment has grown by this many bytes.
const CHECKPOINT_INTERVAL_BYTES: u64 = 64 << 20;
/// The checkpoint also advances once this many producers have expired. Recovery brings back every producer after the
/// checkpoint, so it could otherwise need far more memory than the log ever did.
const CHECKPOINT_EXPIRED_PRODUCERS: usize = 100;

/// The point at which recovery starts. It trails the in-memory recovery point, because the indexes, leader epochs and
/// producer state must be durable too, not only the batches.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RecoveryCheckpoint {
    /// Batches, indexes, leader epochs and producer state below this offset are durable.
    pub(super) offset: Offset,
    /// When the checkpoint last advanced.
    advanced_at: Option<Timestamp>,
    /// The size of the active segment at that time.
    active_bytes: u64,
    /// The offset of the producer snapshot taken for the checkpoint.
    snapshot: Option<Offset>,
    /// The number of producers that have expired since that snapshot.
    pub(super) expired_producers: usize,
}

impl RecoveryCheckpoint {
    /// Creates the checkpoint of a log that was just opened or reset.
    pub(super) const fn new(offset: Offset, snapshot: Option<Offset>) -> Self {
        Self { offset, advanced_at: None, active_bytes: 0, snapshot, expired_producers: 0 }
    }

    /// Lowers the checkpoint for a truncation to `end`.
    pub(super) fn lower(&mut self, end: Offset) {
        self.offset = self.offset.min(end);
        self.active_bytes = 0;
    }

    /// Records the offset of the latest producer snapshot.
    pub(super) const fn set_snapshot(&mut self, snapshot: Option<Offset>) {
        self.snapshot = snapshot;
    }
}

/// A flush that has yet to sync the journal.
pub(crate) struct BegunFlush<'a> {
    log: &'a Log,
    _flushing: RecursiveRwLockReadGuard<'a, ()>,
    /// `None` if the records are already durable.
    synced: Option<SyncedSegments>,
}

/// The segment files are durable below `end`, except for what the journal has up to `last_entry`.
#[derive(Debug, Clone, Copy)]
struct SyncedSegments {
    end: Offset,
    last_entry: EntryNumber,
}

impl BegunFlush<'_> {
    /// Returns the recovery point. May be repeated if the disk was too full to write the journal.
    pub(crate) fn finish(&self) -> Result<Offset, StorageError> {
        if let Some(synced) = self.synced {
            self.log.complete_flush(synced)?;
        }

        self.log.unmark_if_flushed()?;
        Ok(self.log.offsets().recovery_point)
    }
}

impl Log {
    /// Flushes the log to its end, unless everything below `up_to` is already durable. Returns the recovery point.
    ///
    /// A failed fsync is never reported as a disk-full error, because callers may retry after that error and an fsync
    /// cannot be retried safely.
    pub(crate) fn flush(&self, up_to: Offset) -> Result<Offset, StorageError> {
        self.begin_flush(up_to)?.finish()
    }

    /// Does the part of [`Self::flush`] that precedes the journal's fsync. One such fsync then serves all logs whose
    /// flush has begun, whatever they append in the meantime.
    pub(crate) fn begin_flush(&self, up_to: Offset) -> Result<BegunFlush<'_>, StorageError> {
        let flushing = self.flushing.read();
        let LogOffsets { recovery_point, end, .. } = self.offsets();
        let synced = if up_to > recovery_point { Some(self.sync_segments(recovery_point, end)?) } else { None };
        Ok(BegunFlush { log: self, _flushing: flushing, synced })
    }

    /// Returns whether syncing the journal is enough to flush this log.
    pub(crate) fn relies_on_journal(&self) -> bool {
        self.active().relies_on_journal()
    }

    /// Advances the checkpoint past the sealed segments. Also advances it into the active segment if new data was
    /// flushed and either `CHECKPOINT_INTERVAL_MS` or `CHECKPOINT_INTERVAL_BYTES` has been reached, or after
    /// `CHECKPOINT_EXPIRED_PRODUCERS`. Returns whether the checkpoint moved.
    pub(crate) fn maybe_advance_checkpoint(&self, now: Timestamp) -> Result<bool, StorageError> {
        let _flushing = self.flushing.read();
        let active = {
            // Wait for an append in progress, because a segment that it creates may still be rolled back.
            let _writer = self.writer.lock();
            self.active()
        };

        let mut moved = false;
        if self.recovery_checkpoint.lock().offset < active.base {
            self.save_epochs()?;
            self.flush_to(self.checkpoint_offset(), active.base)?;
            self.record_checkpoint(active.base)?;

            let mut checkpoint = self.recovery_checkpoint.lock();
            *checkpoint =
                RecoveryCheckpoint { offset: active.base, advanced_at: Some(now), active_bytes: 0, ..*checkpoint };
            drop(checkpoint);
            moved = true;
        } else if self.bounds_file.is_behind() {
            self.record_sealed(active.base)?;
        }

        let checkpoint = *self.recovery_checkpoint.lock();
        // Also treat the checkpoint as due if the clock has moved backwards, so that the jump does not delay it.
        let is_due_by_time = checkpoint
            .advanced_at
            .is_none_or(|at| now < at || now.get().saturating_sub(at.get()) >= CHECKPOINT_INTERVAL_MS);

        let is_due_by_size = active.size_bytes().saturating_sub(checkpoint.active_bytes) >= CHECKPOINT_INTERVAL_BYTES;
        let has_flushed = self.offsets().recovery_point > checkpoint.offset;
        if (has_flushed && (is_due_by_time || is_due_by_size)) || self.has_many_expired_producers(&checkpoint) {
            self.advance_checkpoint(now)?;
            moved = true;
        }

        Ok(moved)
    }

    /// Advances the checkpoint past the known damage, and returns whether it moved. Beyond the checkpoint, crash
    /// recovery would take a lost write for a torn one, and truncate the acknowledged records after it.
    pub(crate) fn checkpoint_damage(&self) -> Result<bool, StorageError> {
        let _flushing = self.flushing.read();
        let checkpoint = self.checkpoint_offset();
        let is_exposed = checkpoint < self.offsets().end
            && self.derived().damage().ranges.iter().any(|range| range.offsets.end > checkpoint);
        if is_exposed {
            self.advance_checkpoint(Timestamp::default())?;
        }
        Ok(is_exposed)
    }

    /// Returns whether the checkpoint is below the recovery point or the active segment's base offset, or the bounds
    /// have yet to be written, or many producers have expired since.
    pub(crate) fn is_checkpoint_behind(&self) -> bool {
        let checkpoint = *self.recovery_checkpoint.lock();
        checkpoint.offset < self.active().base
            || checkpoint.offset < self.offsets().recovery_point
            || self.bounds_file.is_behind()
            || self.has_many_expired_producers(&checkpoint)
    }

    fn has_many_expired_producers(&self, checkpoint: &RecoveryCheckpoint) -> bool {
        checkpoint.expired_producers >= CHECKPOINT_EXPIRED_PRODUCERS && checkpoint.offset < self.offsets().end
    }

    /// Returns the offset to write to `recovery-point-offset-checkpoint`.
    pub(crate) fn checkpoint_offset(&self) -> Offset {
        self.recovery_checkpoint.lock().offset
    }

    /// Advances the checkpoint to the log end offset, after persisting the batches, indexes, leader epochs and producer
    /// state. The caller must hold `flushing`.
    fn advance_checkpoint(&self, now: Timestamp) -> Result<(), StorageError> {
        let (active, end, producers) = {
            let _writer = self.writer.lock();
            (self.active(), self.offsets().end, Snapshot::from_state(self.derived()))
        };

        let snapshot = FileKind::ProducerSnapshot.path(&self.dir, end);
        if end > Offset::ZERO && self.segments.read().first().is_some_and(|first| first.base == end) {
            // Without any batch, the snapshot at this offset is the only record of the producers.
            replace_file(self.disk(), &snapshot, &producers.encode()).context("write", &snapshot)?;
        } else {
            producers.write(self.disk(), &snapshot, true).context("write", &snapshot)?;
        }

        let flushed = self.flush_with_indexes(&active, end);
        if flushed.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Full) {
            // Remove the new snapshot to free its space. The next attempt takes another one.
            let kept = self.recovery_checkpoint.lock().snapshot;
            self.drop_snapshot(Some(end), kept.unwrap_or(Offset::ZERO))?;
        }

        flushed?;

        let last = {
            let mut checkpoint = self.recovery_checkpoint.lock();
            let last = checkpoint.snapshot.replace(end);
            *checkpoint = RecoveryCheckpoint {
                offset: end,
                advanced_at: Some(now),
                active_bytes: active.size_bytes(),
                expired_producers: 0,
                ..*checkpoint
            };

            last
        };

        // An append may have sealed the segment at `end` in the meantime.
        self.record_sealed(end)?;
        self.drop_snapshot(last, end)
    }

    fn flush_with_indexes(&self, active: &Segment, end: Offset) -> Result<(), StorageError> {
        // Completing the indexes may create their files, so do it before syncing the directory.
        active.complete_indexes()?;
        active.sync_indexes()?;
        self.dir_entries.mark_dirty();
        self.save_epochs()?;
        self.flush_to(self.checkpoint_offset(), end)?;
        self.record_checkpoint(end)
    }

    /// Removes a superseded snapshot, unless it is at a segment's base offset.
    fn drop_snapshot(&self, old: Option<Offset>, new: Offset) -> Result<(), StorageError> {
        match old.filter(|old| *old != new && self.segments.read().iter().all(|segment| segment.base != *old)) {
            Some(old) => remove_if_exists(self.disk(), &FileKind::ProducerSnapshot.path(&self.dir, old)),
            None => Ok(()),
        }
    }

    fn flush_to(&self, from: Offset, to: Offset) -> Result<(), StorageError> {
        self.complete_flush(self.sync_segments(from, to)?)
    }

    fn complete_flush(&self, synced: SyncedSegments) -> Result<(), StorageError> {
        self.shared.journal.flush(synced.last_entry).context("flush the journal in", self.parent())?;

        match self.save_epochs() {
            // A full disk is safe to ignore: recovery rebuilds the epochs beyond the checkpoint, and the checkpoint
            // cannot advance until the epoch file is written.
            Err(error) if error.kind == StorageErrorKind::Full => {}
            other => other?,
        }

        self.sync_dir_entries()?;
        let mut offsets = self.offsets.lock();
        offsets.recovery_point = offsets.recovery_point.max(synced.end.min(offsets.end));
        Ok(())
    }

    fn sync_segments(&self, from: Offset, to: Offset) -> Result<SyncedSegments, StorageError> {
        self.with_segments(|| {
            // Include a segment that ends exactly at `from`. If it was sealed after the last flush, the files written
            // by the roll are unsynced.
            let segments = self.segments_from(Offset::new(from.get() - 1));

            let mut last_entry = EntryNumber::NONE;
            for (at, segment) in segments.iter().enumerate() {
                if segment.state().next_offset < from || segment.base >= to {
                    continue;
                }

                let synced = segment.file()?.sync_outside_journal();
                last_entry = last_entry.max(synced.map_err(into_fatal).context("flush", segment.path())?);

                if let Some(next) = segments.get(at + 1) {
                    segment.sync_sealed_indexes()?;
                    // Tolerate a missing snapshot, because retention may have deleted it in the meantime.
                    self.sync_if_exists(&FileKind::ProducerSnapshot.path(&self.dir, next.base))?;
                }
            }

            Ok(SyncedSegments { end: to, last_entry })
        })
    }

    pub(super) fn sync_if_exists(&self, path: &Path) -> Result<(), StorageError> {
        match self.disk().open(path, FileMode::Write) {
            Ok(file) => file.sync_data().map_err(into_fatal).context("flush", path),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error).context("open", path),
        }
    }

    /// Rewrites the leader epoch checkpoint if it is damaged, or if `is_corrected` says that the epochs in it were
    /// wrong. An idle log has no flush that would do so.
    pub(super) fn repair_epochs_file(&self, is_corrected: bool) -> Result<(), StorageError> {
        let _flushing = self.flushing.read();
        let saved = checkpoint::read_epochs(self.disk(), &self.file(checkpoint::LEADER_EPOCHS));
        if is_corrected {
            self.grow_bounds(&|bounds| bounds.epochs = self.derived().epochs())?;
        } else if saved.is_ok_and(|saved| saved == self.epochs().entries()) {
            return Ok(());
        }

        self.epochs_file.mark_dirty();
        self.save_epochs()
    }

    /// Writes the leader epoch checkpoint if it is dirty.
    fn save_epochs(&self) -> Result<(), StorageError> {
        self.epochs_file.persist(|| {
            let epochs = self.epochs();
            let path = self.file(checkpoint::LEADER_EPOCHS);
            checkpoint::write_epochs(self.disk(), &path, epochs.entries()).context("write", &path)
        })
    }

    /// Syncs `partition.metadata`, the partition directory and its parent, if directory entries have changed.
    pub(crate) fn sync_dir_entries(&self) -> Result<(), StorageError> {
        self.dir_entries.persist(|| {
            self.sync_if_exists(&self.file(partition_metadata::NAME))?;
            self.sync_dir(&self.dir)?;
            self.sync_dir(self.parent())
        })
    }

    pub(super) fn sync_dir(&self, dir: &Path) -> Result<(), StorageError> {
        self.disk().sync_dir(dir).map_err(into_fatal).context("flush", dir)
    }

    /// Flushes and checkpoints the log for a clean shutdown, so that the next startup reads almost nothing.
    ///
    /// A checkpoint takes several fsyncs, so it is skipped for an unmodified log that either was closed cleanly last
    /// time or ends at offset 0.
    pub(crate) fn close(&self) -> Result<(), StorageError> {
        let _cleaning = self.stop_cleaning();
        let _flushing = self.flushing.read();

        let active = self.active();
        let is_modified = self.is_modified.load(Ordering::Acquire);
        if is_modified || (!self.was_closed_cleanly && self.offsets().end > Offset::ZERO) {
            self.advance_checkpoint(Timestamp::default())?;
        } else if !self.was_closed_cleanly {
            // Sync the indexes anyway, because recovery may have truncated them.
            active.sync_indexes()?;
            self.sync_dir_entries()?;
        }

        active.close_indexes();
        self.store_arrivals();
        Ok(())
    }
}
