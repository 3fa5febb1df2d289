//! Rolls back an append that failed on a full disk.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_protocol::ids::ProducerId;
use ottla_storage_api::log::{DerivedState, EpochCache, LogWrite, ProducerState, StorageError, StorageErrorKind};

use super::Log;
use crate::error::failed_midway;
use crate::segment::{Segment, SegmentState};

/// The state of a log before an append that spans segments. An append within one segment rolls itself back.
pub(super) struct UndoPoint {
    segment: Arc<Segment>,
    state: SegmentState,
    /// The previous state of each producer in the append. `None` means that the producer was new.
    producers: Vec<(ProducerId, Option<ProducerState>)>,
    epochs: EpochCache,
}

impl UndoPoint {
    pub(super) fn capture(active: &Arc<Segment>, derived: &DerivedState, write: &LogWrite) -> Self {
        let ids = write.batches.iter().filter_map(|batch| batch.summary.producer).map(|producer| producer.id);
        Self {
            segment: Arc::clone(active),
            state: active.state(),
            producers: ids.map(|id| (id, derived.producer(id))).collect(),
            epochs: derived.epochs(),
        }
    }
}

impl Log {
    /// Durably rolls back the part of an append that was written before the disk filled up.
    ///
    /// New segments are deleted newest first, so that a crash leaves no hole. Any error is fatal, because the files
    /// would no longer match the in-memory state.
    pub(super) fn undo(&self, undo_point: Option<UndoPoint>) -> Result<(), StorageError> {
        let Some(undo_point) = undo_point else { return Ok(()) };
        let created: Vec<Arc<Segment>> = {
            let mut segments = self.segments.write();
            let kept = segments.partition_point(|segment| segment.base <= undo_point.segment.base);
            segments.split_off(kept)
        };

        self.removals.fetch_add(1, Ordering::AcqRel);
        self.remove_last(&created)?;
        undo_point.segment.truncate_to(undo_point.state)?;

        let end = undo_point.state.next_offset;
        self.derived.update_producers(|producers| producers.undo(end, undo_point.producers));
        self.derived.update_epochs(|epochs| *epochs = undo_point.epochs);
        Ok(())
    }

    /// Durably deletes the files of segments that are no longer part of the log. Deletes the newest first, so that a
    /// crash leaves no hole.
    pub(super) fn remove_last(&self, removed: &[Arc<Segment>]) -> Result<(), StorageError> {
        for removed in removed.iter().rev() {
            removed.remove().map_err(failed_midway)?;
            self.sync_dir(&self.dir)?;
        }
        Ok(())
    }

    /// Accepts appends again after a disk-full error. The caller must assign further offsets from the current log end
    /// offset, because the failed appends were not written.
    pub(crate) fn resume_appends(&self) {
        self.writer.lock().rejects_appends = false;
    }

    pub(super) fn append_rejected_error(&self) -> StorageError {
        let dir = self.dir.display();
        let detail = format!("cannot append to {dir}: an earlier operation failed because the disk is full.");
        StorageError { kind: StorageErrorKind::Full, log_dir: None, detail }
    }
}
