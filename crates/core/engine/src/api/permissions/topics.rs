//! Permissions of the APIs that create, expand and delete topics.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_access::acl::Operation::{Alter, ClusterAction, Create, Delete, DescribeConfigs};
use ottla_access::acl::ResourceType;
use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::delete_topics_response::DeletableTopicResult;
use ottla_protocol::messages::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};

use super::lists::{Denied, each, remove_denied};
use super::{Authorize, Check, Rejection, Verdict, amend};
use crate::api::ListenerType;
use crate::api::authorization::Guard;
use crate::metadata::{TopicRef, names};

impl Authorize for CreateTopicsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        // Fail before there is a topic that the restore may not fill.
        check.on_restore()?;

        let access = check.guard.access;
        // A broker auto-creates topics under its own principal, so accept CLUSTER_ACTION in place of CREATE. This
        // grants nothing new, because CLUSTER_ACTION already allows sending an Envelope with any principal.
        let is_broker = check.listener == ListenerType::Controller && access.may_on_cluster(ClusterAction);
        let may_create_any = is_broker || access.may_on_cluster(Create);

        let duplicates = duplicates(self.topics.iter().map(|topic| &topic.name));
        let denied = remove_denied(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, topic| {
            let is_invalid = duplicates.contains(&topic.name) || topic.name == "__cluster_metadata";
            if may_create_any || is_invalid { Ok(()) } else { guard.on_topic(Create, &topic.name) }
        })?;
        amend(|response: &mut Self::Response, access| {
            let created = response.topics.iter_mut().filter(|topic| topic.error_code == 0);
            for topic in created.filter(|topic| !access.may(DescribeConfigs, ResourceType::Topic, &topic.name)) {
                topic.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.code();
                topic.num_partitions = -1;
                topic.replication_factor = -1;
                topic.configs = Some(Vec::new());
            }

            denied.merge_into(&mut response.topics);
        })
    }
}

impl Authorize for CreatePartitionsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.on_restore()?;
        let duplicates = duplicates(self.topics.iter().map(|topic| &topic.name));
        each(self, check, (|it| &mut it.topics, |it| &mut it.results), |guard, topic| {
            if duplicates.contains(&topic.name) { Ok(()) } else { guard.on_topic(Alter, &topic.name) }
        })
    }
}

/// Returns the names that occur more than once. The controller rejects them, and as in Kafka that error takes
/// precedence over an authorization error.
fn duplicates<'a>(topics: impl Iterator<Item = &'a String>) -> OrdSet<String> {
    names::duplicates(topics.map(String::as_str)).into_iter().map(Into::into).collect()
}

impl Authorize for DeleteTopicsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let guard = &mut check.guard;
        if guard.access.may_on_cluster(Delete) {
            return Ok(None);
        }

        let by_name = Denied::extract(&mut self.topic_names, |name| deny_deletion_by_name(guard, name));
        let by_name_or_id = Denied::extract(&mut self.topics, |topic| match (&topic.name, topic.topic_id.is_zero()) {
            (Some(name), true) => deny_deletion_by_name(guard, name),
            (None, false) => deny_deletion_by_id(guard, topic.topic_id),
            (Some(_), false) | (None, true) => {
                Some(failure(topic.name.clone(), topic.topic_id, ErrorCode::InvalidRequest))
            }
        });

        let merge = |response: &mut Self::Response| {
            by_name.merge_into(&mut response.responses);
            by_name_or_id.merge_into(&mut response.responses);
        };
        if self.topic_names.is_empty() && self.topics.is_empty() {
            let mut response = Self::Response::default();
            merge(&mut response);
            return Err(Rejection::Response(response));
        }

        amend(|response, _| merge(response))
    }
}

/// Returns an error result if the deletion is denied. The error reveals whether the topic exists only if the client may
/// describe it.
fn deny_deletion_by_name(guard: &mut Guard<'_>, name: &str) -> Option<DeletableTopicResult> {
    let code = guard.on_topic(Delete, name).err()?;
    let is_missing = guard.access.may_describe_topic(name) && guard.access.image.topics.by_name(name).is_none();
    Some(failure(Some(name.into()), Uuid::ZERO, if is_missing { ErrorCode::UnknownTopicOrPartition } else { code }))
}

/// Returns an error result if the deletion is denied. The result includes the topic's name only if the client may
/// describe the topic.
fn deny_deletion_by_id(guard: &mut Guard<'_>, id: Uuid) -> Option<DeletableTopicResult> {
    let code = guard.on_topic_ref(Delete, TopicRef::Id(id)).err()?;
    let name = guard.access.topic_name(TopicRef::Id(id)).filter(|name| guard.access.may_describe_topic(name));
    Some(failure(name.map(Into::into), id, code))
}

fn failure(name: Option<String>, topic_id: Uuid, code: ErrorCode) -> DeletableTopicResult {
    DeletableTopicResult { name, topic_id, error_code: code.code(), error_message: None, ..Default::default() }
}
