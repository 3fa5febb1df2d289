//! Log recovery, which runs whenever a log is opened.
//!
//! | shutdown | below the recovery point | beyond the recovery point |
//! |---|---|---|
//! | clean | trusted | trusted; the index locates the end of the last segment |
//! | unclean | trusted | every batch is validated, and the log is truncated at the first torn write |
//!
//! A clean shutdown is treated as unclean if the log no longer ends at its recovery point, or if there is no producer
//! snapshot at that offset. This keeps recovery idempotent: two startups on the same files produce the same log, even
//! if the files are corrupt.
//!
//! Producer state is rebuilt from the latest snapshot and the batch headers after it. Checkpointing a recovery point
//! takes a snapshot and syncs the indexes ([`Log::advance_checkpoint`](super::Log::advance_checkpoint)), so recovery
//! normally starts reading at the last index entry below the recovery point.

mod check;
mod epochs;
mod load;
mod producers;
mod transactions;

use std::path::{Path, PathBuf};

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DerivedStateWriter, EpochCache, LogConfig, ProducerTable, StorageError};

pub(super) use self::producers::{apply, for_each_batch, latest_snapshot, replay};
use super::listing::Listing;
use super::{LogOffsets, Shared};
use crate::Disk;
use crate::coverage;
use crate::error::{IoResultExt, into_fatal};
use crate::files::checkpoint;
use crate::files::names::{FileKind, parse_segment_file};
use crate::gaps::Gaps;
use crate::segment::{Segment, remove_if_exists};

/// A log's entries in the checkpoint files of its log directory. Its bounds, if it has any, override them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Checkpointed {
    pub(crate) start: Option<Offset>,
    /// The segments below this base offset were being deleted. Only the bounds have this value.
    pub(crate) first_base: Option<Offset>,
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) recovery_point: Option<Offset>,
    /// Whether the log directory was shut down cleanly, so that no recovery is needed.
    pub(crate) is_clean: bool,
    /// Only the bounds have this value.
    pub(crate) gaps: Gaps,
}

/// The state of a log recovery in progress. [`Recovery::run`] takes it through these steps:
///
/// 1. Load the segments, and rebuild the missing indexes below the recovery point ([`load`]).
/// 2. Restore the leader epochs below the recovery point ([`epochs`]).
/// 3. Unless the shutdown was clean, validate the batches beyond the recovery point ([`check`]).
/// 4. Derive the log's offsets, and restore the transactions that hold back the last stable offset ([`transactions`]).
///
/// # Invariants
///
/// - No batch is applied to `producers` twice: they cover exactly the batches below `producers_at`, plus those that
///   step 3 has validated since.
/// - Truncated bytes are kept in a file, unless they are only a torn write at the end of a segment.
/// - The recovered log has a segment, and its start offset ≤ its high watermark ≤ its end offset.
pub(super) struct Recovery<'a> {
    shared: &'a Shared,
    dir: &'a Path,
    config: &'a LogConfig,
    checkpointed: Checkpointed,
    /// The base offsets of the segments, sorted.
    bases: &'a [Offset],
    epochs: EpochCache,
    /// The content of the leader epoch checkpoint.
    checkpointed_epochs: EpochCache,
    /// Whether no file had usable leader epochs, so that `epochs` comes from the batch headers.
    has_rebuilt_epochs: bool,
    producers: ProducerTable,
    /// Batches below this offset have been applied to `producers`.
    producers_at: Offset,
    /// The offset of the producer snapshot that was loaded.
    pub(super) snapshot: Option<Offset>,
    /// The end of the last gap between the intact batches that recovery has read.
    last_gap_end: Offset,
    truncated_bytes: u64,
    kept_files: Vec<PathBuf>,
    /// Set if a batch that was not torn had to be truncated. The log had reached at least this offset.
    lost_below: Option<Offset>,
}

/// The result of a log recovery.
pub(super) struct Recovered {
    pub(super) segments: Vec<Segment>,
    pub(super) derived: DerivedStateWriter,
    /// The leader epochs, including the known ones below the log start offset.
    pub(super) all_epochs: EpochCache,
    pub(super) offsets: LogOffsets,
    pub(super) gaps: Gaps,
    pub(super) truncated_bytes: u64,
    /// The files that keep truncated bytes.
    pub(super) kept_files: Vec<PathBuf>,
    /// An offset that the log is known to have reached, if it now ends below it.
    pub(super) lost_below: Option<Offset>,
    /// Whether the log is unchanged since a clean shutdown.
    pub(super) is_clean: bool,
    /// Whether the leader epoch checkpoint must be rewritten.
    pub(super) epochs_changed: bool,
    /// The offset of the producer snapshot that was loaded.
    pub(super) snapshot: Option<Offset>,
}

impl<'a> Recovery<'a> {
    pub(super) fn new(
        shared: &'a Shared,
        dir: &'a Path,
        config: &'a LogConfig,
        checkpointed: Checkpointed,
        bases: &'a [Offset],
    ) -> Self {
        // If the leader epoch checkpoint is missing or unreadable, the epochs are rebuilt from the batches.
        let epochs = checkpoint::read_epochs(shared.disk.as_ref(), &dir.join(checkpoint::LEADER_EPOCHS));
        Self {
            shared,
            dir,
            config,
            checkpointed,
            bases,
            epochs: EpochCache::default(),
            checkpointed_epochs: EpochCache::from_entries(epochs.unwrap_or_default()),
            has_rebuilt_epochs: false,
            producers: ProducerTable::default(),
            producers_at: Offset::ZERO,
            snapshot: None,
            last_gap_end: Offset::ZERO,
            truncated_bytes: 0,
            kept_files: Vec::new(),
            lost_below: None,
        }
    }
}

impl Recovery<'_> {
    /// Recovers the log whose files are in `listing`.
    pub(super) fn run(mut self, listing: &Listing) -> Result<Recovered, StorageError> {
        // Unlike the leader epoch checkpoint, the bounds have a checksum.
        let bounds = listing.bounds.as_ref().filter(|bounds| bounds.first_base.is_some());
        self.epochs = bounds.map_or(&self.checkpointed_epochs, |bounds| &bounds.epochs).clone();

        let (mut segments, clean_end) = self.load(&listing.marked, bounds)?;
        // If the log changed after the shutdown, the clean shutdown marker cannot be trusted.
        self.checkpointed.is_clean = self.checkpointed.is_clean && self.matches_clean_shutdown(clean_end)?;

        // Below the recovery point, keep the stored epochs, which were written before the recovery point advanced. They
        // are more reliable than the batches, because the CRC does not cover a batch's leader epoch.
        self.epochs.truncate_end(self.recovery_point());

        self.has_rebuilt_epochs = !self.are_epochs_usable(&segments, bounds.is_some())?;
        if self.has_rebuilt_epochs {
            self.rebuild_epochs(&segments, self.recovery_point())?;
        }

        let end = if self.checkpointed.is_clean { self.recovery_point() } else { self.check(&mut segments)? };
        self.finish(segments, end)
    }

    /// Returns whether the stored leader epochs can be used below the recovery point. Epochs without a checksum, in a
    /// log that another program may have written, are compared with the batches first.
    fn are_epochs_usable(&self, segments: &[Segment], has_checksum: bool) -> Result<bool, StorageError> {
        if self.epochs.entries().is_empty() {
            return Ok(false);
        }
        if has_checksum || self.checkpointed.gaps != Gaps::UNKNOWN {
            return Ok(true);
        }

        self.do_batches_confirm_epochs(segments)
    }

    /// Returns whether the log is unchanged since its clean shutdown: it ends with a complete batch at its recovery
    /// point, and has a producer snapshot at that offset.
    fn matches_clean_shutdown(&mut self, clean_end: Option<Offset>) -> Result<bool, StorageError> {
        let end = self.recovery_point();
        if clean_end != Some(end) {
            return Ok(false);
        }

        let (producers, snapshot_at) = self.load_snapshot(end)?;
        self.producers = producers;
        Ok(snapshot_at == end)
    }

    fn recovery_point(&self) -> Offset {
        self.checkpointed.recovery_point.unwrap_or(Offset::ZERO)
    }

    /// Deletes segments newest first, syncing the directory after each one. This way a crash cannot leave a hole in the
    /// log. The deleted segments also cannot reappear after later appends.
    fn remove_last(&self, removed: &[Segment]) -> Result<(), StorageError> {
        let disk = self.shared.disk.as_ref();
        for segment in removed.iter().rev() {
            segment.remove()?;
            disk.sync_dir(self.dir).map_err(into_fatal).context("flush", self.dir)?;
        }
        Ok(())
    }

    /// Resets the log to be empty at `start`, and removes its producer and epoch history. Used when the log has no
    /// segment or ends below its log start offset.
    fn reset(&mut self, removed: &[Segment], start: Offset) -> Result<Segment, StorageError> {
        coverage::RECOVERY_RESETS_LOG.hit();
        self.remove_last(removed)?;
        remove_derived_state_files(self.shared.disk.as_ref(), self.dir)?;
        self.producers = ProducerTable::default();
        self.snapshot = None;
        self.epochs.clear();
        self.checkpointed_epochs.clear();
        Segment::create(self.shared, self.dir, start)
    }

    /// Derives the log's offsets and state from its valid segments, which end at `end`.
    fn finish(mut self, mut segments: Vec<Segment>, end: Offset) -> Result<Recovered, StorageError> {
        let start = self.checkpointed.start.unwrap_or(Offset::ZERO);
        if segments.is_empty() || end < start {
            segments = vec![self.reset(&segments, start)?];
        }

        let end = end.max(start);
        let local_start = start.max(segments.first().map_or(start, |first| first.base));
        // A tiered log may start with records that are only remote.
        let start = if self.config.tiering.is_some() { start } else { local_start };

        self.epochs.truncate_end(end);
        let all_epochs = self.epochs.clone();
        self.epochs.truncate_to_log(start..end);

        let high_watermark = self.checkpointed.high_watermark.unwrap_or(Offset::ZERO).min(end).max(local_start);
        self.restore_unreplicated(&segments, high_watermark)?;
        self.producers.prune_completed_transactions(high_watermark);

        let recovery_point = if self.checkpointed.is_clean { end } else { self.recovery_point().min(end) };
        let previously_reached = self.checkpointed.recovery_point.max(self.lost_below);

        // After an unclean shutdown, the leader epoch checkpoint may not be durable.
        let epochs_changed = self.epochs != self.checkpointed_epochs || !self.checkpointed.is_clean;

        // Beyond the recovery point, every gap has been seen.
        let mut gaps = self.checkpointed.gaps;
        gaps.limit_inherited(recovery_point.max(self.last_gap_end).min(end));

        Ok(Recovered {
            gaps,
            lost_below: previously_reached.filter(|reached| *reached > end),
            offsets: LogOffsets { start, high_watermark, recovery_point: recovery_point.max(start), end },
            derived: DerivedStateWriter::new(self.producers, self.epochs),
            is_clean: self.checkpointed.is_clean,
            epochs_changed,
            all_epochs,
            segments,
            snapshot: self.snapshot,
            truncated_bytes: self.truncated_bytes,
            kept_files: self.kept_files,
        })
    }
}

/// Durably removes the producer snapshots and the leader epoch checkpoint of an emptied log.
pub(super) fn remove_derived_state_files(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    for entry in disk.list(dir).context("list", dir)? {
        let is_snapshot = matches!(parse_segment_file(&entry.name), Some((_, FileKind::ProducerSnapshot, "")));
        if is_snapshot || entry.name == checkpoint::LEADER_EPOCHS {
            remove_if_exists(disk, &dir.join(&entry.name))?;
        }
    }
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)
}
