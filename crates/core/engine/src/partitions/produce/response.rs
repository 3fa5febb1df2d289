//! Builds a Produce response, one partition at a time.

use alloc::boxed::Box;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::messages::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
};
use ottla_protocol::records::ValidationError;

use super::PendingProduce;
use crate::api::push_unique;
use crate::context::Context;
use crate::interface::effect::Response;
use crate::interface::event::{Cause, EventKind, PartitionName};
use crate::interface::input::RequestId;
use crate::metadata::LeaderHint;
use crate::replica::{Acked, Acks, ProduceSlot, Replicas, TransactionCheck};

/// The first version that returns the current leader (KIP-951).
const FIRST_VERSION_WITH_LEADER: i16 = 10;

impl PendingProduce {
    pub(super) fn acknowledge(&mut self, waiter: ProduceSlot, acked: Acked, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some((log, response)) = self.close(waiter.slot) else { return };
        let replica = log.and_then(|log| replicas.get(log));
        response.base_offset = acked.base_offset.get();
        response.log_append_time_ms = acked.log_append_time.map_or(-1, |time| time.get());
        response.log_start_offset = replica.map_or(-1, |replica| replica.log_start_offset().get());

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
        let listener = self.origin.listener.clone();
        let version = self.version;
        let Some((log, response)) = self.close(slot) else { return };
        response.error_code = code.code();

        let needs_leader_hint = code == ErrorCode::NotLeaderOrFollower && version >= FIRST_VERSION_WITH_LEADER;
        if needs_leader_hint
            && let Some(log) = log
            && let Some(hint) = LeaderHint::of(cx.image, log, &listener)
            && !hint.contradicts(code, cx.config.node_id)
        {
            response.current_leader =
                LeaderIdAndEpoch { leader_id: hint.leader_id, leader_epoch: hint.leader_epoch, ..Default::default() };

            if let Some((host, port, rack)) = hint.endpoint {
                let endpoint = NodeEndpoint { node_id: hint.leader_id, host, port, rack, ..Default::default() };
                push_unique(&mut self.response.node_endpoints, endpoint);
            }
        }

        self.has_failed = true;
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

        let response = self.response_of(slot);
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
        if let Some(detail) = detail {
            self.response_of(slot).error_message = Some(detail.into());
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

        if includes_log_start && let Some(replica) = entry.log.and_then(|log| replicas.get(log)) {
            self.response_of(slot).log_start_offset = replica.log_start_offset().get();
        }
    }

    /// Completes the request. With `acks=0` there is no response, so an error closes the connection.
    pub(super) fn finish(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let response = match (self.acks, self.has_failed) {
            (Acks::None, false) => Response::Silent,
            (Acks::None, true) => Response::failed_without_acks(core::mem::take(&mut self.response).into()),
            (Acks::Leader | Acks::All, _) => {
                Response::Body(Box::new(ResponseBody::Produce(core::mem::take(&mut self.response))))
            }
        };
        cx.complete(id, response);
    }

    /// Marks a slot as complete and returns its log and its response entry. Returns `None` if it was already complete.
    fn close(&mut self, slot: usize) -> Option<(Option<ottla_protocol::log::LogId>, &mut PartitionProduceResponse)> {
        let entry = self.slots.get_mut(slot).filter(|entry| entry.is_open)?;
        entry.is_open = false;
        let log = entry.log;
        self.open_slots -= 1;
        Some((log, self.response_of(slot)))
    }

    fn response_of(&mut self, slot: usize) -> &mut PartitionProduceResponse {
        let (topic, partition) = self.slots[slot].position;
        &mut self.response.responses[topic].partition_responses[partition]
    }
}
