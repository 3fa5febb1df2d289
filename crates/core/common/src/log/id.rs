//! The identity of a log.

use std::fmt;

use ottla_protocol::ids::{PartitionId, TopicId, Uuid};
use serde::{Deserialize, Serialize};

/// Identifies a partition's log on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogId {
    /// The topic id.
    pub topic_id: TopicId,
    /// The partition index.
    pub partition: PartitionId,
}

impl LogId {
    /// `__cluster_metadata-0`.
    pub const METADATA: Self = Self { topic_id: Uuid::METADATA_TOPIC, partition: PartitionId::new(0) };
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic_id, self.partition)
    }
}
