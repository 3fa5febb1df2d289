//! What a driver knows about the cluster without sending a request.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::{GroupDescription, GroupType, MemberDescription, TopicPartition};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::activity::Fetching;
use ottla_protocol::ids::NodeId;

use crate::group::{Group, Offsets};
use crate::partition::PartitionLag;
use crate::share::ShareLag;
use crate::topic::Topic;

/// The cluster's metadata, from a node's image or from a Metadata response.
pub trait Cluster {
    /// Returns a topic, if it exists. One collection looks up each topic once.
    fn topic(&self, name: &str) -> Option<Topic>;

    /// Returns the live brokers.
    fn brokers(&self) -> Vec<NodeId>;

    /// Returns whether a partition's owner is fetching. Called only for partitions whose commits have stalled.
    fn fetching(&self, _lag: &PartitionLag, _owner: &MemberDescription) -> Fetching {
        Fetching::Unknown
    }

    /// Called whenever a partition's verdict changes. A partition's first verdict counts as a change unless it is
    /// `CaughtUp`.
    fn verdict_changed(&self, _group_id: &str, _lag: &PartitionLag) {}
}

/// The topics that one collection has looked up, so that all groups see the same leaders.
#[derive(Debug, Default)]
pub(crate) struct Topics(OrdMap<Arc<str>, Option<Topic>>);

impl Topics {
    /// Combines a group's description and offsets, and drops their references to partitions that do not exist.
    pub(crate) fn group(
        &mut self,
        id: String,
        description: GroupDescription,
        offsets: Offsets,
        cluster: &dyn Cluster,
    ) -> Group {
        let GroupDescription { group_type, state, epoch, assignor, mut members, .. } = description;
        for MemberDescription { subscription, assignment, .. } in &mut members {
            *subscription = subscription.iter().filter_map(|it| Some(self.get(it, cluster)?.name.clone())).collect();
            if let Some(assigned) = assignment {
                *assigned = assigned.iter().filter_map(|it| Some(self.partition(it, cluster)?.partition)).collect();
            }
        }

        let uncommitted = if members.is_empty() { offsets.uncommitted_topics } else { Vec::new() };
        let offsets = Offsets {
            uncommitted_topics: uncommitted.iter().filter_map(|it| Some(self.get(it, cluster)?.name.clone())).collect(),
            committed: self.existing(offsets.committed, cluster),
            share: self.existing(offsets.share, cluster),
            restarts: offsets.restarts,
            idle_ms: offsets.idle_ms,
        };
        let members = members.into_iter().map(Arc::new).collect();
        Group { id: id.into(), group_type, epoch, state, assignor, members, offsets }
    }

    /// Returns all partitions of the topics that the group [mentions](Group::topics), with unknown lag. A consumer
    /// commits only where it has read something, so the others may hold unread records too.
    pub(crate) fn partitions(&mut self, group: &Group, cluster: &dyn Cluster) -> Vec<PartitionLag> {
        let mut owners = OrdMap::new();
        for name in OrdSet::from_iter(group.topics()) {
            let count = self.get(name, cluster).map_or(0, |topic| topic.leaders.len());
            let partitions = (0..).take(count).map(|index: i32| TopicPartition::new(Arc::clone(name), index));
            owners.extend(partitions.map(|partition| (partition, (None, 0))));
        }

        for member in &group.members {
            for partition in member.assignment.iter().flatten() {
                let (owner, count) = owners.entry(partition.clone()).or_default();
                *owner = Some(member);
                *count += 1;
            }
        }

        let partitions = owners.into_iter().filter_map(|(partition, (owner, members))| {
            let share = (group.group_type == GroupType::Share).then_some(ShareLag { members, delivery: None });
            let committed = group.offsets.get(&partition);
            let owner = if share.is_none() { owner.cloned() } else { None };
            let idle_ms = group.offsets.idle_ms.get(&partition.topic).copied().unwrap_or(0);
            Some(PartitionLag { committed, owner, share, idle_ms, ..self.partition(&partition, cluster)? })
        });
        partitions.collect()
    }

    fn existing<V>(&mut self, all: BTreeMap<TopicPartition, V>, cluster: &dyn Cluster) -> BTreeMap<TopicPartition, V> {
        all.into_iter().filter_map(|(it, value)| Some((self.partition(&it, cluster)?.partition, value))).collect()
    }

    fn partition(&mut self, partition: &TopicPartition, cluster: &dyn Cluster) -> Option<PartitionLag> {
        let topic = self.get(&partition.topic, cluster)?;
        // Share one copy of the name between all groups.
        let unknown = PartitionLag::unknown(TopicPartition { topic: topic.name.clone(), ..*partition });
        Some(PartitionLag { topic_id: topic.id, leader: topic.leader(partition.partition)?, ..unknown })
    }

    fn get(&mut self, name: &str, cluster: &dyn Cluster) -> Option<&Topic> {
        if !self.0.contains_key(name) {
            self.0.insert(name.into(), cluster.topic(name));
        }
        self.0.get(name)?.as_ref()
    }
}
