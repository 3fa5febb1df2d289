//! The transaction coordinator (KIP-98, KIP-360, KIP-890), which manages the transactional ids in every
//! `__transaction_state` partition that this node leads. It runs on the [coordinator runtime](super::shard).
//!
//! A transaction ends in two phases. Once its *prepare* record is committed, the result is final and the producer gets
//! its response. The coordinator then sends a marker to each partition of the transaction ([`markers`]), and finally
//! writes the *complete* record. A new coordinator resumes from the prepare record.
//!
//! While an id's state or markers are being written, Kafka rejects requests for that id with CONCURRENT_TRANSACTIONS at
//! once. Ottla instead parks such a request briefly ([`execution`]). The next transaction can therefore start as soon
//! as the last marker is acknowledged, without waiting for the client's retry backoff. The cost is that a parked
//! verification also delays the other verifications in the same AddPartitionsToTxn request.

mod admin;
mod deleted_topics;
mod disposable;
mod execution;
mod markers;
mod memory;
mod operation;
mod producer_ids;
mod record;
mod report;
mod requests;
mod shard;
mod state;
#[cfg(test)]
mod tests;

use alloc::vec::Vec;

use ottla_protocol::messages::AddPartitionsToTxnResponse;
use ottla_storage_api::memory::StateKind;
use ottla_storage_api::remote::LastTransaction;

use crate::calls::leader_calls::LeaderCalls;
use crate::context::PartialResponses;
use crate::coordinators::shard::{Runtime, ShardHandle, ShardMemory};
use crate::interface::input::RequestId;
use crate::primitives::time::Mono;

pub use report::TransactionReport;

use disposable::DisposableIds;
use markers::PendingMarker;
use producer_ids::ProducerIdPool;
use shard::TransactionShard;

/// The state of all transactional ids that this node coordinates.
pub(crate) type TransactionCoordinator = Runtime<TransactionShard>;

/// The transactional ids of one shard, during an operation.
type Transactions<'a> = ShardHandle<'a, TransactionShard>;

/// The state that is not specific to a shard.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) producer_ids: ProducerIdPool,
    pub(crate) memory: ShardMemory,
    disposable: DisposableIds,
    /// The end of the backoff after a write that would have expired an id has failed.
    no_reclaim_before: Mono,
    /// The results in [deleted topics](deleted_topics) that the broker has yet to pass to the backup.
    pub(crate) last_transactions: Vec<LastTransaction>,
    markers: LeaderCalls<PendingMarker>,
    /// The AddPartitionsToTxn requests in progress. From version 4, one request can have several transactions.
    additions: PartialResponses<RequestId, AddPartitionsToTxnResponse>,
}

impl TransactionCoordinator {
    pub(crate) fn new() -> Self {
        Self::with_shared(Shared {
            producer_ids: ProducerIdPool::default(),
            memory: ShardMemory::new(StateKind::TransactionalIds),
            disposable: DisposableIds::default(),
            no_reclaim_before: Mono::default(),
            last_transactions: Vec::new(),
            markers: LeaderCalls::default(),
            additions: PartialResponses::default(),
        })
    }
}
