//! The status of transactions, for metrics.

use ottla_protocol::ids::Timestamp;

use super::TransactionCoordinator;

/// A summary of the transactions that one broker coordinates. Each transactional id has one coordinator, so the counts
/// can be summed across the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct TransactionReport {
    /// The number of transactional ids that this broker coordinates.
    pub ids: usize,
    /// The number of ids whose transaction has begun and is not complete.
    pub open: usize,
    /// When the oldest open transaction began, by the clock of the broker that was its coordinator at that time.
    pub oldest_started_at: Option<Timestamp>,
}

impl TransactionCoordinator {
    /// Returns the status of the transactions. This visits only the ids that have an open transaction.
    pub(crate) fn report(&self) -> TransactionReport {
        let shards = || self.shards().map(|(_, shard)| shard);
        let open = shards().flat_map(|shard| shard.open_entries()).filter_map(|(_, entry)| entry.committed.as_ref());
        TransactionReport {
            ids: shards().map(|shard| shard.entries.len()).sum(),
            open: shards().map(|shard| shard.open.len()).sum(),
            // Skip entries without partitions: with KIP-890, a producer can abort without an open transaction.
            oldest_started_at: open.filter(|it| !it.partitions.is_empty()).filter_map(|it| it.started_at).min(),
        }
    }
}
