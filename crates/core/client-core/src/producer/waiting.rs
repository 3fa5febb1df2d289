//! Holds the records of [`Producer::send`] until their topic's metadata arrives.

use alloc::sync::Arc;
use alloc::vec;
use core::mem;

use bytes::Bytes;

use super::Producer;
use super::accumulator::AppendError;
use super::batch::Admission;
use super::error::ProduceError;
use super::event::ProducerEvent;
use super::record::ProducerRecord;
use crate::driver::Now;

#[derive(Debug, Clone)]
pub(super) struct WaitingRecord {
    pub(super) admission: Admission,
    since_us: u64,
    record: ProducerRecord,
}

impl Producer {
    pub(super) fn accept(&mut self, now: Now, token: u64, record: ProducerRecord) -> Result<(), ProduceError> {
        self.check_accepting()?;
        let [key_bytes, value_bytes] = [&record.key, &record.value].map(|field| field.as_ref().map(Bytes::len));
        self.events.push_back(ProducerEvent::Serialized { token, key_bytes, value_bytes });

        let admission = self.admit(now, &record.borrow(), Some(token))?;
        self.charge(admission);
        self.track(&record.topic);

        let waiting = self.waiting.entry(Arc::clone(&record.topic)).or_default();
        waiting.push_back(WaitingRecord { admission, since_us: now.mono_us, record });
        Ok(())
    }

    /// Moves waiting records into batches. A record whose topic or partition is not in the metadata yet blocks later
    /// records of its topic, to preserve their order.
    pub(super) fn batch_waiting_records(&mut self) {
        let mut waiting = mem::take(&mut self.waiting);
        waiting.retain(|_, records| {
            while records.front().is_some_and(|oldest| self.batch_or_fail(oldest)) {
                records.pop_front();
            }
            !records.is_empty()
        });
        self.waiting = waiting;
    }

    pub(super) fn discard_waiting_records(&mut self, error: ProduceError) {
        for waiting in mem::take(&mut self.waiting).into_values().flatten() {
            self.fail_waiting_record(&waiting, error);
        }
    }

    pub(super) fn fail_record(&mut self, token: u64, error: ProduceError) {
        self.events.push_back(ProducerEvent::Failed { tokens: vec![token], batch: None, error });
        self.fail_transaction(error);
    }

    /// Returns false if the record must keep waiting for metadata.
    fn batch_or_fail(&mut self, waiting: &WaitingRecord) -> bool {
        let WaitingRecord { admission, since_us, ref record } = *waiting;
        if self.place(&record.borrow(), admission).is_some() {
            return true;
        }

        let error = match self.await_metadata(&record.topic) {
            AppendError::Failed(error) => error,
            AppendError::WouldBlock(error) if self.network.clock.has_elapsed(since_us, self.config.max_block_ms) => {
                error
            }
            AppendError::WouldBlock(_) => return false,
        };
        self.fail_waiting_record(waiting, error);
        true
    }

    fn fail_waiting_record(&mut self, waiting: &WaitingRecord, error: ProduceError) {
        self.memory_bytes -= waiting.admission.memory_bytes;
        self.fail_record(waiting.admission.token.expect("`send` gives each record a token"), error);
    }
}
