//! Transaction settings.

use super::reader::Reader;

/// The settings of the transaction coordinator, and of the verification of transactional writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionsConfig {
    /// `transaction.max.timeout.ms`.
    pub max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`.
    pub id_expiration_ms: i64,
    /// `transaction.partition.verification.enable`.
    pub is_verification_enabled: bool,
    /// `add.partitions.to.txn.retry.backoff.max.ms`: how long a request may wait for a concurrent operation on its
    /// transactional id, such as the end of the previous transaction.
    pub concurrent_wait_ms: i64,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub concurrent_retry_backoff_ms: i64,
    /// `transaction.state.log.num.partitions`.
    pub topic_partitions: i32,
    /// `transaction.state.log.replication.factor`. The topic is created with fewer replicas if there are fewer brokers.
    pub topic_replication_factor: i16,
    /// `transaction.state.log.min.isr`.
    pub topic_min_isr: u32,
    /// `transaction.state.log.segment.bytes`.
    pub topic_segment_bytes: u32,
}

impl Reader<'_> {
    pub(super) fn transactions(&self) -> TransactionsConfig {
        let int = |name| i32::try_from(self.integer(name)).unwrap_or(i32::MAX);
        TransactionsConfig {
            max_timeout_ms: int("transaction.max.timeout.ms"),
            id_expiration_ms: self.integer("transactional.id.expiration.ms"),
            is_verification_enabled: self.boolean("transaction.partition.verification.enable"),
            concurrent_wait_ms: self.integer("add.partitions.to.txn.retry.backoff.max.ms"),
            concurrent_retry_backoff_ms: self.integer("add.partitions.to.txn.retry.backoff.ms"),
            topic_partitions: int("transaction.state.log.num.partitions"),
            topic_replication_factor: i16::try_from(self.integer("transaction.state.log.replication.factor"))
                .unwrap_or(i16::MAX),
            topic_min_isr: self.unsigned("transaction.state.log.min.isr"),
            topic_segment_bytes: self.unsigned("transaction.state.log.segment.bytes"),
        }
    }
}
