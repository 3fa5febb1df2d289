//! Rebuilds the leader epoch cache when its checkpoint file is missing or unreadable.

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::StorageError;

use super::Recovery;
use super::producers::for_each_batch;
use crate::segment::{BatchInfo, Segment};

impl Recovery<'_> {
    /// Rebuilds the leader epochs from the headers of the batches that precede offset `below`.
    ///
    /// Segments entirely below the log start offset are skipped, so that the result does not depend on whether they
    /// have been deleted yet.
    pub(super) fn rebuild_epochs(&mut self, segments: &[Segment], below: Offset) -> Result<(), StorageError> {
        let start = self.checkpointed.start.unwrap_or(Offset::ZERO);
        for (at, segment) in segments.iter().enumerate() {
            let next = segments.get(at + 1).map_or(below, |next| next.base.min(below));
            if next <= start || next <= segment.base {
                continue;
            }
            for_each_batch(segments, segment.base..next, |_, BatchInfo { header, .. }| {
                self.epochs.assign(header.leader_epoch.unwrap_or(LeaderEpoch::new(0)), header.base_offset);
                self.epochs_changed = true;
                Ok(())
            })?;
        }
        Ok(())
    }
}
