//! DescribeTopicPartitions (KIP-966). Topics are returned in name order and paginated by partition count.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, PartitionId};
use ottla_protocol::messages::describe_topic_partitions_request::DescribeTopicPartitionsRequest;
use ottla_protocol::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponse, DescribeTopicPartitionsResponsePartition,
    DescribeTopicPartitionsResponseTopic,
};

use super::{ALL_TOPIC_OPERATIONS, View};
use crate::api::authorization::Access;
use crate::api::{Api as _, has_invalid_cursor};
use crate::metadata::image::{Partition, Topic, node_ids_to_wire};
use crate::metadata::{TopicRef, Viewer, names};

/// Handles DescribeTopicPartitions: returns one page, starting at the cursor.
pub(crate) fn handle(view: View<'_>, request: &DescribeTopicPartitionsRequest) -> DescribeTopicPartitionsResponse {
    if has_invalid_cursor(request) {
        return request.error_response(view.request.version, &ErrorCode::InvalidRequest.into());
    }

    let limit = usize::try_from(view.config.max_request_partition_size_limit).unwrap_or(usize::MAX);
    let limit = usize::try_from(request.response_partition_limit).unwrap_or(1).clamp(1, limit.max(1));

    let mut names: OrdSet<&str> = request.topics.iter().map(|topic| topic.name.as_str()).collect();
    let is_all = names.is_empty();
    let (from_topic, from_partition) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.as_str(), cursor.partition_index),
        None => ("", 0),
    };

    let access = Access::of(&view.request.origin, view.config, view.image);
    let may_describe = |name: &&str| access.is_none_or(|access| access.may_describe_topic(name));
    let mut denied = Vec::new();
    if is_all {
        names = view.image.topics.iter_from(from_topic).map(|topic| &*topic.name).filter(may_describe).collect();
        names.retain(|name| Viewer::Client.sees(view.image, name));
    } else {
        names = names.split_off(from_topic);
        denied.extend(names.iter().filter(|name| !may_describe(name)).map(|name| denied_topic(name)));
        names.retain(may_describe);
    }

    let mut page = Page { view, remaining: limit, topics: Vec::new(), next_cursor: None };
    for name in names {
        let first = if name == from_topic { from_partition } else { 0 };
        if !page.add(name, first) {
            break;
        }
    }

    page.topics.extend(denied);
    DescribeTopicPartitionsResponse { topics: page.topics, next_cursor: page.next_cursor, ..Default::default() }
}

struct Page<'a> {
    view: View<'a>,
    remaining: usize,
    topics: Vec<DescribeTopicPartitionsResponseTopic>,
    next_cursor: Option<Cursor>,
}

impl Page<'_> {
    /// Adds a topic's partitions, starting at index `first`. Returns `false` if the page is full.
    fn add(&mut self, name: &str, first: i32) -> bool {
        let cursor =
            |partition_index| Some(Cursor { topic_name: name.to_string(), partition_index, ..Default::default() });
        if self.remaining == 0 {
            self.next_cursor = cursor(first);
            return false;
        }

        let Ok(topic) = Viewer::Client.find(self.view.image, TopicRef::Name(name)) else {
            self.topics.push(unknown_topic(name));
            return true;
        };

        let skipped = usize::try_from(first).unwrap_or(0);
        let partitions: Vec<_> = topic
            .iter()
            .skip(skipped)
            .take(self.remaining)
            .map(|(id, state)| partition(self.view, id, state))
            .collect();
        self.remaining -= partitions.len();

        let next = skipped + partitions.len();
        self.topics.push(describe_topic(topic, partitions));

        if next < topic.partitions.len() {
            self.next_cursor = cursor(i32::try_from(next).unwrap_or(i32::MAX));
            return false;
        }

        true
    }
}

fn denied_topic(name: &str) -> DescribeTopicPartitionsResponseTopic {
    let error_code = ErrorCode::TopicAuthorizationFailed.code();
    DescribeTopicPartitionsResponseTopic { error_code, name: Some(name.into()), ..Default::default() }
}

fn unknown_topic(name: &str) -> DescribeTopicPartitionsResponseTopic {
    let code =
        if names::check(name).is_err() { ErrorCode::InvalidTopicException } else { ErrorCode::UnknownTopicOrPartition };
    DescribeTopicPartitionsResponseTopic {
        error_code: code as i16,
        name: Some(String::from(name)),
        topic_authorized_operations: ALL_TOPIC_OPERATIONS,
        ..Default::default()
    }
}

fn describe_topic(
    topic: &Topic,
    partitions: Vec<DescribeTopicPartitionsResponsePartition>,
) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic {
        name: Some(topic.name.to_string()),
        topic_id: topic.id,
        is_internal: names::is_internal(&topic.name),
        partitions,
        topic_authorized_operations: ALL_TOPIC_OPERATIONS,
        ..Default::default()
    }
}

fn partition(view: View<'_>, id: PartitionId, state: &Partition) -> DescribeTopicPartitionsResponsePartition {
    let leader = state.leader.filter(|leader| view.is_online(*leader, state));
    let code = if leader.is_some() { ErrorCode::None } else { ErrorCode::LeaderNotAvailable };
    DescribeTopicPartitionsResponsePartition {
        error_code: code as i16,
        partition_index: id.get(),
        leader_id: leader.map_or(-1, NodeId::get),
        leader_epoch: state.leader_epoch.get(),
        replica_nodes: node_ids_to_wire(&state.replicas),
        isr_nodes: node_ids_to_wire(&state.isr),
        eligible_leader_replicas: Some(node_ids_to_wire(&state.eligible_leader_replicas)),
        // Apache Kafka reports only the last leader of a leaderless partition, which is the first in the list.
        last_known_elr: Some(node_ids_to_wire(
            state.last_known_elr.get(..usize::from(state.leader.is_none())).unwrap_or_default(),
        )),
        offline_replicas: view.offline_replicas(state),
        ..Default::default()
    }
}
