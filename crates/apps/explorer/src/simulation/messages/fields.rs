//! Decodes a frame into a list of fields.
//!
//! The generated message types have no reflection, but their pretty `Debug` output names every field on a line of its
//! own. Reading that output covers every API without code for any of them.

use std::str::Lines;

use bytes::Bytes;
use ottla_protocol::error_code::ErrorCode;
use ottla_protocol::frame::{decode_request, decode_response};
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchHeader, Record, RecordIter, Records, batches};

use crate::contract::{MessageField, Rec};
use crate::observer::rec_of;

const FIELDS_MAX: usize = 400;
const VALUE_CHARS_MAX: usize = 80;

pub(super) struct Decoded {
    correlation_id: i32,
    body: Body,
}

enum Body {
    Request { client_id: Option<String>, body: RequestBody },
    Response(ResponseBody),
}

impl Decoded {
    /// `response_to` is the API and version of a response, or `None` for a request.
    pub(super) fn new(frame: Bytes, response_to: Option<(ApiKey, i16)>) -> Option<Self> {
        let (correlation_id, body) = match response_to {
            Some((api, version)) => decode_response(api, version, frame).map(|(id, it)| (id, Body::Response(it))).ok(),
            None => decode_request(frame)
                .map(|it| (it.header.correlation_id, Body::Request { client_id: it.header.client_id, body: it.body }))
                .ok(),
        }?;
        Some(Self { correlation_id, body })
    }

    pub(super) fn recs(&self) -> Vec<Rec> {
        let mut recs = Vec::new();
        for records in self.record_sets() {
            read_records(records, |_, _, record| {
                recs.extend(record.headers().next().and_then(|it| rec_of(it.value?)));
            });
        }
        recs
    }

    /// Returns the fields of the header and of the body.
    pub(super) fn fields(&self) -> Vec<MessageField> {
        let (client_id, text) = match &self.body {
            Body::Request { client_id, body } => (client_id.as_ref(), format!("{body:#?}")),
            Body::Response(body) => (None, format!("{body:#?}")),
        };

        let mut reader =
            Reader { lines: text.lines(), record_sets: self.record_sets().into_iter(), fields: Vec::new() };
        reader.add(0, "correlation_id", Some(&self.correlation_id.to_string()));

        if let Some(client_id) = client_id {
            reader.add(0, "client_id", Some(&format!("{client_id:?}")));
        }

        // The first lines open the enum variant and the message's structure.
        reader.lines.nth(1);
        reader.read_contents(0, None);

        if reader.fields.len() > FIELDS_MAX {
            let omitted = reader.fields.drain(FIELDS_MAX..).count();
            reader.add(0, "…", Some(&format!("{omitted} more fields")));
        }

        reader.fields
    }

    /// Returns the body's `records` fields that are not null, in order.
    fn record_sets(&self) -> Vec<&Records> {
        match &self.body {
            Body::Request { body: RequestBody::Produce(request), .. } => request
                .topic_data
                .iter()
                .flat_map(|topic| &topic.partition_data)
                .filter_map(|partition| partition.records.as_ref())
                .collect(),
            Body::Response(ResponseBody::Fetch(response)) => response
                .responses
                .iter()
                .flat_map(|topic| &topic.partitions)
                .filter_map(|partition| partition.records.as_ref())
                .collect(),
            Body::Response(ResponseBody::ShareFetch(response)) => response
                .responses
                .iter()
                .flat_map(|topic| &topic.partitions)
                .filter_map(|partition| partition.records.as_ref())
                .collect(),
            _ => Vec::new(),
        }
    }
}

struct Reader<'a> {
    lines: Lines<'a>,
    record_sets: std::vec::IntoIter<&'a Records>,
    fields: Vec<MessageField>,
}

impl Reader<'_> {
    /// Reads the lines up to the next closing bracket. `wrapped` is the name of the field if the brackets only wrap its
    /// value, as those of `Some` and of newtypes do.
    fn read_contents(&mut self, depth: usize, wrapped: Option<&str>) {
        for index in 0.. {
            let line = self.lines.next().map(|line| line.trim().trim_end_matches(','));
            let Some(line) = line.filter(|line| !line.starts_with([')', ']', '}'])) else { return };

            let is_name = |name: &str| name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_' || it == '#');
            match (wrapped, line.split_once(": ").filter(|(name, _)| is_name(name))) {
                (Some(name), _) => self.read_value(depth, name, line),
                (None, Some((name, value))) => self.read_value(depth, name.trim_start_matches("r#"), value),
                (None, None) => self.read_value(depth, &format!("[{index}]"), line),
            }
        }
    }

    /// Reads the value that starts with `text`.
    fn read_value(&mut self, depth: usize, name: &str, text: &str) {
        if text.ends_with('(') {
            self.read_contents(depth, Some(name));
        } else if text.ends_with(['{', '[']) {
            self.add(depth, name, None);
            self.read_contents(depth + 1, None);
        } else if let Some(size) = text.strip_prefix("Records(") {
            self.add(depth, name, Some(size.trim_end_matches(')')));
            self.add_records(depth + 1);
        } else if name.ends_with("error_code")
            && let Some(error) = text.parse().ok().and_then(ErrorCode::from_code)
        {
            self.add(depth, name, Some(&format!("{text} ({})", error.name())));
        } else if name != "unknown_tagged_fields" {
            self.add(depth, name, Some(if text == "None" { "null" } else { text }));
        }
    }

    fn add_records(&mut self, depth: usize) {
        let Some(records) = self.record_sets.next() else { return };
        let text = |bytes: Option<&[u8]>| bytes.map_or("null".to_owned(), |it| format!("\"{}\"", it.escape_ascii()));
        read_records(records, |batch, index, record| {
            if index == 0 {
                self.add(depth, "batch", None);
                for (name, value) in [
                    ("base_offset", batch.base_offset.get()),
                    ("producer_id", batch.producer_id.map_or(-1, |it| it.get())),
                    ("producer_epoch", batch.producer_epoch.get().into()),
                    ("base_sequence", batch.base_sequence.map_or(-1, |it| it.get().into())),
                ] {
                    self.add(depth + 1, name, Some(&value.to_string()));
                }
            }

            self.add(depth + 1, &format!("[{index}]"), None);
            self.add(depth + 2, "key", Some(&text(record.key)));
            self.add(depth + 2, "value", Some(&text(record.value)));

            for header in record.headers() {
                self.add(depth + 2, &format!("header {}", header.key.escape_ascii()), Some(&text(header.value)));
            }
        });
    }

    fn add(&mut self, depth: usize, name: &str, value: Option<&str>) {
        let value = value.map(|value| match value.char_indices().nth(VALUE_CHARS_MAX) {
            Some((end, _)) => format!("{}…", &value[..end]),
            None => value.to_owned(),
        });
        self.fields.push(MessageField { depth, name: name.to_owned(), value });
    }
}

/// Calls `visit` with each record, its batch and its index in the batch. Ignores the corrupt or partial batches that
/// a Fetch response may contain.
fn read_records(records: &Records, mut visit: impl FnMut(&BatchHeader, usize, Record<'_>)) {
    for batch in records.in_memory().into_iter().flat_map(|bytes| batches(bytes)).map_while(Result::ok) {
        let (Ok(()), Ok(body)) = (batch.check_crc(), batch.decompressed(u32::MAX.into())) else { continue };
        for (index, record) in RecordIter::new(batch.header(), &body).map_while(Result::ok).enumerate() {
            visit(batch.header(), index, record);
        }
    }
}
