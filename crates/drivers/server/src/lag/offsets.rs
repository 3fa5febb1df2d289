//! Reads each partition's log start offset, last stable offset and high watermark from its leader, using ListOffsets.

use std::collections::{BTreeMap, BTreeSet};

use ottla_engine::group::lag::{LogBounds, PartitionStatus};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, PartitionId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ListOffsetsRequest, ResponseBody};

use super::brokers::{Brokers, Session};
use super::metadata::Metadata;
use super::{READ_COMMITTED, READ_UNCOMMITTED};

const CONSUMER: i32 = -1;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
/// Bounds how long one request occupies the leader.
const PARTITIONS_PER_REQUEST: usize = 1_000;

/// A partition and its current leader epoch. Sending the epoch stops a former leader from returning stale offsets
/// (KIP-320).
type PartitionAndEpoch = (LogId, LeaderEpoch);

/// Returns the status of each partition. Partitions whose leader does not respond are omitted.
pub(super) async fn statuses(
    logs: BTreeSet<LogId>,
    metadata: &Metadata,
    brokers: &mut Brokers,
) -> BTreeMap<LogId, PartitionStatus> {
    let (mut statuses, mut by_leader) = (BTreeMap::new(), BTreeMap::<NodeId, Vec<PartitionAndEpoch>>::new());
    for log in logs {
        match metadata.leader(log) {
            Some((leader, epoch)) => by_leader.entry(leader).or_default().push((log, epoch)),
            None => drop(statuses.insert(log, PartitionStatus::Offline)),
        }
    }
    let responses = brokers.run(by_leader, |session, partitions| query_leader(session, partitions, metadata)).await;
    statuses.extend(responses.into_iter().flatten());
    statuses
}

async fn query_leader(
    session: &mut Session,
    partitions: Vec<PartitionAndEpoch>,
    metadata: &Metadata,
) -> Vec<(LogId, PartitionStatus)> {
    let mut statuses = Vec::new();
    for partitions in partitions.chunks(PARTITIONS_PER_REQUEST) {
        // Read the last stable offset after the high watermark. In the opposite order, records that arrive between the
        // two requests would look like an open transaction.
        let starts = list(session, partitions, EARLIEST, READ_UNCOMMITTED, metadata).await;
        let ends = list(session, partitions, LATEST, READ_UNCOMMITTED, metadata).await;
        let stables = list(session, partitions, LATEST, READ_COMMITTED, metadata).await;
        let bounds = |log| {
            let offset = |of: &ListedOffsets| of.get(log).copied()?.ok();
            let (log_start_offset, high_watermark) = (offset(&starts)?, offset(&ends)?);
            let last_stable_offset = offset(&stables)?.min(high_watermark);
            Some(LogBounds { log_start_offset, last_stable_offset, high_watermark })
        };
        for (log, end) in &ends {
            let status = match bounds(log) {
                Some(bounds) => PartitionStatus::Online(bounds),
                None if *end == Err(ErrorCode::KafkaStorageError.code()) => PartitionStatus::Offline,
                None => PartitionStatus::Unknown,
            };
            statuses.push((*log, status));
        }
    }
    statuses
}

/// An offset or an error code for each partition.
type ListedOffsets = BTreeMap<LogId, Result<Offset, i16>>;

async fn list(
    session: &mut Session,
    partitions: &[PartitionAndEpoch],
    timestamp: i64,
    isolation_level: i8,
    metadata: &Metadata,
) -> ListedOffsets {
    let partition = |(log, epoch): &PartitionAndEpoch| ListOffsetsPartition {
        partition_index: log.partition.get(),
        current_leader_epoch: epoch.get(),
        timestamp,
        ..Default::default()
    };
    let topics = partitions.chunk_by(|a, b| a.0.topic_id == b.0.topic_id).filter_map(|partitions| {
        let name = metadata.topic_by_id(partitions.first()?.0.topic_id)?.name.to_string();
        Some(ListOffsetsTopic { name, partitions: partitions.iter().map(partition).collect(), ..Default::default() })
    });
    let topics = topics.collect();
    let request = ListOffsetsRequest { replica_id: CONSUMER, isolation_level, topics, ..Default::default() };
    let mut listed = ListedOffsets::new();
    let Some(ResponseBody::ListOffsets(response)) = session.send(request.into()).await else { return listed };
    for topic in response.topics {
        let Some(known) = metadata.topic_by_name(&topic.name) else { continue };
        for partition in topic.partitions {
            let log = LogId { topic_id: known.id, partition: PartitionId::new(partition.partition_index) };
            let offset = Offset::from_wire(partition.offset).filter(|_| partition.error_code == 0);
            listed.insert(log, offset.ok_or(partition.error_code));
        }
    }
    listed
}
