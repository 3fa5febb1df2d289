//! Delays a transactional request until its transaction is over, as a slow proxy or a paused host can. Jepsen found
//! aborted reads, lost writes and torn transactions this way in Apache Kafka, Redpanda and Bufstream (KAFKA-17754).
//!
//! | kind | what the node receives | what the client sees |
//! |---|---|---|
//! | held | the request, late | its connection breaks, so it retries or gives up |
//! | duplicated | the request, and later a copy | nothing |
//!
//! To a node, a duplicate looks like the delayed first attempt of a request that the client has since retried.
//! Duplicates simulate Kafka's Java client, which keeps its producer epoch after a lost response. `client-core` bumps
//! the epoch instead.
//!
//! Most late requests arrive just after the first write of the next transaction. The others arrive after a random time.

use ottla_engine::input::Request;
use ottla_protocol::messages::{ApiKey, RequestBody};
use ottla_protocol::records::parse_header;

use super::{ConnectionId, Machine, ScheduledEvent, Simulation};
use crate::history::{LateRequest, ProducerIdentity};
use crate::random::Random;

/// The longest random delay, in µs. It exceeds every transaction timeout.
const DELAY_MAX_US: u64 = 5_000_000;

/// A request that will arrive late.
#[derive(Debug)]
pub(super) struct DelayedRequest {
    pub(super) machine: usize,
    pub(super) version: i16,
    pub(super) body: RequestBody,
    producer: ProducerIdentity,
    duplicate_of: Option<u64>,
}

#[derive(Debug)]
pub(super) struct LateRequests {
    random: Random,
    /// The requests that are held until their producer's next transaction. The flag is set once the request's own
    /// transaction has ended.
    waiting: Vec<(DelayedRequest, bool)>,
}

impl LateRequests {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Random::stream(seed, "late requests"), waiting: Vec::new() }
    }
}

impl Simulation {
    /// Handles a client's request that has reached a machine. Returns true if the request is held back.
    pub(super) fn maybe_delay(&mut self, machine: usize, request: &Request) -> bool {
        if self.is_draining {
            return false;
        }
        let Some(planned) = self.plan.transactions else { return false };
        let Some(producer) = producer_of(&request.body) else { return false };
        self.release_waiting_requests(machine, producer, &request.body);

        let api = request.body.api_key();
        let late = &mut self.late_requests;
        if !planned.late_apis.contains(&api) || !late.random.chance(1, planned.late_one_in) {
            return false;
        }

        let is_duplicate = matches!(api, ApiKey::Produce | ApiKey::EndTxn) && late.random.chance(2, 3);
        let version = request.version;

        let body = request.body.clone();
        let delayed =
            DelayedRequest { machine, version, body, producer, duplicate_of: is_duplicate.then_some(self.now) };
        if late.random.chance(3, 4) {
            late.waiting.push((delayed, api == ApiKey::EndTxn));
        } else {
            let at = self.now + late.random.between(10_000, DELAY_MAX_US);
            self.queue.push(at, ScheduledEvent::LateRequest(Box::new(delayed)));
        }

        if !is_duplicate {
            self.reset(request.origin.connection);
        }

        !is_duplicate
    }

    /// Passes a late request to its node. The response is discarded.
    pub(super) fn deliver_late_request(&mut self, request: DelayedRequest) {
        let DelayedRequest { machine, version, body, producer, duplicate_of } = request;
        let is_serving = self.machines.get(machine).is_some_and(Machine::is_serving) && !self.pauses.is_paused(machine);
        if is_serving && !self.is_draining {
            let late = LateRequest { api: body.api_key(), producer, duplicate_of, arrived: self.now };
            // Only an injected bug creates a WriteTxnMarkers request here. Do not record it, or the checkers would
            // accept its effects.
            if late.api != ApiKey::WriteTxnMarkers {
                self.history.excuses.record().late_requests.push(late);
            }
            self.send_to(machine, version, body);
        }
    }

    /// Records a WriteTxnMarkers request as late if the coordinator that sent it has already closed the connection.
    pub(super) fn record_late_markers(&mut self, id: ConnectionId, body: &RequestBody) {
        if let RequestBody::WriteTxnMarkers(request) = body
            && !self.connections.links.values().any(|open| *open == id)
        {
            self.history.excuses.record().late_requests.extend(request.markers.iter().map(|marker| LateRequest {
                api: ApiKey::WriteTxnMarkers,
                producer: ProducerIdentity { id: marker.producer_id, epoch: marker.producer_epoch },
                duplicate_of: None,
                arrived: self.now,
            }));
        }
    }

    /// Handles the arrival of the request `current` at `machine`. If it is a write of the producer's next transaction,
    /// schedules that producer's waiting requests.
    fn release_waiting_requests(&mut self, machine: usize, producer: ProducerIdentity, current: &RequestBody) {
        let LateRequests { random, waiting } = &mut self.late_requests;
        let is_due = |(delayed, has_ended): &mut (DelayedRequest, bool)| {
            let is_same_id = delayed.producer.id == producer.id;
            *has_ended |= is_same_id && (current.api_key() == ApiKey::EndTxn || producer != delayed.producer);
            is_same_id && *has_ended && current.api_key() == ApiKey::Produce
        };
        for (mut delayed, _) in waiting.extract_if(.., is_due) {
            self.plan.bug.tamper_with_late_request(&mut delayed, (machine, producer, current), &self.topics);
            self.queue.push(self.now + random.below(40_000), ScheduledEvent::LateRequest(Box::new(delayed)));
        }
    }
}

/// Returns the producer of a request that belongs to a transaction.
fn producer_of(body: &RequestBody) -> Option<ProducerIdentity> {
    let (id, epoch) = match body {
        RequestBody::Produce(request) if request.transactional_id.is_some() => {
            let records = request.topic_data.first()?.partition_data.first()?.records.as_ref()?;
            let header = parse_header(records.in_memory()?).ok()?;
            (header.producer_id?.get(), header.producer_epoch.get())
        }
        RequestBody::AddPartitionsToTxn(it) => (it.v3_and_below_producer_id, it.v3_and_below_producer_epoch),
        RequestBody::AddOffsetsToTxn(it) => (it.producer_id, it.producer_epoch),
        RequestBody::TxnOffsetCommit(it) => (it.producer_id, it.producer_epoch),
        RequestBody::EndTxn(it) => (it.producer_id, it.producer_epoch),
        _ => return None,
    };
    Some(ProducerIdentity { id, epoch })
}
