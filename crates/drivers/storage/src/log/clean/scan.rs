//! The position and the I/O budget that let a cleaning round pause between two batches.

use bytes::Bytes;
use ottla_storage_api::log::StorageError;

use super::range::SealedSegment;
use super::records::corrupt_batch;
use super::transactions::{BatchKind, TransactionTracker};
use crate::log::Log;
use crate::segment::{BatchCursor, BatchInfo};

/// Why a phase of a round returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    Done,
    /// The budget is exhausted.
    Paused,
}

/// The bytes that one job may read and write.
#[derive(Debug)]
pub(super) struct Budget {
    pub(super) used_bytes: u64,
    pub(super) max_bytes: u64,
}

impl Budget {
    /// Returns whether the job must pause. This is never the case before the first batch, so every job makes progress.
    pub(super) const fn is_exhausted(&self) -> bool {
        self.used_bytes > self.max_bytes
    }

    /// Counts a batch that was read or written.
    pub(super) const fn charge(&mut self, batch: &[u8]) {
        self.used_bytes += batch.len() as u64;
    }
}

/// A scan over the batches of consecutive segments.
#[derive(Debug, Default)]
pub(super) struct Scan {
    /// The index of the current segment.
    pub(super) segment: usize,
    /// The last batch that was loaded from the current segment.
    last: Option<BatchInfo>,
    pub(super) transactions: TransactionTracker,
}

impl Scan {
    /// Returns a cursor at the first batch of the current segment that has not been loaded.
    pub(super) fn resume<'a>(&mut self, log: &Log, sealed: &'a SealedSegment) -> Result<BatchCursor<'a>, StorageError> {
        if let Some(last) = &self.last {
            return sealed.segment.cursor_behind(last);
        }
        self.transactions.enter(log, sealed)?;
        sealed.segment.cursor()
    }

    /// Reads a batch and moves past it. Fails if the round must abort.
    pub(super) fn load(
        &mut self,
        log: &Log,
        cursor: &BatchCursor<'_>,
        found: &BatchInfo,
        budget: &mut Budget,
    ) -> Result<Bytes, StorageError> {
        log.check_not_aborted()?;
        let batch = cursor.load(found)?;
        budget.charge(&batch);
        self.last = Some(*found);
        Ok(batch)
    }

    /// Classifies a batch that was loaded from `sealed`.
    pub(super) fn classify(
        &mut self,
        log: &Log,
        sealed: &SealedSegment,
        found: &BatchInfo,
        batch: &[u8],
    ) -> Result<BatchKind, StorageError> {
        self.transactions.classify(&found.header, batch).or_else(|reason| {
            log.on_corrupt_txn_index(log.offsets().start, corrupt_batch(&sealed.segment, found, &reason))
        })
    }

    /// Moves to the start of the segment with this index.
    pub(super) const fn move_to(&mut self, segment: usize) {
        self.segment = segment;
        self.last = None;
    }
}
