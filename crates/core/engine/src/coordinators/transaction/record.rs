//! Converts the state of a transactional id to and from Kafka's record format.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_extension::tags::TOPIC_IDS_TAG;
use ottla_protocol::ids::{PartitionId, ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp};
use ottla_protocol::messages::TransactionLogValue;
use ottla_protocol::messages::transaction_log_value::PartitionsSchema;
use ottla_protocol::transaction::{TransactionState, decode_record, encode_record};
use ottla_protocol::wire::EncodeError;

use super::state::Transaction;
use crate::coordinators::shard::Record;

/// `LastProducerEpoch`, an `int16`, which Apache Kafka has added after 4.4 (KAFKA-20357).
const LAST_EPOCH_TAG: u32 = 4;

/// A record of `__transaction_state`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TransactionRecord {
    pub(super) id: Arc<str>,
    /// `None` if the id has expired.
    pub(super) transaction: Option<Transaction>,
    /// Whether to write value version 1, which needs `transaction.version` 1. Version 0 lacks the fields of KIP-890.
    pub(super) is_flexible: bool,
}

impl Record for TransactionRecord {
    fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        let value = self.transaction.as_ref().map(|transaction| to_value(transaction, self.is_flexible));
        encode_record(&self.id, value.as_ref(), self.is_flexible.into())
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<Self>, String> {
        let Some((id, value)) = decode_record(key, value).map_err(|error| error.to_string())? else { return Ok(None) };
        Ok(Some(Self { id: id.into(), transaction: value.map(from_value).transpose()?, is_flexible: true }))
    }
}

fn to_value(transaction: &Transaction, is_flexible: bool) -> TransactionLogValue {
    let topics = transaction.partitions.iter().map(|(topic, ids)| PartitionsSchema {
        topic: topic.to_string(),
        partition_ids: ids.iter().map(|id| id.get()).collect(),
        ..Default::default()
    });

    let mut value = TransactionLogValue {
        producer_id: transaction.producer.id.get(),
        producer_epoch: transaction.producer.epoch.get(),
        previous_producer_id: -1,
        next_producer_id: -1,
        next_producer_epoch: -1,
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_status: transaction.state as i8,
        transaction_partitions: (transaction.state != TransactionState::Empty).then(|| topics.collect()),
        transaction_last_update_timestamp_ms: transaction.updated_at.get(),
        transaction_start_timestamp_ms: transaction.started_at.map_or(-1, Timestamp::get),
        client_transaction_version: 0,
        ..Default::default()
    };

    if is_flexible {
        set_tagged_fields(&mut value, transaction);
    }
    value
}

fn set_tagged_fields(value: &mut TransactionLogValue, transaction: &Transaction) {
    value.previous_producer_id = transaction.previous_producer_id.map_or(-1, ProducerId::get);
    value.next_producer_id = transaction.next_producer_id.map_or(-1, ProducerId::get);
    value.next_producer_epoch = transaction.next_producer_epoch.map_or(-1, ProducerEpoch::get);
    value.client_transaction_version = transaction.version;

    if let Some(last) = transaction.last_producer {
        value.unknown_tagged_fields.push(LAST_EPOCH_TAG, Bytes::copy_from_slice(&last.epoch.get().to_be_bytes()));
    }
    if !transaction.topic_ids.is_empty() {
        TOPIC_IDS_TAG.write(&transaction.topic_ids.iter().copied().collect(), &mut value.unknown_tagged_fields);
    }
}

/// The record has only the epoch. One that is above the current epoch belongs to the replaced producer id.
fn last_producer(value: &TransactionLogValue) -> Option<ProducerIdAndEpoch> {
    let epoch = i16::from_be_bytes(value.unknown_tagged_fields.get(LAST_EPOCH_TAG)?[..].try_into().ok()?);
    let id = if epoch > value.producer_epoch { value.previous_producer_id } else { value.producer_id };
    (id >= 0 && epoch >= 0).then(|| ProducerIdAndEpoch::new(id, epoch))
}

fn from_value(value: TransactionLogValue) -> Result<Transaction, String> {
    let topic_ids = OrdSet::from_iter(TOPIC_IDS_TAG.read(&value.unknown_tagged_fields).unwrap_or_default());
    let last_producer = last_producer(&value);
    let status = value.transaction_status;
    let state = TransactionState::from_code(status).ok_or_else(|| format!("unknown transaction status {status}"))?;
    let has_partitions = state == TransactionState::Ongoing || state.prepared_result().is_some();
    let topics = if has_partitions { value.transaction_partitions.unwrap_or_default() } else { Vec::new() };

    let next_producer_epoch = (value.next_producer_epoch >= 0).then(|| ProducerEpoch::new(value.next_producer_epoch));
    let has_next_producer = state.prepared_result().is_some() || (has_partitions && next_producer_epoch.is_some());
    Ok(Transaction {
        state,
        producer: ProducerIdAndEpoch {
            id: ProducerId::new(value.producer_id),
            epoch: ProducerEpoch::new(value.producer_epoch),
        },
        previous_producer_id: ProducerId::from_wire(value.previous_producer_id),
        next_producer_id: if has_next_producer { ProducerId::from_wire(value.next_producer_id) } else { None },
        next_producer_epoch: if has_next_producer { next_producer_epoch } else { None },
        last_producer,
        timeout_ms: value.transaction_timeout_ms,
        partitions: topics
            .into_iter()
            .map(|it| (it.topic.into(), it.partition_ids.into_iter().map(PartitionId::new).collect()))
            .collect(),
        topic_ids,
        started_at: Timestamp::from_wire(value.transaction_start_timestamp_ms),
        updated_at: Timestamp::new(value.transaction_last_update_timestamp_ms),
        version: value.client_transaction_version,
    })
}
