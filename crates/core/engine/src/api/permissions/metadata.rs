//! Permissions of the APIs with which clients discover the cluster.

use ottla_access::acl::Operation::{Alter, ClusterAction, Create, Describe};
use ottla_access::acl::{CLUSTER_NAME, ResourceType};
use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::metadata_response::MetadataResponseTopic;
use ottla_protocol::messages::{
    DescribeClusterRequest, DescribeTopicPartitionsRequest, FindCoordinatorRequest, MetadataRequest,
};

use super::lists::{Denied, each};
use super::{Authorize, Check, Verdict, amend};
use crate::api::authorization::{Access, Guard};
use crate::api::{ListenerType, is_invalid_metadata_request};
use crate::metadata::TopicRef;

impl Authorize for MetadataRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if is_invalid_metadata_request(self, check.version) {
            return Err(ErrorCode::InvalidRequest.into());
        }

        let may_auto_create = check.auto_creates_topics && (check.version < 4 || self.allow_auto_topic_creation);
        let mut all = alloc::vec::Vec::new();
        let topics = self.topics.as_mut().unwrap_or(&mut all);

        // As in Kafka, names are ignored if any topic is identified by id.
        if topics.iter().any(|topic| !topic.topic_id.is_zero()) {
            topics.retain(|topic| !topic.topic_id.is_zero());
        }

        topics.order_by(|one, other| (one.topic_id, &one.name).cmp(&(other.topic_id, &other.name)));
        topics.dedup();

        let denied = Denied::extract(topics, |topic| deny_topic(&mut check.guard, topic, may_auto_create));
        // If all requested topics were denied, the list is now empty. In version 0, an empty list selects all topics,
        // so discard every topic that the handler returns.
        let is_nothing_left = topics.is_empty() && !denied.is_empty();
        amend(move |response: &mut Self::Response, access| {
            response.topics.retain_mut(|topic| {
                let Some(name) = &topic.name else { return true };
                access.restrict_operations(&mut topic.topic_authorized_operations, ResourceType::Topic, name);
                !is_nothing_left && access.may_describe_topic(name)
            });

            denied.merge_into(&mut response.topics);
            restrict_cluster_operations(&mut response.cluster_authorized_operations, access);
        })
    }
}

/// Returns an error result if the client may not describe the topic, or if the request would auto-create a topic that
/// the client may not create.
fn deny_topic(
    guard: &mut Guard<'_>,
    topic: &MetadataRequestTopic,
    auto_creates: bool,
) -> Option<MetadataResponseTopic> {
    let name = if topic.topic_id.is_zero() { topic.name.as_deref() } else { None };
    let allowed = guard.on_topic_ref(Describe, name.map_or(TopicRef::Id(topic.topic_id), TopicRef::Name));
    let code = allowed.err().or_else(|| {
        let created = name.filter(|name| auto_creates && guard.access.image.topics.by_name(name).is_none())?;
        if guard.access.may_on_cluster(Create) { None } else { guard.on_topic(Create, created).err() }
    })?;

    let name = name.map(Into::into);
    let topic_id = topic.topic_id;
    Some(MetadataResponseTopic { error_code: code.code(), name, topic_id, ..Default::default() })
}

fn restrict_cluster_operations(field: &mut i32, access: Access<'_>) {
    access.restrict_operations(field, ResourceType::Cluster, CLUSTER_NAME);
    if *field != i32::MIN && !access.may_on_cluster(Describe) {
        *field = 0;
    }
}

/// The handler checks DESCRIBE as it fills the page, because the cursor must not reveal the name of an unauthorized
/// topic.
impl Authorize for DescribeTopicPartitionsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        for topic in &self.topics {
            // Checked here only for the audit log.
            let _ = check.guard.on_topic(Describe, &topic.name);
        }

        amend(|response: &mut Self::Response, access| {
            for topic in &mut response.topics {
                let name = topic.name.as_deref().unwrap_or_default();
                access.restrict_operations(&mut topic.topic_authorized_operations, ResourceType::Topic, name);
            }
        })
    }
}

impl Authorize for DescribeClusterRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if check.listener == ListenerType::Controller {
            check.guard.on_cluster(Alter)?;
        }

        amend(|response: &mut Self::Response, access| {
            restrict_cluster_operations(&mut response.cluster_authorized_operations, access)
        })
    }
}

impl Authorize for FindCoordinatorRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        let key_type = self.key_type;
        let require = |guard: &mut Guard<'_>, key: &str| match key_type {
            0 => guard.on_group(Describe, key),
            1 => guard.on_transactional_id(Describe, key),
            _ => guard.on_cluster(ClusterAction),
        };
        if check.version < 4 {
            require(&mut check.guard, &self.key)?;
            return Ok(None);
        }

        each(self, check, (|it| &mut it.coordinator_keys, |it| &mut it.coordinators), |guard, key| require(guard, key))
    }
}
