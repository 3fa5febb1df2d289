//! Turns the batches of a partition's backup into the appends of its restore.
//!
//! The result depends only on the backup, so that every attempt writes the same batches at the same offsets.

use std::ops::Range;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::extension::tags::PREVIOUS_END_TAG;
use ottla_protocol::ids::{LeaderEpoch, Offset, ProducerId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::ProduceRequest;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::records::{
    BatchBuilder, BatchError, BatchView, EndTxn, ProducerBatch, TransactionResult, batches, end_txn_batch, patch,
    with_producer,
};
use ottla_storage::remote::Loss;

use super::marker::transaction_result;

/// The maximum size of a chunk with several batches.
const CHUNK_BYTES: usize = 1 << 20;
/// Moves a producer id beyond those that a cluster issues. The producer may still be running, and the leader would
/// otherwise reject its new batches as out of order, or drop them as duplicates of restored ones.
const RESTORED_PRODUCER: i64 = 1 << 62;

/// The batches of one append.
#[derive(Debug)]
pub struct Chunk {
    /// From the end of the previous chunk, or 0, to the end of the last batch.
    pub offsets: Range<Offset>,
    /// Whole batches, with their offsets.
    pub batches: Bytes,
}

impl Chunk {
    /// Returns the request that appends the chunk to a hidden topic. It needs version 13, and the restore's client id.
    #[must_use]
    pub fn to_request(&self, log: LogId, timeout_ms: i32) -> ProduceRequest {
        let records = Some(self.batches.clone().into());
        let mut data = PartitionProduceData { index: log.partition.get(), records, ..Default::default() };
        let previous_end = Bytes::copy_from_slice(&self.offsets.start.get().to_be_bytes());
        data.unknown_tagged_fields.push(PREVIOUS_END_TAG, previous_end);

        let topic = TopicProduceData { topic_id: log.topic_id, partition_data: vec![data], ..Default::default() };
        ProduceRequest { acks: -1, timeout_ms, topic_data: vec![topic], ..Default::default() }
    }
}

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
            committed: committed.into_iter().map(restored_id).collect(),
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
            // A new checksum must not hide damage.
            batch.check_crc()?;

            // An abort marker may be among the lost records, and the producer's next commit must not replace it.
            let gap = self.offsets.end..batch.header().base_offset;
            if self.losses.iter().any(|start| gap.contains(start)) {
                self.abort_open_transactions();
            }

            let end = batch.header().next_offset();
            if let Some(mut producer) = batch.header().producer() {
                producer.id = restored_id(producer.id);
                self.track_transaction(&batch, producer);
                self.add(&with_producer(batch.bytes(), producer)?, end);
            } else {
                self.add(batch.bytes(), end);
            }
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
            self.add(&BatchBuilder::new().base_offset(Offset::new(end.get() - 1)).build(), end);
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
        let mut batch = end_txn_batch(marker, result).to_vec();
        patch(&mut batch, self.offsets.end, LeaderEpoch::new(0)).expect("a marker has a header");
        self.add(&batch, self.offsets.end.next());
    }

    fn track_transaction(&mut self, batch: &BatchView<'_>, producer: ProducerBatch) {
        let header = batch.header();
        if transaction_result(batch).is_some() {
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
        if self.offsets.start == Offset::ZERO || self.buffer.len() + batch.len() > CHUNK_BYTES {
            self.close_chunk();
        }
        self.buffer.extend_from_slice(batch);
        self.offsets.end = end;
    }

    fn close_chunk(&mut self) {
        if !self.buffer.is_empty() {
            let batches = std::mem::take(&mut self.buffer).into();
            self.complete.push(Chunk { offsets: self.offsets.clone(), batches });
            self.offsets.start = self.offsets.end;
        }
    }
}

const fn restored_id(producer: ProducerId) -> ProducerId {
    ProducerId::new(producer.get() | RESTORED_PRODUCER)
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::ProducerEpoch;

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
        let aborts = all.iter().filter(|it| transaction_result(it) == Some(TransactionResult::Abort));
        assert_eq!(Vec::from_iter(aborts.map(|it| it.header().base_offset.get())), [21, 40]);
        assert!(all.iter().all(|it| it.check_crc().is_ok() && it.header().producer_id != Some(producer.id)));
    }
}
