//! DeleteRecords: advances a partition's log start offset (API key 21; KIP-107).
//!
//! | partition state | event | next |
//! |---|---|---|
//! | requested | the leader's log start offset has advanced | waiting for the live followers |
//! | waiting | every live follower has advanced its log start offset | complete |
//! | waiting | the request times out | `REQUEST_TIMED_OUT`; the followers still advance |
//!
//! Waiting for the live followers ensures that deleted records do not reappear when a follower becomes the leader.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{DiskJob, LogId};
use ottla_protocol::messages::delete_records_request::DeleteRecordsPartition;
use ottla_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use ottla_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse, ResponseBody};

use super::{Queries, ResponseIndex};
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{InternalTopic, TopicRef, Viewer, locate_for};
use crate::primitives::time::Mono;
use crate::replica::Replicas;

/// The offset that a client sends to delete all records below the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// One partition of a DeleteRecords request that has not completed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deletion {
    /// The new log start offset.
    pub(super) to: Offset,
    pub(super) request: RequestId,
    pub(super) position: ResponseIndex,
    /// When the request stops waiting for followers.
    pub(super) deadline: Mono,
}

/// The action required for one partition.
enum Action {
    /// The low watermark is already at or above the requested offset.
    Done(Offset),
    /// The leader's log start offset has already reached the requested offset, but a follower's has not. This happens
    /// when a client retries after a timeout.
    AwaitFollowers(LogId, Offset),
    Advance(LogId, Offset),
}

impl Queries {
    /// Starts a DeleteRecords request.
    pub(crate) fn delete_records(
        &mut self,
        request: &Request,
        body: DeleteRecordsRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let id = request.id;
        let mut response = DeleteRecordsResponse::default();
        let deadline = cx.now.mono.plus_ms(body.timeout_ms.max(0).into());
        let mut remaining = 0;
        for (topic_index, topic) in body.topics.into_iter().enumerate() {
            let mut result = DeleteRecordsTopicResult { name: topic.name, ..Default::default() };
            for (index, partition) in topic.partitions.into_iter().enumerate() {
                let mut entry = DeleteRecordsPartitionResult {
                    partition_index: partition.partition_index,
                    low_watermark: -1,
                    ..Default::default()
                };
                let deletion = |to| Deletion { to, request: id, position: (topic_index, index), deadline };
                match plan_deletion(Viewer::of(request), &result.name, &partition, replicas, cx) {
                    Err(code) => entry.error_code = code.code(),
                    Ok(Action::Done(start)) => entry.low_watermark = start.get(),
                    Ok(Action::AwaitFollowers(log, to)) => {
                        self.awaiting_followers.entry(log).or_default().push(deletion(to));
                        remaining += 1;
                    }
                    Ok(Action::Advance(log, to)) => {
                        self.pending_log_starts.entry(log).or_default().push_back(deletion(to));
                        remaining += 1;
                        cx.effects.push(Effect::Disk(DiskJob::AdvanceLogStart(log, to)));
                    }
                }
                result.partitions.push(entry);
            }
            response.topics.push(result);
        }
        self.wait(id, ResponseBody::DeleteRecords(response), remaining, Some(deadline), cx);
    }

    /// Completes the deletions whose requested offset is at or below `lowest`, the partition's current low watermark.
    pub(crate) fn on_low_watermark_changed(&mut self, log: LogId, lowest: Offset, cx: &mut Context<'_>) {
        let Some(awaiting_followers) = self.awaiting_followers.get_mut(&log) else { return };
        let moved: Vec<_> = awaiting_followers.extract_if(.., |deletion| deletion.to <= lowest).collect();
        if awaiting_followers.is_empty() {
            self.awaiting_followers.remove(&log);
        }
        for deletion in moved {
            self.complete_deletion(deletion, Ok(deletion.to), cx);
        }
    }

    /// Returns whether a request is waiting for the followers of a log.
    pub(crate) fn awaits_followers(&self, log: LogId) -> bool {
        self.awaiting_followers.contains_key(&log)
    }

    /// Times out the partitions that are waiting for followers. If the leader's disk job for a partition is still in
    /// flight, that partition gets its result when the job completes. As in Apache Kafka, the timeout limits only the
    /// wait for followers.
    pub(super) fn on_delete_records_timeout(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let mut late = Vec::new();
        self.awaiting_followers.retain(|_, awaiting_followers| {
            late.extend(awaiting_followers.extract_if(.., |deletion| deletion.request == id));
            !awaiting_followers.is_empty()
        });
        for deletion in late {
            self.complete_deletion(deletion, Err(ErrorCode::RequestTimedOut), cx);
        }
    }
}

fn plan_deletion(
    viewer: Viewer<'_>,
    topic: &str,
    partition: &DeleteRecordsPartition,
    replicas: &Replicas,
    cx: &Context<'_>,
) -> Result<Action, ErrorCode> {
    let log = locate_for(viewer, cx.image, TopicRef::Name(topic), partition.partition_index)?;
    if let Some(internal) = InternalTopic::by_name(topic, cx.config) {
        return Err(internal.delete_records_error());
    }
    let replica = replicas.get_leader(log, None)?;
    if !replica.config.log.cleanup_policy.delete {
        return Err(ErrorCode::PolicyViolation);
    }
    let high_watermark = replica.high_watermark();
    let to = match partition.offset {
        HIGH_WATERMARK => high_watermark,
        offset => Offset::from_wire(offset).ok_or(ErrorCode::OffsetOutOfRange)?,
    };
    if to > high_watermark {
        return Err(ErrorCode::OffsetOutOfRange);
    }
    let low_watermark = replica.lowest_log_start();
    if to <= low_watermark {
        return Ok(Action::Done(low_watermark));
    }
    if to <= replica.log_start_offset() {
        return Ok(Action::AwaitFollowers(log, to));
    }
    Ok(Action::Advance(log, to))
}

pub(super) fn set_result(
    response: &mut DeleteRecordsResponse,
    position: ResponseIndex,
    result: Result<Offset, ErrorCode>,
) {
    let (topic, partition) = position;
    let entry = &mut response.topics[topic].partitions[partition];
    match result {
        Ok(start) => entry.low_watermark = start.get(),
        Err(code) => entry.error_code = code.code(),
    }
}
