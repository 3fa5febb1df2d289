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

use ottla_extension::mirror::Access;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::delete_records_request::DeleteRecordsPartition;
use ottla_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use ottla_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse, ResponseBody};

use super::{Queries, ResponseIndex};
use crate::context::Context;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{InternalTopic, TopicRef, Viewer, locate_for};
use crate::primitives::time::Mono;
use crate::replica::{Followers, Proposer, Replicas};

/// The offset that a client sends to delete all records below the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// One partition of a DeleteRecords request that has not completed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deletion {
    /// The new log start offset.
    to: Offset,
    request: RequestId,
    position: ResponseIndex,
    /// When the request stops waiting for followers.
    deadline: Mono,
    /// Whether the leader's own log start offset has reached `to`.
    is_saved: bool,
}

/// The action required for one partition.
enum Action {
    /// The low watermark is already at or above the requested offset.
    Done(Offset),
    Propose(LogId, Offset),
}

impl Queries {
    /// Starts a DeleteRecords request.
    pub(crate) fn delete_records(
        &mut self,
        request: &Request,
        body: DeleteRecordsRequest,
        replicas: &mut Replicas,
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

                match plan_deletion(Viewer::of(request), &result.name, &partition, replicas, cx) {
                    Err(code) => entry.error_code = code.code(),
                    Ok(Action::Done(start)) => entry.low_watermark = start.get(),
                    Ok(Action::Propose(log, to)) => {
                        let replica = replicas.get_mut(log).expect("the plan has found the replica");
                        replica.propose_log_start(Proposer::DeleteRecords, to, cx.effects);

                        let is_saved = to <= replica.log_start_offset();
                        let deletion = Deletion { to, request: id, position: (topic_index, index), deadline, is_saved };
                        self.deletions.entry(log).or_default().push(deletion);
                        remaining += 1;
                    }
                }

                result.partitions.push(entry);
            }

            response.topics.push(result);
        }

        self.wait(id, ResponseBody::DeleteRecords(response), remaining, Some(deadline), cx);
    }

    /// Completes the deletions that a partition's low watermark has reached.
    pub(crate) fn advance_deletions(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(deletions) = self.deletions.get_mut(&log) else { return };
        let Some(replica) = replicas.get(log) else { return };
        for deletion in deletions {
            deletion.is_saved = deletion.to <= replica.log_start_offset();
        }

        let low_watermark = replica.low_watermark(Followers::Live, cx.image.partition(log), cx.may_be_fenced);
        self.complete_deletions(log, |it| it.to <= low_watermark, Ok(low_watermark), cx);

        let now = cx.now.mono;
        self.complete_deletions(log, |it| it.is_saved && it.deadline <= now, Err(ErrorCode::RequestTimedOut), cx);
    }

    /// Fails the deletions of a log that was deleted, went offline or lost leadership.
    pub(crate) fn fail_deletions(&mut self, log: LogId, code: ErrorCode, cx: &mut Context<'_>) {
        self.complete_deletions(log, |_| true, Err(code), cx);
    }

    /// Fails the deletions that wait for the leader's disk. As after a timeout, they may still take effect.
    pub(crate) fn fail_unsaved_deletions(&mut self, log: LogId, code: ErrorCode, cx: &mut Context<'_>) {
        self.complete_deletions(log, |it| !it.is_saved, Err(code), cx);
    }

    /// Times out the partitions that are waiting for followers. If the leader's disk job for a partition is still in
    /// flight, that partition gets its result when the job completes. As in Apache Kafka, the timeout limits only the
    /// wait for followers.
    pub(super) fn on_delete_records_timeout(&mut self, id: RequestId, replicas: &Replicas, cx: &mut Context<'_>) {
        for log in self.deletions.keys().copied().collect::<Vec<_>>() {
            // No event reports that the low watermark counts again once the controller is back in contact.
            self.advance_deletions(log, replicas, cx);
            self.complete_deletions(log, |it| it.is_saved && it.request == id, Err(ErrorCode::RequestTimedOut), cx);
        }
    }

    fn complete_deletions(
        &mut self,
        log: LogId,
        is_complete: impl Fn(&Deletion) -> bool,
        result: Result<Offset, ErrorCode>,
        cx: &mut Context<'_>,
    ) {
        let Some(deletions) = self.deletions.get_mut(&log) else { return };
        let completed: Vec<_> = deletions.extract_if(.., |deletion| is_complete(deletion)).collect();
        if deletions.is_empty() {
            self.deletions.remove(&log);
        }

        for deletion in completed {
            self.complete_partition(deletion.request, cx, |body| {
                let ResponseBody::DeleteRecords(response) = body else { unreachable!("only DeleteRecords deletes") };
                set_result(response, deletion.position, result);
            });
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
    viewer.check_write(cx.image, topic)?;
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

    let low_watermark = replica.low_watermark(Followers::Live, cx.image.partition(log), cx.may_be_fenced);
    // No follower confirms these two results, and a successor may have a higher high watermark.
    let depends_on_high_watermark = to > high_watermark || (partition.offset == HIGH_WATERMARK && to <= low_watermark);
    if depends_on_high_watermark && replica.may_have_successor(cx.may_be_fenced) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }

    if to > high_watermark {
        return Err(ErrorCode::OffsetOutOfRange);
    }

    // The groups that have moved to a readable copy are unknown to its source, whose retention the mirror passes on.
    let is_retention = cx.image.configs.access(topic) == Some(Access::Readable);
    let held_from = if is_retention { replica.held_from(cx.now.mono) } else { None };
    let to = held_from.map_or(to, |held_from| held_from.min(to));
    if to <= low_watermark {
        return Ok(Action::Done(low_watermark));
    }

    Ok(Action::Propose(log, to))
}

fn set_result(response: &mut DeleteRecordsResponse, position: ResponseIndex, result: Result<Offset, ErrorCode>) {
    let (topic, partition) = position;
    let entry = &mut response.topics[topic].partitions[partition];
    match result {
        Ok(start) => entry.low_watermark = start.get(),
        Err(code) => entry.error_code = code.code(),
    }
}
