//! Permissions of the APIs that read and write partitions.

use ottla_access::acl::Operation::{ClusterAction, Delete, Describe, Read, Write};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    DeleteRecordsRequest, DescribeProducersRequest, FetchRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest,
    ProduceRequest, ShareAcknowledgeRequest, ShareFetchRequest,
};
use ottla_protocol::records::parse_header;
use ottla_storage_api::remote::REMOTE_LOG_METADATA_TOPIC;

use super::lists::each;
use super::{Authorize, Check, Verdict};
use crate::api::ListenerType;
use crate::metadata::TopicIds;

impl Authorize for ProduceRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if check.is_restore {
            check.on_restore()?;
        } else if has_transactional_batch(self) {
            let id = self.transactional_id.as_deref().ok_or(ErrorCode::TransactionalIdAuthorizationFailed)?;
            check.guard.on_transactional_id(Write, id)?;
        } else {
            // Clear the id, so that the handler rejects any transactional batch that this check has missed.
            self.transactional_id = None;
        }

        let version = check.version;
        each(self, check, (|it| &mut it.topic_data, |it| &mut it.responses), |guard, topic| {
            let topic = TopicIds::PRODUCE.topic(version, &topic.name, topic.topic_id);
            guard.on_topic_ref(Write, topic)?;

            // Its records delete the segments of other topics, so a wildcard grant of WRITE must not cover it.
            if guard.access.topic_name(topic) == Some(REMOTE_LOG_METADATA_TOPIC) {
                guard.on_cluster(ClusterAction).or(Err(ErrorCode::TopicAuthorizationFailed))?;
            }
            Ok(())
        })
    }
}

fn has_transactional_batch(request: &ProduceRequest) -> bool {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let mut headers = partitions.filter_map(|data| parse_header(data.records.as_ref()?.in_memory()?).ok());
    headers.any(|header| header.attributes.is_transactional())
}

/// On a broker listener, a consumer needs READ on each topic, and a follower needs CLUSTER_ACTION. The handler checks
/// both, because an incremental request lists only some of its session's topics.
impl Authorize for FetchRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if check.listener == ListenerType::Controller {
            check.guard.on_cluster(ClusterAction)?;
        }
        Ok(None)
    }
}

/// The handler checks READ on each topic, because a request lists only some of its session's topics. It also rejects a
/// null group id.
impl Authorize for ShareFetchRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        self.group_id.iter().try_for_each(|id| check.guard.on_group(Read, id))?;
        Ok(None)
    }
}

/// Like ShareFetch.
impl Authorize for ShareAcknowledgeRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        self.group_id.iter().try_for_each(|id| check.guard.on_group(Read, id))?;
        Ok(None)
    }
}

/// A replica also gets the offsets of uncommitted records.
impl Authorize for ListOffsetsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if self.replica_id >= 0 {
            check.guard.on_cluster(ClusterAction)?;
            return Ok(None);
        }
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, it| guard.on_topic(Describe, &it.name))
    }
}

impl Authorize for OffsetForLeaderEpochRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        if check.guard.access.may_on_cluster(ClusterAction) {
            return Ok(None);
        }
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, it| guard.on_topic(Describe, &it.topic))
    }
}

impl Authorize for DeleteRecordsRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        check.on_restore()?;
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, it| guard.on_topic(Delete, &it.name))
    }
}

impl Authorize for DescribeProducersRequest {
    fn authorize(&mut self, check: &mut Check<'_>) -> Verdict<Self> {
        each(self, check, (|it| &mut it.topics, |it| &mut it.topics), |guard, it| guard.on_topic(Read, &it.name))
    }
}
