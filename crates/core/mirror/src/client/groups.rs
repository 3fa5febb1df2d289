//! The requests that go to the coordinators of groups.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use ottla_client_core::requests::{self, LAST_OFFSETS_VERSION_WITH_NAMES, flatten, nest};
use ottla_client_core::{Target, TopicPartition, VersionedRequest};
use ottla_common::extension::hidden::commit_request;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, ApiKey, DescribeGroupsRequest, FindCoordinatorRequest, ListGroupsRequest,
    OffsetFetchRequest,
};

use super::Client;
use crate::error::Result;
use crate::metadata::Metadata;

/// The first OffsetFetch version that can reject offsets with a pending transactional commit (KIP-447).
const FIRST_VERSION_WITH_STABLE_OFFSETS: i16 = 7;
/// The first OffsetFetch version with a list of groups (KIP-709).
const FIRST_VERSION_WITH_GROUPS: i16 = 8;
/// The last FindCoordinator version with one key.
const LAST_VERSION_WITH_ONE_KEY: i16 = 3;

/// A group's position in each partition.
pub(crate) type Commits = BTreeMap<TopicPartition, Commit>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Commit {
    pub(crate) offset: Offset,
    pub(crate) metadata: String,
}

/// How a group stores its position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GroupKind {
    /// A classic, consumer or streams group commits offsets.
    Committing,
    /// A share group has start offsets (KIP-932).
    Share,
}

#[derive(Debug, Clone)]
pub(crate) struct ListedGroup {
    pub(crate) id: String,
    pub(crate) kind: GroupKind,
    coordinator: NodeId,
    /// Empty before Kafka 2.6 (KIP-518).
    state: String,
}

impl Client<'_> {
    /// Lists the groups that the client may describe. Fails unless every broker responds.
    pub(crate) async fn list_groups(&self, metadata: &Metadata) -> Result<Vec<ListedGroup>> {
        let lists = metadata.brokers.iter().map(async |&coordinator| {
            let response = self.call(Target::Broker(coordinator), ListGroupsRequest::default()).await?;
            self.side.check(response.error_code)?;

            let groups = response.groups.into_iter().map(|group| {
                let is_share = group.group_type.eq_ignore_ascii_case("share");
                let kind = if is_share { GroupKind::Share } else { GroupKind::Committing };
                ListedGroup { id: group.group_id, kind, coordinator, state: group.group_state }
            });
            Ok(Vec::from_iter(groups))
        });
        Ok(try_join_all(lists).await?.concat())
    }

    pub(crate) async fn has_members(&self, group: &ListedGroup) -> Result<bool> {
        if !group.state.is_empty() {
            return Ok(!["Empty", "Dead"].iter().any(|idle| group.state.eq_ignore_ascii_case(idle)));
        }

        let request = DescribeGroupsRequest { groups: vec![group.id.clone()], ..Default::default() };
        let described = self.call(Target::Broker(group.coordinator), request).await?.groups.pop();
        let described = described.ok_or_else(|| self.omitted())?;
        self.side.check(described.error_code)?;
        Ok(!described.members.is_empty())
    }

    /// Returns a group's positions in the wanted topics. With `require_stable`, that fails while a transaction is about
    /// to change one of them.
    pub(crate) async fn commits(
        &self,
        group: &ListedGroup,
        require_stable: bool,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Commits> {
        let entries = match group.kind {
            GroupKind::Committing => self.committed_offsets(group, require_stable).await?,
            GroupKind::Share => self.start_offsets(group).await?,
        };

        let mut commits = Commits::new();
        for (partition, (error_code, offset, metadata)) in entries {
            if !is_wanted(&partition.topic) {
                continue;
            }

            self.side.check(error_code)?;
            if let Some(offset) = Offset::from_wire(offset) {
                commits.insert(partition, Commit { offset, metadata: metadata.unwrap_or_default() });
            }
        }
        Ok(commits)
    }

    /// Sets a group's positions in hidden topics.
    pub(crate) async fn commit(
        &self,
        metadata: &Metadata,
        group: &str,
        kind: GroupKind,
        commits: &Commits,
    ) -> Result<()> {
        let request = FindCoordinatorRequest { key: group.to_owned(), ..Default::default() };
        let request = VersionedRequest::at_most(LAST_VERSION_WITH_ONE_KEY, request);
        let found = self.call_versioned::<FindCoordinatorRequest>(Target::Any, request).await?;
        self.side.check_with(found.error_code, found.error_message.as_deref())?;
        let coordinator = Target::Broker(NodeId::new(found.node_id));

        match kind {
            GroupKind::Committing => {
                let offsets = commits.iter().map(|(partition, commit)| {
                    (metadata.log(partition).topic_id, partition.partition, commit.offset, &*commit.metadata)
                });
                let response = self.call(coordinator, commit_request(group, offsets)).await?;
                let mut results = response.topics.iter().flat_map(|topic| &topic.partitions);
                results.try_for_each(|result| self.side.check(result.error_code))
            }
            GroupKind::Share => self.set_start_offsets(coordinator, group, commits).await,
        }
    }

    async fn committed_offsets(&self, group: &ListedGroup, require_stable: bool) -> Result<Entries> {
        let id = group.id.clone();
        let request = VersionedRequest::new(ApiKey::OffsetFetch, LAST_OFFSETS_VERSION_WITH_NAMES, move |version| {
            let require_stable = require_stable && version >= FIRST_VERSION_WITH_STABLE_OFFSETS;
            let request = OffsetFetchRequest { require_stable, ..Default::default() };
            if version < FIRST_VERSION_WITH_GROUPS {
                return OffsetFetchRequest { group_id: id.clone(), topics: None, ..request }.into();
            }

            let groups = vec![OffsetFetchRequestGroup { group_id: id.clone(), topics: None, ..Default::default() }];
            OffsetFetchRequest { groups, ..request }.into()
        });

        let mut response =
            self.call_versioned::<OffsetFetchRequest>(Target::Broker(group.coordinator), request).await?;
        let Some(batched) = response.groups.pop() else {
            self.side.check(response.error_code)?;
            let topics = response.topics.into_iter().map(|topic| (topic.name, topic.partitions));
            return Ok(flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset, it.metadata))));
        };

        self.side.check(batched.error_code)?;
        let topics = batched.topics.into_iter().map(|topic| (topic.name, topic.partitions));
        Ok(flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset, it.metadata))))
    }

    async fn start_offsets(&self, group: &ListedGroup) -> Result<Entries> {
        let request = requests::describe_share_offsets(vec![group.id.clone()]);
        let described = self.call(Target::Broker(group.coordinator), request).await?.groups.pop();
        let described = described.ok_or_else(|| self.omitted())?;
        self.side.check_with(described.error_code, described.error_message.as_deref())?;

        let topics = described.topics.into_iter().map(|topic| (topic.topic_name, topic.partitions));
        Ok(flatten(topics, |it| (it.partition_index, (it.error_code, it.start_offset, None))))
    }

    async fn set_start_offsets(&self, coordinator: Target, group: &str, commits: &Commits) -> Result<()> {
        let entry = |partition: &TopicPartition| AlterShareGroupOffsetsRequestPartition {
            partition_index: partition.partition.get(),
            start_offset: commits[partition].offset.get(),
            ..Default::default()
        };
        let topics = nest(&Vec::from_iter(commits.keys().cloned()), entry, |topic_name, partitions| {
            AlterShareGroupOffsetsRequestTopic { topic_name, partitions, ..Default::default() }
        });

        let request = AlterShareGroupOffsetsRequest { group_id: group.to_owned(), topics, ..Default::default() };
        let response = self.call(coordinator, request).await?;
        self.side.check_with(response.error_code, response.error_message.as_deref())?;
        let mut results = response.responses.iter().flat_map(|topic| &topic.partitions);
        results.try_for_each(|result| self.side.check_with(result.error_code, result.error_message.as_deref()))
    }
}

/// The error code, the offset and the metadata of each partition in a response.
type Entries = Vec<(TopicPartition, (i16, i64, Option<String>))>;
