//! Permissions of the APIs of streams groups (KIP-1071).

use alloc::string::String;

use ottla_access::acl::Operation::{Describe, Read};
use ottla_access::acl::ResourceType::Group;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::streams_group_describe_response::DescribedGroup;
use ottla_protocol::messages::streams_group_heartbeat_request::Topology;
use ottla_protocol::messages::{StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest};

use super::lists::remove_denied;
use super::{Authorize, Check, Verdict, amend};
use crate::api::authorization::Access;

/// Returns the name of every topic in a topology, with repetitions.
pub(crate) fn topology_topics(topology: &Topology) -> impl Iterator<Item = &str> {
    topology.subtopologies.iter().flat_map(|subtopology| {
        let internal = subtopology
            .repartition_source_topics
            .iter()
            .chain(&subtopology.state_changelog_topics)
            .map(|topic| &topic.name);
        subtopology.source_topics.iter().chain(&subtopology.repartition_sink_topics).chain(internal).map(String::as_str)
    })
}

/// The coordinator checks CREATE when it finds that an internal topic is missing.
impl Authorize for StreamsGroupHeartbeatRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_group(Read, &self.group_id)?;
        self.topology.iter().flat_map(topology_topics).try_for_each(|name| check.guard.on_topic(Describe, name))?;
        Ok(None)
    }
}

impl Authorize for StreamsGroupDescribeRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = remove_denied(self, check, (|it| &mut it.group_ids, |it| &mut it.groups), |guard, id| {
            guard.on_group(Describe, id)
        })?;
        amend(|response: &mut Self::Response, access| {
            response.groups.iter_mut().for_each(|group| restrict_description(group, access));
            denied.merge_into(&mut response.groups);
        })
    }
}

/// Hides the whole group if its topology has a topic that the client may not describe.
fn restrict_description(group: &mut DescribedGroup, access: Access<'_>) {
    access.restrict_operations(&mut group.authorized_operations, Group, &group.group_id);

    let is_visible = group.topology.iter().flat_map(|topology| &topology.subtopologies).flatten().all(|subtopology| {
        let internal = subtopology
            .repartition_source_topics
            .iter()
            .chain(&subtopology.state_changelog_topics)
            .map(|topic| &topic.name);
        subtopology
            .source_topics
            .iter()
            .chain(&subtopology.repartition_sink_topics)
            .chain(internal)
            .all(|name| access.may_describe_topic(name))
    });

    if !is_visible {
        *group = DescribedGroup {
            group_id: core::mem::take(&mut group.group_id),
            error_code: ErrorCode::TopicAuthorizationFailed.code(),
            error_message: Some("The group uses topics that this client may not describe.".into()),
            ..Default::default()
        };
    }
}
