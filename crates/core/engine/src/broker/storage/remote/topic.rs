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
use ottla_protocol::ids::{LogId, Offset, PartitionId, Timestamp, TopicId};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{FetchRequest, ListOffsetsRequest, ProduceRequest, RequestBody, ResponseBody};
use ottla_protocol::records::{BatchBuilder, BatchView, MAX_DECOMPRESSED_BYTES, NewRecord, RecordIter, batches};
use ottla_storage_api::remote::{
    REMOTE_LOG_METADATA_TOPIC, RemoteRecord, RemoteSegment, SegmentState, metadata_partition,
};

use super::segments::Segments;
use crate::calls::leader_calls::{CallItem, LeaderCalls};
use crate::config::NodeConfig;
use crate::context::{Context, RemoteTimer, Timer};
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

/// Where this broker reads a partition of the topic.
#[derive(Debug)]
struct Position {
    log: LogId,
    /// The next offset to read; `None` while the log start offset has to be looked up.
    next: Option<Offset>,
}

/// A record for a partition of the topic.
#[derive(Debug)]
struct Write {
    log: LogId,
    timestamp: Timestamp,
    value: Bytes,
}

impl MetadataTopic {
    /// Returns the partition of the topic that describes `log`, if the topic exists.
    pub(super) fn partition_of(&self, log: LogId) -> Option<LogId> {
        self.topic.map(|(topic_id, count)| LogId { topic_id, partition: metadata_partition(log, count) })
    }

    /// Returns whether the segments of `log` have been loaded. They may still be slightly out of date.
    pub(super) fn is_loaded(&self, log: LogId) -> bool {
        self.partition_of(log).is_some_and(|own| self.loaded.contains(&own.partition))
    }

    /// Returns whether the segments of all partitions have been loaded.
    pub(super) fn is_fully_loaded(&self) -> bool {
        self.topic.is_some_and(|(_, partitions)| self.loaded.len() >= partitions)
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
        reads.remove_where(|_| true);
        writes.remove_where(|_| true);

        if let Some((topic_id, count)) = topic {
            for partition in (0..).take(count).map(PartitionId::new) {
                reads.push(Position { log: LogId { topic_id, partition }, next: Some(Offset::ZERO) });
            }
        }

        *self = Self { topic, reads, writes, ..Self::default() };
        true
    }

    /// Writes a segment's next state, and retries until the write succeeds.
    pub(super) fn write(&mut self, segment: &RemoteSegment, state: SegmentState, cx: &Context<'_>) {
        if let Some(to) = self.partition_of(segment.log) {
            let is_deleted = cx.image.topics.by_id(segment.log.topic_id).is_none();
            let value = segment.to_record(state, cx.config.node_id, cx.now.wall, cx.image.end_offset, is_deleted);
            self.writes.push(Write { log: to, timestamp: cx.now.wall, value });
        }
    }

    /// Sends the queued requests.
    pub(super) fn send(&mut self, cx: &mut Context<'_>) {
        for position in self.reads.send(cx) {
            self.errors.insert((position.log.partition, Link::RemoteLogReads), ErrorCode::LeaderNotAvailable);
            self.reads.retry(position, cx);
        }

        for write in self.writes.send(cx) {
            self.writes.retry(write, cx);
        }
    }

    pub(super) fn on_timer(&mut self, timer: RemoteTimer, cx: &mut Context<'_>) {
        if timer == RemoteTimer::MetadataReads { self.reads.on_timer(cx) } else { self.writes.on_timer(cx) }
    }

    /// Handles a response, or the request's failure (`None`).
    pub(super) fn on_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) -> Changes {
        let mut changes = Changes::default();
        if call.link == Link::RemoteLogWrites {
            for write in self.writes.complete(call) {
                self.on_write_ended(write, body, cx);
            }
        } else {
            for position in self.reads.complete(call) {
                self.on_read_ended(position, body, &mut changes, cx);
            }
        }

        changes
    }

    /// Retries a write unless the response has acknowledged it.
    fn on_write_ended(&mut self, write: Write, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let topics = if let Some(ResponseBody::Produce(response)) = body { &response.responses[..] } else { &[] };
        let mut results = topics.iter().flat_map(|topic| &topic.partition_responses);
        let code = results.find(|result| result.index == write.log.partition.get()).map(|result| result.error_code);

        if !self.record_result(write.log, Link::RemoteLogWrites, code) {
            self.writes.retry(write, cx);
        }
    }

    /// Applies the response to a fetch or a lookup, and queues the partition's next read.
    fn on_read_ended(
        &mut self,
        mut position: Position,
        body: Option<&ResponseBody>,
        changes: &mut Changes,
        cx: &mut Context<'_>,
    ) {
        let log = position.log;
        let mut code = None;
        match (body, position.next) {
            (Some(ResponseBody::Fetch(response)), Some(from)) => {
                let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
                if let Some(data) = partitions.find(|data| data.partition_index == log.partition.get()) {
                    code = Some(data.error_code);
                    position.next = self.on_fetched(log, from, data, cx.image, changes);
                }
            }
            (Some(ResponseBody::ListOffsets(response)), None) => {
                let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
                if let Some(found) = partitions.find(|found| found.partition_index == log.partition.get()) {
                    code = Some(found.error_code);
                    position.next = Offset::from_wire(found.offset);
                }
            }
            _ => {}
        }

        if self.record_result(log, Link::RemoteLogReads, code) {
            self.reads.push(position);
        } else {
            self.reads.retry(position, cx);
        }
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
            if !batch.header().attributes.is_control() {
                self.apply_batch(log.partition, &batch, image, changes);
            }
        }

        if data.error_code == 0 && from.get() >= data.high_watermark && self.loaded.insert(log.partition) {
            changes.loaded.push(log.partition);
        }

        Some(from)
    }

    fn apply_batch(&mut self, partition: PartitionId, batch: &BatchView<'_>, image: &Image, changes: &mut Changes) {
        let body = batch.decompressed(MAX_DECOMPRESSED_BYTES).unwrap_or_default();
        for record in RecordIter::new(batch.header(), &body) {
            let value = record.ok().map(|record| Bytes::copy_from_slice(record.value.unwrap_or_default()));
            match value.map(RemoteRecord::from_value) {
                Some(Ok(Some(record))) => {
                    if let RemoteRecord::Added { segment, .. } = &record {
                        changes.added.push(Arc::clone(segment));
                    }
                    changes.logs.push(self.segments.apply(record, image));
                }
                // The record is not about a segment.
                Some(Ok(None)) => {}
                Some(Err(_)) | None => {
                    let offset = batch.header().base_offset;
                    changes.malformed = Some(format!(
                        "skipped a malformed record in the batch at {REMOTE_LOG_METADATA_TOPIC}/{partition}@{offset}"
                    ));
                }
            }
        }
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
        Some(self.log)
    }

    /// Takes all lookups, or else all fetches.
    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let has_lookups = queue.iter().any(|position| position.next.is_none());
        let (batch, rest): (Vec<_>, _) = queue.drain(..).partition(|position| position.next.is_none() == has_lookups);
        *queue = rest.into();
        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let topic = String::from(REMOTE_LOG_METADATA_TOPIC);
        let topic_id = batch[0].log.topic_id;

        if batch[0].next.is_none() {
            let lookup = |query: &Self| ListOffsetsPartition {
                partition_index: query.log.partition.get(),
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

        let fetch = |position: &Self| FetchPartition {
            partition: position.log.partition.get(),
            fetch_offset: position.next.unwrap_or_default().get(),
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
        Some(self.log)
    }

    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        let mut batch = Vec::new();
        let mut size_bytes = 0;
        while size_bytes < MAX_BYTES as usize
            && let Some(write) = queue.pop_front()
        {
            size_bytes += write.value.len();
            batch.push(write);
        }

        batch
    }

    fn request(batch: &[Self]) -> RequestBody {
        let mut batches = OrdMap::<PartitionId, BatchBuilder>::new();
        for Self { log, timestamp, value } in batch {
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
            topic_id: batch[0].log.topic_id,
            partition_data: batches.into_iter().map(data).collect(),
            ..Default::default()
        };
        ProduceRequest { acks: -1, timeout_ms: PRODUCE_TIMEOUT_MS, topic_data: [topic].into(), ..Default::default() }
            .into()
    }
}
