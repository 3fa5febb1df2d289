//! Tracks transactions while compaction scans the log (KIP-98).
//!
//! A round covers only transactions that have ended. The scan can therefore use the transaction indexes to find out
//! whether a batch is aborted, before it reaches the transaction's marker.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::{BatchHeader, TransactionResult};
use ottla_storage_api::log::StorageError;

use super::range::SealedSegment;
use crate::index::AbortedEntry;
use crate::log::Log;
use crate::log::control::ControlBatch;

/// The role of a batch with respect to transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BatchKind {
    /// Data that is committed or not transactional.
    Committed,
    /// Data of an aborted transaction.
    Aborted,
    /// A marker whose transaction has a batch in the scanned range. Holds the index entry if it is an abort marker.
    Marker(Option<AbortedEntry>),
    /// A marker whose transaction has no batch in the scanned range.
    MarkerWithoutData,
    /// A control batch without records.
    EmptyControl,
    /// A control batch that is not a marker.
    OtherControl,
}

/// The transaction state of one scan. The tracker must see every batch in order, across segments and groups
/// (KAFKA-8351).
#[derive(Debug, Default)]
pub(super) struct TransactionTracker {
    /// The aborted transactions that overlap the current segment, by producer and marker offset.
    aborted: OrdMap<(ProducerId, Offset), AbortedEntry>,
    /// The producers that have written a transactional batch since their last marker, each with its transaction's
    /// outcome: `Abort` if a transaction index lists the transaction, and `Commit` otherwise.
    ///
    /// Empty batches count too. A replica that replays an empty transactional batch opens a transaction, so the marker
    /// that ends the transaction must be retained.
    ongoing: OrdMap<ProducerId, TransactionResult>,
}

impl TransactionTracker {
    /// Loads the aborted transactions that overlap the next segment of the scan.
    pub(super) fn enter(&mut self, log: &Log, sealed: &SealedSegment) -> Result<(), StorageError> {
        let entries = log.aborted_after_rebuilds(sealed.segment.base, sealed.next_base)?;
        self.aborted = entries.into_iter().map(|entry| ((entry.producer_id, entry.last_offset), entry)).collect();
        Ok(())
    }

    /// Returns whether the scan has seen a batch whose marker lies ahead.
    pub(super) fn has_ongoing(&self) -> bool {
        !self.ongoing.is_empty()
    }

    /// Classifies the next batch.
    ///
    /// # Errors
    /// Fails if a marker contradicts the transaction index. Trusting the index could replace committed records with
    /// aborted ones.
    pub(super) fn classify(&mut self, header: &BatchHeader, batch: &[u8]) -> Result<BatchKind, String> {
        if header.attributes.is_control() {
            return self.classify_control(header.base_offset, batch);
        }
        if !header.attributes.is_transactional() {
            return Ok(BatchKind::Committed);
        }

        let Some(id) = header.producer_id else { return Ok(BatchKind::Committed) };
        if self.is_aborted(id, header.base_offset) {
            self.ongoing.entry(id).or_insert(TransactionResult::Abort);
            Ok(BatchKind::Aborted)
        } else {
            self.ongoing.entry(id).or_insert(TransactionResult::Commit);
            Ok(BatchKind::Committed)
        }
    }

    /// Returns whether `offset` lies within an aborted transaction of `producer`.
    fn is_aborted(&self, producer: ProducerId, offset: Offset) -> bool {
        let Some((_, next_abort)) = self.aborted.range((producer, offset)..).next() else { return false };
        next_abort.producer_id == producer && next_abort.first_offset <= offset
    }

    fn classify_control(&mut self, offset: Offset, batch: &[u8]) -> Result<BatchKind, String> {
        let (id, result) = match ControlBatch::parse(batch) {
            ControlBatch::Marker(end, result) => (end.producer_id, result),
            ControlBatch::Empty(_) => return Ok(BatchKind::EmptyControl),
            ControlBatch::Other => return Ok(BatchKind::OtherControl),
        };
        let Some(indexed) = self.ongoing.remove(&id) else { return Ok(BatchKind::MarkerWithoutData) };

        let entry = self.aborted.get(&(id, offset)).copied();
        if indexed != result || entry.is_some() != (result == TransactionResult::Abort) {
            return Err(format!("the marker of producer {id} at offset {offset} contradicts the transaction index"));
        }

        Ok(BatchKind::Marker(entry))
    }
}
