//! Follows and writes `__remote_log_metadata`, as a client of its leaders. Those may be Apache Kafka brokers.
//!
//! Every broker follows all partitions. A record takes effect only when it is read back, so all brokers see the changes
//! of a segment in the same order.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, EARLIEST_TIMESTAMP};
use ottla_protocol::ids::{Offset, PartitionId, Timestamp, TopicId};
use ottla_protocol::log::LogId;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{FetchRequest, ListOffsetsRequest, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, MAX_DECOMPRESSED_BYTES, NewRecord, RecordIter, batches};
use ottla_protocol::remote::{
    REMOTE_LOG_METADATA_TOPIC, RemoteRecord, RemoteSegment, SegmentState, metadata_partition,
};

use super::segments::Segments;
use crate::config::NodeConfig;
use crate::context::{Context, RemoteTimer, Timer};
use crate::coordinators::leader_calls::{CallItem, LeaderCalls};
use crate::interface::peer::{CallId, Link};
use crate::metadata::Image;

/// The size limit of a request or a response. It bounds the work of one step.
const MAX_BYTES: i32 = 256 << 10;
const FETCH_WAIT_MS: i32 = 1000;
const PRODUCE_TIMEOUT_MS: i32 = 10_000;
const RETRY_BACKOFF_MS: i64 = 500;

/// The topic and this broker's copy of its content.
#[derive(Debug, Default)]
pub(super) struct MetadataTopic {
    /// The topic's id and its number of partitions, if it exists.
    topic: Option<(TopicId, usize)>,
    /// The partitions that have been read up to their high watermark.
    loaded: OrdSet<PartitionId>,
    /// The latest error of each partition whose reads or writes fail.
    errors: OrdMap<(PartitionId, Link), ErrorCode>,
    reads: LeaderCalls<Position>,
    writes: LeaderCalls<Write>,
    pub(super) segments: Segments,
}

/// What a response has changed.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// The partitions whose segments have changed.
    pub(super) logs: Vec<LogId>,
    /// The segments whose upload has started.
    pub(super) added: Vec<Arc<RemoteSegment>>,
    /// The partitions of the topic that have just been loaded.
    pub(super) loaded: Vec<PartitionId>,
    /// Describes a record that was skipped.
    pub(super) malformed: Option<String>,
}

/// The next offset to read from a partition; `None` while its log start offset has to be looked up.
#[derive(Debug)]
struct Position(LogId, Option<Offset>);

#[derive(Debug)]
struct Write(LogId, Timestamp, Bytes);

impl MetadataTopic {
    /// Returns the partition of the topic that describes `log`, if the topic exists.
    pub(super) fn partition_of(&self, log: LogId) -> Option<LogId> {
        self.topic.map(|(topic_id, count)| LogId { topic_id, partition: metadata_partition(log, count) })
    }

    /// Returns whether the segments of `log` have been loaded. They may still be slightly out of date.
    pub(super) fn is_loaded(&self, log: LogId) -> bool {
        self.partition_of(log).is_some_and(|own| self.loaded.contains(&own.partition))
    }

    /// Says why the segments of `log` cannot be loaded or changed, if that is so.
    pub(super) fn error(&self, log: LogId) -> Option<String> {
        let Some(LogId { partition, .. }) = self.partition_of(log) else {
            return Some(format!("{REMOTE_LOG_METADATA_TOPIC} has not been created"));
        };

        let code =
            [Link::RemoteLogReads, Link::RemoteLogWrites].iter().find_map(|it| self.errors.get(&(partition, *it)))?;
        let is_denied = *code == ErrorCode::TopicAuthorizationFailed;
        let advice = if is_denied { "; allow the brokers' principal to read and write that topic" } else { "" };
        Some(format!("{REMOTE_LOG_METADATA_TOPIC}/{partition} is unavailable: {}{advice}", code.name()))
    }

    /// Starts over if the topic has been created or deleted. Returns whether it has.
    pub(super) fn follow(&mut self, image: &Image) -> bool {
        let topic = image.topics.by_name(REMOTE_LOG_METADATA_TOPIC).map(|topic| (topic.id, topic.partitions.len()));
        if topic == self.topic {
            return false;
        }

        // Keep the call ids, so that late responses match no new call.
        let mut reads = core::mem::take(&mut self.reads);
        let mut writes = core::mem::take(&mut self.writes);
        drop((reads.remove_where(|_| true), writes.remove_where(|_| true)));

        for (topic_id, count) in topic.iter().copied() {
            let partitions = (0..).take(count).map(|it| LogId { topic_id, partition: PartitionId::new(it) });
            partitions.for_each(|log| reads.push(Position(log, Some(Offset::ZERO))));
        }

        *self = Self { topic, reads, writes, ..Self::default() };
        true
    }

    /// Writes a segment's next state, and retries until the write succeeds.
    pub(super) fn write(&mut self, segment: &RemoteSegment, state: SegmentState, cx: &Context<'_>) {
        if let Some(to) = self.partition_of(segment.log) {
            let is_deleted = cx.image.topics.by_id(segment.log.topic_id).is_none();
            let value = segment.to_record(state, cx.config.node_id, cx.now.wall, cx.image.end_offset, is_deleted);
            self.writes.push(Write(to, cx.now.wall, value));
        }
    }

    /// Sends the queued requests.
    pub(super) fn send(&mut self, cx: &mut Context<'_>) {
        for position in self.reads.send(cx) {
            self.errors.insert((position.0.partition, Link::RemoteLogReads), ErrorCode::LeaderNotAvailable);
            self.reads.retry(position, cx);
        }
        self.writes.send(cx).into_iter().for_each(|write| self.writes.retry(write, cx));
    }

    pub(super) fn on_timer(&mut self, timer: RemoteTimer, cx: &mut Context<'_>) {
        if timer == RemoteTimer::MetadataReads { self.reads.on_timer(cx) } else { self.writes.on_timer(cx) }
    }

    /// Handles a response, or the request's failure (`None`).
    pub(super) fn on_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) -> Changes {
        let mut changes = Changes::default();
        if call.link == Link::RemoteLogWrites {
            let topics = if let Some(ResponseBody::Produce(response)) = body { &response.responses[..] } else { &[] };
            for write in self.writes.complete(call) {
                let result =
                    topics.iter().flat_map(|it| &it.partition_responses).find(|it| it.index == write.0.partition.get());
                if !self.record_result(write.0, call.link, result.map(|it| it.error_code)) {
                    self.writes.retry(write, cx);
                }
            }

            return changes;
        }

        for Position(log, from) in self.reads.complete(call) {
            let (code, next) = match (body, from) {
                (Some(ResponseBody::Fetch(response)), Some(from)) => {
                    let data = response
                        .responses
                        .iter()
                        .flat_map(|it| &it.partitions)
                        .find(|it| it.partition_index == log.partition.get());
                    (
                        data.map(|it| it.error_code),
                        data.map_or(Some(from), |it| self.on_fetched(log, from, it, cx.image, &mut changes)),
                    )
                }
                (Some(ResponseBody::ListOffsets(response)), None) => {
                    let found = response
                        .topics
                        .iter()
                        .flat_map(|it| &it.partitions)
                        .find(|it| it.partition_index == log.partition.get());
                    (found.map(|it| it.error_code), found.and_then(|it| Offset::from_wire(it.offset)))
                }
                _ => (None, from),
            };

            if self.record_result(log, call.link, code) {
                self.reads.push(Position(log, next));
            } else {
                self.reads.retry(Position(log, next), cx);
            }
        }

        changes
    }

    /// Returns whether `code` reports success.
    fn record_result(&mut self, log: LogId, link: Link, code: Option<i16>) -> bool {
        if code == Some(0) {
            self.errors.remove(&(log.partition, link));
        } else {
            let error = code.and_then(ErrorCode::from_code).unwrap_or(ErrorCode::NetworkException);
            self.errors.insert((log.partition, link), error);
        }
        code == Some(0)
    }

    /// Applies the fetched records, and returns the next position.
    fn on_fetched(
        &mut self,
        log: LogId,
        mut from: Offset,
        data: &PartitionData,
        image: &Image,
        changes: &mut Changes,
    ) -> Option<Offset> {
        if data.error_code == ErrorCode::OffsetOutOfRange.code() || data.diverging_epoch.end_offset >= 0 {
            // The partition has lost records, or an operator has set a retention.
            let count = self.topic.map_or(1, |(_, count)| count);
            self.loaded.remove(&log.partition);
            changes.logs.extend(self.segments.remove_where(|it| metadata_partition(it, count) == log.partition));
            return None;
        }

        let bytes = data.records.as_ref().and_then(|records| records.in_memory()).map_or(&[][..], |bytes| bytes);
        for batch in batches(bytes).map_while(Result::ok) {
            from = from.max(batch.header().next_offset());
            if batch.header().attributes.is_control() {
                continue;
            }

            let body = batch.decompressed(MAX_DECOMPRESSED_BYTES).unwrap_or_default();
            for record in RecordIter::new(batch.header(), &body) {
                let record = record
                    .ok()
                    .map(|it| RemoteRecord::from_value(Bytes::copy_from_slice(it.value.unwrap_or_default())));
                match record {
                    Some(Ok(record)) => {
                        if let Some(RemoteRecord::Added { segment, .. }) = &record {
                            changes.added.push(Arc::clone(segment));
                        }
                        changes.logs.extend(record.map(|record| self.segments.apply(record, image)));
                    }
                    Some(Err(_)) | None => {
                        let partition = log.partition;
                        let offset = batch.header().base_offset;
                        changes.malformed = Some(format!(
                            "skipped a malformed record in the batch at \
                             {REMOTE_LOG_METADATA_TOPIC}/{partition}@{offset}"
                        ));
                    }
                }
            }
        }

        if data.error_code == 0 && from.get() >= data.high_watermark && self.loaded.insert(log.partition) {
            changes.loaded.push(log.partition);
        }

        Some(from)
    }
}

impl CallItem for Position {
    const LINK: Link = Link::RemoteLogReads;
    const TIMER: Timer = Timer::Remote(RemoteTimer::MetadataReads);
    const TIMEOUT_MS: i64 = FETCH_WAIT_MS as i64 + 10_000;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        RETRY_BACKOFF_MS
    }

    fn log(&self, _image: &Image) -> Option<LogId> {
        Some(self.0)
    }

    /// Takes all lookups, or else all fetches.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let has_lookups = queue.iter().any(|it| it.1.is_none());
        let (batch, rest): (Vec<_>, _) = queue.drain(..).partition(|it| it.1.is_none() == has_lookups);
        *queue = rest.into();
        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let topic = String::from(REMOTE_LOG_METADATA_TOPIC);
        let topic_id = batch[0].0.topic_id;

        if batch[0].1.is_none() {
            let lookup = |query: &Self| ListOffsetsPartition {
                partition_index: query.0.partition.get(),
                timestamp: EARLIEST_TIMESTAMP,
                ..Default::default()
            };

            let topics = [ListOffsetsTopic {
                name: topic,
                partitions: batch.iter().map(lookup).collect(),
                ..Default::default()
            }];
            return ListOffsetsRequest { replica_id: CONSUMER_REPLICA_ID, topics: topics.into(), ..Default::default() }
                .into();
        }

        let fetch = |Self(log, from): &Self| FetchPartition {
            partition: log.partition.get(),
            fetch_offset: from.unwrap_or_default().get(),
            partition_max_bytes: MAX_BYTES,
            ..Default::default()
        };

        let topics =
            [FetchTopic { topic, topic_id, partitions: batch.iter().map(fetch).collect(), ..Default::default() }];
        FetchRequest {
            max_wait_ms: FETCH_WAIT_MS,
            min_bytes: 1,
            max_bytes: MAX_BYTES,
            topics: topics.into(),
            ..Default::default()
        }
        .into()
    }
}

impl CallItem for Write {
    const LINK: Link = Link::RemoteLogWrites;
    const TIMER: Timer = Timer::Remote(RemoteTimer::MetadataWrites);
    const TIMEOUT_MS: i64 = PRODUCE_TIMEOUT_MS as i64 + 5000;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        RETRY_BACKOFF_MS
    }

    fn log(&self, _image: &Image) -> Option<LogId> {
        Some(self.0)
    }

    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let mut size_bytes = 0;
        let fits = |write: &&Self| {
            size_bytes += write.2.len();
            size_bytes - write.2.len() < MAX_BYTES as usize
        };

        let count = queue.iter().take_while(fits).count();
        queue.drain(..count).collect()
    }

    fn request(batch: &[Self]) -> RequestBody {
        let mut batches = OrdMap::<PartitionId, BatchBuilder>::new();
        for Self(log, timestamp, value) in batch {
            let record = NewRecord { timestamp: *timestamp, key: None, value: Some(value), headers: &[] };
            batches.entry(log.partition).or_default().push(&record);
        }

        let data = |(partition, batch): (PartitionId, BatchBuilder)| PartitionProduceData {
            index: partition.get(),
            records: Some(batch.build().into()),
            ..Default::default()
        };

        let topic = TopicProduceData {
            name: REMOTE_LOG_METADATA_TOPIC.into(),
            topic_id: batch[0].0.topic_id,
            partition_data: batches.into_iter().map(data).collect(),
            ..Default::default()
        };
        ProduceRequest { acks: -1, timeout_ms: PRODUCE_TIMEOUT_MS, topic_data: [topic].into(), ..Default::default() }
            .into()
    }
}
