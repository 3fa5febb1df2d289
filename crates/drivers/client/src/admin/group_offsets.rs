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
        let groups = BTreeMap::from([(group_id.to_owned(), BTreeMap::from_iter(offsets))]);
        self.alter_offsets_of_groups(groups).await.remove(group_id).expect("each group has a result")
    }

    /// Like [`Self::alter_group_offsets`], for several groups. Their commits are sent concurrently.
    pub async fn alter_offsets_of_groups(
        &self,
        groups: BTreeMap<String, BTreeMap<TopicPartition, Offset>>,
    ) -> BTreeMap<String, Results<TopicPartition, ()>> {
        let operation = self.operation("committing offsets");
        let groups = &groups;
        let send = |target, mut ids: Vec<String>| async move {
            let id = ids.pop().ok_or_else(omitted)?;
            let request = commit_request(&id, &groups[&id]);
            let response =
                operation.call_with(target, LAST_OFFSETS_VERSION_WITH_NAMES, move |_| request.clone()).await?;
            let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
            let results: Results<_, _> = flatten(topics, |it| (it.partition_index, Error::check(it.error_code, None)));

            // The response has no top-level error code, so a coordinator error appears on every partition.
            let transient = results.values().find_map(|it| it.clone().err().filter(is_transient));
            Ok(Results::from([(id, transient.map_or(Ok(results), Err))]))
        };

        let ids = Vec::from_iter(groups.keys().cloned());
        let mut results = BTreeMap::new();
        for (id, response) in operation.on_coordinators(Coordinator::Group, ids, 1, send).await {
            let partitions = groups[&id].keys().cloned().collect();
            results.insert(id, complete(partitions, response));
        }
        results
    }
}

fn commit_request(group_id: &str, offsets: &BTreeMap<TopicPartition, Offset>) -> OffsetCommitRequest {
    let partition = |partition: &TopicPartition| OffsetCommitRequestPartition {
        partition_index: partition.partition.get(),
        committed_offset: offsets[partition].get(),
        ..Default::default()
    };
    let topic = |name, partitions| OffsetCommitRequestTopic { name, partitions, ..Default::default() };

    let topics = nest(&Vec::from_iter(offsets.keys().cloned()), partition, topic);
    OffsetCommitRequest { group_id: group_id.into(), topics, ..Default::default() }
}
