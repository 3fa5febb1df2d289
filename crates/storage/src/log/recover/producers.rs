//! Rebuilds the producer state at an offset from the latest snapshot and the batches after it.

use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::log::{ProducerState, ProducerTable, StorageError};

use super::Recovery;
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
        let found = self.read_latest(&offsets, limit)?;
        self.snapshot = found.as_ref().map(|(_, at)| *at);
        for offset in offsets.into_iter().rev() {
            let is_kept = self
                .snapshot
                .is_some_and(|at| offset == at || (offset < at && self.bases.binary_search(&offset).is_ok()));
            if !is_kept {
                remove_if_exists(disk, &FileKind::ProducerSnapshot.path(self.dir, offset))?;
            }
        }
        Ok(found.unwrap_or_default())
    }

    /// Returns the latest valid snapshot at or below `limit` with its offset, or the empty state at offset 0.
    pub(super) fn find_snapshot(&self, limit: Offset) -> Result<(ProducerTable, Offset), StorageError> {
        let offsets = producer_snapshot::list(self.shared.disk.as_ref(), self.dir).context("list", self.dir)?;
        Ok(self.read_latest(&offsets, limit)?.unwrap_or_default())
    }

    fn read_latest(&self, offsets: &[Offset], limit: Offset) -> Result<Option<(ProducerTable, Offset)>, StorageError> {
        for offset in offsets.iter().rev().filter(|offset| **offset <= limit) {
            let path = FileKind::ProducerSnapshot.path(self.dir, *offset);
            if let Some(table) = producer_snapshot::read(self.shared.disk.as_ref(), &path).context("read", &path)? {
                return Ok(Some((table, *offset)));
            }
        }
        Ok(None)
    }

    /// Rebuilds the producer state at `to`.
    pub(super) fn rebuild_producers(&mut self, segments: &[Segment], to: Offset) -> Result<(), StorageError> {
        let (table, from) = self.load_snapshot(to)?;
        self.producers = table;
        replay(&mut self.producers, segments, from..to)
    }

    /// Returns the state of the given producers at `to`, for truncating an open log. Deletes later snapshots without
    /// syncing the directory.
    pub(in crate::log) fn states_at(
        &mut self,
        ids: BTreeSet<ProducerId>,
        segments: &[Arc<Segment>],
        to: Offset,
    ) -> Result<Vec<(ProducerId, Option<ProducerState>)>, StorageError> {
        let (mut producers, from) = self.load_snapshot(to)?;
        replay_selected(&mut producers, &ids, segments, from..to)?;
        Ok(ids.into_iter().map(|id| (id, producers.get(id).cloned())).collect())
    }
}

/// Applies the batches in `range` to the producer state.
pub(super) fn replay(
    producers: &mut ProducerTable,
    segments: &[Segment],
    range: Range<Offset>,
) -> Result<(), StorageError> {
    for_each_batch(segments, range, |segment, batch| apply_unverified(producers, segment, batch).map(drop))
}

/// Like `replay`, but skips the batches of all producers except `ids`.
pub(super) fn replay_selected(
    producers: &mut ProducerTable,
    ids: &BTreeSet<ProducerId>,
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

/// Visits the batches that lie entirely within `range`. Skips the rest of a segment after a corrupt header.
pub(super) fn for_each_batch(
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
        let mut cursor = segment.cursor()?.with_end_offset(end);
        cursor.seek(range.start)?;
        while let Some(batch) = cursor.next_valid()? {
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
pub(super) fn apply_unverified(
    producers: &mut ProducerTable,
    segment: &Segment,
    batch: &BatchInfo,
) -> Result<Option<AbortedEntry>, StorageError> {
    let BatchInfo { position, header } = *batch;
    if header.producer_id.is_none() {
        return Ok(None);
    }
    let step = BatchScanner::new(segment.file()?, position, u64::MAX).checked(Step::Batch { position, header });
    match step.context("read", segment.path())? {
        Step::Batch { .. } => apply(producers, segment, batch),
        Step::End | Step::Corrupt { .. } => Ok(None),
    }
}

/// Applies a batch with a valid CRC to the producer state. Returns the transaction index entry if the batch aborts a
/// transaction.
pub(super) fn apply(
    producers: &mut ProducerTable,
    segment: &Segment,
    BatchInfo { position, header }: &BatchInfo,
) -> Result<Option<AbortedEntry>, StorageError> {
    let Some(summary) = header.to_summary().ok().filter(|summary| summary.producer.is_some()) else { return Ok(None) };
    if !summary.is_control {
        producers.apply(&summary, header.base_offset);
        return Ok(None);
    }
    let bytes = BatchScanner::new(segment.file()?, *position, u64::MAX).load(*position, header);
    Ok(ControlBatch::parse(&bytes.context("read", segment.path())?).apply(producers, header.base_offset))
}
