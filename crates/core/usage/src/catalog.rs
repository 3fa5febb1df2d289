//! Compares what a client did with the topics as they are now.

use ottla_protocol::ErrorCode;

use crate::report::Client;
use crate::request::TopicKey;

/// What a broker knows about the topics.
pub trait Catalog {
    /// Returns a topic's name, unless its id is unknown.
    fn topic_name(&self, topic: &TopicKey) -> Option<String>;

    /// Returns whether a topic has this name.
    fn exists(&self, topic: &str) -> bool;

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
    }
}
