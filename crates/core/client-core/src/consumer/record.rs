//! Consumer records, and their decoding from fetched batches.

use alloc::borrow::Cow;
use alloc::collections::VecDeque;
use alloc::vec::{IntoIter, Vec};

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::records::{BatchError, BatchHeader, BatchView, RecordIter, batches};

use super::aborted::AbortedTransactions;
use crate::group::PartitionOffset;
use crate::topic::{Header, TopicPartition};

/// Maximum decompressed size of a batch.
const DECOMPRESSED_BYTES_MAX: u64 = 128 << 20;
/// The encoded size of a record without key, value or headers.
const RECORD_BYTES_MIN: usize = 7;

/// A consumed record.
///
/// Its key, value and headers share the memory of the fetch response or of the decompressed batch. If you keep a record
/// for a long time, copy these fields so that the shared buffer can be freed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerRecord {
    /// The record's topic and partition.
    pub partition: TopicPartition,
    /// The record's offset.
    pub offset: Offset,
    /// The key, if any.
    pub key: Option<Bytes>,
    /// The value. On a compacted topic, `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The record's headers.
    pub headers: Vec<Header>,
    /// The create time or the log append time, depending on the topic's configuration.
    pub timestamp: Timestamp,
    /// The leader epoch in which the record was written.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The broker that the record was fetched from.
    pub broker: NodeId,
}

impl ConsumerRecord {
    /// Returns the offset to commit once this record is processed, which is the record's offset plus one.
    #[must_use]
    pub fn next_offset(&self) -> PartitionOffset {
        let partition = self.partition.clone();
        PartitionOffset { partition, topic_id: None, offset: self.offset.next(), leader_epoch: self.leader_epoch }
    }
}

/// The next offset to read, and the leader epoch of the record before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) offset: Offset,
    pub(super) epoch: Option<LeaderEpoch>,
}

impl Position {
    pub(super) fn from_wire(offset: i64, epoch: i32) -> Option<Self> {
        Some(Self { offset: Offset::from_wire(offset)?, epoch: LeaderEpoch::from_wire(epoch) })
    }
}

/// A batch that passed its checksum but cannot be decompressed or parsed.
#[derive(Debug)]
pub(super) struct CorruptBatch;

/// The result of a fetch for one partition. Batches are decoded one at a time as the application reads them, so
/// buffered records take no more memory than they did on the wire.
#[derive(Debug, Clone)]
pub(super) struct CompletedFetch {
    /// The id of the request.
    pub(super) request: u64,
    /// The position after the last batch. Compaction, control batches and aborted transactions can put it well past the
    /// last record.
    pub(super) end: Position,
    broker: NodeId,
    /// The remaining records of the batch that was decoded last.
    records: IntoIter<ConsumerRecord>,
    /// The batches that are not decoded yet, excluding batches that are hidden from the application.
    batches: VecDeque<Bytes>,
}

impl CompletedFetch {
    /// Verifies the fetched batches, and keeps those before the first corrupt one. If the kept batches advance the
    /// position past `from`, the corrupt batch is ignored for now. Otherwise it is an error.
    pub(super) fn new(
        bytes: &Bytes,
        mut aborted: AbortedTransactions,
        from: Position,
        request: u64,
        broker: NodeId,
    ) -> Result<Self, ErrorCode> {
        let mut fetched = Self { request, end: from, broker, records: Default::default(), batches: VecDeque::new() };
        // The broker may return a partial last batch.
        for batch in batches(bytes).take_while(|batch| !matches!(batch, Err(BatchError::Incomplete { .. }))) {
            match batch.ok().and_then(|batch| fetched.append(&batch, &mut aborted, bytes)) {
                Some(()) => {}
                None if fetched.end == from => return Err(ErrorCode::CorruptMessage),
                None => break,
            }
        }

        Ok(fetched)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.records.len() == 0 && self.batches.is_empty()
    }

    /// Returns the remaining records of the current batch. If there are none, first decodes the next batch, skipping
    /// the records before `from`.
    pub(super) fn next_records(
        &mut self,
        partition: &TopicPartition,
        from: Offset,
    ) -> Result<&mut IntoIter<ConsumerRecord>, CorruptBatch> {
        if self.records.len() == 0
            && let Some(batch) = self.batches.pop_front()
        {
            self.records = decode_batch(&batch, partition, from, self.broker).ok_or(CorruptBatch)?.into_iter();
        }
        Ok(&mut self.records)
    }

    /// Returns `None` if the batch is corrupt.
    fn append(&mut self, batch: &BatchView<'_>, aborted: &mut AbortedTransactions, buffer: &Bytes) -> Option<()> {
        batch.check_crc().ok()?;

        let header = batch.header();
        let end_offset = end_offset(header)?;

        let is_visible = if header.attributes.is_control() {
            let body = batch.decompressed(DECOMPRESSED_BYTES_MAX).ok()?;
            let marker = RecordIter::new(header, &body).next().transpose().ok()?;
            aborted.admit(header, marker.and_then(|it| it.key))
        } else {
            aborted.admit(header, None)
        };

        if end_offset > self.end.offset {
            self.end = Position { offset: end_offset, epoch: header.leader_epoch };
            if is_visible && header.record_count > 0 {
                self.batches.push_back(buffer.slice_ref(batch.bytes()));
            }
        }

        Some(())
    }
}

/// Decodes the records of a batch, starting at offset `from`. Returns `None` if the batch is corrupt.
pub(crate) fn decode_batch(
    bytes: &Bytes,
    partition: &TopicPartition,
    from: Offset,
    broker: NodeId,
) -> Option<Vec<ConsumerRecord>> {
    let batch = BatchView::parse(bytes).ok()?;
    let header = batch.header();
    let body = match batch.decompressed(DECOMPRESSED_BYTES_MAX).ok()? {
        Cow::Borrowed(body) => bytes.slice_ref(body),
        Cow::Owned(body) => body.into(),
    };

    let unread = from..end_offset(header)?;
    let share = |field: &[u8]| body.slice_ref(field);
    let mut records = Vec::with_capacity(usize::try_from(header.record_count).ok()?.min(body.len() / RECORD_BYTES_MIN));
    for record in RecordIter::new(header, &body) {
        let record = record.ok()?;
        if unread.contains(&record.offset) {
            records.push(ConsumerRecord {
                partition: partition.clone(),
                offset: record.offset,
                key: record.key.map(share),
                value: record.value.map(share),
                headers: record.headers().map(|it| Header { key: share(it.key), value: it.value.map(share) }).collect(),
                timestamp: record.timestamp,
                leader_epoch: header.leader_epoch,
                broker,
            });
        }
    }

    Some(records)
}

/// Returns the offset after the batch, or `None` if the header is invalid.
pub(crate) fn end_offset(header: &BatchHeader) -> Option<Offset> {
    header.base_offset.checked_add(u32::try_from(header.last_offset_delta).ok()? + 1)
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_protocol::records::{BatchBuilder, NewRecord};

    use super::*;

    /// A batch of two records.
    fn batch(base_offset: i64) -> BatchBuilder {
        let mut batch = BatchBuilder::new().base_offset(Offset::new(base_offset));
        (0..2).for_each(|_| {
            batch.push(&NewRecord { timestamp: Timestamp::new(0), key: None, value: Some(b"v"), headers: &[] })
        });
        batch
    }

    /// Decodes from offset 1. Returns the record offsets and the next position.
    fn read(parts: &[&[u8]]) -> Result<(Vec<i64>, i64), ErrorCode> {
        let from = Position { offset: Offset::new(1), epoch: None };
        let aborted = AbortedTransactions::new(&[]);
        let mut fetched = CompletedFetch::new(&parts.concat().into(), aborted, from, 1, NodeId::new(1))?;
        let mut offsets = Vec::new();
        while !fetched.is_exhausted() {
            let records = fetched.next_records(&TopicPartition::new("t", 0), from.offset).unwrap();
            offsets.extend(records.map(|it| it.offset.get()));
        }
        Ok((offsets, fetched.end.offset.get()))
    }

    #[test]
    fn position_skips_control_batches_and_compacted_offsets() {
        assert_eq!(read(&[&batch(0).build(), &batch(2).control().build()]), Ok((vec![1], 4)));
        assert_eq!(read(&[&batch(5).last_offset_delta(9).build()]), Ok((vec![5, 6], 15)));
    }

    #[test]
    fn decoding_stops_at_partial_or_corrupt_batch() {
        let mut corrupt = batch(2).build().to_vec();
        corrupt[67] ^= 1;
        assert_eq!(read(&[&corrupt[..65]]), Ok((vec![], 1)));
        assert_eq!(read(&[&batch(0).build(), &corrupt, &batch(4).build()]), Ok((vec![1], 2)));
        assert_eq!(read(&[&corrupt]), Err(ErrorCode::CorruptMessage));
        assert_eq!(read(&[&batch(i64::MAX).build()]), Err(ErrorCode::CorruptMessage));
    }
}
