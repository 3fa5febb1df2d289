//! Consumer groups, asked of their coordinators as Kafka's own tool does.

use std::collections::BTreeMap;

use bytes::Bytes;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::describe_groups_response::DescribedGroupMember;
use ottla_protocol::messages::list_groups_response::ListedGroup;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerProtocolAssignment, ConsumerProtocolSubscription, DescribeGroupsRequest,
    ListGroupsRequest, OffsetFetchRequest, ResponseBody, consumer_group_describe_response,
};
use ottla_protocol::wire::{Message, Reader};
use ottla_server::peers::{Connection, PeerError};

use super::metadata::Metadata;
use super::offsets::PerPartition;

/// The first so many groups by id are shown.
pub(super) const MAX_GROUPS: usize = 100;

/// The groups of one coordinator, or of all.
#[derive(Debug, Default)]
pub(super) struct Groups {
    pub(super) by_id: BTreeMap<String, Group>,
    pub(super) omitted: usize,
}

/// A group, as far as it concerns the topics that are shown.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) state: String,
    /// The epoch of a group of KIP-848. No request tells a classic group's generation.
    pub(super) epoch: Option<i32>,
    pub(super) assignor: String,
    pub(super) members: Vec<Member>,
    pub(super) committed: PerPartition<i64>,
}

#[derive(Debug)]
pub(super) struct Member {
    pub(super) id: String,
    pub(super) is_static: bool,
    /// The topics that it subscribes to, each with the partitions that it is assigned.
    pub(super) topics: BTreeMap<TopicId, Vec<i32>>,
}

/// The groups of one coordinator; `None` while it loads them.
pub(super) async fn ask(connection: &mut Connection, metadata: &Metadata) -> Result<Option<Groups>, PeerError> {
    let ResponseBody::ListGroups(mut listed) = connection.ask(&ListGroupsRequest::default().into()).await? else {
        return Err(PeerError::Misplaced);
    };
    if listed.error_code != 0 {
        return Ok(None);
    }
    // A group that only stores offsets has no protocol type.
    listed.groups.retain(|group| matches!(&*group.protocol_type, "consumer" | ""));
    listed.groups.sort_unstable_by(|a, b| a.group_id.cmp(&b.group_id));
    let mut groups = Groups { omitted: listed.groups.len().saturating_sub(MAX_GROUPS), ..Groups::default() };
    let shown = listed.groups.into_iter().take(MAX_GROUPS);
    let (consumer, classic): (Vec<_>, Vec<_>) =
        shown.partition(|group| group.group_type.eq_ignore_ascii_case("consumer"));
    let ids = |groups: Vec<ListedGroup>| groups.into_iter().map(|group| group.group_id).collect();
    if !classic.is_empty() {
        groups.describe_classic(ids(classic), connection, metadata).await?;
    }
    if !consumer.is_empty() {
        groups.describe_consumer(ids(consumer), connection, metadata).await?;
    }
    if !groups.by_id.is_empty() {
        groups.fetch_offsets(connection, metadata).await?;
    }
    Ok(Some(groups))
}

impl Groups {
    async fn describe_classic(
        &mut self,
        groups: Vec<String>,
        connection: &mut Connection,
        metadata: &Metadata,
    ) -> Result<(), PeerError> {
        let request = DescribeGroupsRequest { groups, ..Default::default() };
        let ResponseBody::DescribeGroups(answer) = connection.ask(&request.into()).await? else {
            return Err(PeerError::Misplaced);
        };
        for told in answer.groups.into_iter().filter(|group| group.error_code == 0) {
            let group = Group {
                state: told.group_state,
                epoch: None,
                assignor: told.protocol_data,
                members: told.members.into_iter().map(|member| Member::classic(member, metadata)).collect(),
                committed: PerPartition::new(),
            };
            self.by_id.insert(told.group_id, group);
        }
        Ok(())
    }

    async fn describe_consumer(
        &mut self,
        group_ids: Vec<String>,
        connection: &mut Connection,
        metadata: &Metadata,
    ) -> Result<(), PeerError> {
        let request = ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
        let ResponseBody::ConsumerGroupDescribe(answer) = connection.ask(&request.into()).await? else {
            return Err(PeerError::Misplaced);
        };
        for told in answer.groups.into_iter().filter(|group| group.error_code == 0) {
            let group = Group {
                state: told.group_state,
                epoch: Some(told.group_epoch),
                assignor: told.assignor_name,
                members: told.members.into_iter().map(|member| Member::consumer(member, metadata)).collect(),
                committed: PerPartition::new(),
            };
            self.by_id.insert(told.group_id, group);
        }
        Ok(())
    }

    async fn fetch_offsets(&mut self, connection: &mut Connection, metadata: &Metadata) -> Result<(), PeerError> {
        let all_of = |id: &String| OffsetFetchRequestGroup { group_id: id.clone(), topics: None, ..Default::default() };
        let request = OffsetFetchRequest { groups: self.by_id.keys().map(all_of).collect(), ..Default::default() };
        let ResponseBody::OffsetFetch(answer) = connection.ask(&request.into()).await? else {
            return Err(PeerError::Misplaced);
        };
        for told in answer.groups {
            let Some(group) = self.by_id.get_mut(&told.group_id) else { continue };
            for topic in told.topics {
                // Since version 10 a topic comes with its id instead of its name.
                let id = metadata.topic_id(&topic.name).unwrap_or(topic.topic_id);
                let known = topic.partitions.iter().filter(|partition| partition.committed_offset >= 0);
                group.committed.extend(known.map(|it| ((id, it.partition_index), it.committed_offset)));
            }
        }
        Ok(())
    }
}

impl Group {
    /// Whether the group subscribes to a topic, or has committed on it.
    pub(super) fn reads(&self, topic: TopicId) -> bool {
        self.committed.range((topic, 0)..=(topic, i32::MAX)).next().is_some()
            || self.members.iter().any(|member| member.topics.contains_key(&topic))
    }
}

impl Member {
    fn classic(told: DescribedGroupMember, metadata: &Metadata) -> Self {
        let subscription: ConsumerProtocolSubscription = embedded(told.member_metadata).unwrap_or_default();
        let assignment: ConsumerProtocolAssignment = embedded(told.member_assignment).unwrap_or_default();
        let assigned = assignment.assigned_partitions.into_iter().map(|topic| (topic.topic, topic.partitions));
        let topics = topics(subscription.topics, assigned, metadata);
        Self { id: told.member_id, is_static: told.group_instance_id.is_some(), topics }
    }

    fn consumer(told: consumer_group_describe_response::Member, metadata: &Metadata) -> Self {
        let assigned = told.assignment.topic_partitions.into_iter().map(|topic| (topic.topic_name, topic.partitions));
        let topics = topics(told.subscribed_topic_names, assigned, metadata);
        Self { id: told.member_id, is_static: told.instance_id.is_some(), topics }
    }
}

fn topics(
    subscribed: Vec<String>,
    assigned: impl Iterator<Item = (String, Vec<i32>)>,
    metadata: &Metadata,
) -> BTreeMap<TopicId, Vec<i32>> {
    let all = subscribed.into_iter().map(|name| (name, Vec::new())).chain(assigned);
    all.filter_map(|(name, partitions)| Some((metadata.topic_id(&name)?, partitions))).collect()
}

/// What a classic member has written; `None` during a rebalance, or if it is garbage. Every version begins as version 0, which is enough.
fn embedded<M: Message>(bytes: Bytes) -> Option<M> {
    let mut reader = Reader::new(bytes);
    let _version = reader.i16().ok()?;
    M::decode(&mut reader, 0).ok()
}
