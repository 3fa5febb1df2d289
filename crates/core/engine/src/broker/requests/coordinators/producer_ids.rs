//! InitProducerId: assigns producer ids from blocks that the controller allocates (KIP-730).
//!
//! The controller responds only after the block's record is committed, so no id is ever assigned twice.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, ProducerIdAndEpoch};
use ottla_protocol::messages::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, InitProducerIdRequest, ResponseBody,
};

use super::Coordinators;
use crate::api::init_producer_id_response;
use crate::broker::channel::Purpose;
use crate::broker::shared::Shared;
use crate::context::Context;
use crate::interface::input::{Request, RequestId};
use crate::metadata::MetadataCause;

impl Coordinators {
    pub(super) fn init_producer_id(
        &mut self,
        request: &Request,
        body: &InitProducerIdRequest,
        shared: &Shared,
        cx: &mut Context<'_>,
    ) {
        if (body.producer_id == -1) != (body.producer_epoch == -1) {
            return cx.respond(request.id, response(Err(ErrorCode::InvalidRequest)));
        }
        if let Some(id) = &body.transactional_id {
            return self.transactions.init_producer_id(request, id, body, &shared.replicas, cx);
        }

        match self.transactions.shared.producer_ids.take() {
            Some(id) => cx.respond(request.id, response(Ok(id))),
            // The broker is not registered yet. Every client retries this error.
            None if shared.epoch.is_none() => {
                cx.respond(request.id, response(Err(ErrorCode::CoordinatorLoadInProgress)))
            }
            None => self.awaiting_producer_id.push_back(request.id),
        }
    }

    /// Removes and returns the requests that wait for a block of ids.
    pub(crate) fn take_awaiting_producer_id(&mut self) -> impl Iterator<Item = RequestId> {
        self.awaiting_producer_id.drain(..)
    }

    pub(crate) fn on_producer_ids_response(&mut self, allocation: &AllocateProducerIdsResponse, cx: &mut Context<'_>) {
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

/// Requests a block of ids, unless a request is already in flight.
pub(crate) fn request_producer_ids(shared: &mut Shared, cx: &Context<'_>) {
    let Some(epoch) = shared.epoch_for(&Purpose::ProducerIds) else { return };
    let broker_id = cx.config.node_id.get();
    let broker_epoch = epoch.get();
    let body = AllocateProducerIdsRequest { broker_id, broker_epoch, ..Default::default() };
    shared.channel.send(Purpose::ProducerIds, MetadataCause::Node, body);
}

/// Builds the response for a producer without a transactional id. Such a producer always starts at epoch 0.
fn response(result: Result<ProducerId, ErrorCode>) -> ResponseBody {
    init_producer_id_response(result.map(|id| ProducerIdAndEpoch { id, epoch: ProducerEpoch::new(0) })).into()
}
