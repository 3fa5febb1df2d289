//! The replicas of a topic that replication throttles apply to (KIP-73).

use alloc::string::String;

use ottla_collections::OrdSet;
use ottla_protocol::ids::{NodeId, PartitionId};

/// The value of `leader.replication.throttled.replicas` or `follower.replication.throttled.replicas`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// `*`: every replica of the topic.
    All,
    /// The listed `partition:broker` pairs. `None` stands for every replica of the partition.
    Listed(OrdSet<(PartitionId, Option<NodeId>)>),
}

impl ThrottledReplicas {
    /// Parses the items of the list. Returns `None` unless they are a single `*` or `partition:broker` pairs.
    pub(super) fn parse(items: &[String]) -> Option<Self> {
        let id = |text: &str| text.parse::<i32>().ok().filter(|id| *id >= 0);
        let pair = |item: &String| {
            let (partition, broker) = item.split_once(':')?;
            Some((PartitionId::new(id(partition)?), Some(NodeId::new(id(broker)?))))
        };
        match items {
            [only] if only == "*" => Some(Self::All),
            _ => items.iter().map(pair).collect::<Option<_>>().map(Self::Listed),
        }
    }

    /// Adds every replica of these partitions.
    pub(super) fn with_partitions(mut self, partitions: impl Iterator<Item = i32>) -> Self {
        if let Self::Listed(replicas) = &mut self {
            replicas.extend(partitions.map(|index| (PartitionId::new(index), None)));
        }
        self
    }

    /// Returns whether the replica of `partition` on `broker` is throttled.
    #[must_use]
    pub fn contains(&self, partition: PartitionId, broker: NodeId) -> bool {
        match self {
            Self::All => true,
            Self::Listed(replicas) => [Some(broker), None].iter().any(|it| replicas.contains(&(partition, *it))),
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    fn parse(text: &str) -> Option<ThrottledReplicas> {
        ThrottledReplicas::parse(&text.split(',').map(String::from).collect::<Vec<_>>())
    }

    #[test]
    fn pairs_name_the_partition_before_the_broker() {
        let contains =
            |text, partition, broker| parse(text).unwrap().contains(PartitionId::new(partition), NodeId::new(broker));
        assert!(contains("0:1,2:3", 2, 3));
        assert!(!contains("0:1,2:3", 3, 2));
        assert!(!contains("0:1,2:3", 0, 3));
        assert!(contains("*", 7, 7));
    }

    #[test]
    fn malformed_lists_are_rejected() {
        for text in ["*,0:1", "0", "0:", "0:1:2", "-1:1", "a:1"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
