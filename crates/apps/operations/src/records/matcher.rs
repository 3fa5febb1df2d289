//! Applies a filter to records, and decodes only the fields that the filter reads.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_client::ConsumerRecord;
use ottla_protocol::records::Record;
use ottla_schema::Format;
use ottla_schema::wire::{Framed, SchemaKey};

use super::Filter;
use super::pacer::Pacer;
use crate::registry::{self, Decoder, Field};

/// How long a scan computes before it lets other tasks run, such as another scan or its own timeout.
const TIME_SLICE: Duration = Duration::from_millis(10);

/// What a scan may have missed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Omissions {
    /// The number of records that the filter may have rejected only because they could not be decoded.
    pub undecoded_records: u64,
    /// The number of new offsets that [`Scan::follow`](super::Scan::follow) has skipped.
    pub skipped_offsets: u64,
}

/// The result of decoding a key or value that has a schema id.
#[derive(Debug, Clone)]
pub struct Decoding {
    /// The schema that the data refers to.
    pub schema: SchemaKey,
    /// The schema's format, and the data as JSON.
    pub result: registry::Result<(Format, String)>,
}

#[derive(Debug)]
pub(super) struct Matcher {
    pub(super) omissions: Omissions,
    pub(super) pacer: Pacer,
    topic: Arc<str>,
    filter: Filter,
    /// The fields that the filter reads.
    fields: Vec<Field>,
    decoder: Decoder,
    yielded_at: Instant,
}

impl Matcher {
    pub(super) fn new(topic: Arc<str>, filter: Filter, decoder: Decoder) -> Self {
        let fields = [Field::Key, Field::Value].into_iter().filter(|field| filter.reads(*field)).collect();
        Self {
            omissions: Omissions::default(),
            pacer: Pacer::new(),
            topic,
            filter,
            fields,
            decoder,
            yielded_at: Instant::now(),
        }
    }

    /// Returns whether `record` passes the filter. If a field cannot be decoded, the filter sees its raw bytes.
    pub(super) async fn matches(&mut self, record: &Record<'_>) -> bool {
        let (mut key, mut value, mut is_undecoded) = (None, None, false);
        for &field in &self.fields {
            let Some(framed) = framed(record, field) else { continue };
            match (self.decoder.decode(&self.topic, field, &framed).await, field) {
                (Ok((_, json)), Field::Key) => key = Some(json),
                (Ok((_, json)), Field::Value) => value = Some(json),
                (Err(_), _) => is_undecoded = true,
            }
        }
        let is_match = self.filter.matches(record, key.as_deref(), value.as_deref());
        self.omissions.undecoded_records += u64::from(is_undecoded && !is_match);
        // Check the time slice after each decode, not only per batch: even a few bytes can be slow to decode.
        if is_undecoded || key.is_some() || value.is_some() {
            self.share_thread().await;
        }
        is_match
    }

    pub(super) async fn decode(&mut self, record: &ConsumerRecord, field: Field) -> Option<Decoding> {
        let framed = field.framed(record)?;
        Some(Decoding { schema: framed.key, result: self.decoder.decode(&self.topic, field, &framed).await })
    }

    pub(super) async fn share_thread(&mut self) {
        self.pacer.yield_if_due();
        if self.yielded_at.elapsed() >= TIME_SLICE {
            tokio::task::yield_now().await;
            self.yielded_at = Instant::now();
        }
    }
}

fn framed<'a>(record: &Record<'a>, field: Field) -> Option<Framed<'a>> {
    let header = record.headers().filter(|it| it.key == field.header_key()).last().and_then(|it| it.value);
    Framed::parse(header, if field == Field::Key { record.key } else { record.value }?)
}
