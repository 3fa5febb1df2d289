//! Lists the segments of a partition directory, and recognizes those whose file has disappeared.

use std::path::Path;

use ottla_collections::OrdSet;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::StorageError;

use crate::error::{IoResultExt, into_fatal};
use crate::files::names::{DELETED, FileKind, REBUILD_MARKER, parse_segment_file};
use crate::segment::remove_if_exists;
use crate::{Disk, FileMode};

/// The files of a partition directory.
#[derive(Debug, Default)]
pub(super) struct Listing {
    /// The base offsets of the segments.
    pub(super) bases: OrdSet<Offset>,
    /// The base offsets of the segments that have a damage marker.
    pub(super) marked: OrdSet<Offset>,
    pub(super) has_rebuild_marker: bool,
    /// The base offsets that have an index or a damage marker.
    indexed: OrdSet<Offset>,
    /// The base offsets that had a `.deleted` file.
    deleted: OrdSet<Offset>,
}

impl Listing {
    /// Lists the directory, and removes its `.deleted` files.
    pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, StorageError> {
        let mut listing = Self::default();
        for entry in disk.list(dir).context("list", dir)?.iter().filter(|entry| !entry.is_dir) {
            listing.has_rebuild_marker |= entry.name == REBUILD_MARKER;
            match parse_segment_file(&entry.name) {
                Some((base, FileKind::Log, "")) => listing.bases.extend([base]),
                Some((_, FileKind::ProducerSnapshot, "")) => {}
                Some((base, kind, "")) => {
                    listing.indexed.insert(base);
                    listing.marked.extend((kind == FileKind::DamageMarker).then_some(base));
                }
                Some((base, _, DELETED)) => {
                    listing.deleted.insert(base);
                    remove_if_exists(disk, &dir.join(&entry.name))?;
                }
                _ => {}
            }
        }
        Ok(listing)
    }

    /// Creates an empty file with a damage marker for each segment that has disappeared, although the log is known to
    /// be durable from `start` to `recovery_point`. Otherwise its records would pass for deleted or compacted.
    ///
    /// Such a segment has left its indexes behind. If `is_start_exact`, the log must also begin at `start`.
    ///
    /// The first segment is restored even if it was not durable, and `recovery_point` is raised to its end. Otherwise
    /// the log start offset would rise, and a leader would have its followers delete their intact copies.
    pub(super) fn restore_missing(
        &mut self,
        disk: &dyn Disk,
        dir: &Path,
        (start, recovery_point): (Offset, &mut Option<Offset>),
        is_start_exact: bool,
    ) -> Result<(), StorageError> {
        let is_lost = |base: &Offset| self.indexed.contains(base) && !self.deleted.contains(base);
        if self.bases.first().is_some_and(|first| start < *first) && is_lost(&start) {
            *recovery_point = self.bases.first().copied().max(*recovery_point);
        }
        let recovery_point = recovery_point.unwrap_or(Offset::ZERO);
        let is_missing = |base: &Offset| {
            let next = self.bases.range(base..).next();
            !self.deleted.contains(base) && next.is_some_and(|next| start < *next && *next <= recovery_point)
        };
        let mut missing: OrdSet<Offset> = self.indexed.difference(&self.bases).copied().filter(is_missing).collect();
        let first = self.bases.first().into_iter().chain(missing.first()).min();
        if is_start_exact && first.is_some_and(|first| start < *first) && is_missing(&start) {
            missing.insert(start);
        }
        for base in missing {
            for path in [FileKind::DamageMarker, FileKind::Log].map(|kind| kind.path(dir, base)) {
                disk.open(&path, FileMode::Create).context("create", &path)?;
                disk.sync_dir(dir).map_err(into_fatal).context("flush", dir)?;
            }
            self.bases.insert(base);
            self.marked.insert(base);
        }
        Ok(())
    }

    /// Removes the indexes and damage markers that have no segment.
    pub(super) fn remove_orphans(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StorageError> {
        for base in self.indexed.difference(&self.bases) {
            FileKind::OF_SEGMENT.iter().try_for_each(|kind| remove_if_exists(disk, &kind.path(dir, *base)))?;
        }
        Ok(())
    }
}
