//! A producer batch and its delivery state.

use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use ottla_protocol::ids::{NodeId, Timestamp};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, with_producer};

use super::config::ProducerConfig;
use super::event::{BatchId, BatchInfo, SendReason};
use super::record::Record;
use crate::topic::TopicPartition;

/// The values that the producer assigns to a newly accepted record.
#[derive(Debug, Clone, Copy)]
pub(super) struct Admission {
    /// The record's position in send order, starting at 1.
    pub(super) number: u64,
    /// Identifies the record in events. `None` for a record passed to `append`, which gets no events of its own.
    pub(super) token: Option<u64>,
    pub(super) timestamp: Timestamp,
    /// The bytes charged against `buffer.memory`.
    pub(super) memory_bytes: u64,
}

#[derive(Debug, Clone)]
enum Records {
    Open(BatchBuilder),
    /// The compressed batch, which all attempts share, and the producer fields in its header.
    Encoded(Bytes, Option<ProducerBatch>),
}

#[derive(Debug, Clone)]
pub(super) struct Batch {
    pub(super) id: BatchId,
    /// The batch's position among the batches of its partition.
    pub(super) number: u64,
    /// The `number` of the batch's first record.
    pub(super) first_record: u64,
    pub(super) opened_us: u64,
    pub(super) tokens: Vec<u64>,
    pub(super) memory_bytes: u64,
    /// `None` while the batch is open for more records.
    pub(super) closed_by: Option<SendReason>,
    /// The producer id, epoch and base sequence. Retries reuse them, so that the broker can deduplicate the batch.
    pub(super) producer: Option<ProducerBatch>,
    pub(super) attempts: u32,
    pub(super) in_flight_to: Option<NodeId>,
    /// Whether the last attempt was sent while an earlier batch was still incomplete.
    pub(super) is_pipelined: bool,
    /// Whether a failed attempt may have appended the batch. Only `NOT_ENOUGH_REPLICAS`, `OUT_OF_ORDER_SEQUENCE_NUMBER`
    /// and `UNKNOWN_PRODUCER_ID` are taken as proof that an attempt appended nothing.
    pub(super) may_be_stored: bool,
    pub(super) retry_us: u64,
    pub(super) record_count: u32,
    /// The uncompressed size, including the batch header.
    pub(super) size_bytes: usize,
    records: Records,
}

impl Batch {
    pub(super) fn new(id: BatchId, number: u64, first_record: u64, opened_us: u64, capacity_bytes: usize) -> Self {
        let mut builder = BatchBuilder::new();
        builder.reserve(capacity_bytes);

        Self {
            id,
            number,
            first_record,
            opened_us,
            tokens: Vec::new(),
            memory_bytes: 0,
            closed_by: None,
            producer: None,
            attempts: 0,
            in_flight_to: None,
            is_pipelined: false,
            may_be_stored: false,
            retry_us: 0,
            record_count: 0,
            size_bytes: builder.size_bytes(),
            records: Records::Open(builder),
        }
    }

    pub(super) fn push(&mut self, record: &Record<'_>, admission: Admission) {
        let Records::Open(builder) = &mut self.records else { unreachable!("a batch is closed before it is encoded") };
        let Record { key, value, ref headers, .. } = *record;
        builder.push(&NewRecord { timestamp: admission.timestamp, key, value, headers });
        self.record_count = builder.record_count();
        self.size_bytes = builder.size_bytes();
        self.tokens.extend(admission.token);
        self.memory_bytes += admission.memory_bytes;
    }

    /// Returns the batch as it is sent. Only the first call compresses it.
    pub(super) fn encode(&mut self, config: &ProducerConfig) -> Bytes {
        let bytes = match (&mut self.records, self.producer) {
            (Records::Open(builder), producer) => {
                let builder = mem::take(builder).compression(config.compression, None).producer(producer);
                builder.transactional(config.transactional_id.is_some()).build()
            }
            (Records::Encoded(bytes, encoded), Some(producer)) if *encoded != Some(producer) => {
                with_producer(bytes, producer).expect("the builder wrote a valid header")
            }
            (Records::Encoded(bytes, _), _) => return bytes.clone(),
        };
        self.records = Records::Encoded(bytes.clone(), self.producer);
        bytes
    }

    pub(super) fn info(&self, partition: &TopicPartition, now_us: u64) -> BatchInfo {
        BatchInfo {
            id: self.id,
            partition: partition.clone(),
            tokens: self.tokens.clone(),
            age_us: now_us - self.opened_us,
        }
    }
}
