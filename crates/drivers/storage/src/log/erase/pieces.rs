//! Divides the remaining batches of a segment into the segments that replace it.
//!
//! With one new segment, every further deletion would copy the whole rest again, and Kafka Streams deletes records
//! every 30 s. So a copy that is larger than what was deleted is divided into about sixteen pieces, and the next
//! deletion copies only from the first. A segment of 1 GiB becomes pieces of 64 MiB, then of 4 MiB, and then of 1 MiB.
//! A byte is therefore copied at most three times, and each erasure adds no more than it frees, or 1 MiB.

use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{ProducerTable, StorageError};

use super::{Source, cut};
use crate::error::corrupt;
use crate::index::AbortedEntry;
use crate::log::Log;
use crate::log::recover::apply;
use crate::segment::{Boundary, Verifier};

/// The number of pieces into which a large copy is divided.
const PIECES: u64 = 16;
/// A disk that is too full for this many pieces could not hold their other files either.
const MAX_PIECES: u64 = 1024;
/// Smaller pieces would cost more in fsyncs than they save in copies.
const MIN_PIECE_BYTES: u32 = 1 << 20;
/// A truncation or a shutdown may have to wait for one piece.
const MAX_PIECE_BYTES: u64 = 64 << 20;

/// Consecutive batches of the source that become one segment.
#[derive(Debug)]
pub(super) struct Piece {
    pub(super) offsets: Range<Offset>,
    /// What remains of the batch that contains the log start offset, if the piece starts with it. Otherwise empty.
    pub(super) cut_batch: Bytes,
    /// The batches that are copied unchanged, as positions in the source's file.
    pub(super) bytes: Range<u64>,
    /// The entries of the piece's transaction index.
    pub(super) aborted: Vec<AbortedEntry>,
}

impl Source {
    /// Returns the size that a piece may exceed only with a single batch, or `None` if `spare_bytes` is too little.
    pub(super) fn piece_bytes(&self, segment_bytes: u32, spare_bytes: u64) -> Option<u64> {
        let remaining_bytes = self.remaining_bytes();
        if spare_bytes < remaining_bytes.div_ceil(MAX_PIECES) {
            return None;
        }

        let min_bytes = u64::from(MIN_PIECE_BYTES.min(segment_bytes / 4));
        let wanted_bytes = remaining_bytes.div_ceil(PIECES).max(self.deleted_bytes).max(min_bytes);
        Some(wanted_bytes.min(MAX_PIECE_BYTES).min(spare_bytes))
    }
}

impl Log {
    /// Verifies the source, which ends at `end`, and returns its pieces in order. There is at least one. Also writes
    /// the producer snapshot at the start of each, as a roll would have.
    pub(super) fn plan_pieces(
        &self,
        source: &Source,
        end: Offset,
        piece_bytes: u64,
    ) -> Result<Vec<Piece>, StorageError> {
        let segment = &source.segment;
        let Some(mut producers) = self.producers_at(segment.base)? else {
            return Err(corrupt("rewrite", segment.path().display(), "damage must be repaired first"));
        };

        let mut pieces: Vec<Piece> = Vec::new();
        let mut verifier = Verifier::new(segment.file()?, self.expected(segment), Boundary::new(0, segment.base));
        loop {
            self.check_not_aborted()?;
            let at = verifier.boundary();
            let next = verifier.next_batch().map_err(|reason| segment.damaged(at.position, &reason))?;
            let Some(batch) = next else { break };

            let is_deleted = batch.header.next_offset() <= source.start;
            let fits = pieces.last().is_some_and(|last| batch.end() - last.bytes.start <= piece_bytes);
            if !is_deleted && !fits {
                let mut piece = self.begin_piece(source, at, end, &producers)?;
                if let Some(previous) = pieces.last_mut() {
                    previous.offsets.end = piece.offsets.start;
                } else if let Some(cut_batch) = cut(segment, &batch, source.start)? {
                    piece.cut_batch = cut_batch;
                    piece.bytes.start = batch.end();
                }
                pieces.push(piece);
            }

            let aborted = apply(&mut producers, segment, &batch)?;
            producers.prune_completed_transactions(batch.header.next_offset());
            if let Some(piece) = pieces.last_mut() {
                piece.bytes.end = batch.end();
                piece.aborted.extend(aborted);
            }
        }

        // Apache Kafka's compaction can remove the last batches of a segment.
        if pieces.is_empty() {
            pieces.push(self.begin_piece(source, verifier.boundary(), end, &producers)?);
        }

        Ok(pieces)
    }

    /// Returns an empty piece from `at` to the offset `end`, after saving `producers` as the state at its start.
    fn begin_piece(
        &self,
        source: &Source,
        at: Boundary,
        end: Offset,
        producers: &ProducerTable,
    ) -> Result<Piece, StorageError> {
        let base = at.next_offset;
        if base > source.segment.base {
            self.save_snapshot(base, producers)?;
        }

        Ok(Piece { offsets: base..end, cut_batch: Bytes::new(), bytes: at.position..at.position, aborted: Vec::new() })
    }
}
