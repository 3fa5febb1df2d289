//! Records the result of each partition of a Produce request, and builds the response.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ProduceResponse;
use ottla_protocol::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use ottla_protocol::records::ValidationError;

use super::PendingProduce;
use super::slot::{Failure, Progress};
use crate::api::push_unique;
use crate::context::Context;
use crate::interface::effect::Response;
use crate::interface::event::{Cause, EventKind, PartitionName};
use crate::metadata::LeaderHint;
use crate::replica::{Acked, Acks, ProduceSlot, Replica, Replicas, TransactionCheck};

/// The first version that returns the current leader (KIP-951).
const FIRST_VERSION_WITH_LEADER: i16 = 10;

impl PendingProduce {
    pub(super) fn acknowledge(&mut self, waiter: ProduceSlot, acked: Acked, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(slot) = self.slots.get_mut(waiter.slot).filter(|slot| slot.is_open()) else { return };
        let replica = slot.log.and_then(|log| replicas.get(log));
        slot.progress = Progress::Acked(acked, replica.map(Replica::log_start_offset));
        self.open_slots -= 1;

        let latency_us = cx.now.mono.as_micros().saturating_sub(self.arrived.as_micros());
        if let Some(replica) = replica {
            cx.events.report(Cause::Request(waiter.request), || EventKind::ProducerAcked {
                part: replica.name.clone(),
                base_offset: acked.base_offset,
                latency_us,
                is_duplicate: acked.is_duplicate,
            });
        }
    }

    /// Fails one partition with `code`, unless it already has a result.
    pub(super) fn reject(&mut self, slot: usize, code: ErrorCode, cx: &mut Context<'_>) {
        let Some(slot) = self.slots.get_mut(slot).filter(|slot| slot.is_open()) else { return };
        let log = slot.log;
        let response = PartitionProduceResponse { error_code: code.code(), base_offset: -1, ..Default::default() };
        let mut failure = Failure { response, endpoint: None };

        let needs_leader_hint = code == ErrorCode::NotLeaderOrFollower && self.version >= FIRST_VERSION_WITH_LEADER;
        if needs_leader_hint
            && let Some(log) = log
            && let Some(hint) = LeaderHint::of(cx.image, log, &self.origin.listener)
            && !hint.contradicts(code, cx.config.node_id)
        {
            failure.response.current_leader =
                LeaderIdAndEpoch { leader_id: hint.leader_id, leader_epoch: hint.leader_epoch, ..Default::default() };

            if let Some((host, port, rack)) = hint.endpoint {
                failure.endpoint =
                    Some(NodeEndpoint { node_id: hint.leader_id, host, port, rack, ..Default::default() });
            }
        }

        slot.progress = Progress::Failed(Box::new(failure));
        self.open_slots -= 1;

        if let Some(log) = log {
            let topic = cx.image.topics.by_id(log.topic_id).map(|topic| topic.name.clone());
            cx.events.report(Cause::Request(self.id), || EventKind::ProducerFailed {
                part: PartitionName { topic: topic.unwrap_or_default(), partition: log.partition },
                code,
            });
        }
    }

    /// Fails one partition that has invalid records, and lists those records (KIP-467).
    pub(super) fn reject_records(
        &mut self,
        slot: usize,
        error: ValidationError,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        self.reject(slot, error.code, cx);
        self.set_log_start(slot, error.code, replicas);

        let Some(response) = self.error_response(slot) else { return };
        response.error_message = error.message;
        response.record_errors = error
            .record_errors
            .into_iter()
            .map(|(batch_index, batch_index_error_message)| BatchIndexAndErrorMessage {
                batch_index,
                batch_index_error_message,
                ..Default::default()
            })
            .collect();
    }

    pub(super) fn set_error_message(&mut self, slot: usize, detail: Option<&str>) {
        if let Some(detail) = detail
            && let Some(response) = self.error_response(slot)
        {
            response.error_message = Some(detail.into());
        }
    }

    /// Sets the log start offset in the response if `code` reports an invalid record, an invalid timestamp or a
    /// producer state error. For all other errors, the offset stays -1.
    pub(super) fn set_log_start(&mut self, slot: usize, code: ErrorCode, replicas: &Replicas) {
        let entry = &self.slots[slot];
        // Omit the log start offset if a verified transactional batch has a stale producer epoch. Kafka omits it too,
        // because Kafka detects that error before looking at the log.
        let is_verified = matches!(entry.check, TransactionCheck::Verified { .. });
        let includes_log_start = matches!(
            code,
            ErrorCode::InvalidRecord
                | ErrorCode::InvalidTimestamp
                | ErrorCode::OutOfOrderSequenceNumber
                | ErrorCode::DuplicateSequenceNumber
                | ErrorCode::InvalidTxnState
                | ErrorCode::UnknownProducerId
        ) || (code == ErrorCode::InvalidProducerEpoch && !is_verified);

        if includes_log_start
            && let Some(replica) = entry.log.and_then(|log| replicas.get(log))
            && let Some(response) = self.error_response(slot)
        {
            response.log_start_offset = replica.log_start_offset().get();
        }
    }

    /// Returns the entry in the response of a partition that has failed.
    fn error_response(&mut self, slot: usize) -> Option<&mut PartitionProduceResponse> {
        if let Progress::Failed(failure) = &mut self.slots[slot].progress { Some(&mut failure.response) } else { None }
    }

    /// Completes the request, all of whose partitions must have a result.
    pub(super) fn finish(self: Box<Self>, cx: &mut Context<'_>) {
        cx.complete_with(self.id, move || self.into_response());
    }

    /// With `acks=0` there is no response, so an error closes the connection.
    fn into_response(self) -> Response {
        let has_failed = || self.slots.iter().any(|slot| matches!(slot.progress, Progress::Failed(_)));
        match self.acks {
            Acks::None if has_failed() => Response::failed_without_acks(self.into_body().into()),
            Acks::None => Response::Silent,
            Acks::Leader | Acks::All => Response::Body(Box::new(self.into_body().into())),
        }
    }

    fn into_body(self) -> ProduceResponse {
        let mut body = ProduceResponse { responses: Vec::with_capacity(self.topics.len()), ..Default::default() };
        let mut slots = self.slots.into_iter();

        for topic in self.topics {
            let mut partition_responses = Vec::with_capacity(topic.partition_data.len());
            for (partition, slot) in topic.partition_data.iter().zip(&mut slots) {
                let response = partition_response(slot.progress, &mut body.node_endpoints);
                partition_responses.push(PartitionProduceResponse { index: partition.index, ..response });
            }

            let topic_id = topic.topic_id;
            let name = topic.name;
            body.responses.push(TopicProduceResponse { name, topic_id, partition_responses, ..Default::default() });
        }

        body
    }
}

/// Returns a partition's entry without its index. If that names a leader, adds its endpoint to `endpoints`.
fn partition_response(result: Progress, endpoints: &mut Vec<NodeEndpoint>) -> PartitionProduceResponse {
    match result {
        Progress::Acked(acked, log_start_offset) => PartitionProduceResponse {
            base_offset: acked.base_offset.get(),
            log_append_time_ms: acked.log_append_time.map_or(-1, |time| time.get()),
            log_start_offset: log_start_offset.map_or(-1, |offset| offset.get()),
            ..Default::default()
        },
        Progress::Failed(failure) => {
            if let Some(endpoint) = failure.endpoint {
                push_unique(endpoints, endpoint);
            }
            failure.response
        }
        Progress::Checking | Progress::Checked(_) | Progress::Appending => {
            unreachable!("a request ends only once all of its partitions have a result")
        }
    }
}
