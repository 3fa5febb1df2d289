//! The APIs for committed offsets.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use ottla_protocol::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use ottla_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
};
use ottla_protocol::messages::{OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, OffsetFetchResponse};

use crate::api::lists::{append_topics, by_item, by_partition, nested};
use crate::api::parts::{Budget, Continues, Part, Plan};
use crate::api::{Api, ApiError, ENTRIES_PER_STEP, Size};

/// The maximum size of the partition entries in an OffsetFetch response, in bytes. A request can list one group many
/// times, and the response repeats its offset metadata each time.
pub(crate) const MAX_OFFSET_FETCH_BYTES: usize = 64 * 1024 * 1024;

/// The first OffsetFetch version with a top-level error code.
const FIRST_VERSION_WITH_ERROR_CODE: i16 = 2;
/// The first OffsetFetch version that fetches the offsets of several groups (KIP-709).
const FIRST_VERSION_WITH_GROUPS: i16 = 8;

impl Api for OffsetCommitRequest {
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
        let error_code = error.code.code();
        let failed =
            |partition_index| OffsetCommitResponsePartition { partition_index, error_code, ..Default::default() };
        let topics = self.topics.iter().map(|topic| OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(|it| failed(it.partition_index)).collect(),
            ..Default::default()
        });
        Self::Response { topics: topics.collect(), ..Default::default() }
    }
}

impl Api for OffsetDeleteRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partitions);
            Plan::serve(parts, |whole, part, continues| {
                // A group-level error in any part applies to the whole request.
                if whole.error_code == 0 {
                    whole.error_code = part.error_code;
                }
                append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
            })
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), ..Default::default() }
    }
}

impl Api for OffsetFetchRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| {
            nested(request.topics.iter().flatten().map(|topic| topic.partition_indexes.len()))
                + nested(request.groups.iter().map(group_cost))
        },
        split: |request, _| Plan::serve_within(RemainingBytes(MAX_OFFSET_FETCH_BYTES), split(request), merge),
    };

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();
        let failed = |group: &OffsetFetchRequestGroup| OffsetFetchResponseGroup {
            group_id: group.group_id.clone(),
            error_code,
            ..Default::default()
        };
        if version >= FIRST_VERSION_WITH_GROUPS {
            return OffsetFetchResponse { groups: self.groups.iter().map(failed).collect(), ..Default::default() };
        }

        let group = to_batched_group(self.clone());
        single_group_offsets(&group, failed(&group), version)
    }
}

fn group_cost(group: &OffsetFetchRequestGroup) -> usize {
    nested(group.topics.iter().flatten().map(|topic| topic.partition_indexes.len()))
}

/// Splits an OffsetFetch request: by partition before version 8, and by group from version 8 on. A group that is too
/// large for one step is split further by partition.
fn split(mut request: OffsetFetchRequest) -> Vec<Part<OffsetFetchRequest>> {
    if request.topics.as_ref().is_some_and(|topics| !topics.is_empty()) {
        return by_partition(request, |it| it.topics.get_or_insert_default(), |topic| &mut topic.partition_indexes);
    }

    let mut groups = core::mem::take(&mut request.groups).into_iter().peekable();
    let with_groups = |groups| OffsetFetchRequest { groups, ..request.clone() };
    let mut parts = Vec::new();
    while groups.peek().is_some() {
        let small: Vec<_> = core::iter::from_fn(|| groups.next_if(|it| group_cost(it) <= ENTRIES_PER_STEP)).collect();
        if !small.is_empty() {
            parts.extend(by_item(with_groups(small), |it| &mut it.groups, |group| group_cost(group).max(1)));
        }

        let Some(large) = groups.next() else { break };
        let pieces = by_partition(large, |it| it.topics.get_or_insert_default(), |it| &mut it.partition_indexes);
        parts.extend(pieces.into_iter().enumerate().map(|(index, Part { body, continues })| Part {
            body: with_groups(Vec::from([body])),
            continues: if index > 0 && continues == Continues::Nothing { Continues::Group } else { continues },
        }));
    }

    parts
}

/// Merges OffsetFetch responses. A group gets either all its offsets or an error, so an error discards the offsets from
/// earlier parts.
fn merge(whole: &mut OffsetFetchResponse, part: OffsetFetchResponse, continues: Continues) {
    if whole.error_code == 0 {
        whole.error_code = part.error_code;
        append_topics(&mut whole.topics, part.topics, continues, |topic| &mut topic.partitions);
    }

    if whole.error_code != 0 {
        whole.topics.clear();
    }

    let mut groups = part.groups.into_iter();
    if continues != Continues::Nothing
        && let Some(last) = whole.groups.last_mut()
        && let Some(more) = groups.next()
        && last.error_code == 0
    {
        if more.error_code == 0 {
            append_topics(&mut last.topics, more.topics, continues, |topic| &mut topic.partitions);
        } else {
            *last = more;
        }
    }

    whole.groups.extend(groups);
}

/// The bytes that an OffsetFetch response may still grow by.
#[derive(Debug)]
struct RemainingBytes(usize);

impl Budget<OffsetFetchRequest> for RemainingBytes {
    fn charge(&mut self, response: &mut OffsetFetchResponse) {
        let of_group = response.topics.iter().flat_map(|topic| &topic.partitions).map(|it| &it.metadata);
        let topics = response.groups.iter().flat_map(|group| &group.topics);
        let of_groups = topics.flat_map(|topic| &topic.partitions).map(|it| &it.metadata);
        let sizes = of_group.chain(of_groups).map(|text| offset_entry_bytes(text.as_deref().unwrap_or_default()));
        self.0 = self.0.saturating_sub(sizes.sum());
    }

    fn exhausted(&self) -> Option<ApiError> {
        (self.0 == 0).then(|| ErrorCode::MessageTooLarge.into())
    }
}

/// Returns the approximate size of a partition's entry in an OffsetFetch response, in bytes.
pub(crate) const fn offset_entry_bytes(metadata: &str) -> usize {
    32 + metadata.len()
}

/// Converts a single-group OffsetFetch request (before version 8) to the batched form.
pub(crate) fn to_batched_group(request: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topics = request.topics.map(|topics| {
        let batched =
            |name, partition_indexes| OffsetFetchRequestTopics { name, partition_indexes, ..Default::default() };
        topics.into_iter().map(|topic| batched(topic.name, topic.partition_indexes)).collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, member_epoch: -1, topics, ..Default::default() }
}

/// Converts one group's OffsetFetch response to the single-group form used before version 8.
pub(crate) fn single_group_offsets(
    requested: &OffsetFetchRequestGroup,
    group: OffsetFetchResponseGroup,
    version: i16,
) -> OffsetFetchResponse {
    let error_code = group.error_code;
    if error_code != 0 && version < FIRST_VERSION_WITH_ERROR_CODE {
        let failed = |partition_index: &i32| OffsetFetchResponsePartition {
            partition_index: *partition_index,
            committed_offset: -1,
            metadata: Some(String::new()),
            error_code,
            ..Default::default()
        };

        let topics = requested.topics.iter().flatten().map(|topic| OffsetFetchResponseTopic {
            name: topic.name.clone(),
            partitions: topic.partition_indexes.iter().map(failed).collect(),
            ..Default::default()
        });
        return OffsetFetchResponse { topics: topics.collect(), ..Default::default() };
    }

    let partition = |partition: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
        ..Default::default()
    };

    let topics = group.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
        ..Default::default()
    });
    OffsetFetchResponse { topics: topics.collect(), error_code, ..Default::default() }
}
