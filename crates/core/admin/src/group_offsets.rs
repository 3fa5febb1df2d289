//! Reads and sets the committed offsets of groups.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use ottla_client_core::CoordinatorType;
use ottla_client_core::TopicPartition;
use ottla_client_core::requests::{
    self, CommittedOffsets, FIRST_VERSION_WITH_GROUPS, LAST_OFFSETS_VERSION_WITH_NAMES, flatten, nest,
};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{OffsetCommitRequest, OffsetFetchRequest, OffsetFetchResponse};

use crate::admin::Admin;
use crate::error::{Error, Result};
use crate::operation::{Operation, Results, complete, is_transient, omitted, single};

/// The first OffsetFetch version that can reject offsets with a pending transactional commit (KIP-447).
const FIRST_VERSION_WITH_STABLE_OFFSETS: i16 = 7;

/// A group's position in each partition.
pub type Commits = BTreeMap<TopicPartition, Commit>;

/// A group's position in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Commit {
    /// The offset of the next record to process.
    pub offset: Offset,
    /// What the consumer has stored with the offset.
    pub metadata: String,
}

impl From<Offset> for Commit {
    fn from(offset: Offset) -> Self {
        Self { offset, metadata: String::new() }
    }
}

impl Admin {
    /// Returns all committed offsets of each group. A group that does not exist has none.
    pub async fn list_group_offsets(
        &self,
        group_ids: impl IntoIterator<Item = String>,
    ) -> Results<String, CommittedOffsets> {
        self.operation("fetching committed offsets").list_group_offsets(Vec::from_iter(group_ids)).await
    }

    /// Like [`Self::list_group_offsets`], with the metadata, and with a result for each partition. With
    /// `require_stable`, a partition fails with UNSTABLE_OFFSET_COMMIT while a transaction is about to change it.
    pub fn list_commits(
        &self,
        group_ids: Vec<String>,
        require_stable: bool,
    ) -> BoxFuture<'_, Results<String, Results<TopicPartition, Commit>>> {
        Box::pin(async move {
            let operation = self.operation("fetching committed offsets");
            let send = |target, mut ids: Vec<String>| async move {
                let id = ids.pop().ok_or_else(omitted)?;
                let group_id = id.clone();
                let build = move |version| fetch_request(group_id.clone(), require_stable, version);

                let response = operation.call_with(target, LAST_OFFSETS_VERSION_WITH_NAMES, build).await?;
                Ok(single(id, read_commits(response)))
            };
            operation.on_coordinators(CoordinatorType::Group, group_ids, 1, send).await
        })
    }

    /// Sets committed offsets of a group that has no members, and creates the group if it does not exist. The
    /// partitions fail with UNKNOWN_MEMBER_ID if the group has members.
    pub async fn alter_group_offsets(
        &self,
        group_id: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, ()> {
        let mut commits = Commits::new();
        commits.extend(offsets.into_iter().map(|(partition, offset)| (partition, offset.into())));

        self.commit_offsets(&single(group_id.to_owned(), commits))
            .await
            .remove(group_id)
            .expect("each group has a result")
    }

    /// Like [`Self::alter_group_offsets`], for several groups. Their commits are sent concurrently.
    pub fn alter_offsets_of_groups(
        &self,
        groups: BTreeMap<String, BTreeMap<TopicPartition, Offset>>,
    ) -> BoxFuture<'_, BTreeMap<String, Results<TopicPartition, ()>>> {
        Box::pin(async move {
            let commits = |offsets: BTreeMap<_, Offset>| offsets.into_iter().map(|(at, it)| (at, it.into())).collect();
            let groups = BTreeMap::from_iter(groups.into_iter().map(|(id, offsets)| (id, commits(offsets))));
            self.commit_offsets(&groups).await
        })
    }

    /// Like [`Self::alter_offsets_of_groups`], with the metadata of each offset.
    pub fn commit_offsets<'a>(
        &'a self,
        groups: &'a BTreeMap<String, Commits>,
    ) -> BoxFuture<'a, BTreeMap<String, Results<TopicPartition, ()>>> {
        Box::pin(async move {
            let operation = self.operation("committing offsets");
            let send = |target, mut ids: Vec<String>| async move {
                let id = ids.pop().ok_or_else(omitted)?;
                let request = commit_request(&id, &groups[&id]);
                let response =
                    operation.call_with(target, LAST_OFFSETS_VERSION_WITH_NAMES, move |_| request.clone()).await?;
                let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
                let results: Results<_, _> =
                    flatten(topics, |it| (it.partition_index, Error::check(it.error_code, None)));

                // The response has no top-level error code, so a coordinator error appears on every partition.
                let transient = results.values().find_map(|it| it.clone().err().filter(is_transient));
                Ok(single(id, transient.map_or(Ok(results), Err)))
            };

            let ids = Vec::from_iter(groups.keys().cloned());
            let mut results = BTreeMap::new();
            for (id, response) in operation.on_coordinators(CoordinatorType::Group, ids, 1, send).await {
                let partitions = groups[&id].keys().cloned().collect();
                results.insert(id, complete(partitions, response));
            }
            results
        })
    }
}

impl<'a> Operation<'a> {
    fn list_group_offsets(self, group_ids: Vec<String>) -> BoxFuture<'a, Results<String, CommittedOffsets>> {
        Box::pin(async move {
            let send = |target, ids: Vec<String>| async move {
                let id = ids.first().cloned().ok_or_else(omitted)?;
                let response = self.call_versioned::<OffsetFetchRequest>(target, requests::offset_fetch(ids)).await?;
                Ok(requests::committed_offsets(response, &id)
                    .into_iter()
                    .map(|(id, it)| (id, it.map_err(Error::from)))
                    .collect())
            };

            // One group per request works in every version, and bounds the size of a response.
            self.on_coordinators(CoordinatorType::Group, group_ids, 1, send).await
        })
    }
}

fn commit_request(group_id: &str, offsets: &Commits) -> OffsetCommitRequest {
    let partition = |partition: &TopicPartition| OffsetCommitRequestPartition {
        partition_index: partition.partition.get(),
        committed_offset: offsets[partition].offset.get(),
        committed_metadata: Some(offsets[partition].metadata.clone()),
        ..Default::default()
    };
    let topic = |name, partitions| OffsetCommitRequestTopic { name, partitions, ..Default::default() };

    let topics = nest(&Vec::from_iter(offsets.keys().cloned()), partition, topic);
    OffsetCommitRequest { group_id: group_id.into(), topics, ..Default::default() }
}

fn fetch_request(group_id: String, require_stable: bool, version: i16) -> OffsetFetchRequest {
    let require_stable = require_stable && version >= FIRST_VERSION_WITH_STABLE_OFFSETS;
    if version < FIRST_VERSION_WITH_GROUPS {
        return OffsetFetchRequest { group_id, topics: None, require_stable, ..Default::default() };
    }

    let groups = vec![OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() }];
    OffsetFetchRequest { groups, require_stable, ..Default::default() }
}

fn read_commits(mut response: OffsetFetchResponse) -> Result<Results<TopicPartition, Commit>> {
    let entries: Vec<_> = if let Some(group) = response.groups.pop() {
        Error::check(group.error_code, None)?;
        let topics = group.topics.into_iter().map(|topic| (topic.name, topic.partitions));
        flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset, it.metadata)))
    } else {
        Error::check(response.error_code, None)?;
        let topics = response.topics.into_iter().map(|topic| (topic.name, topic.partitions));
        flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset, it.metadata)))
    };

    let commits = entries.into_iter().filter_map(|(partition, (error_code, offset, metadata))| {
        let commit = Offset::from_wire(offset).map(|offset| Commit { offset, metadata: metadata.unwrap_or_default() });
        Some((partition, Error::check(error_code, None).map(|()| commit).transpose()?))
    });
    Ok(commits.collect())
}
