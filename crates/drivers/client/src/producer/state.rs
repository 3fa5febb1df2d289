//! Connects the batches of the sans-IO producer to the futures that wait for them.

use std::collections::VecDeque;
use std::mem;

use ottla_client_core::{
    Acks, AppendError, BatchId, Now, ProduceError, Producer, ProducerEvent, Record, TransactionError, TransactionState,
};
use ottla_protocol::ErrorCode;

use super::delivery::{Acknowledgement, BatchFailure, Delivery};
use super::failures::Failures;
use super::transaction::PendingCalls;
use crate::driver::{Machine, Status};
use crate::error::{Error, Result};
use crate::promise::Promise;
use crate::transport::ConnectionError;

/// The default of the Java producer's `metadata.max.idle.ms`.
const TOPIC_IDLE_MS_MAX: u32 = 300_000;

struct Batch {
    outcome: Promise<Result<Acknowledgement, BatchFailure>>,
    /// The number of connection failures before the batch was opened.
    failures_before: u64,
}

pub(super) struct State {
    pub(super) core: Producer,
    pub(super) calls: PendingCalls,
    /// One entry per batch id, starting at `first_batch`. The entry of a completed batch is `None`.
    batches: VecDeque<Option<Batch>>,
    first_batch: BatchId,
    pub(super) failures: Failures,
    /// With `acks=0`, the size of the requests that count as acknowledged but are still in memory.
    unwritten_bytes: usize,
    /// The last value of [`Status::dropped_count`].
    dropped_count: u64,
    /// The last value of [`Status::failure_count`].
    failure_count: u64,
}

impl State {
    pub(super) fn new(mut core: Producer) -> Self {
        core.combine_lingering_batches();
        core.forget_idle_topics(TOPIC_IDLE_MS_MAX);

        Self {
            core,
            calls: PendingCalls::default(),
            batches: VecDeque::new(),
            first_batch: BatchId(1),
            failures: Failures::default(),
            unwritten_bytes: 0,
            dropped_count: 0,
            failure_count: 0,
        }
    }

    pub(super) fn append(&mut self, now: Now, record: &Record<'_>) -> Result<Delivery, AppendError> {
        if self.unwritten_bytes > self.core.config().buffer_memory as usize {
            return Err(AppendError::WouldBlock(ProduceError::BufferExhausted));
        }

        let record = self.core.append(now, record)?;
        if record.index == 0 {
            self.batches.push_back(Some(Batch { outcome: Promise::new(), failures_before: self.failure_count }));
        }

        let batch = self.slot(record.batch).and_then(|slot| slot.as_ref()).expect("an open batch has not completed");
        Ok(Delivery { batch: batch.outcome.waiter(), record })
    }

    /// Returns whether the first `record_count` records have completed and, with `acks=0`, no request is still
    /// unwritten.
    pub(super) fn is_flushed(&self, record_count: u64) -> bool {
        self.core.has_completed(record_count) && self.unwritten_bytes == 0
    }

    /// Returns the result of a flush by a handle that has reported `seen` failures.
    pub(super) fn flush_result(&mut self, seen: u64) -> Result<()> {
        let failure = self.failures.report(seen);
        if let Some(error) = self.transaction_error() {
            return Err(error);
        }

        match failure {
            Some(error) if self.core.transaction_state().is_none() => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the error for a failed record. If its transaction has failed, returns the transaction's error instead.
    pub(super) fn explain(&self, cause: ProduceError, connection: Option<ConnectionError>) -> Error {
        let is_timeout = matches!(
            cause,
            ProduceError::Expired { .. } | ProduceError::MetadataTimeout | ProduceError::BufferExhausted
        );
        match self.transaction_error() {
            _ if cause == ProduceError::Closed => Error::Closed,
            Some(error) => error,
            None => Error::Produce { cause, connection: if is_timeout { connection } else { None } },
        }
    }

    #[allow(clippy::wildcard_enum_match_arm, reason = "no other state has an error")]
    fn transaction_error(&self) -> Option<Error> {
        match self.core.transaction_state()? {
            TransactionState::AbortRequired(cause) => Some(TransactionError::AbortRequired(cause).into()),
            TransactionState::Fatal(cause) => Some(TransactionError::Fatal(cause).into()),
            _ => None,
        }
    }

    fn slot(&mut self, id: BatchId) -> Option<&mut Option<Batch>> {
        self.batches.get_mut(usize::try_from(id.0.checked_sub(self.first_batch.0)?).ok()?)
    }

    fn remove(&mut self, id: BatchId) -> Option<Batch> {
        let batch = self.slot(id)?.take();
        while self.batches.front().is_some_and(Option::is_none) {
            self.batches.pop_front();
            self.first_batch.0 += 1;
        }
        batch
    }

    fn handle_event(&mut self, event: ProducerEvent, status: &Status) {
        match event {
            ProducerEvent::Acked { batch, base_offset, log_append_time, .. } => {
                let Some(batch) = self.remove(batch.id) else { return };
                batch.outcome.set(Ok(Acknowledgement { base_offset, log_append_time }));
            }
            ProducerEvent::Failed { batch, error, .. } => {
                let record_errors = batch.map(|id| self.core.take_record_errors(id)).unwrap_or_default();
                let Some(batch) = batch.and_then(|id| self.remove(id)) else { return };
                let error = self.explain(error, status.connection_error_since(batch.failures_before));
                self.failures.record(error.clone());
                batch.outcome.set(Err(BatchFailure { error, record_errors }));
            }
            ProducerEvent::Retrying { batch, error } => {
                tracing::debug!(partition = %batch.partition, error = error.name(), "retrying a batch");
            }
            ProducerEvent::Transaction(event) => self.calls.handle_event(event),
            ProducerEvent::Serialized { .. }
            | ProducerEvent::Partitioned { .. }
            | ProducerEvent::Batched { .. }
            | ProducerEvent::Sent { .. }
            | ProducerEvent::Flushed => {}
        }
    }
}

impl Machine for State {
    type Core = Producer;

    fn core(&mut self) -> &mut Producer {
        &mut self.core
    }

    fn dispatch(&mut self, status: &Status) -> bool {
        self.failure_count = status.failure_count();
        if self.core.config().acks == Acks::None {
            self.unwritten_bytes = status.unwritten_bytes;
            if mem::replace(&mut self.dropped_count, status.dropped_count) < status.dropped_count {
                let cause = ProduceError::Request(ErrorCode::NetworkException);
                self.failures.record(Error::Produce { cause, connection: status.connection_error() });
            }
        }

        let mut has_events = false;
        while let Some(event) = self.core.poll_event() {
            self.handle_event(event, status);
            has_events = true;
        }

        has_events
    }

    fn close(&mut self, now: Now) {
        self.core.close(now);
    }

    fn is_closed(&self) -> bool {
        self.core.is_closed()
    }

    fn abandon(&mut self) {
        if !self.batches.is_empty() || self.unwritten_bytes > 0 {
            self.failures.record(Error::Closed);
        }

        for batch in self.batches.iter().flatten() {
            batch.outcome.set(Err(BatchFailure { error: Error::Closed, record_errors: Vec::new() }));
        }
        self.calls.fail(&Error::Closed);
    }
}
