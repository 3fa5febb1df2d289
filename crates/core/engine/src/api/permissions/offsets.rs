//! Permissions of the APIs for committed offsets.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::acl::Operation::{Delete, Describe, Read, Write};
use ottla_protocol::messages::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::offset_fetch_response::{
    OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use ottla_protocol::messages::{OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, TxnOffsetCommitRequest};

use super::lists::{Denied, each, remove_denied};
use super::{Authorize, Check, Verdict, amend};
use crate::api::authorization::Guard;
use crate::metadata::TopicIds;

impl Authorize for OffsetCommitRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.on_restore()?;
        check.guard.on_group(Read, &self.group_id)?;
        let version = check.version;
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, topic| {
            guard.on_topic_ref(Read, TopicIds::OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id))
        })
    }
}

impl Authorize for TxnOffsetCommitRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_transactional_id(Write, &self.transactional_id)?;
        check.guard.on_group(Read, &self.group_id)?;

        let version = check.version;
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, topic| {
            guard.on_topic_ref(Read, TopicIds::TXN_OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id))
        })
    }
}

impl Authorize for OffsetDeleteRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.guard.on_group(Delete, &self.group_id)?;

        let denied = Denied::extract(&mut self.topics, |topic| {
            let error_code = check.guard.on_topic(Read, &topic.name).err()?.code();
            let failed =
                |partition_index| OffsetDeleteResponsePartition { partition_index, error_code, ..Default::default() };
            let partitions = topic.partitions.iter().map(|it| failed(it.partition_index)).collect();
            Some(OffsetDeleteResponseTopic { name: topic.name.clone(), partitions, ..Default::default() })
        });

        amend(|response: &mut Self::Response, _| {
            if response.error_code == 0 {
                denied.merge_into(&mut response.topics);
            }
        })
    }
}

/// Builds the results for the partitions of a denied topic. This is a macro because the single-group and batched forms
/// of OffsetFetch have separate types.
macro_rules! failed_partitions {
    ($result:ident, $topic:ident, $code:ident) => {{
        let error_code = $code.code();
        let metadata = Some(String::new());
        let failed = $result { committed_offset: -1, metadata, error_code, ..Default::default() };
        $topic.partition_indexes.iter().map(|index| $result { partition_index: *index, ..failed.clone() }).collect()
    }};
}

impl Authorize for OffsetFetchRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let version = check.version;
        if version < 8 {
            return authorize_single_group(self, &mut check.guard);
        }

        let denied_groups = remove_denied(self, check, (|it| &mut it.groups, |it| &mut it.groups), |guard, group| {
            guard.on_group(Describe, &group.group_id)
        })?;

        let denied_topics: Vec<_> = self.groups.iter_mut().map(|group| remove_denied_topics(group, check)).collect();
        amend(move |response: &mut Self::Response, access| {
            for (group, denied) in response.groups.iter_mut().zip(denied_topics).filter(|(it, _)| it.error_code == 0) {
                group.topics.retain(|topic| {
                    let topic = TopicIds::OFFSET_FETCH.topic(version, &topic.name, topic.topic_id);
                    access.topic_name(topic).is_some_and(|name| access.may_describe_topic(name))
                });
                denied.merge_into(&mut group.topics);
            }

            denied_groups.merge_into(&mut response.groups);
        })
    }
}

fn remove_denied_topics(
    group: &mut OffsetFetchRequestGroup,
    check: &mut Check<'_>,
) -> Denied<OffsetFetchResponseTopics> {
    Denied::extract(group.topics.as_mut().unwrap_or(&mut Vec::new()), |topic| {
        let identity = TopicIds::OFFSET_FETCH.topic(check.version, &topic.name, topic.topic_id);
        let code = check.guard.on_topic_ref(Describe, identity).err()?;
        let name = topic.name.clone();
        let partitions = failed_partitions!(OffsetFetchResponsePartitions, topic, code);
        Some(OffsetFetchResponseTopics { name, topic_id: topic.topic_id, partitions, ..Default::default() })
    })
}

fn authorize_single_group(request: &mut OffsetFetchRequest, guard: &mut Guard<'_>) -> Verdict<OffsetFetchRequest> {
    guard.on_group(Describe, &request.group_id)?;

    let denied = Denied::extract(request.topics.as_mut().unwrap_or(&mut Vec::new()), |topic| {
        let code = guard.on_topic(Describe, &topic.name).err()?;
        let partitions = failed_partitions!(OffsetFetchResponsePartition, topic, code);
        Some(OffsetFetchResponseTopic { name: topic.name.clone(), partitions, ..Default::default() })
    });
    amend(|response: &mut ottla_protocol::messages::OffsetFetchResponse, access| {
        response.topics.retain(|topic| access.may_describe_topic(&topic.name));
        if response.error_code == 0 {
            denied.merge_into(&mut response.topics);
        }
    })
}
