//! Inspects and aborts transactions (KIP-664). Inspecting needs Kafka 3.0.

use futures_util::future::BoxFuture;
use ottla_client_core::CoordinatorType;
use ottla_client_core::TopicPartition;
use ottla_client_core::requests::{self, flatten, nest};
use ottla_protocol::ids::{NodeId, Offset, ProducerId, ProducerIdAndEpoch, Timestamp};
use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::{
    DescribeTransactionsRequest, InitProducerIdRequest, ListTransactionsRequest, WriteTxnMarkersRequest,
    describe_producers_response,
};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::{ITEMS_PER_REQUEST, Operation, Results, omitted};

/// The transaction timeout in the InitProducerId request that fences a producer. No transaction uses this timeout, but
/// it must be within the broker's limit.
const FENCING_TIMEOUT_MS: i32 = 1_000;

/// A transactional id, as its coordinator lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionListing {
    /// The `transactional.id`.
    pub transactional_id: String,
    /// The id of its producer.
    pub producer_id: ProducerId,
    /// The state, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
}

/// The current or last transaction of a transactional id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionDescription {
    /// The state, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The current producer id and epoch.
    pub producer: ProducerIdAndEpoch,
    /// The producer's `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// When the transaction began; `None` if no transaction has begun.
    pub start_time: Option<Timestamp>,
    /// The partitions that still need a marker, in sorted order.
    pub partitions: Vec<TopicPartition>,
}

/// What a partition's leader knows about an idempotent or transactional producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProducerState {
    /// The producer id, and the latest epoch with which the producer wrote to the partition.
    pub producer: ProducerIdAndEpoch,
    /// The timestamp of its last batch.
    pub last_timestamp: Option<Timestamp>,
    /// The epoch of the coordinator that wrote the producer's last marker; `None` if there is no marker yet.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of its open transaction, if it has one.
    pub transaction_start: Option<Offset>,
}

impl Admin {
    /// Lists the transactional ids that each broker coordinates.
    ///
    /// # Errors
    /// Fails if the brokers of the cluster cannot be determined.
    pub fn list_transactions(&self) -> BoxFuture<'_, Result<Results<NodeId, Vec<TransactionListing>>>> {
        Box::pin(async move {
            let operation = self.operation("listing transactions");
            let send = |target| async move {
                let response = operation.call(target, ListTransactionsRequest::default()).await?;
                Error::check(response.error_code, None)?;

                let listings = response.transaction_states.into_iter().map(|transaction| TransactionListing {
                    transactional_id: transaction.transactional_id,
                    producer_id: ProducerId::new(transaction.producer_id),
                    state: transaction.transaction_state,
                });
                Ok(listings.collect())
            };
            operation.on_all_brokers(send).await
        })
    }

    /// Describes transactional ids. An id that does not exist fails with TRANSACTIONAL_ID_NOT_FOUND.
    pub async fn describe_transactions(
        &self,
        ids: impl IntoIterator<Item = String>,
    ) -> Results<String, TransactionDescription> {
        self.operation("describing transactions").describe_transactions(Vec::from_iter(ids)).await
    }

    /// Returns the producers that have recently written to each partition.
    pub async fn describe_producers(
        &self,
        partitions: impl IntoIterator<Item = TopicPartition>,
    ) -> Results<TopicPartition, Vec<ProducerState>> {
        self.operation("describing producers").describe_producers(Vec::from_iter(partitions)).await
    }

    /// Fences the producer of a transactional id, and waits until the coordinator has aborted its ongoing transaction.
    /// A transaction whose commit has already begun still commits. An id that does not exist is created.
    ///
    /// # Errors
    /// Fails if the coordinator rejects the request, or does not end the transaction in time.
    pub fn fence_producer<'a>(&'a self, transactional_id: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("fencing the producer");
            let send = |target| async move {
                let request = InitProducerIdRequest {
                    transactional_id: Some(transactional_id.into()),
                    transaction_timeout_ms: FENCING_TIMEOUT_MS,
                    ..Default::default()
                };
                Error::check(operation.call(target, request).await?.error_code, None)
            };
            operation.on_coordinator(CoordinatorType::Transaction, transactional_id, send).await
        })
    }

    /// Writes an abort marker for a producer to one partition, bypassing the coordinator.
    ///
    /// Use this only for a hanging transaction. A transaction that is not hanging may still commit in its other
    /// partitions, and would then not be atomic.
    ///
    /// # Errors
    /// INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED if `state` is out of date.
    pub fn abort_hanging_transaction<'a>(
        &'a self,
        partition: &'a TopicPartition,
        state: ProducerState,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let operation = self.operation("aborting the transaction");
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let topic =
                    |name, partition_indexes| WritableTxnMarkerTopic { name, partition_indexes, ..Default::default() };
                let markers = vec![WritableTxnMarker {
                    producer_id: state.producer.id.get(),
                    producer_epoch: state.producer.epoch.get(),
                    transaction_result: false,
                    topics: nest(&partitions, |it| it.partition.get(), topic),
                    coordinator_epoch: state.coordinator_epoch.unwrap_or(0),
                    ..Default::default()
                }];

                let response = operation.call(target, WriteTxnMarkersRequest { markers, ..Default::default() }).await?;
                let topics = response.markers.into_iter().flat_map(|it| it.topics).map(|it| (it.name, it.partitions));
                Ok(flatten(topics, |it| (it.partition_index, Error::check(it.error_code, None))))
            };
            operation.on_leaders([partition.clone()], 1, |it| it, send).await.remove(partition).ok_or_else(omitted)?
        })
    }
}

impl<'a> Operation<'a> {
    fn describe_transactions(self, ids: Vec<String>) -> BoxFuture<'a, Results<String, TransactionDescription>> {
        Box::pin(async move {
            let send = |target, transactional_ids| async move {
                let request = DescribeTransactionsRequest { transactional_ids, ..Default::default() };
                let results = self.call(target, request).await?.transaction_states.into_iter().map(|transaction| {
                    let topics = transaction.topics.into_iter().map(|topic| (topic.topic, topic.partitions));
                    let partitions: std::collections::BTreeMap<_, _> = flatten(topics, |index| (index, ()));
                    let description = TransactionDescription {
                        state: transaction.transaction_state,
                        producer: ProducerIdAndEpoch::new(transaction.producer_id, transaction.producer_epoch),
                        timeout_ms: transaction.transaction_timeout_ms,
                        start_time: Timestamp::from_wire(transaction.transaction_start_time_ms),
                        partitions: partitions.into_keys().collect(),
                    };
                    (transaction.transactional_id, Error::check(transaction.error_code, None).map(|()| description))
                });
                Ok(results.collect())
            };
            self.on_coordinators(CoordinatorType::Transaction, ids, ITEMS_PER_REQUEST, send).await
        })
    }

    fn describe_producers(
        self,
        partitions: Vec<TopicPartition>,
    ) -> BoxFuture<'a, Results<TopicPartition, Vec<ProducerState>>> {
        Box::pin(async move {
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let response = self.call(target, requests::describe_producers(&partitions)).await?;
                Ok(flatten(response.topics.into_iter().map(|it| (it.name, it.partitions)), |partition| {
                    let producers = partition.active_producers.iter().map(producer_state).collect();
                    (
                        partition.partition_index,
                        Error::check(partition.error_code, partition.error_message.as_deref()).map(|()| producers),
                    )
                }))
            };
            self.on_leaders(partitions, ITEMS_PER_REQUEST, |it| it, send).await
        })
    }
}

fn producer_state(state: &describe_producers_response::ProducerState) -> ProducerState {
    ProducerState {
        // The epoch is an `i32` in this response, and an `i16` everywhere else. A value that does not fit becomes -1,
        // which is not a valid epoch.
        producer: ProducerIdAndEpoch::new(state.producer_id, i16::try_from(state.producer_epoch).unwrap_or(-1)),
        last_timestamp: Timestamp::from_wire(state.last_timestamp),
        coordinator_epoch: (state.coordinator_epoch >= 0).then_some(state.coordinator_epoch),
        transaction_start: Offset::from_wire(state.current_txn_start_offset),
    }
}
