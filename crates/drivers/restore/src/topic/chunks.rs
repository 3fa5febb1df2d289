//! Turns the batches of a partition's backup into the appends of its restore.
//!
//! The result depends only on the backup, so that every attempt writes the same batches at the same offsets.

use std::ops::Range;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::hidden::Chunk;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::{
    BatchError, BatchView, EndTxn, TransactionResult, batches, foreign_producer, marker_at, padding, push_foreign_batch,
};
use ottla_storage::remote::Loss;

/// The maximum size of a chunk with several batches.
const CHUNK_BYTES: usize = 1 << 20;
/// Converts one partition. Its first batch is a chunk of its own, so that the caller can set the log start offset
/// before the first segment is closed and tiered.
#[derive(Debug, Default)]
pub struct Chunker {
    /// The offsets and the batches of the next chunk.
    offsets: Range<Offset>,
    buffer: Vec<u8>,
    complete: Vec<Chunk>,
    /// The marker that would end each open transaction.
    open: OrdMap<ProducerId, EndTxn>,
    /// The first offset of each range of lost records.
    losses: Vec<Offset>,
    committed: OrdSet<ProducerId>,
}

impl Chunker {
    /// Starts a partition whose backup has these losses. The transactions that the `committed` producers have open at
    /// its end have committed since.
    pub(super) fn new(losses: &[Loss], committed: impl IntoIterator<Item = ProducerId>) -> Self {
        Self {
            losses: losses.iter().map(|loss| loss.offsets.start).collect(),
            committed: committed.into_iter().map(foreign_producer).collect(),
            ..Self::default()
        }
    }

    /// Adds the backup's next batches, and returns the chunks that are complete.
    ///
    /// # Errors
    /// A batch is damaged.
    pub fn push(&mut self, bytes: &[u8]) -> Result<Vec<Chunk>, BatchError> {
        for batch in batches(bytes) {
            let batch = batch?;

            // An abort marker may be among the lost records, and the producer's next commit must not replace it.
            let gap = self.offsets.end..batch.header().base_offset;
            if self.losses.iter().any(|start| gap.contains(start)) {
                self.abort_open_transactions();
            }

            self.make_room(batch.bytes().len());
            push_foreign_batch(&batch, &mut self.buffer)?;
            self.offsets.end = batch.header().next_offset();
            self.track_transaction(&batch);
        }

        Ok(std::mem::take(&mut self.complete))
    }

    /// Returns the number of transactions that [`Self::finish`] would abort.
    #[must_use]
    pub fn open_transactions(&self) -> usize {
        self.open.keys().filter(|producer| !self.committed.contains(producer)).count()
    }

    /// Returns the last chunks, which extend the log to the backup's `end` offset and then end the open transactions.
    #[must_use]
    pub fn finish(mut self, end: Offset) -> Vec<Chunk> {
        // The last records may have been deleted, but their offsets must not be used again.
        if self.offsets.end < end {
            self.add(&padding(end), end);
        }

        for producer in std::mem::take(&mut self.committed) {
            if let Some(marker) = self.open.remove(&producer) {
                self.add_marker(&marker, TransactionResult::Commit);
            }
        }

        self.abort_open_transactions();
        self.close_chunk();
        self.complete
    }

    fn abort_open_transactions(&mut self) {
        for marker in std::mem::take(&mut self.open).into_values() {
            self.add_marker(&marker, TransactionResult::Abort);
        }
    }

    fn add_marker(&mut self, marker: &EndTxn, result: TransactionResult) {
        self.add(&marker_at(self.offsets.end, marker, result), self.offsets.end.next());
    }

    fn track_transaction(&mut self, batch: &BatchView<'_>) {
        let header = batch.header();
        let Some(mut producer) = header.producer() else { return };
        producer.id = foreign_producer(producer.id);

        if batch.transaction_result().is_some() {
            self.open.remove(&producer.id);
        } else if header.attributes.is_transactional() && !header.attributes.is_control() {
            let marker = EndTxn {
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                coordinator_epoch: 0,
                timestamp: header.max_timestamp,
            };
            self.open.insert(producer.id, marker);
        }
    }

    fn add(&mut self, batch: &[u8], end: Offset) {
        self.make_room(batch.len());
        self.buffer.extend_from_slice(batch);
        self.offsets.end = end;
    }

    fn make_room(&mut self, size_bytes: usize) {
        if self.offsets.start == Offset::ZERO || self.buffer.len() + size_bytes > CHUNK_BYTES {
            self.close_chunk();
        }
    }

    fn close_chunk(&mut self) {
        if !self.buffer.is_empty() {
            let batches = std::mem::take(&mut self.buffer).into();
            self.complete.push(Chunk { offsets: self.offsets.clone(), batches });
            self.offsets.start = self.offsets.end;
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::ProducerEpoch;
    use ottla_protocol::records::{BatchBuilder, ProducerBatch};

    use super::*;

    #[test]
    fn transactions_are_aborted_at_a_loss_and_at_the_end_but_not_at_a_compacted_range() {
        let producer = ProducerBatch { id: ProducerId::new(7), epoch: ProducerEpoch::new(0), base_sequence: None };
        let mut chunker =
            Chunker::new(&[Loss { offsets: Offset::new(21)..Offset::new(30), reason: String::new() }], []);
        let mut chunks = Vec::new();
        for offset in [10, 20, 30] {
            let batch = BatchBuilder::new().base_offset(Offset::new(offset)).producer(Some(producer));
            chunks.extend(chunker.push(&batch.transactional(true).build()).unwrap());
        }
        chunks.extend(chunker.finish(Offset::new(40)));
        let ranges = Vec::from_iter(chunks.iter().map(|it| it.offsets.start.get()..it.offsets.end.get()));
        assert_eq!(ranges, [0..11, 11..41]);
        let all = Vec::from_iter(chunks.iter().flat_map(|it| batches(&it.batches)).map(Result::unwrap));
        let aborts = all.iter().filter(|it| it.transaction_result() == Some(TransactionResult::Abort));
        assert_eq!(Vec::from_iter(aborts.map(|it| it.header().base_offset.get())), [21, 40]);
        assert!(all.iter().all(|it| it.check_crc().is_ok() && it.header().producer_id != Some(producer.id)));
    }
}
