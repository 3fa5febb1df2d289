//! Appends a shard's queued writes to its log, and handles the results.
//!
//! Writes are appended in rounds. A round starts when nothing is in flight, so the writes that arrive while one round
//! is being replicated are appended together in the next round. If the log rejects a batch, all queued writes fail as
//! well, because they may depend on the lost records. However, if a batch is rejected because of its producer's
//! transaction (`is_producer_error`), only that batch fails.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};

use super::writes::{BatchOptions, Next};
use super::{Runtime, Shard, ShardHandle};
use crate::context::Context;
use crate::replica::{Acked, Acks, AppendError, Completion, Replica, Replicas, Waiter};

impl<S: Shard> Runtime<S> {
    /// Returns whether [`Self::flush`] has anything to do.
    pub(crate) const fn has_unflushed_writes(&self) -> bool {
        !self.unflushed.is_empty()
    }

    /// Appends the queued writes of all shards. Appends are deferred until this call so that requests that arrive
    /// together share a batch.
    #[inline]
    pub(crate) fn flush(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) {
        // Fast path: every step calls this method, and usually no write is queued.
        if !self.unflushed.is_empty() {
            self.flush_shards(replicas, cx);
        }
    }

    fn flush_shards(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) {
        while let Some(log) = self.unflushed.pop_first() {
            let Some(slot) = self.slots.get(&log) else { continue };
            if slot.writes.needs_reload() {
                self.unload(log, cx);
                self.load(log, replicas, cx);
            } else if !slot.writes.has_batch_in_flight() {
                let replica = replicas.get_mut(log);
                let is_stopping = self.is_stopping;

                let mut last_batch = self.last_batch;
                self.visit(log, cx, |shard, cx| match replica {
                    Some(replica) if !is_stopping => shard.append_round(replica, &mut last_batch, cx),
                    Some(_) | None => shard.fail_queued(ErrorCode::NotCoordinator, cx),
                });
                self.last_batch = last_batch;
            } else if replicas.get(log).is_some_and(|replica| !replica.has_min_isr()) {
                // Fail the queued writes. The batch in flight cannot commit until the ISR recovers, so the queue would
                // otherwise grow without bound.
                self.visit(log, cx, |shard, cx| shard.fail_queued(ErrorCode::CoordinatorNotAvailable, cx));
            }
        }
    }

    /// Handles the result of a batch. The broker passes each result to every coordinator, and a coordinator ignores the
    /// result if it did not append the batch.
    pub(crate) fn on_append_complete(
        &mut self,
        log: LogId,
        batch: u64,
        result: &Result<Acked, AppendError>,
        cx: &mut Context<'_>,
    ) {
        self.visit(log, cx, |shard, cx| shard.finish_batch(batch, result, cx));
    }
}

impl<S: Shard> ShardHandle<'_, S> {
    fn append_round(&mut self, replica: &mut Replica, last_batch: &mut u64, cx: &mut Context<'_>) {
        let compression = S::write_options(cx.config).compression;
        let timestamp = cx.now.wall;
        let max_bytes = replica.config.log.max_message_bytes as usize;

        // To keep the step short, end the round once its total size exceeds half the batch size limit.
        let mut round_bytes = 0;
        while round_bytes <= max_bytes / 2 && !self.writes.needs_reload() {
            let number = *last_batch + 1;
            match self.writes.next(BatchOptions { number, compression, max_bytes, timestamp }) {
                None => return,
                Some(Next::Complete(write)) => write.commit(&mut Offset::default(), self, cx),
                Some(Next::Reject(write, code)) => write.fail(to_client_error(code), self, cx),
                Some(Next::Append(append)) => {
                    *last_batch = number;
                    round_bytes += append.batch.bytes.len();

                    let waiter = Waiter::Coordinator { log: self.log, batch: number };
                    let mut done = Vec::new();
                    replica.append(append, Acks::All, waiter, cx.now, &mut done, cx.effects);

                    for Completion { outcome, .. } in done {
                        self.finish_batch(number, &outcome, cx);
                    }
                }
            }
        }
    }

    fn finish_batch(&mut self, batch: u64, result: &Result<Acked, AppendError>, cx: &mut Context<'_>) {
        let mut writes = self.writes.take_batch(batch);
        match result {
            Ok(acked) => {
                let mut offset = acked.base_offset;
                writes.into_iter().for_each(|write| write.commit(&mut offset, self, cx));
            }
            Err(_) if writes.is_empty() => {}
            Err(error) => {
                if !is_producer_error(error.code) {
                    writes.extend(self.writes.take_queued());
                }
                writes.into_iter().for_each(|write| write.fail(to_client_error(error.code), self, cx));
            }
        }
    }

    pub(super) fn fail_queued(&mut self, code: ErrorCode, cx: &mut Context<'_>) {
        self.writes.take_queued().into_iter().for_each(|write| write.fail(code, self, cx));
    }
}

/// Returns whether a batch was rejected because of its producer's transaction. Such an error does not affect other
/// writes.
const fn is_producer_error(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::InvalidProducerEpoch | ErrorCode::ConcurrentTransactions | ErrorCode::TransactionCoordinatorFenced
    )
}

/// Maps an append error to an error that a coordinator's clients can handle.
#[expect(clippy::wildcard_enum_match_arm, reason = "all other errors are passed through")]
const fn to_client_error(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        code => code,
    }
}
