//! DescribeShareGroupOffsets (API key 90, versions 0-1): the start offset of each share-partition, and its lag.
//!
//! The lag is the high watermark, minus the start offset, minus the records above it that are done (KIP-1226). The
//! state is read first, from the share coordinator, and then the high watermark, from the partition's leader.

use alloc::boxed::Box;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_extension::tags::IDLE_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, PartitionId, TopicId};
use ottla_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_protocol::messages::describe_share_group_offsets_response::{
    DescribeShareGroupOffsetsResponseGroup as GroupResult,
    DescribeShareGroupOffsetsResponsePartition as PartitionResult,
    DescribeShareGroupOffsetsResponseTopic as TopicResult,
};
use ottla_protocol::messages::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse};

use super::GroupCoordinator;
use super::backlogs::Purpose;
use super::lag_responses::PendingLag;
use super::reads::Visibility;
use super::share::check_enabled;
use crate::calls::persister::{OffsetsEntry, SharePartitionKey, StateOperation, StateOutcome, StateRequester};
use crate::context::Context;
use crate::coordinators::group::share::{Share, ShareGroup};
use crate::interface::input::Request;
use crate::metadata::Image;

/// How long a query is retried while the partition's leadership is moving.
const RETRY_TIMEOUT_MS: i64 = 500;

impl GroupCoordinator {
    pub(super) fn describe_share_offsets(
        &mut self,
        request: &Request,
        body: &DescribeShareGroupOffsetsRequest,
        cx: &mut Context<'_>,
    ) {
        if !check_enabled(request, body, cx) {
            return;
        }

        let mut response = DescribeShareGroupOffsetsResponse::default();
        let mut reads = Vec::new();
        for (group_index, requested) in body.groups.iter().enumerate() {
            let found = self.group(&requested.group_id, Visibility::Latest, cx);
            let group = found.ok().flatten().and_then(|group| group.members.get::<Share>());
            let mut topics = found.map(|_| unknown_offsets(requested, group, cx.image)).unwrap_or_default();
            if let Ok(Some(group)) = found {
                let idle_ms_in = group.idle_ms(cx);
                for topic in &mut topics {
                    if let idle_ms @ 1.. = idle_ms_in(&topic.topic_name) {
                        IDLE_TAG.write(&idle_ms, &mut topic.unknown_tagged_fields);
                    }
                }
            }

            let id: Arc<str> = requested.group_id.as_str().into();
            for (topic_index, topic) in topics.iter().enumerate() {
                let Some(initialized) = group.and_then(|group| group.initialized_of(topic.topic_id)) else { continue };
                for (index, result) in topic.partitions.iter().enumerate() {
                    let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(result.partition_index) };
                    if initialized.contains(&log.partition) {
                        let entry = OffsetsEntry { request: request.id, position: [group_index, topic_index, index] };
                        let key = SharePartitionKey { group: id.clone(), log };
                        reads.push((StateRequester::Offsets(entry), key, StateOperation::ReadSummary));
                    }
                }
            }

            let group_id = requested.group_id.clone();
            let error_code = found.err().map_or(0, ErrorCode::code);
            response.groups.push(GroupResult { group_id, topics, error_code, ..Default::default() });
        }

        if let Some(response) = self.shared.lag.responses.insert(request.id, response, reads.len()) {
            cx.respond(request.id, response.into());
        }
        self.shared.share_changes.unsubmitted.append(&mut reads);
    }

    /// Handles the summary of a share-partition's state.
    pub(crate) fn on_state_summary(&mut self, entry: OffsetsEntry, outcome: StateOutcome, cx: &mut Context<'_>) {
        let lag = &mut self.shared.lag;
        let log = outcome.key.log;
        let mut result = unknown_offset(log.partition.get());
        let state = match outcome.result {
            Ok(state) => state,
            // Clients retry only after an error of the whole group.
            Err(ErrorCode::CoordinatorNotAvailable) => {
                let fail = |group: &mut GroupResult| group.error_code = ErrorCode::CoordinatorLoadInProgress.code();
                return lag.update(entry, fail, cx);
            }
            Err(code) => return lag.complete(entry, result, Err(code), cx),
        };

        result.start_offset = state.start_offset.map_or(-1, |it| it.get());
        result.leader_epoch = outcome.leader_epoch.get();

        let delivery_complete_count = state.delivery_complete_count;
        match cx.image.topics.by_id(log.topic_id) {
            Some(topic) if result.start_offset >= 0 && delivery_complete_count >= 0 => {
                let deadline = cx.now.mono.plus_ms(RETRY_TIMEOUT_MS);
                let pending = Box::new(PendingLag { entry, result, delivery_complete_count, deadline });
                self.shared.query_backlog(Purpose::ShareLag(pending), log, topic.name.clone());
            }
            Some(_) | None => lag.complete(entry, result, Ok(-1), cx),
        }
    }
}

/// Returns a result without an offset for each requested partition. No topics stands for all that the group has.
fn unknown_offsets(
    requested: &DescribeShareGroupOffsetsRequestGroup,
    group: Option<&ShareGroup>,
    image: &Image,
) -> Vec<TopicResult> {
    let topic = |name: &str, topic_id: TopicId, partitions| TopicResult {
        topic_name: name.to_string(),
        topic_id,
        partitions,
        ..Default::default()
    };

    match &requested.topics {
        Some(topics) => {
            let topics = topics.iter().map(|requested| {
                let id = image.topics.by_name(&requested.topic_name).map(|known| known.id).unwrap_or_default();
                topic(&requested.topic_name, id, requested.partitions.iter().copied().map(unknown_offset).collect())
            });
            topics.collect()
        }
        None => {
            let topics = group.into_iter().flat_map(ShareGroup::initialized).filter_map(|(id, partitions)| {
                let partitions = partitions.iter().map(|partition| unknown_offset(partition.get()));
                Some(topic(&image.topics.by_id(id)?.name, id, partitions.collect()))
            });
            topics.collect()
        }
    }
}

fn unknown_offset(partition_index: i32) -> PartitionResult {
    PartitionResult { partition_index, start_offset: -1, lag: -1, ..Default::default() }
}
