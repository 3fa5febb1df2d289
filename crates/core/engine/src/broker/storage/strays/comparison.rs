//! Finds out which records of a stray the leader's log has, or has had.
//!
//! Two logs that have the same batch at the same offset and leader epoch are equal up to that batch (KIP-101).
//!
//! 1. OffsetForLeaderEpoch shows whether the leader's history reaches the end of the stray.
//! 2. If so, a Fetch of the stray's last batch confirms it, because epochs can be reused after a loss of metadata. A
//!    batch that retention, tiering or compaction has since removed from the leader's local log is not missed.
//! 3. If not, the stray ends with records that were never committed, or that the partition has lost. Its last segment
//!    stays. The earlier ones are redundant if the leader has the first batch of that segment.
//! 4. What stays is deleted as far as the partition's start advances, which ListOffsets shows.

use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{DEBUGGING_REPLICA_ID, EARLIEST_TIMESTAMP};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::offset_for_leader_epoch_response::EpochEndOffset;
use ottla_protocol::messages::{
    FetchRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest, RequestBody, ResponseBody,
};
use ottla_protocol::records::{BatchHeader, parse_header};
use ottla_storage_api::log::{StrayLog, StrayPart};

/// What to do next about a stray.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    Send(Query),
    Delete(StrayPart),
    Keep,
}

/// A request to the leader.
#[derive(Debug, Clone, Copy)]
pub(super) enum Query {
    /// The end of the leader epoch of the stray's last batch.
    EpochEnd(BatchHeader),
    /// The leader's version of one of the stray's batches.
    Batch(BatchHeader, StrayPart),
    /// The log start offset.
    Start,
}

impl Step {
    pub(super) const fn first(stray: &StrayLog) -> Self {
        match stray.last_batch {
            None => Self::Delete(StrayPart::All),
            Some(last) if last.leader_epoch.is_some() => Self::Send(Query::EpochEnd(last)),
            Some(_) => Self::Keep,
        }
    }

    /// Returns the step for a stray whose last batch the leader has never had.
    const fn after_divergence(stray: &StrayLog) -> Self {
        match stray.last_segment_start {
            Some(batch) => Self::Send(Query::Batch(batch, StrayPart::EarlierSegments)),
            None => Self::Keep,
        }
    }
}

impl Query {
    /// Only the leader of `current_epoch` serves the request, so this broker's metadata must be current.
    pub(super) fn request(self, log: LogId, topic: &str, current_epoch: LeaderEpoch, broker_epoch: i64) -> RequestBody {
        let partition = log.partition.get();
        let current_leader_epoch = current_epoch.get();

        match self {
            Self::EpochEnd(batch) => {
                let leader_epoch = batch.leader_epoch.map_or(-1, LeaderEpoch::get);
                let partitions = vec![OffsetForLeaderPartition {
                    partition,
                    current_leader_epoch,
                    leader_epoch,
                    ..Default::default()
                }];

                let topics = vec![OffsetForLeaderTopic { topic: topic.into(), partitions, ..Default::default() }];
                OffsetForLeaderEpochRequest { replica_id: DEBUGGING_REPLICA_ID, topics, ..Default::default() }.into()
            }
            // Like the fetch of a repair, this returns only committed records, and at least one batch.
            Self::Batch(batch, _) => {
                let partitions = vec![FetchPartition {
                    partition,
                    current_leader_epoch,
                    fetch_offset: batch.base_offset.get(),
                    partition_max_bytes: 1,
                    ..Default::default()
                }];

                let topics = vec![FetchTopic { topic_id: log.topic_id, partitions, ..Default::default() }];
                let replica_state = ReplicaState {
                    replica_id: DEBUGGING_REPLICA_ID,
                    replica_epoch: broker_epoch,
                    ..Default::default()
                };
                FetchRequest { replica_state, max_bytes: 1, topics, ..Default::default() }.into()
            }
            Self::Start => {
                let partitions = vec![ListOffsetsPartition {
                    partition_index: partition,
                    current_leader_epoch,
                    timestamp: EARLIEST_TIMESTAMP,
                    ..Default::default()
                }];

                let topics = vec![ListOffsetsTopic { name: topic.into(), partitions, ..Default::default() }];
                ListOffsetsRequest { replica_id: DEBUGGING_REPLICA_ID, topics, ..Default::default() }.into()
            }
        }
    }

    /// Returns `None` if the response decides nothing, so that the comparison has to be repeated.
    pub(super) fn judge(self, stray: &StrayLog, response: &ResponseBody) -> Option<Step> {
        match (self, response) {
            (Self::EpochEnd(last), ResponseBody::OffsetForLeaderEpoch(response)) => {
                judge_epoch_end(stray, &last, response.topics.first()?.partitions.first()?)
            }
            (Self::Batch(batch, part), ResponseBody::Fetch(response)) => {
                let found = find(&batch, response.responses.first()?.partitions.first()?)?;
                Some(match (found, part) {
                    (Found::Same, _) | (Found::Removed, StrayPart::All) => Step::Delete(part),
                    (Found::Different, StrayPart::All) => Step::after_divergence(stray),
                    (Found::Different | Found::Removed, StrayPart::EarlierSegments | StrayPart::Below(_)) => Step::Keep,
                })
            }
            (Self::Start, ResponseBody::ListOffsets(response)) => {
                let found = response.topics.first()?.partitions.first().filter(|found| found.error_code == 0)?;
                let start = Offset::from_wire(found.offset)?;

                let has_later_record = stray.last_batch.is_some_and(|last| last.next_offset() > start);
                Some(Step::Delete(if has_later_record { StrayPart::Below(start) } else { StrayPart::All }))
            }
            _ => None,
        }
    }
}

fn judge_epoch_end(stray: &StrayLog, last: &BatchHeader, end: &EpochEndOffset) -> Option<Step> {
    if end.error_code != ErrorCode::None.code() {
        return None;
    }

    let has_epoch = LeaderEpoch::from_wire(end.leader_epoch) == last.leader_epoch;
    if has_epoch && end.end_offset >= last.next_offset().get() {
        Some(Step::Send(Query::Batch(*last, StrayPart::All)))
    } else {
        Some(Step::after_divergence(stray))
    }
}

/// What the leader has at the offset of a stray's batch.
#[derive(Debug, Clone, Copy)]
enum Found {
    Same,
    /// The offset is outside its local log, or has been compacted away.
    Removed,
    Different,
}

fn find(batch: &BatchHeader, data: &PartitionData) -> Option<Found> {
    if data.error_code == ErrorCode::OffsetOutOfRange.code() {
        return Some(Found::Removed);
    }
    if data.error_code != ErrorCode::None.code() {
        return None;
    }

    let fetched = parse_header(data.records.as_ref()?.in_memory()?).ok()?;
    if fetched.base_offset >= batch.next_offset() {
        return Some(Found::Removed);
    }

    // Compaction keeps a batch's offsets and producer. It removes records, or sets the delete horizon.
    let identity = |it: &BatchHeader| (it.base_offset, it.last_offset_delta, it.leader_epoch, it.producer_id);
    let is_compacted = fetched.record_count < batch.record_count
        || (fetched.attributes != batch.attributes && fetched.max_timestamp == batch.max_timestamp);
    let is_same = identity(&fetched) == identity(batch) && (fetched.crc == batch.crc || is_compacted);
    Some(if is_same { Found::Same } else { Found::Different })
}
