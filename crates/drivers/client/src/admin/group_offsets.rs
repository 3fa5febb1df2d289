//! Reads and sets the committed offsets of groups.

use std::collections::BTreeMap;

use ottla_client_core::TopicPartition;
use ottla_client_core::requests::{self, CommittedOffsets, LAST_OFFSETS_VERSION_WITH_NAMES, flatten, nest};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::{OffsetCommitRequest, OffsetFetchRequest};

use super::Admin;
use super::operation::{Results, complete, is_transient, omitted};
use super::routing::Coordinator;
use crate::Error;

impl Admin {
    /// Returns all committed offsets of each group. A group that does not exist has none.
    pub async fn list_group_offsets(
        &self,
        group_ids: impl IntoIterator<Item = String>,
    ) -> Results<String, CommittedOffsets> {
        let operation = self.operation("fetching committed offsets");
        let send = |target, ids: Vec<String>| async move {
            let id = ids.first().cloned().ok_or_else(omitted)?;
            let response = operation.call_versioned::<OffsetFetchRequest>(target, requests::offset_fetch(ids)).await?;
            Ok(requests::committed_offsets(response, &id)
                .into_iter()
                .map(|(id, it)| (id, it.map_err(Error::from)))
                .collect())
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
        let operation = self.operation("committing offsets");
        let offsets = BTreeMap::from_iter(offsets);
        let partitions: Vec<_> = offsets.keys().cloned().collect();

        let partition = |partition: &TopicPartition| OffsetCommitRequestPartition {
            partition_index: partition.partition.get(),
            committed_offset: offsets[partition].get(),
            ..Default::default()
        };

        let topic = |name, partitions| OffsetCommitRequestTopic { name, partitions, ..Default::default() };
        let topics = nest(&partitions, partition, topic);
        let request = &OffsetCommitRequest { group_id: group_id.into(), topics, ..Default::default() };
        let send = |target| async move {
            let request = request.clone();
            let response =
                operation.call_with(target, LAST_OFFSETS_VERSION_WITH_NAMES, move |_| request.clone()).await?;
            let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
            let results: Results<_, _> = flatten(topics, |it| (it.partition_index, Error::check(it.error_code, None)));

            // The response has no top-level error code, so a coordinator error appears on every partition.
            let transient = results.values().find_map(|it| it.clone().err().filter(is_transient));
            transient.map_or(Ok(results), Err)
        };
        complete(partitions, operation.on_coordinator(Coordinator::Group, group_id, send).await)
    }
}
