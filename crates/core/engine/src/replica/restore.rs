//! The leader's append of batches from a backup, which keep their offsets (ADR 0028).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::extension::mirror::{MAX_SILENCE_MS, MirrorReport, MirrorStatus};
use ottla_protocol::ids::Offset;
use ottla_protocol::log::{DiskJob, LogWrite, PendingBatch};
use ottla_protocol::records::batches;

use super::Replica;
use super::state::acks::{Acked, Acks, AppendError, Completion, Waiter};
use super::state::leadership::MirrorContact;
use super::state::tail::InFlight;
use crate::interface::effect::{Effect, Effects};
use crate::primitives::time::{Mono, Now};

/// No real log gets this far. The limit keeps all later arithmetic on offsets from overflowing.
const MAX_END_OFFSET: Offset = Offset::new(1 << 62);

impl Replica {
    /// Appends those of the batches that the log lacks. The waiter completes once all of them are committed.
    /// Without any batch, it waits for the whole log, and receives the end offset. That tells a new writer where to
    /// continue, which the high watermark does not.
    ///
    /// `previous_end` is the end offset of the batch before them. It distinguishes a gap that compaction has left from
    /// records that this log has lost.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE if the log ends before `previous_end`, and INVALID_RECORD if a batch is damaged or overlaps
    /// another. Nothing is appended then.
    pub(crate) fn append_restored(
        &mut self,
        bytes: &Bytes,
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

        let previous_end = if bytes.is_empty() { self.next_offset() } else { previous_end };
        let (batches, end) = self
            .missing_batches(bytes, previous_end)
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

    /// Remembers what a mirror has reported with a write to its state, for as long as this replica leads.
    pub(crate) fn on_mirror_report(&mut self, report: MirrorReport, now: Mono) {
        if let Some(leadership) = self.role.leadership_mut() {
            leadership.mirror = MirrorContact { at: now, report: Some(Box::new(report)) };
        }
    }

    /// Returns the status of the mirror whose state this log holds, or `None` if this replica does not lead.
    pub(crate) fn mirror_status(&self, now: Mono) -> Option<MirrorStatus> {
        let MirrorContact { at, report } = &self.role.leadership()?.mirror;
        let is_stopped = now.since_us(*at) / 1000 >= MAX_SILENCE_MS;
        Some(MirrorStatus { state: self.name.clone(), report: report.as_deref().cloned(), is_stopped })
    }

    /// Verifies the batches. Returns those beyond the end of the log, and the end offset of the last batch.
    fn missing_batches(&self, bytes: &Bytes, previous_end: Offset) -> Result<(Vec<PendingBatch>, Offset), String> {
        let mut missing = Vec::new();
        let mut end = previous_end;
        for batch in batches(bytes) {
            let batch = batch.map_err(|error| error.to_string())?;
            batch.check_crc().map_err(|error| error.to_string())?;

            let summary = batch.to_summary().map_err(|error| error.to_string())?;
            let base_offset = batch.header().base_offset;
            if base_offset < end {
                return Err(format!("a batch starts at offset {base_offset}, but the previous one ends at {end}"));
            }

            end = batch.header().next_offset();
            if end > MAX_END_OFFSET {
                return Err(format!("offset {end} is too high"));
            }

            if base_offset >= self.next_offset() {
                let bytes = bytes.slice_ref(batch.bytes());
                missing.push(PendingBatch { bytes, summary, base_offset, leader_epoch: self.leader_epoch() });
            } else if end > self.next_offset() {
                return Err(format!("the log ends inside the batch at offset {base_offset}"));
            }
        }

        Ok((missing, end))
    }
}
