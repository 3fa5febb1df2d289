//! Builds the batches of a log that keeps the offsets of another cluster, or of a backup (ADR 0028).

use bytes::Bytes;

use super::header::write_crc;
use super::{BatchBuilder, BatchError, BatchHeader, BatchView, EndTxn, TransactionResult, end_txn_batch, patch};
use crate::ids::{LeaderEpoch, Offset, ProducerId};

const FOREIGN_PRODUCER_BIT: i64 = 1 << 62;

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
