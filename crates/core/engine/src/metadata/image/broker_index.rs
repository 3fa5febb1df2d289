//! An index of the partitions by broker. With it, the controller can fence a broker or place a replica without visiting
//! every partition of the cluster.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_collections::entry::Entry;
use ottla_protocol::ids::{NodeId, PartitionId, Uuid};

use super::Partition;

/// Sorted partition ids by topic name.
type PartitionsByTopic = OrdMap<Arc<str>, Vec<PartitionId>>;

/// The replicas and leaderships of each broker. Empty entries are removed, so equal metadata has equal indexes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct BrokerIndex {
    /// Clones of an image share these maps, because leader and ISR changes do not modify them.
    replicas: OrdMap<NodeId, Arc<PartitionsByTopic>>,
    replicas_by_log_dir: OrdMap<(NodeId, Uuid), usize>,
    leaderships: OrdMap<NodeId, usize>,
}

impl BrokerIndex {
    /// Iterates over the topics with a replica on `node` in name order, each with the ids of those partitions.
    pub(super) fn replicas(&self, node: NodeId) -> impl Iterator<Item = (&str, &[PartitionId])> {
        let topics = self.replicas.get(&node).into_iter().flat_map(|topics| topics.iter());
        topics.map(|(name, ids)| (&**name, ids.as_slice()))
    }

    pub(super) fn replica_count(&self, node: NodeId, log_dir: Uuid) -> usize {
        self.replicas_by_log_dir.get(&(node, log_dir)).copied().unwrap_or(0)
    }

    pub(super) fn replica_count_on(&self, node: NodeId) -> usize {
        let log_dirs = self.replicas_by_log_dir.range((node, Uuid::default())..);
        log_dirs.take_while(|((owner, _), _)| *owner == node).map(|(_, count)| count).sum()
    }

    pub(super) fn has_leader_on(&self, node: NodeId) -> bool {
        self.leaderships.contains_key(&node)
    }

    pub(super) fn add_replicas(&mut self, topic: &Arc<str>, id: PartitionId, partition: &Partition) {
        for node in &partition.replicas {
            let ids = Arc::make_mut(self.replicas.entry(*node).or_default()).entry(Arc::clone(topic)).or_default();
            if let Err(position) = ids.binary_search(&id) {
                ids.insert(position, id);
            }
        }

        log_dirs(partition).for_each(|log_dir| increment(&mut self.replicas_by_log_dir, log_dir));
    }

    /// Reverses [`Self::add_replicas`]. The partition's replicas and log directories must not have changed since.
    pub(super) fn remove_replicas(&mut self, topic: &str, id: PartitionId, partition: &Partition) {
        for node in &partition.replicas {
            let Some(topics) = self.replicas.get_mut(node).map(Arc::make_mut) else { continue };
            let Some(ids) = topics.get_mut(topic) else { continue };
            if let Ok(position) = ids.binary_search(&id) {
                ids.remove(position);
            }

            if ids.is_empty() {
                topics.remove(topic);
            }
            if topics.is_empty() {
                self.replicas.remove(node);
            }
        }

        log_dirs(partition).for_each(|log_dir| decrement(&mut self.replicas_by_log_dir, log_dir));
    }

    pub(super) fn move_leadership(&mut self, from: Option<NodeId>, to: Option<NodeId>) {
        if let Some(node) = to {
            increment(&mut self.leaderships, node);
        }
        if let Some(node) = from {
            decrement(&mut self.leaderships, node);
        }
    }
}

fn log_dirs(partition: &Partition) -> impl Iterator<Item = (NodeId, Uuid)> {
    partition.replicas.iter().copied().zip(partition.directories.iter().copied())
}

fn increment<K: Ord>(counts: &mut OrdMap<K, usize>, key: K) {
    *counts.entry(key).or_default() += 1;
}

fn decrement<K: Ord>(counts: &mut OrdMap<K, usize>, key: K) {
    let Entry::Occupied(mut count) = counts.entry(key) else { unreachable!("every partition is in the index") };
    *count.get_mut() -= 1;
    if *count.get() == 0 {
        count.remove();
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use ottla_protocol::messages::{
        MetadataRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
    };
    use proptest::prelude::*;
    use proptest::{collection, option, sample};

    use super::*;
    use crate::metadata::image::{Image, Topics};

    const BROKERS: i32 = 4;
    const LOG_DIRS: &[Uuid] = &[Uuid::from_u128(100), Uuid::from_u128(101)];
    const TOPICS: &[Uuid] = &[Uuid::from_u128(200), Uuid::from_u128(201)];

    /// Includes records that no controller writes, such as duplicate replicas or too few log directories.
    fn record() -> impl Strategy<Value = MetadataRecord> {
        let replicas = option::of(collection::vec(0..BROKERS, 0..4));
        let directories = option::of(collection::vec(sample::select(LOG_DIRS), 0..4));
        let fields = (0..12, sample::select(TOPICS), 0..3, -2..BROKERS, replicas, directories);
        fields.prop_map(|(kind, topic_id, partition_id, leader, replicas, directories)| match kind {
            0 => RemoveTopicRecord { topic_id, ..Default::default() }.into(),
            1..3 => TopicRecord { name: format!("topic-{partition_id}"), topic_id, ..Default::default() }.into(),
            3..8 => {
                let replicas = replicas.unwrap_or_default();
                let directories = directories.unwrap_or_default();
                PartitionRecord { partition_id, topic_id, replicas, leader, directories, ..Default::default() }.into()
            }
            _ => PartitionChangeRecord { partition_id, topic_id, leader, replicas, directories, ..Default::default() }
                .into(),
        })
    }

    fn assert_matches_scan(topics: &Topics, node: NodeId) {
        let all = || topics.iter().flat_map(|topic| topic.iter().map(|(id, partition)| ((topic.id, id), partition)));
        let scanned = all().filter(|(_, partition)| partition.replicas.contains(&node)).map(|(key, _)| key);
        let indexed = topics.partitions_on(node).map(|(topic, id, _)| (topic.id, id));
        assert_eq!(indexed.collect::<Vec<_>>(), scanned.collect::<Vec<_>>());
        assert_eq!(topics.has_leader_on(node), all().any(|(_, partition)| partition.leader == Some(node)));
        for log_dir in LOG_DIRS {
            let scanned = all().flat_map(|(_, partition)| log_dirs(partition)).filter(|key| *key == (node, *log_dir));
            assert_eq!(topics.replica_count(node, *log_dir), scanned.count());
        }
    }

    proptest! {
        #[test]
        fn index_matches_a_full_scan_after_every_record(records in collection::vec(record(), 0..80)) {
            let mut image = Image::default();
            for record in &records {
                // The index must also stay correct when the image rejects a record.
                let _ = image.replay(record);
                (0..BROKERS).for_each(|node| assert_matches_scan(&image.topics, NodeId::new(node)));
            }
            for topic in TOPICS {
                image.topics.remove(*topic);
            }
            prop_assert_eq!(image.topics, Topics::default());
        }
    }
}
