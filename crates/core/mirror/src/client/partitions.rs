//! The requests that go to the leaders of partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use ottla_client_core::requests::{self, flatten, nest};
use ottla_client_core::{IsolationLevel, TopicPartition, VersionedRequest};
use ottla_common::extension::hidden::{Chunk, append_request};
use ottla_common::extension::mirror::MirrorReport;
use ottla_common::extension::tags::MIRROR_REPORT_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, OffsetSpec};
use ottla_protocol::ids::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, TopicId};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::{DeleteRecordsRequest, FetchRequest, OffsetForLeaderEpochRequest};
use ottla_protocol::records::EndTxn;

use super::{BROKER_TIMEOUT_MS, Client, Results, only};
use crate::error::Result;
use crate::metadata::Metadata;

/// The last Fetch version that identifies topics by name.
const LAST_FETCH_VERSION_WITH_NAMES: i16 = 12;
/// How long a leader waits for its followers to delete records, in ms. The copy waits too, and tries again later.
const TRIM_TIMEOUT_MS: i32 = 1_000;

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

impl Client<'_> {
    /// Looks up the earliest or the latest offset of each partition.
    pub(crate) async fn offsets(
        &self,
        metadata: &Metadata,
        partitions: impl IntoIterator<Item = TopicPartition>,
        spec: OffsetSpec,
        isolation: IsolationLevel,
    ) -> Results<Offset> {
        let send = async |leader, partitions: &[TopicPartition]| {
            let entries = partitions.iter().map(|partition| (partition, metadata.leader_epoch(partition), spec));
            let response = self.call(leader, requests::list_offsets(entries, isolation)).await?;

            let listed = requests::listed_offsets(response).into_iter().map(|(partition, offset)| {
                let offset = offset.and_then(|offset| offset.ok_or(ErrorCode::OffsetNotAvailable));
                (partition, offset.map_err(|code| self.side.error(code)))
            });
            Ok(listed.collect())
        };
        self.on_leaders(metadata, partitions, send).await
    }

    pub(crate) async fn log_starts(&self, metadata: &Metadata, partitions: &[TopicPartition]) -> Results<Offset> {
        self.offsets(metadata, partitions.to_vec(), OffsetSpec::Earliest, IsolationLevel::ReadUncommitted).await
    }

    pub(crate) async fn high_watermarks(&self, metadata: &Metadata, partitions: &[TopicPartition]) -> Results<Offset> {
        self.offsets(metadata, partitions.to_vec(), OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await
    }

    pub(crate) async fn stable_offsets(&self, metadata: &Metadata, partitions: &[TopicPartition]) -> Results<Offset> {
        self.offsets(metadata, partitions.to_vec(), OffsetSpec::Latest, IsolationLevel::ReadCommitted).await
    }

    /// Fetches all batches, including aborted ones and markers. Earlier positions get records first. A leader responds at
    /// once, unless one of its partitions `expects_records`, which may have to come from remote storage.
    pub(crate) async fn fetch(
        &self,
        metadata: &Metadata,
        positions: &[(TopicPartition, Offset)],
        limits: FetchLimits,
        expects_records: impl Fn(&TopicPartition) -> bool,
    ) -> Results<Fetched> {
        let offsets: BTreeMap<_, _> = positions.iter().map(|(partition, offset)| (partition, *offset)).collect();
        let send = async |leader, partitions: &[TopicPartition]| {
            let entry = |partition: &TopicPartition| FetchPartition {
                partition: partition.partition.get(),
                current_leader_epoch: metadata.leader_epoch(partition).map_or(-1, LeaderEpoch::get),
                fetch_offset: offsets[partition].get(),
                partition_max_bytes: limits.partition_max_bytes,
                ..Default::default()
            };
            let topics = nest(partitions, entry, |topic, partitions| FetchTopic {
                topic_id: metadata.topics[&*topic].id,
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

            let request = VersionedRequest::at_most(max_version, request);
            let response = self.call_versioned::<FetchRequest>(leader, request).await?;
            self.side.check(response.error_code)?;
            if response.responses.is_empty() && response.throttle_time_ms > 0 {
                self.side.check_with(ErrorCode::ThrottlingQuotaExceeded.code(), Some(THROTTLED))?;
            }

            let names = Names::of(metadata, partitions);
            let topics = response
                .responses
                .into_iter()
                .map(|topic| (names.resolve(topic.topic, topic.topic_id), topic.partitions));
            Ok(flatten(topics, |partition| {
                let fetched = Fetched {
                    records: partition.records.and_then(|records| records.in_memory().cloned()).unwrap_or_default(),
                    log_start: Offset::from_wire(partition.log_start_offset).unwrap_or_default(),
                    high_watermark: Offset::from_wire(partition.high_watermark).unwrap_or_default(),
                };
                (partition.partition_index, self.side.check(partition.error_code).map(|()| fetched))
            }))
        };
        self.on_leaders(metadata, positions.iter().map(|(partition, _)| partition.clone()), send).await
    }

    /// Fetches the batches of one partition at an offset that it is known to have.
    pub(crate) async fn fetch_at(
        &self,
        metadata: &Metadata,
        partition: &TopicPartition,
        offset: Offset,
        limits: FetchLimits,
    ) -> Result<Fetched> {
        only(self.fetch(metadata, &[(partition.clone(), offset)], limits, |_| true).await)
    }

    /// Returns, for each partition, the last epoch of its log up to the requested one, and where that ends (KIP-320).
    /// That is `None` if the leader does not know.
    pub(crate) async fn epoch_ends(
        &self,
        metadata: &Metadata,
        epochs: &BTreeMap<TopicPartition, LeaderEpoch>,
    ) -> Results<Option<(LeaderEpoch, Offset)>> {
        let send = async |leader, partitions: &[TopicPartition]| {
            let entry = |partition: &TopicPartition| OffsetForLeaderPartition {
                partition: partition.partition.get(),
                current_leader_epoch: metadata.leader_epoch(partition).map_or(-1, LeaderEpoch::get),
                leader_epoch: epochs[partition].get(),
                ..Default::default()
            };
            let topics = nest(partitions, entry, |topic, partitions| OffsetForLeaderTopic {
                topic,
                partitions,
                ..Default::default()
            });
            let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER_REPLICA_ID, topics, ..Default::default() };

            let topics = self.call(leader, request).await?.topics.into_iter();
            Ok(flatten(topics.map(|topic| (topic.topic, topic.partitions)), |partition| {
                let end = LeaderEpoch::from_wire(partition.leader_epoch).zip(Offset::from_wire(partition.end_offset));
                (partition.partition, self.side.check(partition.error_code).map(|()| end))
            }))
        };
        self.on_leaders(metadata, epochs.keys().cloned(), send).await
    }

    /// Appends a chunk to each hidden partition, and waits until it is committed. Returns the response's base offset.
    pub(crate) async fn append(
        &self,
        metadata: &Metadata,
        chunks: &BTreeMap<TopicPartition, Chunk>,
        report: Option<&MirrorReport>,
    ) -> Results<Offset> {
        let send = async |leader, partitions: &[TopicPartition]| {
            let entries = partitions.iter().map(|partition| (metadata.log(partition), &chunks[partition]));
            let mut request = append_request(entries, BROKER_TIMEOUT_MS);
            if let Some(report) = report {
                MIRROR_REPORT_TAG.write(report, &mut request.unknown_tagged_fields);
            }

            let names = Names::of(metadata, partitions);
            let topics = self.call(leader, request).await?.responses.into_iter();
            let topics = topics.map(|topic| (names.resolve(topic.name, topic.topic_id), topic.partition_responses));
            Ok(flatten(topics, |partition| {
                let result = self.side.check_with(partition.error_code, partition.error_message.as_deref());
                (partition.index, result.map(|()| Offset::new(partition.base_offset)))
            }))
        };
        self.on_leaders(metadata, chunks.keys().cloned(), send).await
    }

    /// Waits until all earlier appends to the hidden partitions are committed, and returns their end offsets.
    pub(crate) async fn settled_ends(&self, metadata: &Metadata, partitions: &[TopicPartition]) -> Results<Offset> {
        let empty = partitions.iter().map(|partition| (partition.clone(), Chunk::default())).collect();
        self.append(metadata, &empty, None).await
    }

    /// Returns the end of a hidden partition, and the marker that would end each transaction that is open there.
    pub(crate) async fn open_transactions(
        &self,
        metadata: &Metadata,
        partitions: &[TopicPartition],
    ) -> Results<(Offset, Vec<EndTxn>)> {
        // A follower describes its producers too. The append proves that the node has the whole log.
        let ends = self.settled_ends(metadata, partitions).await;
        let send = async |leader, partitions: &[TopicPartition]| {
            let topics = self.call(leader, requests::describe_producers(partitions)).await?.topics.into_iter();
            Ok(flatten(topics.map(|topic| (topic.name, topic.partitions)), |partition| {
                let open = partition.active_producers.iter().filter(|producer| producer.current_txn_start_offset >= 0);
                let markers = open.map(|producer| EndTxn {
                    producer_id: ProducerId::new(producer.producer_id),
                    producer_epoch: ProducerEpoch::new(producer.producer_epoch.try_into().unwrap_or(i16::MAX)),
                    coordinator_epoch: producer.coordinator_epoch.max(0),
                    timestamp: Timestamp::new(producer.last_timestamp),
                });
                (partition.partition_index, self.side.check(partition.error_code).map(|()| Vec::from_iter(markers)))
            }))
        };

        let markers = self.on_leaders(metadata, partitions.to_vec(), send).await;
        let both = ends.into_iter().zip(markers.into_values());
        both.map(|((partition, end), markers)| (partition, end.and_then(|end| Ok((end, markers?))))).collect()
    }

    /// Deletes the records before an offset of each hidden partition.
    pub(crate) async fn trim(&self, metadata: &Metadata, starts: &BTreeMap<TopicPartition, Offset>) -> Results<()> {
        let send = async |leader, partitions: &[TopicPartition]| {
            let entry = |partition: &TopicPartition| DeleteRecordsPartition {
                partition_index: partition.partition.get(),
                offset: starts[partition].get(),
                ..Default::default()
            };
            let topics = nest(partitions, entry, |name, partitions| DeleteRecordsTopic {
                name,
                partitions,
                ..Default::default()
            });
            let request = DeleteRecordsRequest { topics, timeout_ms: TRIM_TIMEOUT_MS, ..Default::default() };

            let topics = self.call(leader, request).await?.topics.into_iter();
            Ok(flatten(topics.map(|topic| (topic.name, topic.partitions)), |partition| {
                (partition.partition_index, self.side.check(partition.error_code))
            }))
        };
        self.on_leaders(metadata, starts.keys().cloned(), send).await
    }
}

/// The names of the topics in a request, for a response that has only their ids.
struct Names<'a>(BTreeMap<TopicId, &'a Arc<str>>);

impl<'a> Names<'a> {
    fn of(metadata: &Metadata, partitions: &'a [TopicPartition]) -> Self {
        Self(partitions.iter().map(|partition| (metadata.log(partition).topic_id, &partition.topic)).collect())
    }

    fn resolve(&self, name: String, id: TopicId) -> String {
        if name.is_empty() { self.0.get(&id).map_or(name, ToString::to_string) } else { name }
    }
}
