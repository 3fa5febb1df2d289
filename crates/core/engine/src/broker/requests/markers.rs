//! WriteTxnMarkers (API key 27): tracks the markers that end transactions in the partitions that this broker leads.

use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, ProducerIdAndEpoch};
use ottla_protocol::messages::write_txn_markers_request::WritableTxnMarker;
use ottla_protocol::messages::write_txn_markers_response::{WritableTxnMarkerResult, WritableTxnMarkerTopicResult};
use ottla_protocol::messages::{ResponseBody, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ottla_protocol::records::{EndTxn, TransactionResult};

use crate::api::Api as _;
use crate::context::{Context, PartialResponses, Timer};
use crate::interface::input::{Request, RequestId};
use crate::metadata::{TopicRef, locate};
use crate::primitives::time::Mono;
use crate::replica::{Marker, MarkerSlot};

/// How long a request waits for its markers to be replicated. The timeout is short because the coordinator sends this
/// broker no other markers until it has the response.
const TIMEOUT_MS: i64 = 5_000;

/// A request in progress. Each partition in `response` is set to REQUEST_TIMED_OUT until its result arrives.
#[derive(Debug)]
struct PendingMarkers {
    response: WriteTxnMarkersResponse,
    deadline: Mono,
}

/// The requests in progress.
#[derive(Debug, Default)]
pub(crate) struct MarkerRequests(PartialResponses<RequestId, PendingMarkers>);

/// A marker and the log to append it to.
type Target = Result<(LogId, Marker), ErrorCode>;

impl MarkerRequests {
    /// Starts a request and returns its markers. The caller must report the result of each to [`Self::on_written`].
    pub(crate) fn begin(
        &mut self,
        request: &Request,
        body: &WriteTxnMarkersRequest,
        cx: &mut Context<'_>,
    ) -> Vec<(MarkerSlot, Target)> {
        let mut targets = Vec::new();
        for (marker_index, requested) in body.markers.iter().enumerate() {
            let marker = to_marker(requested, cx);
            for (topic_index, topic) in requested.topics.iter().enumerate() {
                for (index, partition) in topic.partition_indexes.iter().enumerate() {
                    let slot = MarkerSlot { request: request.id, position: (marker_index, topic_index, index) };
                    let log = locate(cx.image, TopicRef::Name(&topic.name), *partition);
                    targets.push((slot, marker.and_then(|marker| Ok((log?, marker)))));
                }
            }
        }

        let response = body.error_response(request.version, &ErrorCode::RequestTimedOut.into());
        let deadline = cx.now.mono.plus_ms(TIMEOUT_MS);
        match self.0.insert(request.id, PendingMarkers { response, deadline }, targets.len()) {
            Some(pending) => cx.respond(request.id, by_producer(pending.response)),
            None => cx.timers.set(deadline, Timer::WriteTxnMarkers(request.id)),
        }

        targets
    }

    /// Records the result for one partition, and sends the response after the last result.
    #[expect(clippy::wildcard_enum_match_arm, reason = "all other errors are passed through")]
    pub(crate) fn on_written(&mut self, slot: MarkerSlot, result: Result<(), ErrorCode>, cx: &mut Context<'_>) {
        let code = match result.err().unwrap_or(ErrorCode::None) {
            // Apache Kafka's transaction coordinator does not retry a marker after these coordinator errors, but it
            // does retry after `NOT_LEADER_OR_FOLLOWER`.
            ErrorCode::CoordinatorLoadInProgress | ErrorCode::CoordinatorNotAvailable | ErrorCode::NotCoordinator => {
                ErrorCode::NotLeaderOrFollower
            }
            code => code,
        };

        let (marker, topic, partition) = slot.position;
        let record = |pending: &mut PendingMarkers| {
            pending.response.markers[marker].topics[topic].partitions[partition].error_code = code.code();
        };
        if let Some(PendingMarkers { response, deadline }) = self.0.add_result(&slot.request, record) {
            cx.timers.cancel(deadline, Timer::WriteTxnMarkers(slot.request));
            cx.respond(slot.request, by_producer(response));
        }
    }

    /// Times out a request. Its markers stay in the log and may still be committed.
    pub(crate) fn expire(&mut self, request: RequestId, cx: &mut Context<'_>) {
        if let Some(pending) = self.0.remove(&request) {
            cx.respond(request, by_producer(pending.response));
        }
    }
}

/// Merges the results of each producer into one entry. A request can have several markers for the same producer, and
/// Apache Kafka's coordinator reads only the last entry for a producer id.
fn by_producer(response: WriteTxnMarkersResponse) -> ResponseBody {
    let mut merged = OrdMap::<_, OrdMap<_, Vec<_>>>::new();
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
