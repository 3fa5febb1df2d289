//! One partition's log.
//!
//! # Locking
//!
//! - `writer` serializes appends, rolls, truncations and retention.
//! - `segments` and `offsets` are held only briefly, so reads and flushes can run concurrently with an append.
//! - Flushes share `flushing`, and a truncation holds it exclusively.
//! - `derived` has its own short-lived locks, because the engine reads it. Its producer and epoch state changes only
//!   under `writer`.
//!
//! Lock order: `cleaning`, `flushing`, `writer`, `bounds_file`, `segments`, `offsets`.

mod aborted;
mod append;
mod bounds;
mod clean;
mod control;
mod damage;
mod erase;
mod export;
mod flush;
mod forecast;
mod future;
mod listing;
mod omissions;
mod open;
mod postponed_rolls;
mod read;
mod recover;
mod retention;
mod search;
mod truncate;
mod undo;
mod unflushed;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use ottla_protocol::ids::{LogId, Offset, PartitionId, ProducerId, Timestamp};
use ottla_storage_api::log::{DerivedState, DerivedStateWriter, EpochCache, LogConfig, ProducerState, StorageError};
use parking_lot::{Mutex, RecursiveRwLock, RwLock};

use crate::Disk;
use crate::dirty::DirtyTracker;
use crate::files::names::FileKind;
use crate::gaps::Gaps;
use crate::segment::{Segment, Shared};

pub(crate) use clean::DirtyTombstones;
pub(crate) use damage::LogScrubber;
pub(crate) use erase::Erasure;
pub(crate) use export::{Export, ExportedIndexes};
pub(crate) use flush::BegunFlush;
pub(crate) use future::FutureLog;
pub(crate) use open::OpenedLog;
pub(crate) use read::Destination;
pub(crate) use recover::Checkpointed;
pub(crate) use truncate::SaveEnd;

/// A partition's log.
#[derive(Debug)]
pub(crate) struct Log {
    shared: Shared,
    pub(crate) id: LogId,
    pub(crate) topic: Arc<str>,
    pub(crate) dir: PathBuf,
    config: RwLock<Arc<LogConfig>>,
    writer: Mutex<Writer>,
    /// The producer state and leader epoch cache. A move hands them over to the log in the other log directory.
    derived: Arc<DerivedStateWriter>,
    /// Sorted by base offset and never empty. The last segment is the active one.
    segments: RwLock<Vec<Arc<Segment>>>,
    offsets: Mutex<LogOffsets>,
    bounds_file: bounds::BoundsFile,
    /// The log start offset of a full truncation, while it is being checkpointed.
    pending_start: Mutex<Option<Offset>>,
    recovery_checkpoint: Mutex<flush::RecoveryCheckpoint>,
    /// Tracks unsynced directory entries and `partition.metadata`.
    dir_entries: DirtyTracker,
    /// Tracks leader epoch changes that are not yet written to the checkpoint file.
    epochs_file: DirtyTracker,
    /// Whether the log had a clean shutdown and was found unchanged when it was opened.
    was_closed_cleanly: bool,
    /// See [`unflushed`].
    has_unflushed_marker: AtomicBool,
    /// Whether the segments, the leader epochs or the producer state may have changed since the log was opened.
    is_modified: AtomicBool,
    /// Whether a segment has not rolled on time since the log was opened, because memory was short.
    has_postponed_roll: AtomicBool,
    /// Where the log ended at some earlier times, oldest first. Empty unless rolls are postponed.
    past_ends: Mutex<Vec<(Timestamp, Offset)>>,
    /// A copy of the gaps in the bounds, so that reads do not wait while that file is written.
    gaps: Mutex<Gaps>,
    /// Held by compaction, retention, erasure, truncation, the scrubber, repairs and the last step of a move.
    cleaning: Mutex<clean::PausedRound>,
    /// Set permanently when the log is closed or deleted. Aborts a running cleaning round and prevents new ones.
    is_cleaning_stopped: AtomicBool,
    /// Set while a truncation or a move waits for `cleaning`. Aborts the running round, which is retried later.
    is_cleaning_interrupted: AtomicBool,
    /// Prevents a truncation during a flush. Otherwise the flush could report batches appended after the truncation as
    /// durable. It is recursive, because a flush that holds it takes it again in [`Self::with_segments`].
    flushing: RecursiveRwLock<()>,
    /// Counts segment removals and replacements. An operation that fails during a removal is retried.
    removals: AtomicU64,
    /// Incremented when a truncation starts and ends. An operation that overlaps a truncation is retried, even if it
    /// succeeded.
    truncations: AtomicU64,
    /// Set when the log is deleted. Jobs that are still running may then fail, and their errors must not take the log
    /// directory offline.
    is_deleted: AtomicBool,
    /// Set along with `is_deleted` if a future log has replaced the log. Jobs that fail are then repeated on that log.
    is_moved: AtomicBool,
}

/// State guarded by the writer lock.
#[derive(Debug, Default)]
struct Writer {
    /// Set when an append or truncation fails on a full disk. Cleared by `resume_appends` or by a successful
    /// truncation, because in both cases the caller learns the current log end offset.
    rejects_appends: bool,
}

/// The offsets of a log. Invariants: `start <= high_watermark <= end` and `recovery_point <= end`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LogOffsets {
    pub(crate) start: Offset,
    pub(crate) high_watermark: Offset,
    pub(crate) recovery_point: Offset,
    pub(crate) end: Offset,
}

impl Log {
    pub(crate) fn offsets(&self) -> LogOffsets {
        *self.offsets.lock()
    }

    pub(crate) fn config(&self) -> Arc<LogConfig> {
        Arc::clone(&self.config.read())
    }

    pub(crate) fn configure(&self, config: Arc<LogConfig>) {
        *self.config.write() = config;
    }

    /// Returns the first offset in the segments. Tiered logs have earlier records in remote storage (KIP-405).
    pub(crate) fn local_start(&self) -> Offset {
        let offsets = self.offsets();
        let segments = self.segments.read();
        segments.first().map_or(offsets.start, |first| first.base.max(offsets.start))
    }

    /// Returns whether there may be offset gaps anywhere in the log.
    pub(crate) fn allows_gaps(&self) -> bool {
        self.allows_gaps_in(self.offsets().start)
    }

    /// Returns whether there may be offset gaps in the segment with this base offset.
    fn allows_gaps_in(&self, base: Offset) -> bool {
        self.gaps().allows_in(base) || self.config().cleanup_policy.compact
    }

    fn gaps(&self) -> Gaps {
        *self.gaps.lock()
    }

    pub(crate) const fn partition(&self) -> PartitionId {
        self.id.partition
    }

    /// Returns the total size of the batches in all segments.
    pub(crate) fn size_bytes(&self) -> u64 {
        self.segments.read().iter().map(|segment| segment.size_bytes()).sum()
    }

    /// Returns the producer state and leader epoch cache, which are shared with the engine.
    pub(crate) fn derived(&self) -> &DerivedState {
        self.derived.state()
    }

    /// Returns the leader epochs. Waits for an append in progress, which may still be rolled back.
    pub(crate) fn epochs(&self) -> EpochCache {
        let _writer = self.writer.lock();
        self.derived().epochs()
    }

    /// Returns a producer's state. Waits for an append in progress, which may still be rolled back.
    fn producer(&self, id: ProducerId) -> Option<ProducerState> {
        let _writer = self.writer.lock();
        self.derived().producer(id)
    }

    /// Returns the last stable offset: every transaction that began below it has a marker below the high watermark. The
    /// result may be below the log start offset.
    fn last_stable_offset(&self) -> Offset {
        let high_watermark = self.offsets().high_watermark;
        self.derived().first_unstable_offset(high_watermark).map_or(high_watermark, |first| first.min(high_watermark))
    }

    /// Sets the high watermark, clamped to the log's offset range. Returns whether it changed.
    pub(crate) fn update_high_watermark(&self, to: Offset) -> bool {
        let mut offsets = self.offsets.lock();
        let to = to.min(offsets.end).max(offsets.start);
        let changed = offsets.high_watermark != to;
        offsets.high_watermark = to;
        drop(offsets);

        if changed {
            self.derived.update_producers(|producers| producers.prune_completed_transactions(to));
        }

        changed
    }

    /// Persists a new log start offset and then applies it. The offset is capped at the log end offset. Returns the
    /// resulting log start offset.
    pub(crate) fn advance_start_durably(&self, to: Offset) -> Result<Offset, StorageError> {
        let LogOffsets { start, end, .. } = self.offsets();
        let start = start.max(to.min(end));
        if let Some(first) = self.segments_from(start).first() {
            // Once the new log start offset is durable, crash recovery deletes the segments before `first`.
            self.sync_producer_snapshot(first.base)?;
        }

        self.shrink_bounds(&|bounds| self.raise_start_in(bounds, start))?;
        Ok(self.advance_start(start))
    }

    /// Syncs the producer snapshot at `first_base` and the directory. Once the earlier segments are deleted, this
    /// snapshot is the only record of their producers.
    fn sync_producer_snapshot(&self, first_base: Offset) -> Result<(), StorageError> {
        self.sync_if_exists(&FileKind::ProducerSnapshot.path(&self.dir, first_base))?;
        self.sync_dir_entries()
    }

    /// Returns the log start offset to write to the checkpoint.
    pub(crate) fn start_to_save(&self) -> Offset {
        let pending = *self.pending_start.lock();
        pending.unwrap_or_else(|| self.offsets().start)
    }

    /// Advances the log start offset in memory, at most to the log end offset. Returns the resulting log start offset.
    pub(crate) fn advance_start(&self, to: Offset) -> Offset {
        let _writer = self.writer.lock();
        self.mark_modified();

        let start = {
            let mut offsets = self.offsets.lock();
            offsets.start = offsets.start.max(to.min(offsets.end));
            offsets.high_watermark = offsets.high_watermark.max(offsets.start);
            offsets.start
        };
        self.truncate_epochs_from_start(start);
        start
    }

    /// Removes the leader epochs below a new log start offset.
    fn truncate_epochs_from_start(&self, start: Offset) {
        let end = self.offsets().end;
        if self.derived.update_epochs(|epochs| epochs.truncate_to_log(start..end)) {
            self.epochs_file.mark_dirty();
        }
    }

    fn mark_modified(&self) {
        self.is_modified.store(true, Ordering::Release);
    }

    pub(crate) fn active_size_bytes(&self) -> u64 {
        self.active().size_bytes()
    }

    fn active(&self) -> Arc<Segment> {
        Arc::clone(self.segments.read().last().expect("an open log always has a segment"))
    }

    fn disk(&self) -> &dyn Disk {
        self.shared.disk.as_ref()
    }

    /// Invalidates the journal entries of all segments, before the partition directory is renamed.
    pub(crate) fn detach_from_journal(&self) -> Result<(), StorageError> {
        let segments = self.segments.read().clone();
        segments.iter().try_for_each(|segment| segment.detach_from_journal())
    }

    /// Marks the log as deleted, before the partition directory is renamed.
    pub(crate) fn mark_deleted(&self) {
        self.is_deleted.store(true, Ordering::Release);
        self.bounds_file.wait_for_write();
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.is_deleted.load(Ordering::Acquire)
    }

    /// Runs `job` with optimistic concurrency control.
    ///
    /// The job is retried if it failed while segments were being removed, because their files may have disappeared. It
    /// is also retried if the log was truncated in the meantime, because the result may refer to truncated batches.
    fn with_segments<T>(&self, job: impl Fn() -> Result<T, StorageError>) -> Result<T, StorageError> {
        loop {
            let (truncations, removals) = self.changes();
            let result = job();
            if result.is_err() {
                // Wait for a truncation that may be changing the files.
                drop(self.flushing.read());
            }

            let is_valid = result.is_ok() || self.removals.load(Ordering::Acquire) == removals;
            if is_valid && self.truncations.load(Ordering::Acquire) == truncations {
                return result;
            }
        }
    }

    /// Returns the counts of truncations and of segment removals.
    pub(crate) fn changes(&self) -> (u64, u64) {
        (self.truncations.load(Ordering::Acquire), self.removals.load(Ordering::Acquire))
    }

    fn file(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    fn parent(&self) -> &Path {
        self.dir.parent().unwrap_or(&self.dir)
    }
}
