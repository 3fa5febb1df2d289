//! Transaction properties.

use super::{Row, key};
use crate::config::ConfigType::{Boolean, Int, Short};
use crate::config::Cost::Nothing;
use crate::config::Owner::Portable;
use crate::config::Status::{NoEffect, Supported, Unsupported};
use crate::config::UpdateMode::{ClusterWide, ReadOnly};
use crate::config::Validator::{Any, AtLeast};

pub(super) const KEYS: &[Row] = &[
    key(
        "transaction.state.log.min.isr",
        Int,
        Some("2"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "min.insync.replicas of __transaction_state, the internal topic for transaction state.",
    ),
    key(
        "transaction.state.log.load.buffer.size",
        Int,
        Some("5242880"),
        AtLeast(1),
        ReadOnly,
        NoEffect,
        "Bytes read at a time when a transaction coordinator loads a __transaction_state partition.",
    ),
    key(
        "transaction.state.log.replication.factor",
        Short,
        Some("3"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Replication factor of __transaction_state, the internal topic for transaction state. With fewer brokers, the \
         topic starts with fewer replicas.",
    ),
    key(
        "transaction.state.log.num.partitions",
        Int,
        Some("50"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Partition count of __transaction_state, the internal topic for transaction state.",
    ),
    key(
        "transaction.state.log.segment.bytes",
        Int,
        Some("104857600"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Segment size of __transaction_state, the internal topic for transaction state.",
    ),
    key(
        "transaction.partition.verification.enable",
        Boolean,
        Some("true"),
        Any,
        ClusterWide(Portable, Nothing),
        Supported,
        "Whether a leader checks with the transaction coordinator that a partition is part of a transaction before it \
         appends that transaction's first record.",
    ),
    key(
        "transactional.id.expiration.ms",
        Int,
        Some("604800000"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "How long the transaction coordinator retains an unused transactional id.",
    ),
    key(
        "transaction.max.timeout.ms",
        Int,
        Some("900000"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Maximum transaction timeout that a producer may request.",
    ),
    key(
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        Int,
        Some("10000"),
        AtLeast(1),
        ReadOnly,
        NoEffect,
        "Interval at which Kafka aborts transactions that have timed out. Ottla aborts each at its deadline.",
    ),
    key(
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        Int,
        Some("3600000"),
        AtLeast(1),
        ReadOnly,
        NoEffect,
        "Interval at which Kafka removes expired transactional ids. Ottla removes each at its deadline.",
    ),
    key(
        "transaction.two.phase.commit.enable",
        Boolean,
        Some("false"),
        Any,
        ReadOnly,
        Unsupported,
        "Whether transactions may take part in a two-phase commit run by an external coordinator.",
    ),
    key(
        "add.partitions.to.txn.retry.backoff.max.ms",
        Int,
        Some("100"),
        AtLeast(0),
        ReadOnly,
        Supported,
        "Maximum time that a producer's request waits for its previous transaction to complete. The producer then gets \
         an error and retries.",
    ),
    key(
        "add.partitions.to.txn.retry.backoff.ms",
        Int,
        Some("20"),
        AtLeast(1),
        ReadOnly,
        Supported,
        "Backoff between attempts to add a partition to a transaction while the previous transaction is still \
         completing.",
    ),
];
