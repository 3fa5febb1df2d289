//! Reads groups from their coordinator, using the same requests as `kafka-consumer-groups --describe`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_engine::group::embedded;
use ottla_engine::group::lag::{GroupDescription, Member, TopicPartition};
use ottla_protocol::ids::{NodeId, Offset, TopicId};
use ottla_protocol::messages::describe_groups_response::DescribedGroupMember;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::offset_fetch_response::OffsetFetchResponseGroup;
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerProtocolAssignment, ConsumerProtocolSubscription, DescribeGroupsRequest,
    ListGroupsRequest, OffsetFetchRequest, ResponseBody, consumer_group_describe_response,
};

use super::brokers::Session;
use super::metadata::{Metadata, partition_of};

/// Bounds how long one request occupies the coordinator, and the size of its response.
const GROUPS_PER_REQUEST: usize = 100;

/// The groups of one coordinator.
pub(super) struct Listing {
    pub(super) ids: BTreeSet<String>,
    /// The groups whose members and offsets were both retrieved.
    pub(super) groups: Vec<GroupDescription>,
}

/// Lists and describes a coordinator's groups. Returns `None` if the broker does not respond or is still loading its
/// groups.
pub(super) async fn list(session: &mut Session, broker: NodeId, metadata: &Metadata) -> Option<(NodeId, Listing)> {
    let ResponseBody::ListGroups(response) = session.send(ListGroupsRequest::default().into()).await? else {
        return None;
    };
    if response.error_code != 0 {
        return None;
    }
    let (mut classic, mut consumer) = (Vec::new(), Vec::new());
    // Skip the groups that another broker coordinates now, because a former coordinator may still list them.
    for group in response.groups.into_iter().filter(|group| metadata.coordinator(&group.group_id) == Some(broker)) {
        match &*group.group_type.to_ascii_lowercase() {
            "classic" => classic.push(group.group_id),
            "consumer" => consumer.push(group.group_id),
            // Skip Apache Kafka's share and streams groups, which are described through other APIs.
            _ => {}
        }
    }
    let mut groups = Vec::new();
    for ids in classic.chunks(GROUPS_PER_REQUEST) {
        let described = describe_classic(session, ids, metadata).await;
        groups.extend(with_offsets(session, described, metadata).await);
    }
    for ids in consumer.chunks(GROUPS_PER_REQUEST) {
        let described = describe_consumer(session, ids, metadata).await;
        groups.extend(with_offsets(session, described, metadata).await);
    }
    Some((broker, Listing { ids: classic.into_iter().chain(consumer).collect(), groups }))
}

async fn describe_classic(session: &mut Session, ids: &[String], metadata: &Metadata) -> Vec<GroupDescription> {
    let request = DescribeGroupsRequest { groups: ids.to_vec(), ..Default::default() };
    let Some(ResponseBody::DescribeGroups(response)) = session.send(request.into()).await else { return Vec::new() };
    let groups = response.groups.into_iter().filter(|group| group.error_code == 0).map(|group| {
        let is_consumer = group.protocol_type == "consumer";
        GroupDescription {
            id: group.group_id.into(),
            epoch: None,
            state: group.group_state,
            assignor: group.protocol_data,
            members: sorted(group.members.into_iter().map(|member| classic_member(member, is_consumer, metadata))),
            committed: BTreeMap::new(),
        }
    });
    groups.collect()
}

async fn describe_consumer(session: &mut Session, ids: &[String], metadata: &Metadata) -> Vec<GroupDescription> {
    let request = ConsumerGroupDescribeRequest { group_ids: ids.to_vec(), ..Default::default() };
    let Some(ResponseBody::ConsumerGroupDescribe(response)) = session.send(request.into()).await else {
        return Vec::new();
    };
    let groups = response.groups.into_iter().filter(|group| group.error_code == 0).map(|group| GroupDescription {
        id: group.group_id.into(),
        epoch: Some(group.group_epoch),
        state: group.group_state,
        assignor: group.assignor_name,
        members: sorted(group.members.into_iter().map(|member| consumer_member(member, metadata))),
        committed: BTreeMap::new(),
    });
    groups.collect()
}

/// Adds the committed offsets, dropping any group whose offsets cannot be fetched.
async fn with_offsets(
    session: &mut Session,
    groups: Vec<GroupDescription>,
    metadata: &Metadata,
) -> Vec<GroupDescription> {
    if groups.is_empty() {
        return groups;
    }
    let all_offsets = |group: &GroupDescription| OffsetFetchRequestGroup {
        group_id: group.id.to_string(),
        topics: None,
        ..Default::default()
    };
    let request = OffsetFetchRequest { groups: groups.iter().map(all_offsets).collect(), ..Default::default() };
    let Some(ResponseBody::OffsetFetch(response)) = session.send(request.into()).await else { return Vec::new() };
    let responses: BTreeMap<_, _> = response.groups.iter().map(|group| (&*group.group_id, group)).collect();
    let complete = groups.into_iter().filter_map(|group| {
        let committed = committed(responses.get(&*group.id)?, metadata)?;
        Some(GroupDescription { committed, ..group })
    });
    complete.collect()
}

/// Returns a group's committed offsets, or `None` if the response has an error.
fn committed(response: &OffsetFetchResponseGroup, metadata: &Metadata) -> Option<BTreeMap<TopicPartition, Offset>> {
    let mut committed = BTreeMap::new();
    for topic in &response.topics {
        // Version 10 identifies topics by id (KIP-848).
        let known = if topic.name.is_empty() {
            metadata.topic_by_id(topic.topic_id)
        } else {
            metadata.topic_by_name(&topic.name)
        };
        let Some(known) = known else { continue };
        for partition in &topic.partitions {
            if partition.error_code != 0 {
                return None;
            }
            let offset = Offset::from_wire(partition.committed_offset);
            committed.extend(partition_of(&known, partition.partition_index).zip(offset));
        }
    }
    (response.error_code == 0).then_some(committed)
}

/// Only the protocol type `consumer` has subscriptions and assignments that a broker can decode.
fn classic_member(member: DescribedGroupMember, is_consumer: bool, metadata: &Metadata) -> Member {
    let subscription = is_consumer.then(|| embedded::decode::<ConsumerProtocolSubscription>(&member.member_metadata));
    let assignment = is_consumer.then(|| embedded::decode::<ConsumerProtocolAssignment>(&member.member_assignment));
    let topics = assignment.flatten().into_iter().flat_map(|(_, assignment)| assignment.assigned_partitions);
    Member {
        id: member.member_id,
        client_id: member.client_id,
        client_host: ip_address(&member.client_host),
        is_static: member.group_instance_id.is_some(),
        subscribed: subscription.flatten().map_or_else(Vec::new, |(_, it)| topic_ids(&it.topics, metadata)),
        assigned: partitions(topics.map(|topic| (topic.topic, topic.partitions)), metadata),
    }
}

fn consumer_member(member: consumer_group_describe_response::Member, metadata: &Metadata) -> Member {
    let topics = member.assignment.topic_partitions.into_iter();
    Member {
        id: member.member_id,
        client_id: member.client_id,
        client_host: ip_address(&member.client_host),
        is_static: member.instance_id.is_some(),
        subscribed: topic_ids(&member.subscribed_topic_names, metadata),
        assigned: partitions(topics.map(|topic| (topic.topic_name, topic.partitions)), metadata),
    }
}

fn sorted(members: impl Iterator<Item = Member>) -> Vec<Arc<Member>> {
    let mut members: Vec<_> = members.map(Arc::new).collect();
    members.sort_unstable_by(|a, b| a.id.cmp(&b.id));
    members
}

/// Extracts the IP address from a host in Java's format, such as `/127.0.0.1`.
fn ip_address(host: &str) -> String {
    host.trim_start_matches('/').to_owned()
}

fn topic_ids(names: &[String], metadata: &Metadata) -> Vec<TopicId> {
    names.iter().filter_map(|name| Some(metadata.topic_by_name(name)?.id)).collect()
}

fn partitions(topics: impl Iterator<Item = (String, Vec<i32>)>, metadata: &Metadata) -> Vec<TopicPartition> {
    let known = topics.filter_map(|(name, indexes)| Some((metadata.topic_by_name(&name)?, indexes)));
    known
        .flat_map(|(topic, indexes)| indexes.into_iter().filter_map(move |index| partition_of(&topic, index)))
        .collect()
}
