//! Reads a log from a group's position up to the first batch that a consumer would receive.
//!
//! Only Fetch shows what an offset holds, and it is expensive because it returns whole batches. `run` therefore limits
//! the bytes and the time that it spends on each leader, and its callers cache the results.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use ottla_protocol::ids::{Offset, PartitionId, Timestamp};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchRequest, ResponseBody};
use ottla_protocol::records::{Records, batches};

use super::READ_COMMITTED;
use super::brokers::{Brokers, Session};
use super::metadata::Metadata;

/// No more requests are sent to a leader once this many bytes have been fetched from it or `MAX_DURATION` has passed.
const MAX_BYTES_PER_LEADER: usize = 32 * 1024 * 1024;
const MAX_DURATION: Duration = Duration::from_secs(1);
const PARTITIONS_PER_REQUEST: usize = 32;
/// The producer's default `batch.size`. A larger batch is returned only for the first partition of a request (KIP-74).
const PARTITION_MAX_BYTES: i32 = 16 * 1024;
const RESPONSE_MAX_BYTES: i32 = 1024 * 1024;
/// A full fetch that creates no session (KIP-227).
const SESSIONLESS: i32 = -1;

/// Where a group resumes in a partition.
pub(super) type Position = (LogId, Offset);

/// How far a log has been read from a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Scan {
    pub(super) position: Position,
    /// Where the scan continues. The offsets from `position` up to, but not including, this one hold only markers and
    /// aborted records.
    pub(super) offset: Offset,
    /// Whether the batch at `offset` was read, and has records to consume.
    pub(super) has_found_records: bool,
    /// The timestamp of that batch, if it has one.
    pub(super) timestamp: Option<Timestamp>,
}

/// Continues each scan, in the given order, until it finds records or reaches the end of the log. The scans on a leader
/// also stop after `MAX_BYTES_PER_LEADER` or `MAX_DURATION`. Only `read_committed` scans skip aborted records. Scans
/// that got no response are omitted.
pub(super) async fn run(
    scans: Vec<Scan>,
    isolation_level: i8,
    metadata: &Metadata,
    brokers: &mut Brokers,
) -> Vec<Scan> {
    let mut by_leader = BTreeMap::<_, VecDeque<_>>::new();
    for scan in scans {
        if let Some((leader, _)) = metadata.leader(scan.log()) {
            by_leader.entry(leader).or_default().push_back(scan);
        }
    }
    let results = brokers.run(by_leader, |session, pending| query_leader(session, pending, isolation_level)).await;
    results.into_iter().flat_map(BTreeMap::into_values).collect()
}

async fn query_leader(
    session: &mut Session,
    mut pending: VecDeque<Scan>,
    isolation_level: i8,
) -> BTreeMap<Position, Scan> {
    let (started, mut size_bytes, mut results) = (Instant::now(), 0, BTreeMap::new());
    while !pending.is_empty() && size_bytes < MAX_BYTES_PER_LEADER && started.elapsed() < MAX_DURATION {
        let scans = take_request(&mut pending);
        let request = request(&scans, isolation_level);
        let Some(ResponseBody::Fetch(response)) = session.send(request.into()).await else { break };
        let mut returned = BTreeMap::new();
        for topic in &response.responses {
            for data in &topic.partitions {
                size_bytes += records(data).len();
                let partition = PartitionId::new(data.partition_index);
                returned.insert(LogId { topic_id: topic.topic_id, partition }, data);
            }
        }
        for (index, before) in scans.into_iter().enumerate().rev() {
            let scan = returned.get(&before.log()).map_or(before, |data| before.advance(data));
            results.insert(scan.position, scan);
            let has_more = returned.get(&scan.log()).is_some_and(|data| {
                let end = if isolation_level == READ_COMMITTED { data.last_stable_offset } else { data.high_watermark };
                scan.offset.get() < end
            });
            if has_more && !scan.has_found_records {
                if scan != before {
                    // Continue this scan last, so that one large aborted transaction cannot use up the byte and time
                    // limits.
                    pending.push_back(scan);
                } else if index > 0 {
                    // No progress: the next batch may exceed the fetch size limits. Move the scan to the front, because
                    // the first partition of a request is exempt from those limits.
                    pending.push_front(scan);
                }
            }
        }
    }
    results
}

/// Takes the scans for one request, which may include each partition only once.
fn take_request(pending: &mut VecDeque<Scan>) -> Vec<Scan> {
    let mut scans = Vec::<Scan>::new();
    for _ in 0..PARTITIONS_PER_REQUEST.min(pending.len()) {
        match pending.pop_front() {
            Some(scan) if scans.iter().any(|other| other.log() == scan.log()) => pending.push_back(scan),
            scan => scans.extend(scan),
        }
    }
    scans
}

fn request(scans: &[Scan], isolation_level: i8) -> FetchRequest {
    let partition = |scan: &Scan| FetchPartition {
        partition: scan.log().partition.get(),
        fetch_offset: scan.offset.get(),
        partition_max_bytes: PARTITION_MAX_BYTES,
        ..Default::default()
    };
    let topics = scans.chunk_by(|a, b| a.log().topic_id == b.log().topic_id).filter_map(|scans| {
        let partitions = scans.iter().map(partition).collect();
        Some(FetchTopic { topic_id: scans.first()?.log().topic_id, partitions, ..Default::default() })
    });
    FetchRequest {
        max_bytes: RESPONSE_MAX_BYTES,
        isolation_level,
        session_epoch: SESSIONLESS,
        topics: topics.collect(),
        ..Default::default()
    }
}

fn records(data: &PartitionData) -> &[u8] {
    data.records.as_ref().and_then(Records::in_memory).map_or(&[], |bytes| bytes)
}

impl Scan {
    pub(super) const fn new(position: Position) -> Self {
        Self { position, offset: position.1, has_found_records: false, timestamp: None }
    }

    const fn log(&self) -> LogId {
        self.position.0
    }

    /// Advances through the complete batches of the response to a fetch at `self.offset`.
    fn advance(mut self, data: &PartitionData) -> Self {
        // The response lists only aborted transactions that end at or after the fetch offset. Once such a transaction
        // has begun, the next marker of its producer therefore ends it.
        let mut aborted: Vec<_> = data.aborted_transactions.iter().flatten().collect();
        for batch in batches(records(data)).map_while(Result::ok) {
            let header = batch.header();
            let transaction = aborted.iter().position(|it| {
                header.producer_id.is_some_and(|id| id.get() == it.producer_id)
                    && it.first_offset <= header.base_offset.get()
            });
            if header.attributes.is_control() {
                if let Some(index) = transaction {
                    aborted.swap_remove(index);
                }
            } else if transaction.is_none() || !header.attributes.is_transactional() {
                return Self { has_found_records: true, timestamp: header.first_timestamp(), ..self };
            }
            self.offset = self.offset.max(header.next_offset());
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{ProducerEpoch, ProducerId, TopicId};
    use ottla_protocol::messages::fetch_response::AbortedTransaction;
    use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch};

    use super::*;

    /// Scans a log that has one batch per character: `a` and `b` are records of producers 0 and 1, and `A` and `B` are
    /// their markers. `aborted` has producer ids and first offsets. Returns the offset and the timestamp, which is 100
    /// more than the batch's offset.
    fn scan(log: &str, aborted: &[(i64, i64)]) -> (i64, Option<i64>) {
        let mut bytes = Vec::new();
        for (offset, kind) in (0..).zip(log.chars()) {
            let id = ProducerId::new(kind.eq_ignore_ascii_case(&'b').into());
            let producer = ProducerBatch { id, epoch: ProducerEpoch::new(0), base_sequence: None };
            let builder = BatchBuilder::new().base_offset(Offset::new(offset)).producer(Some(producer));
            let mut builder = if kind.is_uppercase() { builder.control() } else { builder }.transactional(true);
            builder.push(&NewRecord { timestamp: Timestamp::new(100 + offset), key: None, value: None, headers: &[] });
            bytes.extend(builder.build());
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
    fn markers_are_skipped() {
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
