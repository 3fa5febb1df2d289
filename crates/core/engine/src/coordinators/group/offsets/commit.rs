//! OffsetCommit (API key 8): per-partition validation and record creation.
//!
//! The group checks whether the sender may commit at all. This module validates each partition independently, so an
//! error in one does not affect the others.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_extension::tags::OWN_COMMIT_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::{OffsetCommitKey, OffsetCommitRequest, OffsetCommitResponse, OffsetCommitValue};

use crate::metadata::{Image, TopicIds, Viewer};

/// The result of validating a request.
#[derive(Debug, Clone, PartialEq)]
pub struct Admission {
    /// The records to write.
    pub records: Vec<GroupRecord>,
    /// The error of each partition that has no record, with its position among all partitions of the request.
    pub rejections: Vec<(usize, ErrorCode)>,
}

/// What the response to a request is built from, once the result of its write is known.
#[derive(Debug)]
pub struct PendingResponse {
    /// The request's topics.
    pub topics: Vec<OffsetCommitRequestTopic>,
    /// See [`Admission::rejections`].
    pub rejections: Vec<(usize, ErrorCode)>,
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
    let mut rejections = Vec::new();
    for topic in &request.topics {
        let found = viewer.find(image, TopicIds::OFFSET_COMMIT.topic(version, &topic.name, topic.topic_id));
        let is_own_in_copy = found.is_ok_and(|found| viewer.check_write(image, &found.name).is_err());
        let to_record = |partition: &OffsetCommitRequestPartition| -> Result<GroupRecord, ErrorCode> {
            let found = found?;
            let located = found.log(partition.partition_index)?;
            let metadata = partition.committed_metadata.clone().unwrap_or_default();
            if metadata.encode_utf16().count() > max_metadata as usize {
                return Err(ErrorCode::OffsetMetadataTooLarge);
            }

            let key = OffsetCommitKey {
                group: request.group_id.clone(),
                topic: String::from(&*found.name),
                partition: partition.partition_index,
                ..Default::default()
            };

            let known_loss = found.partition(located.partition).map(|it| it.losses.latest()).unwrap_or_default();
            let mut value = OffsetCommitValue {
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
            if is_own_in_copy {
                OWN_COMMIT_TAG.mark(&mut value.unknown_tagged_fields);
            }
            Ok(GroupRecord::OffsetCommit(key, Some(value)))
        };

        for partition in &topic.partitions {
            match to_record(partition) {
                Ok(record) => records.push(record),
                Err(code) => rejections.push((records.len() + rejections.len(), code)),
            }
        }
    }

    Admission { records, rejections }
}

impl PendingResponse {
    /// Builds the response. `result` is that of the write, and applies to every partition that has not been rejected.
    #[must_use]
    pub fn build(self, result: Result<(), ErrorCode>) -> OffsetCommitResponse {
        let of_write = result.err().unwrap_or(ErrorCode::None);
        let mut rejections = self.rejections.into_iter().peekable();
        let mut position = 0;

        let mut topics = Vec::with_capacity(self.topics.len());
        for OffsetCommitRequestTopic { name, topic_id, partitions: requested, .. } in self.topics {
            let mut partitions = Vec::with_capacity(requested.len());
            for &OffsetCommitRequestPartition { partition_index, .. } in &requested {
                let rejection = rejections.next_if(|(rejected, _)| *rejected == position);
                let error_code = rejection.map_or(of_write, |(_, code)| code).code();
                partitions.push(OffsetCommitResponsePartition { partition_index, error_code, ..Default::default() });
                position += 1;
            }

            topics.push(OffsetCommitResponseTopic { name, topic_id, partitions, ..Default::default() });
        }

        OffsetCommitResponse { topics, ..Default::default() }
    }
}
