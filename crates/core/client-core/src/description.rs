//! Groups and their members, from any version of ListGroups, DescribeGroups and ConsumerGroupDescribe.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::list_groups_response::ListedGroup;
use ottla_protocol::messages::{consumer_group_describe_response, describe_groups_response};

use crate::consumer::{decode_assignment, decode_subscribed_topics};
use crate::requests::flatten;
use crate::topic::TopicPartition;

/// The protocol type of consumers. Other clients, such as Kafka Connect's workers, have their own assignment formats.
const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

/// A group, as its coordinator lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupListing {
    /// The group id.
    pub id: String,
    /// The group type: `classic`, `consumer` (KIP-848), `share` or `streams`.
    pub group_type: String,
    /// The members' protocol type, such as `consumer` or `connect`. Empty if the group only stores offsets.
    pub protocol_type: String,
    /// The state, such as `Stable`; `None` before Kafka 2.6 (KIP-518).
    pub state: Option<String>,
}

/// A classic group or a consumer group, and its members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The broker that coordinates the group.
    pub coordinator: NodeId,
    /// The state, such as `Stable` or `Empty`.
    pub state: String,
    /// The group epoch (KIP-848); `None` for a classic group.
    pub epoch: Option<i32>,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The members, sorted by id.
    pub members: Vec<MemberDescription>,
}

/// A member of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemberDescription {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<String>,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's IP address.
    pub host: String,
    /// The subscribed topics. Empty during a classic rebalance.
    pub subscription: Vec<Arc<str>>,
    /// The assigned partitions, in sorted order. `None` if the assignment is not in the format that consumers use.
    pub assignment: Option<Vec<TopicPartition>>,
}

impl From<ListedGroup> for GroupListing {
    fn from(group: ListedGroup) -> Self {
        Self {
            id: group.group_id,
            // A broker that reports no type has only classic groups.
            group_type: if group.group_type.is_empty() { "classic".into() } else { group.group_type.to_lowercase() },
            protocol_type: group.protocol_type,
            state: Some(group.group_state).filter(|state| !state.is_empty()),
        }
    }
}

impl GroupDescription {
    /// Reads a group of a ConsumerGroupDescribe response.
    ///
    /// # Errors
    /// The group's error code. After GROUP_ID_NOT_FOUND or UNSUPPORTED_VERSION, it may still be a classic group.
    pub fn consumer(
        group: consumer_group_describe_response::DescribedGroup,
        coordinator: NodeId,
    ) -> Result<Self, ErrorCode> {
        check(group.error_code)?;
        let members = group.members.into_iter().map(consumer_member).collect();
        let (state, epoch) = (group.group_state, Some(group.group_epoch));
        Self { coordinator, state, epoch, assignor: group.assignor_name, members }.normalized()
    }

    /// Reads a group of a DescribeGroups response.
    ///
    /// # Errors
    /// The group's error code.
    pub fn classic(group: describe_groups_response::DescribedGroup, coordinator: NodeId) -> Result<Self, ErrorCode> {
        check(group.error_code)?;
        let members = group.members.into_iter().map(|member| classic_member(member, &group.protocol_type)).collect();
        Self { coordinator, state: group.group_state, epoch: None, assignor: group.protocol_data, members }.normalized()
    }

    fn normalized(mut self) -> Result<Self, ErrorCode> {
        // Before KIP-1043, a group that does not exist is described as dead.
        if self.state == "Dead" {
            return Err(ErrorCode::GroupIdNotFound);
        }
        self.members.sort_unstable_by(|a, b| a.id.cmp(&b.id));
        for member in &mut self.members {
            // Strip the leading slash. Coordinators return a host as Java prints it: `/127.0.0.1`.
            member.host = member.host.trim_start_matches('/').into();
            member.assignment.iter_mut().for_each(|partitions| partitions.sort_unstable());
        }
        Ok(self)
    }
}

fn consumer_member(member: consumer_group_describe_response::Member) -> MemberDescription {
    let topics = member.assignment.topic_partitions.into_iter().map(|it| (it.topic_name, it.partitions));
    let partitions: Vec<_> = flatten(topics, |index| (index, ()));
    MemberDescription {
        id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: member.subscribed_topic_names.into_iter().map(Arc::from).collect(),
        assignment: Some(partitions.into_iter().map(|(partition, ())| partition).collect()),
    }
}

fn classic_member(member: describe_groups_response::DescribedGroupMember, protocol_type: &str) -> MemberDescription {
    let of_consumer = |bytes| (protocol_type == CONSUMER_PROTOCOL_TYPE).then_some(bytes);
    MemberDescription {
        id: member.member_id,
        instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: of_consumer(member.member_metadata).and_then(decode_subscribed_topics).unwrap_or_default(),
        assignment: of_consumer(member.member_assignment).and_then(|it| decode_assignment(it).ok()).map(Vec::from_iter),
    }
}
