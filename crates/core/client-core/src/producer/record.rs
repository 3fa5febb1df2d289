//! Producer records, and serialization of their keys and values.

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{PartitionId, Timestamp};
use ottla_protocol::records::RecordHeader;

use crate::topic::Header;

/// Maximum encoded size of a record's length, attributes, timestamp delta, offset delta and header count.
const RECORD_OVERHEAD_BYTES: u64 = 26;
/// Maximum encoded size of a key or value length.
const LENGTH_BYTES: u64 = 5;

/// A record to be sent. It borrows its bytes, which the producer copies straight into a batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// An explicit partition, or `None` to use the partitioner.
    pub partition: Option<PartitionId>,
    /// The key, if any.
    pub key: Option<&'a [u8]>,
    /// The value. On a compacted topic, `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    /// The record's headers.
    pub headers: Vec<RecordHeader<'a>>,
    /// The timestamp, or `None` to use the time at which the producer accepts the record.
    pub timestamp: Option<Timestamp>,
}

impl<'a> Record<'a> {
    /// Creates a record with no key or value.
    #[must_use]
    pub const fn new(topic: &'a str) -> Self {
        Self { topic, partition: None, key: None, value: None, headers: Vec::new(), timestamp: None }
    }

    /// Sets the key. With a hashing partitioner, such as the default, equal keys go to the same partition.
    #[must_use]
    pub fn key(mut self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.key = Some(key.as_ref());
        self
    }

    /// Sets the value.
    #[must_use]
    pub fn value(mut self, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.value = Some(value.as_ref());
        self
    }

    /// Adds a header. A key may occur more than once.
    #[must_use]
    pub fn header(mut self, key: &'a str, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.headers.push(RecordHeader { key: key.as_bytes(), value: Some(value.as_ref()) });
        self
    }

    /// Sets the partition, which bypasses the partitioner.
    #[must_use]
    pub const fn partition(mut self, index: i32) -> Self {
        self.partition = Some(PartitionId::new(index));
        self
    }

    /// Sets the timestamp, in milliseconds since the Unix epoch.
    #[must_use]
    pub const fn timestamp(mut self, timestamp_ms: i64) -> Self {
        self.timestamp = Some(Timestamp::new(timestamp_ms));
        self
    }

    /// Returns an upper bound on the record's uncompressed size in a batch.
    pub(super) fn max_size_bytes(&self) -> u64 {
        let field_bytes = |field: Option<&[u8]>| LENGTH_BYTES + field.map_or(0, <[u8]>::len) as u64;
        let headers = self.headers.iter().map(|header| field_bytes(Some(header.key)) + field_bytes(header.value));
        RECORD_OVERHEAD_BYTES + field_bytes(self.key) + field_bytes(self.value) + headers.sum::<u64>()
    }
}

/// A record that owns its bytes, so that the producer can hold it until the topic's metadata arrives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerRecord {
    /// The topic's name.
    pub topic: Arc<str>,
    /// An explicit partition, or `None` to use the partitioner.
    pub partition: Option<PartitionId>,
    /// The key, if any.
    pub key: Option<Bytes>,
    /// The value. On a compacted topic, `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The record's headers.
    pub headers: Vec<Header>,
    /// The timestamp, or `None` to use the time of `send`.
    pub timestamp: Option<Timestamp>,
}

impl ProducerRecord {
    /// Creates a record with no key or value.
    pub fn new(topic: impl Into<Arc<str>>) -> Self {
        Self { topic: topic.into(), partition: None, key: None, value: None, headers: Vec::new(), timestamp: None }
    }

    /// Serializes and sets the key.
    #[must_use]
    pub fn key(self, key: impl Serialize) -> Self {
        Self { key: key.serialize(), ..self }
    }

    /// Serializes and sets the value.
    #[must_use]
    pub fn value(self, value: impl Serialize) -> Self {
        Self { value: value.serialize(), ..self }
    }

    pub(super) fn borrow(&self) -> Record<'_> {
        let headers = self.headers.iter().map(|it| RecordHeader { key: &it.key, value: it.value.as_deref() });
        Record {
            topic: &self.topic,
            partition: self.partition,
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            headers: headers.collect(),
            timestamp: self.timestamp,
        }
    }
}

/// Serializes a key or value. Strings are UTF-8 and numbers are big-endian, as in Kafka's serializers, so equal keys
/// map to the same partition in all clients that use the same partitioner.
pub trait Serialize {
    /// Returns the bytes, or `None` for null.
    fn serialize(self) -> Option<Bytes>;
}

impl Serialize for Bytes {
    fn serialize(self) -> Option<Bytes> {
        Some(self)
    }
}

impl Serialize for &[u8] {
    fn serialize(self) -> Option<Bytes> {
        Some(Bytes::copy_from_slice(self))
    }
}

impl Serialize for &str {
    fn serialize(self) -> Option<Bytes> {
        self.as_bytes().serialize()
    }
}

impl<T: Serialize> Serialize for Option<T> {
    fn serialize(self) -> Option<Bytes> {
        self.and_then(T::serialize)
    }
}

macro_rules! big_endian {
    ($($number:ty),*) => {$(
        impl Serialize for $number {
            fn serialize(self) -> Option<Bytes> {
                self.to_be_bytes().as_slice().serialize()
            }
        }
    )*};
}

big_endian!(i16, i32, i64, f32, f64);
