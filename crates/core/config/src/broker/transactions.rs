//! Transaction properties.

use super::key;
use crate::Cost::Nothing;
use crate::Owner::Portable;
use crate::Status::{NoEffect, Supported, Unsupported};
use crate::UpdateMode::{ClusterWide, ReadOnly};
use crate::Validator::{Any, AtLeast};
use crate::typed::keys;

keys! {
    pub(super) const TRANSACTIONS;

    TRANSACTION_STATE_LOG_MIN_ISR: Int = "transaction.state.log.min.isr",
        Some("2"), AtLeast(1), ReadOnly, Supported,
        "min.insync.replicas of __transaction_state, the internal topic for transaction state.";
    TRANSACTION_STATE_LOG_LOAD_BUFFER_SIZE: Int = "transaction.state.log.load.buffer.size",
        Some("5242880"), AtLeast(1), ReadOnly, NoEffect,
        "Bytes read at a time when a transaction coordinator loads a __transaction_state partition.";
    TRANSACTION_STATE_LOG_REPLICATION_FACTOR: Short = "transaction.state.log.replication.factor",
        Some("3"), AtLeast(1), ReadOnly, Supported,
        "Replication factor of __transaction_state, the internal topic for transaction state. With fewer brokers, the \
         topic starts with fewer replicas.";
    TRANSACTION_STATE_LOG_NUM_PARTITIONS: Int = "transaction.state.log.num.partitions",
        Some("50"), AtLeast(1), ReadOnly, Supported,
        "Partition count of __transaction_state, the internal topic for transaction state.";
    TRANSACTION_STATE_LOG_SEGMENT_BYTES: Int = "transaction.state.log.segment.bytes",
        Some("104857600"), AtLeast(1), ReadOnly, Supported,
        "Segment size of __transaction_state, the internal topic for transaction state.";
    TRANSACTION_PARTITION_VERIFICATION_ENABLE: Boolean = "transaction.partition.verification.enable",
        Some("true"), Any, ClusterWide(Portable, Nothing), Supported,
        "Whether a leader checks with the transaction coordinator that a partition is part of a transaction before it \
         appends that transaction's first record.";
    TRANSACTIONAL_ID_EXPIRATION_MS: Int = "transactional.id.expiration.ms",
        Some("604800000"), AtLeast(1), ReadOnly, Supported,
        "How long the transaction coordinator retains an unused transactional id.";
    TRANSACTION_MAX_TIMEOUT_MS: Int = "transaction.max.timeout.ms",
        Some("900000"), AtLeast(1), ReadOnly, Supported,
        "Maximum transaction timeout that a producer may request.";
    TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS: Int =
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        Some("10000"), AtLeast(1), ReadOnly, NoEffect,
        "Interval at which Kafka aborts transactions that have timed out. Ottla aborts each at its deadline.";
    TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS: Int =
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        Some("3600000"), AtLeast(1), ReadOnly, NoEffect,
        "Interval at which Kafka removes expired transactional ids. Ottla removes each at its deadline.";
    TRANSACTION_TWO_PHASE_COMMIT_ENABLE: Boolean = "transaction.two.phase.commit.enable",
        Some("false"), Any, ReadOnly, Unsupported,
        "Whether transactions may take part in a two-phase commit run by an external coordinator.";
    ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MAX_MS: Int = "add.partitions.to.txn.retry.backoff.max.ms",
        Some("100"), AtLeast(0), ReadOnly, Supported,
        "Maximum time that a producer's request waits for its previous transaction to complete. The producer then gets \
         an error and retries.";
    ADD_PARTITIONS_TO_TXN_RETRY_BACKOFF_MS: Int = "add.partitions.to.txn.retry.backoff.ms",
        Some("20"), AtLeast(1), ReadOnly, Supported,
        "Backoff between attempts to add a partition to a transaction while the previous transaction is still \
         completing.";
}
