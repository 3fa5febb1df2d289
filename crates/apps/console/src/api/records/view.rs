//! A record as a page shows it: text of a bounded length, whatever the record holds.
//!
//! JSON travels as text, because a browser that parsed it would round its 64-bit integers.

use std::fmt::Display;

use ottla_client::Header;
use ottla_operations::records::{Column, Decoding, Match, Scan, Syntax, TransactionOutcome};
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

/// A key or a value.
#[derive(Debug, Serialize, JsonSchema)]
struct Payload {
    /// The stored size, without compression.
    size_bytes: usize,
    text: String,
    syntax: Syntax,
    /// The format or schema that `text` results from, such as `text`, `int64` or `AVRO, id 7`.
    format: String,
    /// Whether only the look of the bytes suggests that format.
    is_guess: bool,
    /// Whether `text` is only the beginning.
    is_truncated: bool,
    /// Why the data is shown as it is stored, although it has a format or seems to have a schema id.
    decode_error: Option<String>,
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

impl Payload {
    fn new(data: &[u8], outcome: Result<Option<Decoding>, impl Display>, limit_bytes: usize) -> Self {
        match outcome {
            Ok(Some(decoding)) => Self::shortened(data.len(), decoding, limit_bytes),
            Ok(None) => Self::stored(data, limit_bytes),
            Err(error) => Self { decode_error: Some(error.to_string()), ..Self::stored(data, limit_bytes) },
        }
    }

    fn stored(data: &[u8], limit_bytes: usize) -> Self {
        Self::shortened(data.len(), Decoding::stored(data, limit_bytes), limit_bytes)
    }

    fn shortened(size_bytes: usize, Decoding { label, syntax, text, is_guess }: Decoding, limit_bytes: usize) -> Self {
        // The hex dump that the page makes of hexadecimal text is about twice as long.
        let limit_bytes = if syntax == Syntax::Hex { limit_bytes / 2 } else { limit_bytes };
        let shown = (0..=limit_bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default();
        let is_truncated = shown.len() < text.len();
        let format = label.into_owned();
        Self { size_bytes, text: shown.to_owned(), syntax, format, is_guess, is_truncated, decode_error: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginning_of_long_data_keeps_its_syntax_and_whole_characters() {
        let cases: [(&[u8], _, _); 3] = [
            ("ab€d".as_bytes(), "ab", Syntax::Text),
            (b"[ 1, 2, 3 ]", "[1,2", Syntax::Json),
            (b"\x12\0", "12", Syntax::Hex),
        ];
        for (data, text, syntax) in cases {
            let it = Payload::stored(data, 4);
            assert_eq!((&*it.text, it.syntax, it.is_truncated, it.size_bytes), (text, syntax, true, data.len()));
        }
    }
}
