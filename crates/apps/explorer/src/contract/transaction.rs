//! Transactions, as their coordinator and the partition logs see them.

use serde::Serialize;

use super::id::{Id, Name};

#[cfg(test)]
pub(super) const STATES: [&str; 6] =
    ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"];

/// A transactional id, as its coordinator has stored it in `__transaction_state`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Transaction {
    pub id: Name,
    /// The consumer that uses the id.
    pub owner: Id,
    /// The leader of the id's partition of `__transaction_state`.
    pub coordinator: Option<i32>,
    pub state_partition: i32,
    /// Kafka's transaction state, such as `Ongoing`.
    #[cfg_attr(test, schemars(extend("enum" = STATES)))]
    pub state: &'static str,
    /// The producer id, once the coordinator has assigned one.
    pub pid: Option<i64>,
    pub epoch: Option<i16>,
    /// When the open transaction began. `None` if no transaction is open.
    pub began_us: Option<u64>,
    /// `transaction.timeout.ms`.
    pub timeout_us: u64,
    /// The number of committed transactions.
    pub committed: usize,
    /// The number of aborted transactions.
    pub aborted: usize,
}

/// The role of a log entry in a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum TransactionStatus {
    /// A record whose marker is not in this log yet.
    Open,
    Committed,
    Aborted,
    CommitMarker,
    AbortMarker,
}

/// An open transaction that `read_committed` consumers cannot read past.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BlockingTransaction {
    pub producer_id: i64,
    /// `None` if no transaction coordinator reported the id.
    pub transactional_id: Option<Name>,
    /// Whether the transaction is hanging, which means that no coordinator will commit or abort it.
    pub is_hanging: bool,
}
