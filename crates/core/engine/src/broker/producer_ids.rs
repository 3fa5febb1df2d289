//! InitProducerId: assigns producer ids from blocks that the controller allocates (KIP-730).
//!
//! The controller responds only after the block's record is committed, so no id is ever assigned twice.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, ProducerIdAndEpoch};
use ottla_protocol::messages::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, InitProducerIdRequest, ResponseBody,
};

use super::Broker;
use super::channel::Purpose;
use crate::api::init_producer_id_response;
use crate::context::Context;
use crate::input::Request;
use crate::metadata::Cause;

impl Broker {
    pub(super) fn init_producer_id(&mut self, request: &Request, body: &InitProducerIdRequest, cx: &mut Context<'_>) {
        if (body.producer_id == -1) != (body.producer_epoch == -1) {
            return cx.respond(request.id, response(Err(ErrorCode::InvalidRequest)));
        }
        if let Some(id) = &body.transactional_id {
            return self.transactions.init_producer_id(request, id, body, cx);
        }
        match self.transactions.shared.producer_ids.take() {
            Some(id) => cx.respond(request.id, response(Ok(id))),
            // The broker is not registered yet. Every client retries this error.
            None if self.epoch.is_none() => cx.respond(request.id, response(Err(ErrorCode::CoordinatorLoadInProgress))),
            None => self.awaiting_producer_id.push_back(request.id),
        }
    }

    /// Requests a block of ids, unless a request is already in flight.
    pub(super) fn request_producer_ids(&mut self) {
        let Some(epoch) = self.epoch.filter(|_| !self.channel.is_in_flight(&Purpose::ProducerIds)) else { return };
        let (broker_id, broker_epoch) = (self.node.get(), epoch.get());
        let body = AllocateProducerIdsRequest { broker_id, broker_epoch, ..Default::default() };
        self.channel.send(Purpose::ProducerIds, Cause::Node, body);
    }

    pub(super) fn on_producer_ids_response(&mut self, allocation: &AllocateProducerIdsResponse, cx: &mut Context<'_>) {
        match ErrorCode::from_code(allocation.error_code) {
            Some(ErrorCode::None) => {
                let first = allocation.producer_id_start;
                let pool = &mut self.transactions.shared.producer_ids;
                pool.add_block(first..first + i64::from(allocation.producer_id_len));
                while let Some(request) = self.awaiting_producer_id.front().copied()
                    && let Some(id) = pool.take()
                {
                    self.awaiting_producer_id.pop_front();
                    cx.respond(request, response(Ok(id)));
                }
            }
            code => {
                // `UNKNOWN_SERVER_ERROR` means that the id space is exhausted. All other errors are transient.
                let is_final = code == Some(ErrorCode::UnknownServerError);
                let code = if is_final { ErrorCode::UnknownServerError } else { ErrorCode::CoordinatorLoadInProgress };
                for request in self.awaiting_producer_id.drain(..) {
                    cx.respond(request, response(Err(code)));
                }
            }
        }
    }
}

/// Builds the response for a producer without a transactional id. Such a producer always starts at epoch 0.
fn response(result: Result<ProducerId, ErrorCode>) -> ResponseBody {
    init_producer_id_response(result.map(|id| ProducerIdAndEpoch { id, epoch: ProducerEpoch::new(0) })).into()
}
