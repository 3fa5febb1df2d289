//! Builds OffsetFetch, ListOffsets, OffsetForLeaderEpoch and Fetch requests in all versions.

use alloc::vec;

use ottla_protocol::fetch::CONSUMER_REPLICA_ID;
use ottla_protocol::ids::LeaderEpoch;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use ottla_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::{FetchRequest, ListOffsetsRequest, OffsetFetchRequest, OffsetForLeaderEpochRequest};

use super::config::ConsumerConfig;
use super::member::Member;
use super::partition::{FetchState, Partition};
use super::session::FetchPlan;
use crate::requests;
use crate::topic::{TopicPartition, by_topic};

/// The first OffsetFetch version with `require_stable`, which makes the coordinator return a retriable error while a
/// transactional commit is pending (KIP-447).
const FIRST_VERSION_WITH_STABLE: i16 = 7;
/// The first OffsetFetch version that takes a list of groups (KIP-709).
const FIRST_BATCHED_VERSION: i16 = 8;

type Requested<'a> = [(&'a TopicPartition, &'a Partition)];

pub(super) fn offset_fetch(
    requested: &Requested<'_>,
    config: &ConsumerConfig,
    member: &Member,
    version: i16,
) -> OffsetFetchRequest {
    let entries = requested.iter().map(|(name, it)| (*name, it.topic_id, name.index()));
    let group_id = config.group_id.clone();
    let request = OffsetFetchRequest { require_stable: version >= FIRST_VERSION_WITH_STABLE, ..Default::default() };
    if version < FIRST_BATCHED_VERSION {
        let topic =
            |name, _, partition_indexes| OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() };
        return OffsetFetchRequest { group_id, topics: Some(by_topic(entries, topic)), ..request };
    }

    let topic = |name, topic_id, partition_indexes| OffsetFetchRequestTopics {
        name,
        topic_id,
        partition_indexes,
        ..Default::default()
    };

    let mut group = OffsetFetchRequestGroup { group_id, topics: Some(by_topic(entries, topic)), ..Default::default() };
    if !config.is_classic()
        && let Some(epoch) = member.generation
    {
        group.member_id = Some(member.id.clone());
        group.member_epoch = epoch;
    }

    OffsetFetchRequest { groups: vec![group], ..request }
}

pub(super) fn list_offsets(requested: &Requested<'_>, config: &ConsumerConfig) -> ListOffsetsRequest {
    let entries = requested.iter().filter_map(|(name, partition)| {
        let FetchState::Resetting(spec, _) = partition.state else { return None };
        Some((*name, partition.leader_epoch(), spec))
    });

    let timeout_ms = config.client.request_timeout_ms.cast_signed();
    ListOffsetsRequest { timeout_ms, ..requests::list_offsets(entries, config.isolation_level) }
}

pub(super) fn offset_for_leader_epoch(requested: &Requested<'_>) -> OffsetForLeaderEpochRequest {
    let entries = requested.iter().filter_map(|(name, partition)| {
        let entry = OffsetForLeaderPartition {
            partition: name.index(),
            current_leader_epoch: epoch_to_wire(partition.leader_epoch()),
            leader_epoch: partition.position()?.epoch?.get(),
            ..Default::default()
        };
        Some((*name, partition.topic_id, entry))
    });

    let topics =
        by_topic(entries, |topic, _, partitions| OffsetForLeaderTopic { topic, partitions, ..Default::default() });
    OffsetForLeaderEpochRequest { replica_id: CONSUMER_REPLICA_ID, topics, ..Default::default() }
}

pub(super) fn fetch(plan: &FetchPlan, config: &ConsumerConfig) -> FetchRequest {
    let entries = plan.listed.iter().map(|listed| {
        let entry = FetchPartition {
            partition: listed.name.index(),
            current_leader_epoch: epoch_to_wire(listed.leader_epoch),
            fetch_offset: listed.offset.get(),
            partition_max_bytes: config.max_partition_fetch_bytes.cast_signed(),
            ..Default::default()
        };
        (&listed.name, listed.topic_id, entry)
    });

    let forgotten = plan.forgotten.iter().map(|it| (&it.name, it.topic_id, it.name.index()));
    FetchRequest {
        max_wait_ms: config.fetch_max_wait_ms.cast_signed(),
        min_bytes: config.fetch_min_bytes.cast_signed(),
        max_bytes: config.fetch_max_bytes.cast_signed(),
        isolation_level: config.isolation_level as i8,
        topics: by_topic(entries, |topic, topic_id, partitions| FetchTopic {
            topic,
            topic_id,
            partitions,
            ..Default::default()
        }),
        session_id: plan.session_id,
        session_epoch: plan.session_epoch,
        forgotten_topics_data: by_topic(forgotten, |topic, topic_id, partitions| ForgottenTopic {
            topic,
            topic_id,
            partitions,
            ..Default::default()
        }),
        rack_id: config.client_rack.clone().unwrap_or_default(),
        ..Default::default()
    }
}

pub(super) fn epoch_to_wire(epoch: Option<LeaderEpoch>) -> i32 {
    epoch.map_or(-1, LeaderEpoch::get)
}
