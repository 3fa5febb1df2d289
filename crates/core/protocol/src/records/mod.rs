//! Record batches (magic 2): a zero-copy view, a builder, compression and the leader's validation.
//!
//! Source: "Record Batch" in Apache Kafka's protocol documentation; KIP-98, KIP-110, KIP-32.

mod batch;
mod build;
mod check;
mod compression;
mod conditional;
mod control;
mod crc;
mod data;
mod foreign;
mod header;
mod legacy;
mod record;
mod scan;
mod schema_rules;
mod summary;
mod varint;

pub use batch::{BatchView, Batches, batches};
pub use build::{BatchBuilder, NewRecord, RebuiltValue, empty_batch, rebuild_batch, with_producer};
pub use check::{MAX_DECOMPRESSED_BYTES, MAX_RECORD_ERRORS, PrecheckedBatch, RecordErrors, check, check_copies};
pub use compression::{Compressor, DecompressError, Decompressor, compress, decompress};
pub use conditional::{REGISTRY_CLIENT_ID, REGISTRY_PROTOCOL_TYPE, conditional_base_offset, split_condition};
pub use control::{ControlType, EndTxn, TransactionResult, end_txn_batch, end_txn_coordinator_epoch};
pub use crc::{crc32c, crc32c_append};
pub use data::{Payload, Records};
pub use foreign::{foreign_producer, is_foreign_producer, marker_at, padding, push_foreign_batch};
pub use header::{Attributes, BatchError, BatchHeader, HEADER_BYTES, LENGTH_PREFIX_BYTES, MAGIC, parse_header, patch};
pub use legacy::{is_legacy_message, legacy_message_bytes};
pub use record::{Record, RecordError, RecordHeader, RecordIter};
pub use schema_rules::{SchemaRule, SchemaRules, SubjectNameStrategy};
pub use summary::{
    BatchSummary, CheckedBatch, CheckedRecords, Compression, CopiedBatch, ProducerBatch, TargetCompression,
    TimestampType, ValidationError, ValidationRules,
};
