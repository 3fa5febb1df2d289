//! Builds the requests that read offsets and records without a consumer, and reads their responses. All of them
//! identify topics by name, so they work with any broker version.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_extension::forecast::Forecast;
use ottla_extension::forecast_request::ForecastRequest;
use ottla_extension::tags::{BRIEF_RESPONSE_TAG, FORECASTS_TAG, INSPECTION_TAG, LIST_UNCOMMITTED_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, IsolationLevel, OffsetSpec};
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp, TopicId};
use ottla_protocol::messages::describe_producers_request::TopicRequest;
use ottla_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{
    ApiKey, DescribeProducersRequest, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
    FetchRequest, FindCoordinatorRequest, ListOffsetsRequest, ListOffsetsResponse, OffsetFetchRequest,
    OffsetFetchResponse,
};

use crate::admin::VersionedRequest;
use crate::network::CoordinatorType;
use crate::topic::{TopicPartition, by_topic};

/// The last version of OffsetFetch and OffsetCommit that identifies topics by name.
pub const LAST_OFFSETS_VERSION_WITH_NAMES: i16 = 9;
/// The first OffsetFetch version with a list of groups (KIP-709).
pub const FIRST_VERSION_WITH_GROUPS: i16 = 8;
/// The first FindCoordinator version with a list of keys (KIP-699).
const FIRST_VERSION_WITH_KEYS: i16 = 4;
/// The last Fetch version that identifies topics by name.
pub const LAST_FETCH_VERSION_WITH_NAMES: i16 = 12;
/// The size limit of a Fetch response. A broker returns the first batch even if it is larger (KIP-74).
const FETCH_MAX_BYTES: i32 = 1024 * 1024;
/// The default of `remote.fetch.max.wait.ms`.
const FETCH_MAX_WAIT_MS: i32 = 500;

/// The committed offsets of a group.
pub type CommittedOffsets = BTreeMap<TopicPartition, Offset>;

/// The position of a share group in each partition that it has state for.
pub type ShareOffsets = BTreeMap<TopicPartition, Result<ShareOffset, ErrorCode>>;

/// The position of a share group in one partition (KIP-932).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ShareOffset {
    /// The stored start offset, before which every record is finished. `None` until the group has stored one.
    pub start_offset: Option<Offset>,
    /// The number of offsets that are not finished (KIP-1226). `None` without a start offset, and before Kafka 4.2.
    pub lag: Option<u64>,
}

/// Looks up the coordinators of all keys, or only of the first if `version` predates KIP-699.
#[must_use]
pub fn find_coordinator(kind: CoordinatorType, keys: Vec<String>, version: i16) -> FindCoordinatorRequest {
    let request = FindCoordinatorRequest { key_type: kind as i8, ..Default::default() };
    if version >= FIRST_VERSION_WITH_KEYS {
        FindCoordinatorRequest { coordinator_keys: keys, ..request }
    } else {
        FindCoordinatorRequest { key: keys.into_iter().next().unwrap_or_default(), ..request }
    }
}

/// Looks up an offset in each partition. A leader epoch stops a former leader from returning stale offsets (KIP-320).
pub fn list_offsets<'a>(
    partitions: impl IntoIterator<Item = (&'a TopicPartition, Option<LeaderEpoch>, OffsetSpec)>,
    isolation_level: IsolationLevel,
) -> ListOffsetsRequest {
    let entries = partitions.into_iter().map(|(partition, leader_epoch, spec)| {
        let entry = ListOffsetsPartition {
            partition_index: partition.index(),
            current_leader_epoch: leader_epoch.map_or(-1, LeaderEpoch::get),
            timestamp: spec.to_wire(),
            ..Default::default()
        };
        (partition, TopicId::ZERO, entry)
    });

    let topics = by_topic(entries, |name, _, partitions| ListOffsetsTopic { name, partitions, ..Default::default() });
    let isolation_level = isolation_level as i8;
    ListOffsetsRequest { replica_id: CONSUMER_REPLICA_ID, isolation_level, topics, ..Default::default() }
}

/// Returns each partition's offset, which is `None` if all records are older than the requested timestamp.
#[must_use]
pub fn listed_offsets(response: ListOffsetsResponse) -> BTreeMap<TopicPartition, Result<Option<Offset>, ErrorCode>> {
    let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
    flatten(topics, |partition| {
        (partition.partition_index, check(partition.error_code).map(|()| Offset::from_wire(partition.offset)))
    })
}

/// Like [`listed_offsets`], with the timestamp of each record. Only a lookup by timestamp returns one.
#[must_use]
pub fn listed_records(
    response: ListOffsetsResponse,
) -> BTreeMap<TopicPartition, Result<Option<(Offset, Timestamp)>, ErrorCode>> {
    let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
    flatten(topics, |partition| {
        let record = Offset::from_wire(partition.offset).map(|offset| (offset, Timestamp::new(partition.timestamp)));
        (partition.partition_index, check(partition.error_code).map(|()| record))
    })
}

/// Asks the leader when retention will delete records (ADR 0050).
pub fn forecast<'a>(
    partitions: impl IntoIterator<Item = (&'a TopicPartition, ForecastRequest<'a>)>,
) -> ListOffsetsRequest {
    let entries = partitions.into_iter().map(|(partition, request)| {
        let timestamp = OffsetSpec::Earliest.to_wire();
        let mut entry = ListOffsetsPartition { partition_index: partition.index(), timestamp, ..Default::default() };
        request.write(&mut entry.unknown_tagged_fields);
        (partition, TopicId::ZERO, entry)
    });

    let topics = by_topic(entries, |name, _, partitions| ListOffsetsTopic { name, partitions, ..Default::default() });
    ListOffsetsRequest { replica_id: CONSUMER_REPLICA_ID, topics, ..Default::default() }
}

/// Returns each partition's forecasts, in the order of its positions. Apache Kafka sends none.
#[must_use]
pub fn forecasts(response: ListOffsetsResponse) -> BTreeMap<TopicPartition, Result<Vec<Forecast>, ErrorCode>> {
    let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
    flatten(topics, |partition| {
        let forecasts = check(partition.error_code)
            .map(|()| FORECASTS_TAG.read(&partition.unknown_tagged_fields).unwrap_or_default());
        (partition.partition_index, forecasts)
    })
}

/// Fetches the batches at each position, without a session. Waits briefly if none has records, because those in remote
/// storage have to be downloaded first. The request is for tools, so it does not count as a use of the topics.
pub fn fetch<'a>(
    positions: impl IntoIterator<Item = (&'a TopicPartition, Offset)>,
    partition_max_bytes: i32,
    isolation_level: IsolationLevel,
) -> VersionedRequest {
    let entries = positions.into_iter().map(|(name, offset)| {
        let partition = name.index();
        let fetch_offset = offset.get();
        (name, TopicId::ZERO, FetchPartition { partition, fetch_offset, partition_max_bytes, ..Default::default() })
    });

    let topics = by_topic(entries, |topic, _, partitions| FetchTopic { topic, partitions, ..Default::default() });
    let isolation_level = isolation_level as i8;
    let mut request = FetchRequest {
        min_bytes: 1,
        max_bytes: FETCH_MAX_BYTES,
        max_wait_ms: FETCH_MAX_WAIT_MS,
        isolation_level,
        topics,
        ..Default::default()
    };

    INSPECTION_TAG.mark(&mut request.unknown_tagged_fields);
    VersionedRequest::at_most(LAST_FETCH_VERSION_WITH_NAMES, request)
}

/// Fetches all committed offsets of these groups, or only of the first if the broker predates KIP-709. Ottla leaves
/// out their metadata, and fails the later groups of a large response with MESSAGE_TOO_LARGE.
#[must_use]
pub fn offset_fetch(group_ids: Vec<String>) -> VersionedRequest {
    VersionedRequest::new(ApiKey::OffsetFetch, LAST_OFFSETS_VERSION_WITH_NAMES, move |version| {
        let mut ids = group_ids.iter().cloned();
        let request = if version >= FIRST_VERSION_WITH_GROUPS {
            let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
            let mut request = OffsetFetchRequest { groups: ids.map(group).collect(), ..Default::default() };
            LIST_UNCOMMITTED_TAG.mark(&mut request.unknown_tagged_fields);
            BRIEF_RESPONSE_TAG.mark(&mut request.unknown_tagged_fields);
            request
        } else {
            OffsetFetchRequest { group_id: ids.next().unwrap_or_default(), topics: None, ..Default::default() }
        };
        request.into()
    })
}

/// Reads the response to [`offset_fetch`], whose first group was `first_id`.
#[must_use]
pub fn committed_offsets(
    response: OffsetFetchResponse,
    first_id: &str,
) -> BTreeMap<String, Result<CommittedOffsets, ErrorCode>> {
    let read = |error_code, partitions: Vec<(TopicPartition, (i16, i64))>| {
        check(error_code)?;
        partitions.iter().try_for_each(|(_, (error_code, _))| check(*error_code))?;
        Ok(partitions.into_iter().filter_map(|(it, (_, offset))| Some((it, Offset::from_wire(offset)?))).collect())
    };
    if response.groups.is_empty() {
        let topics = response.topics.into_iter().map(|it| (it.name, it.partitions));
        let partitions = flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset)));
        return [(first_id.into(), read(response.error_code, partitions))].into();
    }

    let groups = response.groups.into_iter().map(|group| {
        let topics = group.topics.into_iter().map(|it| (it.name, it.partitions));
        let partitions = flatten(topics, |it| (it.partition_index, (it.error_code, it.committed_offset)));
        (group.group_id, read(group.error_code, partitions))
    });
    groups.collect()
}

/// Returns, by group, the topics that it consumes but has no offset in, from the response to [`offset_fetch`]. Apache
/// Kafka reports none.
#[must_use]
pub fn uncommitted_topics(response: &OffsetFetchResponse) -> BTreeMap<String, Vec<Arc<str>>> {
    let mut by_group = BTreeMap::<_, Vec<_>>::new();
    for group in &response.groups {
        for topic in group.topics.iter().filter(|topic| topic.partitions.is_empty()) {
            by_group.entry(group.group_id.clone()).or_default().push(topic.name.as_str().into());
        }
    }
    by_group
}

/// Describes the offsets of these share groups in all their partitions.
#[must_use]
pub fn describe_share_offsets(group_ids: Vec<String>) -> DescribeShareGroupOffsetsRequest {
    let group = |group_id| DescribeShareGroupOffsetsRequestGroup { group_id, topics: None, ..Default::default() };
    DescribeShareGroupOffsetsRequest { groups: group_ids.into_iter().map(group).collect(), ..Default::default() }
}

/// Reads the response to [`describe_share_offsets`].
#[must_use]
pub fn share_offsets(response: DescribeShareGroupOffsetsResponse) -> BTreeMap<String, Result<ShareOffsets, ErrorCode>> {
    let groups = response.groups.into_iter().map(|group| {
        let offsets = flatten(group.topics.into_iter().map(|it| (it.topic_name, it.partitions)), |partition| {
            let offset = ShareOffset {
                start_offset: Offset::from_wire(partition.start_offset),
                lag: partition.lag.try_into().ok(),
            };
            (partition.partition_index, check(partition.error_code).map(|()| offset))
        });
        (group.group_id, check(group.error_code).map(|()| offsets))
    });
    groups.collect()
}

/// Describes the producers of sorted partitions (KIP-664).
#[must_use]
pub fn describe_producers(partitions: &[TopicPartition]) -> DescribeProducersRequest {
    let topic = |name, partition_indexes| TopicRequest { name, partition_indexes, ..Default::default() };
    DescribeProducersRequest { topics: nest(partitions, TopicPartition::index, topic), ..Default::default() }
}

/// Builds the topics of a request from sorted partitions.
pub fn nest<P, T>(
    partitions: &[TopicPartition],
    partition: impl Fn(&TopicPartition) -> P,
    topic: impl Fn(String, Vec<P>) -> T,
) -> Vec<T> {
    by_topic(partitions.iter().map(|it| (it, TopicId::ZERO, partition(it))), |name, _, entries| topic(name, entries))
}

/// Collects the partitions of a response's topics. `partition` returns a partition's index and value.
pub fn flatten<P, V, C: FromIterator<(TopicPartition, V)>>(
    topics: impl IntoIterator<Item = (String, Vec<P>)>,
    partition: impl Fn(P) -> (i32, V),
) -> C {
    let partitions = topics.into_iter().flat_map(|(name, partitions)| {
        let name = Arc::<str>::from(name);
        partitions.into_iter().map(&partition).map(move |(index, it)| (TopicPartition::new(name.clone(), index), it))
    });
    partitions.collect()
}
