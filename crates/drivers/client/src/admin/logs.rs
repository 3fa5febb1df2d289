//! Admin calls that operate on partition logs. They are sent to the partition leaders.

use std::collections::BTreeMap;

use ottla_client_core::{IsolationLevel, TopicPartition};
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, OffsetSpec};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{DeleteRecordsRequest, FetchRequest, ListOffsetsRequest};

use super::Admin;
use super::operation::{ITEMS_PER_REQUEST, Results, flatten, nest, omitted};
use crate::Error;

/// The last Fetch version that identifies topics by name.
const LAST_FETCH_VERSION_WITH_NAMES: i16 = 12;
/// The size limit of a `peek`, which equals the producer's default `batch.size`. A broker returns the first batch even
/// if it is larger (KIP-74).
const PEEK_BYTES: i32 = 16 * 1024;

impl Admin {
    /// Looks up an offset in each partition. The result for a timestamp is `None` if all records are older.
    pub async fn list_offsets(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, OffsetSpec)>,
        isolation_level: IsolationLevel,
    ) -> Results<TopicPartition, Option<Offset>> {
        let (operation, specs) = (self.operation("listing offsets"), &BTreeMap::from_iter(partitions));
        let send = |target, partitions: Vec<TopicPartition>| async move {
            let partition = |it: &TopicPartition| ListOffsetsPartition {
                partition_index: it.partition.get(),
                timestamp: specs[it].to_wire(),
                ..Default::default()
            };
            let topic = |name, partitions| ListOffsetsTopic { name, partitions, ..Default::default() };
            let request = ListOffsetsRequest {
                replica_id: CONSUMER_REPLICA_ID,
                isolation_level: isolation_level as i8,
                topics: nest(&partitions, partition, topic),
                timeout_ms: operation.timeout_ms(),
                ..Default::default()
            };
            let topics = operation.call(target, request).await?.topics.into_iter().map(|it| (it.name, it.partitions));
            Ok(flatten(topics, |it| {
                (it.partition_index, Error::check(it.error_code, None).map(|()| Offset::from_wire(it.offset)))
            }))
        };
        operation.on_leaders(Vec::from_iter(specs.keys().cloned()), ITEMS_PER_REQUEST, |it| it, send).await
    }

    /// Deletes the records before an offset in each partition (KIP-107), and returns the new log start offsets.
    ///
    /// A partition fails with OFFSET_OUT_OF_RANGE if the offset is beyond its high watermark, and with POLICY_VIOLATION
    /// if its `cleanup.policy` does not include `delete`.
    pub async fn delete_records(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, Offset> {
        let (operation, offsets) = (self.operation("deleting records"), &BTreeMap::from_iter(partitions));
        let send = |target, partitions: Vec<TopicPartition>| async move {
            let partition = |it: &TopicPartition| DeleteRecordsPartition {
                partition_index: it.partition.get(),
                offset: offsets[it].get(),
                ..Default::default()
            };
            let topic = |name, partitions| DeleteRecordsTopic { name, partitions, ..Default::default() };
            let (topics, timeout_ms) = (nest(&partitions, partition, topic), operation.timeout_ms());
            let response = operation.call(target, DeleteRecordsRequest { topics, timeout_ms, ..Default::default() });
            Ok(flatten(response.await?.topics.into_iter().map(|it| (it.name, it.partitions)), |it| {
                (it.partition_index, Error::check(it.error_code, None).map(|()| Offset::new(it.low_watermark)))
            }))
        };
        operation.on_leaders(Vec::from_iter(offsets.keys().cloned()), ITEMS_PER_REQUEST, |it| it, send).await
    }

    /// Fetches the batch at each position, and any that follow it within 16 KiB, without waiting for new records. The
    /// batches are returned as the log holds them, including transaction markers and aborted records.
    pub async fn peek(
        &self,
        positions: impl IntoIterator<Item = (TopicPartition, Offset)>,
        isolation_level: IsolationLevel,
    ) -> Results<(TopicPartition, Offset), PartitionData> {
        let operation = self.operation("fetching records");
        let send = |target, mut positions: Vec<(TopicPartition, Offset)>| async move {
            let (partition, offset) = positions.pop().ok_or_else(omitted)?;
            let partitions = vec![FetchPartition {
                partition: partition.partition.get(),
                fetch_offset: offset.get(),
                partition_max_bytes: PEEK_BYTES,
                ..Default::default()
            }];
            let request = FetchRequest {
                isolation_level: isolation_level as i8,
                topics: vec![FetchTopic { topic: partition.topic.to_string(), partitions, ..Default::default() }],
                ..Default::default()
            };
            let mut response =
                operation.call_with(target, LAST_FETCH_VERSION_WITH_NAMES, move |_| request.clone()).await?;
            Error::check(response.error_code, None)?;
            let data = response.responses.pop().and_then(|mut topic| topic.partitions.pop()).ok_or_else(omitted)?;
            Ok([((partition, offset), Error::check(data.error_code, None).map(|()| data))].into())
        };
        // Send one request per position, because only the first partition of a request is exempt from the size limit.
        operation.on_leaders(positions, 1, |(partition, _)| partition, send).await
    }
}
