//! Counts the memory of a coordinator's shards (ADR 0033).
//!
//! A follower holds none of a shard's state, but must load it after a failover. So the node reserves as much of its
//! memory pool for each shard that it follows as a loaded one takes on average.

use ottla_collections::OrdMap;
use ottla_protocol::ids::LogId;
use ottla_storage_api::memory::{StateKind, Usage};

use crate::context::Context;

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

    pub(crate) fn usage(&self, cx: &Context<'_>) -> Usage {
        cx.usage(self.kind, self.reserved_bytes())
    }

    /// Returns the memory of the loaded shards, and the reserve for the others.
    pub(crate) fn reserved_bytes(&self) -> u64 {
        self.with_reserve(self.total_bytes)
    }

    /// Returns how much of the pool `bytes` in a loaded shard take.
    pub(crate) fn with_reserve(&self, bytes: u64) -> u64 {
        let loaded = self.shard_bytes.len();
        if (1..self.replica_count).contains(&loaded) {
            bytes * self.replica_count as u64 / loaded as u64
        } else {
            bytes
        }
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

    #[test]
    fn memory_is_reserved_for_the_shards_that_the_node_follows() {
        let log = |index| LogId { topic_id: TopicId::default(), partition: PartitionId::new(index) };
        let mut memory = ShardMemory { replica_count: 4, ..ShardMemory::new(StateKind::Offsets) };

        (0..4).for_each(|index| memory.charge(log(index), &mut 0, 10));
        assert_eq!((memory.total_bytes(), memory.reserved_bytes()), (40, 40));

        (0..3).for_each(|index| memory.on_unloaded(log(index)));
        assert_eq!((memory.total_bytes(), memory.reserved_bytes()), (10, 40));
    }
}
