//! The headers in which brokers and frameworks say where a record has failed, and why.
//!
//! A record that fails twice can have each header twice. The last one counts, because it describes the failure that
//! put the record into this topic. An earlier one may be that of another application.

use std::fmt;

use ottla_client::{Header, TopicPartition};
use ottla_protocol::topic_name;

/// How much of a key, a value or a message is shown.
const TEXT_BYTES_MAX: usize = 200;

/// KIP-1191.
const SHARE_GROUP: Format = Format {
    topic: "__dlq.errors.topic",
    partition: "__dlq.errors.partition",
    offset: "__dlq.errors.offset",
    timestamp: None,
    group: Some("__dlq.errors.group"),
    connector: None,
    delivery_count: Some("__dlq.errors.delivery.count"),
    reasons: &["__dlq.errors.message"],
};

/// Spring's `DeadLetterPublishingRecoverer`.
const SPRING: Format = Format {
    topic: "kafka_dlt-original-topic",
    partition: "kafka_dlt-original-partition",
    offset: "kafka_dlt-original-offset",
    timestamp: Some("kafka_dlt-original-timestamp"),
    group: Some("kafka_dlt-original-consumer-group"),
    connector: None,
    delivery_count: None,
    reasons: &[
        "kafka_dlt-exception-message",
        "kafka_dlt-key-exception-message",
        "kafka_dlt-exception-cause-fqcn",
        "kafka_dlt-exception-fqcn",
    ],
};

/// Spring's `@RetryableTopic`. Only the first failure sets the origin, so that is the main topic and its group.
const SPRING_RETRY_TOPICS: Format = Format {
    topic: "kafka_original-topic",
    partition: "kafka_original-partition",
    offset: "kafka_original-offset",
    timestamp: Some("kafka_original-timestamp"),
    reasons: &[
        "kafka_exception-message",
        "kafka_key-exception-message",
        "kafka_exception-cause-fqcn",
        "kafka_exception-fqcn",
    ],
    ..SPRING
};

/// KIP-298.
const CONNECT: Format = Format {
    topic: "__connect.errors.topic",
    partition: "__connect.errors.partition",
    offset: "__connect.errors.offset",
    timestamp: None,
    group: None,
    connector: Some("__connect.errors.connector.name"),
    delivery_count: None,
    reasons: &["__connect.errors.exception.message", "__connect.errors.exception.class.name"],
};

/// KIP-1034.
const STREAMS: Format = Format {
    topic: "__streams.errors.topic",
    partition: "__streams.errors.partition",
    offset: "__streams.errors.offset",
    timestamp: None,
    group: None,
    connector: None,
    delivery_count: None,
    reasons: &["__streams.errors.message", "__streams.errors.exception"],
};

const FORMATS: &[Format] = &[SHARE_GROUP, SPRING, SPRING_RETRY_TOPICS, CONNECT, STREAMS];

/// What the frameworks add to a record that has failed. Spring would read some of them again: it continues to count
/// from `retry_topic-attempts`, and takes `springDeserializerException` for a new failure.
const ERROR_PREFIXES: [&str; 9] = [
    "kafka_dlt-",
    "kafka_original-",
    "kafka_exception-",
    "kafka_key-exception-",
    "kafka_deliveryAttempt",
    "retry_topic-",
    "springDeserializerException",
    "__connect.errors.",
    "__streams.errors.",
];

/// What the headers of a dead letter say.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ErrorContext {
    pub(super) consumer: Consumer,
    /// `None` if the headers are malformed.
    pub(super) source: Option<Source>,
    pub(super) source_timestamp_ms: Option<i64>,
    pub(super) delivery_count: Option<i16>,
    pub(super) reason: Option<String>,
}

/// Who has failed to process a record.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Consumer {
    Group(String),
    Connector(String),
    #[default]
    Unnamed,
}

/// The position of a record that failed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source {
    /// The partition.
    pub partition: TopicPartition,
    /// The offset; `None` if the application leaves out that header.
    pub offset: Option<i64>,
}

/// The names of the headers that one kind of writer uses.
struct Format {
    topic: &'static str,
    partition: &'static str,
    offset: &'static str,
    timestamp: Option<&'static str>,
    group: Option<&'static str>,
    connector: Option<&'static str>,
    delivery_count: Option<&'static str>,
    /// The most informative one first.
    reasons: &'static [&'static str],
}

impl ErrorContext {
    /// Reads the headers that a broker writes for a share group.
    pub(super) fn of_share_group(headers: &[Header]) -> Self {
        let mut context = SHARE_GROUP.read(headers);
        context.source = context.source.filter(|source| source.offset.is_some());
        context
    }

    /// Reads the headers of the latest failure, whoever has written them. Returns `None` if none names a topic.
    pub(super) fn of_any_writer(headers: &[Header]) -> Option<Self> {
        let format_of = |header: &Header| FORMATS.iter().find(|format| header.key == format.topic);
        Some(headers.iter().rev().find_map(format_of)?.read(headers))
    }
}

impl Format {
    fn read(&self, headers: &[Header]) -> ErrorContext {
        let value = |name: Option<&str>| last_value(headers, name?);
        let name = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let consumer = match (value(self.group), value(self.connector)) {
            (Some(group), _) => Consumer::Group(name(group)),
            (None, Some(connector)) => Consumer::Connector(name(connector)),
            (None, None) => Consumer::Unnamed,
        };

        let mut reasons = self.reasons.iter().filter_map(|name| last_value(headers, name)).map(without_listener);
        ErrorContext {
            consumer,
            source: self.source(headers),
            source_timestamp_ms: value(self.timestamp).and_then(number),
            delivery_count: value(self.delivery_count).and_then(number),
            reason: reasons.find(|reason| !reason.is_empty()).map(text),
        }
    }

    fn source(&self, headers: &[Header]) -> Option<Source> {
        let topic = last_value(headers, self.topic).filter(|topic| topic.len() <= topic_name::MAX_BYTES)?;
        let index: i32 = number(last_value(headers, self.partition)?)?;
        let offset = match last_value(headers, self.offset) {
            Some(offset) => Some(number(offset)?),
            None => None,
        };

        Some(Source { partition: TopicPartition::new(str::from_utf8(topic).ok()?, index), offset })
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.offset {
            Some(offset) => write!(f, "{}@{offset}", self.partition),
            None => write!(f, "{}", self.partition),
        }
    }
}

/// Returns whether a framework has added the header because the record failed.
pub(super) fn is_error_header(header: &Header) -> bool {
    ERROR_PREFIXES.iter().any(|prefix| header.key.starts_with(prefix.as_bytes()))
}

pub(super) fn last_value<'a>(headers: &'a [Header], name: &str) -> Option<&'a [u8]> {
    headers.iter().rfind(|header| header.key == name)?.value.as_deref()
}

/// Returns the start of `bytes`, as text.
pub(super) fn text(bytes: &[u8]) -> String {
    let (start, rest) = bytes.split_at(bytes.len().min(TEXT_BYTES_MAX));
    format!("{}{}", String::from_utf8_lossy(start), if rest.is_empty() { "" } else { "..." })
}

/// Reads a number that is not negative. Spring writes big-endian bytes, and the others write decimal digits.
///
/// The two cannot be confused: the bytes of a number are all digits only from partition 808,464,432 on, or from an
/// offset of 3.4e18.
fn number<T: TryFrom<i64>>(bytes: &[u8]) -> Option<T> {
    let number: i64 = if bytes.iter().all(u8::is_ascii_digit) {
        str::from_utf8(bytes).ok()?.parse().ok()?
    } else if bytes.len() != size_of::<T>() {
        return None;
    } else {
        let unsigned = bytes.iter().fold(0_u64, |high, byte| (high << 8) | u64::from(*byte));
        unsigned.try_into().ok()?
    };

    number.try_into().ok()
}

/// Spring puts the signature of the listener before the message of its exception, which would leave no room for that.
fn without_listener(reason: &[u8]) -> &[u8] {
    const SEPARATOR: &[u8] = b"; ";

    match memchr::memmem::find(reason, SEPARATOR) {
        Some(index) if reason.starts_with(b"Listener ") => &reason[index + SEPARATOR.len()..],
        _ => reason,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn headers(pairs: &[(&'static str, &[u8])]) -> Vec<Header> {
        let header = |(key, value): &(&'static str, &[u8])| Header {
            key: Bytes::from(*key),
            value: Some(Bytes::copy_from_slice(value)),
        };
        pairs.iter().map(header).collect()
    }

    fn read(pairs: &[(&'static str, &[u8])]) -> (Consumer, Option<String>, Option<String>) {
        let context = ErrorContext::of_any_writer(&headers(pairs)).unwrap();
        (context.consumer, context.source.map(|it| it.to_string()), context.reason)
    }

    #[test]
    fn each_framework_names_the_source_and_the_reason() {
        let billing = || Consumer::Group("billing".into());
        let found = |consumer, reason: &str| (consumer, Some("pay-2@300".to_owned()), Some(reason.to_owned()));

        let spring = read(&[
            ("kafka_dlt-exception-message", b"Listener method 'void bill(String)' threw exception; no card; sorry"),
            ("kafka_dlt-original-topic", b"pay"),
            ("kafka_dlt-original-partition", &2_i32.to_be_bytes()),
            ("kafka_dlt-original-offset", &300_i64.to_be_bytes()),
            ("kafka_dlt-original-consumer-group", b"billing"),
        ]);
        assert_eq!(spring, found(billing(), "no card; sorry"));

        let retried = read(&[
            ("kafka_original-topic", b"pay"),
            ("kafka_original-partition", &2_i32.to_be_bytes()),
            ("kafka_original-offset", &300_i64.to_be_bytes()),
            ("kafka_dlt-original-consumer-group", b"billing"),
            ("kafka_exception-cause-fqcn", b"java.lang.NullPointerException"),
            ("kafka_exception-message", b"Listener failed; "),
        ]);
        assert_eq!(retried, found(billing(), "java.lang.NullPointerException"));

        let connect = read(&[
            ("__connect.errors.topic", b"pay"),
            ("__connect.errors.partition", b"2"),
            ("__connect.errors.offset", b"300"),
            ("__connect.errors.connector.name", b"sink"),
            ("__connect.errors.exception.message", b"not JSON; sorry"),
        ]);
        assert_eq!(connect, found(Consumer::Connector("sink".into()), "not JSON; sorry"));

        let streams = read(&[
            ("__streams.errors.message", b"no card"),
            ("__streams.errors.topic", b"pay"),
            ("__streams.errors.partition", b"2"),
            ("__streams.errors.offset", b"300"),
        ]);
        assert_eq!(streams, found(Consumer::Unnamed, "no card"));

        assert_eq!(ErrorContext::of_any_writer(&headers(&[("topic", b"pay")])), None);
    }

    #[test]
    fn the_latest_failure_counts() {
        let (consumer, source, _) = read(&[
            ("kafka_dlt-original-topic", b"orders"),
            ("kafka_dlt-original-partition", &1_i32.to_be_bytes()),
            ("kafka_dlt-original-consumer-group", b"shop"),
            ("__connect.errors.topic", b"invoices"),
            ("__connect.errors.partition", b"5"),
            ("kafka_dlt-original-topic", b"pay"),
            ("kafka_dlt-original-partition", &2_i32.to_be_bytes()),
            ("kafka_dlt-original-consumer-group", b"billing"),
        ]);
        assert_eq!((consumer, source), (Consumer::Group("billing".into()), Some("pay-2".into())));
    }

    #[test]
    fn numbers_are_decimal_or_big_endian_and_never_negative() {
        // The last byte of 49 is the digit 1, and 1234 has as many digits as a partition has bytes.
        assert_eq!(number::<i32>(&49_i32.to_be_bytes()), Some(49));
        assert_eq!(number::<i32>(b"1234"), Some(1234));
        assert_eq!(number::<i64>(&i64::MAX.to_be_bytes()), Some(i64::MAX));
        assert_eq!(number::<i32>(&(-1_i32).to_be_bytes()), None);

        let malformed: [&[u8]; 6] = [b"", b"-1", b"x", b"9223372036854775808", &[0, 0, 0, 1], &[0xff; 8]];
        assert_eq!(malformed.map(number::<i64>), [None; 6]);
    }

    #[test]
    fn a_share_groups_dead_letter_needs_an_offset() {
        let source = |offset: (&'static str, &[u8])| {
            let headers = headers(&[("__dlq.errors.topic", b"jobs"), ("__dlq.errors.partition", b"2"), offset]);
            ErrorContext::of_share_group(&headers).source.map(|it| it.to_string())
        };
        assert_eq!(source(("__dlq.errors.offset", b"7")), Some("jobs-2@7".into()));
        assert_eq!(source(("__dlq.errors.offset", b"-1")), None);
        assert_eq!(source(("other", b"7")), None);
    }
}
