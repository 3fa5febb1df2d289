//! A record as a page shows it: text of a bounded length, whatever the record holds.
//!
//! JSON travels as text, because a browser that parsed it would round its 64-bit integers.

use ottla_operations::records::{Decoding, Match, Scan, TransactionOutcome};
use ottla_operations::registry::Field;
use ottla_schema::json::Json;
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::Int64;

const PREVIEW_BYTES: usize = 256;
const FULL_BYTES: usize = 64 << 10;
const HEADER_BYTES: usize = 4 << 10;
const HEADERS_MAX: usize = 100;

/// How much of a record to include.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// Enough for a row of a table.
    Preview,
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
#[derive(Debug, Default, Serialize, JsonSchema)]
struct Payload {
    /// The stored size, without compression.
    size_bytes: usize,
    /// The decoded JSON, the stored text or, if `is_binary`, the stored bytes in hexadecimal.
    text: String,
    is_binary: bool,
    /// Whether `text` is only the beginning.
    is_truncated: bool,
    /// `text` with indentation, if it is complete JSON. A preview has none.
    pretty: Option<String>,
    /// The schema that the data was decoded with, such as `AVRO, id 7`.
    schema: Option<String>,
    /// Why data that seems to have a schema id is shown as it is stored.
    decode_error: Option<String>,
}

impl RecordView {
    pub(super) async fn new(Match { record, transaction }: &Match, scan: &mut Scan, detail: Detail) -> Self {
        let (key, value) = (scan.decode(record, Field::Key).await, scan.decode(record, Field::Value).await);
        let headers = record.headers.iter().take(if detail == Detail::Full { HEADERS_MAX } else { 0 });
        let header = |data: &[u8]| Payload::stored(data, HEADER_BYTES);
        Self {
            partition: record.partition.partition.get(),
            offset: Int64(record.offset.get()),
            timestamp_ms: Some(record.timestamp.get()).filter(|ms| *ms >= 0).map(Int64),
            key: record.key.as_deref().map(|data| Payload::new(data, key, detail)),
            value: record.value.as_deref().map(|data| Payload::new(data, value, detail)),
            header_count: record.headers.len(),
            headers: headers
                .map(|it| HeaderView { key: header(&it.key), value: it.value.as_deref().map(header) })
                .collect(),
            transaction: *transaction,
        }
    }
}

impl Payload {
    fn new(data: &[u8], decoding: Option<Decoding>, detail: Detail) -> Self {
        let limit_bytes = if detail == Detail::Full { FULL_BYTES } else { PREVIEW_BYTES };
        let mut payload = match decoding {
            None => Self::stored(data, limit_bytes),
            Some(Decoding { result: Err(error), .. }) => {
                Self { decode_error: Some(error.to_string()), ..Self::stored(data, limit_bytes) }
            }
            Some(Decoding { schema, result: Ok((format, json)) }) => Self {
                size_bytes: data.len(),
                schema: Some(format!("{}, {schema}", format.name())),
                ..Self::text(&json, limit_bytes)
            },
        };
        if detail == Detail::Full && !payload.is_binary && !payload.is_truncated {
            // Omit the indented form if it is too large. Indentation can multiply the size of deeply nested JSON.
            payload.pretty =
                Json::parse(&payload.text).ok().map(|it| it.pretty()).filter(|it| it.len() <= 4 * FULL_BYTES);
        }
        payload
    }

    /// Shows the stored bytes as text or hex. Data with a zero byte counts as binary, because a small big-endian
    /// integer is also valid UTF-8.
    fn stored(data: &[u8], limit_bytes: usize) -> Self {
        if let Some(text) = str::from_utf8(data).ok().filter(|_| !data.contains(&0)) {
            return Self::text(text, limit_bytes);
        }
        // `text` has two characters per byte, but the hex dump that the page makes of it has about four.
        let shown = &data[..data.len().min(limit_bytes / 4)];
        let text = shown.iter().map(|byte| format!("{byte:02x}")).collect();
        Self {
            size_bytes: data.len(),
            text,
            is_binary: true,
            is_truncated: shown.len() < data.len(),
            ..Self::default()
        }
    }

    fn text(text: &str, limit_bytes: usize) -> Self {
        let shown = (0..=limit_bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default();
        Self {
            size_bytes: text.len(),
            text: shown.to_owned(),
            is_truncated: shown.len() < text.len(),
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_truncated_between_characters() {
        let payload = Payload::stored("a€b".as_bytes(), 3);
        assert_eq!((&*payload.text, payload.is_truncated, payload.size_bytes), ("a", true, 5));
    }

    #[test]
    fn hexadecimal_digits_are_not_mistaken_for_json() {
        let payload = Payload::new(b"\x12\0", None, Detail::Full);
        assert_eq!((&*payload.text, payload.is_binary, payload.pretty), ("1200", true, None));
    }
}
