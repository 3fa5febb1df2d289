//! What has a problem.

use std::fmt;
use std::sync::Arc;

use ottla_client_core::TopicPartition;
use ottla_protocol::ids::NodeId;
use ottla_text::{abbreviate, plural};
use schemars::JsonSchema;
use serde::Serialize;

/// What has a problem. The names of groups, users and clients are untrusted text.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
#[schemars(rename = "ProblemSubject")]
#[expect(missing_docs, reason = "the fields are the subject's ids")]
pub enum Subject {
    /// The cluster as a whole.
    Cluster,
    /// A broker or a controller.
    Node { node: NodeId },
    /// A topic.
    Topic { topic: Arc<str> },
    /// A partition.
    Partition { topic: Arc<str>, partition: i32 },
    /// One broker's replica of a partition.
    Replica { topic: Arc<str>, partition: i32, node: NodeId },
    /// A group of any type.
    Group { group: Arc<str> },
    /// All connections with the same principal and `client.id`.
    Client { user: String, client_id: String },
    /// The clients that cannot log in on a listener, with the name that they claim.
    Login { listener: String, user: Option<String> },
}

impl Subject {
    /// Returns the partition, if the subject is a partition or one of its replicas.
    #[must_use]
    pub fn topic_partition(&self) -> Option<TopicPartition> {
        let (Self::Partition { topic, partition } | Self::Replica { topic, partition, .. }) = self else { return None };
        Some(TopicPartition::new(Arc::clone(topic), *partition))
    }

    pub(crate) fn nodes(nodes: &[NodeId]) -> Vec<Self> {
        nodes.iter().map(|&node| Self::Node { node }).collect()
    }

    pub(crate) fn topics(topics: &[Arc<str>]) -> Vec<Self> {
        topics.iter().map(|topic| Self::Topic { topic: Arc::clone(topic) }).collect()
    }

    pub(crate) fn partition(name: &TopicPartition) -> Self {
        Self::Partition { topic: Arc::clone(&name.topic), partition: name.partition.get() }
    }

    pub(crate) fn replica(name: &TopicPartition, node: NodeId) -> Self {
        Self::Replica { topic: Arc::clone(&name.topic), partition: name.partition.get(), node }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster => f.write_str("the cluster"),
            Self::Node { node } => write!(f, "node {node}"),
            Self::Topic { topic } => f.write_str(topic),
            Self::Partition { topic, partition } => write!(f, "{topic}-{partition}"),
            Self::Replica { topic, partition, node } => write!(f, "{topic}-{partition} on broker {node}"),
            Self::Group { group } => write!(f, "group {group}"),
            Self::Client { user, client_id } => write!(f, "client {client_id} of {user}"),
            Self::Login { listener, user: Some(user) } => write!(f, "user {user} on {listener}"),
            Self::Login { listener, user: None } => write!(f, "listener {listener}"),
        }
    }
}

/// Such as `orders-0`, or `12 partitions of orders, payments`.
pub(crate) fn name_partitions(partitions: &[TopicPartition]) -> String {
    match partitions {
        [only] => only.to_string(),
        _ => format!("{} of {}", plural(partitions.len(), "partition"), abbreviate(&topics_of(partitions))),
    }
}

/// The partitions of a topic must be adjacent.
pub(crate) fn topics_of(partitions: &[TopicPartition]) -> Vec<Arc<str>> {
    let mut topics = Vec::from_iter(partitions.iter().map(|name| Arc::clone(&name.topic)));
    topics.dedup();
    topics
}
