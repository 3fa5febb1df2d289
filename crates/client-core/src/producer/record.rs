//! A record to be sent, and how keys and values become bytes.

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{PartitionId, Timestamp};

use crate::topic::Header;

/// The most that a record's length, attributes, timestamp, offset and count of headers take.
const RECORD_OVERHEAD_BYTES: u64 = 26;
/// The most that the length of a key or a value takes.
const LENGTH_BYTES: u64 = 5;

/// A record to be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerRecord {
    /// The topic's name.
    pub topic: Arc<str>,
    /// `None` leaves the choice to the partitioner.
    pub partition: Option<PartitionId>,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value; `None` is a tombstone on a compacted topic.
    pub value: Option<Bytes>,
    /// Its headers.
    pub headers: Vec<Header>,
    /// `None` stands for the time of `send`.
    pub timestamp: Option<Timestamp>,
}

impl ProducerRecord {
    /// A record without key or value.
    pub fn new(topic: impl Into<Arc<str>>) -> Self {
        Self { topic: topic.into(), partition: None, key: None, value: None, headers: Vec::new(), timestamp: None }
    }

    /// Serializes the key.
    #[must_use]
    pub fn key(self, key: impl Serialize) -> Self {
        Self { key: key.serialize(), ..self }
    }

    /// Serializes the value.
    #[must_use]
    pub fn value(self, value: impl Serialize) -> Self {
        Self { value: value.serialize(), ..self }
    }

    /// The most that it takes in a batch, before compression.
    pub(super) fn max_size_bytes(&self) -> u64 {
        let headers = self.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
        let fields = [self.key.as_ref(), self.value.as_ref()].into_iter().chain(headers);
        RECORD_OVERHEAD_BYTES + fields.map(|field| LENGTH_BYTES + field.map_or(0, Bytes::len) as u64).sum::<u64>()
    }
}

/// A key or a value. Text is UTF-8 and numbers are big-endian, as with Kafka's own serializers: equal keys reach equal partitions.
pub trait Serialize {
    /// The bytes; `None` for null.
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
