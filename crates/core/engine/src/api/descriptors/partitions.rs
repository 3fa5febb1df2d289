//! The APIs that inspect or trim the logs of a list of partitions.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use ottla_protocol::messages::describe_producers_response::{PartitionResponse, TopicResponse};
use ottla_protocol::messages::list_offsets_request::ListOffsetsPartition;
use ottla_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use ottla_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use ottla_protocol::messages::{
    DeleteRecordsRequest, DescribeProducersRequest, ListOffsetsRequest, OffsetForLeaderEpochRequest,
};

use crate::api::lists::{append_topics, by_partition, by_partition_keeping_pairs, nested};
use crate::api::parts::Plan;
use crate::api::{Api, ApiError, Size};

impl Api for ListOffsetsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())),
        split: |mut request, _| {
            request.topics.iter_mut().for_each(|topic| pair_duplicates(&mut topic.partitions));

            let parts = by_partition_keeping_pairs(
                request,
                |it| &mut it.topics,
                |topic| &mut topic.partitions,
                |one, next| one.partition_index == next.partition_index,
            );
            Plan::serve(parts, |whole, part, continues| {
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let failed =
            |partition_index| ListOffsetsPartitionResponse { partition_index, error_code, ..Default::default() };
        let topics = self.topics.iter().map(|topic| ListOffsetsTopicResponse {
            name: topic.name.clone(),
            partitions: topic.partitions.iter().map(|it| failed(it.partition_index)).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

/// Keeps exactly two entries for each duplicated partition, side by side, where the partition first appears. The two
/// entries stay in one part of the split request, so the handler sees the duplicate and returns a single error.
fn pair_duplicates(partitions: &mut Vec<ListOffsetsPartition>) {
    let mut times = OrdMap::<i32, u32>::new();
    for partition in &*partitions {
        *times.entry(partition.partition_index).or_default() += 1;
    }

    for partition in core::mem::take(partitions) {
        match times.remove(&partition.partition_index) {
            Some(1) => partitions.push(partition),
            Some(_) => partitions.extend([partition.clone(), partition]),
            None => {}
        }
    }
}

impl Api for OffsetForLeaderEpochRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partitions);
            Plan::serve(parts, |whole, part, continues| {
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let failed = |partition| EpochEndOffset { partition, error_code: error.code.code(), ..Default::default() };
        let topics = self.topics.iter().map(|topic| OffsetForLeaderTopicResult {
            topic: topic.topic.clone(),
            partitions: topic.partitions.iter().map(|it| failed(it.partition)).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

impl Api for DescribeProducersRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partition_indexes.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partition_indexes);
            Plan::serve(parts, |whole, part, continues| {
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let failed = |partition_index: &i32| PartitionResponse {
            partition_index: *partition_index,
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        };

        let topics = self.topics.iter().map(|topic| TopicResponse {
            name: topic.name.clone(),
            partitions: topic.partition_indexes.iter().map(failed).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

impl Api for DeleteRecordsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partitions);
            Plan::serve(parts, |whole, part, continues| {
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let failed = |partition_index| DeleteRecordsPartitionResult {
            partition_index,
            low_watermark: -1,
            error_code: error.code.code(),
            ..Default::default()
        };

        let topics = self.topics.iter().map(|topic| DeleteRecordsTopicResult {
            name: topic.name.clone(),
            partitions: topic.partitions.iter().map(|it| failed(it.partition_index)).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}
