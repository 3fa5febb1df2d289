//! The key by which a share-partition is assigned to a share coordinator (KIP-932).

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_protocol::ids::{LogId, PartitionId, Uuid};

/// Identifies a share-partition: a topic partition as one share group consumes it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SharePartitionKey {
    pub(crate) group: Arc<str>,
    pub(crate) log: LogId,
}

impl SharePartitionKey {
    /// Parses a FindCoordinator key, `group:topicId:partition`. The group id may contain colons.
    pub(crate) fn parse(key: &str) -> Option<Self> {
        let mut parts = key.rsplitn(3, ':');
        let partition = PartitionId::new(parts.next()?.parse().ok()?);
        let topic_id = Uuid::parse(parts.next()?)?;
        let group = parts.next().filter(|group| !group.trim().is_empty())?;
        Some(Self { group: group.into(), log: LogId { topic_id, partition } })
    }

    /// Returns the text whose hash selects the partition of `__share_group_state`.
    pub(crate) fn coordinator_key(&self) -> String {
        format!("{}:{}:{}", self.group, self.log.topic_id, self.log.partition)
    }
}
