//! Lists the segments of a partition directory, and compares them with the log's bounds.

use std::ops::Range;
use std::path::Path;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::StorageError;

use crate::error::{IoResultExt, into_fatal};
use crate::files::bounds::{self, Bounds};
use crate::files::names::{DELETED, FileKind, REBUILD_MARKER, UNFLUSHED_MARKER, parse_segment_file};
use crate::segment::remove_if_exists;
use crate::{Disk, FileMode, coverage};

/// The files of a partition directory.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// The base offsets of the segments.
    pub(super) bases: OrdSet<Offset>,
    /// The base offsets of the segments that have a damage marker.
    pub(super) marked: OrdSet<Offset>,
    pub(super) has_rebuild_marker: bool,
    pub(super) has_unflushed_marker: bool,
    /// The base offsets that have an index or a damage marker.
    indexed: OrdSet<Offset>,
    /// The highest base offset that had a `.deleted` file.
    last_deleted: Option<Offset>,
    /// The content of `ottla.bounds`, if it is valid.
    pub(super) bounds: Option<Bounds>,
}

impl Listing {
    /// Lists the directory, and removes its `.deleted` files and any invalid bounds. For `checkpointed`, see
    /// [`bounds::is_old_copy`].
    pub(super) fn read(
        disk: &dyn Disk,
        dir: &Path,
        log: LogId,
        checkpointed: &Range<Offset>,
    ) -> Result<Self, StorageError> {
        let mut listing = Self::default();
        for entry in disk.list(dir).context("list", dir)?.iter().filter(|entry| !entry.is_dir) {
            listing.has_rebuild_marker |= entry.name == REBUILD_MARKER;
            listing.has_unflushed_marker |= entry.name == UNFLUSHED_MARKER;
            match parse_segment_file(&entry.name) {
                Some((base, FileKind::Log, "")) => listing.bases.extend([base]),
                Some((_, FileKind::ProducerSnapshot, "")) => {}
                Some((base, kind, "")) => {
                    listing.indexed.insert(base);
                    if kind == FileKind::DamageMarker {
                        listing.marked.insert(base);
                    }
                }
                Some((base, _, DELETED)) if entry.name != bounds::SENTINEL => {
                    listing.last_deleted = Some(base);
                    remove_if_exists(disk, &dir.join(&entry.name))?;
                }
                None if entry.name == bounds::NAME => listing.bounds = read_bounds(disk, dir, log, checkpointed)?,
                _ => {}
            }
        }

        Ok(listing)
    }

    /// Gives a damage marker to each sealed segment that is shorter than the bounds say, and also an empty file to each
    /// one that is missing. Otherwise their records would pass for deleted or compacted.
    ///
    /// Returns the end offset of the last missing segment. Recovery must not take that segment for a torn write. A loss
    /// at the end of the log is left to recovery.
    pub(super) fn mark_losses(
        &mut self,
        disk: &dyn Disk,
        dir: &Path,
        start: Offset,
    ) -> Result<Option<Offset>, StorageError> {
        let by_indexes = Bounds { first_base: self.first_indexed(), ..Bounds::default() };
        let bounds = self.bounds.as_ref().filter(|bounds| bounds.first_base.is_some()).unwrap_or(&by_indexes);

        let create = |kind: FileKind, base| {
            let path = kind.path(dir, base);
            disk.open(&path, FileMode::Create).context("create", &path)?;
            disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)
        };

        let mut restored_end = None;
        for base in bounds.bases() {
            let Some(&next_base) = self.bases.range(base.next()..).next() else { break };
            if next_base <= start {
                continue;
            }

            let path = FileKind::Log.path(dir, base);
            if self.bases.insert(base) {
                coverage::BOUNDS_SHOW_MISSING_SEGMENT.hit();
                create(FileKind::DamageMarker, base)?;
                create(FileKind::Log, base)?;
                self.marked.insert(base);
                restored_end = Some(next_base);
            } else if disk.file_len(&path).context("stat", &path)? < bounds.size_bytes(base) && self.marked.insert(base)
            {
                coverage::BOUNDS_SHOW_TRUNCATED_SEGMENT.hit();
                create(FileKind::DamageMarker, base)?;
            }
        }

        Ok(restored_end)
    }

    /// Returns the first segment if only its indexes are left. If that went unnoticed, the log start offset would rise,
    /// and a leader would have its followers delete their intact copies.
    fn first_indexed(&self) -> Option<Offset> {
        self.indexed
            .iter()
            .copied()
            .find(|base| Some(*base) > self.last_deleted)
            .filter(|base| self.bases.first() > Some(base))
    }

    /// Removes the indexes and damage markers that have no segment.
    pub(super) fn remove_orphans(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
        for base in self.indexed.difference(&self.bases) {
            FileKind::OF_SEGMENT.iter().try_for_each(|kind| remove_if_exists(disk, &kind.path(dir, *base)))?;
        }
        Ok(())
    }
}

/// Reads an existing `ottla.bounds`, and removes it if it is invalid.
fn read_bounds(
    disk: &dyn Disk,
    dir: &Path,
    log: LogId,
    checkpointed: &Range<Offset>,
) -> Result<Option<Bounds>, StorageError> {
    let found = bounds::read(disk, dir, log).filter(|it| !bounds::is_old_copy(disk, dir, it, checkpointed.clone()));
    if found.is_none() {
        // A failed read is damage only if the device still works.
        disk.list(dir).context("list", dir)?;
        bounds::remove(disk, dir).context("remove", &dir.join(bounds::NAME))?;
    }
    Ok(found)
}
