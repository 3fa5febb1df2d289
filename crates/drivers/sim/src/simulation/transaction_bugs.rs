//! How the injected transaction bugs alter requests and responses. The transaction bugs that affect the storage are in
//! `machine/disk_bugs.rs`.

use ottla_protocol::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use ottla_protocol::messages::{RequestBody, ResponseBody, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use ottla_protocol::records::{Records, batches};

use super::InjectedBug;
use super::late_requests::DelayedRequest;
use crate::client::Topic;
use crate::history::ProducerIdentity;
use crate::random::Random;

impl InjectedBug {
    /// Applies the bug to a client's request.
    pub(super) fn tamper_with_transactional_request(self, body: &mut RequestBody, random: &mut Random) {
        match (self, body) {
            (Self::TimeoutOverridesCommit, RequestBody::EndTxn(request)) => request.committed &= !random.chance(1, 10),
            (Self::LastStableOffsetIsHighWatermark, RequestBody::Fetch(request)) => request.isolation_level = 0,
            (Self::PendingOffsetsAreIgnored, RequestBody::OffsetFetch(request)) => request.require_stable = false,
            (Self::ZombieOffsetsAreAccepted, RequestBody::TxnOffsetCommit(request)) => {
                request.generation_id_or_member_epoch = -1;
                request.member_id = String::new();
            }
            _ => {}
        }
    }

    /// Applies the bug to a response to a client.
    pub(super) fn tamper_with_transactional_response(self, body: &mut ResponseBody) {
        let ResponseBody::Fetch(response) = body else { return };
        for partition in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
            match (self, &partition.records) {
                (Self::LastStableOffsetIsHighWatermark, _) => partition.last_stable_offset = partition.high_watermark,
                (Self::CompactionDropsMarkers, Some(Records::Memory(bytes))) => {
                    let mut views: Vec<_> = batches(bytes).map_while(Result::ok).collect();
                    // Keep the last batch, as compaction does, so that readers advance.
                    let last = views.pop();
                    views.retain(|view| !view.header().attributes.is_control());
                    let kept: Vec<_> = views.iter().chain(&last).map(|view| view.bytes()).collect();
                    partition.records = Some(Records::Memory(kept.concat().into()));
                }
                _ => {}
            }
        }
    }

    /// Applies the bug to a late request. The request was held back until `producer` sent `trigger` to `machine`.
    /// `trigger` is a Produce request of a later transaction.
    pub(super) fn tamper_with_late_request(
        self,
        late: &mut DelayedRequest,
        (machine, producer, trigger): (usize, ProducerIdentity, &RequestBody),
        topics: &[Topic],
    ) {
        let (RequestBody::EndTxn(end), RequestBody::Produce(write)) = (&mut late.body, trigger) else { return };
        if self == Self::LateEndTxnIsAccepted {
            end.producer_epoch = producer.epoch;
        } else if self == Self::MarkerIsRepeated {
            let written = write.topic_data.iter().map(|data| WritableTxnMarkerTopic {
                name: topics
                    .iter()
                    .find(|it| it.id == data.topic_id)
                    .map_or(data.name.clone(), |it| it.name.to_string()),
                partition_indexes: data.partition_data.iter().map(|it| it.index).collect(),
                ..Default::default()
            });

            let marker = WritableTxnMarker {
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                transaction_result: end.committed,
                topics: written.collect(),
                ..Default::default()
            };

            late.body = WriteTxnMarkersRequest { markers: vec![marker], ..Default::default() }.into();
            late.machine = machine;
            late.version = 1;
        }
    }

    /// Returns a fake response to an inter-node request, if the bug requires one. The target node then never sees the
    /// request.
    pub(super) fn fake_call_response(self, body: &RequestBody) -> Option<ResponseBody> {
        let (Self::MovedCoordinatorDropsMarkers, RequestBody::WriteTxnMarkers(request)) = (self, body) else {
            return None;
        };

        let topic = |topic: &WritableTxnMarkerTopic| WritableTxnMarkerTopicResult {
            name: topic.name.clone(),
            partitions: topic
                .partition_indexes
                .iter()
                .map(|index| WritableTxnMarkerPartitionResult { partition_index: *index, ..Default::default() })
                .collect(),
            ..Default::default()
        };

        let markers = request.markers.iter().map(|marker| WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: marker.topics.iter().map(topic).collect(),
            ..Default::default()
        });

        let has_moved = request.markers.iter().any(|marker| marker.coordinator_epoch > 0);
        has_moved.then(|| WriteTxnMarkersResponse { markers: markers.collect(), ..Default::default() }.into())
    }
}
