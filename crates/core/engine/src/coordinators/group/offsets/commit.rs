//! OffsetCommit (API key 8): per-partition validation and record creation.
//!
//! The group checks whether the sender may commit at all. This module validates each partition independently, so an
//! error in one does not affect the others.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::offset_commit_request::OffsetCommitRequestPartition;
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::{OffsetCommitKey, OffsetCommitRequest, OffsetCommitResponse, OffsetCommitValue};

use crate::metadata::{Image, TopicIds, Viewer, locate_for};

/// The result of validating a request.
#[derive(Debug, Clone, PartialEq)]
pub struct Admission {
    /// The response to send once the records are committed.
    pub response: OffsetCommitResponse,
    /// The records to write.
    pub records: Vec<GroupRecord>,
}

/// Validates a request and builds its records. `max_metadata` is the value of `offset.metadata.max.bytes`. Despite the
/// property's name, the limit is in UTF-16 code units, as in Kafka.
#[must_use]
pub fn admit(
    request: &OffsetCommitRequest,
    version: i16,
    viewer: Viewer<'_>,
    image: &Image,
    max_metadata: u32,
    now: Timestamp,
) -> Admission {
    let expire_timestamp =
        if request.retention_time_ms < 0 { -1 } else { now.get().saturating_add(request.retention_time_ms) };

    let mut records = Vec::with_capacity(request.topics.iter().map(|topic| topic.partitions.len()).sum());
    let mut topics = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let named = TopicIds::OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id);
        let to_record = |partition: &OffsetCommitRequestPartition| -> Result<GroupRecord, ErrorCode> {
            let located = locate_for(viewer, image, named, partition.partition_index)?;
            let metadata = partition.committed_metadata.clone().unwrap_or_default();
            if metadata.encode_utf16().count() > max_metadata as usize {
                return Err(ErrorCode::OffsetMetadataTooLarge);
            }

            let topic =
                image.topics.by_id(located.topic_id).map_or_else(String::new, |topic| String::from(&*topic.name));
            let key = OffsetCommitKey {
                group: request.group_id.clone(),
                topic,
                partition: partition.partition_index,
                ..Default::default()
            };

            let known_loss = image.partition(located).map(|partition| partition.losses.latest()).unwrap_or_default();
            let value = OffsetCommitValue {
                offset: partition.committed_offset,
                // Drop the leader epoch if there is an expiry timestamp, since no record version stores both. Nothing
                // is lost, because no request version has both a retention time and a leader epoch.
                leader_epoch: if expire_timestamp == -1 { partition.committed_leader_epoch } else { -1 },
                metadata,
                commit_timestamp: now.get(),
                expire_timestamp,
                topic_id: if expire_timestamp == -1 { located.topic_id } else { Default::default() },
                unknown_tagged_fields: known_loss.to_fields(),
            };
            Ok(GroupRecord::OffsetCommit(key, Some(value)))
        };

        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in &topic.partitions {
            let mut response =
                OffsetCommitResponsePartition { partition_index: partition.partition_index, ..Default::default() };
            match to_record(partition) {
                Ok(record) => records.push(record),
                Err(code) => response.error_code = code.code(),
            }

            partitions.push(response);
        }

        let name = topic.name.clone();
        topics.push(OffsetCommitResponseTopic { name, topic_id: topic.topic_id, partitions, ..Default::default() });
    }

    Admission { response: OffsetCommitResponse { topics, ..Default::default() }, records }
}

/// Sets `code` on every partition in `response` that passed validation. Partitions that were already rejected keep
/// their own error.
pub fn fail_admitted(response: &mut OffsetCommitResponse, code: ErrorCode) {
    let partitions = response.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    for partition in partitions.filter(|partition| partition.error_code == 0) {
        partition.error_code = code.code();
    }
}
