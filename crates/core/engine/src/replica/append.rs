//! The append path: sequence checks, offset assignment and the write.

use alloc::format;
use alloc::vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Offset, ProducerIdAndEpoch, Sequence};
use ottla_protocol::records::{CheckedBatch, TimestampType, end_txn_batch};
use ottla_storage_api::log::{AppendReport, DiskJob, LogWrite, PendingBatch, ProducerState, SequenceCheck};

use super::Replica;
use super::losses::abort_of_abandoned;
use super::progress::Advance;
use super::state::acks::{Acked, Acks, AppendError, Completion, Waiter};
use super::state::tail::InFlight;
use super::state::verifications::{Guard, Marker, TransactionCheck};
use super::state::watermarks::WrittenAppend;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, EventKind, Events};
use crate::primitives::time::{Mono, Now};

/// A batch for the leader to append.
#[derive(Debug)]
pub(crate) struct Append {
    pub(crate) batch: CheckedBatch,
    pub(crate) check: TransactionCheck,
    /// If set, the batch is rejected with OFFSET_OUT_OF_RANGE unless it would get this offset.
    pub(crate) expected_offset: Option<Offset>,
}

impl From<CheckedBatch> for Append {
    fn from(batch: CheckedBatch) -> Self {
        Self { batch, check: TransactionCheck::None, expected_offset: None }
    }
}

impl Replica {
    /// Appends a batch as the leader: assigns its offsets and issues the write. The waiter completes when `acks` is
    /// satisfied, or immediately if the batch is rejected. A duplicate gets the offset of the original batch, once the
    /// original satisfies `acks` (KIP-98).
    pub(crate) fn append(
        &mut self,
        append: impl Into<Append>,
        acks: Acks,
        waiter: Waiter,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
    ) {
        let acks = self.effective_acks(acks);
        if let Err(error) = self.try_append(append.into(), acks, waiter, now, done, effects) {
            done.extend([Completion { waiter, outcome: Err(error) }]);
        }
    }

    /// Unless flushes are off, there is only one kind of acknowledgement (ADR 0043).
    fn effective_acks(&self, requested: Acks) -> Acks {
        if requested == Acks::Leader && self.config.log.has_durable_acks() { Acks::All } else { requested }
    }

    fn try_append(
        &mut self,
        Append { batch, check, expected_offset }: Append,
        acks: Acks,
        waiter: Waiter,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
    ) -> Result<(), AppendError> {
        self.check_appendable(acks)?;

        let summary = batch.summary;
        if expected_offset.is_some_and(|expected| expected != self.next_offset()) {
            return Err(ErrorCode::OffsetOutOfRange.into());
        }

        let state = summary.producer.and_then(|producer| self.tail.producer(producer.id, &self.derived));
        self.verifications.check_transaction(&summary, &check, state.as_ref())?;

        // A coordinator would not see a marker that this replica adds to its log.
        let is_from_coordinator = matches!(waiter, Waiter::Coordinator { .. });
        match &state {
            None => self.verifications.check_first_batch(&summary, now.mono)?,
            Some(state) if summary.is_transactional && !is_from_coordinator => {
                self.check_continuation(&summary, &check, state)?;

                if let Some(abort) = abort_of_abandoned(&summary, state, now.wall) {
                    let Append { batch: marker, check: marker_check, .. } = abort.into();
                    self.write(marker, &marker_check, Some(state.clone()), waiter.cause(), now, effects)?;
                    return self.try_append(
                        Append { batch, check, expected_offset: None },
                        acks,
                        waiter,
                        now,
                        done,
                        effects,
                    );
                }
            }
            Some(_) => {}
        }

        let base_offset = self.next_offset();
        match self.write(batch, &check, state, waiter.cause(), now, effects)? {
            SequenceCheck::New => {
                self.verifications.on_appended(&summary, &check);

                let log_append_time =
                    (summary.timestamp_type == TimestampType::LogAppendTime).then_some(summary.max_timestamp);
                let acked = Acked { base_offset, log_append_time, is_duplicate: false };
                self.waiters.wait(self.next_offset(), acks, waiter, Ok(acked));
            }
            SequenceCheck::Duplicate { base_offset, timestamp } => {
                let end = base_offset.checked_add(summary.offset_count).ok_or(ErrorCode::UnknownServerError)?;
                let acked = Acked { base_offset, log_append_time: Some(timestamp), is_duplicate: true };
                self.waiters.wait(end, acks, waiter, Ok(acked));
                self.acknowledge(done);
            }
            SequenceCheck::OldDuplicate { before } => self.answer_old_duplicate(before, acks, waiter, done)?,
        }

        Ok(())
    }

    /// Checks a batch against the `state` of its producer. If the batch is new, assigns its offsets and writes it.
    fn write(
        &mut self,
        CheckedBatch { bytes, summary }: CheckedBatch,
        check: &TransactionCheck,
        state: Option<ProducerState>,
        cause: Cause,
        now: Now,
        effects: &mut Effects,
    ) -> Result<SequenceCheck, ErrorCode> {
        let base_offset = self.next_offset();
        let end = base_offset.checked_add(summary.offset_count).ok_or(ErrorCode::UnknownServerError)?;

        let verdict = self.tail.admit(&summary, check.marker(), end, state, cause).map_err(|error| error.code())?;
        if verdict == SequenceCheck::New {
            let batches = vec![PendingBatch { bytes, summary, base_offset, leader_epoch: self.leader_epoch() }];
            effects.push(Effect::Disk(DiskJob::Append(LogWrite::new(self.log, batches, now.wall))));
        }

        Ok(verdict)
    }

    /// Responds to a duplicate that is so old that its offset is no longer known, except that it lies below `before`.
    ///
    /// A correct producer sends such a batch only after a leader change: it sends later batches to the new leader while
    /// this batch is still in flight to the unresponsive old leader, and then retries this batch.
    fn answer_old_duplicate(
        &mut self,
        before: Offset,
        acks: Acks,
        waiter: Waiter,
        done: &mut impl Extend<Completion>,
    ) -> Result<(), ErrorCode> {
        // No earlier leader can have written the batch. This is a client bug, and gets the same error as in Apache
        // Kafka.
        if self.role.epoch_start() == Offset::ZERO {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }

        // OUT_OF_ORDER_SEQUENCE_NUMBER would make the Java producer write the batch again under a new producer epoch.
        // Clients treat DUPLICATE_SEQUENCE_NUMBER as success, so the response must wait until `acks` is satisfied.
        self.waiters.wait(before, acks, waiter, Err(ErrorCode::DuplicateSequenceNumber));
        self.acknowledge(done);
        Ok(())
    }

    pub(super) fn check_appendable(&self, acks: Acks) -> Result<(), ErrorCode> {
        self.check_leader(None)?;
        if self.is_reopening() {
            return Err(ErrorCode::KafkaStorageError);
        }

        // Reject the batch while this new leader is still writing batches that it fetched as a follower. This batch may
        // duplicate one of them, which cannot be detected until they are written.
        if self.tail.oldest().is_some_and(|oldest| oldest.is_fetched) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }

        // Clients refresh their metadata after this error. Not all of them do after a timeout.
        if acks == Acks::All && self.is_isolated() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        if acks == Acks::All && !self.has_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }

        Ok(())
    }

    /// Handles the completion of the oldest in-flight append.
    pub(crate) fn on_appended(
        &mut self,
        report: &AppendReport,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        // A failed append abandons all later ones, because the storage rejects them until the log is reopened.
        // A report of a successful append is therefore unexpected while none is in flight.
        let oldest = self.tail.oldest();
        let written = format_args!("offsets {}..{} were written", report.base_offset, report.log_end_offset);
        let Some(append) = self.expect_report(oldest, written, done, events) else { return Advance::default() };

        if report.base_offset != append.base || report.log_end_offset != append.end {
            let detail = format!(
                "{}: offsets {}..{} were assigned, {}..{} were written",
                self.name, append.base, append.end, report.base_offset, report.log_end_offset
            );
            self.on_violation("storage-mismatch", detail, done, events);
            return Advance::default();
        }

        self.tail.on_written(now.mono);
        if !append.is_fetched {
            self.write_rate.record(report.size_bytes, now.mono);
        }
        self.report_append(&append, report, events);

        if self.requires_flush(&append) {
            self.flusher.require(append.end);
        }

        let needs_flush = self.flusher.delays_ack(append.end, &self.config.log);
        let size_bytes = report.size_bytes;
        self.watermarks.on_written(WrittenAppend { end: append.end, size_bytes, needs_flush });
        self.flush_if_due(now, effects);

        let cause = Cause::Event(self.last_append_event);
        let advance = self.advance_offsets(cause, now, done, effects, events);
        Advance { written_bytes: report.size_bytes, ..advance }
    }

    fn report_append(&mut self, append: &InFlight, report: &AppendReport, events: &mut Events<'_>) {
        if report.rolled {
            events.report(append.cause, || EventKind::LogRolled {
                part: self.name.clone(),
                node: self.role.node(),
                segment: report.segment_base,
            });
        }

        self.last_append_event = events.report(append.cause, || EventKind::LogAppended {
            part: self.name.clone(),
            node: self.role.node(),
            base: append.base,
            last: Offset::new(append.end.get() - 1),
            leo: append.end,
            bytes: report.size_bytes,
            segment: report.segment_base,
            producer_id: append.producer_id,
            is_fetched: append.is_fetched,
        });
    }

    /// Starts the verification of a producer's batch (KIP-890), unless it needs none.
    pub(crate) fn begin_verification(
        &mut self,
        producer: ProducerIdAndEpoch,
        base_sequence: Option<Sequence>,
        now: Mono,
    ) -> Option<Guard> {
        let state = self.tail.producer(producer.id, &self.derived);
        self.verifications.begin(producer, base_sequence, state.as_ref(), now)
    }

    /// Forgets a verification that the coordinator has rejected.
    pub(crate) fn cancel_verification(&mut self, producer: ProducerIdAndEpoch, guard: Guard) {
        self.verifications.cancel(producer, guard);
    }

    /// Returns whether the replica already holds state for a producer, including a pending verification.
    pub(crate) fn knows_producer(&self, producer: ProducerIdAndEpoch) -> bool {
        self.verifications.contains(producer) || self.tail.producer(producer.id, &self.derived).is_some()
    }

    /// Returns the number of producer states in memory. A known producer has a second one during an append.
    pub(super) fn producer_count(&self) -> usize {
        self.derived.producer_count() + self.tail.producer_count() + self.verifications.len()
    }

    pub(crate) fn has_verifications(&self) -> bool {
        !self.verifications.is_empty()
    }

    pub(crate) fn expire_verifications(&mut self, now: Mono) {
        self.verifications.expire(now);
    }
}

impl From<Marker> for Append {
    fn from(marker: Marker) -> Self {
        let batch = CheckedBatch::from_built(end_txn_batch(&marker.end, marker.result));
        Self { batch, check: TransactionCheck::Marker(marker), expected_offset: None }
    }
}
