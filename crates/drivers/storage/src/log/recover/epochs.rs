//! Rebuilds the leader epoch cache when its checkpoint file is missing or unreadable.

use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::log::StorageError;
use ottla_protocol::records::BatchHeader;

use super::Recovery;
use super::producers::for_each_batch;
use crate::segment::{BatchInfo, Segment};

impl Recovery<'_> {
    /// Adds the leader epoch of the next batch to the cache.
    pub(super) fn observe_epoch(&mut self, header: &BatchHeader) {
        let epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));
        if self.epochs.latest() > Some(epoch) {
            // A batch has a damaged epoch. Unlike `assign`, this keeps the offset at which `epoch` began.
            self.epochs.correct(epoch, &(header.base_offset..header.next_offset()));
        }
        self.epochs.assign(epoch, header.base_offset);
    }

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
                self.observe_epoch(header);
                Ok(())
            })?;
        }
        Ok(())
    }
}
