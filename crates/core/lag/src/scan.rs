//! Scans a log from a group's position to the first batch that a consumer would receive.

use alloc::vec::Vec;

use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::{Records, batches};

/// How far a log has been read from a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scan {
    /// Where the group resumes.
    pub position: (LogId, Offset),
    /// The offset that the scan has reached. Between `position` and this offset, there are only markers, aborted
    /// records and batches that compaction has emptied.
    pub offset: Offset,
    /// Whether the batch at `offset` was read, and has records to consume.
    pub has_found_records: bool,
    /// The timestamp of that batch, if it has one.
    pub timestamp: Option<Timestamp>,
}

impl Scan {
    /// Starts a scan at a group's position.
    #[must_use]
    pub const fn new(position: (LogId, Offset)) -> Self {
        Self { position, offset: position.1, has_found_records: false, timestamp: None }
    }

    /// Returns the partition that is scanned.
    #[must_use]
    pub const fn log(&self) -> LogId {
        self.position.0
    }

    /// Advances through the complete batches in `data`, which must have been fetched from `self.offset`.
    #[must_use]
    pub fn advance(mut self, data: &PartitionData) -> Self {
        // A producer's batches are aborted from the first offset of a listed transaction up to that producer's next
        // marker. The marker cannot precede the fetch offset, because the response omits transactions that ended
        // earlier.
        let mut aborted: Vec<_> = data.aborted_transactions.iter().flatten().collect();
        let records = data.records.as_ref().and_then(Records::in_memory).map_or(&[][..], |bytes| bytes);
        for batch in batches(records).map_while(Result::ok) {
            let header = batch.header();
            let transaction = aborted.iter().position(|it| {
                header.producer_id.is_some_and(|id| id.get() == it.producer_id)
                    && it.first_offset <= header.base_offset.get()
            });
            if header.attributes.is_control() {
                if let Some(index) = transaction {
                    aborted.swap_remove(index);
                }
            } else if header.record_count > 0 && (transaction.is_none() || !header.attributes.is_transactional()) {
                return Self { has_found_records: true, timestamp: header.first_timestamp(), ..self };
            }
            self.offset = self.offset.max(header.next_offset());
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{PartitionId, ProducerEpoch, ProducerId, TopicId};
    use ottla_protocol::messages::fetch_response::AbortedTransaction;
    use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch};

    use super::*;

    /// Scans a log that has one batch per character: `a` and `b` are records of producers 0 and 1, and `A` and `B` are
    /// their markers. `-` is a batch without records. `aborted` lists each aborted transaction as (producer id, first
    /// offset). Returns the offset at which the scan stops, and the timestamp found there. Each batch's timestamp is
    /// its offset plus 100.
    fn scan(log: &str, aborted: &[(i64, i64)]) -> (i64, Option<i64>) {
        let mut bytes = Vec::new();
        for (offset, kind) in (0..).zip(log.chars()) {
            let id = ProducerId::new(kind.eq_ignore_ascii_case(&'b').into());
            let producer = ProducerBatch { id, epoch: ProducerEpoch::new(0), base_sequence: None };
            let builder = BatchBuilder::new().base_offset(Offset::new(offset)).producer(Some(producer));
            let mut builder = if kind.is_uppercase() { builder.control() } else { builder }.transactional(true);
            builder.push(&NewRecord { timestamp: Timestamp::new(100 + offset), key: None, value: None, headers: &[] });
            let mut batch = builder.build().to_vec();
            if kind == '-' {
                let mut header = *batches(&batch).next().unwrap().unwrap().header();
                header.record_count = 0;
                *batch.first_chunk_mut().unwrap() = header.to_bytes();
            }
            bytes.extend(batch);
        }
        let aborted = aborted.iter().map(|&(producer_id, first_offset)| AbortedTransaction {
            producer_id,
            first_offset,
            ..Default::default()
        });
        let records = Some(Records::Memory(bytes.into()));
        let data = PartitionData { records, aborted_transactions: Some(aborted.collect()), ..Default::default() };
        let log = LogId { topic_id: TopicId::from_u128(7), partition: PartitionId::new(0) };
        let scan = Scan::new((log, Offset::ZERO)).advance(&data);
        assert_eq!(scan.has_found_records, scan.timestamp.is_some());
        (scan.offset.get(), scan.timestamp.map(Timestamp::get))
    }

    #[test]
    fn markers_and_empty_batches_are_skipped() {
        assert_eq!(scan("-A-", &[]), (3, None));
        assert_eq!(scan("", &[]), (0, None));
        assert_eq!(scan("ABA", &[]), (3, None));
        assert_eq!(scan("ABaA", &[]), (2, Some(102)));
    }

    #[test]
    fn only_the_records_of_aborted_transactions_are_skipped() {
        assert_eq!(scan("AaaAaA", &[(0, 1), (0, 4)]), (6, None));
        assert_eq!(scan("abAB", &[(0, 0)]), (1, Some(101)));
        assert_eq!(scan("aAaA", &[(0, 0)]), (2, Some(102)));
        assert_eq!(scan("aAaA", &[(0, 2)]), (0, Some(100)));
    }
}
