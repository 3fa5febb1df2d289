//! The requests that read a log as a follower would, which an admin client does not have.

use std::sync::Arc;

use bytes::Bytes;
use ottla_admin::Error;
use ottla_client_core::requests::{LAST_FETCH_VERSION_WITH_NAMES, flatten, nest};
use ottla_client_core::{TopicPartition, VersionedRequest};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, IsolationLevel, OffsetSpec};
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::{
    FetchRequest, FetchResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};

use super::{Client, Results, only};
use crate::error::Result;
use crate::metadata::Metadata;

/// Kafka responds to a throttled fetch without partitions, and so never returns a batch that is too large for the quota.
const THROTTLED: &str = "a quota throttles the fetch; if that lasts, raise the user's consumer_byte_rate";

/// The limits of the Fetch request to each leader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FetchLimits {
    pub(crate) max_bytes: i32,
    pub(crate) partition_max_bytes: i32,
}

impl FetchLimits {
    /// Returns only the first batch of the first partition that has records (KIP-74).
    pub(crate) const ONE_BATCH: Self = Self { max_bytes: 1, partition_max_bytes: 1 };
}

/// One partition of a Fetch response.
#[derive(Debug, Clone)]
pub(crate) struct Fetched {
    /// Batches, of which the last may be incomplete.
    pub(crate) records: Bytes,
    pub(crate) log_start: Offset,
    pub(crate) high_watermark: Offset,
}

/// A position after its rank in a Fetch request.
type Ranked<'a> = (usize, &'a TopicPartition, Offset);

impl Client<'_> {
    /// Fetches all batches, including aborted ones and markers. Earlier positions get records first. A leader responds at
    /// once, unless one of its partitions `expects_records`, which may have to come from remote storage.
    pub(crate) async fn fetch(
        &self,
        metadata: &Arc<Metadata>,
        positions: &[(TopicPartition, Offset)],
        limits: FetchLimits,
        expects_records: impl Fn(&TopicPartition) -> bool,
    ) -> Results<Fetched> {
        let build = |ranked: &[Ranked<'_>]| {
            let offsets = OrdMap::from_iter(ranked.iter().map(|&(_, partition, offset)| (partition, offset)));
            let entry = |partition: &TopicPartition| FetchPartition {
                partition: partition.partition.get(),
                current_leader_epoch: current_epoch(metadata, partition),
                fetch_offset: offsets[partition].get(),
                partition_max_bytes: limits.partition_max_bytes,
                ..Default::default()
            };

            let partitions = Vec::from_iter(ranked.iter().map(|&(_, partition, _)| partition.clone()));
            let topics = nest(&partitions, entry, |topic, partitions| FetchTopic {
                topic_id: metadata.topic_id(&topic),
                topic,
                partitions,
                ..Default::default()
            });

            // With its id, a fetch cannot read a new topic that has the same name.
            let has_ids = topics.iter().all(|topic| !topic.topic_id.is_zero());
            let max_version = if has_ids { i16::MAX } else { LAST_FETCH_VERSION_WITH_NAMES };
            let max_wait_ms = if partitions.iter().any(&expects_records) { 500 } else { 0 };
            let request =
                FetchRequest { max_wait_ms, min_bytes: 1, max_bytes: limits.max_bytes, topics, ..Default::default() };
            VersionedRequest::at_most(max_version, request)
        };

        let ranked = positions.iter().enumerate().map(|(rank, (partition, offset))| (rank, partition, *offset));
        let admin = self.admin.knowing(metadata);
        let read = |ranked: &[_], response| read_fetched(metadata, ranked, response);
        let results = admin.call_leaders::<FetchRequest, _, _>(ranked, |ranked| ranked.1, build, read).await;
        results.into_iter().map(|((_, partition, _), fetched)| (partition.clone(), self.side.own(fetched))).collect()
    }

    /// Fetches the batches of one partition at an offset that it is known to have.
    pub(crate) async fn fetch_at(
        &self,
        metadata: &Arc<Metadata>,
        partition: &TopicPartition,
        offset: Offset,
        limits: FetchLimits,
    ) -> Result<Fetched> {
        only(self.fetch(metadata, &[(partition.clone(), offset)], limits, |_| true).await)
    }

    /// Returns whether a partition has no record from `offset` to its high watermark, after fetches have kept returning
    /// none. A size limit or a slow read from remote storage would cause that too.
    pub(crate) async fn confirms_gap(
        &self,
        metadata: &Arc<Metadata>,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<bool> {
        if !self.fetch_at(metadata, partition, offset, FetchLimits::ONE_BATCH).await?.records.is_empty() {
            return Ok(false);
        }

        let configs = only(self.describe_configs(vec![Arc::clone(&partition.topic)]).await)?;
        if configs.effective.get("remote.storage.enable").is_none_or(|is_tiered| is_tiered != "true") {
            return Ok(true);
        }

        let spec = OffsetSpec::EarliestLocal;
        let isolation = IsolationLevel::ReadUncommitted;
        Ok(only(self.offsets(metadata, std::slice::from_ref(partition), spec, isolation).await)? <= offset)
    }

    /// Returns, for each partition, the last epoch of its log up to the requested one, and where that ends (KIP-320).
    /// That is `None` if the leader does not know.
    pub(crate) async fn epoch_ends(
        &self,
        metadata: &Arc<Metadata>,
        epochs: &OrdMap<TopicPartition, LeaderEpoch>,
    ) -> Results<Option<(LeaderEpoch, Offset)>> {
        let build = |partitions: &[TopicPartition]| {
            let entry = |partition: &TopicPartition| OffsetForLeaderPartition {
                partition: partition.partition.get(),
                current_leader_epoch: current_epoch(metadata, partition),
                leader_epoch: epochs[partition].get(),
                ..Default::default()
            };
            let topics = nest(partitions, entry, |topic, partitions| OffsetForLeaderTopic {
                topic,
                partitions,
                ..Default::default()
            });
            OffsetForLeaderEpochRequest { replica_id: CONSUMER_REPLICA_ID, topics, ..Default::default() }.into()
        };

        let read = |_: &[TopicPartition], response: OffsetForLeaderEpochResponse| {
            Ok(flatten(response.topics.into_iter().map(|topic| (topic.topic, topic.partitions)), |partition| {
                let end = LeaderEpoch::from_wire(partition.leader_epoch).zip(Offset::from_wire(partition.end_offset));
                (partition.partition, Error::check(partition.error_code, None).map(|()| end))
            }))
        };

        let admin = self.admin.knowing(metadata);
        let ends =
            admin.call_leaders::<OffsetForLeaderEpochRequest, _, _>(epochs.keys().cloned(), |it| it, build, read);
        self.side.own_each(ends.await)
    }
}

fn read_fetched<'a>(
    metadata: &Metadata,
    requested: &[Ranked<'a>],
    response: FetchResponse,
) -> ottla_admin::Result<ottla_admin::Results<Ranked<'a>, Fetched>> {
    Error::check(response.error_code, None)?;
    if response.responses.is_empty() && response.throttle_time_ms > 0 {
        Error::check(ErrorCode::ThrottlingQuotaExceeded.code(), Some(THROTTLED))?;
    }

    let names = metadata.names_by_id(requested.iter().map(|&(_, partition, _)| partition));
    let topics = response.responses.into_iter().filter_map(|topic| {
        let name = if topic.topic.is_empty() { names.get(&topic.topic_id)?.to_string() } else { topic.topic };
        Some((name, topic.partitions))
    });

    let mut results: OrdMap<_, _> = flatten(topics, |partition| {
        let fetched = Fetched {
            records: partition.records.and_then(|records| records.in_memory().cloned()).unwrap_or_default(),
            log_start: Offset::from_wire(partition.log_start_offset).unwrap_or_default(),
            high_watermark: Offset::from_wire(partition.high_watermark).unwrap_or_default(),
        };
        (partition.partition_index, Error::check(partition.error_code, None).map(|()| fetched))
    });
    Ok(requested.iter().filter_map(|ranked| Some((*ranked, results.remove(ranked.1)?))).collect())
}

fn current_epoch(metadata: &Metadata, partition: &TopicPartition) -> i32 {
    metadata.partition(partition).and_then(|partition| partition.leader_epoch).map_or(-1, LeaderEpoch::get)
}
