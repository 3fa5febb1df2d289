//! Serves Produce requests (API key 0).
//!
//! | stage | event | next |
//! |---|---|---|
//! | | the request arrives | `Checking`, `Checked` if all batches are prechecked, or complete if all are rejected |
//! | `Checking` | `RecordsChecked` | `Checked` |
//! | `Checked` | all earlier requests of the connection have been appended | `Verifying` or `Appending` |
//! | `Verifying` | the transaction coordinator has responded | `Appending` |
//! | `Appending` | every partition is acknowledged or has failed | complete |
//! | `Appending` | the request times out, except with `acks=0` | complete; waiting partitions get `REQUEST_TIMED_OUT` |
//!
//! Batches are validated outside the state machine, so validation can finish out of order. Appends still follow each
//! connection's request order, because the producer's sequence numbers depend on that order.
//!
//! Partitions succeed or fail independently.

mod established;
mod memory;
mod mirror_reports;
mod response;
mod restore;
mod slot;
mod transactions;
mod validate;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::messages::ProduceRequest;
use ottla_protocol::messages::produce_request::TopicProduceData;
use ottla_protocol::records::{CheckedBatch, CheckedRecords, ValidationError};
use ottla_storage_api::log::Ticket;

use crate::calls::verifier::{Verdicts, Verifier};
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::input::{ConnectionId, Origin, Request, RequestId};
use crate::primitives::id_map::IdMap;
use crate::primitives::time::Mono;
use crate::replica::{Acks, Append, Completion, ProduceSlot, Replicas, Waiter};

use established::EstablishedProducers;
use mirror_reports::MirrorReports;
use slot::{Progress, Slot};
use validate::Admission;

const APPENDED_BEFORE_END: &str = "a request does not end before it is appended";
/// Apache Kafka ignores the timeout of a request with `acks=1`, so its client may send any value, even 0.
const MIN_LEADER_ACKS_TIMEOUT_MS: i32 = 30_000;

/// The progress of a request.
#[derive(Debug)]
enum Stage {
    Checking,
    Checked,
    Verifying,
    Appending { deadline: Option<Mono> },
}

/// A Produce request in flight.
#[derive(Debug)]
struct PendingProduce {
    id: RequestId,
    origin: Arc<Origin>,
    client_id: Option<String>,
    /// Whether an earlier request of the connection has yet to be appended.
    has_predecessor: bool,
    /// The connection's next request, if it has arrived before this one was appended.
    successor: Option<RequestId>,
    version: i16,
    acks: Acks,
    timeout_ms: i32,
    transactional_id: Option<String>,
    /// The producer of the transactional batches. `None` until the batches are validated.
    producer: Option<ProducerIdAndEpoch>,
    arrived: Mono,
    /// The request's topics and partitions without their records, which the response repeats.
    topics: Vec<TopicProduceData>,
    /// One slot for each partition in `topics`, in the same order.
    slots: Vec<Slot>,
    /// The number of slots that have no result yet.
    open_slots: usize,
    stage: Stage,
}

/// All Produce requests in flight.
#[derive(Debug, Default)]
pub(crate) struct Produces {
    /// The requests are boxed because they are large and the map moves its values on insertion and removal.
    pending: IdMap<RequestId, Box<PendingProduce>>,
    /// The latest request of each connection, until it is appended.
    latest: IdMap<ConnectionId, RequestId>,
    established: EstablishedProducers,
    pub(crate) mirror_reports: MirrorReports,
}

impl Produces {
    /// Starts a request by submitting its batches for validation, or by appending them if none needs that.
    pub(crate) fn begin(
        &mut self,
        request: &mut Request,
        body: ProduceRequest,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        let id = request.id;
        let report = mirror_reports::read(request, &body);
        let Admission { mut pending, jobs } = validate::admit(request, body, replicas, cx);
        if pending.open_slots == 0 {
            return pending.finish(cx);
        }

        if let Some(report) = report {
            self.mirror_reports.insert(report, &pending, replicas, cx.now.mono);
        }

        pending.client_id = request.client_id.take();
        if let Some(predecessor) = self.latest.insert(request.origin.connection, id) {
            self.unappended(predecessor).successor = Some(id);
            pending.has_predecessor = true;
        }

        if jobs.is_empty() {
            pending.stage = Stage::Checked;
        } else {
            // A request has one validation at a time, so its id serves as the ticket.
            cx.effects.push(Effect::CheckRecords(Ticket(id.0), jobs));
        }

        let is_oldest = !pending.has_predecessor;
        self.pending.insert(id, pending);
        if is_oldest {
            self.append_in_order(Some(id), replicas, verifier, cx);
        }
    }

    /// Stores a request's validation results, then appends the connection's validated requests in order.
    pub(crate) fn on_records_checked(
        &mut self,
        ticket: Ticket,
        results: Vec<Result<CheckedRecords, ValidationError>>,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        let id = RequestId(ticket.0);
        let pending = self.unappended(id);
        pending.stage = Stage::Checked;

        for (slot, result) in pending.slots.iter_mut().filter(|slot| slot.is_checking()).zip(results) {
            slot.progress = Progress::Checked(result);
        }

        if !pending.has_predecessor {
            self.append_in_order(Some(id), replicas, verifier, cx);
        }
    }

    /// Appends a request whose verification has finished, and then the connection's later requests.
    pub(crate) fn on_verified(
        &mut self,
        id: RequestId,
        verdicts: Verdicts,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        let pending = self.unappended(id);
        assert!(matches!(pending.stage, Stage::Verifying), "{id:?} gets verdicts in the stage {:?}", pending.stage);
        pending.apply_verdicts(verdicts, replicas, cx);

        let successor = self.append(id, replicas, cx);
        self.append_in_order(successor, replicas, verifier, cx);
    }

    /// Appends a connection's requests, starting with `oldest`. Stops at the first request that is waiting for
    /// validation or verification.
    fn append_in_order(
        &mut self,
        mut oldest: Option<RequestId>,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        while let Some(id) = oldest {
            let pending = self.pending.get_mut(&id).expect(APPENDED_BEFORE_END);
            pending.has_predecessor = false;

            let Stage::Checked = pending.stage else { return };
            pending.admit_producers(&mut self.established, replicas, cx);

            if let Some(verification) = pending.prepare_transaction(replicas, cx) {
                pending.stage = Stage::Verifying;
                return verifier.submit(verification);
            }

            oldest = self.append(id, replicas, cx);
        }
    }

    /// Appends the batches of a connection's oldest request. Returns the request's successor.
    fn append(&mut self, id: RequestId, replicas: &mut Replicas, cx: &mut Context<'_>) -> Option<RequestId> {
        let pending = self.pending.get_mut(&id).expect(APPENDED_BEFORE_END);
        let successor = pending.successor;
        if successor.is_none() {
            self.latest.remove(&pending.origin.connection);
        }

        let deadline = pending.commit_timeout_ms().map(|timeout_ms| cx.now.mono.plus_ms(timeout_ms.into()));
        pending.stage = Stage::Appending { deadline };

        if let Some(at) = deadline {
            cx.timers.set(at, Timer::Produce(id));
        }

        let mut done = Vec::new();
        for slot in 0..pending.slots.len() {
            let waiter = ProduceSlot { request: id, slot };
            match pending.slots[slot].start_append() {
                None => {}
                Some(Err(error)) => pending.reject_records(slot, error, replicas, cx),
                Some(Ok(CheckedRecords::Produced(batch))) => pending.append(waiter, batch, replicas, &mut done, cx),
                Some(Ok(CheckedRecords::Copied(copies))) => {
                    pending.append_copies(waiter, copies, replicas, &mut done, cx)
                }
            }
        }

        if pending.open_slots == 0 {
            self.end(id, cx);
        } else if !done.is_empty() {
            self.complete(done, replicas, cx);
        }

        successor
    }

    fn unappended(&mut self, id: RequestId) -> &mut PendingProduce {
        self.pending.get_mut(&id).expect(APPENDED_BEFORE_END)
    }

    /// Applies append completions, and responds to each request whose partitions all have a result.
    pub(crate) fn complete(
        &mut self,
        done: impl IntoIterator<Item = Completion>,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        for Completion { waiter, outcome } in done {
            let Waiter::Produce(waiter) = waiter else { continue };
            let Some(pending) = self.pending.get_mut(&waiter.request) else { continue };
            match outcome {
                Ok(acked) => pending.acknowledge(waiter, acked, replicas, cx),
                Err(error) if error.code == ErrorCode::ConcurrentTransactions => {
                    pending.reject_unverified(waiter.slot, error.code, cx);
                }
                Err(error) => {
                    pending.reject(waiter.slot, error.code, cx);
                    pending.set_error_message(waiter.slot, error.detail.as_deref());
                    pending.set_log_start(waiter.slot, error.code, replicas);
                }
            }

            if pending.open_slots == 0 {
                self.end(waiter.request, cx);
            }
        }
    }

    /// Times out a request. Its appended records stay in the log and may still be committed.
    ///
    /// The replicas may still complete the request's slots. The parts of a split request share its id, so this is safe
    /// only because no further part starts after a timeout.
    pub(crate) fn expire(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let Some(pending) = self.pending.get_mut(&id) else { return };
        for slot in 0..pending.slots.len() {
            pending.reject(slot, ErrorCode::RequestTimedOut, cx);
        }
        self.end(id, cx);
    }

    /// Returns whether no Produce request is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    fn end(&mut self, id: RequestId, cx: &mut Context<'_>) {
        let pending = self.pending.remove(&id).expect("the caller has looked the request up");
        if let Stage::Appending { deadline: Some(at) } = pending.stage {
            cx.timers.cancel(at, Timer::Produce(id));
        }
        pending.finish(cx);
    }
}

impl PendingProduce {
    fn commit_timeout_ms(&self) -> Option<i32> {
        match self.acks {
            Acks::None => None,
            Acks::Leader => Some(self.timeout_ms.max(MIN_LEADER_ACKS_TIMEOUT_MS)),
            Acks::All => Some(self.timeout_ms),
        }
    }

    fn append(
        &mut self,
        waiter: ProduceSlot,
        batch: CheckedBatch,
        replicas: &mut Replicas,
        done: &mut Vec<Completion>,
        cx: &mut Context<'_>,
    ) {
        let Slot { log, check, expected_offset, .. } = self.slots[waiter.slot];
        let append = Append { batch, check, expected_offset };
        match log.and_then(|log| replicas.get_mut(log)) {
            Some(replica) => replica.append(append, self.acks, Waiter::Produce(waiter), cx.now, done, cx.effects),
            // The replica was deleted while the batch was being validated.
            None => {
                let code = log.map_or(ErrorCode::UnknownTopicOrPartition, |log| cx.image.deleted_replica_error(log));
                self.reject(waiter.slot, code, cx);
            }
        }
    }
}
