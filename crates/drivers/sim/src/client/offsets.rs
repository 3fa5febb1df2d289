//! Builds OffsetFetch requests, and parses OffsetFetch and OffsetCommit responses.

use ottla_collections::OrdMap;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use ottla_protocol::messages::{ApiKey, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, RequestBody};

use super::ClientIo;
use crate::history::Tp;

/// The first OffsetFetch version that identifies topics by id only.
const FIRST_VERSION_WITH_ID: i16 = 10;
/// The first OffsetFetch version that supports multiple groups.
const FIRST_VERSION_WITH_GROUPS: i16 = 8;

/// The result for one partition in a response.
#[derive(Debug)]
pub(super) struct PartitionResult {
    pub(super) tp: Tp,
    pub(super) code: i16,
    pub(super) offset: i64,
}

/// Sends an OffsetFetch request. `needs_ids` forces topic ids, for simulations that re-create topics. Returns the
/// correlation id and whether the request uses topic ids.
pub(super) fn fetch(group: &str, needs_ids: bool, tps: &[Tp], io: &mut ClientIo<'_>) -> (i32, bool) {
    let version = io.version(ApiKey::OffsetFetch, if needs_ids { FIRST_VERSION_WITH_ID } else { 1 });
    let uses_topic_ids = version >= FIRST_VERSION_WITH_ID;
    let mut topics: OrdMap<_, Vec<_>> = OrdMap::new();
    for tp in tps {
        topics.entry((&*tp.topic, tp.id.unwrap_or_default())).or_default().push(tp.partition);
    }

    let mut body = OffsetFetchRequest::default();
    if version < FIRST_VERSION_WITH_GROUPS {
        group.clone_into(&mut body.group_id);
        let topic = |((name, _), partitions): ((&str, _), _)| OffsetFetchRequestTopic {
            name: name.to_owned(),
            partition_indexes: partitions,
            ..Default::default()
        };
        body.topics = Some(topics.into_iter().map(topic).collect());
    } else {
        let topic = |((name, topic_id), partitions): ((&str, _), _)| OffsetFetchRequestTopics {
            name: if uses_topic_ids { String::new() } else { name.to_owned() },
            topic_id: if uses_topic_ids { topic_id } else { TopicId::ZERO },
            partition_indexes: partitions,
            ..Default::default()
        };
        body.groups = vec![OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: Some(topics.into_iter().map(topic).collect()),
            ..Default::default()
        }];
    }

    (io.send_request(version, RequestBody::OffsetFetch(body)), uses_topic_ids)
}

/// Returns the result for each requested partition. A group-level error applies to every partition.
pub(super) fn fetch_results(response: &OffsetFetchResponse, requested: &[Tp]) -> Vec<PartitionResult> {
    let singles = response.topics.iter().flat_map(|topic| {
        let fields = |p: &ottla_protocol::messages::offset_fetch_response::OffsetFetchResponsePartition| {
            (p.partition_index, p.error_code, p.committed_offset)
        };
        topic.partitions.iter().map(move |p| (topic.name.as_str(), TopicId::ZERO, fields(p)))
    });

    let grouped = response.groups.iter().flat_map(|group| &group.topics).flat_map(|topic| {
        let fields = |p: &ottla_protocol::messages::offset_fetch_response::OffsetFetchResponsePartitions| {
            (p.partition_index, p.error_code, p.committed_offset)
        };
        topic.partitions.iter().map(move |p| (topic.name.as_str(), topic.topic_id, fields(p)))
    });

    let results: Vec<_> = singles.chain(grouped).collect();
    let group_error = response.groups.first().map_or(response.error_code, |group| group.error_code);
    let result_for = |tp: &Tp| {
        let found = results.iter().find(|(name, id, (partition, ..))| is_same_partition(tp, name, *id, *partition));
        // A partition missing from a successful response counts as an error.
        let (code, offset) = found
            .map_or((if group_error == 0 { -1 } else { group_error }, -1), |(.., (_, code, offset))| (*code, *offset));
        PartitionResult { tp: tp.clone(), code: if group_error == 0 { code } else { group_error }, offset }
    };
    requested.iter().map(result_for).collect()
}

/// Returns the result for each partition of a commit.
pub(super) fn commit_results(response: &OffsetCommitResponse, requested: &[(Tp, i64)]) -> Vec<PartitionResult> {
    let result_for = |(tp, offset): &(Tp, i64)| {
        let mut results = response.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
        let found = results.find(|(topic, p)| is_same_partition(tp, &topic.name, topic.topic_id, p.partition_index));
        PartitionResult { tp: tp.clone(), code: found.map_or(-1, |(_, p)| p.error_code), offset: *offset }
    };
    requested.iter().map(result_for).collect()
}

/// Returns whether a response entry, identified by topic name or id, refers to `tp`.
pub(super) fn is_same_partition(tp: &Tp, name: &str, id: TopicId, partition: i32) -> bool {
    tp.partition == partition && if name.is_empty() { tp.id == Some(id) } else { *tp.topic == *name }
}
