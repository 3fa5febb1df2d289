//! One dead letter, and what a redrive does with it.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use bytes::Bytes;
use ottla_client::{ConsumerRecord, Header};
use ottla_extension::share::{TOPIC_ID_HEADER, is_broker_header};
use ottla_protocol::ids::TopicId;
use schemars::JsonSchema;
use serde::Serialize;

use super::headers::{Consumer, ErrorContext, Source, is_error_header, last_value, text};
use crate::records::{Match, TransactionOutcome};

/// The default of `message.timestamp.after.max.ms`, by which a timestamp can be ahead of the broker's clock.
const CLOCK_SKEW_MS: i64 = 3_600_000;

/// A record that a group has given up on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// The partition of the dead-letter topic.
    pub partition: i32,
    /// The offset in the dead-letter topic.
    pub offset: i64,
    /// When the dead letter was written, in milliseconds since the Unix epoch. Kafka Connect and Kafka Streams keep the
    /// timestamp of the source record instead.
    pub timestamp_ms: i64,
    /// The record that failed; `None` if the headers are missing or malformed.
    pub source: Option<Source>,
    /// How often the record was delivered.
    pub delivery_count: Option<i16>,
    /// Why it became a dead letter.
    pub message: Option<String>,
    /// What a redrive does with it.
    pub status: Status,
    /// Whether an earlier redrive has handled it.
    pub is_handled: bool,
    /// Whether only its timestamp suggests that the record at the source's position is the one that failed.
    pub(super) is_unverified: bool,
    /// Whether its headers say that it is this group's.
    pub(super) names_group: bool,
    writer: Writer,
    source_topic_id: Option<TopicId>,
    source_timestamp_ms: Option<i64>,
    pub(super) key: Option<Bytes>,
    pub(super) value: Option<Bytes>,
    pub(super) headers: Vec<Header>,
}

/// Who writes the dead letters of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Writer {
    /// For a share group. A dead letter may have the key and the value of its record, but never the headers.
    Broker,
    /// For any other group. A dead letter is a copy of its record, with further headers.
    Application,
}

/// Equal for the dead letters that stand for the same record.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RecordId {
    source: Source,
    topic_id: Option<TopicId>,
    /// Tells the records of a re-created topic apart, for an application, which does not write the topic id.
    content_hash: Option<u64>,
}

/// What a redrive does with a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DeadLetterStatus")]
pub enum Status {
    /// The source record is sent, with its headers.
    Original,
    /// The source record is gone, so the dead letter's copy is sent.
    Copy,
    /// Skipped, because an earlier dead letter names the same record.
    Duplicate,
    /// Skipped, because the source record is gone and the dead letter has no copy of it.
    Missing,
    /// Skipped, because the transaction of the source record was aborted.
    Aborted,
    /// Skipped, because the headers are malformed, or name a partition that the group does not consume.
    Invalid,
    /// Skipped, because no header says where the record came from.
    NoOrigin,
    /// The source record cannot be read now, which prevents a redrive.
    Unreadable,
}

impl DeadLetter {
    /// Returns a dead letter that is skipped until it is [resolved](Self::resolve).
    pub(super) fn new(record: ConsumerRecord, context: Option<ErrorContext>, writer: Writer) -> Self {
        let status = if context.is_some() { Status::Invalid } else { Status::NoOrigin };
        let context = context.unwrap_or_default();
        let topic_id = last_value(&record.headers, TOPIC_ID_HEADER);
        let source_topic_id = topic_id.and_then(|id| TopicId::parse(str::from_utf8(id).ok()?));

        let headers = match writer {
            Writer::Broker => record.headers.into_iter().filter(|header| !is_broker_header(&header.key)).collect(),
            Writer::Application => without_error_headers(record.headers),
        };

        Self {
            partition: record.partition.partition.get(),
            offset: record.offset.get(),
            timestamp_ms: record.timestamp.get(),
            source: context.source,
            delivery_count: context.delivery_count,
            message: context.reason,
            status,
            is_handled: false,
            is_unverified: false,
            names_group: context.consumer != Consumer::Unnamed,
            writer,
            source_topic_id,
            source_timestamp_ms: context.source_timestamp_ms,
            key: record.key,
            value: record.value,
            headers,
        }
    }

    /// Returns the start of the record's key, as text.
    #[must_use]
    pub fn key_text(&self) -> Option<String> {
        self.key.as_deref().map(text)
    }

    /// Returns the start of the record's value, as text.
    #[must_use]
    pub fn value_text(&self) -> Option<String> {
        self.value.as_deref().map(text)
    }

    /// Identifies the record that failed, if the headers have its position. Call it before [`Self::resolve`].
    pub(super) fn record_id(&self) -> Option<RecordId> {
        let source = self.source.clone().filter(|source| source.offset.is_some())?;
        let content_hash = match self.writer {
            Writer::Broker => None,
            Writer::Application => Some(BuildHasherDefault::<DefaultHasher>::new().hash_one((&self.key, &self.value))),
        };
        Some(RecordId { source, topic_id: self.source_topic_id, content_hash })
    }

    /// Sets the status and the content from the record that is now at the source's position, in the topic with the id
    /// `topic_id`.
    pub(super) fn resolve(&mut self, found: Option<Match>, topic_id: Option<TopicId>) {
        let has_copy = self.key.is_some() || self.value.is_some();

        // If the topic was re-created, another record may have the offset.
        let is_same_topic = self.source_topic_id.zip(topic_id).map(|(then, now)| then == now);
        let is_source = |candidate: &Match| match (is_same_topic, has_copy) {
            (Some(false), _) => false,
            // Spring serializes its copy again, which can change the bytes.
            _ if self.source_timestamp_ms == Some(candidate.record.timestamp.get()) => true,
            (_, true) => (&candidate.record.key, &candidate.record.value) == (&self.key, &self.value),
            (Some(true), false) => true,
            (None, false) => candidate.record.timestamp.get() <= self.timestamp_ms.saturating_add(CLOCK_SKEW_MS),
        };

        let Some(Match { record, transaction }) = found.filter(is_source) else {
            self.status = if has_copy { Status::Copy } else { Status::Missing };
            return;
        };

        self.is_unverified = is_same_topic.is_none() && !has_copy;
        self.key = record.key;
        self.value = record.value;
        self.headers = match self.writer {
            Writer::Broker => record.headers,
            // The source record has them too if it is itself the result of a failure, as in a retry topic.
            Writer::Application => without_error_headers(record.headers),
        };
        self.status = match transaction {
            None | Some(TransactionOutcome::Committed) => Status::Original,
            Some(TransactionOutcome::Aborted) => Status::Aborted,
            Some(TransactionOutcome::Pending) => Status::Unreadable,
        };
    }
}

impl Status {
    /// Returns the name used in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Original => "original",
            Self::Copy => "copy",
            Self::Duplicate => "duplicate",
            Self::Missing => "missing",
            Self::Aborted => "aborted",
            Self::Invalid => "invalid",
            Self::NoOrigin => "no_origin",
            Self::Unreadable => "unreadable",
        }
    }

    /// Returns whether a redrive sends a record.
    #[must_use]
    pub const fn is_sent(self) -> bool {
        matches!(self, Self::Original | Self::Copy)
    }
}

fn without_error_headers(mut headers: Vec<Header>) -> Vec<Header> {
    headers.retain(|header| !is_error_header(header));
    headers
}

#[cfg(test)]
mod tests {
    use ottla_client::{NodeId, Offset, Timestamp, TopicPartition};

    use super::*;

    fn record(value: Option<&'static str>, timestamp_ms: i64, headers: &[&'static str]) -> ConsumerRecord {
        let header = |name: &&'static str| Header { key: Bytes::from(*name), value: None };
        ConsumerRecord {
            partition: TopicPartition::new("t", 0),
            offset: Offset::ZERO,
            key: None,
            value: value.map(Bytes::from),
            headers: headers.iter().map(header).collect(),
            timestamp: Timestamp::new(timestamp_ms),
            leader_epoch: None,
            broker: NodeId::new(1),
        }
    }

    #[test]
    fn only_the_record_that_failed_counts_as_the_original() {
        let cases = [
            (None, Some(("a", 0, None)), Status::Original, Some("a")),
            (Some("a"), Some(("a", 0, Some(TransactionOutcome::Committed))), Status::Original, Some("a")),
            (Some("a"), None, Status::Copy, Some("a")),
            (None, None, Status::Missing, None),
            // The topic was re-created.
            (Some("a"), Some(("b", 0, None)), Status::Copy, Some("a")),
            (None, Some(("b", 2 * CLOCK_SKEW_MS, None)), Status::Missing, None),
            // Sending these would make them visible to `read_committed` consumers.
            (Some("a"), Some(("a", 0, Some(TransactionOutcome::Aborted))), Status::Aborted, Some("a")),
            (None, Some(("a", 0, Some(TransactionOutcome::Pending))), Status::Unreadable, Some("a")),
        ];
        for (copy, found, status, value) in cases {
            let mut letter = DeadLetter::new(record(copy, 0, &[]), Some(ErrorContext::default()), Writer::Broker);
            letter.resolve(
                found.map(|(value, ms, transaction)| Match { record: record(Some(value), ms, &[]), transaction }),
                None,
            );
            assert_eq!((letter.status, letter.value_text().as_deref()), (status, value), "{copy:?} {found:?}");
        }
    }

    #[test]
    fn a_copy_that_was_serialized_again_gives_way_to_its_source() {
        let resolve = |source_ms| {
            let context = ErrorContext { source_timestamp_ms: Some(7), ..ErrorContext::default() };
            let copy = record(Some("\"YQ==\""), 9, &["copied", "kafka_dlt-exception-fqcn", "retry_topic-attempts"]);
            let mut letter = DeadLetter::new(copy, Some(context), Writer::Application);

            let source = record(Some("a"), source_ms, &["__connect.errors.stage", "trace"]);
            letter.resolve(Some(Match { record: source, transaction: None }), None);
            let headers = Vec::from_iter(letter.headers.iter().map(|header| text(&header.key)));
            (letter.status, letter.value_text().unwrap(), headers)
        };

        assert_eq!(resolve(7), (Status::Original, "a".to_owned(), vec!["trace".to_owned()]));
        assert_eq!(resolve(8), (Status::Copy, "\"YQ==\"".to_owned(), vec!["copied".to_owned()]));
    }
}
