//! Transactions, as their coordinators and as partition leaders see them.

use std::sync::Arc;

use futures_util::future::try_join;
use ottla_client::admin::{ProducerState, TransactionDescription, TransactionListing};
use ottla_client::{Admin, ErrorCode, NodeId, Result, TopicPartition};
use ottla_collections::{OrdMap, OrdSet, Order as _};
use ottla_lag::OPEN_TRANSACTION_STATES;
pub use ottla_lag::TransactionStatus;
use serde::{Serialize, Serializer};

use crate::responsive::unless_offline;
use crate::{Listing, age_ms, failure};

const STATE_TOPIC: &str = "__transaction_state";

/// The current or last transaction of a transactional id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Transaction {
    /// The `transactional.id`.
    pub transactional_id: String,
    /// The state, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The producer id.
    pub producer_id: i64,
    /// The producer epoch.
    pub producer_epoch: i16,
    /// The producer's `transaction.timeout.ms`.
    pub timeout_ms: i32,
    /// How long the transaction has been open; `None` if it is not open.
    pub open_ms: Option<u64>,
    /// When the open transaction began, which tells it from the producer's next one.
    #[serde(skip)]
    pub started_at: Option<ottla_client::Timestamp>,
    /// The partitions that still need a marker, by topic.
    pub partitions: OrdMap<Arc<str>, Vec<i32>>,
}

/// A transaction that is open in a partition, where it holds back the last stable offset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct OpenTransaction {
    /// The topic name.
    pub topic: Arc<str>,
    /// The partition index.
    pub partition: i32,
    /// The producer id.
    pub producer_id: i64,
    /// The offset of its first record in the partition.
    pub first_offset: i64,
    /// The time since the producer last wrote to the partition, according to that batch's timestamp.
    pub idle_ms: Option<u64>,
    /// Whether a coordinator will end it. Serialized as `status` and `transactional_id`.
    #[serde(flatten, serialize_with = "serialize_status")]
    pub status: TransactionStatus,
    /// What [`abort_hanging_transaction`](ottla_client::admin::AdminCalls::abort_hanging_transaction) needs.
    #[serde(skip)]
    pub producer: ProducerState,
}

impl Transaction {
    /// Converts a coordinator's description.
    #[must_use]
    pub fn new(transactional_id: String, description: TransactionDescription) -> Self {
        let start = if is_open(&description.state) { description.start_time } else { None };
        Self {
            transactional_id,
            producer_id: description.producer.id.get(),
            producer_epoch: description.producer.epoch.get(),
            timeout_ms: description.timeout_ms,
            open_ms: start.map(age_ms),
            started_at: start,
            state: description.state,
            partitions: crate::by_topic(description.partitions),
        }
    }
}

/// Describes a transactional id.
///
/// # Errors
/// Fails if the id is unknown, or if its coordinator does not respond or is [offline](unless_offline).
pub async fn describe(admin: &Admin, id: String) -> Result<Transaction, failure::Error> {
    let described = unless_offline(admin, |it| &*it.topic == STATE_TOPIC, admin.describe_transactions([id])).await?;
    let (id, description) = described.into_iter().next().expect("every requested id has a result");
    Ok(Transaction::new(id, description?))
}

/// Lists the transactional ids, sorted.
///
/// # Errors
/// Fails if no broker lists its transactional ids.
pub async fn list(admin: &Admin) -> Result<Listing<Transaction>> {
    let Listing { items, mut warnings } = listings(admin).await?;
    let ids: Vec<_> = items.into_iter().map(|(_, it)| it.transactional_id).collect();
    let mut items = Vec::new();
    for (id, description) in admin.describe_transactions(ids).await {
        match description {
            Ok(description) => items.push(Transaction::new(id, description)),
            // The transactional id has expired since it was listed.
            Err(error) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => {}
            Err(error) => warnings.push(format!("cannot describe {id}: {error}")),
        }
    }

    Ok(Listing { items, warnings })
}

/// Finds the transactions that are open in these partitions, and checks each with the coordinators (KIP-664).
///
/// A transaction counts as hanging if no coordinator lists it and it is still open in its partition after the
/// coordinators have responded. A live transaction can be misclassified, because a coordinator omits two kinds of
/// transactional ids: ids that the client is not authorized to describe, and ids that are still being moved to that
/// coordinator. Check the age of a hanging transaction before aborting it.
///
/// # Errors
/// Fails if a transaction is open and no broker lists its transactional ids.
pub async fn find_open(admin: &Admin, partitions: Vec<TopicPartition>) -> Result<Listing<OpenTransaction>> {
    let Listing { items: open, mut warnings } = open_producers(admin, partitions).await;
    if open.is_empty() {
        return Ok(Listing { items: Vec::new(), warnings });
    }

    let listed = listings(admin).await?;
    let producers: OrdSet<_> = open.iter().map(|(_, state)| state.producer.id).collect();
    let candidates = listed.items.into_iter().filter(|(_, it)| producers.contains(&it.producer_id));
    let ids: Vec<_> = candidates.map(|(_, it)| it.transactional_id).collect();
    let described = admin.describe_transactions(ids).await;
    let is_complete = listed.warnings.is_empty() && described.values().all(Result::is_ok);
    warnings.extend(listed.warnings);

    let mut owners = OrdMap::new();
    for (id, description) in described
        .iter()
        .filter_map(|(id, result)| Some((id, result.as_ref().ok().filter(|description| is_open(&description.state))?)))
    {
        owners.extend(description.partitions.iter().map(|partition| ((partition, description.producer.id), id)));
    }

    let unowned = open.iter().filter(|(partition, state)| !owners.contains_key(&(partition, state.producer.id)));
    let unowned: Vec<_> = unowned.map(|(partition, _)| partition.clone()).collect();
    let still_open = open_producers(admin, unowned).await.items;
    let items = open.iter().filter_map(|(partition, state)| {
        let is_same = |(other, other_state): &(TopicPartition, ProducerState)| {
            other == partition && other_state.transaction_start == state.transaction_start
        };
        let status = match owners.get(&(partition, state.producer.id)) {
            Some(id) => TransactionStatus::Open(id.as_str().into()),
            None if is_complete && still_open.iter().any(is_same) => TransactionStatus::Hanging,
            None => TransactionStatus::Unknown,
        };

        Some(OpenTransaction {
            topic: Arc::clone(&partition.topic),
            partition: partition.partition.get(),
            producer_id: state.producer.id.get(),
            first_offset: state.transaction_start?.get(),
            idle_ms: state.last_timestamp.map(age_ms),
            status,
            producer: *state,
        })
    });
    Ok(Listing { items: items.collect(), warnings })
}

async fn listings(admin: &Admin) -> Result<Listing<(NodeId, TransactionListing)>> {
    let (lists, metadata) = try_join(admin.list_transactions(), admin.metadata()).await?;
    Listing::from_coordinators(lists, &metadata, STATE_TOPIC)
}

/// Returns the producers with an open transaction, sorted by partition and then by the transaction's first offset.
async fn open_producers(admin: &Admin, partitions: Vec<TopicPartition>) -> Listing<(TopicPartition, ProducerState)> {
    let mut items = Vec::new();
    let mut failures = OrdMap::<_, Vec<_>>::new();
    for (partition, producers) in admin.describe_producers(partitions).await {
        match producers {
            Ok(mut producers) => {
                producers.retain(|it| it.transaction_start.is_some());
                producers.order_by_key(|it| it.transaction_start);
                items.extend(producers.into_iter().map(|it| (partition.clone(), it)));
            }
            Err(error) => failures.entry(error.to_string()).or_default().push(partition),
        }
    }

    let warnings = failures.into_iter().map(|(error, partitions)| match &partitions[..] {
        [partition] => format!("cannot read the producers of {partition}: {error}"),
        _ => format!("cannot read the producers of {} partitions: {error}", partitions.len()),
    });
    Listing { items, warnings: warnings.collect() }
}

fn is_open(state: &str) -> bool {
    OPEN_TRANSACTION_STATES.contains(&state)
}

fn serialize_status<S: Serializer>(status: &TransactionStatus, serializer: S) -> Result<S::Ok, S::Error> {
    serializer
        .collect_map([("status", Some(status.name())), ("transactional_id", status.transactional_id().map(|id| &**id))])
}
