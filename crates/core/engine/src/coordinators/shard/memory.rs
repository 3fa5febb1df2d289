//! Counts the memory of a coordinator's shards (ADR 0033).
//!
//! A follower holds none of a shard's state, but must load it after a failover. So the budget is divided evenly between
//! all of the node's replicas of the topic, and the loaded shards may use only their parts together.

use ottla_collections::OrdMap;
use ottla_protocol::log::LogId;

use crate::config::{MemoryConfig, StateKind};
use crate::context::Context;
use crate::interface::memory::Usage;

/// The memory of one kind of state in the loaded shards.
#[derive(Debug)]
pub(crate) struct ShardMemory {
    kind: StateKind,
    shard_bytes: OrdMap<LogId, u64>,
    total_bytes: u64,
    /// The number of the node's replicas of the topic, as of the last load.
    replica_count: usize,
}

impl ShardMemory {
    pub(crate) const fn new(kind: StateKind) -> Self {
        Self { kind, shard_bytes: OrdMap::new(), total_bytes: 0, replica_count: 0 }
    }

    pub(crate) fn usage(&self, config: &MemoryConfig) -> Usage {
        let mut usage = Usage::new(self.kind, self.total_bytes, config);
        let loaded = self.shard_bytes.len();
        if (1..self.replica_count).contains(&loaded) {
            usage.max_bytes = usage.max_bytes / self.replica_count as u64 * loaded as u64;
        }
        usage
    }

    pub(crate) const fn total_bytes(&self) -> u64 {
        self.total_bytes
    }

    /// Changes the charge for one item of a shard, such as a group, from `*charged_bytes` to `bytes`.
    pub(crate) fn charge(&mut self, log: LogId, charged_bytes: &mut usize, bytes: usize) {
        let before = core::mem::replace(charged_bytes, bytes);
        if before != bytes {
            for sum in [self.shard_bytes.entry(log).or_default(), &mut self.total_bytes] {
                *sum = *sum + bytes as u64 - before as u64;
            }
        }
    }

    pub(crate) fn on_loaded(&mut self, log: LogId, cx: &Context<'_>) {
        self.shard_bytes.entry(log).or_default();
        if let Some(topic) = cx.image.topics.by_id(log.topic_id) {
            self.replica_count = topic.iter().filter(|(_, it)| it.replicas.contains(&cx.config.node_id)).count();
        }
    }

    /// Releases all charges of a shard.
    pub(crate) fn on_unloaded(&mut self, log: LogId) {
        self.total_bytes -= self.shard_bytes.remove(&log).unwrap_or(0);
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::{PartitionId, TopicId};

    use super::*;
    use crate::config::NodeConfig;

    #[test]
    fn parts_of_followed_shards_are_kept_free() {
        let config = NodeConfig::default().memory;
        let quarter_bytes = config.state_bytes(StateKind::Offsets) / 4;
        let usage =
            |used_bytes, parts| Usage { kind: StateKind::Offsets, used_bytes, max_bytes: parts * quarter_bytes };
        let log = |index| LogId { topic_id: TopicId::default(), partition: PartitionId::new(index) };
        let mut memory = ShardMemory { replica_count: 4, ..ShardMemory::new(StateKind::Offsets) };
        (0..4).for_each(|index| memory.charge(log(index), &mut 0, 10));
        assert_eq!(memory.usage(&config), usage(40, 4));
        (0..3).for_each(|index| memory.on_unloaded(log(index)));
        assert_eq!(memory.usage(&config), usage(10, 1));
    }
}
