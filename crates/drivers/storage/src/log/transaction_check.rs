//! Compares the transaction indexes with the markers in the log. The indexes have no checksum, and a missing entry
//! would show aborted records to `read_committed` consumers.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::log::StorageError;
use ottla_protocol::records::TransactionResult;

use super::Log;
use super::control::ControlBatch;
use crate::index::AbortedEntry;
use crate::segment::{BatchInfo, Boundary, Segment, Verifier};

/// How far a read looks beyond its last batch for the markers of its transactions, in bytes. The scrubber checks the
/// longer transactions.
const LOOKAHEAD_BYTES: u64 = 1 << 20;

/// Follows the transactions in consecutive intact batches.
#[derive(Debug, Default)]
pub(super) struct TransactionCheck {
    /// The first offset seen of each producer's open transaction.
    open: OrdMap<ProducerId, Offset>,
    ended: Vec<Ended>,
}

#[derive(Debug)]
struct Ended {
    producer_id: ProducerId,
    /// The first offset seen. The transaction may have begun earlier.
    first_offset: Offset,
    marker_offset: Offset,
    is_aborted: bool,
}

impl TransactionCheck {
    /// Records the next batch.
    pub(super) fn observe(&mut self, segment: &Segment, batch: &BatchInfo) -> Result<(), StorageError> {
        let header = &batch.header;
        if !header.attributes.is_transactional() || header.record_count <= 0 {
            return Ok(());
        }
        let Some(producer_id) = header.producer_id else { return Ok(()) };

        if !header.attributes.is_control() {
            self.open.entry(producer_id).or_insert(header.base_offset);
        } else if let Some(&first_offset) = self.open.get(&producer_id)
            && let ControlBatch::Marker(_, result) = ControlBatch::parse(&segment.cursor()?.load(batch)?)
        {
            self.open.remove(&producer_id);
            let marker_offset = header.base_offset;
            let is_aborted = result == TransactionResult::Abort;
            self.ended.push(Ended { producer_id, first_offset, marker_offset, is_aborted });
        }

        Ok(())
    }

    /// Looks for the markers of the open transactions after `from` in the first of `segments`, and below `end`.
    pub(super) fn look_ahead(
        &mut self,
        log: &Log,
        segments: &[Arc<Segment>],
        from: Boundary,
        end: Offset,
    ) -> Result<(), StorageError> {
        let mut from = Some(from);
        let mut read_bytes = 0;
        for segment in segments {
            if self.open.is_empty() {
                break;
            }

            let start = from.take().unwrap_or(Boundary::new(0, segment.base));
            let mut verifier = Verifier::new(segment.file()?, log.expected(segment), start);
            verifier.limit_read_ahead(0);

            loop {
                let batch = match verifier.next_batch() {
                    Ok(Some(batch)) if batch.header.base_offset < end => batch,
                    Ok(None) => break,
                    Ok(Some(_)) | Err(_) => return Ok(()),
                };
                if batch.header.attributes.is_control() {
                    self.observe(segment, &batch)?;
                }

                read_bytes += u64::from(batch.header.size_bytes);
                if self.open.is_empty() || read_bytes > LOOKAHEAD_BYTES {
                    return Ok(());
                }
            }
        }

        Ok(())
    }

    /// Returns the lowest first offset of the transactions that have ended since the last call of
    /// [`Self::take_contradiction`].
    pub(super) fn first_ended(&self) -> Option<Offset> {
        self.ended.iter().map(|ended| ended.first_offset).min()
    }

    /// Forgets the transactions that have ended, and returns the first offset of one whose outcome `entries` get wrong.
    pub(super) fn take_contradiction(&mut self, entries: &[AbortedEntry]) -> Option<Offset> {
        let first_offsets: OrdMap<_, _> =
            entries.iter().map(|entry| ((entry.producer_id, entry.last_offset), entry.first_offset)).collect();
        let is_wrong = |ended: &Ended| {
            let later = first_offsets.range((ended.producer_id, ended.first_offset)..);
            let mut own = later.take_while(|((id, _), _)| *id == ended.producer_id);
            // An entry that starts anywhere in a committed transaction makes a consumer drop the batches from there on.
            let reach = if ended.is_aborted { ended.first_offset } else { ended.marker_offset };
            let covering = own.find(|(_, first_offset)| **first_offset <= reach);
            covering.map(|((_, marker), _)| *marker) != ended.is_aborted.then_some(ended.marker_offset)
        };
        self.ended.drain(..).filter(is_wrong).map(|ended| ended.first_offset).min()
    }
}
