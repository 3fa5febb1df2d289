//! The transactional calls of the producer (KIP-98).

use std::future::poll_fn;

use ottla_client_core::{
    self as client_core, GroupMetadata, Now, PartitionOffset, ProduceError, TransactionError, TransactionEvent,
    TransactionState,
};
use tokio::time::timeout;

use super::Producer;
use crate::error::{Error, Result};
use crate::promise::{Promise, Waiter};

/// A call that changes the producer's state once the coordinator has responded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Transition {
    Init,
    Commit,
    Abort,
}

/// The transactional calls that wait for a coordinator.
#[derive(Debug, Default)]
pub(super) struct PendingCalls {
    /// The latest transition. It is kept until a caller has seen its outcome or the next transaction begins. A caller
    /// that has timed out or was cancelled gets that outcome by repeating the call.
    transition: Option<(Transition, Promise<Result<()>>)>,
    offsets: Option<Promise<Result<()>>>,
}

impl PendingCalls {
    pub(super) fn handle_event(&mut self, event: TransactionEvent) {
        match event {
            TransactionEvent::OffsetsSent => self.complete_offsets(Ok(())),
            TransactionEvent::Initialized { .. } | TransactionEvent::Committed | TransactionEvent::Aborted => {
                self.transition.iter().for_each(|(_, outcome)| outcome.set(Ok(())));
                // Offsets can still be pending only if the transaction was aborted.
                self.complete_offsets(Err(Error::Produce {
                    cause: ProduceError::TransactionAborted,
                    connection: None,
                }));
            }
            TransactionEvent::AbortRequired(cause) => self.fail(&TransactionError::AbortRequired(cause).into()),
            TransactionEvent::Fatal(cause) => self.fail(&TransactionError::Fatal(cause).into()),
        }
    }

    pub(super) fn fail(&mut self, error: &Error) {
        self.transition.iter().for_each(|(_, outcome)| outcome.set(Err(error.clone())));
        self.complete_offsets(Err(error.clone()));
    }

    fn complete_offsets(&mut self, result: Result<()>) {
        if let Some(outcome) = self.offsets.take() {
            outcome.set(result);
        }
    }
}

/// Transactions, for a producer with a `transactional.id`.
///
/// ```no_run
/// # async fn example() -> ottla_client::Result<()> {
/// use ottla_client::{Producer, Record};
///
/// let producer = Producer::builder("localhost:9092").transactional_id("transfers-1").connect().await?;
/// producer.init_transactions().await?;
///
/// producer.begin_transaction()?;
/// let result = async {
///     producer.send(Record::new("debits").key("alice").value("10")).await?;
///     producer.send(Record::new("credits").key("bob").value("10")).await?;
///     producer.commit_transaction().await
/// };
/// match result.await {
///     Err(error) if error.is_abortable() => producer.abort_transaction().await?,
///     result => result?,
/// }
/// # Ok(()) }
/// ```
///
/// A call that needs a coordinator fails with [`Error::TimedOut`] after `max.block.ms`, but the operation continues in
/// the background. It also continues if the future is dropped. Repeat the same call to learn the outcome. In
/// particular, a commit that has timed out cannot be aborted.
impl Producer {
    /// Registers the `transactional.id`. This fences earlier producers with that id and ends their last transaction.
    /// Call it once, before the first transaction.
    ///
    /// # Errors
    /// Fails with a timeout or a fatal error, or if the producer is already initialized.
    pub async fn init_transactions(&self) -> Result<()> {
        self.transition(Transition::Init, "initializing transactions", client_core::Producer::init_transactions).await
    }

    /// Opens a transaction. Its timeout (`transaction.timeout.ms`) starts to run when the first record or offset is
    /// added.
    ///
    /// # Errors
    /// Fails if the producer is not initialized, has an open transaction, or has had a fatal error.
    pub fn begin_transaction(&self) -> Result<()> {
        self.driver.with(|state, now| {
            state.core.begin_transaction(now)?;
            state.calls.transition = None;
            Ok(())
        })
    }

    /// Adds a group's offsets to the transaction, so that they are committed together with its records (KIP-447).
    /// Take both arguments from a consumer that has `enable.auto.commit=false`.
    ///
    /// # Errors
    /// Fails with a timeout, an abortable or a fatal error, or if no transaction is open.
    pub async fn send_offsets_to_transaction(
        &self,
        offsets: impl IntoIterator<Item = PartitionOffset>,
        group: GroupMetadata,
    ) -> Result<()> {
        let offsets: Vec<_> = offsets.into_iter().collect();
        if offsets.is_empty() {
            return Ok(());
        }

        let started = self.driver.until(|state, now| {
            match state.core.send_offsets_to_transaction(now, offsets.iter().cloned(), group.clone()) {
                Ok(()) => Some(Ok(state.calls.offsets.insert(Promise::new()).waiter())),
                Err(TransactionError::OffsetsPending) => None,
                Err(error) => Some(Err(error)),
            }
        });

        let sent = async { outcome_of(started.await??).await };
        timeout(self.max_block(), sent)
            .await
            .map_err(|_| self.driver.timed_out("sending offsets to the transaction"))?
    }

    /// Sends the buffered records, and commits once all records and offsets are acknowledged. There is no need to await
    /// the deliveries first: if one fails, so does the commit.
    ///
    /// # Errors
    /// Fails with a timeout, an abortable or a fatal error, or if no transaction is open.
    pub async fn commit_transaction(&self) -> Result<()> {
        self.transition(Transition::Commit, "committing the transaction", client_core::Producer::commit_transaction)
            .await
    }

    /// Fails the buffered records, and aborts the transaction.
    ///
    /// # Errors
    /// Fails with a timeout or a fatal error, or if no transaction is open.
    pub async fn abort_transaction(&self) -> Result<()> {
        self.transition(Transition::Abort, "aborting the transaction", client_core::Producer::abort_transaction).await
    }

    /// Returns `None` if the producer has no `transactional.id`.
    #[must_use]
    pub fn transaction_state(&self) -> Option<TransactionState> {
        self.driver.with(|state, _| state.core.transaction_state())
    }

    async fn transition(
        &self,
        transition: Transition,
        operation: &'static str,
        start: fn(&mut client_core::Producer, Now) -> Result<(), TransactionError>,
    ) -> Result<()> {
        let waiter = self.driver.with(|state, now| match &state.calls.transition {
            Some((pending, outcome)) if *pending == transition => Ok(outcome.waiter()),
            _ => start(&mut state.core, now)
                .map(|()| state.calls.transition.insert((transition, Promise::new())).1.waiter()),
        })?;
        let result =
            timeout(self.max_block(), outcome_of(waiter)).await.map_err(|_| self.driver.timed_out(operation))?;

        self.driver
            .with(|state, _| state.calls.transition.take_if(|(it, outcome)| *it == transition && outcome.is_set()));
        result
    }
}

async fn outcome_of(mut waiter: Waiter<Result<()>>) -> Result<()> {
    poll_fn(|cx| waiter.poll(cx).map(Clone::clone)).await
}
