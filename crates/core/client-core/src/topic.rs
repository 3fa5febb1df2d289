//! Types and helpers shared by the producer and the consumer.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use ottla_protocol::ids::{PartitionId, TopicId};

/// A partition of a topic.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The partition's index.
    pub partition: PartitionId,
}

impl TopicPartition {
    /// Creates a topic partition from a topic name and a partition index.
    pub fn new(topic: impl Into<Arc<str>>, index: i32) -> Self {
        Self { topic: topic.into(), partition: PartitionId::new(index) }
    }

    pub(crate) const fn index(&self) -> i32 {
        self.partition.get()
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// A record header (KIP-82).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// The header key. The protocol requires UTF-8, but this is not validated.
    pub key: Bytes,
    /// The header value, if any.
    pub value: Option<Bytes>,
}

/// Groups per-partition entries by topic, as requests require. The order is preserved, so a topic whose entries are not
/// adjacent appears more than once.
pub(crate) fn by_topic<'a, P, T>(
    entries: impl IntoIterator<Item = (&'a TopicPartition, TopicId, P)>,
    topic: impl Fn(String, TopicId, Vec<P>) -> T,
) -> Vec<T> {
    let mut topics: Vec<(&str, TopicId, Vec<P>)> = Vec::new();
    for (partition, id, entry) in entries {
        match topics.last_mut() {
            Some((name, last_id, entries)) if **name == *partition.topic && *last_id == id => entries.push(entry),
            _ => topics.push((&partition.topic, id, alloc::vec![entry])),
        }
    }
    topics.into_iter().map(|(name, id, entries)| topic(name.into(), id, entries)).collect()
}
