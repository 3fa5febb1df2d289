//! The transactional API of the producer (KIP-98).

mod manager;
mod requests;
mod state;

use alloc::vec::Vec;

pub(super) use self::manager::{TransactionManager, TransactionRequest};
pub use self::state::{TransactionError, TransactionState};
use super::Producer;
use super::error::ProduceError;
use super::event::ProducerEvent;
pub use super::event::{TransactionEvent, TransactionProtocol};
use crate::driver::{Client, Input, Now};
use crate::group::{GroupMetadata, PartitionOffset};
use crate::network::Response;

impl Producer {
    /// Obtains a producer id and epoch, which fences earlier producers with the same `transactional.id` and ends their
    /// last transaction. [`TransactionEvent::Initialized`] follows.
    ///
    /// # Errors
    /// Fails unless the state is [`TransactionState::Uninitialized`].
    pub fn init_transactions(&mut self, now: Now) -> Result<(), TransactionError> {
        self.call(now, TransactionManager::init)
    }

    /// Opens a transaction. Its timeout starts only when the first record or offset is sent.
    ///
    /// # Errors
    /// Fails unless the state is [`TransactionState::Ready`].
    pub fn begin_transaction(&mut self, now: Now) -> Result<(), TransactionError> {
        self.call(now, TransactionManager::begin)
    }

    /// Adds a group's offsets to the transaction, so that they are committed together with its records.
    /// [`TransactionEvent::OffsetsSent`] follows, but `commit_transaction` may be called without waiting for it.
    ///
    /// Take both arguments from the consumer, right after the poll that returned the records:
    /// [`positions`](crate::Consumer::positions) and [`group_metadata`](crate::Consumer::group_metadata). The consumer
    /// needs `enable.auto.commit=false`. If the transaction aborts, seek the consumer back to the transaction's first
    /// input records.
    ///
    /// # Errors
    /// Fails unless the state is [`TransactionState::InTransaction`], or if an earlier call has not completed.
    pub fn send_offsets_to_transaction(
        &mut self,
        now: Now,
        offsets: impl IntoIterator<Item = PartitionOffset>,
        group: GroupMetadata,
    ) -> Result<(), TransactionError> {
        self.call(now, |transactions| transactions.send_offsets(offsets.into_iter().collect(), group))
    }

    /// Sends the buffered records without lingering, and commits once all records and offsets are acknowledged.
    /// [`TransactionEvent::Committed`] follows.
    ///
    /// # Errors
    /// Fails unless the state is [`TransactionState::InTransaction`].
    pub fn commit_transaction(&mut self, now: Now) -> Result<(), TransactionError> {
        self.call(now, TransactionManager::commit)
    }

    /// Fails the buffered records, and aborts once those in flight have completed. [`TransactionEvent::Aborted`]
    /// follows.
    ///
    /// # Errors
    /// Fails unless the state is [`TransactionState::InTransaction`] or [`TransactionState::AbortRequired`].
    pub fn abort_transaction(&mut self, now: Now) -> Result<(), TransactionError> {
        self.call(now, TransactionManager::abort)
    }

    /// Returns `None` if the producer has no `transactional.id`.
    #[must_use]
    pub fn transaction_state(&self) -> Option<TransactionState> {
        self.transactions.as_ref().map(TransactionManager::state)
    }

    pub(super) fn handle_transaction_response(&mut self, request: TransactionRequest, response: Response) {
        let Some(transactions) = &mut self.transactions else { return };
        let event = transactions.handle_response(&mut self.network, request, response);
        self.events.extend(event.map(ProducerEvent::Transaction));
    }

    /// Fails the records that can no longer be committed, and sends the next request to a coordinator.
    pub(super) fn advance_transaction(&mut self) {
        if self.is_closing
            && let Some(transactions) = &mut self.transactions
        {
            let event = transactions.close(&mut self.network.clock, self.config.max_block_ms);
            self.events.extend(event.map(ProducerEvent::Transaction));
        }

        if self.transactions.as_ref().is_some_and(|transactions| !transactions.may_commit()) {
            self.discard_records(ProduceError::TransactionAborted);
        }

        let has_records = self.oldest_record().is_some();
        let Some(transactions) = &mut self.transactions else { return };

        let batched: Vec<_> = self.queues.active().map(|queue| &queue.partition).collect();
        let event = transactions.advance(&mut self.network, &self.config, &batched, has_records);
        self.events.extend(event.map(ProducerEvent::Transaction));
    }

    fn call(
        &mut self,
        now: Now,
        call: impl FnOnce(&mut TransactionManager) -> Result<(), TransactionError>,
    ) -> Result<(), TransactionError> {
        let transactions = self.transactions.as_mut().ok_or(TransactionError::NotTransactional)?;
        if self.is_closing {
            return Err(TransactionError::Fatal(ProduceError::Closed));
        }

        call(transactions)?;
        self.step(now, Input::Tick);
        Ok(())
    }
}
