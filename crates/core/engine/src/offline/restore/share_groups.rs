//! Makes the restored share groups agree with their delivery states, which are backed up at other times.
//!
//! A group cannot fetch from a partition whose state is missing, and cannot initialize one whose state is newer than
//! the group. Both then start by their `share.auto.offset.reset`, like any group that is newer than the backup.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LogId, PartitionId, Timestamp};
use ottla_protocol::messages::{ShareSnapshotKey, ShareSnapshotValue};
use ottla_protocol::share_state::ShareStateRecord;

use crate::metadata::{Image, OFFSETS_TOPIC, SHARE_STATE_TOPIC, SharePartitionKey, coordinator_log};

/// The share-partitions in the restored logs.
#[derive(Debug, Default)]
pub struct ShareGroups {
    /// The partitions that each group counts as initialized.
    initialized: OrdMap<String, Vec<LogId>>,
    states: OrdSet<SharePartitionKey>,
}

impl ShareGroups {
    /// Returns whether a cluster has ever had a share group.
    #[must_use]
    pub fn may_exist(image: &Image) -> bool {
        image.topics.by_name(SHARE_STATE_TOPIC).is_some()
    }

    /// Adds the next record of a partition of `__consumer_offsets` or `__share_group_state`.
    pub fn add(&mut self, topic: &str, key: &[u8], value: Option<&[u8]>) {
        let key = Bytes::copy_from_slice(key);
        let value = value.map(Bytes::copy_from_slice);
        if topic == OFFSETS_TOPIC {
            let Ok(Some(GroupRecord::SharePartitions(key, value))) = GroupRecord::from_key_value(key, value) else {
                return;
            };

            let mut logs = Vec::new();
            for topic in value.iter().flat_map(|value| &value.initialized_topics) {
                let topic_id = topic.topic_id;
                logs.extend(topic.partitions.iter().map(|it| LogId { topic_id, partition: PartitionId::new(*it) }));
            }

            self.initialized.insert(key.group_id, logs);
        } else if let Ok(Some(ShareStateRecord::Snapshot(key, value))) = ShareStateRecord::from_key_value(key, value) {
            let log = LogId { topic_id: key.topic_id, partition: PartitionId::new(key.partition) };
            let key = SharePartitionKey { group: key.group_id.into(), log };
            if value.is_some() {
                self.states.insert(key);
            } else {
                self.states.remove(&key);
            }
        }
    }

    /// Returns the keys and values to append to partitions of `__share_group_state`.
    #[must_use]
    pub fn repairs(&self, image: &Image, now: Timestamp) -> Vec<(LogId, Bytes, Option<Bytes>)> {
        let encode = |key: &SharePartitionKey, value| {
            let to = coordinator_log(image, SHARE_STATE_TOPIC, &key.coordinator_key())?;
            let group_id = key.group.to_string();
            let LogId { topic_id, partition } = key.log;
            let key = ShareSnapshotKey { group_id, topic_id, partition: partition.get(), ..Default::default() };
            let (key, value) = ShareStateRecord::Snapshot(key, value).to_key_value().ok()?;
            Some((to, key, value))
        };

        let mut expected = OrdSet::new();
        for (group, logs) in &self.initialized {
            expected.extend(logs.iter().map(|log| SharePartitionKey { group: group.as_str().into(), log: *log }));
        }

        let empty = ShareSnapshotValue {
            start_offset: -1,
            delivery_complete_count: -1,
            create_timestamp: now.get(),
            write_timestamp: now.get(),
            ..Default::default()
        };

        let mut records = Vec::new();
        for missing in expected.difference(&self.states) {
            if image.partition(missing.log).is_some() {
                records.extend(encode(missing, Some(empty.clone())));
            }
        }

        for unexpected in self.states.difference(&expected) {
            records.extend(encode(unexpected, None));
        }

        records
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use ottla_protocol::ids::Uuid;
    use ottla_protocol::messages::share_group_state_partition_metadata_value::TopicPartitionsInfo;
    use ottla_protocol::messages::{
        PartitionRecord, ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue, TopicRecord,
    };

    use super::*;

    #[test]
    fn exactly_the_initialized_partitions_have_a_state_after_the_repairs() {
        let topic_id = Uuid::from_u128(9);
        let mut image = Image::default();
        for (name, topic_id) in [("jobs", topic_id), (SHARE_STATE_TOPIC, Uuid::from_u128(10))] {
            image.replay(&TopicRecord { name: name.into(), topic_id, ..Default::default() }.into()).unwrap();
            for partition_id in 0..3 {
                let partition = PartitionRecord { partition_id, topic_id, replicas: vec![1], ..Default::default() };
                image.replay(&partition.into()).unwrap();
            }
        }
        let mut groups = ShareGroups::default();
        let initialized_topics = vec![TopicPartitionsInfo { topic_id, partitions: vec![0, 1], ..Default::default() }];
        let key = ShareGroupStatePartitionMetadataKey { group_id: "g".into(), ..Default::default() };
        let value = ShareGroupStatePartitionMetadataValue { initialized_topics, ..Default::default() };
        let (key, value) = GroupRecord::SharePartitions(key, Some(value)).to_key_value().unwrap();
        groups.add(OFFSETS_TOPIC, &key, value.as_deref());
        for partition in [1, 2] {
            let key = ShareSnapshotKey { group_id: "g".into(), topic_id, partition, ..Default::default() };
            let (key, value) = ShareStateRecord::Snapshot(key, Some(Default::default())).to_key_value().unwrap();
            groups.add(SHARE_STATE_TOPIC, &key, value.as_deref());
        }

        let repairs = groups.repairs(&image, Timestamp::new(0));
        assert_eq!(repairs.len(), 2, "the state of partition 1 stays");
        repairs.iter().for_each(|(_, key, value)| groups.add(SHARE_STATE_TOPIC, key, value.as_deref()));
        assert_eq!(Vec::from_iter(groups.states.iter().map(|key| key.log.partition.get())), [0, 1]);
    }
}
