//! Permissions of the APIs for the membership and administration of share groups.

use alloc::vec::Vec;

use ottla_access::acl::Operation::{Delete, Describe, Read};
use ottla_access::acl::ResourceType::Group;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use ottla_protocol::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use ottla_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestTopic;
use ottla_protocol::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponsePartition, DescribeShareGroupOffsetsResponseTopic,
};
use ottla_protocol::messages::share_group_describe_response::DescribedGroup;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest,
    ShareGroupDescribeRequest, ShareGroupHeartbeatRequest,
};

use super::lists::{Denied, remove_denied};
use super::{Authorize, Check, Verdict, amend};

impl Authorize for ShareGroupHeartbeatRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_group(Read, &self.group_id)?;
        self.subscribed_topic_names.iter().flatten().try_for_each(|name| check.guard.on_topic(Describe, name))?;
        Ok(None)
    }
}

/// Hides a whole group if one of its assignments has a topic that the client may not describe.
impl Authorize for ShareGroupDescribeRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied = remove_denied(self, check, (|it| &mut it.group_ids, |it| &mut it.groups), |guard, id| {
            guard.on_group(Describe, id)
        })?;
        amend(|response: &mut Self::Response, access| {
            for group in &mut response.groups {
                access.restrict_operations(&mut group.authorized_operations, Group, &group.group_id);
                let mut topics = group.members.iter().flat_map(|member| &member.assignment.topic_partitions);
                if !topics.all(|topic| access.may_describe_topic(&topic.topic_name)) {
                    *group = DescribedGroup {
                        group_id: core::mem::take(&mut group.group_id),
                        error_code: ErrorCode::TopicAuthorizationFailed.code(),
                        error_message: Some("The group consumes topics that this client may not describe.".into()),
                        ..Default::default()
                    };
                }
            }

            denied.merge_into(&mut response.groups);
        })
    }
}

impl Authorize for DescribeShareGroupOffsetsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let denied_groups = remove_denied(self, check, (|it| &mut it.groups, |it| &mut it.groups), |guard, group| {
            guard.on_group(Describe, &group.group_id)
        })?;

        let mut deny = |topic: &DescribeShareGroupOffsetsRequestTopic| {
            let error_code = check.guard.on_topic(Describe, &topic.topic_name).err()?.code();
            let partitions = topic.partitions.iter().map(|index| DescribeShareGroupOffsetsResponsePartition {
                partition_index: *index,
                start_offset: -1,
                error_code,
                ..Default::default()
            });

            let topic_name = topic.topic_name.clone();
            let partitions = partitions.collect();
            Some(DescribeShareGroupOffsetsResponseTopic { topic_name, partitions, ..Default::default() })
        };

        let groups = self.groups.iter_mut();
        let denied_topics: Vec<_> =
            groups.map(|it| Denied::extract(it.topics.as_mut().unwrap_or(&mut Vec::new()), &mut deny)).collect();
        amend(move |response: &mut Self::Response, access| {
            for (group, denied) in response.groups.iter_mut().zip(denied_topics).filter(|(it, _)| it.error_code == 0) {
                group.topics.retain(|topic| access.may_describe_topic(&topic.topic_name));
                denied.merge_into(&mut group.topics);
            }
            denied_groups.merge_into(&mut response.groups);
        })
    }
}

impl Authorize for AlterShareGroupOffsetsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.on_restore()?;
        check.guard.on_group(Read, &self.group_id)?;

        let denied = Denied::extract(&mut self.topics, |topic| {
            let error_code = check.guard.on_topic(Read, &topic.topic_name).err()?.code();
            let partitions = topic.partitions.iter().map(|partition| AlterShareGroupOffsetsResponsePartition {
                partition_index: partition.partition_index,
                error_code,
                ..Default::default()
            });

            let topic_name = topic.topic_name.clone();
            let partitions = partitions.collect();
            Some(AlterShareGroupOffsetsResponseTopic { topic_name, partitions, ..Default::default() })
        });

        amend(|response: &mut Self::Response, _| {
            if response.error_code == 0 {
                denied.merge_into(&mut response.responses);
            }
        })
    }
}

impl Authorize for DeleteShareGroupOffsetsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_group(Delete, &self.group_id)?;

        let denied = Denied::extract(&mut self.topics, |topic| {
            let error_code = check.guard.on_topic(Read, &topic.topic_name).err()?.code();
            Some(DeleteShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                error_code,
                ..Default::default()
            })
        });

        amend(|response: &mut Self::Response, _| {
            if response.error_code == 0 {
                denied.merge_into(&mut response.responses);
            }
        })
    }
}
