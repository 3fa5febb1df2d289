//! The leader's append of batches from a backup, which keep their offsets (ADR 0028).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::CopiedBatch;
use ottla_storage_api::log::{DiskJob, LogWrite, PendingBatch};

use super::Replica;
use super::state::acks::{Acked, Acks, AppendError, Completion, Waiter};
use super::state::tail::InFlight;
use crate::interface::effect::{Effect, Effects};
use crate::primitives::time::Now;

impl Replica {
    /// Appends those of the batches that the log lacks. The waiter completes once all of them are committed.
    /// Without any batch, it waits for the whole log, and receives the end offset. That tells a new writer where to
    /// continue, which the high watermark does not.
    ///
    /// `previous_end` is the end offset of the batch before them. It distinguishes a gap that compaction has left from
    /// records that this log has lost.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE if the log ends before `previous_end`, and INVALID_RECORD if a batch overlaps that
    /// offset or the end of the log. Nothing is appended then.
    pub(crate) fn append_restored(
        &mut self,
        copies: Vec<CopiedBatch>,
        previous_end: Offset,
        waiter: Waiter,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
    ) -> Result<(), AppendError> {
        self.check_appendable(Acks::All)?;
        if previous_end > self.next_offset() {
            let detail = format!("the log ends at offset {}, before offset {previous_end}", self.next_offset());
            return Err(AppendError { code: ErrorCode::OffsetOutOfRange, detail: Some(detail.into()) });
        }

        let previous_end = if copies.is_empty() { self.next_offset() } else { previous_end };
        let end = copies.last().map_or(previous_end, |copy| copy.offsets.end);
        let batches = self
            .missing_batches(copies, previous_end)
            .map_err(|reason| AppendError { code: ErrorCode::InvalidRecord, detail: Some(reason.into()) })?;
        let acked = Acked { base_offset: previous_end, log_append_time: None, is_duplicate: batches.is_empty() };
        self.waiters.wait(end, Acks::All, waiter, Ok(acked));

        let Some(first) = batches.first() else {
            self.acknowledge(done);
            return Ok(());
        };

        self.tail.push(InFlight {
            base: first.base_offset,
            end,
            size_bytes: batches.iter().map(|batch| batch.summary.size_bytes).sum(),
            producer_id: None,
            has_transaction: batches.iter().any(|batch| batch.summary.is_transactional),
            is_fetched: false,
            cause: waiter.cause(),
        });

        effects.push(Effect::Disk(DiskJob::Append(LogWrite::new(self.log, batches, now.wall))));
        Ok(())
    }

    /// Returns the batches beyond the end of the log.
    fn missing_batches(&self, mut copies: Vec<CopiedBatch>, previous_end: Offset) -> Result<Vec<PendingBatch>, String> {
        if let Some(start) = copies.first().map(|copy| copy.offsets.start)
            && start < previous_end
        {
            return Err(format!("a batch starts at offset {start}, but the previous one ends at {previous_end}"));
        }

        let known = copies.partition_point(|copy| copy.offsets.end <= self.next_offset());
        if let Some(start) = copies.get(known).map(|copy| copy.offsets.start)
            && start < self.next_offset()
        {
            return Err(format!("the log ends inside the batch at offset {start}"));
        }

        let leader_epoch = self.leader_epoch();
        let missing = copies.drain(known..).map(|CopiedBatch { offsets, batch }| PendingBatch {
            bytes: batch.bytes,
            summary: batch.summary,
            base_offset: offsets.start,
            leader_epoch,
        });
        Ok(missing.collect())
    }
}
