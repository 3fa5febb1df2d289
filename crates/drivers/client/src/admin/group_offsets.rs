//! Reads and sets the committed offsets of groups.

use std::collections::BTreeMap;

use ottla_client_core::{Target, TopicPartition};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{OffsetCommitRequest, OffsetFetchRequest};

use super::Admin;
use super::operation::{Operation, Results, complete, flatten, is_transient, nest, omitted};
use super::routing::Coordinator;
use crate::{Error, Result};

/// The last version of OffsetFetch and OffsetCommit that identifies topics by name.
const LAST_VERSION_WITH_NAMES: i16 = 9;
/// The first OffsetFetch version with a list of groups (KIP-709).
const FIRST_VERSION_WITH_GROUPS: i16 = 8;

impl Admin {
    /// Returns all committed offsets of each group. A group that does not exist has none.
    pub async fn list_group_offsets(
        &self,
        group_ids: impl IntoIterator<Item = String>,
    ) -> Results<String, BTreeMap<TopicPartition, Offset>> {
        let operation = self.operation("fetching committed offsets");
        let send = |target, mut ids: Vec<String>| async move {
            let id = ids.pop().ok_or_else(omitted)?;
            Ok([(id.clone(), operation.fetch_offsets(target, id).await)].into())
        };
        // One group per request works in every version, and bounds the size of a response.
        operation.on_coordinators(Coordinator::Group, group_ids, 1, send).await
    }

    /// Sets committed offsets of a group that has no members, and creates the group if it does not exist. The
    /// partitions fail with UNKNOWN_MEMBER_ID if the group has members.
    pub async fn alter_group_offsets(
        &self,
        group_id: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, ()> {
        let (operation, offsets) = (self.operation("committing offsets"), BTreeMap::from_iter(offsets));
        let partitions: Vec<_> = offsets.keys().cloned().collect();
        let partition = |it: &TopicPartition| OffsetCommitRequestPartition {
            partition_index: it.partition.get(),
            committed_offset: offsets[it].get(),
            ..Default::default()
        };
        let topic = |name, partitions| OffsetCommitRequestTopic { name, partitions, ..Default::default() };
        let topics = nest(&partitions, partition, topic);
        let request = &OffsetCommitRequest { group_id: group_id.into(), topics, ..Default::default() };
        let send = |target| async move {
            let request = request.clone();
            let response = operation.call_with(target, LAST_VERSION_WITH_NAMES, move |_| request.clone()).await?;
            let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
            let results: Results<_, _> = flatten(topics, |it| (it.partition_index, Error::check(it.error_code, None)));
            // The response has no top-level error code, so a coordinator error appears on every partition.
            let transient = results.values().find_map(|it| it.clone().err().filter(is_transient));
            transient.map_or(Ok(results), Err)
        };
        complete(partitions, operation.on_coordinator(Coordinator::Group, group_id, send).await)
    }
}

impl Operation<'_> {
    async fn fetch_offsets(self, target: Target, group_id: String) -> Result<BTreeMap<TopicPartition, Offset>> {
        let build = move |version| {
            let group_id = group_id.clone();
            if version >= FIRST_VERSION_WITH_GROUPS {
                let group = OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
                OffsetFetchRequest { groups: vec![group], ..Default::default() }
            } else {
                OffsetFetchRequest { group_id, topics: None, ..Default::default() }
            }
        };
        let mut response = self.call_with(target, LAST_VERSION_WITH_NAMES, build).await?;
        Error::check(response.error_code, None)?;
        let partitions: Vec<_> = if let Some(group) = response.groups.pop() {
            Error::check(group.error_code, None)?;
            let topics = group.topics.into_iter().map(|it| (it.name, it.partitions));
            flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset)))
        } else {
            let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
            flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset)))
        };
        let mut offsets = BTreeMap::new();
        for (partition, (error_code, offset)) in partitions {
            Error::check(error_code, None)?;
            offsets.extend(Offset::from_wire(offset).map(|offset| (partition, offset)));
        }
        Ok(offsets)
    }
}
