//! The APIs with which clients discover the cluster.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::describe_topic_partitions_response::{Cursor, DescribeTopicPartitionsResponseTopic};
use ottla_protocol::messages::find_coordinator_response::Coordinator;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::metadata_response::MetadataResponseTopic;
use ottla_protocol::messages::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, FindCoordinatorRequest, MetadataRequest,
};

use super::MAX_RECORDS_PER_OPERATION;
use crate::api::lists::by_item;
use crate::api::parts::{Budget, Plan, SplitOptions};
use crate::api::{Api, ApiError, ENTRIES_PER_STEP, Size};

/// When a Metadata request is split, only this many parts may auto-create topics. At two metadata records per topic,
/// the minimum, these parts together reach the record limit of one controller operation.
const MAX_AUTO_CREATE_PARTS: usize = MAX_RECORDS_PER_OPERATION / 2 / ENTRIES_PER_STEP;

/// The first FindCoordinator version that looks up several keys (KIP-699).
const FIRST_VERSION_WITH_KEYS: i16 = 4;

small_apis! {
    ApiVersionsRequest,
    DescribeClusterRequest with error_message,
}

impl Api for MetadataRequest {
    const SIZE: Size<Self> =
        Size::Splittable { cost: |request| request.topics.as_ref().map_or(0, Vec::len), split: split_metadata };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let topics = self.topics.iter().flatten().map(|topic| MetadataResponseTopic {
            error_code,
            // Before version 12 the name is not nullable.
            name: topic.name.clone().or_else(|| (version < 12).then(String::new)),
            topic_id: topic.topic_id,
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), error_code, ..Default::default() }
    }
}

/// Returns whether the request identifies a topic in a way that its version does not allow.
pub(crate) fn is_invalid_metadata_request(request: &MetadataRequest, version: i16) -> bool {
    let is_malformed = |topic: &MetadataRequestTopic| match version {
        10 | 11 => topic.name.is_none() || !topic.topic_id.is_zero(),
        12.. => topic.name.is_none() && topic.topic_id.is_zero(),
        _ => topic.name.is_none(),
    };
    request.topics.iter().flatten().any(is_malformed)
}

/// Sorts and deduplicates the topics before splitting, because the response must list each topic once, in sorted order.
fn split_metadata(mut request: MetadataRequest, options: SplitOptions) -> Plan {
    if is_invalid_metadata_request(&request, options.version) {
        return Plan::reject(&request, options, &ErrorCode::InvalidRequest.into());
    }

    let topics = request.topics.get_or_insert_default();
    if options.version >= 12 && topics.iter().any(|topic| !topic.topic_id.is_zero()) {
        topics.retain(|topic| !topic.topic_id.is_zero());
        topics.order_by_key(|topic| topic.topic_id);
        topics.dedup_by_key(|topic| topic.topic_id);
    } else {
        topics.order_by(|one, other| one.name.cmp(&other.name));
        topics.dedup_by(|one, other| one.name == other.name);
    }

    let parts = by_item(request, |it| it.topics.get_or_insert_default(), |_| 1);
    let budget = AutoCreateParts(MAX_AUTO_CREATE_PARTS);
    Plan::serve_within(budget, parts, |whole, part, _| whole.topics.extend(part.topics))
}

/// The number of further parts that may auto-create topics.
#[derive(Debug)]
struct AutoCreateParts(usize);

impl Budget<MetadataRequest> for AutoCreateParts {
    fn prepare(&mut self, part: &mut MetadataRequest, version: i16, _is_last: bool) -> i16 {
        if let Some(remaining) = self.0.checked_sub(1) {
            self.0 = remaining;
            return version;
        }

        part.allow_auto_topic_creation = false;

        // Versions before 4 cannot disable auto-creation, so serve such a part as version 4. The response is otherwise
        // the same.
        version.max(4)
    }
}

impl Api for DescribeTopicPartitionsRequest {
    const SIZE: Size<Self> = Size::Splittable { cost: |request| request.topics.len(), split: split_page };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let topics = self.topics.iter().map(|topic| DescribeTopicPartitionsResponseTopic {
            error_code: error.code.code(),
            name: Some(topic.name.clone()),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

/// Returns whether the cursor has a negative partition index or refers to a topic that was not requested.
pub(crate) fn has_invalid_cursor(request: &DescribeTopicPartitionsRequest) -> bool {
    let Some(cursor) = &request.cursor else { return false };
    let is_listed = request.topics.is_empty() || request.topics.iter().any(|topic| topic.name == cursor.topic_name);
    !is_listed || cursor.partition_index < 0
}

/// Splits a request by topic, in name order and starting at the cursor. Only the first part may start in the middle of
/// a topic.
fn split_page(mut request: DescribeTopicPartitionsRequest, options: SplitOptions) -> Plan {
    if has_invalid_cursor(&request) {
        return Plan::reject(&request, options, &ErrorCode::InvalidRequest.into());
    }

    let max = usize::try_from(options.max_page_partitions).unwrap_or(usize::MAX).max(1);
    let budget = PagePartitions(usize::try_from(request.response_partition_limit).unwrap_or(1).clamp(1, max));
    request.topics.order_by(|one, other| one.name.cmp(&other.name));
    request.topics.dedup_by(|one, other| one.name == other.name);

    if let Some(cursor) = &request.cursor {
        request.topics.retain(|topic| topic.name >= cursor.topic_name);
    }

    let mut parts = by_item(request, |it| &mut it.topics, |_| 1);
    parts.iter_mut().skip(1).for_each(|part| part.body.cursor = None);

    Plan::serve_within(budget, parts, |whole, part, _| {
        whole.topics.extend(part.topics);
        whole.next_cursor = part.next_cursor;
    })
}

/// The number of partitions that still fit on the page.
#[derive(Debug)]
struct PagePartitions(usize);

impl Budget<DescribeTopicPartitionsRequest> for PagePartitions {
    fn prepare(&mut self, part: &mut DescribeTopicPartitionsRequest, version: i16, _is_last: bool) -> i16 {
        part.response_partition_limit = i32::try_from(self.0).unwrap_or(i32::MAX);
        version
    }

    fn charge(&mut self, response: &mut DescribeTopicPartitionsResponse) {
        self.0 = self.0.saturating_sub(response.topics.iter().map(|topic| topic.partitions.len()).sum());
    }

    fn ends_before(&self, next: &DescribeTopicPartitionsRequest, page: &mut DescribeTopicPartitionsResponse) -> bool {
        if self.0 == 0 && page.next_cursor.is_none() {
            let cursor = |topic_name| Cursor { topic_name, partition_index: 0, ..Default::default() };
            page.next_cursor = next.topics.first().map(|topic| cursor(topic.name.clone()));
        }
        page.next_cursor.is_some()
    }
}

impl Api for FindCoordinatorRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| request.coordinator_keys.len(),
        split: |request, _| {
            let parts = by_item(request, |it| &mut it.coordinator_keys, |_| 1);
            Plan::serve(parts, |whole, part, _| whole.coordinators.extend(part.coordinators))
        },
    };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let error_message = error.to_message();
        if version < FIRST_VERSION_WITH_KEYS {
            return Self::Response { error_code, error_message, node_id: -1, port: -1, ..Default::default() };
        }

        let failed = Coordinator { error_code, error_message, node_id: -1, port: -1, ..Default::default() };
        let coordinators = self.coordinator_keys.iter().map(|key| Coordinator { key: key.clone(), ..failed.clone() });
        Self::Response { coordinators: coordinators.collect(), ..Default::default() }
    }
}
