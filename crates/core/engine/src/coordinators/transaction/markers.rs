//! Sends the markers of prepared transactions to the leaders of their partitions (WriteTxnMarkers).
//!
//! A marker is retried until it is written, its topic is deleted, or this node stops coordinating the transaction.

use alloc::collections::VecDeque;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, ProducerIdAndEpoch};
use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::{RequestBody, ResponseBody, WriteTxnMarkersRequest};
use ottla_protocol::records::TransactionResult;

use super::{TransactionCoordinator, Transactions};
use crate::api::ENTRIES_PER_STEP;
use crate::calls::leader_calls::CallItem;
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::event::PartitionName;
use crate::interface::peer::{CallId, Link};
use crate::metadata::{Image, OFFSETS_TOPIC, TopicRef, locate};

const IS_PREPARED: &str = "a transaction is prepared until its markers are written";

/// The marker for one partition of a prepared transaction.
#[derive(Debug)]
pub(super) struct PendingMarker {
    /// The shard that coordinates the transaction.
    pub(super) shard: LogId,
    coordinator_epoch: LeaderEpoch,
    transactional_id: Arc<str>,
    producer: ProducerIdAndEpoch,
    result: TransactionResult,
    /// The `transaction.version` with which the transaction ended (KIP-1228).
    version: i16,
    partition: PartitionName,
}

impl CallItem for PendingMarker {
    const LINK: Link = Link::Markers;
    const TIMER: Timer = Timer::Markers;
    /// The timeout is long so that requests rarely time out. A request that times out is retried, but the original may
    /// still be executed after the retry. Without the epoch bump of KIP-890, the late marker could then end the
    /// producer's next transaction.
    const TIMEOUT_MS: i64 = 30_000;

    fn retry_backoff_ms(_config: &NodeConfig) -> i64 {
        100
    }

    fn log(&self, image: &Image) -> Option<LogId> {
        locate(image, TopicRef::Name(&self.partition.topic), self.partition.partition.get()).ok()
    }

    fn take_batch(queue: &mut VecDeque<Self>) -> Vec<Self> {
        queue.drain(..queue.len().min(ENTRIES_PER_STEP)).collect()
    }

    fn request(batch: &[Self]) -> RequestBody {
        // Group the items by producer id, since a producer has at most one prepared transaction.
        let mut markers = OrdMap::new();
        for item in batch {
            let marker = markers.entry(item.producer.id).or_insert_with(|| WritableTxnMarker {
                producer_id: item.producer.id.get(),
                producer_epoch: item.producer.epoch.get(),
                transaction_result: item.result == TransactionResult::Commit,
                coordinator_epoch: item.coordinator_epoch.get(),
                transaction_version: i8::try_from(item.version).unwrap_or(i8::MAX),
                ..Default::default()
            });

            let PartitionName { topic, partition } = &item.partition;
            match marker.topics.iter_mut().rfind(|it| it.name == **topic) {
                Some(listed) => listed.partition_indexes.push(partition.get()),
                None => marker.topics.push(WritableTxnMarkerTopic {
                    name: topic.to_string(),
                    partition_indexes: [partition.get()].into(),
                    ..Default::default()
                }),
            }
        }

        WriteTxnMarkersRequest { markers: markers.into_values().collect(), ..Default::default() }.into()
    }
}

impl Transactions<'_> {
    /// Queues the markers of an id's prepared transaction.
    ///
    /// A backup restores whatever was written before an offset was committed (ADR 0026). With backups, a transaction
    /// therefore commits its offsets after its records.
    pub(super) fn send_markers(&mut self, id: &Arc<str>, cx: &Context<'_>) {
        let entry = self.state.entries.get_mut(id).expect("the caller has looked the id up");
        let partitions = &entry.committed.as_ref().expect(IS_PREPARED).partitions;
        entry.unwritten_markers = partitions.values().map(|ids| ids.len()).sum();

        let offsets_markers = partitions.get(OFFSETS_TOPIC).map_or(0, |ids| ids.len());
        let defers = cx.config.remote_storage.backup_interval_ms.is_some() && offsets_markers < entry.unwritten_markers;
        entry.deferred_markers = if defers { offsets_markers } else { 0 };
        self.queue_markers(id, &|topic| !defers || topic != OFFSETS_TOPIC);
        self.complete_if_marked(id, cx);
    }

    fn queue_markers(&mut self, id: &Arc<str>, includes_topic: &dyn Fn(&str) -> bool) {
        let prepared = self.state.entries.get(id).and_then(|entry| entry.committed.as_ref()).expect(IS_PREPARED);
        let result = prepared.state.prepared_result().expect(IS_PREPARED);
        let topics = prepared.partitions.iter().filter(|(topic, _)| includes_topic(topic));
        for (topic, partition) in topics.flat_map(|(topic, ids)| ids.iter().map(move |id| (topic, id))) {
            self.shared.markers.push(PendingMarker {
                shard: self.log,
                coordinator_epoch: self.epoch,
                transactional_id: id.clone(),
                producer: prepared.producer,
                result,
                version: prepared.version,
                partition: PartitionName { topic: topic.clone(), partition: *partition },
            });
        }
    }
}

impl TransactionCoordinator {
    /// Returns whether any writes, markers or requests wait for the end of the step, or ids may have to be reclaimed.
    pub(crate) fn has_queued_work(&self) -> bool {
        let shared = &self.shared;
        self.has_unflushed_writes()
            || shared.markers.has_unsent()
            || shared.producer_ids.needs_block()
            || !shared.last_transactions.is_empty()
            || shared.disposable.surplus() > 0
    }

    /// Sends the queued markers.
    pub(crate) fn send_queued_markers(&mut self, cx: &mut Context<'_>) {
        let mut has_new = self.shared.markers.has_unsent();
        while has_new {
            has_new = false;

            // These markers have no leader to go to.
            for marker in self.shared.markers.send(cx) {
                // The partition existed when it was added to the transaction, and this node's metadata is at least that
                // recent. A partition that is missing from the metadata has therefore been deleted.
                let is_deleted = marker.log(cx.image).is_none();
                self.finish_attempt(marker, is_deleted, cx);

                // That may have queued the deferred markers.
                has_new |= is_deleted;
            }
        }
    }

    /// Handles a WriteTxnMarkers response, or the request's failure (`None`).
    pub(crate) fn on_markers_response(&mut self, call: CallId, body: Option<&ResponseBody>, cx: &mut Context<'_>) {
        let mut codes = OrdMap::new();
        if let Some(ResponseBody::WriteTxnMarkers(response)) = body {
            for marker in &response.markers {
                for topic in &marker.topics {
                    for result in &topic.partitions {
                        codes.insert(
                            (marker.producer_id, topic.name.as_str(), result.partition_index),
                            result.error_code,
                        );
                    }
                }
            }
        }

        for marker in self.shared.markers.complete(call) {
            let key = (marker.producer.id.get(), &*marker.partition.topic, marker.partition.partition.get());
            // Either fencing error means that the partition already has a later marker or transaction, so this marker
            // needs no retry.
            let is_done = matches!(
                codes.get(&key).copied().and_then(ErrorCode::from_code),
                Some(ErrorCode::None | ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced)
            );
            self.finish_attempt(marker, is_done, cx);
        }
    }

    pub(crate) fn on_markers_timer(&mut self, cx: &mut Context<'_>) {
        self.shared.markers.on_timer(cx);
    }

    fn finish_attempt(&mut self, marker: PendingMarker, is_done: bool, cx: &mut Context<'_>) {
        if !is_done {
            return self.shared.markers.retry(marker, cx);
        }

        let id = &marker.transactional_id;
        let result = self.execute_on(marker.shard, cx, |shard, cx| {
            let entry = shard.state.entries.get_mut(id).expect("an id with a prepared transaction does not expire");
            entry.unwritten_markers = entry.unwritten_markers.checked_sub(1).expect("each marker ends only once");

            if entry.unwritten_markers == 0 {
                shard.complete_if_marked(id, cx);
                shard.resume(id, cx);
            } else if entry.unwritten_markers == entry.deferred_markers {
                shard.queue_markers(id, &|topic| topic == OFFSETS_TOPIC);
            }
        });
        result.expect("a shard drops its markers when it is unloaded");
    }
}
