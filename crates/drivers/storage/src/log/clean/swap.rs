//! Replaces a group of segments with their compacted segment.
//!
//! | files | meaning | action after a crash |
//! |---|---|---|
//! | any `.cleaned` | still being written or renamed | roll back: delete the `.cleaned` and `.swap` files |
//! | only `.swap` | complete, synced and committed | roll forward: delete the source segments and rename the files |
//!
//! Only the `.log` file and the transaction index (if any) get these suffixes. The other indexes are built after the
//! swap. Apache Kafka uses the same sequence for all indexes. This module also recovers swaps that Apache Kafka left
//! unfinished.

use std::io;
use std::path::Path;
use std::sync::atomic::Ordering;

use ottla_collections::Order as _;
use ottla_extension::omissions::Omissions;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::Log;
use super::output::Output;
use super::range::SealedSegment;
use crate::disk::Entry;
use crate::error::{IoResultExt, corrupt, into_fatal};
use crate::files::bounds::{Bounds, Extent, IndexChecksum};
use crate::files::names::{CLEANED, FileKind, SWAP, append_suffix, parse_segment_file};
use crate::files::producer_snapshot;
use crate::segment::{BatchScanner, Segment, Step, remove_if_exists};
use crate::{Disk, FileMode};

impl Log {
    /// Replaces the group with its finished output.
    pub(super) fn swap(&self, group: &[SealedSegment], output: &Output, next_base: Offset) -> Result<(), StorageError> {
        let Some(SealedSegment { segment: first, .. }) = group.first() else { return Ok(()) };
        let base = first.base;

        // This extent holds whether or not a crash rolls the swap back.
        let either =
            Extent { base, end: next_base, size_bytes: first.size_bytes().min(output.size_bytes()), txn_index: None };
        let omissions = self.derived().omissions().and(output.omitted);
        let change = |bounds: &mut Bounds| {
            bounds.replace(either);
            bounds.omissions = omissions;
        };
        self.shrink_bounds(&change).inspect_err(|_| output.abandon())?;
        self.mark_modified();

        for SealedSegment { segment, .. } in group {
            // Keep the old files open for current readers. This also invalidates the segment's journal entries, so that
            // journal replay cannot overwrite the new segment with old data.
            segment.pin_files()?;
        }

        if output.has_dropped_marker {
            self.remove_snapshots_with_open_transactions(next_base)?;
        }

        self.commit_swap(output, base)?;

        let sources: Vec<Offset> = group.iter().map(|sealed| sealed.segment.base).collect();
        complete(self.disk(), &self.dir, base, &sources)?;
        if output.has_txn_index() {
            install(self.disk(), &self.dir, FileKind::TransactionIndex, base)?;
        }

        self.load_swapped_segment(base, next_base, output.txn_checksum, omissions)
    }

    /// Durably renames the output's files from `.cleaned` to `.swap`. After that, recovery rolls the swap forward.
    fn commit_swap(&self, output: &Output, base: Offset) -> Result<(), StorageError> {
        if output.has_txn_index() {
            // Persist both `.cleaned` names first. Otherwise a crash could leave one `.swap` file without the other
            // file, and recovery would treat the incomplete swap as committed.
            self.sync_dir(&self.dir)?;
            self.rename_to_swap(FileKind::TransactionIndex, base)?;
        }

        self.rename_to_swap(FileKind::Log, base)?;
        self.sync_dir(&self.dir)
    }

    /// Indexes the new segment at `base`, and puts it in the place of the segments in `base..next_base`.
    fn load_swapped_segment(
        &self,
        base: Offset,
        next_base: Offset,
        txn_checksum: IndexChecksum,
        omissions: Omissions,
    ) -> Result<(), StorageError> {
        let (segment, _) = Segment::load(&self.shared, &self.dir, base, next_base)?;
        segment.txn_index.expect(Some(txn_checksum));

        let sources = self.segments_from(base).into_iter().take_while(|source| source.base < next_base);
        if let Some(arrived_at) = sources.map(|source| source.arrived_at()).max() {
            segment.inherit_arrival(arrived_at);
        }
        self.grow_bounds(&|bounds| bounds.replace(segment.extent(next_base)))?;

        let indexed = segment.rebuild_indexes(Some(next_base), self.config().index_interval_bytes);
        segment.close_indexes();

        let mut segments = self.segments.write();
        let from = segments.partition_point(|segment| segment.base < base);
        let to = segments.partition_point(|segment| segment.base < next_base);
        segments.splice(from..to, [segment.into()]);
        self.derived.set_omissions(omissions);
        self.removals.fetch_add(1, Ordering::AcqRel);

        // The new segment is installed even if the disk is too full for its indexes, because the source segments are
        // already deleted.
        indexed
    }

    fn rename_to_swap(&self, kind: FileKind, base: Offset) -> Result<(), StorageError> {
        let path = kind.path(&self.dir, base);
        let cleaned = append_suffix(&path, CLEANED);
        self.disk().rename(&cleaned, &append_suffix(&path, SWAP)).map_err(into_fatal).context("rename", &cleaned)
    }

    /// Durably removes the producer snapshots below `end` that have an open transaction. The swap may remove that
    /// transaction's marker, and rebuilding the producer state from such a snapshot would then leave the transaction
    /// open forever.
    fn remove_snapshots_with_open_transactions(&self, end: Offset) -> Result<(), StorageError> {
        let offsets = producer_snapshot::list(self.disk(), &self.dir).context("list", &self.dir)?;
        for offset in offsets.into_iter().take_while(|offset| *offset < end) {
            let path = FileKind::ProducerSnapshot.path(&self.dir, offset);
            let producers = producer_snapshot::read(self.disk(), &path).context("read", &path)?;
            if producers.is_some_and(|producers| producers.first_open_transaction().is_some()) {
                self.disk()
                    .remove_file(&path)
                    .or_else(ignore_not_found)
                    .map_err(into_fatal)
                    .context("remove", &path)?;
            }
        }

        self.sync_dir(&self.dir)
    }
}

/// Completes or rolls back the swaps that a crash interrupted in a partition directory.
pub(in crate::log) fn recover_swap_files(disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
    let entries = disk.list(dir).context("list", dir)?;
    let cleaned = files_with_suffix(&entries, CLEANED);
    let mut swaps = files_with_suffix(&entries, SWAP);
    let has_swaps = !swaps.is_empty();

    // Apache Kafka renames a segment's files one by one, so a swap is committed only if no `.cleaned` file remains at
    // or below its base offset.
    let committed_count = match cleaned.first() {
        Some((first_cleaned, _)) => swaps.partition_point(|(base, _)| base < first_cleaned),
        None => swaps.len(),
    };
    let uncommitted = swaps.split_off(committed_count);

    // Roll back. The `.cleaned` files go last, because they are what marks a swap as uncommitted.
    for (base, kind) in uncommitted {
        remove_if_exists(disk, &append_suffix(&kind.path(dir, base), SWAP))?;
    }

    if has_swaps {
        // This sync also persists any renames that the crashed process left unsynced. The following steps rely on those
        // renames.
        disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)?;
    }

    for (base, kind) in cleaned {
        remove_if_exists(disk, &append_suffix(&kind.path(dir, base), CLEANED))?;
    }

    // Roll forward: first the `.log` files, then the indexes.
    for (base, _) in swaps.iter().filter(|(_, kind)| *kind == FileKind::Log) {
        let end = end_offset_of(disk, &append_suffix(&FileKind::Log.path(dir, *base), SWAP), *base)?;
        // Even an empty output replaces the segment at its base offset.
        let replaced = *base..end.max(base.next());
        let mut sources: Vec<Offset> = files_with_suffix(&entries, "").into_iter().map(|(at, _)| at).collect();
        sources.retain(|at| replaced.contains(at));
        complete(disk, dir, *base, &sources)?;
    }

    for (base, kind) in swaps.into_iter().filter(|(_, kind)| *kind != FileKind::Log) {
        if kind == FileKind::TransactionIndex {
            install(disk, dir, kind, base)?;
        } else {
            // Delete this index instead of installing it, because recovery rebuilds it.
            remove_if_exists(disk, &append_suffix(&kind.path(dir, base), SWAP))?;
        }
    }

    Ok(())
}

/// Returns the base offset and kind of each segment file that has `suffix` after its extension, sorted.
fn files_with_suffix(entries: &[Entry], suffix: &str) -> Vec<(Offset, FileKind)> {
    let mut files = Vec::new();
    for entry in entries {
        if let Some((base, kind, entry_suffix)) = parse_segment_file(&entry.name)
            && entry_suffix == suffix
        {
            files.push((base, kind));
        }
    }

    files.order();
    files
}

/// Deletes the source segments and renames the `.log.swap` file. The caller must rename the `.txnindex.swap` file only
/// afterwards. Otherwise, recovery could repeat this step after a crash and delete the renamed index along with the
/// source segments' files.
///
/// Every error is fatal, including a full disk: the swap cannot be rolled back, and only the next startup completes it.
fn complete(disk: &dyn Disk, dir: &Path, base: Offset, sources: &[Offset]) -> Result<(), StorageError> {
    for source in sources {
        for kind in FileKind::ALL {
            // Keep two files of the first source segment: its `.log` file, which the rename below replaces atomically,
            // and its producer snapshot, which remains valid.
            let stays = *source == base && matches!(kind, FileKind::Log | FileKind::ProducerSnapshot);
            let path = kind.path(dir, *source);
            if !stays {
                disk.remove_file(&path).or_else(ignore_not_found).map_err(into_fatal).context("remove", &path)?;
            }
        }
    }

    // Persist the removals first, so that a crash cannot leave an old index next to the new segment.
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)?;
    install(disk, dir, FileKind::Log, base)
}

/// Durably removes the `.swap` suffix from a file.
fn install(disk: &dyn Disk, dir: &Path, kind: FileKind, base: Offset) -> Result<(), StorageError> {
    let path = kind.path(dir, base);
    let swap = append_suffix(&path, SWAP);
    disk.rename(&swap, &path).map_err(into_fatal).context("rename", &swap)?;
    disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)
}

fn ignore_not_found(error: io::Error) -> io::Result<()> {
    if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) }
}

/// Returns the offset after the last batch in a file.
fn end_offset_of(disk: &dyn Disk, path: &Path, base: Offset) -> Result<Offset, StorageError> {
    let file = disk.open(path, FileMode::Read).context("open", path)?;
    let len = file.len().context("stat", path)?;
    let mut scanner = BatchScanner::new(file, 0, len);

    let mut end = base;
    loop {
        match scanner.next_header().context("read", path)? {
            Step::Batch { header, .. } => end = header.next_offset(),
            Step::End => return Ok(end),
            Step::Corrupt { position, reason } => {
                let message = format!(
                    "the output of an interrupted compaction is corrupt at byte {position}: {reason}; restore the log \
                     from a replica"
                );
                return Err(corrupt("open", path.display(), &message));
            }
        }
    }
}
