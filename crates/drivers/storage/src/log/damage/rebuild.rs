//! Rebuilds the transaction indexes, the producer snapshots and the producer state from the batches, one segment at a
//! time.

use std::sync::Arc;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{ProducerTable, StorageError, StorageErrorKind};

use crate::coverage;
use crate::disk::replace_file;
use crate::error::IoResultExt;
use crate::files::names::{FileKind, REBUILD_MARKER};
use crate::files::producer_snapshot::{self, Snapshot};
use crate::log::Log;
use crate::log::recover::{latest_snapshot, replay};
use crate::segment::{Segment, remove_if_exists};

impl Log {
    /// Returns `error`, after requesting a rebuild from `from` if the error reports corruption.
    pub(in crate::log) fn on_corrupt_txn_index<T>(&self, from: Offset, error: StorageError) -> Result<T, StorageError> {
        if error.kind == StorageErrorKind::Corrupt && !self.has_moved() {
            self.request_rebuild(from)?;
        }
        Err(error)
    }

    /// Rebuilds the transaction index of the segment that contains `from`, and the producer snapshot at its end. After
    /// the last segment, replaces the producer state and returns a description of the rebuild.
    pub(super) fn rebuild_segment(&self, from: Offset) -> Result<Option<String>, StorageError> {
        let flushing = self.flushing.write();
        let writer = self.writer.lock();
        let segments = self.segments_from(from);
        let segment = segments.first().expect("an open log always has a segment");
        let next_base = self.roll_past(segment, &writer)?;

        // Appends and checkpoints have to wait only for the last step, because they use the producer state.
        let is_last_step = segments.len() == 1;
        if !is_last_step {
            drop(flushing);
            drop(writer);
        }

        let Some(mut producers) = self.producers_at(segment.base)? else { return Ok(None) };
        if let Some(next_base) = next_base {
            let mut entries = Vec::new();
            replay(&mut producers, &segments, segment.base..next_base, |entry| entries.push(entry))?;
            if segment.is_suspect() {
                // The replay has met damage, which must be repaired first.
                return Ok(None);
            }

            self.replace_snapshots(segment.base, next_base, &producers)?;
            self.replace_txn_index(segment, &entries)?;
            self.record_txn_index(segment)?;
        }

        if !is_last_step {
            self.derived.update_damage(|damage| {
                // A read may have requested a rebuild of an earlier segment in the meantime.
                let has_earlier_request = damage.rebuild_from.is_some_and(|offset| offset < segment.base.min(from));
                if !has_earlier_request {
                    damage.rebuild_from = next_base;
                }
            });

            return Ok(None);
        }

        self.finish_rebuild(producers)?;
        Ok(Some(format!("the transaction indexes and the producer state of {}", self.dir.display())))
    }

    /// Installs `producers`, the rebuilt state at the log end offset, and withdraws the request for a rebuild.
    fn finish_rebuild(&self, mut producers: ProducerTable) -> Result<(), StorageError> {
        coverage::REPAIR_REBUILDS_PRODUCER_STATE.hit();
        let high_watermark = self.offsets().high_watermark;
        self.derived.update_producers(|current| {
            producers.add_unreplicated_from(current);
            producers.prune_completed_transactions(high_watermark);
            *current = producers;
        });

        remove_if_exists(self.disk(), &self.file(REBUILD_MARKER))?;
        self.derived.update_damage(|damage| damage.rebuild_from = None);
        Ok(())
    }

    /// Returns whether the producer snapshot at the start of `segment` is corrupt and could be rebuilt.
    pub(super) fn has_corrupt_snapshot(&self, segment: &Arc<Segment>) -> Result<bool, StorageError> {
        let path = FileKind::ProducerSnapshot.path(&self.dir, segment.base);
        let is_first = self.segments.read().first().is_some_and(|first| Arc::ptr_eq(first, segment));
        if is_first || self.derived().has_damage() || self.disk().file_len(&path).is_err() {
            return Ok(false);
        }

        let is_readable = || producer_snapshot::read(self.disk(), &path).is_ok_and(|table| table.is_some());
        if is_readable() {
            return Ok(false);
        }

        // Wait for a checkpoint that is writing this snapshot.
        let _flushing = self.flushing.write();
        Ok(!is_readable())
    }

    /// Rewrites the producer snapshot at `base`. Returns `false` if damaged batches prevent that.
    pub(super) fn rebuild_snapshot(&self, base: Offset) -> Result<bool, StorageError> {
        let path = FileKind::ProducerSnapshot.path(&self.dir, base);
        remove_if_exists(self.disk(), &path)?;
        let Some(producers) = self.producers_at(base)? else { return Ok(false) };
        self.replace_snapshots(base, base, &producers)?;
        Ok(true)
    }

    /// Returns the producer state at `offset`, or `None` if the replay has met damage.
    pub(in crate::log) fn producers_at(&self, offset: Offset) -> Result<Option<ProducerTable>, StorageError> {
        let (mut producers, from) = latest_snapshot(self.disk(), &self.dir, offset)?.unwrap_or_default();
        let segments = self.segments_from(from);
        replay(&mut producers, &segments, from..offset, drop)?;
        let has_met_damage = segments.iter().any(|segment| segment.base < offset && segment.is_suspect());
        Ok(if has_met_damage { None } else { Some(producers) })
    }

    /// Durably writes the snapshot at `end`, and removes those between `base` and `end`.
    fn replace_snapshots(&self, base: Offset, end: Offset, producers: &ProducerTable) -> Result<(), StorageError> {
        self.remove_snapshots_within(base, end)?;
        self.save_snapshot(end, producers)
    }

    /// Removes the producer snapshots between `base` and `end`, both exclusive.
    pub(in crate::log) fn remove_snapshots_within(&self, base: Offset, end: Offset) -> Result<(), StorageError> {
        let offsets = producer_snapshot::list(self.disk(), &self.dir).context("list", &self.dir)?;
        for offset in offsets.into_iter().filter(|offset| base < *offset && *offset < end) {
            remove_if_exists(self.disk(), &FileKind::ProducerSnapshot.path(&self.dir, offset))?;
        }
        Ok(())
    }

    /// Durably writes `producers` as the snapshot at `offset`.
    pub(in crate::log) fn save_snapshot(&self, offset: Offset, producers: &ProducerTable) -> Result<(), StorageError> {
        let path = FileKind::ProducerSnapshot.path(&self.dir, offset);
        replace_file(self.disk(), &path, &Snapshot::from_table(producers).encode()).context("write", &path)
    }
}
