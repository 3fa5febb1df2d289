//! Runs a producer's requests against the state of its transactional id, one at a time and in arrival order.
//!
//! No operation can run while the id's next state is being written, and most cannot run while its markers are being
//! written. A blocked operation is parked for up to `add.partitions.to.txn.retry.backoff.max.ms`, and then fails with
//! CONCURRENT_TRANSACTIONS.

use alloc::boxed::Box;
use alloc::sync::Arc;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::ProducerIdAndEpoch;
use ottla_protocol::records::TransactionResult;

use super::Transactions;
use super::requests::Reply;
use super::shard::{Entry, Timer};
use super::state::{Environment, Partitions, Transaction, Transition};
use crate::context::Context;
use crate::event::{Caller, Cause, EventKind, TransactionChange};

/// A request for one transactional id.
#[derive(Debug)]
pub(crate) struct Operation {
    pub(super) action: Action,
    pub(super) reply: Reply,
    /// The producer's client. `None` if a broker sent the request on the producer's behalf.
    pub(super) client: Option<Arc<Caller>>,
}

#[derive(Debug)]
pub(super) enum Action {
    Init {
        own: Option<ProducerIdAndEpoch>,
        timeout_ms: i32,
    },
    /// `version` is the `transaction.version` that the producer uses.
    AddPartitions {
        producer: ProducerIdAndEpoch,
        partitions: Partitions,
        version: i16,
    },
    /// Checks that the request's partitions are part of the open transaction (KIP-890).
    Verify {
        producer: ProducerIdAndEpoch,
    },
    End {
        producer: ProducerIdAndEpoch,
        result: TransactionResult,
        bumps_epoch: bool,
    },
}

/// What to do once the record of a transition is committed.
#[derive(Debug)]
pub(crate) enum Completion {
    /// Send a successful response with this producer id and epoch.
    Respond(Reply, ProducerIdAndEpoch),
    /// Run this InitProducerId again, now that it has aborted the open transaction.
    Repeat(Arc<str>, Box<Operation>),
}

impl Action {
    /// Returns the producer id and epoch that the request claims to hold.
    const fn producer(&self) -> Option<ProducerIdAndEpoch> {
        match self {
            Self::Init { own, .. } => *own,
            Self::AddPartitions { producer, .. } | Self::Verify { producer } | Self::End { producer, .. } => {
                Some(*producer)
            }
        }
    }

    fn apply(&self, current: Option<&Transaction>, env: &mut Environment<'_>) -> Result<Transition, ErrorCode> {
        match (self, current) {
            (Self::Init { timeout_ms, .. }, None) => Transaction::new(*timeout_ms, env).map(Transition::Write),
            (_, None) => Err(ErrorCode::InvalidProducerIdMapping),
            (Self::Init { own, timeout_ms }, Some(it)) => it.init(*own, *timeout_ms, env),
            (Self::AddPartitions { producer, partitions, version }, Some(it)) => {
                it.add_partitions(*producer, partitions, *version, env.now)
            }
            (Self::Verify { producer }, Some(it)) => it.check_writer(*producer).map(|()| Transition::Unchanged),
            (Self::End { producer, result, bumps_epoch: false }, Some(it)) => it.end(*producer, *result, env.now),
            (Self::End { producer, result, bumps_epoch: true }, Some(it)) => it.end_with_bump(*producer, *result, env),
        }
    }
}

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
                (Err(code), _) => {
                    if code == ErrorCode::ProducerFenced {
                        entry.report_rejected(id, &operation, cx);
                    }
                    self.shared.respond(operation.reply, Err(code), cx);
                }
                (Ok(Transition::Unchanged), current) => {
                    let current = current.expect("only an existing transactional id can be left unchanged");
                    self.shared.respond_unchanged(operation.reply, current, cx);
                }
                (Ok(Transition::Write(next)), _) => {
                    entry.record_owner(&operation);
                    let cause = operation.cause();
                    let completion = Completion::Respond(operation.reply, next.next_producer());
                    self.write(id, Some(next), Some(completion), cause, cx);
                }
                (Ok(Transition::Fence(next)), current) => {
                    if let Some(producer) = current.map(|it| it.producer).filter(|_| operation.is_takeover()) {
                        let (client, by) = (entry.owner.clone(), operation.client.clone());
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

impl Operation {
    fn cause(&self) -> Cause {
        self.client.as_ref().map_or(Cause::Node, |client| Cause::Request(client.request))
    }

    /// Returns whether a new producer instance claims the transactional id.
    const fn is_takeover(&self) -> bool {
        matches!(self.action, Action::Init { own: None, .. })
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
