//! Applies a filter to records, and decodes only the fields that the filter reads.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_protocol::records::Record;

use super::decoder::RecordDecoder;
use super::filter::Filter;
use super::format::Formats;
use super::pacer::Pacer;
use crate::registry::{Decoder, Field};

/// How long a scan computes before it lets other tasks run, such as another scan or its own timeout.
const TIME_SLICE: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct Matcher {
    pub(super) pacer: Pacer,
    pub(super) filter: Filter,
    pub(super) decoder: RecordDecoder,
    topic: Arc<str>,
    /// The fields that the filter reads.
    fields: Vec<Field>,
    yielded_at: Instant,
}

impl Matcher {
    pub(super) fn new(topic: Arc<str>, filter: Filter, decoder: RecordDecoder) -> Self {
        Self { pacer: Pacer::new(), fields: filter.fields(), filter, decoder, topic, yielded_at: Instant::now() }
    }

    /// Returns a matcher that accepts every record without decoding it.
    pub(super) fn accepting_all() -> Self {
        Self::new("".into(), Filter::default(), RecordDecoder::new(Formats::default(), Decoder::without_registry()))
    }

    pub(super) async fn matches(&mut self, record: &Record<'_>) -> bool {
        let decoded = self.decoder.decode(&self.topic, record, &self.fields).await;
        let is_match = self.filter.matches(record, &decoded, &self.decoder.formats().headers);

        // Check the time slice after each decode, not only per batch: even a few bytes can be slow to decode.
        if !matches!((decoded.key, decoded.value), (Ok(None), Ok(None))) {
            self.share_thread().await;
        }
        is_match
    }

    pub(super) async fn share_thread(&mut self) {
        self.pacer.yield_if_due();
        if self.yielded_at.elapsed() >= TIME_SLICE {
            tokio::task::yield_now().await;
            self.yielded_at = Instant::now();
        }
    }
}
