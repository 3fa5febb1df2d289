//! The follower side of replication: appends the leader's batches unchanged and truncates a diverging log (KIP-101,
//! KIP-279, KIP-595).

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp};
use ottla_protocol::records::{BatchError, batches};
use ottla_storage_api::log::{DiskJob, LogWrite, OffsetAndEpoch, PendingBatch};

use super::Replica;
use super::omissions::Source;
use super::progress::Advance;
use super::state::acks::Completion;
use super::state::tail::InFlight;
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, Events};
use crate::primitives::time::Now;

/// The position that a follower sends in a Fetch request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FetchPosition {
    /// The fetch offset, which is the follower's log end offset.
    pub(crate) from: Offset,
    /// The epoch of the follower's last record; `None` if its log is empty.
    pub(crate) last_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    pub(crate) log_start_offset: Offset,
    /// The current leader epoch.
    pub(crate) leader_epoch: LeaderEpoch,
}

impl FetchPosition {
    /// Returns whether both positions have the same fetch offset and leader epoch. If so, a response to a fetch at one
    /// position also applies to the other, even if their log start offsets differ.
    pub(crate) fn has_same_offset_and_epoch(&self, other: &Self) -> bool {
        (self.from, self.leader_epoch) == (other.from, other.leader_epoch)
    }
}

/// Where a fetched batch lies, relative to the local log and the batches before it in the response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placement {
    /// It starts at or after their end. Compaction may have left a gap.
    Continues,
    /// The log is empty, and starts inside this batch.
    SpansLogStart,
    /// The log ends inside this batch, so the log is damaged.
    SpansLogEnd,
    /// The leader has sent offsets that this replica already has.
    Repeats,
}

impl Replica {
    /// Returns the position for the next fetch, or `None` until all previously fetched records are written and, if
    /// required, flushed. A flush that nothing waits for, such as that of `flush.ms`, does not delay the fetch.
    pub(crate) fn fetch_position(&self) -> Option<FetchPosition> {
        let is_ready = self.is_online()
            && !self.is_leader()
            && self.tail.in_flight_count() == 0
            && self.committable_offset() == self.next_offset()
            && !self.is_reopening()
            && !self.awaits_restart()
            && !self.flusher.delays_truncation();

        is_ready.then(|| FetchPosition {
            from: self.next_offset(),
            last_epoch: self.last_epoch(),
            log_start_offset: self.log_start_offset(),
            leader_epoch: self.leader_epoch(),
        })
    }

    /// Returns the epoch of the last record, ignoring epochs that have no records.
    fn last_epoch(&self) -> Option<LeaderEpoch> {
        if self.log_start_offset() < self.log_end_offset() { self.epoch_below(self.log_end_offset()) } else { None }
    }

    /// Appends batches fetched from the leader. A partial batch at the end is dropped. The batches must come from a
    /// [`VerifiedResponse`](crate::interface::input::VerifiedResponse), because their checksums are not verified here.
    ///
    /// Batches from an epoch later than the current leader epoch are dropped too. They might not be a continuation of
    /// this log: between validating the fetch and reading the records, the leader was deposed and may have truncated
    /// its log.
    ///
    /// The leader's log start offset can lie within a batch. If the local log is empty and starts at that offset, the
    /// first fetched batch begins below it. The replica then lowers its own log start offset to accept the whole batch,
    /// and restores the offset once the batch is committed.
    ///
    /// # Errors
    ///
    /// Fails if the batches are malformed or overlap this log. Nothing is appended, and the caller should fetch again.
    pub(crate) fn append_fetched(
        &mut self,
        bytes: &Bytes,
        source: Source,
        arrived_at: Option<Timestamp>,
        now: Now,
        effects: &mut Effects,
    ) -> Result<(), String> {
        let mut pending = Vec::new();
        let mut end = self.next_offset();
        let mut must_lower_start = false;
        for batch in batches(bytes) {
            let batch = match batch {
                Err(BatchError::Incomplete { .. }) => break,
                batch => batch.map_err(|error| error.to_string())?,
            };
            let summary = batch.to_summary().map_err(|error| error.to_string())?;

            let header = batch.header();
            let leader_epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
            if leader_epoch > self.leader_epoch() {
                break;
            }

            let base_offset = header.base_offset;
            match self.place(base_offset..header.next_offset(), end, pending.is_empty()) {
                Placement::Continues => {}
                Placement::SpansLogStart => must_lower_start = true,
                Placement::SpansLogEnd => {
                    // Without the truncation, every fetch would return the same batch again.
                    self.truncate(base_offset.max(self.log_start_offset()), effects);
                    return Err(overlap_error(base_offset, end));
                }
                Placement::Repeats => return Err(overlap_error(base_offset, end)),
            }

            end = header.next_offset();
            pending.push(PendingBatch { bytes: bytes.slice_ref(batch.bytes()), summary, base_offset, leader_epoch });
        }

        let Some(base) = pending.first().map(|first| first.base_offset) else { return Ok(()) };
        if must_lower_start {
            if self.flusher.postpone_truncation() {
                return Ok(());
            }
            self.truncate_fully_and_start_at(base, effects);
        }

        let size_bytes = pending.iter().map(|batch| batch.summary.size_bytes).sum();
        let cause = self.leader().map_or(Cause::Node, Cause::Leader);
        let has_transaction = pending.iter().any(|batch| batch.summary.is_transactional);
        let source = self.omissions_of(source, &pending);
        self.tail.push(InFlight { base, end, size_bytes, producer_id: None, has_transaction, is_fetched: true, cause });
        effects.push(Effect::Disk(DiskJob::Append(LogWrite {
            log: self.log,
            batches: pending,
            now: now.wall,
            source,
            arrived_at: arrived_at.map_or(now.wall, |time| time.min(now.wall)),
        })));
        Ok(())
    }

    /// Locates the `offsets` of a fetched batch. `end` is the end of the log if this is the first batch of the
    /// response, and otherwise the end of the previous batch.
    fn place(&self, offsets: Range<Offset>, end: Offset, is_first: bool) -> Placement {
        if offsets.start >= end {
            Placement::Continues
        } else if offsets.end <= end || !is_first {
            Placement::Repeats
        } else if self.log_start_offset() == self.log_end_offset() {
            Placement::SpansLogStart
        } else {
            Placement::SpansLogEnd
        }
    }

    /// Adopts the leader's high watermark, capped at this replica's committable offset.
    ///
    /// The high watermark never decreases, even if a new leader reports a lower value.
    pub(crate) fn on_leader_high_watermark(
        &mut self,
        up_to: Offset,
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        self.role.on_leader_high_watermark(up_to);
        self.advance_offsets(Cause::Node, now, done, effects, events)
    }

    /// Truncates the log to the end of the diverging epoch that the leader reported. If this log lacks that epoch,
    /// truncates to the end of an earlier epoch, and the next fetch compares the logs again. Returns `false` if there
    /// is nothing to truncate, which means that the leader's response is inconsistent.
    pub(crate) fn truncate_to_diverging_epoch(&mut self, diverging: OffsetAndEpoch, effects: &mut Effects) -> bool {
        let end = self.log_end_offset();
        let own = self.derived.with_epochs(|epochs| epochs.end_offset_for(diverging.leader_epoch, end));
        let to = match own {
            Some(own) if own.leader_epoch == diverging.leader_epoch => own.end_offset.min(diverging.end_offset),
            Some(own) => own.end_offset,
            None => diverging.end_offset,
        };
        if to >= end {
            return false;
        }

        self.truncate(to, effects);
        true
    }

    /// Resets the log if it may have diverged below the leader's log start offset. Returns whether the log was reset.
    ///
    /// A leader forgets the epochs of the records that it deletes. If the leader has deleted everything below the fetch
    /// offset, it cannot detect that this log has diverged in the deleted range. By adopting the leader's high
    /// watermark, this replica could then commit records that the leader never had. The reset loses no record, because
    /// this whole log is below the leader's log start offset. Like any reset, it clears the producer state.
    pub(crate) fn reset_if_unverifiable(&mut self, leader_log_start: Offset, effects: &mut Effects) -> bool {
        let end = self.log_end_offset();
        let is_unverifiable =
            end <= leader_log_start && self.high_watermark() < end && self.last_epoch() != Some(self.leader_epoch());
        if is_unverifiable {
            self.truncate_fully_and_start_at(leader_log_start, effects);
        }
        is_unverifiable
    }

    /// Returns whether this replica is a follower in `isr`, and `isr` would satisfy `min.insync.replicas` without it.
    pub(crate) fn is_dispensable_follower(&self, isr: &[NodeId]) -> bool {
        !self.is_leader() && isr.contains(&self.role.node()) && isr.len() > self.min_isr().max(1)
    }
}

fn overlap_error(base_offset: Offset, expected: Offset) -> String {
    format!("a fetched batch starts at offset {base_offset}, below the next expected offset {expected}")
}
