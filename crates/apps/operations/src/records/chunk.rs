//! The batches of one fetch response, with the outcomes of their transactions.

use std::cmp::Reverse;
use std::ops::Range;

use bytes::Bytes;
use ottla_client::IsolationLevel;
use ottla_collections::{OrdSet, Order as _};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::{BatchError, Records, batches};

use super::{ReadError, TransactionOutcome};

/// A contiguous part of a log.
#[derive(Debug)]
pub(super) struct Chunk {
    /// The offsets that the chunk accounts for, including transaction markers and the gaps that compaction leaves.
    pub(super) offsets: Range<i64>,
    /// The data batches, in offset order.
    pub(super) batches: Vec<Batch>,
    pub(super) size_bytes: usize,
}

#[derive(Debug)]
pub(super) struct Batch {
    pub(super) offsets: Range<i64>,
    pub(super) bytes: Bytes,
    pub(super) max_timestamp_ms: i64,
    pub(super) transaction: Option<TransactionOutcome>,
}

impl Chunk {
    pub(super) const fn empty(offset: i64) -> Self {
        Self { offsets: offset..offset, batches: Vec::new(), size_bytes: 0 }
    }

    /// Parses the response to a fetch at `offset`.
    pub(super) fn parse(offset: i64, data: &PartitionData, isolation: IsolationLevel) -> Result<Self, ReadError> {
        let mut chunk = Self::empty(offset);
        let Some(bytes) = data.records.as_ref().and_then(Records::in_memory) else { return Ok(chunk) };

        // A producer's batches are aborted from the first offset of a listed transaction to its next marker (KIP-98).
        let mut upcoming: Vec<_> = data.aborted_transactions.iter().flatten().collect();
        upcoming.order_by_key(|it| Reverse(it.first_offset));

        let mut aborting = OrdSet::new();
        for batch in batches(bytes) {
            let batch = match batch {
                Ok(batch) => batch,
                // A broker may truncate the last batch at the size limit.
                Err(BatchError::Incomplete { .. }) => break,
                Err(error) => return Err(ReadError::batch(chunk.offsets.end, error)),
            };

            let header = batch.header();
            let offsets = header.base_offset.get()..header.next_offset().get();
            chunk.offsets = chunk.offsets.start.min(offsets.start)..chunk.offsets.end.max(offsets.end);
            chunk.size_bytes += batch.bytes().len();

            while let Some(aborted) = upcoming.pop_if(|it| it.first_offset < offsets.end) {
                aborting.insert(Some(aborted.producer_id));
            }

            let producer = header.producer_id.map(|id| id.get());
            if header.attributes.is_control() {
                aborting.remove(&producer);
                continue;
            }

            let transaction = header.attributes.is_transactional().then(|| match isolation {
                IsolationLevel::ReadUncommitted => TransactionOutcome::Pending,
                IsolationLevel::ReadCommitted if aborting.contains(&producer) => TransactionOutcome::Aborted,
                IsolationLevel::ReadCommitted => TransactionOutcome::Committed,
            });
            let max_timestamp_ms = header.max_timestamp.get();
            chunk.batches.push(Batch { offsets, bytes: bytes.slice_ref(batch.bytes()), max_timestamp_ms, transaction });
        }

        Ok(chunk)
    }

    /// Appends `next`, which must have been fetched from this chunk's end offset.
    pub(super) fn append(&mut self, next: Self) {
        self.offsets = self.offsets.start.min(next.offsets.start)..next.offsets.end;
        self.batches.extend(next.batches);
        self.size_bytes += next.size_bytes;
    }

    /// Estimates how many offsets fit in `size_bytes`, based on this chunk's bytes per offset. The result is at least
    /// 1.
    pub(super) fn offsets_in(&self, size_bytes: usize) -> i64 {
        let offsets = self.offsets.end.abs_diff(self.offsets.start);
        let estimate = offsets.saturating_mul(size_bytes as u64) / self.size_bytes.max(1) as u64;
        i64::try_from(estimate).unwrap_or(i64::MAX).max(1)
    }
}
