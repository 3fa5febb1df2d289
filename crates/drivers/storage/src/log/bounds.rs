//! Keeps `ottla.bounds` true while the log changes (ADR 0030).
//!
//! The file never lists more than the disk has. So a change that removes anything is written first
//! ([`Log::shrink_bounds`]), and one that adds something is written once it is durable ([`Log::grow_bounds`]).
//!
//! Each change edits the previous bounds instead of deriving them from the log. Otherwise a concurrent change could
//! list a segment again that is about to be deleted.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{EpochCache, StorageError, StorageErrorKind};
use parking_lot::Mutex;

use super::Log;
use crate::coverage;
use crate::error::{IoResultExt, ignore_full_disk, missing};
use crate::files::bounds::{self, Bounds, Extent, IndexPrefix};
use crate::gaps::Gaps;
use crate::segment::Segment;

/// A log's bounds, and the state of their file.
#[derive(Debug, Default)]
pub(super) struct BoundsFile {
    /// `None` until the log's first roll, checkpoint, deletion or gap. Until then, the file is absent or has the
    /// unflushed default bounds. Locked during a write.
    bounds: Mutex<Option<Box<Bounds>>>,
    /// Whether the file lacks something that `bounds` has.
    is_behind: AtomicBool,
}

impl BoundsFile {
    /// Returns whether the file has to be written again. Does not block.
    pub(super) fn is_behind(&self) -> bool {
        self.is_behind.load(Ordering::Acquire)
    }

    /// Waits for a write in progress.
    pub(super) fn wait_for_write(&self) {
        drop(self.bounds.lock());
    }

    /// Returns the state for a copy of the log, which has no file yet.
    pub(super) fn for_copy(&self) -> Self {
        let bounds = self.bounds.lock().clone();
        Self { is_behind: AtomicBool::new(bounds.is_some()), bounds: Mutex::new(bounds) }
    }
}

impl Log {
    /// Makes the bounds describe a log that has just been recovered. `stored` is the content of the file, and `epochs`
    /// includes those of deleted records.
    pub(super) fn init_bounds(&self, stored: Option<Bounds>, epochs: EpochCache) -> Result<(), StorageError> {
        let stored = stored.filter(|stored| *stored != Bounds::default());
        let is_new = self.checkpoint_offset().max(self.active().base) == Offset::ZERO && self.gaps() == Gaps::default();
        if stored.is_none() && is_new {
            return Ok(());
        }

        let mut recovered = Bounds { epochs, ..self.initial_bounds() };
        recovered.extend(sealed_below(&self.segments.read(), self.checkpoint_offset()));
        recovered.checkpointed = self.index_prefix(self.checkpoint_offset());

        if let Some(stored) = &stored
            && stored.start == recovered.start
        {
            recovered.epoch_before_start = stored.epoch_before_start;
        }

        *self.bounds_file.bounds.lock() = stored.map(Box::new);
        self.shrink_bounds_without_space(&|bounds| bounds.clone_from(&recovered)).map(drop)
    }

    /// Tells a later recovery that this log is not inherited, before its first append.
    pub(super) fn record_new_log(&self) -> Result<(), StorageError> {
        let current = self.bounds_file.bounds.lock();
        if current.is_some() || self.id == LogId::METADATA || self.is_deleted() {
            return Ok(());
        }

        let written = bounds::write_default(self.disk(), &self.dir, self.id);
        ignore_full_disk(written.context("write", &self.file(bounds::NAME)))
    }

    /// Durably allows gaps, whatever `cleanup.policy` becomes. Must succeed before the first gap is written.
    pub(super) fn record_compaction(&self) -> Result<(), StorageError> {
        if !self.gaps().is_compacted {
            self.shrink_bounds(&|bounds| bounds.gaps.is_compacted = true)?;
            self.gaps.lock().is_compacted = true;
        }
        Ok(())
    }

    /// Records that the records that follow a truncation to `end` are not inherited.
    pub(super) fn limit_inherited(&self, end: Offset) -> Result<(), StorageError> {
        if end < self.gaps().inherited_end {
            self.grow_bounds(&|bounds| bounds.gaps.limit_inherited(end))?;
            self.gaps.lock().limit_inherited(end);
        }
        Ok(())
    }

    /// Persists a change before the caller applies it to the log. After an error, the bounds are unchanged.
    pub(super) fn shrink_bounds(&self, change: &dyn Fn(&mut Bounds)) -> Result<(), StorageError> {
        self.change_bounds(change, &Err).map(drop)
    }

    /// Like [`Log::shrink_bounds`], but also succeeds on a full disk, and then returns `false`. In that case the file
    /// keeps its log start offset and lists no segments, so recovery starts the log at its first remaining segment.
    pub(super) fn shrink_bounds_without_space(&self, change: &dyn Fn(&mut Bounds)) -> Result<bool, StorageError> {
        self.change_bounds(change, &|_| {
            coverage::BOUNDS_SHRINK_ON_FULL_DISK.hit();
            bounds::remove_body(self.disk(), &self.dir).context("truncate", &self.file(bounds::NAME))
        })
    }

    /// Persists a change that the log's files already have. On a full disk, housekeeping writes it later.
    pub(super) fn grow_bounds(&self, change: &dyn Fn(&mut Bounds)) -> Result<(), StorageError> {
        self.change_bounds(change, &|_| Ok(())).map(drop)
    }

    /// Adds the sealed segments below `durable_end` to the bounds.
    pub(super) fn record_sealed(&self, durable_end: Offset) -> Result<(), StorageError> {
        self.grow_bounds(&|bounds| bounds.extend(sealed_below(&self.segments.read(), durable_end)))
    }

    /// Records the leader epochs, and the sealed segments and transaction indexes below `durable_end`. The checkpoint
    /// may advance only if this succeeds. The caller must hold `flushing`.
    pub(super) fn record_checkpoint(&self, durable_end: Offset) -> Result<(), StorageError> {
        let change = |bounds: &mut Bounds| {
            bounds.extend(sealed_below(&self.segments.read(), durable_end));
            bounds.checkpointed = self.index_prefix(durable_end);
            bounds.epochs = self.derived().epochs();
        };
        self.change_bounds(&change, &Err).map(drop)
    }

    /// Describes the transaction index below `end`, if that offset is inside a segment whose index is intact.
    pub(super) fn index_prefix(&self, end: Offset) -> Option<IndexPrefix> {
        let segment = self.segments_from(end).into_iter().next().filter(|segment| segment.base < end)?;
        Some(IndexPrefix { base: segment.base, end, checksum: segment.txn_index.checksum_below(end)? })
    }

    /// Raises the log start offset in `bounds`. Must precede the truncation of the leader epoch cache.
    pub(super) fn raise_start_in(&self, bounds: &mut Bounds, start: Offset) {
        let before = Offset::new(start.get() - 1);
        bounds.raise_start(start, self.derived().with_epochs(|epochs| epochs.epoch_at(before)));
    }

    /// Gives a log that has no records the leader epoch of its last deleted one. That epoch is the only evidence that a
    /// longer log of an earlier epoch has diverged (ADR 0009).
    pub(super) fn restore_epoch_before_start(&self) {
        let bounds = self.bounds_file.bounds.lock();
        if let Some(bounds) = bounds.as_deref()
            && let Some(epoch) = bounds.epoch_before_start
            && bounds.start == self.offsets().end
            && self.derived.update_epochs(|epochs| epochs.assign(epoch, Offset::new(bounds.start.get() - 1)))
        {
            self.epochs_file.mark_dirty();
        }
    }

    /// Returns the checkpointed recovery point, if the next start could not derive it from the bounds.
    pub(crate) fn recovery_point_beyond_bounds(&self) -> Option<Offset> {
        let recovery_point = self.checkpoint_offset();
        let sealed_end = self.bounds_file.bounds.lock().as_deref().and_then(Bounds::sealed_end);
        (recovery_point > sealed_end.unwrap_or_else(|| self.local_start())).then_some(recovery_point)
    }

    /// Rewrites the file if it is damaged or missing.
    pub(super) fn repair_bounds_file(&self) -> Result<(), StorageError> {
        let current = self.bounds_file.bounds.lock();
        let Some(current) = current.as_deref() else { return Ok(()) };
        if bounds::read(self.disk(), &self.dir, self.id).as_ref() == Some(current) {
            return Ok(());
        }

        self.bounds_file.is_behind.store(true, Ordering::Release);
        ignore_full_disk(self.write_bounds(current))
    }

    /// Applies `change`, and returns whether the file has it. `on_full_disk` decides whether to continue if not.
    fn change_bounds(
        &self,
        change: &dyn Fn(&mut Bounds),
        on_full_disk: &dyn Fn(StorageError) -> Result<(), StorageError>,
    ) -> Result<bool, StorageError> {
        // Snapshots determine where the metadata log starts, and the quorum verifies its segments (ADR 0020).
        if self.id == LogId::METADATA {
            return Ok(false);
        }

        let mut current = self.bounds_file.bounds.lock();
        let mut changed = current.clone().unwrap_or_else(|| Box::new(self.initial_bounds()));
        change(&mut changed);

        if current.as_ref() != Some(&changed) || self.bounds_file.is_behind() {
            match self.write_bounds(&changed) {
                Err(error) if error.kind == StorageErrorKind::Full => {
                    on_full_disk(error)?;
                    self.bounds_file.is_behind.store(true, Ordering::Release);
                }
                other => other?,
            }

            *current = Some(changed);
        }

        Ok(!self.bounds_file.is_behind())
    }

    /// The caller must hold the lock on the bounds.
    fn write_bounds(&self, bounds: &Bounds) -> Result<(), StorageError> {
        if self.is_deleted() {
            // The directory's name may already belong to another log.
            return Err(missing(self.id));
        }

        bounds::write(self.disk(), &self.dir, self.id, bounds).context("write", &self.file(bounds::NAME))?;
        self.bounds_file.is_behind.store(false, Ordering::Release);
        Ok(())
    }

    /// Returns the log's bounds without any sealed segment.
    fn initial_bounds(&self) -> Bounds {
        let first_base = self.segments.read().first().map(|first| first.base);
        let omissions = self.derived().omissions();
        let mut bounds =
            Bounds { first_base, gaps: self.gaps(), omissions, epochs: self.derived().epochs(), ..Bounds::default() };
        self.raise_start_in(&mut bounds, self.offsets().start);
        bounds
    }
}

fn sealed_below(segments: &[Arc<Segment>], end: Offset) -> impl Iterator<Item = Extent> {
    let pairs = segments.iter().zip(segments.iter().skip(1));
    pairs.map(|(segment, next)| segment.extent(next.base)).take_while(move |extent| extent.end <= end)
}
