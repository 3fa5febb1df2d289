//! WriteTxnMarkers (API key 27): appends the markers that end transactions to the partitions that this broker leads.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::log::LogId;
use ottla_protocol::messages::write_txn_markers_request::WritableTxnMarker;
use ottla_protocol::messages::write_txn_markers_response::{WritableTxnMarkerResult, WritableTxnMarkerTopicResult};
use ottla_protocol::messages::{ResponseBody, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ottla_protocol::records::{EndTxn, TransactionResult};

use super::Broker;
use crate::api::Api as _;
use crate::context::{Context, Timer};
use crate::input::{Request, RequestId};
use crate::metadata::{OFFSETS_TOPIC, TopicRef, locate};
use crate::replica::{Acks, Marker, MarkerSlot, Waiter};
use crate::time::Mono;

/// How long a request waits for its markers to be replicated. The timeout is short because the coordinator sends this
/// broker no other markers until it has the response.
const TIMEOUT_MS: i64 = 5_000;

/// A request in progress. Each partition in `response` is set to REQUEST_TIMED_OUT until its result arrives.
#[derive(Debug)]
pub(super) struct PendingMarkers {
    response: WriteTxnMarkersResponse,
    deadline: Mono,
}

impl Broker {
    pub(super) fn write_markers(&mut self, request: &Request, body: &WriteTxnMarkersRequest, cx: &mut Context<'_>) {
        let response = body.error_response(request.version, &ErrorCode::RequestTimedOut.into());
        let count = body.markers.iter().flat_map(|it| &it.topics).map(|topic| topic.partition_indexes.len()).sum();
        let deadline = cx.now.mono.plus_ms(TIMEOUT_MS);
        if let Some(pending) = self.marker_requests.insert(request.id, PendingMarkers { response, deadline }, count) {
            return cx.respond(request.id, by_producer(pending.response));
        }
        cx.timers.set(deadline, Timer::WriteTxnMarkers(request.id));
        for (marker_index, requested) in body.markers.iter().enumerate() {
            let marker = to_marker(requested, cx);
            for (topic_index, topic) in requested.topics.iter().enumerate() {
                for (index, partition) in topic.partition_indexes.iter().enumerate() {
                    let slot = MarkerSlot { request: request.id, position: (marker_index, topic_index, index) };
                    let log = locate(cx.image, TopicRef::Name(&topic.name), *partition);
                    if let Err(code) = marker.and_then(|marker| self.append_marker(log?, marker, slot, cx)) {
                        self.on_marker_written(slot, Err(code), cx);
                    }
                }
            }
        }
    }

    fn append_marker(
        &mut self,
        log: LogId,
        marker: Marker,
        slot: MarkerSlot,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let replica = self.replicas.get_mut(log).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if &*replica.name.topic == OFFSETS_TOPIC {
            // Write through the group coordinator, which must apply the marker and its own writes in log order.
            self.groups.write_marker(log, marker, slot, cx);
        } else {
            let mut done = Vec::new();
            replica.append(marker, Acks::All, Waiter::Marker(slot), cx.now, &mut done, cx.effects);
            self.complete(done, cx);
        }
        Ok(())
    }

    /// Records the result for one partition, and sends the response after the last result.
    #[expect(clippy::wildcard_enum_match_arm, reason = "all other errors are passed through")]
    pub(super) fn on_marker_written(&mut self, slot: MarkerSlot, result: Result<(), ErrorCode>, cx: &mut Context<'_>) {
        let code = match result.err().unwrap_or(ErrorCode::None) {
            // Apache Kafka's transaction coordinator does not retry a marker after these coordinator errors, but it
            // does retry after `NOT_LEADER_OR_FOLLOWER`.
            ErrorCode::CoordinatorLoadInProgress | ErrorCode::CoordinatorNotAvailable | ErrorCode::NotCoordinator => {
                ErrorCode::NotLeaderOrFollower
            }
            code => code,
        };
        let (marker, topic, partition) = slot.position;
        let record = |it: &mut PendingMarkers| {
            it.response.markers[marker].topics[topic].partitions[partition].error_code = code.code();
        };
        if let Some(PendingMarkers { response, deadline }) = self.marker_requests.add_result(&slot.request, record) {
            cx.timers.cancel(deadline, Timer::WriteTxnMarkers(slot.request));
            cx.respond(slot.request, by_producer(response));
        }
    }

    /// Times out a request. Its markers stay in the log and may still be committed.
    pub(super) fn expire_marker_request(&mut self, request: RequestId, cx: &mut Context<'_>) {
        if let Some(pending) = self.marker_requests.remove(&request) {
            cx.respond(request, by_producer(pending.response));
        }
    }
}

/// Merges the results of each producer into one entry. A request can have several markers for the same producer, and
/// Apache Kafka's coordinator reads only the last entry for a producer id.
fn by_producer(response: WriteTxnMarkersResponse) -> ResponseBody {
    let mut merged = BTreeMap::<_, BTreeMap<_, Vec<_>>>::new();
    for marker in response.markers {
        for topic in marker.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
            merged.entry(marker.producer_id).or_default().entry(topic.name).or_default().extend(topic.partitions);
        }
    }
    let markers = merged.into_iter().map(|(producer_id, topics)| {
        let to_result = |(name, partitions)| WritableTxnMarkerTopicResult { name, partitions, ..Default::default() };
        WritableTxnMarkerResult {
            producer_id,
            topics: topics.into_iter().map(to_result).collect(),
            ..Default::default()
        }
    });
    WriteTxnMarkersResponse { markers: markers.collect(), ..Default::default() }.into()
}

fn to_marker(requested: &WritableTxnMarker, cx: &Context<'_>) -> Result<Marker, ErrorCode> {
    let producer = ProducerIdAndEpoch::new(requested.producer_id, requested.producer_epoch);
    producer.check_valid()?;
    Ok(Marker {
        end: EndTxn {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            coordinator_epoch: requested.coordinator_epoch,
            timestamp: cx.now.wall,
        },
        result: if requested.transaction_result { TransactionResult::Commit } else { TransactionResult::Abort },
        has_bumped_epoch: requested.transaction_version >= 2,
    })
}
