//! Rebuilds the producer state at an offset from the latest snapshot and the batches after it.

use std::borrow::Borrow;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_storage_api::log::{ProducerState, ProducerTable, StorageError};

use super::Recovery;
use crate::Disk;
use crate::error::IoResultExt;
use crate::files::names::FileKind;
use crate::files::producer_snapshot;
use crate::index::AbortedEntry;
use crate::log::control::ControlBatch;
use crate::segment::{BatchInfo, BatchScanner, Segment, Step, remove_if_exists};

impl Recovery<'_> {
    /// Like `find_snapshot`, but also deletes snapshots. It keeps only the snapshot that it returns, and any older ones
    /// that are at a segment's base offset.
    pub(super) fn load_snapshot(&mut self, limit: Offset) -> Result<(ProducerTable, Offset), StorageError> {
        let disk = self.shared.disk.as_ref();
        let offsets = producer_snapshot::list(disk, self.dir).context("list", self.dir)?;
        let found = read_latest(disk, self.dir, &offsets, limit)?;
        self.snapshot = found.as_ref().map(|(_, at)| *at);

        for offset in offsets.into_iter().rev() {
            if !self.keeps_snapshot_at(offset) {
                remove_if_exists(disk, &FileKind::ProducerSnapshot.path(self.dir, offset))?;
            }
        }

        Ok(found.unwrap_or_default())
    }

    /// Returns whether the snapshot at `offset` is the loaded one, or an older one at a segment's base offset.
    fn keeps_snapshot_at(&self, offset: Offset) -> bool {
        let Some(loaded) = self.snapshot else { return false };
        offset == loaded || (offset < loaded && self.bases.binary_search(&offset).is_ok())
    }

    /// Returns the latest valid snapshot at or below `limit` with its offset, or the empty state at offset 0.
    pub(super) fn find_snapshot(&self, limit: Offset) -> Result<(ProducerTable, Offset), StorageError> {
        Ok(latest_snapshot(self.shared.disk.as_ref(), self.dir, limit)?.unwrap_or_default())
    }

    /// Rebuilds the producer state at `to`.
    pub(super) fn rebuild_producers(&mut self, segments: &[Segment], to: Offset) -> Result<(), StorageError> {
        let (table, from) = self.load_snapshot(to)?;
        self.producers = table;
        replay(&mut self.producers, segments, from..to, drop)
    }

    /// Returns the state of the given producers at `to`, for truncating an open log. Deletes later snapshots without
    /// syncing the directory.
    pub(in crate::log) fn states_at(
        &mut self,
        ids: OrdSet<ProducerId>,
        segments: &[Arc<Segment>],
        to: Offset,
    ) -> Result<Vec<(ProducerId, Option<ProducerState>)>, StorageError> {
        let (mut producers, from) = self.load_snapshot(to)?;
        replay_selected(&mut producers, &ids, segments, from..to)?;
        Ok(ids.into_iter().map(|id| (id, producers.get(id).cloned())).collect())
    }
}

/// Returns the latest valid snapshot at or below `limit`, with its offset.
pub(in crate::log) fn latest_snapshot(
    disk: &dyn Disk,
    dir: &Path,
    limit: Offset,
) -> Result<Option<(ProducerTable, Offset)>, StorageError> {
    read_latest(disk, dir, &producer_snapshot::list(disk, dir).context("list", dir)?, limit)
}

fn read_latest(
    disk: &dyn Disk,
    dir: &Path,
    offsets: &[Offset],
    limit: Offset,
) -> Result<Option<(ProducerTable, Offset)>, StorageError> {
    for offset in offsets.iter().rev().filter(|offset| **offset <= limit) {
        let path = FileKind::ProducerSnapshot.path(dir, *offset);
        if let Some(table) = producer_snapshot::read(disk, &path).context("read", &path)? {
            return Ok(Some((table, *offset)));
        }
    }
    Ok(None)
}

/// Applies the batches in `range` to the producer state, and passes each aborted transaction to `on_aborted`.
pub(in crate::log) fn replay(
    producers: &mut ProducerTable,
    segments: &[impl Borrow<Segment>],
    range: Range<Offset>,
    mut on_aborted: impl FnMut(AbortedEntry),
) -> Result<(), StorageError> {
    for_each_batch(segments, range, |segment, batch| {
        if let Some(aborted) = apply_unverified(producers, segment, batch)? {
            on_aborted(aborted);
        }
        Ok(())
    })
}

/// Like `replay`, but skips the batches of all producers except `ids`.
pub(super) fn replay_selected(
    producers: &mut ProducerTable,
    ids: &OrdSet<ProducerId>,
    segments: &[impl Borrow<Segment>],
    range: Range<Offset>,
) -> Result<(), StorageError> {
    if ids.is_empty() {
        return Ok(());
    }

    for_each_batch(segments, range, |segment, batch| {
        if batch.header.producer_id.is_some_and(|id| ids.contains(&id)) {
            apply_unverified(producers, segment, batch)?;
        }
        Ok(())
    })
}

/// Visits the batches that lie entirely within `range`. Skips corrupt headers, which make their segment suspect.
pub(in crate::log) fn for_each_batch(
    segments: &[impl Borrow<Segment>],
    range: Range<Offset>,
    mut visit: impl FnMut(&Segment, &BatchInfo) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    for (at, segment) in segments.iter().enumerate() {
        let segment: &Segment = segment.borrow();
        let end = segments.get(at + 1).map_or(range.end, |next| next.borrow().base.min(range.end));
        if end <= range.start.max(segment.base) {
            continue;
        }

        let segment_end = segments.get(at + 1).map_or(Offset::new(i64::MAX), |next| next.borrow().base);
        let mut cursor = segment.cursor()?.with_end_offset(segment_end);
        cursor.seek(range.start)?;

        // Do not read beyond the range, where the file may end with a torn write.
        while !cursor.has_reached(end)
            && let Some(batch) = cursor.next_readable()?
            && batch.header.next_offset() <= end
        {
            if batch.header.base_offset >= range.start {
                visit(segment, &batch)?;
            }
        }
    }

    Ok(())
}

/// Like `apply`, but verifies the batch's CRC first and skips a corrupt batch.
///
/// Flushed data can still be corrupt. Wrong producer state could make the broker drop a new batch as a duplicate.
fn apply_unverified(
    producers: &mut ProducerTable,
    segment: &Segment,
    batch: &BatchInfo,
) -> Result<Option<AbortedEntry>, StorageError> {
    let BatchInfo { position, header } = *batch;
    if header.producer_id.is_none() {
        return Ok(None);
    }

    let step = BatchScanner::new(segment.file()?, position, u64::MAX).checked(Step::Batch { position, header });
    if let Ok(Step::Batch { .. }) = step {
        return apply(producers, segment, batch);
    }

    // Fail if the whole device has stopped working.
    segment.is_file_missing()?;
    segment.suspect(position);
    Ok(None)
}

/// Applies a batch with a valid CRC to the producer state. Returns the transaction index entry if the batch aborts a
/// transaction.
pub(in crate::log) fn apply(
    producers: &mut ProducerTable,
    segment: &Segment,
    BatchInfo { position, header }: &BatchInfo,
) -> Result<Option<AbortedEntry>, StorageError> {
    let Ok(summary) = header.to_summary() else { return Ok(None) };
    if summary.producer.is_none() {
        return Ok(None);
    }
    if !summary.is_control {
        producers.apply(&summary, header.base_offset);
        return Ok(None);
    }

    let bytes = BatchScanner::new(segment.file()?, *position, u64::MAX).load(*position, header);
    Ok(ControlBatch::parse(&bytes.context("read", segment.path())?).apply(producers, header.base_offset))
}
