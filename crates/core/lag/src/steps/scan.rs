//! Reads a log from a group's position up to the first batch that a consumer would receive.
//!
//! Only Fetch shows what an offset holds, and it is expensive because it returns whole batches. A [`ScanQuery`]
//! therefore limits the bytes and the time spent on its leader. The callers cache the results.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use ottla_client_core::{Now, VersionedRequest, requests};
use ottla_collections::OrdMap;
use ottla_protocol::fetch::IsolationLevel;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::{Records, batches};

use crate::partition::Position;
use crate::query::{Queries, Query, Reply};

/// No more requests are sent to a leader once this many bytes have been fetched from it or `MAX_DURATION_US` has
/// passed.
const MAX_BYTES_PER_LEADER: usize = 32 * 1024 * 1024;
const MAX_DURATION_US: u64 = 1_000_000;
const PARTITIONS_PER_REQUEST: usize = 32;
/// The fetch size per partition, which equals the producer's default `batch.size`. A larger batch is returned only for
/// the first partition of a request (KIP-74).
const PARTITION_MAX_BYTES: i32 = 16 * 1024;

/// How far a log has been read from a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Scan {
    /// The offset that the scan has reached. Between the position and this offset, there are only markers, aborted
    /// records and batches that compaction has emptied.
    pub(crate) offset: Offset,
    /// Whether the batch at `offset` was read, and has records to consume.
    pub(crate) has_found_records: bool,
    /// The timestamp of that batch, if it has one.
    pub(crate) timestamp: Option<Timestamp>,
}

/// Continues scans on one leader until they find records or reach the end of the log, or until a limit is reached.
#[derive(Debug)]
pub(crate) struct ScanQuery {
    isolation_level: IsolationLevel,
    pending: VecDeque<(Position, Scan)>,
    in_flight: Vec<(Position, Scan)>,
    started_us: Option<u64>,
    size_bytes: usize,
    results: OrdMap<Position, Scan>,
}

/// Continues the scans in the given order. Only `read_committed` scans skip aborted records.
pub(crate) fn queries(
    scans: impl IntoIterator<Item = (NodeId, Position, Scan)>,
    isolation_level: IsolationLevel,
) -> Queries<ScanQuery> {
    let mut queries = Queries::new();
    for (leader, position, scan) in scans {
        let (pending, in_flight, results) = Default::default();
        let new = ScanQuery { isolation_level, pending, in_flight, started_us: None, size_bytes: 0, results };
        queries.entry(leader).or_insert(new).pending.push_back((position, scan));
    }
    queries
}

/// Returns the scans that got a response.
pub(crate) fn results(queries: Queries<ScanQuery>) -> impl Iterator<Item = (Position, Scan)> {
    queries.into_values().flat_map(|query| query.results)
}

impl Query for ScanQuery {
    fn next_request(&mut self, now: Now) -> Option<VersionedRequest> {
        let elapsed_us = now.mono_us.saturating_sub(*self.started_us.get_or_insert(now.mono_us));
        if self.pending.is_empty() || self.size_bytes >= MAX_BYTES_PER_LEADER || elapsed_us >= MAX_DURATION_US {
            return None;
        }

        for _ in 0..PARTITIONS_PER_REQUEST.min(self.pending.len()) {
            let (position, scan) = self.pending.pop_front()?;
            // A request may include each partition only once.
            if self.in_flight.iter().any(|(other, _)| other.partition == position.partition) {
                self.pending.push_back((position, scan));
            } else {
                self.in_flight.push((position, scan));
            }
        }

        let positions = self.in_flight.iter().map(|(position, scan)| (&position.partition, scan.offset));
        Some(requests::fetch(positions, PARTITION_MAX_BYTES, self.isolation_level))
    }

    fn on_reply(&mut self, reply: Reply) {
        let Ok(ResponseBody::Fetch(response)) = reply else { return self.pending.clear() };
        let topics = response.responses.into_iter().map(|topic| (topic.topic, topic.partitions));
        let returned: OrdMap<_, _> = requests::flatten(topics, |data| (data.partition_index, data));
        let size_bytes: usize = returned.values().map(|data| records(data).len()).sum();
        self.size_bytes += size_bytes;

        for (index, (position, before)) in self.in_flight.drain(..).enumerate().rev() {
            let data = returned.get(&position.partition);
            let scan = data.map_or(before, |data| before.advance(data));
            self.results.insert(position.clone(), scan);

            let end = data.map(|data| match self.isolation_level {
                IsolationLevel::ReadCommitted => data.last_stable_offset,
                IsolationLevel::ReadUncommitted => data.high_watermark,
            });
            if scan.has_found_records || end <= Some(scan.offset.get()) {
                continue;
            }

            if scan != before {
                // Move this scan to the back of the queue, so that one large aborted transaction cannot use up the byte
                // and time limits.
                self.pending.push_back((position, scan));
            } else if index > 0 || size_bytes > data.map_or(0, |data| records(data).len()) {
                // No progress: the next batch may exceed the fetch size limits, or other records were ready before it
                // was downloaded. Move the scan to the front, because the first partition is exempt from those limits.
                self.pending.push_front((position, scan));
            }
        }
    }
}

impl Scan {
    pub(crate) const fn new(offset: Offset) -> Self {
        Self { offset, has_found_records: false, timestamp: None }
    }

    /// Advances through the complete batches in `data`, which must have been fetched from `self.offset`.
    fn advance(mut self, data: &PartitionData) -> Self {
        // A producer's batches are aborted from the first offset of a listed transaction up to that producer's next
        // marker. The marker cannot precede the fetch offset, because the response omits transactions that ended
        // earlier.
        let mut aborted: Vec<_> = data.aborted_transactions.iter().flatten().collect();
        for batch in batches(records(data)).map_while(Result::ok) {
            let header = batch.header();
            let transaction = aborted.iter().position(|transaction| {
                header.producer_id.is_some_and(|id| id.get() == transaction.producer_id)
                    && transaction.first_offset <= header.base_offset.get()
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

fn records(data: &PartitionData) -> &[u8] {
    data.records.as_ref().and_then(Records::in_memory).map_or(&[], |bytes| bytes)
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{ProducerEpoch, ProducerId};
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
        let scan = Scan::new(Offset::ZERO).advance(&data);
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
