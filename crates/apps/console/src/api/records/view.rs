//! A record as a page shows it: text of a bounded length, whatever the record holds.
//!
//! JSON travels as text, because a browser that parsed it would round its 64-bit integers.

use ottla_client::Header;
use ottla_operations::records::{Column, Match, Payload, Scan, TransactionOutcome};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::Int64;

const PREVIEW_BYTES: usize = 256;
const FULL_BYTES: usize = 64 << 10;
/// Enough for a stack trace.
const HEADER_BYTES: usize = 16 << 10;
const HEADERS_MAX: usize = 100;

/// How much of a record to include.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail<'a> {
    /// Enough for a row of a table, which has these additional columns.
    Preview(&'a [Column]),
    Full,
}

/// A record, prepared for display.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct RecordView {
    partition: i32,
    offset: Int64,
    /// The Unix time; null if the producer left it out.
    timestamp_ms: Option<Int64>,
    key: Option<Payload>,
    /// Null for a tombstone.
    value: Option<Payload>,
    /// The requested columns of a preview. An absent part is null.
    columns: Vec<Option<Payload>>,
    header_count: usize,
    /// The first 100 headers. A preview has none.
    headers: Vec<HeaderView>,
    /// Null if the record was not written in a transaction.
    transaction: Option<TransactionOutcome>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct HeaderView {
    key: Payload,
    value: Option<Payload>,
}

impl RecordView {
    pub(super) async fn new(Match { record, transaction }: &Match, scan: &mut Scan, detail: Detail<'_>) -> Self {
        let decoded = scan.decode(record).await;
        let formats = &scan.formats().headers;
        let (limit_bytes, header_count, columns) = match detail {
            Detail::Preview(columns) => (PREVIEW_BYTES, 0, columns),
            Detail::Full => (FULL_BYTES, HEADERS_MAX, &[][..]),
        };

        let column = |column: &Column| {
            column.select(record, &decoded, formats).map(|it| Payload::shortened(it.text.len(), it, limit_bytes))
        };

        let header = |Header { key, value }: &Header| HeaderView {
            key: Payload::stored(key, HEADER_BYTES),
            value: value.as_deref().map(|data| Payload::new(data, formats.decode(key, data), HEADER_BYTES)),
        };
        Self {
            partition: record.partition.partition.get(),
            offset: Int64(record.offset.get()),
            timestamp_ms: (record.timestamp.get() >= 0).then_some(Int64(record.timestamp.get())),
            columns: columns.iter().map(column).collect(),
            key: record.key.as_deref().map(|data| Payload::new(data, decoded.key, limit_bytes)),
            value: record.value.as_deref().map(|data| Payload::new(data, decoded.value, limit_bytes)),
            header_count: record.headers.len(),
            headers: record.headers.iter().take(header_count).map(header).collect(),
            transaction: *transaction,
        }
    }
}
