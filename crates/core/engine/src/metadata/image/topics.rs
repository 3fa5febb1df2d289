//! Topics and partitions.

use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::tags::AUTO_CREATED_TAG;
use ottla_protocol::ids::{NodeId, PartitionId, TopicId, Uuid};
use ottla_protocol::messages::{PartitionChangeRecord, TopicRecord};

use super::PartitionCounts;
use super::broker_index::BrokerIndex;
use super::partition::Partition;

/// A partition with its topic and id.
pub(crate) type PartitionEntry<'a> = (&'a Topic, PartitionId, &'a Partition);

/// A topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Topic {
    /// The topic's name.
    pub name: Arc<str>,
    /// The topic's id.
    pub id: TopicId,
    /// The partitions, indexed by partition id. Ids are contiguous from 0.
    pub partitions: Vec<Partition>,
    /// Whether a broker has created it only because a client named it.
    pub is_auto_created: bool,
}

impl Topic {
    /// Returns the number of partitions.
    #[must_use]
    pub fn partition_count(&self) -> u32 {
        u32::try_from(self.partitions.len()).unwrap_or(u32::MAX)
    }

    /// Returns the number of partitions before the first [added](Partition::is_added) one, or `None` if the topic has
    /// not grown.
    #[must_use]
    pub fn original_partition_count(&self) -> Option<u32> {
        self.partitions.last().filter(|last| last.is_added)?;
        u32::try_from(self.partitions.partition_point(|partition| !partition.is_added)).ok()
    }

    pub(crate) fn to_record(&self) -> TopicRecord {
        topic_record(self.name.to_string(), self.id, self.is_auto_created)
    }

    /// Returns the partition with this id.
    #[must_use]
    pub fn partition(&self, id: PartitionId) -> Option<&Partition> {
        self.partitions.get(usize::try_from(id.get()).ok()?)
    }

    /// Iterates over the partitions with their ids.
    pub fn iter(&self) -> impl Iterator<Item = (PartitionId, &Partition)> {
        (0..).map(PartitionId::new).zip(&self.partitions)
    }

    /// Like [`Self::iter`], but each item also refers to this topic.
    pub(crate) fn entries(&self) -> impl Iterator<Item = PartitionEntry<'_>> {
        self.iter().map(move |(id, partition)| (self, id, partition))
    }
}

/// Returns the record that creates a topic.
pub(crate) fn topic_record(name: String, topic_id: TopicId, is_auto_created: bool) -> TopicRecord {
    let mut record = TopicRecord { name, topic_id, ..Default::default() };
    if is_auto_created {
        AUTO_CREATED_TAG.mark(&mut record.unknown_tagged_fields);
    }
    record
}

/// Replaces `.` with `_` for collision checks. Returns `None` if the name has neither character and so cannot collide.
pub(super) fn normalize(name: &str) -> Option<String> {
    name.contains(['.', '_']).then(|| name.replace('.', "_"))
}

/// All topics, indexed by name, by id and by broker.
///
/// Besides the committed image, the active controller keeps a second image that also includes uncommitted records. The
/// two images differ in only a few topics at any time, so they share topics through `Arc`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Topics {
    by_name: OrdMap<Arc<str>, TopicId>,
    by_id: OrdMap<TopicId, Arc<Topic>>,
    /// The normalized name (`.` replaced with `_`) and id of each topic whose name contains `.` or `_`.
    normalized: OrdSet<(String, TopicId)>,
    by_broker: BrokerIndex,
    partition_count: usize,
    counts: PartitionCounts,
}

impl Topics {
    /// Looks up a topic by id.
    #[must_use]
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.by_id.get(&id)
    }

    /// Looks up a topic by name.
    #[must_use]
    pub fn by_name(&self, name: &str) -> Option<&Arc<Topic>> {
        self.by_id.get(self.by_name.get(name)?)
    }

    /// Iterates over all topics in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.by_name.values().filter_map(|id| self.by_id.get(id))
    }

    /// Iterates over the topics in name order, starting at `name` (inclusive).
    pub fn iter_from(&self, name: &str) -> impl Iterator<Item = &Arc<Topic>> {
        let from = core::ops::Bound::Included(name);
        self.by_name.range::<str, _>((from, core::ops::Bound::Unbounded)).filter_map(|(_, id)| self.by_id.get(id))
    }

    /// Iterates over the partitions that have a replica on `node`, ordered by topic name and partition id.
    pub(crate) fn partitions_on(&self, node: NodeId) -> impl Iterator<Item = PartitionEntry<'_>> {
        self.by_broker.replicas(node).flat_map(|(name, ids)| {
            let topic: &Topic = self.by_name(name).expect("an indexed topic exists");
            ids.iter().map(move |id| (topic, *id, topic.partition(*id).expect("an indexed partition exists")))
        })
    }

    /// Returns whether `node` leads any partition.
    pub(crate) fn has_leader_on(&self, node: NodeId) -> bool {
        self.by_broker.has_leader_on(node)
    }

    /// Returns the number of replicas that are assigned to one log directory of `node`.
    pub(crate) fn replica_count(&self, node: NodeId, log_dir: Uuid) -> usize {
        self.by_broker.replica_count(node, log_dir)
    }

    /// Returns the number of replicas in all log directories of a broker.
    pub(crate) fn replica_count_on(&self, node: NodeId) -> usize {
        self.by_broker.replica_count_on(node)
    }

    /// Returns the number of topics.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Returns whether there are no topics.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the total number of partitions.
    #[must_use]
    pub const fn partition_count(&self) -> usize {
        self.partition_count
    }

    /// Returns the number of partitions by state.
    #[must_use]
    pub const fn partition_counts(&self) -> PartitionCounts {
        self.counts
    }

    /// Returns a topic whose name equals `name` when `.` and `_` are treated as equal. Such names collide in Kafka's
    /// metric names.
    #[must_use]
    pub fn colliding(&self, name: &str) -> Option<&Arc<Topic>> {
        let normalized = normalize(name)?;
        let from = (normalized, TopicId::ZERO);
        let (other, id) = self.normalized.range(&from..).next()?;
        if *other == from.0 { self.by_id.get(id) } else { None }
    }

    /// Adds an empty topic. Returns `false` if the name or id is already in use.
    pub(super) fn insert(&mut self, record: &TopicRecord) -> bool {
        let name = Arc::<str>::from(record.name.as_str());
        let id = record.topic_id;
        if self.by_name.contains_key(&name) || self.by_id.contains_key(&id) {
            return false;
        }

        self.normalized.extend(normalize(&name).map(|normalized| (normalized, id)));
        self.by_name.insert(name.clone(), id);

        let is_auto_created = AUTO_CREATED_TAG.is_in(&record.unknown_tagged_fields);
        self.by_id.insert(id, Arc::new(Topic { name, id, partitions: Vec::new(), is_auto_created }));
        true
    }

    pub(super) fn remove(&mut self, id: TopicId) -> Option<Arc<Topic>> {
        let topic = self.by_id.remove(&id)?;
        self.by_name.remove(&topic.name);

        if let Some(normalized) = normalize(&topic.name) {
            self.normalized.remove(&(normalized, id));
        }
        self.partition_count -= topic.partitions.len();

        // Remove the highest id first, so that the index does not have to shift the remaining ids.
        let partitions: Vec<_> = topic.iter().collect();
        for (id, partition) in partitions.into_iter().rev() {
            self.counts.remove(partition);
            self.by_broker.remove_replicas(&topic.name, id, partition);
            self.by_broker.move_leadership(partition.leader, None);
        }

        Some(topic)
    }

    /// Adds or replaces a partition. Returns `false` if the topic does not exist or `id` would leave a gap.
    pub(super) fn set_partition(&mut self, topic_id: TopicId, id: i32, partition: Partition) -> bool {
        let (Some(topic), Ok(index)) = (self.by_id.get_mut(&topic_id), usize::try_from(id)) else { return false };
        let Topic { name, partitions, .. } = Arc::make_mut(topic);
        if index > partitions.len() {
            return false;
        }

        let id = PartitionId::new(id);
        if let Some(replaced) = partitions.get_mut(index) {
            self.counts.remove(replaced);
            self.by_broker.remove_replicas(name, id, replaced);
            self.by_broker.move_leadership(replaced.leader, None);
            *replaced = partition;
        } else {
            partitions.push(partition);
            self.partition_count += 1;
        }

        let partition = &partitions[index];
        self.counts.add(partition);
        self.by_broker.add_replicas(name, id, partition);
        self.by_broker.move_leadership(None, partition.leader);
        true
    }

    /// Clears the ELR and last known ELR of every topic.
    pub(super) fn clear_all_elr(&mut self) {
        for id in self.by_id.keys().copied().collect::<Vec<_>>() {
            self.clear_elr(id);
        }
    }

    /// Clears the ELR and last known ELR of a topic.
    pub(super) fn clear_elr(&mut self, topic_id: TopicId) {
        let has_elr = |p: &Partition| !p.eligible_leader_replicas.is_empty() || !p.last_known_elr.is_empty();
        let Some(topic) = self.by_id.get_mut(&topic_id).filter(|topic| topic.partitions.iter().any(has_elr)) else {
            return;
        };

        for partition in Arc::make_mut(topic).partitions.iter_mut().filter(|partition| has_elr(partition)) {
            partition.change(&PartitionChangeRecord {
                eligible_leader_replicas: Some(Vec::new()),
                last_known_elr: Some(Vec::new()),
                ..Default::default()
            });
        }
    }

    /// Applies a change record. Returns `None` if the partition does not exist.
    pub(super) fn change_partition(&mut self, record: &PartitionChangeRecord) -> Option<()> {
        let Topic { name, partitions, .. } = Arc::make_mut(self.by_id.get_mut(&record.topic_id)?);
        let partition = partitions.get_mut(usize::try_from(record.partition_id).ok()?)?;
        let id = PartitionId::new(record.partition_id);
        let previous_leader = partition.leader;
        self.counts.remove(partition);

        if record.replicas.is_some() || record.directories.is_some() {
            self.by_broker.remove_replicas(name, id, partition);
            partition.change(record);
            self.by_broker.add_replicas(name, id, partition);
        } else {
            partition.change(record);
        }

        self.by_broker.move_leadership(previous_leader, partition.leader);
        self.counts.add(partition);
        Some(())
    }
}
