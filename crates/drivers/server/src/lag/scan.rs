//! Reads a log from a group's position up to the first batch that a consumer would receive.
//!
//! Only Fetch shows what an offset holds, and it is expensive because it returns whole batches. The function `run`
//! therefore limits the bytes and the time spent on each leader. Its callers cache the results.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use ottla_engine::group::lag::Scan;
use ottla_protocol::ids::{Offset, PartitionId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::{FetchRequest, ResponseBody};
use ottla_protocol::records::Records;

use super::READ_COMMITTED;
use super::brokers::{Brokers, Session};
use super::metadata::Metadata;

/// No more requests are sent to a leader once this many bytes have been fetched from it or `MAX_DURATION` has passed.
const MAX_BYTES_PER_LEADER: usize = 32 * 1024 * 1024;
const MAX_DURATION: Duration = Duration::from_secs(1);
const PARTITIONS_PER_REQUEST: usize = 32;
/// The fetch size per partition, which equals the producer's default `batch.size`. A larger batch is returned only for
/// the first partition of a request (KIP-74).
const PARTITION_MAX_BYTES: i32 = 16 * 1024;
const RESPONSE_MAX_BYTES: i32 = 1024 * 1024;
/// A full fetch that creates no session (KIP-227).
const SESSIONLESS: i32 = -1;

/// Where a group resumes in a partition.
pub(super) type Position = (LogId, Offset);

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
                size_bytes += data.records.as_ref().and_then(Records::in_memory).map_or(0, |bytes| bytes.len());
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
                    // Move this scan to the back of the queue, so that one large aborted transaction cannot use up the
                    // byte and time limits.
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
