//! One dead letter, and what a redrive does with it.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use ottla_client::{ConsumerRecord, Header, TopicPartition};
use ottla_protocol::ids::TopicId;
use schemars::JsonSchema;
use serde::Serialize;

use crate::records::{Match, TransactionOutcome};

const HEADER_PREFIX: &[u8] = b"__dlq.errors.";
/// Only Ottla's brokers write this header.
const TOPIC_ID_HEADER: &str = "ottla.source.topic.id";
/// The default of `message.timestamp.after.max.ms`, by which a timestamp can be ahead of the broker's clock.
const CLOCK_SKEW_MS: i64 = 3_600_000;
/// How much of a key, a value or a message is shown.
const TEXT_BYTES_MAX: usize = 200;

/// A record that a share group has rejected, or has received as often as its limit allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// The partition of the dead-letter topic.
    pub partition: i32,
    /// The offset in the dead-letter topic.
    pub offset: i64,
    /// When the dead letter was written, in milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    /// The record that failed; `None` if the headers are malformed.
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
    pub(super) source_topic_id: Option<TopicId>,
    pub(super) key: Option<Bytes>,
    pub(super) value: Option<Bytes>,
    pub(super) headers: Vec<Header>,
}

/// The position of a record that failed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    /// The partition.
    pub partition: TopicPartition,
    /// The offset.
    pub offset: i64,
}

/// What a redrive does with a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DeadLetterStatus")]
pub enum Status {
    /// The source record is sent, with its headers.
    Original,
    /// The source record is gone, so the key and the value of the dead letter are sent, without headers.
    Copy,
    /// Skipped, because an earlier dead letter names the same record.
    Duplicate,
    /// Skipped, because the source record is gone and the dead letter has no copy of it.
    Missing,
    /// Skipped, because the transaction of the source record was aborted.
    Aborted,
    /// Skipped, because the headers are malformed, or name a partition that the group does not consume.
    Invalid,
    /// The source record cannot be read now, which prevents a redrive.
    Unreadable,
}

impl DeadLetter {
    /// Returns `None` unless the record is a dead letter of `group`. Several groups can share a dead-letter topic.
    pub(super) fn parse(record: ConsumerRecord, group: &str) -> Option<Self> {
        if header(&record, "group")? != group.as_bytes() {
            return None;
        }

        let source = || {
            let partition = TopicPartition::new(parse::<String>(&record, "topic")?, parse(&record, "partition")?);
            Some(Source { partition, offset: parse(&record, "offset").filter(|offset| *offset >= 0)? })
        };

        let topic_id = record.headers.iter().find(|it| it.key == TOPIC_ID_HEADER);
        Some(Self {
            partition: record.partition.partition.get(),
            offset: record.offset.get(),
            timestamp_ms: record.timestamp.get(),
            source: source(),
            delivery_count: parse(&record, "delivery.count"),
            message: header(&record, "message").map(text),
            status: Status::Invalid,
            is_handled: false,
            is_unverified: false,
            source_topic_id: topic_id.and_then(|it| TopicId::parse(str::from_utf8(it.value.as_deref()?).ok()?)),
            key: record.key,
            value: record.value,
            headers: Vec::new(),
        })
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

    /// Sets the status and the content from the record that is now at the source's position, in the topic with the id
    /// `topic_id`.
    pub(super) fn resolve(&mut self, found: Option<Match>, topic_id: Option<TopicId>) {
        let has_copy = self.key.is_some() || self.value.is_some();

        // If the topic was re-created, another record may have the offset.
        let is_same_topic = self.source_topic_id.zip(topic_id).map(|(then, now)| then == now);
        let is_source = |candidate: &Match| match (is_same_topic, has_copy) {
            (Some(false), _) => false,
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
        self.headers = record.headers;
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
            Self::Unreadable => "unreadable",
        }
    }

    /// Returns whether a redrive sends a record.
    #[must_use]
    pub const fn is_sent(self) -> bool {
        matches!(self, Self::Original | Self::Copy)
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.partition, self.offset)
    }
}

fn header<'a>(record: &'a ConsumerRecord, name: &str) -> Option<&'a [u8]> {
    record.headers.iter().find(|it| it.key.strip_prefix(HEADER_PREFIX) == Some(name.as_bytes()))?.value.as_deref()
}

/// The limit on the length is that of a topic name.
fn parse<T: FromStr>(record: &ConsumerRecord, name: &str) -> Option<T> {
    str::from_utf8(header(record, name).filter(|it| it.len() <= 249)?).ok()?.parse().ok()
}

fn text(bytes: &[u8]) -> String {
    let (start, rest) = bytes.split_at(bytes.len().min(TEXT_BYTES_MAX));
    format!("{}{}", String::from_utf8_lossy(start), if rest.is_empty() { "" } else { "..." })
}

#[cfg(test)]
mod tests {
    use ottla_client::{NodeId, Offset, Timestamp};

    use super::*;

    fn record(value: Option<&'static str>, timestamp_ms: i64, headers: &[(&str, &'static str)]) -> ConsumerRecord {
        let header = |(name, value): &(&str, &'static str)| Header {
            key: format!("__dlq.errors.{name}").into(),
            value: Some((*value).into()),
        };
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
    fn malformed_headers_name_no_source() {
        let source = |group, offset| {
            let headers = [("topic", "jobs"), ("partition", "2"), ("offset", offset), ("group", group)];
            DeadLetter::parse(record(None, 0, &headers), "g").map(|it| it.source.map(|it| it.to_string()))
        };
        assert_eq!(source("g", "7"), Some(Some("jobs-2@7".into())));
        assert_eq!(["-1", "", "9223372036854775808"].map(|offset| source("g", offset)), [const { Some(None) }; 3]);
        assert_eq!(source("other", "7"), None);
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
            let mut letter = DeadLetter::parse(record(copy, 0, &[("group", "g")]), "g").unwrap();
            letter.resolve(
                found.map(|(value, ms, transaction)| Match { record: record(Some(value), ms, &[]), transaction }),
                None,
            );
            assert_eq!((letter.status, letter.value_text().as_deref()), (status, value), "{copy:?} {found:?}");
        }
    }
}
