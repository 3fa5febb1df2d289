//! Serves Produce requests (API key 0).
//!
//! | stage | event | next |
//! |---|---|---|
//! | | the request arrives | `Checking`, or complete if every partition is rejected |
//! | `Checking` | `RecordsChecked` | `Checked` |
//! | `Checked` | all earlier requests of the connection have been appended | `Verifying` or `Appending` |
//! | `Verifying` | the transaction coordinator has responded | `Appending` |
//! | `Appending` | every partition is acknowledged or has failed | complete |
//! | `Appending` | the request times out (`acks=all` only) | complete; waiting partitions get `REQUEST_TIMED_OUT` |
//!
//! Batches are validated outside the state machine, so validation can finish out of order. Appends still follow each
//! connection's request order, because the producer's sequence numbers depend on that order.
//!
//! Partitions succeed or fail independently.

mod established;
mod memory;
mod response;
mod restore;
mod transactions;
mod validate;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerIdAndEpoch};
use ottla_protocol::log::{LogId, Ticket};
use ottla_protocol::messages::{ProduceRequest, ProduceResponse};
use ottla_protocol::records::{CheckedBatch, ValidationError};

use crate::context::{Context, Timer};
use crate::coordinators::verifier::{Verdicts, Verifier};
use crate::interface::effect::Effect;
use crate::interface::input::{ConnectionId, Origin, Request, RequestId};
use crate::metadata::Viewer;
use crate::primitives::id_map::IdMap;
use crate::primitives::time::Mono;
use crate::replica::{Acks, Append, Completion, ProduceSlot, Replicas, TransactionCheck, Waiter};

use established::EstablishedProducers;
use validate::Admission;

const APPENDED_BEFORE_END: &str = "a request does not end before it is appended";

type Checked = Vec<Result<CheckedBatch, ValidationError>>;

/// The progress of a request.
#[derive(Debug)]
enum Stage {
    Checking,
    Checked(Checked),
    Verifying(Checked),
    Appending { deadline: Option<Mono> },
}

/// One partition of a request.
#[derive(Debug)]
struct Slot {
    /// The position of the partition's entry in the response: the index in the topic list, then in the partition list.
    position: (usize, usize),
    /// The partition's log; `None` if the partition is not in the metadata.
    log: Option<LogId>,
    /// Whether the partition is still waiting for its result.
    is_open: bool,
    check: TransactionCheck,
    /// For a conditional append, the offset at which the batch must be appended. For a restore, the offset that the
    /// log must have reached.
    expected_offset: Option<Offset>,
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
    slots: Vec<Slot>,
    /// For each validation job in the request's `CheckRecords` effect, the index of its partition in `slots`.
    jobs: Vec<usize>,
    open_slots: usize,
    /// Whether any partition has an error. With `acks=0`, the connection is then closed.
    has_failed: bool,
    response: ProduceResponse,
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
}

impl Produces {
    /// Starts a request by submitting its batches for validation.
    pub(crate) fn begin(
        &mut self,
        request: &mut Request,
        body: ProduceRequest,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let report = restore::mirror_report(&body);
        let Admission { mut pending, jobs } = validate::admit(request, body, replicas, cx);
        if jobs.is_empty() {
            pending.finish(request.id, cx);
            return;
        }

        if Viewer::of(request).is_restore() {
            return self.append_restored(Admission { pending, jobs }, report, replicas, cx);
        }

        pending.client_id = request.client_id.take();
        if let Some(predecessor) = self.latest.insert(request.origin.connection, request.id) {
            self.unappended(predecessor).successor = Some(request.id);
            pending.has_predecessor = true;
        }
        self.pending.insert(request.id, pending);

        // A request has one validation at a time, so its id serves as the ticket.
        cx.effects.push(Effect::CheckRecords(Ticket(request.id.0), jobs));
    }

    /// Stores a request's validation results, then appends the connection's validated requests in order.
    pub(crate) fn on_records_checked(
        &mut self,
        ticket: Ticket,
        results: Checked,
        replicas: &mut Replicas,
        verifier: &mut Verifier,
        cx: &mut Context<'_>,
    ) {
        let id = RequestId(ticket.0);
        let pending = self.unappended(id);
        pending.stage = Stage::Checked(results);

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
        let Stage::Verifying(results) = core::mem::replace(&mut pending.stage, Stage::Checking) else {
            unreachable!("a request stays in the Verifying stage until its verdicts arrive")
        };
        pending.apply_verdicts(verdicts, replicas, cx);

        let successor = self.append(id, results, replicas, cx);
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

            let Stage::Checked(results) = &mut pending.stage else { return };
            let results = core::mem::take(results);
            pending.admit_producers(&results, &mut self.established, replicas, cx);

            if let Some(verification) = pending.prepare_transaction(&results, replicas, cx) {
                pending.stage = Stage::Verifying(results);
                return verifier.submit(verification);
            }

            oldest = self.append(id, results, replicas, cx);
        }
    }

    /// Appends the batches of a connection's oldest request. Returns the request's successor.
    fn append(
        &mut self,
        id: RequestId,
        results: Checked,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Option<RequestId> {
        let pending = self.pending.get_mut(&id).expect(APPENDED_BEFORE_END);
        let successor = pending.successor;
        if successor.is_none() {
            self.latest.remove(&pending.origin.connection);
        }

        let deadline = (pending.acks == Acks::All).then(|| cx.now.mono.plus_ms(i64::from(pending.timeout_ms)));
        pending.stage = Stage::Appending { deadline };

        if let Some(at) = deadline {
            cx.timers.set(at, Timer::Produce(id));
        }

        let mut done = Vec::new();
        for (slot, result) in core::mem::take(&mut pending.jobs).into_iter().zip(results) {
            match result {
                // The memory budget or the transaction checks have already rejected the partition.
                _ if !pending.slots[slot].is_open => {}
                Err(error) => pending.reject_records(slot, error, replicas, cx),
                Ok(batch) => pending.append(ProduceSlot { request: id, slot }, batch, replicas, &mut done, cx),
            }
        }

        if pending.open_slots == 0 {
            self.end(id, cx);
        } else {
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
        let mut pending = self.pending.remove(&id).expect("the caller has looked the request up");
        if let Stage::Appending { deadline: Some(at) } = pending.stage {
            cx.timers.cancel(at, Timer::Produce(id));
        }
        pending.finish(id, cx);
    }
}

impl PendingProduce {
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
