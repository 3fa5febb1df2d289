//! Groups and their members, from any version of ListGroups and of the API that describes each type of group.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::consumer::PROTOCOL_TYPE;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::list_groups_response::ListedGroup;
use ottla_protocol::messages::streams_group_describe_response::{Subtopology, TaskIds};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, ResponseBody, ShareGroupDescribeRequest,
    StreamsGroupDescribeRequest, consumer_group_describe_response, describe_groups_response,
    share_group_describe_response, streams_group_describe_response,
};

use crate::admin::VersionedRequest;
use crate::consumer::{decode_assignment, decode_subscribed_topics};
use crate::requests::flatten;
use crate::topic::TopicPartition;

/// The type of a group, which determines the API that describes it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum GroupType {
    /// A group whose members assign the partitions, or that only stores offsets.
    #[default]
    Classic,
    /// A consumer group whose coordinator assigns the partitions (KIP-848).
    Consumer,
    /// A group whose members share partitions, and acknowledge each record (KIP-932).
    Share,
    /// A Kafka Streams application whose coordinator assigns the tasks (KIP-1071).
    Streams,
}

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

/// A group of any type, and its members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The group type.
    pub group_type: GroupType,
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
    /// For a member of a streams group, these are the input partitions of its active tasks.
    pub assignment: Option<Vec<TopicPartition>>,
    /// The tasks of a member of a streams group.
    pub tasks: Option<Tasks>,
}

/// The tasks of a member of a streams group (KIP-1071). A task is named `SUBTOPOLOGY_PARTITION`, as in `0_2`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tasks {
    /// The tasks that the member runs.
    pub active: Vec<String>,
    /// The tasks whose state the member replicates, so that it can take them over quickly.
    pub standby: Vec<String>,
    /// The tasks whose state the member restores before they move to it.
    pub warmup: Vec<String>,
}

/// The description of each group in a response, or its error code and message.
pub type DescribedGroups = BTreeMap<String, Result<GroupDescription, (ErrorCode, Option<String>)>>;

impl GroupType {
    /// All types, in the order in which to try them for a group of unknown type.
    pub const ALL: [Self; 4] = [Self::Consumer, Self::Classic, Self::Share, Self::Streams];

    /// Returns the name in lower case, as in [`GroupListing::group_type`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Streams => "streams",
        }
    }

    /// Returns the request that describes groups of this type. Read its response with [`GroupDescription::read`].
    #[must_use]
    pub fn describe(self, group_ids: Vec<String>) -> VersionedRequest {
        match self {
            Self::Classic => DescribeGroupsRequest { groups: group_ids, ..Default::default() }.into(),
            Self::Consumer => ConsumerGroupDescribeRequest { group_ids, ..Default::default() }.into(),
            Self::Share => ShareGroupDescribeRequest { group_ids, ..Default::default() }.into(),
            Self::Streams => StreamsGroupDescribeRequest { group_ids, ..Default::default() }.into(),
        }
    }

    /// Returns whether a group whose description has failed with `error` may exist with another type.
    #[must_use]
    pub const fn may_differ_after(error: ErrorCode) -> bool {
        matches!(error, ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion)
    }
}

impl From<ListedGroup> for GroupListing {
    fn from(group: ListedGroup) -> Self {
        Self {
            id: group.group_id,
            // A broker that reports no type has only classic groups.
            group_type: if group.group_type.is_empty() { "classic".into() } else { group.group_type.to_lowercase() },
            protocol_type: group.protocol_type,
            state: (!group.group_state.is_empty()).then_some(group.group_state),
        }
    }
}

impl GroupDescription {
    /// Reads the response to [`GroupType::describe`]. A response of any other API has no groups.
    #[must_use]
    #[allow(clippy::wildcard_enum_match_arm, reason = "no other API describes groups")]
    pub fn read(response: ResponseBody, coordinator: NodeId) -> DescribedGroups {
        // The four responses have the same fields, but share no type.
        macro_rules! read {
            ($response:ident, $type:ident, $assignor:ident, |$group:ident, $it:ident| $epoch:expr, $member:expr) => {
                DescribedGroups::from_iter($response.groups.into_iter().map(|$group| {
                    let members = $group.members.into_iter().map(|$it| $member).collect();
                    let state = $group.group_state;
                    let assignor = Option::from($group.$assignor).unwrap_or_default();
                    let group =
                        Self { group_type: GroupType::$type, coordinator, state, epoch: $epoch, assignor, members };
                    let group = check($group.error_code).and_then(|()| group.normalized());
                    ($group.group_id, group.map_err(|code| (code, $group.error_message)))
                }))
            };
        }

        match response {
            ResponseBody::DescribeGroups(response) => {
                read!(
                    response,
                    Classic,
                    protocol_data,
                    |group, member| None,
                    classic_member(member, &group.protocol_type)
                )
            }
            ResponseBody::ConsumerGroupDescribe(response) => {
                read!(
                    response,
                    Consumer,
                    assignor_name,
                    |group, member| Some(group.group_epoch),
                    consumer_member(member)
                )
            }
            ResponseBody::ShareGroupDescribe(response) => {
                read!(response, Share, assignor_name, |group, member| Some(group.group_epoch), share_member(member))
            }
            ResponseBody::StreamsGroupDescribe(response) => read!(
                response,
                Streams,
                assignor_name,
                |group, member| Some(group.group_epoch),
                streams_member(
                    member,
                    group.topology.as_ref().and_then(|topology| topology.subtopologies.as_deref()).unwrap_or(&[])
                )
            ),
            _ => DescribedGroups::new(),
        }
    }

    fn normalized(mut self) -> Result<Self, ErrorCode> {
        // Before KIP-1043, a group that does not exist is described as dead.
        if self.state == "Dead" {
            return Err(ErrorCode::GroupIdNotFound);
        }

        self.members.order_by(|a, b| a.id.cmp(&b.id));
        for member in &mut self.members {
            // Strip the leading slash. Coordinators return a host as Java prints it: `/127.0.0.1`.
            member.host = member.host.trim_start_matches('/').into();
            member.assignment.iter_mut().for_each(|partitions| partitions.order());
        }

        Ok(self)
    }
}

fn consumer_member(member: consumer_group_describe_response::Member) -> MemberDescription {
    let topics = member.assignment.topic_partitions.into_iter().map(|it| (it.topic_name, it.partitions));
    MemberDescription {
        id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: member.subscribed_topic_names.into_iter().map(Arc::from).collect(),
        assignment: Some(partitions(topics)),
        tasks: None,
    }
}

fn share_member(member: share_group_describe_response::Member) -> MemberDescription {
    let topics = member.assignment.topic_partitions.into_iter().map(|it| (it.topic_name, it.partitions));
    MemberDescription {
        id: member.member_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: member.subscribed_topic_names.into_iter().map(Arc::from).collect(),
        assignment: Some(partitions(topics)),
        ..MemberDescription::default()
    }
}

/// A task consumes the partition with its own number in each input topic of its subtopology.
fn streams_member(member: streams_group_describe_response::Member, topology: &[Subtopology]) -> MemberDescription {
    fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &String> {
        subtopology.source_topics.iter().chain(subtopology.repartition_source_topics.iter().map(|it| &it.name))
    }

    let names = |tasks: &[TaskIds]| {
        let ids = tasks.iter().flat_map(|task| task.partitions.iter().map(|index| (&task.subtopology_id, index)));
        BTreeSet::from_iter(ids).into_iter().map(|(subtopology, index)| format!("{subtopology}_{index}")).collect()
    };

    let tasks = &member.assignment;
    let topics = tasks.active_tasks.iter().flat_map(|active| {
        let subtopology = topology.iter().find(|it| it.subtopology_id == active.subtopology_id);
        subtopology.into_iter().flat_map(inputs).map(|topic| (topic.clone(), active.partitions.clone()))
    });

    let [active, standby, warmup] =
        [&tasks.active_tasks, &tasks.standby_tasks, &tasks.warmup_tasks].map(|it| names(it));
    MemberDescription {
        id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: topology.iter().flat_map(inputs).map(|topic| topic.as_str().into()).collect(),
        assignment: Some(partitions(topics)),
        tasks: Some(Tasks { active, standby, warmup }),
    }
}

fn partitions(topics: impl Iterator<Item = (String, Vec<i32>)>) -> Vec<TopicPartition> {
    let partitions: Vec<_> = flatten(topics, |index| (index, ()));
    partitions.into_iter().map(|(partition, ())| partition).collect()
}

fn classic_member(member: describe_groups_response::DescribedGroupMember, protocol_type: &str) -> MemberDescription {
    // Other clients, such as Kafka Connect's workers, have their own formats.
    let of_consumer = |bytes| (protocol_type == PROTOCOL_TYPE).then_some(bytes);
    MemberDescription {
        id: member.member_id,
        instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: member.client_host,
        subscription: of_consumer(member.member_metadata).and_then(decode_subscribed_topics).unwrap_or_default(),
        assignment: of_consumer(member.member_assignment).and_then(|it| decode_assignment(it).ok()).map(Vec::from_iter),
        tasks: None,
    }
}
