//! Creating and opening logs.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{DerivedStateWriter, FlushScope, LogConfig, StorageError};
use parking_lot::{Mutex, RecursiveRwLock, RwLock};

use super::append::create_segment;
use super::bounds::BoundsFile;
use super::flush::RecoveryCheckpoint;
use super::listing::Listing;
use super::recover::{Checkpointed, Recovery};
use super::{Log, LogOffsets, Shared, Writer, clean, omissions};
use crate::Disk;
use crate::dirty::DirtyTracker;
use crate::error::IoResultExt;
use crate::files::{checkpoint, partition_metadata};
use crate::gaps::Gaps;
use crate::segment::Segment;

/// The result of creating or opening a log.
#[derive(Debug)]
pub(crate) struct OpenedLog {
    pub(crate) log: Log,
    pub(crate) created: bool,
    /// The number of bytes that recovery truncated.
    pub(crate) truncated_bytes: u64,
    /// The files that keep truncated bytes.
    pub(crate) kept_files: Vec<PathBuf>,
    /// The checkpointed recovery point, if the log ends below it. This means that flushed data was lost.
    pub(crate) lost_below: Option<Offset>,
    /// Whether its latest records were committed without a flush.
    pub(crate) was_unflushed: bool,
}

impl Log {
    /// Creates the partition directory with an empty segment. Nothing is durable until the first flush.
    pub(crate) fn create(
        shared: &Shared,
        id: LogId,
        topic: Arc<str>,
        dir: PathBuf,
        config: Arc<LogConfig>,
    ) -> Result<OpenedLog, StorageError> {
        shared.disk.create_dir_all(&dir).context("create", &dir)?;
        partition_metadata::write(shared.disk.as_ref(), &dir, id.topic_id).context("write to", &dir)?;

        let segment = create_segment(shared, &dir, Offset::ZERO, &config)?;
        let offsets = LogOffsets {
            start: Offset::ZERO,
            high_watermark: Offset::ZERO,
            recovery_point: Offset::ZERO,
            end: Offset::ZERO,
        };

        let derived = Arc::default();
        let log =
            Self::assemble(shared, id, topic, dir, config, vec![segment], derived, offsets, None, Gaps::default());
        log.dir_entries.mark_dirty();
        Ok(OpenedLog {
            log,
            created: true,
            truncated_bytes: 0,
            kept_files: Vec::new(),
            lost_below: None,
            was_unflushed: false,
        })
    }

    /// Opens an existing log, recovering it if necessary.
    pub(crate) fn open(
        shared: &Shared,
        id: LogId,
        topic: Arc<str>,
        dir: PathBuf,
        config: Arc<LogConfig>,
        mut checkpointed: Checkpointed,
    ) -> Result<OpenedLog, StorageError> {
        let mut listing = prepare_dir(shared, id, &dir, config.tiering.is_some(), &mut checkpointed)?;
        let bases = Vec::from_iter(listing.bases.iter().copied());
        let recovered = Recovery::new(shared, &dir, &config, checkpointed, &bases).run(&listing)?;
        if id != LogId::METADATA {
            let omissions =
                omissions::recover(listing.bounds.as_ref(), &recovered, checkpointed.high_watermark, &config);
            recovered.derived.set_omissions(omissions);
        }

        let offsets = recovered.offsets;
        let derived = Arc::new(recovered.derived);
        let segments = recovered.segments;

        let snapshot = recovered.snapshot;
        let gaps = recovered.gaps;
        let log = Self {
            was_closed_cleanly: recovered.is_clean && !recovered.epochs_changed,
            has_unflushed_marker: AtomicBool::new(listing.has_unflushed_marker),
            ..Self::assemble(shared, id, topic, dir, config, segments, derived, offsets, snapshot, gaps)
        };

        // Treat the directory as dirty, because the previous process may have crashed before syncing it.
        log.dir_entries.mark_dirty();

        if recovered.epochs_changed {
            log.epochs_file.mark_dirty();
        }

        if id != LogId::METADATA {
            log.init_bounds(listing.bounds.take(), recovered.all_epochs)?;
            log.restore_epoch_before_start();
            log.restore_damage(&listing)?;
        }

        // After the crash of only the process, the page cache has records that were not flushed yet. The replica treats
        // whatever it finds in the log as fit to be committed.
        if log.config().flush_scope != FlushScope::Nothing {
            log.flush(log.offsets().end)?;
        }

        Ok(OpenedLog {
            log,
            created: false,
            kept_files: recovered.kept_files,
            truncated_bytes: recovered.truncated_bytes,
            lost_below: recovered.lost_below,
            was_unflushed: listing.has_unflushed_marker,
        })
    }

    /// Locates the damage that recovery has met, and the damage that was known before the restart.
    fn restore_damage(&self, listing: &Listing) -> Result<(), StorageError> {
        self.check_replay(Offset::ZERO)?;
        if listing.has_rebuild_marker {
            self.request_rebuild(Offset::ZERO)?;
        }

        for segment in self.segments.read().iter().filter(|segment| listing.marked.contains(&segment.base)) {
            segment.suspect_anywhere();
        }
        self.scan_suspects()
    }

    #[allow(clippy::too_many_arguments, reason = "the one constructor of created, opened and moved logs")]
    pub(super) fn assemble(
        shared: &Shared,
        id: LogId,
        topic: Arc<str>,
        dir: PathBuf,
        config: Arc<LogConfig>,
        segments: Vec<Segment>,
        derived: Arc<DerivedStateWriter>,
        offsets: LogOffsets,
        snapshot: Option<Offset>,
        gaps: Gaps,
    ) -> Self {
        Self {
            shared: shared.clone(),
            id,
            topic,
            dir,
            config: RwLock::new(config),
            writer: Mutex::new(Writer::default()),
            derived,
            segments: RwLock::new(segments.into_iter().map(Arc::new).collect()),
            recovery_checkpoint: Mutex::new(RecoveryCheckpoint::new(offsets.recovery_point, snapshot)),
            offsets: Mutex::new(offsets),
            bounds_file: BoundsFile::default(),
            pending_start: Mutex::new(None),
            dir_entries: DirtyTracker::default(),
            epochs_file: DirtyTracker::default(),
            was_closed_cleanly: false,
            has_unflushed_marker: AtomicBool::new(false),
            is_modified: AtomicBool::new(false),
            has_postponed_roll: AtomicBool::new(false),
            past_ends: Mutex::default(),
            gaps: Mutex::new(gaps),
            cleaning: Mutex::default(),
            is_cleaning_stopped: AtomicBool::new(false),
            is_cleaning_interrupted: AtomicBool::new(false),
            flushing: RecursiveRwLock::new(()),
            removals: AtomicU64::new(0),
            truncations: AtomicU64::new(0),
            is_deleted: AtomicBool::new(false),
            is_moved: AtomicBool::new(false),
        }
    }
}

/// Cleans up a partition directory and lists its segments. Corrects `checkpointed` with the log's bounds.
fn prepare_dir(
    shared: &Shared,
    id: LogId,
    dir: &Path,
    is_tiered: bool,
    checkpointed: &mut Checkpointed,
) -> Result<Listing, StorageError> {
    let disk = shared.disk.as_ref();
    clean::recover_swap_files(disk, dir)?;

    let offsets = checkpointed.start.unwrap_or_default()..checkpointed.recovery_point.unwrap_or_default();
    let mut listing = Listing::read(disk, dir, id, &offsets)?;
    if let Some(bounds) = &listing.bounds {
        checkpointed.start = Some(bounds.start);
        checkpointed.first_base = bounds.first_base;
        checkpointed.recovery_point = checkpointed.recovery_point.max(bounds.sealed_end());
    }

    // The quorum verifies the segments of the metadata log.
    if id != LogId::METADATA {
        checkpointed.gaps = listing.bounds.as_ref().map_or(Gaps::UNKNOWN, |bounds| bounds.gaps);
        let restored_end = listing.mark_losses(disk, dir, checkpointed.start.unwrap_or(Offset::ZERO))?;
        checkpointed.recovery_point = checkpointed.recovery_point.max(restored_end);
    }

    if is_tiered {
        let first_base = listing.bases.first().copied().max(checkpointed.first_base);
        // Recovery keeps only the leader epochs below the recovery point, and cannot rebuild the remote ones.
        checkpointed.recovery_point = checkpointed.recovery_point.max(first_base);
        if checkpointed.start.is_none() {
            checkpointed.start = start_by_epochs(disk, dir, first_base.unwrap_or(Offset::ZERO));
        }
    }

    listing.remove_orphans(disk, dir)?;
    Ok(listing)
}

/// Returns the log start offset of a tiered log that has neither bounds nor a checkpoint entry.
fn start_by_epochs(disk: &dyn Disk, dir: &Path, first_base: Offset) -> Option<Offset> {
    let epochs = checkpoint::read_epochs(disk, &dir.join(checkpoint::LEADER_EPOCHS)).ok()?;
    let &(_, start) = epochs.first()?;
    // A log that was emptied also keeps the epoch of the record before its first segment.
    Some(if start.next() >= first_base { first_base } else { start })
}
