//! Removes the records below the log start offset from the segment that contains it (ADR 0049).
//!
//! That segment is the *source*. Its remaining batches are copied into new segments, the [pieces], starting with the
//! last. One rename commits each piece, and the source then ends where the piece begins. The first piece starts with
//! the batch that contains the log start offset, without its deleted records. The source is then entirely below that
//! offset, and is deleted like any such segment.
//!
//! | a crash leaves | the next start |
//! |---|---|
//! | a `.cleaned` file, or a piece's transaction index without the piece | removes it |
//! | a source whose file still has the batches of some pieces | truncates it ([`Segment::remove_overlap`]) |
//! | a piece that the bounds do not list yet | builds its indexes again |
//! | a source below the log start offset | deletes it |

mod pieces;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::BatchView;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use self::pieces::Piece;
use super::Log;
use crate::cut::cut_batch;
use crate::damage::{install_copy, remove_indexes, write_copy};
use crate::disk::replace_file;
use crate::error::{IoResultExt, failed_midway};
use crate::files::bounds::{Extent, IndexChecksum};
use crate::files::names::{FileKind, parse_cut_file};
use crate::segment::{BatchInfo, Segment, SegmentState, Trust, remove_if_exists};

/// The outcome of an attempt to erase a log's deleted records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Erasure {
    Done,
    /// It needs another attempt, in a few seconds.
    Postponed,
}

/// The state of the segment that contains the log start offset.
#[derive(Debug)]
enum Front {
    /// It has no deleted records.
    Erased,
    /// It has to be scanned or repaired before its batches can be copied.
    Damaged,
    Deleted(Source),
}

/// A segment that starts with deleted records.
#[derive(Debug)]
struct Source {
    segment: Arc<Segment>,
    /// The log start offset.
    start: Offset,
    /// The size of the batches that are entirely deleted.
    deleted_bytes: u64,
}

/// When the source's file gives up the batches that a piece has taken over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Release {
    /// With the whole file, which the responses in flight can still read.
    AtEnd,
    /// At once, because the disk has no space for the next piece otherwise.
    AfterEachPiece,
}

impl Source {
    fn remaining_bytes(&self) -> u64 {
        self.segment.size_bytes() - self.deleted_bytes
    }
}

impl Log {
    /// Returns about how many bytes [`Log::erase_front`] would copy.
    pub(crate) fn erasure_bytes(&self) -> Result<u64, StorageError> {
        let _cleaning = self.cleaning.lock();
        self.check_not_aborted()?;

        Ok(match self.front()? {
            Front::Deleted(source) => source.remaining_bytes(),
            Front::Erased | Front::Damaged => 0,
        })
    }

    /// Moves the records that are not deleted out of the first segment, using at most `spare_bytes` of additional space.
    /// [`Log::trim`] then deletes that segment.
    ///
    /// Appends and reads continue. After an error, the pieces so far stay, and another attempt moves the rest.
    pub(crate) fn erase_front(&self, spare_bytes: u64) -> Result<Erasure, StorageError> {
        let mut paused_round = self.cleaning.lock();
        self.check_not_aborted()?;

        let source = match self.front()? {
            Front::Erased => return Ok(Erasure::Done),
            Front::Damaged => return Ok(Erasure::Postponed),
            Front::Deleted(source) => source,
        };
        paused_round.abandon();

        // The bounds have the new recovery point, so the checkpoint file need not be written first.
        let Some(next_base) = self.seal(&source.segment, &|| Ok(()))? else { return Ok(Erasure::Done) };
        let Some(piece_bytes) = source.piece_bytes(self.config().segment_bytes, spare_bytes) else {
            return Ok(Erasure::Postponed);
        };

        let release = if source.remaining_bytes() <= spare_bytes { Release::AtEnd } else { Release::AfterEachPiece };
        if release == Release::AfterEachPiece && !source.segment.is_shrinking() {
            // A truncation would corrupt the responses that refer to the file, so give them time to be sent.
            source.segment.mark_shrinking();
            return Ok(Erasure::Postponed);
        }

        self.split_source(&source, next_base, piece_bytes, release).map(|()| Erasure::Done)
    }

    /// Removes the `.cut` files that start with a deleted offset.
    pub(crate) fn remove_deleted_cut_files(&self) -> Result<(), StorageError> {
        let _cleaning = self.cleaning.lock();
        self.check_not_aborted()?;

        let start = self.offsets().start;
        for entry in self.disk().list(&self.dir).context("list", &self.dir)? {
            if parse_cut_file(&entry.name).is_some_and(|offset| offset < start) {
                remove_if_exists(self.disk(), &self.file(&entry.name))?;
                self.sync_dir(&self.dir)?;
            }
        }

        Ok(())
    }

    /// The caller must hold `cleaning`.
    fn front(&self) -> Result<Front, StorageError> {
        let (offsets, segments) = self.offsets_and_segments_from(|offsets| offsets.start);
        let start = offsets.start;
        let segment = Arc::clone(segments.first().expect("an open log always has a segment"));
        if segment.base >= start {
            return Ok(Front::Erased);
        }
        if segment.trust() != Trust::Trusted || !segment.health().damage.is_empty() {
            return Ok(Front::Damaged);
        }

        let (cursor, first) = segment.cursor_at(start)?;
        let deleted_bytes = first.map_or(cursor.state.size_bytes, |first| first.position);
        let has_deleted_records = match first {
            Some(first) if deleted_bytes == 0 => cut(&segment, &first, start)?.is_some(),
            Some(_) | None => deleted_bytes > 0,
        };

        Ok(if has_deleted_records { Front::Deleted(Source { segment, start, deleted_bytes }) } else { Front::Erased })
    }

    /// Moves the remaining batches of a sealed source into pieces, and keeps the bounds true.
    fn split_source(
        &self,
        source: &Source,
        next_base: Offset,
        piece_bytes: u64,
        release: Release,
    ) -> Result<(), StorageError> {
        let segment = &source.segment;
        let base = segment.base;

        // This extent holds wherever a crash interrupts the work.
        let any = Extent { base, end: next_base, size_bytes: 0, txn_index: None };
        self.shrink_bounds(&|bounds| bounds.replace(any))?;

        let moved = self
            .plan_pieces(source, next_base, piece_bytes)
            .and_then(|pieces| pieces.iter().rev().try_for_each(|piece| self.move_piece(source, piece, release)));

        if moved.as_ref().is_err_and(|error| error.kind == StorageErrorKind::Io) {
            // The log directory goes offline, and the next start cleans up as after a crash.
            return moved;
        }

        // After any other error, give back the space of what will not be used.
        let is_still_needed = self.segments_from(source.start).first().is_some_and(|it| Arc::ptr_eq(it, segment));
        if is_still_needed {
            self.remove_snapshots_within(base, segment.state().next_offset)?;
            segment.release_moved_batches().map_err(failed_midway)?;
        }

        let segments = self.segments_from(base);
        self.grow_bounds(&|bounds| {
            for (segment, next) in segments.iter().zip(segments.iter().skip(1)) {
                if segment.base < next_base {
                    bounds.replace(segment.extent(next.base));
                }
            }
        })?;

        moved
    }

    /// Makes the last batches of the source a segment of their own.
    fn move_piece(&self, source: &Source, piece: &Piece, release: Release) -> Result<(), StorageError> {
        self.check_not_aborted()?;
        let segment = &source.segment;
        let is_first = piece.offsets.start <= source.start;
        let rest = if is_first { None } else { Some(segment.state_before(piece.offsets.start)?) };

        let checksum = self.write_piece(segment, piece)?;

        let (new, _) =
            Segment::load(&self.shared, &self.dir, piece.offsets.start, piece.offsets.end).map_err(failed_midway)?;
        new.txn_index.expect(Some(checksum));
        new.inherit_arrival(segment.arrived_at());

        // The piece is committed, so the log needs it even if the disk is too full for its indexes.
        let indexed = new.rebuild_indexes(Some(piece.offsets.end), self.config().index_interval_bytes);
        new.close_indexes();
        if indexed.is_err() {
            new.suspect_anywhere();
        }

        match rest {
            None => self.insert_piece(new),
            Some(rest) => {
                self.take_over_from(segment, rest, new).map_err(failed_midway)?;
                if release == Release::AfterEachPiece {
                    segment.release_moved_batches().map_err(failed_midway)?;
                }
            }
        }

        indexed
    }

    /// Durably creates the log file and the transaction index of a piece. Returns the checksum of that index.
    fn write_piece(&self, source: &Segment, piece: &Piece) -> Result<IndexChecksum, StorageError> {
        let base = piece.offsets.start;
        let replaces_source = base == source.base;
        if replaces_source {
            source.pin_files()?;
        }

        let mut checksum = IndexChecksum::default();
        let mut entries = Vec::new();
        for entry in &piece.aborted {
            checksum.add(entry);
            entries.extend(entry.encode());
        }

        let index_path = FileKind::TransactionIndex.path(&self.dir, base);
        if entries.is_empty() {
            remove_if_exists(self.disk(), &index_path)?;
        } else {
            replace_file(self.disk(), &index_path, &entries).context("write", &index_path)?;
        }

        let path = FileKind::Log.path(&self.dir, base);
        let skipped = 0..piece.bytes.start;
        let copy = write_copy(self.disk(), &path, &*source.file()?, piece.bytes.end, &skipped, &piece.cut_batch)?;
        if replaces_source {
            remove_indexes(self.disk(), &self.dir, base)?;
        }

        install_copy(self.disk(), &self.dir, &copy, &path).map(|()| checksum)
    }

    /// Adds a piece to the segments, in place of the source if they have the same base offset.
    fn insert_piece(&self, piece: Segment) {
        let mut segments = self.segments.write();
        let from = segments.partition_point(|segment| segment.base < piece.base);
        let to = segments.partition_point(|segment| segment.base <= piece.base);
        segments.splice(from..to, [Arc::new(piece)]);
        self.removals.fetch_add(1, Ordering::AcqRel);
    }

    /// Adds a piece, and leaves the source with the batches before it. For the source's readers, this is a truncation.
    fn take_over_from(&self, source: &Segment, rest: SegmentState, piece: Segment) -> Result<(), StorageError> {
        let _flushing = self.flushing.write();
        self.insert_piece(piece);

        self.truncations.fetch_add(1, Ordering::AcqRel);
        let shrunk = source.shrink_to(rest);
        self.truncations.fetch_add(1, Ordering::AcqRel);
        shrunk
    }
}

/// Returns a batch of `segment` without its records below `start`, or `None` if it has no such record.
fn cut(segment: &Segment, batch: &BatchInfo, start: Offset) -> Result<Option<Bytes>, StorageError> {
    let bytes = segment.cursor()?.load(batch)?;
    let view = BatchView::parse(&bytes).map_err(|error| error.to_string());
    view.and_then(|view| cut_batch(&view, start)).map_err(|reason| segment.damaged(batch.position, &reason))
}
