//! Identifies the open transactions that block groups (KIP-664), in three steps:
//!
//! 1. The leaders name the producer of each blocking transaction.
//! 2. The transaction coordinators name the transactional ids of those that they will end.
//! 3. Any other transaction may just have ended. It is hanging only if its leader still reports it.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::{Now, TopicPartition, VersionedRequest, requests};
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{Offset, ProducerId, Timestamp};
use ottla_protocol::messages::describe_producers_response::ProducerState;
use ottla_protocol::messages::{DescribeTransactionsRequest, ListTransactionsRequest, ResponseBody};

use crate::cluster::Cluster;
use crate::group::{GroupLag, current_partitions};
use crate::partition::{BlockingTransaction, OPEN_TRANSACTION_STATES, PartitionLag, TransactionStatus};
use crate::query::{Queries, Query, Reply};
use crate::verdict::Verdict;

/// Bounds how long one request occupies a broker.
const ITEMS_PER_REQUEST: usize = 1_000;
const TRANSACTION_TOPIC: &str = "__transaction_state";

/// Finds the earliest open transaction in partitions of one leader.
#[derive(Debug, Default)]
pub(crate) struct ProducerQuery {
    pending: OrdSet<TopicPartition>,
    earliest: OrdMap<TopicPartition, Option<BlockingTransaction>>,
}

/// Finds the open transactions of some producers on one coordinator.
#[derive(Debug, Default)]
pub(crate) struct CoordinatorQuery {
    unlisted: Vec<i64>,
    undescribed: Vec<String>,
    transactional_ids: OrdMap<(TopicPartition, ProducerId), Arc<str>>,
    /// Whether the coordinator is loading or has not responded.
    has_failed: bool,
}

/// Step 1.
pub(crate) fn find_producers(groups: &mut [GroupLag]) -> Queries<ProducerQuery> {
    producer_queries(current_partitions(groups).filter(|lag| lag.verdict == Verdict::OpenTransaction))
}

/// Sets `blocked_by` on each partition with the verdict `open_transaction`, if the transaction is still open.
pub(crate) fn apply_producers(queries: &Queries<ProducerQuery>, groups: &mut [GroupLag]) {
    for lag in current_partitions(groups).filter(|lag| lag.verdict == Verdict::OpenTransaction) {
        lag.blocked_by = blocking(queries, lag).cloned().map(Arc::new);
    }
}

/// Step 2. Also returns whether every partition of `__transaction_state` has a leader.
pub(crate) fn find_ids(groups: &mut [GroupLag], cluster: &dyn Cluster) -> (Queries<CoordinatorQuery>, bool) {
    let producers: OrdSet<_> =
        current_partitions(groups).filter_map(|lag| Some(lag.blocked_by.as_ref()?.producer_id.get())).collect();
    if producers.is_empty() {
        return (Queries::new(), true);
    }

    let coordinators: OrdSet<_> = match cluster.topic(TRANSACTION_TOPIC) {
        Some(topic) => topic.leaders.iter().map(|leader| leader.node).collect(),
        // A client may not be authorized to describe the topic.
        None => cluster.brokers().into_iter().map(Some).collect(),
    };

    let query = || CoordinatorQuery { unlisted: producers.iter().copied().collect(), ..Default::default() };
    (coordinators.iter().flatten().map(|broker| (*broker, query())).collect(), !coordinators.contains(&None))
}

/// Marks the transactions that a coordinator will end. Returns whether every coordinator has responded.
pub(crate) fn apply_ids(queries: &Queries<CoordinatorQuery>, groups: &mut [GroupLag]) -> bool {
    for lag in current_partitions(groups) {
        let Some(transaction) = &mut lag.blocked_by else { continue };
        let key = (lag.partition.clone(), transaction.producer_id);
        if let Some(id) = queries.values().find_map(|query| query.transactional_ids.get(&key)) {
            Arc::make_mut(transaction).status = TransactionStatus::Open(Arc::clone(id));
        }
    }
    !queries.values().any(|query| query.has_failed)
}

/// Step 3.
pub(crate) fn find_hanging(groups: &mut [GroupLag]) -> Queries<ProducerQuery> {
    producer_queries(unidentified(groups))
}

/// Marks the transactions that are still open although no coordinator has them.
pub(crate) fn apply_hanging(queries: &Queries<ProducerQuery>, groups: &mut [GroupLag]) {
    for lag in unidentified(groups) {
        let start = |transaction: &BlockingTransaction| (transaction.first_offset, transaction.producer_id);
        let still_open = blocking(queries, lag).map(start);
        if let Some(transaction) = lag.blocked_by.as_mut().filter(|it| Some(start(it)) == still_open) {
            Arc::make_mut(transaction).status = TransactionStatus::Hanging;
        }
    }
}

fn unidentified(groups: &mut [GroupLag]) -> impl Iterator<Item = &mut PartitionLag> {
    current_partitions(groups)
        .filter(|lag| lag.blocked_by.as_ref().is_some_and(|it| it.status == TransactionStatus::Unknown))
}

fn producer_queries<'a>(partitions: impl Iterator<Item = &'a mut PartitionLag>) -> Queries<ProducerQuery> {
    let mut queries = Queries::<ProducerQuery>::new();
    for (leader, partition) in partitions.filter_map(|lag| Some((lag.leader.node?, lag.partition.clone()))) {
        queries.entry(leader).or_default().pending.insert(partition);
    }
    queries
}

/// Returns `None` if no open transaction began at or before the measured last stable offset, which means that the
/// blocking transaction has ended.
fn blocking<'a>(queries: &'a Queries<ProducerQuery>, lag: &PartitionLag) -> Option<&'a BlockingTransaction> {
    let earliest = queries.get(&lag.leader.node?)?.earliest.get(&lag.partition)?.as_ref()?;
    (earliest.first_offset <= lag.bounds?.last_stable_offset).then_some(earliest)
}

fn open_transaction(producer: &ProducerState) -> Option<BlockingTransaction> {
    Some(BlockingTransaction {
        producer_id: ProducerId::new(producer.producer_id),
        first_offset: Offset::from_wire(producer.current_txn_start_offset)?,
        last_timestamp: Timestamp::from_wire(producer.last_timestamp),
        status: TransactionStatus::Unknown,
    })
}

impl Query for ProducerQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        let partitions: Vec<_> = core::iter::from_fn(|| self.pending.pop_first()).take(ITEMS_PER_REQUEST).collect();
        (!partitions.is_empty()).then(|| requests::describe_producers(&partitions).into())
    }

    fn on_reply(&mut self, reply: Reply) {
        let Ok(ResponseBody::DescribeProducers(response)) = reply else { return };
        let topics = response.topics.into_iter().map(|topic| (topic.name, topic.partitions));
        let earliest: Vec<_> = requests::flatten(topics, |partition| {
            let open = partition.active_producers.iter().filter_map(open_transaction);
            (partition.partition_index, open.min_by_key(|transaction| transaction.first_offset))
        });
        self.earliest.extend(earliest);
    }
}

impl Query for CoordinatorQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        if !self.unlisted.is_empty() {
            let state_filters = OPEN_TRANSACTION_STATES.map(String::from).into();
            let producer_id_filters = take_batch(&mut self.unlisted);
            return Some(ListTransactionsRequest { state_filters, producer_id_filters, ..Default::default() }.into());
        }

        let transactional_ids = take_batch(&mut self.undescribed);
        if transactional_ids.is_empty() {
            return None;
        }

        Some(DescribeTransactionsRequest { transactional_ids, ..Default::default() }.into())
    }

    fn on_reply(&mut self, reply: Reply) {
        match reply {
            Ok(ResponseBody::ListTransactions(response)) if response.error_code == 0 => {
                self.undescribed.extend(response.transaction_states.into_iter().map(|it| it.transactional_id));
            }
            Ok(ResponseBody::DescribeTransactions(response)) => {
                self.has_failed |= response.transaction_states.iter().any(|it| it.error_code != 0);
                let transactions = response.transaction_states.into_iter();
                for transaction in transactions.filter(|it| OPEN_TRANSACTION_STATES.contains(&&*it.transaction_state)) {
                    let id = Arc::from(transaction.transactional_id);
                    let producer_id = ProducerId::new(transaction.producer_id);
                    let topics = transaction.topics.into_iter().map(|topic| (topic.topic, topic.partitions));
                    let partitions: Vec<_> = requests::flatten(topics, |index| (index, producer_id));
                    self.transactional_ids.extend(partitions.into_iter().map(|key| (key, Arc::clone(&id))));
                }
            }
            _ => self.has_failed = true,
        }
    }
}

fn take_batch<T>(items: &mut Vec<T>) -> Vec<T> {
    items.split_off(items.len().saturating_sub(ITEMS_PER_REQUEST))
}
