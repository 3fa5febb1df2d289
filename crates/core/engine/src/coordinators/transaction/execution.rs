//! Runs a producer's requests against the state of its transactional id, one at a time and in arrival order.
//!
//! No operation can run while the id's next state is being written, and most cannot run while its markers are being
//! written. A blocked operation is parked for up to `add.partitions.to.txn.retry.backoff.max.ms`, and then fails with
//! CONCURRENT_TRANSACTIONS.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode::{self, InvalidProducerIdMapping, InvalidTxnState, ProducerFenced};
use ottla_protocol::ids::ProducerIdAndEpoch;

use super::Transactions;
use super::operation::{Action, Completion, Operation};
use super::shard::{Entry, Timer};
use super::state::{Transaction, Transition};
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

            let may_have_forgotten = entry.loaded_from.is_some_and(|offset| {
                cx.image.partition(self.log).is_some_and(|it| it.losses.may_have_lost_transactions_after(offset))
            });

            match result {
                Err(ErrorCode::ConcurrentTransactions) if cx.now.mono < deadline => {
                    entry.parked.push_front((deadline, operation));
                    return self.timers.set(Timer::Parked(id.clone()), deadline);
                }
                Err(code) => self.reject(id, &operation, code, cx),
                Ok(Transition::Unchanged) => {
                    let current = current.expect("only an existing transactional id can be left unchanged");
                    if cx.may_be_fenced {
                        let current = current.clone();
                        self.confirm_unchanged(id, &operation, current, cx);
                    } else {
                        self.shared.respond_unchanged(operation.reply, current, cx);
                    }
                }
                // The open transaction may be among the lost records, and no marker would commit its writes.
                Ok(Transition::Write(next)) if may_have_forgotten && next.is_empty_commit() => {
                    self.reject(id, &operation, InvalidTxnState, cx);
                }
                Ok(Transition::Write(mut next)) => {
                    if matches!(operation.action, Action::Init { .. }) {
                        entry.loaded_from = None;
                        if may_have_forgotten {
                            next.skip_forgotten_epochs();
                        }
                    }

                    entry.record_owner(&operation);
                    let completion = Completion::Respond(operation.reply, next.next_producer());
                    self.write(id, Some(next), Some(completion), operation.cause(), cx);
                }
                Ok(Transition::Fence(next)) => {
                    let fenced = current.expect("only an open transaction is aborted").producer;
                    self.abort_and_repeat(id, operation, fenced, next, cx);
                }
            }
        }

        self.timers.cancel(&Timer::Parked(id.clone()));
    }

    fn reject(&mut self, id: &Arc<str>, operation: &Operation, code: ErrorCode, cx: &mut Context<'_>) {
        // These errors end the producer, but a successor of this coordinator may have a newer state.
        let is_fatal = matches!(code, InvalidTxnState | InvalidProducerIdMapping | ProducerFenced);
        if is_fatal && cx.may_be_fenced {
            return self.shared.respond(operation.reply, Err(ErrorCode::NotCoordinator), cx);
        }

        if code == ProducerFenced {
            let entry = self.state.entries.get_mut(id).expect("the operation was parked on this id");
            entry.report_rejected(id, operation, cx);
        }
        self.shared.respond(operation.reply, Err(cx.coordinator_error(code)), cx);
    }

    /// Writes the current state again before responding from it, which fails if this coordinator has a successor. That
    /// one may have ended the transaction, or begun the next one in the same epoch.
    fn confirm_unchanged(&mut self, id: &Arc<str>, operation: &Operation, current: Transaction, cx: &Context<'_>) {
        let completion = Completion::RespondUnchanged(operation.reply, Box::new(current.clone()));
        self.write(id, Some(current), Some(completion), operation.cause(), cx);
    }

    /// Writes `aborting`, which fences the producer of the open transaction, and then runs `operation` again.
    fn abort_and_repeat(
        &mut self,
        id: &Arc<str>,
        operation: Operation,
        fenced: ProducerIdAndEpoch,
        aborting: Transaction,
        cx: &mut Context<'_>,
    ) {
        let cause = operation.cause();
        if operation.is_takeover() {
            let client = self.state.entries[id].owner.clone();
            let change = TransactionChange::Fenced { producer: fenced, client, by: operation.client.clone() };
            cx.events.report(cause, || EventKind::Transaction { id: id.clone(), change });
        }

        let completion = Completion::Repeat(id.clone(), Box::new(operation));
        self.write(id, Some(aborting), Some(completion), cause, cx);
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
                    let deadline = cx.now.mono.plus_ms(cx.config.transactions.concurrent_wait_ms);
                    entry.parked.push_front((deadline, *operation));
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
        if operation.is_takeover() {
            self.is_fencing_reported = false;
        }
        if operation.client.is_some() {
            self.owner.clone_from(&operation.client);
        }
    }

    /// Reports the first request that a fenced producer sends after a new instance has taken over its transactional id.
    /// An ordinary producer restart is not reported here, because the old instance sends no more requests.
    fn report_rejected(&mut self, id: &Arc<str>, operation: &Operation, cx: &mut Context<'_>) {
        let Some((producer, client)) = operation.action.producer().zip(operation.client.clone()) else { return };
        if !self.is_fencing_reported {
            self.is_fencing_reported = true;
            let change = TransactionChange::Fenced { producer, client: Some(client), by: self.owner.clone() };
            cx.events.report(operation.cause(), || EventKind::Transaction { id: id.clone(), change });
        }
    }
}
