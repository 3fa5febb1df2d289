//! The producer id and sequence numbers that let a broker detect duplicates and gaps (KIP-98).
//!
//! A batch that fails permanently may leave a sequence gap, so the producer then obtains a new id. Batches already sent
//! under the old id keep it, because the broker may have stored them. Such a batch gets the new id and new sequence
//! numbers only if two conditions hold: no earlier batch of its partition was outstanding when it was sent, and the
//! broker rejected that attempt with `OUT_OF_ORDER_SEQUENCE_NUMBER` or `UNKNOWN_PRODUCER_ID`.
//!
//! Despite that rejection, an earlier attempt of the same batch may still end up in the log. The earlier attempt may
//! still be in transit, or the broker may have stored it and lost track of it in a restart. If the outcome of an
//! earlier attempt is unknown, the producer therefore fails the batch, because sending it under the new id could store
//! it twice.
//!
//! A transactional producer gets its id from the transaction coordinator instead, and bumps its epoch after a failure.

use ottla_protocol::ErrorCode;
use ottla_protocol::error_code::check;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence, TopicId};
use ottla_protocol::messages::{ApiKey, InitProducerIdRequest, ResponseBody};
use ottla_protocol::records::ProducerBatch;

use crate::error::INCOMPLETE_RESPONSE;
use crate::network::{Call, Network, Response};

pub(super) type ProducerIdAndEpoch = (ProducerId, ProducerEpoch);

/// Obtains and holds the producer id.
#[derive(Debug, Clone, Default)]
pub(super) struct Idempotence {
    pub(super) identity: Option<ProducerIdAndEpoch>,
    is_requested: bool,
    failures: u32,
    retry_us: u64,
}

impl Idempotence {
    pub(super) fn request_if_missing<T>(&mut self, network: &mut Network<T>, context: T) {
        if self.identity.is_none()
            && !self.is_requested
            && network.clock.is_due(self.retry_us)
            && let Some(peer) = network.any_broker()
        {
            self.is_requested = true;
            let body = |_| InitProducerIdRequest { transactional_id: None, ..Default::default() };
            network.send(Call::new(peer, ApiKey::InitProducerId), context, body);
        }
    }

    pub(super) fn handle_response<T>(&mut self, network: &mut Network<T>, response: Response) -> Result<(), ErrorCode> {
        let result = response.and_then(|body| {
            let ResponseBody::InitProducerId(response) = body else { return Err(INCOMPLETE_RESPONSE) };
            check(response.error_code)
                .map(|()| (ProducerId::new(response.producer_id), ProducerEpoch::new(response.producer_epoch)))
        });

        let failures = self.failures.saturating_add(1);
        *self = match result {
            Ok(identity) => Self { identity: Some(identity), ..Self::default() },
            Err(_) => Self { failures, retry_us: network.retry_at(failures), ..Self::default() },
        };

        result.map(drop)
    }

    /// Stops using the producer id of `batch` for new batches.
    pub(super) fn retire(&mut self, batch: Option<ProducerBatch>) {
        if self.identity == identity_of(batch) {
            self.identity = None;
        }
    }
}

/// The sequence numbers of one partition.
#[derive(Debug, Clone, Default)]
pub(super) struct Sequences {
    identity: Option<ProducerIdAndEpoch>,
    next: Sequence,
    /// The topic in which a batch with this producer id was last acknowledged.
    acknowledged_in: Option<TopicId>,
}

impl Sequences {
    pub(super) fn assign(&mut self, identity: ProducerIdAndEpoch, record_count: u32) -> ProducerBatch {
        if self.identity != Some(identity) {
            *self = Self { identity: Some(identity), ..Self::default() };
        }

        let base_sequence = Some(self.next);
        self.next = self.next.advance_wrapping(record_count.cast_signed());
        ProducerBatch { id: identity.0, epoch: identity.1, base_sequence }
    }

    pub(super) fn acknowledge(&mut self, batch: Option<ProducerBatch>, topic_id: TopicId) {
        if self.identity == identity_of(batch) {
            self.acknowledged_in = Some(topic_id);
        }
    }

    /// Forgets the acknowledgements. Older brokers report no topic ids, so only this shows that the topic is
    /// re-created.
    pub(super) const fn on_topic_missing(&mut self) {
        self.acknowledged_in = None;
    }

    /// Returns whether the broker has acknowledged a batch with this producer id for this partition. Until then the
    /// broker accepts any sequence, so a second batch could overtake the first. So does a re-created topic.
    pub(super) fn is_established(&self, identity: Option<ProducerIdAndEpoch>, topic_id: TopicId) -> bool {
        self.acknowledged_in == Some(topic_id) && self.identity == identity
    }
}

fn identity_of(batch: Option<ProducerBatch>) -> Option<ProducerIdAndEpoch> {
    batch.map(|it| (it.id, it.epoch))
}
