//! Computes the [`Change`]s for a snapshot loaded at runtime. Applying these changes has the same effect as replaying
//! the skipped records.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ids::NodeId;

use crate::metadata::image::{ConfigResource, Image, Topic};
use crate::metadata::{Change, HostedPartition};

/// Returns the changes that the broker must apply when `after` replaces `before`.
pub(crate) fn changes_between(before: &Image, after: &Image, node: NodeId) -> Vec<Change> {
    let mut changes = Vec::new();
    let brokers: OrdSet<NodeId> = before.brokers.keys().chain(after.brokers.keys()).copied().collect();
    let has_changed = |node: &NodeId| before.brokers.get(node) != after.brokers.get(node);
    changes.extend(brokers.into_iter().filter(has_changed).map(Change::BrokerChanged));

    for topic in before.topics.iter().filter(|topic| after.topics.by_id(topic.id).is_none()) {
        let logs = hosted(topic, node).map(|hosted| hosted.log).collect();
        changes.push(Change::TopicDeleted { topic_id: topic.id, name: topic.name.clone(), logs });
    }

    let mut added = Vec::new();
    for topic in after.topics.iter() {
        let old_topic = before.topics.by_id(topic.id);
        for (id, _) in topic.iter() {
            let old = old_topic.and_then(|old_topic| HostedPartition::of(old_topic, id, node));
            match (old, HostedPartition::of(topic, id, node)) {
                (None, Some(hosted)) => added.push(hosted),
                (Some(old), Some(hosted)) if old != hosted => changes.push(Change::PartitionChanged(hosted)),
                (Some(old), None) => changes.push(Change::ReplicaRemoved(old.log)),
                (None | Some(_), _) => {}
            }
        }

        if let Some(old) = old_topic.filter(|old| old.partitions.len() < topic.partitions.len()) {
            changes.push(Change::TopicGrown { topic_id: topic.id, old_count: old.partition_count() });
        }

        let resource = ConfigResource::topic(&topic.name);
        if old_topic.is_some() && before.configs.get(&resource) != after.configs.get(&resource) {
            changes.push(Change::TopicConfigChanged(topic.id));
        }
    }

    if !added.is_empty() {
        changes.push(Change::PartitionsAdded(added));
    }

    // Only the cluster-wide default and this broker's own configs are relevant.
    let resources = [ConfigResource::cluster(), ConfigResource::broker(node)];
    if resources.iter().any(|resource| before.configs.get(resource) != after.configs.get(resource)) {
        changes.push(Change::BrokerConfigChanged);
    }

    if before.security.acls() != after.security.acls() {
        changes.push(Change::AclsChanged);
    }
    if before.security.quotas() != after.security.quotas() {
        changes.push(Change::QuotasChanged);
    }

    for user in before.security.users() {
        if !after.security.has_user(user) {
            changes.push(Change::UserDeleted(user.into()));
        } else if before.security.credentials(user) != after.security.credentials(user) {
            changes.push(Change::CredentialsChanged(user.into()));
        }
    }

    changes
}

/// Returns whether `after` lacks the registration of `node` in `before`, or one of its replicas.
pub(super) fn is_rolled_back(before: &Image, after: &Image, node: NodeId) -> bool {
    let broker_epoch = |image: &Image| image.brokers.get(&node).map(|broker| broker.epoch);
    let is_kept = |replica: HostedPartition| {
        after.partition(replica.log).is_some_and(|partition| partition.replicas.contains(&node))
    };
    let mut replicas = before.topics.iter().flat_map(|topic| hosted(topic, node));
    broker_epoch(before) != broker_epoch(after) || !replicas.all(is_kept)
}

fn hosted(topic: &Topic, node: NodeId) -> impl Iterator<Item = HostedPartition> {
    topic.iter().filter_map(move |(id, _)| HostedPartition::of(topic, id, node))
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_protocol::ids::{LogId, PartitionId, TopicId, Uuid};
    use ottla_protocol::messages::{
        ConfigRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
    };

    use super::*;

    const NODE: NodeId = NodeId::new(2);

    fn topic(id: u128, name: &str, replicas: &[i32]) -> [MetadataRecord; 2] {
        let topic_id: TopicId = Uuid::from_u128(id);
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id,
            replicas: replicas.to_vec(),
            isr: replicas.to_vec(),
            leader: replicas[0],
            directories: vec![Uuid::ZERO; replicas.len()],
            ..Default::default()
        };
        [TopicRecord { name: name.into(), topic_id, ..Default::default() }.into(), partition.into()]
    }

    fn log(id: u128) -> LogId {
        LogId { topic_id: Uuid::from_u128(id), partition: PartitionId::new(0) }
    }

    #[test]
    fn snapshot_yields_the_same_changes_as_its_records() {
        let mut before = Image::default();
        let all = [
            topic(1, "stays", &[1, 2]),
            topic(2, "goes", &[2]),
            topic(3, "elsewhere", &[1]),
            topic(4, "leaves", &[1, 2]),
            topic(5, "fails-over", &[1, 2]),
        ];
        all.iter().flatten().for_each(|record| before.replay(record).unwrap());
        let mut after = before.clone();
        let change = |id, leader, replicas: Option<Vec<i32>>| PartitionChangeRecord {
            partition_id: 0,
            topic_id: Uuid::from_u128(id),
            leader,
            replicas,
            ..Default::default()
        };
        let config = |kind, name: &str| ConfigRecord {
            resource_type: kind,
            resource_name: name.into(),
            name: "retention.ms".into(),
            value: Some("1".into()),
            ..Default::default()
        };
        let records: Vec<MetadataRecord> = vec![
            RemoveTopicRecord { topic_id: Uuid::from_u128(2), ..Default::default() }.into(),
            RemoveTopicRecord { topic_id: Uuid::from_u128(3), ..Default::default() }.into(),
            change(4, -2, Some(vec![1])).into(),
            change(5, 2, None).into(),
            config(2, "stays").into(),
            config(4, "2").into(),
            config(4, "1").into(),
        ];
        records.iter().chain(&topic(6, "new", &[2])).for_each(|record| after.replay(record).unwrap());
        let now = |id| HostedPartition::of(after.topics.by_id(Uuid::from_u128(id)).unwrap(), PartitionId::new(0), NODE);
        let changes = changes_between(&before, &after, NODE);
        let expected = [
            Change::TopicDeleted { topic_id: Uuid::from_u128(3), name: "elsewhere".into(), logs: vec![] },
            Change::TopicDeleted { topic_id: Uuid::from_u128(2), name: "goes".into(), logs: vec![log(2)] },
            Change::PartitionChanged(now(5).unwrap()),
            Change::ReplicaRemoved(log(4)),
            Change::TopicConfigChanged(Uuid::from_u128(1)),
            Change::PartitionsAdded(vec![now(6).unwrap()]),
            Change::BrokerConfigChanged,
        ];
        assert_eq!(changes, expected);
        assert_eq!(changes_between(&after, &after, NODE), []);
    }
}
