//! The leader's validation of a produced batch, in the same order as Kafka's.
//!
//! 1. The magic is 2 (INVALID_RECORD).
//! 2. The batch is complete (INVALID_RECORD, or CORRUPT_MESSAGE if its length is impossible).
//! 3. A zstd batch uses Produce v7 or later, per KIP-110 (UNSUPPORTED_COMPRESSION_TYPE).
//! 4. There is exactly one batch, per KIP-98 (INVALID_RECORD).
//! 5. The base offset is 0 (INVALID_RECORD).
//! 6. The size is within `max.message.bytes` (MESSAGE_TOO_LARGE).
//! 7. The checksum matches (CORRUPT_MESSAGE).
//! 8. The batch has a known codec, one record per offset and consistent producer fields. It is not a control batch and
//!    has no delete horizon (INVALID_RECORD).
//! 9. The timestamp type is not `LogAppendTime` (INVALID_TIMESTAMP).
//! 10. The records parse (INVALID_RECORD) and fit within `max_decompressed_bytes` (MESSAGE_TOO_LARGE).
//! 11. Records on compacted topics have keys (INVALID_RECORD), and timestamps are in range (INVALID_TIMESTAMP). The
//!     error lists the offending records, per KIP-467.
//! 12. The stored size is within `max.message.bytes` (MESSAGE_TOO_LARGE) and `segment.bytes` (RECORD_LIST_TOO_LARGE).
//!
//! Producer epochs and sequences are checked afterwards, against the partition's producer table.
//!
//! If the offset deltas are not 0, 1, 2, ..., the records are renumbered and the batch is rebuilt. Kafka 4.4 behaves
//! differently. If such a batch is uncompressed, Kafka stores it unchanged and consumers see wrong offsets. If it is
//! compressed with the topic's codec, Kafka returns UNKNOWN_SERVER_ERROR.
//!
//! Steps 8 and 9 are stricter than Kafka's checks, in ways that affect no client. A producer may set neither the delete
//! horizon bit nor `LogAppendTime`. A batch with a producer id must have a producer epoch. A transactional batch must
//! have a producer id. That id may not be [foreign](is_foreign_producer), because a log does not track such sequences.

mod copies;
mod precheck;

use bytes::Bytes;

use super::build::{BatchBuilder, NewRecord};
use super::compression::{CHUNK_BYTES, Compressor, DecompressError, Decompressor, decompress};
use super::header::{BatchError, BatchHeader, HEADER_BYTES, set_timestamp_fields, write_crc};
use super::record::{RecordHeader, RecordIter};
use super::scan::{ScanError, Stream, scan};
use super::{
    BatchSummary, BatchView, CheckedBatch, Compression, TargetCompression, TimestampType, ValidationError,
    ValidationRules, is_foreign_producer,
};
use crate::ErrorCode;
use crate::ids::Timestamp;

pub use copies::check_copies;
pub use precheck::PrecheckedBatch;

/// The first Produce version that allows zstd batches (KIP-110).
const FIRST_ZSTD_PRODUCE_VERSION: i16 = 7;

/// The maximum decompressed size of any batch. Compaction and timestamp lookups hold a whole batch in memory, so they
/// treat a batch above this limit as corrupt.
pub const MAX_DECOMPRESSED_BYTES: u64 = 1 << 30;

/// The maximum decompressed size of a batch whose offset deltas must be renumbered. If `max.message.bytes` is larger,
/// it applies instead. Renumbering has its own limit because, unlike validation, it holds all records in memory.
const MAX_RENUMBERED_BYTES: u64 = 8 << 20;
/// The maximum number of headers in a renumbered record. A header of 2 bytes takes 32 bytes of memory.
const MAX_RENUMBERED_HEADERS: usize = 100_000;

/// The maximum number of invalid records listed in an error. Clients treat every record of a rejected batch as failed,
/// whether or not it is listed.
pub const MAX_RECORD_ERRORS: usize = 1_000;

/// Validates the records produced to one partition, and rewrites the batch if the topic's configuration requires it.
///
/// The returned batch shares the request's buffer unless its timestamps, codec or offset deltas had to change.
///
/// # Errors
/// The partition's error for the Produce response: see the module documentation. Validation has no side effects.
pub fn check(bytes: &Bytes, rules: &ValidationRules) -> Result<CheckedBatch, ValidationError> {
    let view = parse_single_batch(bytes, rules)?;
    let summary = check_header(&view, rules)?;
    let stats = check_records(&view, &summary, rules)?;
    let max_timestamp = match rules.timestamp_type {
        TimestampType::CreateTime => stats.max_timestamp,
        TimestampType::LogAppendTime => rules.now,
    };

    let target = match rules.compression {
        TargetCompression::Producer => (summary.compression, None),
        TargetCompression::Codec { codec, level } => (codec, level),
    };
    if !stats.offsets_are_sequential {
        return renumber(&view, &summary, target, rules);
    }

    if target.0 != summary.compression {
        return recompress(&view, &summary, target, max_timestamp, rules);
    }

    check_stored_size(summary.size_bytes, rules)?;

    let header = view.header();
    let summary = BatchSummary { max_timestamp, timestamp_type: rules.timestamp_type, ..summary };

    let is_unchanged =
        max_timestamp == header.max_timestamp && rules.timestamp_type == header.attributes.timestamp_type();
    let bytes = if is_unchanged {
        bytes.slice_ref(view.bytes())
    } else {
        let mut copy = view.bytes().to_vec();
        set_timestamp_fields(&mut copy, max_timestamp, header.attributes.with_timestamp_type(rules.timestamp_type));
        copy.into()
    };
    Ok(CheckedBatch { bytes, summary })
}

/// Performs steps 1 to 4 of the list in the module documentation.
fn parse_single_batch<'a>(bytes: &'a Bytes, rules: &ValidationRules) -> Result<BatchView<'a>, ValidationError> {
    let view = BatchView::parse(bytes).map_err(|error| from_batch_error(&error))?;
    let codec = view.header().attributes.compression();
    if codec == Ok(Compression::Zstd) && rules.produce_version < FIRST_ZSTD_PRODUCE_VERSION {
        let reason =
            format!("zstd requires Produce version 7 or later, but the request has version {}", rules.produce_version);
        return Err(validation_error(ErrorCode::UnsupportedCompressionType, reason));
    }

    match BatchView::parse(bytes.get(view.bytes().len()..).unwrap_or_default()) {
        // Ignore an incomplete second batch, as Kafka does.
        Err(BatchError::Incomplete { .. }) => Ok(view),
        Err(error @ BatchError::Length(_)) => Err(from_batch_error(&error)),
        Ok(_) | Err(_) => Err(invalid("only one record batch per partition is allowed")),
    }
}

/// Performs steps 5 to 9 of the list in the module documentation.
fn check_header(view: &BatchView<'_>, rules: &ValidationRules) -> Result<BatchSummary, ValidationError> {
    let header = view.header();
    if header.base_offset.get() != 0 {
        return Err(invalid(format!("the base offset of a produced batch must be 0, but is {}", header.base_offset)));
    }

    check_size(view.bytes().len(), rules)?;
    view.check_crc().map_err(|error| validation_error(ErrorCode::CorruptMessage, error.to_string()))?;

    let summary = view.to_summary().map_err(|error| invalid(error.to_string()))?;
    if summary.record_count == 0 || summary.record_count != summary.offset_count {
        let BatchSummary { record_count, offset_count, .. } = summary;
        return Err(invalid(format!("the batch has {record_count} records but spans {offset_count} offsets")));
    }

    if summary.is_control {
        return Err(invalid("clients are not allowed to write control records"));
    }
    if header.attributes.has_delete_horizon() {
        return Err(invalid("producers are not allowed to set a delete horizon"));
    }

    check_producer(header)?;
    if summary.timestamp_type == TimestampType::LogAppendTime {
        return Err(validation_error(
            ErrorCode::InvalidTimestamp,
            "producers are not allowed to set the timestamp type to LogAppendTime",
        ));
    }

    Ok(summary)
}

fn check_producer(header: &BatchHeader) -> Result<(), ValidationError> {
    match header.producer() {
        Some(producer) if producer.base_sequence.is_none() => {
            Err(invalid("the batch has a producer id but no sequence"))
        }
        Some(producer) if producer.epoch.get() < 0 => Err(invalid("the batch has a producer id but no producer epoch")),
        Some(producer) if is_foreign_producer(producer.id) => Err(invalid(format!(
            "producer id {} is reserved for copied records, and no cluster issues it",
            producer.id
        ))),
        None if header.attributes.is_transactional() => {
            Err(invalid("the batch is transactional but has no producer id"))
        }
        Some(_) | None => Ok(()),
    }
}

/// The results of scanning a batch's records.
struct RecordStats {
    min_timestamp: Timestamp,
    max_timestamp: Timestamp,
    all_have_keys: bool,
    offsets_are_sequential: bool,
}

/// Performs steps 10 and 11 of the list in the module documentation.
fn check_records(
    view: &BatchView<'_>,
    summary: &BatchSummary,
    rules: &ValidationRules,
) -> Result<RecordStats, ValidationError> {
    let mut stats = RecordStats {
        min_timestamp: Timestamp::new(i64::MAX),
        max_timestamp: Timestamp::new(-1),
        all_have_keys: true,
        offsets_are_sequential: true,
    };
    let mut errors = RecordErrors::default();
    let base_timestamp = view.header().base_timestamp.get();
    let check_record = |index: u32, record: super::scan::ScannedRecord| {
        let timestamp = Timestamp::new(base_timestamp.wrapping_add(record.timestamp_delta));
        stats.min_timestamp = stats.min_timestamp.min(timestamp);
        stats.max_timestamp = stats.max_timestamp.max(timestamp);
        stats.all_have_keys &= record.has_key;
        stats.offsets_are_sequential &= u32::try_from(record.offset_delta) == Ok(index);

        if rules.requires_keys && !record.has_key {
            errors.add(index, || "a compacted topic requires every record to have a key".to_owned());
        } else if !is_in_range(timestamp, rules) {
            errors.has_timestamp_error = true;
            errors.add(index, || out_of_range(timestamp, rules));
        }
    };

    let body = view.body();
    let scanned = match summary.compression {
        Compression::None => scan(&mut &*body, summary.record_count, check_record),
        codec @ (Compression::Gzip | Compression::Snappy | Compression::Lz4 | Compression::Zstd) => {
            Decompressor::new(codec, body, rules.max_decompressed_bytes)
                .map_err(ScanError::from)
                .and_then(|decompressor| scan(&mut Stream::new(decompressor), summary.record_count, check_record))
        }
    };

    scanned.map_err(|error| from_scan_error(&error))?;
    errors.into_result(summary.record_count)?;
    Ok(stats)
}

/// The invalid records of a well-formed batch (KIP-467).
#[derive(Debug, Default)]
pub struct RecordErrors {
    count: u32,
    has_timestamp_error: bool,
    listed: Vec<(i32, Option<String>)>,
}

impl RecordErrors {
    /// Adds the record at `index` in the batch. `reason` is called only for the first [`MAX_RECORD_ERRORS`] records.
    pub fn add(&mut self, index: u32, reason: impl FnOnce() -> String) {
        self.count += 1;
        if self.listed.len() < MAX_RECORD_ERRORS {
            // The index is below the record count, which is an i32 on the wire.
            self.listed.push((i32::try_from(index).unwrap_or(i32::MAX), Some(reason())));
        }
    }

    /// Rejects the batch if any record was added.
    ///
    /// # Errors
    /// The partition's error for the Produce response.
    pub fn into_result(self, record_count: u32) -> Result<(), ValidationError> {
        if self.count == 0 {
            return Ok(());
        }

        let (code, message) = if self.has_timestamp_error {
            (ErrorCode::InvalidTimestamp, "One or more records have been rejected due to invalid timestamp".into())
        } else {
            (ErrorCode::InvalidRecord, format!("{} of the batch's {record_count} records are invalid", self.count))
        };
        Err(ValidationError { code, message: Some(message), record_errors: self.listed })
    }
}

/// Whether `timestamp` is close enough to the broker's clock (KIP-937). The check applies only to `CreateTime`
/// timestamps. It accepts -1, which means that the record has no timestamp.
const fn is_in_range(timestamp: Timestamp, rules: &ValidationRules) -> bool {
    let age_ms = rules.now.get().saturating_sub(timestamp.get());
    matches!(rules.timestamp_type, TimestampType::LogAppendTime)
        || timestamp.get() == -1
        || (age_ms <= rules.timestamp_before_max_ms && age_ms.saturating_neg() <= rules.timestamp_after_max_ms)
}

fn out_of_range(timestamp: Timestamp, rules: &ValidationRules) -> String {
    let earliest = rules.now.get().saturating_sub(rules.timestamp_before_max_ms);
    let latest = rules.now.get().saturating_add(rules.timestamp_after_max_ms);
    format!("timestamp {timestamp} is outside the allowed range [{earliest}, {latest}]")
}

/// Recompresses the batch with the topic's codec, streaming the records through unchanged.
fn recompress(
    view: &BatchView<'_>,
    summary: &BatchSummary,
    (codec, level): (Compression, Option<i32>),
    max_timestamp: Timestamp,
    rules: &ValidationRules,
) -> Result<CheckedBatch, ValidationError> {
    let failed = |error| from_scan_error(&ScanError::Decompress(error));
    let mut from = Decompressor::new(summary.compression, view.body(), rules.max_decompressed_bytes).map_err(failed)?;

    let mut to = Compressor::new(codec, level, vec![0; HEADER_BYTES]);
    let mut chunk = [0; CHUNK_BYTES];
    loop {
        let count = from.read(&mut chunk).map_err(failed)?;
        if count == 0 {
            break;
        }

        to.write(chunk.get(..count).unwrap_or_default());

        // Check after every chunk, to stop before the output grows far beyond `max.message.bytes`.
        check_size(to.size_bytes(), rules)?;
    }

    let mut batch = to.finish();
    check_size(batch.len(), rules)?;

    let attributes = view.header().attributes.with_compression(codec).with_timestamp_type(rules.timestamp_type);

    // The size is at most `max.message.bytes`, which is a u32.
    let size_bytes = u32::try_from(batch.len()).unwrap_or(u32::MAX);
    let header = BatchHeader { size_bytes, attributes, max_timestamp, ..*view.header() };
    if let Some(front) = batch.first_chunk_mut::<HEADER_BYTES>() {
        *front = header.to_bytes();
    }

    write_crc(&mut batch);
    check_rebuilt(batch.into(), rules)
}

/// Rebuilds the batch with offset deltas 0, 1, 2, ... and the target codec. Some clients set every delta to 0.
fn renumber(
    view: &BatchView<'_>,
    summary: &BatchSummary,
    (codec, level): (Compression, Option<i32>),
    rules: &ValidationRules,
) -> Result<CheckedBatch, ValidationError> {
    let max_bytes = rules.max_decompressed_bytes.min(MAX_RENUMBERED_BYTES.max(rules.max_message_bytes.into()));
    let body = decompress(summary.compression, view.body(), max_bytes)
        .map_err(|error| from_scan_error(&ScanError::Decompress(error)))?;

    let mut builder = BatchBuilder::new()
        .compression(codec, level)
        .producer(summary.producer)
        .transactional(summary.is_transactional);
    if rules.timestamp_type == TimestampType::LogAppendTime {
        builder = builder.log_append_time(rules.now);
    }

    for record in RecordIter::new(view.header(), &body) {
        let record = record.map_err(|error| from_scan_error(&ScanError::Record(error)))?;
        let headers: Vec<RecordHeader<'_>> = record.headers().take(MAX_RENUMBERED_HEADERS + 1).collect();
        if headers.len() > MAX_RENUMBERED_HEADERS {
            let reason =
                format!("cannot correct the offset delta of a record with over {MAX_RENUMBERED_HEADERS} headers");
            return Err(validation_error(ErrorCode::InvalidRecord, reason));
        }

        builder.push(&NewRecord {
            timestamp: record.timestamp,
            key: record.key,
            value: record.value,
            headers: &headers,
        });
    }

    check_rebuilt(builder.build(), rules)
}

fn check_rebuilt(bytes: Bytes, rules: &ValidationRules) -> Result<CheckedBatch, ValidationError> {
    let built = BatchView::parse(&bytes).and_then(|built| built.to_summary());
    let summary = built.map_err(|error| validation_error(ErrorCode::UnknownServerError, error.to_string()))?;
    check_size(bytes.len(), rules)?;
    check_stored_size(summary.size_bytes, rules)?;
    Ok(CheckedBatch { bytes, summary })
}

fn check_size(size_bytes: usize, rules: &ValidationRules) -> Result<(), ValidationError> {
    let ValidationRules { max_message_bytes, .. } = rules;
    if size_bytes <= *max_message_bytes as usize {
        return Ok(());
    }

    let reason = format!("the batch is larger than the topic's max.message.bytes ({max_message_bytes})");
    Err(validation_error(ErrorCode::MessageTooLarge, reason))
}

fn check_stored_size(size_bytes: u32, rules: &ValidationRules) -> Result<(), ValidationError> {
    let ValidationRules { segment_bytes, .. } = rules;
    if size_bytes <= *segment_bytes {
        return Ok(());
    }

    let reason =
        format!("the batch is {size_bytes} bytes, which is larger than the topic's segment.bytes ({segment_bytes})");
    Err(validation_error(ErrorCode::RecordListTooLarge, reason))
}

fn from_batch_error(error: &BatchError) -> ValidationError {
    let code = match error {
        BatchError::Length(_) | BatchError::Checksum { .. } => ErrorCode::CorruptMessage,
        BatchError::Incomplete { .. } | BatchError::Magic(_) | BatchError::Codec(_) | BatchError::Count { .. } => {
            ErrorCode::InvalidRecord
        }
    };
    validation_error(code, error.to_string())
}

/// Converts an error from scanning the records. The checksum has already matched, so resending the same bytes cannot
/// help. Malformed data therefore gets INVALID_RECORD, which clients do not retry. A batch that is too large when
/// decompressed gets MESSAGE_TOO_LARGE, which makes clients split it.
fn from_scan_error(error: &ScanError) -> ValidationError {
    match error {
        ScanError::Decompress(error @ DecompressError::TooLarge { .. }) => {
            validation_error(ErrorCode::MessageTooLarge, error.to_string())
        }
        ScanError::Decompress(error @ DecompressError::Malformed { .. }) => invalid(error.to_string()),
        ScanError::Record(error) => invalid(error.to_string()),
    }
}

fn invalid(reason: impl Into<String>) -> ValidationError {
    validation_error(ErrorCode::InvalidRecord, reason)
}

fn validation_error(code: ErrorCode, reason: impl Into<String>) -> ValidationError {
    ValidationError { code, message: Some(reason.into()), record_errors: Vec::new() }
}

#[cfg(test)]
mod tests;
