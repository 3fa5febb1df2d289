//! How clients ask for committed offsets, and read the answers about them.

use std::collections::BTreeMap;

use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use ottla_protocol::messages::{ApiKey, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, RequestBody};

use super::ClientIo;
use crate::history::Tp;

/// From here on OffsetFetch names topics by their ids only.
const FIRST_VERSION_WITH_ID: i16 = 10;
/// From here on OffsetFetch is about several groups.
const FIRST_VERSION_WITH_GROUPS: i16 = 8;

/// One partition's part of an answer.
#[derive(Debug)]
pub(super) struct PartitionAnswer {
    pub(super) tp: Tp,
    pub(super) code: i16,
    pub(super) offset: i64,
}

/// Asks how far a group has come. `needs_ids`: names are not enough, because topics are created again.
/// Also returns whether the request names topics by their ids.
pub(super) fn fetch(group: &str, needs_ids: bool, tps: &[Tp], io: &mut ClientIo<'_>) -> (i32, bool) {
    let version = io.version(ApiKey::OffsetFetch, if needs_ids { FIRST_VERSION_WITH_ID } else { 1 });
    let is_by_id = version >= FIRST_VERSION_WITH_ID;
    let mut topics: BTreeMap<_, Vec<_>> = BTreeMap::new();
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
            name: if is_by_id { String::new() } else { name.to_owned() },
            topic_id: if is_by_id { topic_id } else { TopicId::ZERO },
            partition_indexes: partitions,
            ..Default::default()
        };
        body.groups = vec![OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: Some(topics.into_iter().map(topic).collect()),
            ..Default::default()
        }];
    }
    (io.ask(version, RequestBody::OffsetFetch(body)), is_by_id)
}

/// What an answer says of each partition asked for. An error of the whole group is each one's.
pub(super) fn fetched(answer: &OffsetFetchResponse, asked: &[Tp]) -> Vec<PartitionAnswer> {
    let singles = answer.topics.iter().flat_map(|topic| {
        let told = |p: &ottla_protocol::messages::offset_fetch_response::OffsetFetchResponsePartition| {
            (p.partition_index, p.error_code, p.committed_offset)
        };
        topic.partitions.iter().map(move |p| (topic.name.as_str(), TopicId::ZERO, told(p)))
    });
    let grouped = answer.groups.iter().flat_map(|group| &group.topics).flat_map(|topic| {
        let told = |p: &ottla_protocol::messages::offset_fetch_response::OffsetFetchResponsePartitions| {
            (p.partition_index, p.error_code, p.committed_offset)
        };
        topic.partitions.iter().map(move |p| (topic.name.as_str(), topic.topic_id, told(p)))
    });
    let told: Vec<_> = singles.chain(grouped).collect();
    let whole = answer.groups.first().map_or(answer.error_code, |group| group.error_code);
    let one = |tp: &Tp| {
        let found = told.iter().find(|(name, id, (partition, ..))| is_it(tp, name, *id, *partition));
        // What was left out of an answer without an error is an error too.
        let (code, offset) =
            found.map_or((if whole == 0 { -1 } else { whole }, -1), |(.., (_, code, offset))| (*code, *offset));
        PartitionAnswer { tp: tp.clone(), code: if whole == 0 { code } else { whole }, offset }
    };
    asked.iter().map(one).collect()
}

/// What an answer says of each partition that was to be committed.
pub(super) fn committed(answer: &OffsetCommitResponse, asked: &[(Tp, i64)]) -> Vec<PartitionAnswer> {
    let one = |(tp, offset): &(Tp, i64)| {
        let mut told = answer.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
        let found = told.find(|(topic, p)| is_it(tp, &topic.name, topic.topic_id, p.partition_index));
        PartitionAnswer { tp: tp.clone(), code: found.map_or(-1, |(_, p)| p.error_code), offset: *offset }
    };
    asked.iter().map(one).collect()
}

/// Whether an answer means this partition. It has the topic's name or its id.
pub(super) fn is_it(tp: &Tp, name: &str, id: TopicId, partition: i32) -> bool {
    tp.partition == partition && if name.is_empty() { tp.id == Some(id) } else { *tp.topic == *name }
}
