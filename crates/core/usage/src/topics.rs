//! One client's writes to and reads from one topic.

use std::collections::BTreeSet;

use ottla_protocol::records::{BatchHeader, Compression};

use crate::rate::Rate;
use crate::report::{ConsumedTopic, ProducedTopic, SETTINGS_WINDOW_MS};

const ACKS: [(i16, &str); 3] = [(0, "0"), (1, "1"), (-1, "all")];
const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

#[derive(Debug, Clone, Default)]
pub(crate) struct TopicActivity {
    records_in: Rate,
    bytes_in: Rate,
    batches: u64,
    written_ms: Option<i64>,
    /// When each of [`ACKS`] was last used.
    acks_ms: [Option<i64>; ACKS.len()],
    /// When each of [`CODECS`] was last used.
    codecs_ms: [Option<i64>; CODECS.len()],
    not_idempotent_ms: Option<i64>,
    transactional_ms: Option<i64>,
    bytes_out: Rate,
    read_ms: Option<i64>,
    is_read_committed: Option<bool>,
}

impl TopicActivity {
    pub(crate) fn count_write(&mut self, batch: &BatchHeader, acks: i16, now_ms: i64) {
        self.records_in.add(batch.record_count.unsigned_abs().into(), now_ms);
        self.bytes_in.add(batch.size_bytes.into(), now_ms);
        self.batches += 1;
        self.written_ms = Some(now_ms);

        if let Some(index) = ACKS.iter().position(|(value, _)| *value == acks) {
            self.acks_ms[index] = Some(now_ms);
        }

        let codec = batch.attributes.compression().ok();
        if let Some(index) = CODECS.iter().position(|it| Some(*it) == codec) {
            self.codecs_ms[index] = Some(now_ms);
        }

        if batch.producer_id.is_none() {
            self.not_idempotent_ms = Some(now_ms);
        }
        if batch.attributes.is_transactional() {
            self.transactional_ms = Some(now_ms);
        }
    }

    pub(crate) fn count_read(&mut self, size_bytes: usize, is_read_committed: Option<bool>, now_ms: i64) {
        self.bytes_out.add(size_bytes as u64, now_ms);
        self.read_ms = Some(now_ms);
        self.is_read_committed = is_read_committed;
    }

    pub(crate) fn is_used_since(&self, since_ms: i64) -> bool {
        self.written_ms.max(self.read_ms) >= Some(since_ms)
    }

    /// `epoch_ms` is the wall-clock time at which the tracker's clock was 0.
    pub(crate) fn writes(&self, topic: &str, now_ms: i64, epoch_ms: i64) -> Option<ProducedTopic> {
        let written_ms = self.written_ms?;
        let is_recent = |used_ms: Option<i64>| used_ms >= Some(written_ms - SETTINGS_WINDOW_MS);
        let recent = |names: &[String], used_ms: &[Option<i64>]| -> BTreeSet<String> {
            names.iter().zip(used_ms).filter(|(_, at)| is_recent(**at)).map(|(name, _)| name.clone()).collect()
        };
        Some(ProducedTopic {
            topic: topic.to_owned(),
            records_per_second: self.records_in.per_second(now_ms),
            bytes_per_second: self.bytes_in.per_second(now_ms),
            records: self.records_in.total,
            bytes: self.bytes_in.total,
            batches: self.batches,
            last_used_ms: epoch_ms + written_ms,
            acks: recent(&ACKS.map(|(_, name)| name.to_owned()), &self.acks_ms),
            has_leader_only_acks: false,
            compression: recent(&CODECS.map(|codec| codec.to_string()), &self.codecs_ms),
            is_idempotent: !is_recent(self.not_idempotent_ms),
            is_transactional: is_recent(self.transactional_ms),
        })
    }

    /// See [`Self::writes`].
    pub(crate) fn reads(&self, topic: &str, now_ms: i64, epoch_ms: i64) -> Option<ConsumedTopic> {
        Some(ConsumedTopic {
            last_used_ms: epoch_ms + self.read_ms?,
            topic: topic.to_owned(),
            bytes_per_second: self.bytes_out.per_second(now_ms),
            bytes: self.bytes_out.total,
            is_read_committed: self.is_read_committed,
        })
    }
}
