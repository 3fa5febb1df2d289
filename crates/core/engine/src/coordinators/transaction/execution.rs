//! Runs a producer's requests against the state of its transactional id, one at a time and in arrival order.
//!
//! No operation can run while the id's next state is being written, and most cannot run while its markers are being
//! written. A blocked operation is parked for up to `add.partitions.to.txn.retry.backoff.max.ms`, and then fails with
//! CONCURRENT_TRANSACTIONS.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode::{self, InvalidProducerIdMapping, InvalidTxnState, ProducerFenced};

use super::Transactions;
use super::operation::{Completion, Operation};
use super::shard::{Entry, Timer};
use super::state::Transition;
use crate::context::Context;
use crate::interface::event::{EventKind, TransactionChange};

impl Transactions<'_> {
    /// Runs an operation, or parks it.
    pub(super) fn submit(&mut self, id: &str, operation: Operation, cx: &mut Context<'_>) {
        let id = self.state.entries.get_key_value(id).map_or_else(|| id.into(), |(id, _)| id.clone());
        let deadline = cx.now.mono.plus_ms(cx.config.transactions.concurrent_wait_ms);
        self.state.entries.entry(id.clone()).or_default().parked.push_back((deadline, operation));
        self.resume(&id, cx);
    }

    /// Runs an id's parked operations until one has to wait. Must be called whenever a parked operation may have become
    /// able to run.
    pub(super) fn resume(&mut self, id: &Arc<str>, cx: &mut Context<'_>) {
        while let Some(entry) = self.state.entries.get_mut(id) {
            let Some((deadline, operation)) = entry.parked.pop_front() else {
                // Most ids are idle, and the queue would be the largest part of their memory.
                entry.parked.shrink_to_fit();
                if entry.committed.is_none() && !entry.is_writing {
                    self.state.entries.remove(id);
                }
                break;
            };

            let completed = entry.completed(cx.now.wall);
            let current = completed.as_ref().or(entry.committed.as_ref());
            let result = if entry.is_writing {
                Err(ErrorCode::ConcurrentTransactions)
            } else {
                self.shared.with_environment(cx, |env| operation.action.apply(current, env))
            };

            match (result, current) {
                (Err(ErrorCode::ConcurrentTransactions), _) if cx.now.mono < deadline => {
                    entry.parked.push_front((deadline, operation));
                    return self.timers.set(Timer::Parked(id.clone()), deadline);
                }
                // These errors end the producer, but a successor of this coordinator may have a newer state.
                (Err(InvalidTxnState | InvalidProducerIdMapping | ProducerFenced), _) if cx.may_be_fenced => {
                    self.shared.respond(operation.reply, Err(ErrorCode::NotCoordinator), cx);
                }
                (Err(code), _) => {
                    if code == ProducerFenced {
                        entry.report_rejected(id, &operation, cx);
                    }
                    self.shared.respond(operation.reply, Err(cx.coordinator_error(code)), cx);
                }
                (Ok(Transition::Unchanged), current) => {
                    let current = current.expect("only an existing transactional id can be left unchanged");
                    if cx.may_be_fenced {
                        // A successor may have ended this transaction, or begun the next one in the same epoch.
                        let unchanged = current.clone();
                        let completion = Completion::RespondUnchanged(operation.reply, Box::new(unchanged.clone()));
                        self.write(id, Some(unchanged), Some(completion), operation.cause(), cx);
                    } else {
                        self.shared.respond_unchanged(operation.reply, current, cx);
                    }
                }
                (Ok(Transition::Write(next)), _) => {
                    entry.record_owner(&operation);
                    let cause = operation.cause();
                    let completion = Completion::Respond(operation.reply, next.next_producer());
                    self.write(id, Some(next), Some(completion), cause, cx);
                }
                (Ok(Transition::Fence(next)), current) => {
                    if operation.is_takeover()
                        && let Some(producer) = current.map(|it| it.producer)
                    {
                        let client = entry.owner.clone();
                        let by = operation.client.clone();
                        let change = TransactionChange::Fenced { producer, client, by };
                        cx.events.report(operation.cause(), || EventKind::Transaction { id: id.clone(), change });
                    }

                    let cause = operation.cause();
                    self.write(id, Some(next), Some(Completion::Repeat(id.clone(), Box::new(operation))), cause, cx);
                }
            }
        }

        self.timers.cancel(&Timer::Parked(id.clone()));
    }

    pub(super) fn complete(&mut self, completion: Completion, result: Result<(), ErrorCode>, cx: &mut Context<'_>) {
        match completion {
            Completion::Respond(reply, producer) => self.shared.respond(reply, result.map(|()| producer), cx),
            Completion::RespondUnchanged(reply, current) => match result {
                Ok(()) => self.shared.respond_unchanged(reply, &current, cx),
                Err(code) => self.shared.respond(reply, Err(code), cx),
            },
            Completion::Repeat(id, operation) => match (result, self.state.entries.get_mut(&id)) {
                (Ok(()), Some(entry)) => {
                    // Put the InitProducerId at the front of the queue, so that the fenced producer cannot begin
                    // another transaction in the meantime.
                    entry
                        .parked
                        .push_front((cx.now.mono.plus_ms(cx.config.transactions.concurrent_wait_ms), *operation));
                    self.resume(&id, cx);
                }
                (result, _) => {
                    self.shared.respond(operation.reply, Err(result.err().unwrap_or(ErrorCode::NotCoordinator)), cx);
                }
            },
        }
    }
}

impl Entry {
    fn record_owner(&mut self, operation: &Operation) {
        self.is_fencing_reported &= !operation.is_takeover();
        if operation.client.is_some() {
            self.owner.clone_from(&operation.client);
        }
    }

    /// Reports the first request that a fenced producer sends after a new instance has taken over its transactional id.
    /// An ordinary producer restart is not reported here, because the old instance sends no more requests.
    fn report_rejected(&mut self, id: &Arc<str>, operation: &Operation, cx: &mut Context<'_>) {
        let Some((producer, client)) = operation.action.producer().zip(operation.client.clone()) else { return };
        if !core::mem::replace(&mut self.is_fencing_reported, true) {
            let change = TransactionChange::Fenced { producer, client: Some(client), by: self.owner.clone() };
            cx.events.report(operation.cause(), || EventKind::Transaction { id: id.clone(), change });
        }
    }
}
