//! The consume-transform-produce loop with transactions (KIP-98, KIP-447).
//!
//! A transaction begins with the first processed record. It commits the output together with the offsets of the
//! processed records. If the transaction aborts, the consumer seeks back to the transaction's first input record in
//! each partition.

use ottla_client_core::{Now, Producer, SeekTo, TransactionEvent, TransactionState};

use super::ConsumerApp;
use crate::contract::Detail;
use crate::simulation::app::ClientApp as _;
use crate::simulation::context::Context;
use crate::simulation::writer::Writer;

const VALID_CALL: &str = "the producer's state is checked before each call";

impl ConsumerApp {
    /// Returns whether the application can write output and commit. The result is false while the application is
    /// closing or waiting for the transaction coordinator.
    pub(in crate::simulation) fn can_write(&self) -> bool {
        !self.is_closing
            && matches!(
                self.transaction_state(),
                None | Some(TransactionState::Ready | TransactionState::InTransaction)
            )
    }

    pub(in crate::simulation) fn can_abort(&self) -> bool {
        !self.is_closing
            && matches!(
                self.transaction_state(),
                Some(TransactionState::InTransaction | TransactionState::AbortRequired(_))
            )
    }

    /// Aborts the open transaction, if there is one.
    pub(in crate::simulation) fn abort(&mut self, now: Now) {
        if self.can_abort() {
            self.producer().abort_transaction(now).expect(VALID_CALL);
        }
    }

    /// Returns `None` if the application is not transactional.
    pub(super) fn transaction_state(&self) -> Option<TransactionState> {
        self.writer.as_ref()?.producer.transaction_state()
    }

    /// Begins a transaction, unless one is open or the application is not transactional.
    pub(super) fn begin_transaction(&mut self, now: Now) {
        if self.transaction_state() == Some(TransactionState::Ready) {
            self.producer().begin_transaction(now).expect(VALID_CALL);
        }
    }

    pub(super) fn commit_transaction(&mut self, cx: &mut Context<'_>) {
        let Some(group) = self.polled_as.clone() else { return };
        if !self.can_write() {
            return;
        }

        self.begin_transaction(cx.now);
        self.committing = self.processed_offsets();

        let offsets = self.committing.clone();
        self.record_commit(offsets.iter().map(|it| (&it.partition, it.offset)), true, cx);
        self.producer().send_offsets_to_transaction(cx.now, offsets, group).expect(VALID_CALL);

        // Check again, because the producer may have failed while adding the offsets.
        if self.can_write() {
            self.producer().commit_transaction(cx.now).expect(VALID_CALL);
        }
    }

    /// Reacts to the outcomes of transactions and to output that could not be written.
    pub(super) fn check_output(&mut self, cx: &mut Context<'_>) {
        while let Some(event) = self.writer.as_mut().and_then(|writer| writer.transaction_events.pop_front()) {
            match event {
                TransactionEvent::Committed => {
                    self.uncommitted_from.extend(self.committing.drain(..).map(|it| (it.partition, it.offset)));
                }
                TransactionEvent::Aborted => self.rewind(cx.now),
                TransactionEvent::AbortRequired(error) | TransactionEvent::Fatal(error) => {
                    let group = self.member.group.clone();
                    let member = self.member.name.clone();
                    let code = error.name();
                    let is_fatal = matches!(event, TransactionEvent::Fatal(_));
                    cx.recording.record(self.id(), Detail::TxnFailed { group, member, code, is_fatal });
                    if is_fatal { self.fail() } else { self.abort(cx.now) }
                }
                TransactionEvent::Initialized { .. } | TransactionEvent::OffsetsSent => {}
            }
        }

        // If a write failed and no transaction abort will rewind the input, exit without committing. A commit would
        // skip input whose output was never written.
        if self.writer.as_mut().is_some_and(Writer::take_failure) && self.can_write() {
            self.must_commit = false;
            self.fail();
        }
    }

    fn rewind(&mut self, now: Now) {
        self.unprocessed.clear();
        self.must_commit = false;
        self.commit_due_us = None;

        // Clear the writer's failure. An abort fails all buffered records, so the failure is expected.
        self.writer.iter_mut().for_each(|writer| _ = writer.take_failure());

        for (partition, offset) in &self.uncommitted_from {
            if self.consumer.position(partition) != Some(*offset) {
                self.consumer.seek(now, partition, SeekTo::Offset(*offset));
            }
        }
    }

    fn producer(&mut self) -> &mut Producer {
        &mut self.writer.as_mut().expect("a transactional application has a producer").producer
    }
}
