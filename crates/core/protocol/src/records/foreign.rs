//! Builds and checks the batches of a log that keeps the offsets of another cluster, or of a backup (ADR 0028).

use std::ops::Range;

use bytes::Bytes;

use super::check::invalid;
use super::header::write_crc;
use super::{
    BatchBuilder, BatchError, BatchHeader, BatchView, CheckedBatch, EndTxn, TransactionResult, ValidationError,
    batches, end_txn_batch, patch,
};
use crate::ids::{LeaderEpoch, Offset, ProducerId};

const FOREIGN_PRODUCER_BIT: i64 = 1 << 62;

/// No real log gets this far. The limit keeps all later arithmetic on offsets from overflowing.
const MAX_END_OFFSET: Offset = Offset::new(1 << 62);

/// A batch that has passed [`check_copies`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopiedBatch {
    /// The offsets that it keeps.
    pub offsets: Range<Offset>,
    /// The batch.
    pub batch: CheckedBatch,
}

/// Moves a producer id beyond those that a cluster issues. The leader would otherwise reject the batches of the local
/// producer with that id as out of order, or drop them as duplicates of copied ones.
#[must_use]
pub const fn foreign_producer(producer: ProducerId) -> ProducerId {
    ProducerId::new(producer.get() | FOREIGN_PRODUCER_BIT)
}

/// Returns whether an id is a [`foreign_producer`], which only copies have.
#[must_use]
pub const fn is_foreign_producer(producer: ProducerId) -> bool {
    producer.get() >= FOREIGN_PRODUCER_BIT
}

/// Verifies the checksums and the offsets of copied batches. Their records were validated when they were first
/// produced, and need not meet the topic's current rules.
///
/// # Errors
/// INVALID_RECORD if a batch is damaged, or overlaps the one before it.
pub fn check_copies(bytes: &Bytes) -> Result<Vec<CopiedBatch>, ValidationError> {
    let mut copies = Vec::new();
    let mut end = Offset::ZERO;
    for view in batches(bytes) {
        let view = view.map_err(|error| invalid(error.to_string()))?;
        view.check_crc().map_err(|error| invalid(error.to_string()))?;
        let summary = view.to_summary().map_err(|error| invalid(error.to_string()))?;

        let start = view.header().base_offset;
        if start < end {
            return Err(invalid(format!("a batch starts at offset {start}, but the previous one ends at {end}")));
        }

        end = view.header().next_offset();
        if end > MAX_END_OFFSET {
            return Err(invalid(format!("offset {end} is too high")));
        }

        let batch = CheckedBatch { bytes: bytes.slice_ref(view.bytes()), summary };
        copies.push(CopiedBatch { offsets: start..end, batch });
    }
    Ok(copies)
}

/// Appends a batch to `out`, with its producer id changed by [`foreign_producer`].
///
/// # Errors
/// The checksum does not match. A new checksum must not hide damage.
pub fn push_foreign_batch(batch: &BatchView<'_>, out: &mut Vec<u8>) -> Result<(), BatchError> {
    batch.check_crc()?;

    let Some(producer) = batch.header().producer_id else {
        out.extend_from_slice(batch.bytes());
        return Ok(());
    };

    let start = out.len();
    let header = BatchHeader { producer_id: Some(foreign_producer(producer)), ..*batch.header() };
    out.extend_from_slice(&header.to_bytes());
    out.extend_from_slice(batch.body());
    write_crc(out.split_at_mut(start).1);
    Ok(())
}

/// Returns a transaction marker at `offset`.
#[must_use]
pub fn marker_at(offset: Offset, marker: &EndTxn, result: TransactionResult) -> Bytes {
    let mut batch = end_txn_batch(marker, result).to_vec();
    patch(&mut batch, offset, LeaderEpoch::new(0)).expect("a marker has a header");
    batch.into()
}

/// Returns a batch without records, which extends a log to the exclusive offset `end`.
#[must_use]
pub fn padding(end: Offset) -> Bytes {
    BatchBuilder::new().base_offset(Offset::new(end.get() - 1)).build()
}
