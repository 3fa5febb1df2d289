//! AllocateProducerIds: allocates producer ids to brokers in blocks (KIP-730).

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{AllocateProducerIdsRequest, AllocateProducerIdsResponse, ProducerIdsRecord};

use super::Controller;
use crate::metadata::PRODUCER_ID_BLOCK_SIZE;

impl Controller {
    /// Allocates the next block of producer ids to a broker.
    pub(super) fn allocate_producer_ids(
        &mut self,
        request: &AllocateProducerIdsRequest,
    ) -> AllocateProducerIdsResponse {
        let error_response =
            |code: ErrorCode| AllocateProducerIdsResponse { error_code: code.code(), ..Default::default() };
        if let Err(code) = self.check_epoch(request.broker_id, request.broker_epoch) {
            return error_response(code);
        }

        let producer_id_start = self.image.producer_ids.next_producer_id.max(self.config.first_producer_id);
        let Some(next_producer_id) = producer_id_start.checked_add(i64::from(PRODUCER_ID_BLOCK_SIZE)) else {
            return error_response(ErrorCode::UnknownServerError);
        };

        let AllocateProducerIdsRequest { broker_id, broker_epoch, .. } = *request;
        self.emit(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() });
        AllocateProducerIdsResponse { producer_id_start, producer_id_len: PRODUCER_ID_BLOCK_SIZE, ..Default::default() }
    }
}
