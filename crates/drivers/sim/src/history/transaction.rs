//! Transactions as their producers saw them, and as they were written to the logs.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use ottla_client_core::TransactionProtocol;
use ottla_protocol::messages::ApiKey;

use super::{History, OpKind, Operation, Tp};

/// A producer id with one of its epochs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProducerIdentity {
    /// The producer id.
    pub id: i64,
    /// The producer epoch.
    pub epoch: i16,
}

impl fmt::Display for ProducerIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "producer {} at epoch {}", self.id, self.epoch)
    }
}

/// One transaction. The outcome of its operation is `Ok` if the commit was acknowledged. The outcome is `Fail` if the
/// producer aborted, never requested a commit, or had its only commit request rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transaction {
    /// The transactional id.
    pub transactional_id: Arc<str>,
    /// The protocol that the producer used.
    pub protocol: TransactionProtocol,
    /// The producer id and epoch in its batches; `None` if it sent none.
    pub producer: Option<ProducerIdentity>,
    /// The ids of its values. Each batch that was sent is also a `Send` operation.
    pub values: Vec<u64>,
    /// The records that it consumed, if it is a consume-transform-produce transaction.
    pub input: Option<TransactionInput>,
    /// When the first EndTxn request to commit it was sent, in µs of simulation time.
    pub commit_invoked: Option<u64>,
}

/// The consumed side of a consume-transform-produce transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionInput {
    /// The consumer group.
    pub group: Arc<str>,
    /// The partition, offset and value id of each record.
    pub records: Vec<(Tp, i64, u64)>,
    /// The offsets that the transaction commits for the group.
    pub offsets: Vec<(Tp, i64)>,
}

/// A transactional request that reached a node after its sender had stopped waiting for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LateRequest {
    /// The request's API.
    pub api: ApiKey,
    /// The producer id and epoch in the request.
    pub producer: ProducerIdentity,
    /// For a duplicate request, the arrival time of the original, in µs of simulation time. The sender does not know
    /// that a duplicate is in flight.
    pub duplicate_of: Option<u64>,
    /// When it arrived, in µs of simulation time.
    pub arrived: u64,
}

/// All transactional batches and markers that were ever below a partition's high watermark, including those that
/// retention or compaction has since removed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TransactionLog {
    /// The data batches, in offset order.
    pub batches: Vec<TransactionalBatch>,
    /// The offsets of the markers, in order.
    pub markers: Vec<i64>,
}

/// A data batch of a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionalBatch {
    /// The offsets of its records.
    pub offsets: Range<i64>,
    /// The producer id and epoch in its header.
    pub producer: ProducerIdentity,
    /// The ids of its values.
    pub values: Vec<u64>,
    /// The next marker of its producer; `None` if the transaction is still open.
    pub marker: Option<Marker>,
}

/// A transaction marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Marker {
    /// The marker's offset.
    pub offset: i64,
    /// Whether it commits the transaction rather than aborts it.
    pub is_commit: bool,
}

impl TransactionalBatch {
    /// Returns whether the batch's transaction ended with a commit marker.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        self.marker.is_some_and(|marker| marker.is_commit)
    }
}

impl TransactionLog {
    /// Returns whether the record at `offset` belongs to a transaction that was aborted or is still open.
    #[must_use]
    pub fn is_uncommitted(&self, offset: i64) -> bool {
        let batch = self.batches.get(self.batches.partition_point(|batch| batch.offsets.end <= offset));
        batch.is_some_and(|batch| batch.offsets.contains(&offset) && !batch.is_committed())
    }
}

impl History {
    /// Returns each transaction with its operation, in completion order.
    pub fn transactions(&self) -> impl Iterator<Item = (&Operation, &Transaction)> {
        self.operations.iter().filter_map(|op| match &op.kind {
            OpKind::Transaction(transaction) => Some((op, &**transaction)),
            _ => None,
        })
    }

    /// Returns every transactional data batch in the logs.
    pub fn transactional_batches(&self) -> impl Iterator<Item = (&Tp, &TransactionalBatch)> {
        self.final_logs.iter().flat_map(|(tp, log)| log.transactions.batches.iter().map(move |batch| (tp, batch)))
    }
}
