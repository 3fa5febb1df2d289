//! Builds record batches.

use std::borrow::Cow;
use std::mem;

use bytes::Bytes;

use super::compression::compress;
use super::header::{Attributes, BatchError, BatchHeader, HEADER_BYTES, parse_header, write_crc};
use super::record::{Record, RecordHeader, RecordIter};
use super::varint::{put_varint, put_varlong, varlong_bytes};
use super::{BatchView, CheckedBatch, Compression, ProducerBatch, TimestampType};
use crate::ids::{LeaderEpoch, Offset, ProducerEpoch, Timestamp};

/// A record to be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewRecord<'a> {
    /// The timestamp, or -1 for none.
    pub timestamp: Timestamp,
    /// The key.
    pub key: Option<&'a [u8]>,
    /// The value.
    pub value: Option<&'a [u8]>,
    /// The headers.
    pub headers: &'a [RecordHeader<'a>],
}

/// Builds a record batch one record at a time, and compresses it at the end.
///
/// The defaults are those of a non-idempotent producer: base offset 0, no leader epoch, no compression and no producer
/// id.
#[derive(Debug, Clone)]
pub struct BatchBuilder {
    base_offset: Offset,
    leader_epoch: Option<LeaderEpoch>,
    attributes: Attributes,
    codec: Compression,
    level: Option<i32>,
    producer: Option<ProducerBatch>,
    append_time: Option<Timestamp>,
    base_timestamp: Option<Timestamp>,
    max_timestamp: Timestamp,
    last_offset_delta: i32,
    record_count: i32,
    /// Room for the header, followed by the uncompressed records. It is empty until the first record is added.
    buffer: Vec<u8>,
}

impl Default for BatchBuilder {
    fn default() -> Self {
        Self::new()
    }
}

impl BatchBuilder {
    /// An empty batch.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            attributes: Attributes::from_bits(0),
            codec: Compression::None,
            level: None,
            producer: None,
            append_time: None,
            base_timestamp: None,
            max_timestamp: Timestamp::new(-1),
            last_offset_delta: -1,
            record_count: 0,
            buffer: Vec::new(),
        }
    }

    /// Starts a replacement for a compacted batch, copying the original's header fields. Add the retained records, then
    /// restore the last offset with [`Self::last_offset_delta`].
    ///
    /// If `delete_horizon` is set, it becomes the base timestamp (KIP-534).
    ///
    /// # Errors
    /// [`BatchError::Codec`].
    pub fn from_header(header: &BatchHeader, delete_horizon: Option<Timestamp>) -> Result<Self, BatchError> {
        let is_append_time = header.attributes.timestamp_type() == TimestampType::LogAppendTime;
        Ok(Self {
            base_offset: header.base_offset,
            leader_epoch: header.leader_epoch,
            attributes: header.attributes.with_delete_horizon(delete_horizon.is_some()),
            codec: header.attributes.compression()?,
            producer: header.producer(),
            append_time: is_append_time.then_some(header.max_timestamp),
            base_timestamp: delete_horizon,
            ..Self::new()
        })
    }

    /// Sets the offset of the first record.
    #[must_use]
    pub const fn base_offset(mut self, offset: Offset) -> Self {
        self.base_offset = offset;
        self
    }

    /// Sets the partition leader epoch.
    #[must_use]
    pub const fn leader_epoch(mut self, epoch: LeaderEpoch) -> Self {
        self.leader_epoch = Some(epoch);
        self
    }

    /// Compresses with `codec`, at its default level if `level` is `None`.
    #[must_use]
    pub const fn compression(mut self, codec: Compression, level: Option<i32>) -> Self {
        self.codec = codec;
        self.level = level;
        self
    }

    /// Sets the producer id, epoch and base sequence.
    #[must_use]
    pub const fn producer(mut self, producer: Option<ProducerBatch>) -> Self {
        self.producer = producer;
        self
    }

    /// Sets whether the batch is transactional.
    #[must_use]
    pub const fn transactional(mut self, enabled: bool) -> Self {
        self.attributes = self.attributes.with_transactional(enabled);
        self
    }

    /// Marks the batch as a control batch. See [`super::ControlType`] for the record keys.
    #[must_use]
    pub const fn control(mut self) -> Self {
        self.attributes = self.attributes.with_control(true);
        self
    }

    /// Sets the timestamp type to `LogAppendTime`, with `now` as the timestamp of every record.
    #[must_use]
    pub const fn log_append_time(mut self, now: Timestamp) -> Self {
        self.append_time = Some(now);
        self
    }

    /// Returns the number of records added.
    #[must_use]
    pub const fn record_count(&self) -> u32 {
        self.record_count.unsigned_abs()
    }

    /// Returns the current uncompressed size, including the header.
    #[must_use]
    pub const fn size_bytes(&self) -> usize {
        if self.buffer.is_empty() { HEADER_BYTES } else { self.buffer.len() }
    }

    /// Allocates memory for an uncompressed size of `size_bytes`, including the header.
    pub fn reserve(&mut self, size_bytes: usize) {
        self.buffer.reserve_exact(size_bytes.saturating_sub(self.buffer.len()));
    }

    /// Adds a record at the next offset.
    ///
    /// # Panics
    /// See [`Self::push_at`].
    pub fn push(&mut self, record: &NewRecord<'_>) {
        self.push_at(self.last_offset_delta.saturating_add(1), record);
    }

    /// Adds a record at `offset_delta` from the base offset. Deltas must increase, but may have gaps, as after
    /// compaction.
    ///
    /// # Panics
    /// If the batch reaches 2 GiB. Callers must limit batches to well below that.
    pub fn push_at(&mut self, offset_delta: i32, record: &NewRecord<'_>) {
        debug_assert!(offset_delta > self.last_offset_delta, "offsets increase");

        let base = *self.base_timestamp.get_or_insert(record.timestamp);
        let timestamp_delta = record.timestamp.get().wrapping_sub(base.get());
        self.max_timestamp = self.max_timestamp.max(record.timestamp);
        self.last_offset_delta = offset_delta;
        self.record_count += 1;

        let length = record_bytes(timestamp_delta, offset_delta, record);
        let size_bytes = self.size_bytes() + varlong_bytes(i64::from(to_i32(length))) + length;
        self.buffer.reserve(size_bytes - self.buffer.len());
        self.buffer.resize(self.size_bytes(), 0);
        put_varint(to_i32(length), &mut self.buffer);

        let from = self.buffer.len();
        self.buffer.push(0);
        put_varlong(timestamp_delta, &mut self.buffer);
        put_varint(offset_delta, &mut self.buffer);
        put_nullable(record.key, &mut self.buffer);
        put_nullable(record.value, &mut self.buffer);
        put_varint(to_i32(record.headers.len()), &mut self.buffer);

        for header in record.headers {
            put_nullable(Some(header.key), &mut self.buffer);
            put_nullable(header.value, &mut self.buffer);
        }

        debug_assert_eq!(self.buffer.len() - from, length, "the length prefix matches the encoded record");
    }

    /// Sets the last offset delta, which may lie past the last record after compaction.
    #[must_use]
    pub const fn last_offset_delta(mut self, offset_delta: i32) -> Self {
        self.last_offset_delta = offset_delta;
        self
    }

    /// Returns the finished batch. An empty batch spans one offset unless [`Self::last_offset_delta`] was set.
    ///
    /// # Panics
    /// See [`Self::push_at`].
    #[must_use]
    pub fn build(self) -> Bytes {
        self.finish().0
    }

    /// Like [`Self::build`], but also returns the batch's summary.
    ///
    /// # Panics
    /// See [`Self::push_at`].
    #[must_use]
    pub fn build_checked(self) -> CheckedBatch {
        let (bytes, header) = self.finish();
        CheckedBatch { bytes, summary: header.to_summary().expect("a batch that was just built is valid") }
    }

    /// Returns the batch, and its header without the checksum.
    fn finish(mut self) -> (Bytes, BatchHeader) {
        self.buffer.resize(self.size_bytes(), 0);
        let mut batch = self.buffer;
        if self.codec != Compression::None {
            let uncompressed = mem::replace(&mut batch, vec![0; HEADER_BYTES]);
            compress(self.codec, self.level, uncompressed.get(HEADER_BYTES..).unwrap_or_default(), &mut batch);
        }

        let timestamp_type =
            if self.append_time.is_some() { TimestampType::LogAppendTime } else { TimestampType::CreateTime };
        let header = BatchHeader {
            base_offset: self.base_offset,
            size_bytes: to_i32(batch.len()).unsigned_abs(),
            leader_epoch: self.leader_epoch,
            crc: 0,
            attributes: self.attributes.with_compression(self.codec).with_timestamp_type(timestamp_type),
            last_offset_delta: self.last_offset_delta.max(0),
            base_timestamp: self.base_timestamp.unwrap_or(Timestamp::new(-1)),
            max_timestamp: self.append_time.unwrap_or(self.max_timestamp),
            producer_id: self.producer.map(|it| it.id),
            producer_epoch: self.producer.map_or(ProducerEpoch::new(-1), |it| it.epoch),
            base_sequence: self.producer.and_then(|it| it.base_sequence),
            record_count: self.record_count,
        };

        if let Some(front) = batch.first_chunk_mut::<HEADER_BYTES>() {
            *front = header.to_bytes();
        }

        write_crc(&mut batch);
        (batch.into(), header)
    }
}

impl CheckedBatch {
    /// Wraps a batch that this node built, which needs no validation.
    ///
    /// # Panics
    /// If `bytes` is not a batch.
    #[must_use]
    pub fn from_built(bytes: Bytes) -> Self {
        let summary = BatchView::parse(&bytes).ok().and_then(|view| view.to_summary().ok());
        Self { bytes, summary: summary.expect("a batch that was just built is valid") }
    }
}

/// Returns a header-only batch that replaces a batch whose records were all removed by compaction. It preserves the
/// offset range and the producer's sequence.
#[must_use]
pub fn empty_batch(header: &BatchHeader) -> Bytes {
    let attributes = header.attributes.with_compression(Compression::None).with_delete_horizon(false);
    let size_bytes = to_i32(HEADER_BYTES).unsigned_abs();
    let empty = BatchHeader { size_bytes, attributes, base_timestamp: Timestamp::new(-1), record_count: 0, ..*header };
    let mut batch = empty.to_bytes();
    write_crc(&mut batch);
    Bytes::copy_from_slice(&batch)
}

/// Returns a copy of a batch with another producer id, epoch and base sequence. The records are not compressed again.
///
/// # Errors
/// `batch` does not start with a valid header.
pub fn with_producer(batch: &[u8], producer: ProducerBatch) -> Result<Bytes, BatchError> {
    let ProducerBatch { id, epoch: producer_epoch, base_sequence } = producer;
    let header = BatchHeader { producer_id: Some(id), producer_epoch, base_sequence, ..parse_header(batch)? };
    let mut copy = [&header.to_bytes()[..], batch.get(HEADER_BYTES..).unwrap_or_default()].concat();
    write_crc(&mut copy);
    Ok(copy.into())
}

fn record_bytes(timestamp_delta: i64, offset_delta: i32, record: &NewRecord<'_>) -> usize {
    let headers = record.headers.iter().map(|header| nullable_bytes(Some(header.key)) + nullable_bytes(header.value));
    1 + varlong_bytes(timestamp_delta)
        + varlong_bytes(i64::from(offset_delta))
        + nullable_bytes(record.key)
        + nullable_bytes(record.value)
        + varlong_bytes(i64::from(to_i32(record.headers.len())))
        + headers.sum::<usize>()
}

fn nullable_bytes(field: Option<&[u8]>) -> usize {
    field.map_or(1, |bytes| varlong_bytes(i64::from(to_i32(bytes.len()))) + bytes.len())
}

fn put_nullable(field: Option<&[u8]>, out: &mut Vec<u8>) {
    put_varint(field.map_or(-1, |bytes| to_i32(bytes.len())), out);
    out.extend_from_slice(field.unwrap_or_default());
}

fn to_i32(count: usize) -> i32 {
    i32::try_from(count).expect("callers keep batches below 2 GiB")
}

/// The value that [`rebuild_batch`] gives a record. `None` makes it a tombstone.
pub type RebuiltValue<'a> = Option<Cow<'a, [u8]>>;

/// Rebuilds the batch with this `header` and decompressed `body`, with the same offsets and the given delete horizon.
/// `value_of` returns the new value of a record, or `None` to remove the record.
///
/// # Errors
/// Returns the reason if the batch is malformed.
pub fn rebuild_batch<'a>(
    header: &BatchHeader,
    body: &'a [u8],
    delete_horizon: Option<Timestamp>,
    value_of: &mut dyn FnMut(&Record<'a>) -> Option<RebuiltValue<'a>>,
) -> Result<Bytes, String> {
    let mut builder = BatchBuilder::from_header(header, delete_horizon).map_err(|error| error.to_string())?;
    let mut headers: Vec<RecordHeader<'_>> = Vec::new();
    for record in RecordIter::new(header, body) {
        let record = record.map_err(|error| error.to_string())?;
        if let Some(value) = value_of(&record) {
            headers.clear();
            headers.extend(record.headers());
            let delta = i32::try_from(record.offset.get() - header.base_offset.get()).map_err(|e| e.to_string())?;
            let Record { timestamp, key, .. } = record;
            builder.push_at(delta, &NewRecord { timestamp, key, value: value.as_deref(), headers: &headers });
        }
    }

    Ok(builder.last_offset_delta(header.last_offset_delta).build())
}
