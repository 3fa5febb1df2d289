//! The requests that fill a hidden topic, which a restore and a mirror share (ADR 0028). All of them can be repeated.

use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{OffsetCommitRequest, ProduceRequest};

pub use super::mirror::RESTORE_ID_PREFIX;
use super::tags::PREVIOUS_END_TAG;

/// Turns a `random` id into that of a topic which brings the topic `deleted` back. Its second half is the first half of
/// the deleted id, so the metadata shows that the deletion has been undone, without a record or a config for that.
#[must_use]
pub const fn restored_topic_id(random: TopicId, deleted: TopicId) -> TopicId {
    TopicId::from_u128((random.as_u128() >> 64 << 64) | (deleted.as_u128() >> 64))
}

/// Returns whether `id` is a [`restored_topic_id`] of the topic `deleted`.
#[must_use]
pub fn is_restore_of(id: TopicId, deleted: TopicId) -> bool {
    id == restored_topic_id(id, deleted)
}

/// The batches of one append.
#[derive(Debug, Clone, Default)]
pub struct Chunk {
    /// From the end of the previous chunk, or 0, to the end of the last batch.
    pub offsets: Range<Offset>,
    /// Whole batches, with their offsets. Without any, the leader responds once its whole log is committed, and returns
    /// the end offset as the base offset.
    pub batches: Bytes,
}

/// Returns the request that appends one chunk to each log. It needs version 13, and the topics' restore id.
pub fn append_request<'a>(chunks: impl IntoIterator<Item = (LogId, &'a Chunk)>, timeout_ms: i32) -> ProduceRequest {
    let mut topic_data = Vec::<TopicProduceData>::new();
    for (log, chunk) in chunks {
        let records = Some(chunk.batches.clone().into());
        let mut data = PartitionProduceData { index: log.partition.get(), records, ..Default::default() };
        PREVIOUS_END_TAG.write(&chunk.offsets.start, &mut data.unknown_tagged_fields);

        match topic_data.last_mut() {
            Some(topic) if topic.topic_id == log.topic_id => topic.partition_data.push(data),
            Some(_) | None => {
                let partition_data = vec![data];
                topic_data.push(TopicProduceData { topic_id: log.topic_id, partition_data, ..Default::default() });
            }
        }
    }

    ProduceRequest { acks: -1, timeout_ms, topic_data, ..Default::default() }
}

/// Returns the request that commits a group's offsets, each with its metadata. It needs version 10.
///
/// The offsets have no leader epoch, because the topic has its own epochs. With a higher one, the Java consumer would
/// wait for newer metadata forever.
pub fn commit_request<'a>(
    group: &str,
    offsets: impl IntoIterator<Item = (TopicId, PartitionId, Offset, &'a str)>,
) -> OffsetCommitRequest {
    let mut topics = Vec::<OffsetCommitRequestTopic>::new();
    for (topic_id, partition, offset, metadata) in offsets {
        let commit = OffsetCommitRequestPartition {
            partition_index: partition.get(),
            committed_offset: offset.get(),
            committed_metadata: Some(metadata.to_owned()),
            ..Default::default()
        };

        match topics.last_mut() {
            Some(topic) if topic.topic_id == topic_id => topic.partitions.push(commit),
            Some(_) | None => {
                topics.push(OffsetCommitRequestTopic { topic_id, partitions: vec![commit], ..Default::default() });
            }
        }
    }

    OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }
}
