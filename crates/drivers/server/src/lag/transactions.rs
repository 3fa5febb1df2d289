//! Identifies the open transactions that block groups, using DescribeProducers and ListTransactions (KIP-664).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_engine::group::lag::{
    BlockingTransaction, GroupLag, PartitionLag, TopicPartition, TransactionStatus, Verdict,
};
use ottla_protocol::ids::{Offset, PartitionId, ProducerId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::describe_producers_request::TopicRequest;
use ottla_protocol::messages::describe_producers_response::ProducerState;
use ottla_protocol::messages::{DescribeProducersRequest, ListTransactionsRequest, ResponseBody};

use super::brokers::{Brokers, Session};
use super::metadata::Metadata;

/// Bounds how long one request occupies the leader.
const PARTITIONS_PER_REQUEST: usize = 1_000;
/// Bounds how long one request occupies the coordinator.
const PRODUCERS_PER_REQUEST: usize = 1_000;
/// The states of a transaction whose coordinator has yet to write its markers.
const OPEN_STATES: [&str; 4] = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

/// Partitions and their last stable offsets.
type Blocked = BTreeMap<TopicPartition, Offset>;
/// The first offset of an open transaction, and its producer.
type Start = (Offset, ProducerId);

/// Sets `blocked_by` on each partition with the verdict `open_transaction`, if the transaction is still open.
pub(super) async fn identify(groups: &mut [GroupLag], metadata: &Metadata, brokers: &mut Brokers) {
    let is_blocked = |lag: &PartitionLag| lag.verdict == Verdict::OpenTransaction;
    let mut blocked = Blocked::new();
    for lag in groups.iter().flat_map(|group| &group.partitions).filter(|lag| is_blocked(lag)) {
        blocked.extend(lag.bounds.map(|bounds| (lag.partition.clone(), bounds.last_stable_offset)));
    }
    let starts = describe(&blocked, metadata, brokers).await;
    if starts.is_empty() {
        return;
    }
    let (ids, is_complete) = list(starts.values().map(|(_, producer)| *producer).collect(), metadata, brokers).await;
    // A transaction that no coordinator lists may just have ended. Query the leader again, and report the transaction
    // as hanging only if it is still open.
    blocked.retain(|it, _| is_complete && starts.get(&it.log).is_some_and(|(_, producer)| !ids.contains_key(producer)));
    let still_open = describe(&blocked, metadata, brokers).await;
    for lag in groups.iter_mut().flat_map(|group| &mut group.partitions).filter(|lag| is_blocked(lag)) {
        let Some(&(first_offset, producer_id)) = starts.get(&lag.partition.log) else { continue };
        let status = match ids.get(&producer_id) {
            Some(id) => TransactionStatus::Open(Arc::clone(id)),
            None if still_open.get(&lag.partition.log) == Some(&(first_offset, producer_id)) => {
                TransactionStatus::Hanging
            }
            None => TransactionStatus::Unknown,
        };
        lag.blocked_by = Some(Arc::new(BlockingTransaction { producer_id, first_offset, status }));
    }
}

/// Returns the transaction that holds back each partition's last stable offset.
async fn describe(blocked: &Blocked, metadata: &Metadata, brokers: &mut Brokers) -> BTreeMap<LogId, Start> {
    let mut by_leader = BTreeMap::<_, Vec<_>>::new();
    for partition in blocked.keys() {
        if let Some((leader, _)) = metadata.leader(partition.log) {
            by_leader.entry(leader).or_default().push(partition.clone());
        }
    }
    let query = |session, partitions| query_leader(session, partitions, blocked, metadata);
    brokers.run(by_leader, query).await.into_iter().flatten().collect()
}

async fn query_leader(
    session: &mut Session,
    partitions: Vec<TopicPartition>,
    blocked: &Blocked,
    metadata: &Metadata,
) -> Vec<(LogId, Start)> {
    let mut starts = Vec::new();
    for partitions in partitions.chunks(PARTITIONS_PER_REQUEST) {
        let topics = partitions.chunk_by(|a, b| a.topic == b.topic).filter_map(|partitions| {
            let partition_indexes = partitions.iter().map(|it| it.log.partition.get()).collect();
            Some(TopicRequest { name: partitions.first()?.topic.to_string(), partition_indexes, ..Default::default() })
        });
        let request = DescribeProducersRequest { topics: topics.collect(), ..Default::default() };
        let Some(ResponseBody::DescribeProducers(response)) = session.send(request.into()).await else { break };
        for topic in response.topics {
            let Some(known) = metadata.topic_by_name(&topic.name) else { continue };
            for partition in topic.partitions {
                let log = LogId { topic_id: known.id, partition: PartitionId::new(partition.partition_index) };
                let last_stable = blocked.get(&TopicPartition { topic: Arc::clone(&known.name), log });
                let start = last_stable.and_then(|offset| blocking(&partition.active_producers, *offset));
                starts.extend(start.map(|start| (log, start)));
            }
        }
    }
    starts
}

/// Returns the earliest open transaction. Returns `None` if none began at or before `last_stable_offset`, which means
/// that the blocking transaction has ended.
fn blocking(producers: &[ProducerState], last_stable_offset: Offset) -> Option<Start> {
    let start =
        |it: &ProducerState| Some((Offset::from_wire(it.current_txn_start_offset)?, ProducerId::new(it.producer_id)));
    producers.iter().filter_map(start).min().filter(|(offset, _)| *offset <= last_stable_offset)
}

/// Returns the transactional ids of the producers that have an open transaction, and whether every coordinator
/// responded.
async fn list(
    producers: BTreeSet<ProducerId>,
    metadata: &Metadata,
    brokers: &mut Brokers,
) -> (BTreeMap<ProducerId, Arc<str>>, bool) {
    let producers: Vec<_> = producers.into_iter().map(ProducerId::get).collect();
    let leaders = metadata.transaction_coordinators();
    let work = leaders.iter().flatten().map(|broker| (*broker, &producers[..])).collect();
    let listings: Vec<_> = brokers.run(work, query_coordinator).await.into_iter().flatten().collect();
    let is_complete = listings.len() == leaders.len();
    (listings.into_iter().flatten().collect(), is_complete)
}

/// Returns `None` if the coordinator is loading or does not respond.
async fn query_coordinator(session: &mut Session, producers: &[i64]) -> Option<Vec<(ProducerId, Arc<str>)>> {
    let mut ids = Vec::new();
    for producers in producers.chunks(PRODUCERS_PER_REQUEST) {
        let request = ListTransactionsRequest {
            state_filters: OPEN_STATES.map(str::to_owned).into(),
            producer_id_filters: producers.to_vec(),
            ..Default::default()
        };
        let ResponseBody::ListTransactions(response) = session.send(request.into()).await? else { return None };
        if response.error_code != 0 {
            return None;
        }
        let listed = response.transaction_states.into_iter();
        ids.extend(listed.map(|it| (ProducerId::new(it.producer_id), it.transactional_id.into())));
    }
    Some(ids)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earliest_open_transaction_is_reported_as_blocking() {
        let producers = [(1, -1), (2, 50), (3, 40)].map(|(producer_id, current_txn_start_offset)| ProducerState {
            producer_id,
            current_txn_start_offset,
            ..Default::default()
        });
        assert_eq!(blocking(&producers, Offset::new(40)), Some((Offset::new(40), ProducerId::new(3))));
        assert_eq!(blocking(&producers, Offset::new(30)), None);
    }
}
