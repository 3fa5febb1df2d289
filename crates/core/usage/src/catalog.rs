//! Compares what a client did with the topics as they are now.

use ottla_protocol::ErrorCode;

use crate::report::Client;
use crate::request::TopicKey;

/// Younger records are ordinary, so their topics' configs are not looked up.
const MIN_EXPIRED_AGE_MS: i64 = 60_000;

/// What a broker knows about the topics.
pub trait Catalog {
    /// Returns a topic's name, unless its id is unknown.
    fn topic_name(&self, topic: &TopicKey) -> Option<String>;

    /// Returns whether a topic has this name.
    fn exists(&self, topic: &str) -> bool;

    /// Returns `retention.ms`, unless the producers' timestamps never cause a deletion in this topic.
    fn retention_ms(&self, topic: &str) -> Option<i64>;

    /// Returns whether a topic exists, and acknowledges `acks=1` without waiting for the commit.
    fn has_leader_only_acks(&self, topic: &str) -> bool;
}

/// Marks the errors for topics that still do not exist, and the writes that their topics' configs put at risk.
pub(crate) fn compare_with_topics(client: &mut Client, catalog: &dyn Catalog) {
    for error in &mut client.errors {
        if let Some(topic) = &error.topic
            && error.code() == Some(ErrorCode::UnknownTopicOrPartition)
        {
            error.is_topic_missing = !catalog.exists(topic);
        }
    }

    for writes in &mut client.produces {
        writes.has_leader_only_acks = writes.acks.contains("1") && catalog.has_leader_only_acks(&writes.topic);

        let Some(timestamp_ms) = writes.oldest_timestamp_ms else { continue };
        let age_ms = writes.last_used_ms.saturating_sub(timestamp_ms);
        writes.is_past_retention = age_ms >= MIN_EXPIRED_AGE_MS
            && catalog.retention_ms(&writes.topic).is_some_and(|retention_ms| age_ms > retention_ms);
    }
}
