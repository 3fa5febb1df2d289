//! Appending batches and rolling segments.

use std::path::Path;
use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_storage_api::log::{
    AgeBasis, AppendReport, LogConfig, LogWrite, PendingBatch, StorageError, StorageErrorKind,
};

use super::control::ControlBatch;
use super::postponed_rolls::Due;
use super::undo::UndoPoint;
use super::{Log, Shared};
use crate::error::{IoResultExt, corrupt, into_fatal};
use crate::files::names::FileKind;
use crate::files::producer_snapshot::Snapshot;
use crate::index::AbortedEntry;
use crate::segment::{MAX_RELATIVE_OFFSET, Segment};

impl Log {
    /// Appends batches atomically, with one write per segment.
    ///
    /// After a disk-full error, the log rejects appends until [`Log::resume_appends`] is called. Appends that are
    /// already in flight have offsets beyond the failed append, so accepting them would leave a hole in the log.
    pub(crate) fn append(&self, write: &LogWrite) -> Result<AppendReport, StorageError> {
        let mut writer = self.writer.lock();
        if writer.rejects_appends {
            return Err(self.append_rejected_error());
        }

        let end = self.offsets().end;
        let base_offset = write.batches.first().map_or(end, |batch| batch.base_offset);
        self.check_order(&write.batches, end)?;
        self.mark_modified();
        self.mark_if_unflushed()?;

        let mut undo_point = None;
        match self.append_all(write, &mut undo_point) {
            Ok(rolled) => {
                self.offsets.lock().end = self.active().state().next_offset;
                Ok(AppendReport {
                    base_offset,
                    log_end_offset: self.offsets().end,
                    size_bytes: write.batches.iter().map(|batch| u64::from(batch.summary.size_bytes)).sum(),
                    segment_base: self.active().base,
                    rolled,
                })
            }
            Err(error) => {
                if error.kind == StorageErrorKind::Full {
                    writer.rejects_appends = true;
                    self.undo(undo_point)?;
                }
                Err(error)
            }
        }
    }

    /// Rejects appends until [`Log::resume_appends`] is called, as after a disk-full error.
    pub(crate) fn reject_appends(&self) {
        self.writer.lock().rejects_appends = true;
    }

    pub(crate) fn rejects_appends(&self) -> bool {
        self.writer.lock().rejects_appends
    }

    /// Returns whether the log rolled. Sets `undo_point` before the first write of an append that spans segments.
    fn append_all(&self, write: &LogWrite, undo_point: &mut Option<UndoPoint>) -> Result<bool, StorageError> {
        let end = self.offsets().end;
        if has_gap(&write.batches, end) {
            self.record_compaction()?;
        } else if end == Offset::ZERO {
            self.record_new_log()?;
        }
        self.record_omissions(self.derived().omissions().continued(end, write.source))?;

        let config = self.config();
        let mut rolled = false;
        let mut rest = write.batches.as_slice();
        while let Some(first) = rest.first() {
            let mut active = self.active();
            if self.should_roll(&active, first, &config, write)? {
                active = self.roll(&active, next_base(&active, first))?;
                rolled = true;
            }

            active.created_at_or_init(write.arrived_at);
            active.note_arrival(write.arrived_at);
            let (fitting, later) = rest.split_at(count_fitting(&active, rest, &config));
            if !later.is_empty() && undo_point.is_none() {
                active.newest()?;
                *undo_point = Some(UndoPoint::capture(&active, self.derived(), write));
            }

            active.append(fitting, &config)?;
            for batch in fitting {
                self.update_derived_state(&active, batch)?;
            }
            rest = later;
        }
        Ok(rolled)
    }

    /// Checks that the batches overlap neither the log nor each other.
    fn check_order(&self, batches: &[PendingBatch], end: Offset) -> Result<(), StorageError> {
        let mut next = end;
        for batch in batches {
            if batch.base_offset < next {
                let message = format!("batch base offset {} is below the next offset {next}", batch.base_offset);
                return Err(corrupt("append to", self.dir.display(), &message));
            }
            next = Offset::new(batch.base_offset.get() + i64::from(batch.summary.offset_count));
        }

        Ok(())
    }

    fn should_roll(
        &self,
        active: &Segment,
        batch: &PendingBatch,
        config: &LogConfig,
        &LogWrite { now, arrived_at, .. }: &LogWrite,
    ) -> Result<bool, StorageError> {
        if overflows_relative_offset(active.base, batch) {
            // Roll even if the segment is empty. A compacted leader log can have large gaps, so a follower's first
            // batch may already overflow the indexes' 31-bit relative offsets.
            return Ok(true);
        }

        let size = active.size_bytes();
        if size == 0 {
            return Ok(false);
        }

        if size + u64::from(batch.summary.size_bytes) > u64::from(config.segment_bytes)
            || active.offset_index.is_full(config.segment_index_bytes)
            || active.time_index.is_full(config.segment_index_bytes)
        {
            return Ok(self.may_roll(active, Due::BySize, config, now));
        }

        let timestamp = batch.summary.max_timestamp;
        let open_ms = || arrived_at.get() - active.created_at_or_init(arrived_at).get();
        let age_ms = match active.first_timestamp()? {
            Some(first) if first.get() >= 0 && timestamp >= first => {
                let span_ms = timestamp.get() - first.get();
                if is_late(timestamp, arrived_at, config) { span_ms.max(open_ms()) } else { span_ms }
            }
            _ => open_ms(),
        };

        let is_due = age_ms > config.segment_ms.saturating_sub(jitter_ms(self.id, active.base, config));
        Ok(is_due && self.may_roll(active, Due::ByAge { age_ms }, config, now))
    }

    /// Updates the leader epoch cache, the producer state and the transaction index for an appended batch.
    fn update_derived_state(&self, segment: &Segment, batch: &PendingBatch) -> Result<(), StorageError> {
        let PendingBatch { bytes, summary, base_offset, leader_epoch } = batch;
        if self.derived.update_epochs(|epochs| epochs.assign(*leader_epoch, *base_offset)) {
            self.epochs_file.mark_dirty();
        }

        if summary.producer.is_none() {
            return Ok(());
        }

        if summary.is_control {
            let control = ControlBatch::parse(bytes);
            let aborted = self.derived.update_producers(|producers| control.apply(producers, *base_offset));
            return index_aborted(segment, aborted);
        }

        self.derived.update_producers(|producers| producers.apply(summary, *base_offset));
        Ok(())
    }

    /// Seals the active segment if it has any batch.
    pub(crate) fn roll_unless_empty(&self) -> Result<(), StorageError> {
        let _writer = self.writer.lock();
        let active = self.active();
        if active.size_bytes() > 0 {
            self.mark_modified();
            self.roll(&active, self.offsets().end)?;
        }
        Ok(())
    }

    /// Seals the active segment and creates a new one at `base`. The caller must hold `writer`.
    pub(super) fn roll(&self, active: &Segment, base: Offset) -> Result<Arc<Segment>, StorageError> {
        // Sync the directory first. Otherwise, after a power loss, the new segment could exist without the previous
        // one, leaving a hole in the log.
        self.sync_dir_entries()?;
        active.seal()?;
        self.guard_against_lost_tail(active)?;
        active.complete_indexes()?;

        // If the recovery checkpoint has already reached `base`, sync the old segment's indexes now: recovery will
        // trust them, and no later flush would sync them.
        let is_checkpointed = self.checkpoint_offset() >= base;
        if is_checkpointed {
            active.sync_indexes()?;
        }
        active.close_indexes();

        let snapshot = FileKind::ProducerSnapshot.path(&self.dir, base);

        // Recovery deletes the segments below the log start offset. If all earlier segments are below that offset,
        // their producer state survives only in this snapshot, so the snapshot must be durable.
        let is_first = self.offsets().start >= base;
        let is_needed = is_checkpointed || is_first;
        Snapshot::from_state(self.derived()).write(self.disk(), &snapshot, is_needed).context("write", &snapshot)?;

        if is_first {
            self.sync_dir(&self.dir)?;
        }

        let created = create_segment(&self.shared, &self.dir, base, &self.config());
        let segment = Arc::new(created.inspect_err(|_| {
            // Remove the snapshot: the append may be rolled back, and the log may later reach this offset with
            // different batches.
            if !is_needed {
                let _ = self.disk().remove_file(&snapshot);
            }
        })?);

        self.segments.write().push(Arc::clone(&segment));
        self.dir_entries.mark_dirty();

        // Otherwise the next checkpoint records the segment.
        if is_checkpointed {
            self.record_sealed(self.checkpoint_offset())?;
        }

        Ok(segment)
    }

    /// Prepares a roll. Without current bounds, recovery could accept a gap before the next segment as inherited,
    /// although a power loss has left it.
    fn guard_against_lost_tail(&self, active: &Segment) -> Result<(), StorageError> {
        if self.segments.read().len() == 1 {
            self.record_sealed(self.checkpoint_offset())?;
        }

        // The disk is too full for the bounds.
        if self.bounds_file.is_behind() {
            active.file()?.sync_data().map_err(into_fatal).context("flush", active.path())?;
        }
        Ok(())
    }
}

/// Returns whether a batch has arrived so long after its timestamp that its segment has to roll by the clock. Otherwise
/// a producer whose timestamps stand still would keep the segment from ever expiring.
pub(super) fn is_late(timestamp: Timestamp, arrived_at: Timestamp, config: &LogConfig) -> bool {
    config.age_basis == AgeBasis::Arrival && arrived_at.get().saturating_sub(timestamp.get()) > config.segment_ms
}

/// Returns whether `batches` skip any offset from `next` on, because they are copies from a compacted log.
fn has_gap(batches: &[PendingBatch], mut next: Offset) -> bool {
    for batch in batches {
        if batch.base_offset > next {
            return true;
        }
        next = Offset::new(batch.base_offset.get() + i64::from(batch.summary.offset_count));
    }
    false
}

/// Returns the base offset for a new segment.
///
/// This is normally the end of the active segment, so that recovery can treat a gap between segments as data loss. If
/// the batch's relative offset would overflow (compaction may have removed billions of offsets), the segment starts at
/// the batch instead.
fn next_base(active: &Segment, first: &PendingBatch) -> Offset {
    let end = active.state().next_offset;
    if overflows_relative_offset(end, first) { first.base_offset } else { end }
}

/// Returns whether the batch's last offset, relative to the segment base offset `base`, does not fit in an index entry.
fn overflows_relative_offset(base: Offset, batch: &PendingBatch) -> bool {
    let last_offset = batch.base_offset.get() + i64::from(batch.summary.offset_count) - 1;
    last_offset - base.get() > MAX_RELATIVE_OFFSET
}

/// Returns how many of the batches fit into the segment, but at least one.
fn count_fitting(active: &Segment, batches: &[PendingBatch], config: &LogConfig) -> usize {
    let mut size = active.size_bytes();
    let mut count = 0;
    for batch in batches {
        size += u64::from(batch.summary.size_bytes);
        if count > 0 && (size > u64::from(config.segment_bytes) || overflows_relative_offset(active.base, batch)) {
            break;
        }
        count += 1;
    }

    count
}

/// Adds an aborted transaction to the segment's transaction index.
pub(super) fn index_aborted(segment: &Segment, aborted: Option<AbortedEntry>) -> Result<(), StorageError> {
    match aborted {
        Some(entry) => segment.txn_index.push(entry).context("write to", segment.txn_index.file().path()),
        None => Ok(()),
    }
}

/// Returns a jitter below `segment.jitter.ms`, so that logs of the same age do not all roll together. The jitter is
/// derived from the log's id and the segment's base offset.
fn jitter_ms(log: LogId, base: Offset, config: &LogConfig) -> i64 {
    let bound = config.segment_jitter_ms.min(config.segment_ms);
    if bound <= 0 {
        return 0;
    }

    let segment = u128::from(base.get().unsigned_abs()) << 32 | u128::from(log.partition.get().unsigned_abs());
    let spread = (log.topic_id.as_u128() ^ segment).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835) >> 65;
    i64::try_from(spread % u128::from(bound.unsigned_abs())).unwrap_or(0)
}

/// Creates a segment, and preallocates it if `config.preallocate` is set.
pub(super) fn create_segment(
    shared: &Shared,
    dir: &Path,
    base: Offset,
    config: &LogConfig,
) -> Result<Segment, StorageError> {
    let segment = Segment::create(shared, dir, base)?;
    if config.preallocate {
        segment.reserve(config.segment_bytes)?;
    }
    Ok(segment)
}

#[cfg(test)]
mod tests {
    use ottla_collections::OrdSet;
    use ottla_protocol::ids::{PartitionId, Uuid};

    use super::*;

    #[test]
    fn partitions_of_a_topic_get_different_jitter() {
        let config = LogConfig { segment_jitter_ms: 1_000_000, ..LogConfig::default() };
        let log = |partition| LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(partition) };
        let jitters: OrdSet<_> = (0..10).map(|partition| jitter_ms(log(partition), Offset::ZERO, &config)).collect();
        assert_eq!(jitters.len(), 10);
        assert!(jitters.iter().all(|jitter| (0..config.segment_jitter_ms).contains(jitter)));
    }
}
