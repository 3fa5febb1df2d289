//! Transaction settings.

use super::broker;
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
        TransactionsConfig {
            max_timeout_ms: self.get(broker::TRANSACTION_MAX_TIMEOUT_MS),
            id_expiration_ms: self.integer(broker::TRANSACTIONAL_ID_EXPIRATION_MS),
            is_verification_enabled: self.get(broker::TRANSACTION_PARTITION_VERIFICATION_ENABLE),
            concurrent_wait_ms: self.integer(broker::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS),
            concurrent_retry_backoff_ms: self.integer(broker::ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS),
            topic_partitions: self.get(broker::TRANSACTION_STATE_LOG_NUM_PARTITIONS),
            topic_replication_factor: self.get(broker::TRANSACTION_STATE_LOG_REPLICATION_FACTOR),
            topic_min_isr: self.unsigned(broker::TRANSACTION_STATE_LOG_MIN_ISR),
            topic_segment_bytes: self.unsigned(broker::TRANSACTION_STATE_LOG_SEGMENT_BYTES),
        }
    }
}
