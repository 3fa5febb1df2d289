//! Leader epoch lookups (KIP-101, KIP-279, KIP-320).
//!
//! The log's epoch cache covers only epochs that have batches. For lookups, a leader adds its current epoch. That epoch
//! starts where the log ended when the leader was elected.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_storage_api::log::{EpochCache, OffsetAndEpoch};

use super::Replica;

impl Replica {
    /// Checks a follower's or consumer's position against this log: its fetch offset and, if given, the epoch of its
    /// last record. Returns the diverging epoch if the fetcher has records that this log does not have (KIP-595).
    ///
    /// # Errors
    ///
    /// Returns `OFFSET_OUT_OF_RANGE` if the epoch is later than any in this log, or if the offset is outside this log.
    /// However, if a leader is given an epoch, it reports an offset beyond its end as a divergence.
    pub(crate) fn check_fetch_position(
        &self,
        last_epoch: Option<LeaderEpoch>,
        from: Offset,
    ) -> Result<Option<OffsetAndEpoch>, ErrorCode> {
        // On a follower, an offset past the log end is out of range but does not imply divergence, because the follower
        // may simply lag behind the consumer.
        if from < self.log_start_offset() || (from > self.log_end_offset() && !self.is_leader()) {
            return Err(ErrorCode::OffsetOutOfRange);
        }

        if let Some(last_epoch) = last_epoch {
            let found = if self.is_leader() {
                self.end_offset_for(last_epoch)
            } else {
                self.derived.with_epochs(|epochs| epochs.end_offset_for(last_epoch, self.log_end_offset()))
            };

            let found = found.ok_or(ErrorCode::OffsetOutOfRange)?;
            if found.leader_epoch < last_epoch || found.end_offset < from {
                return Ok(Some(found));
            }
        }

        if from > self.log_end_offset() { Err(ErrorCode::OffsetOutOfRange) } else { Ok(None) }
    }

    /// Returns the largest epoch at or below `requested`, and its end offset. See [`EpochCache::end_offset_for`].
    pub(crate) fn end_offset_for(&self, requested: LeaderEpoch) -> Option<OffsetAndEpoch> {
        self.with_leader_epochs(|epochs| epochs.end_offset_for(requested, self.log_end_offset()))
    }

    /// Returns the leader epoch of the record at `offset`, or of the next record if `offset` is the log end offset.
    /// Returns `None` if the epoch cache does not cover the offset, for example while that record is being deleted.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.with_leader_epochs(|epochs| epochs.epoch_at(offset))
    }

    /// Returns the largest epoch at or below `requested` that has records in this log, and the offset after those
    /// records. If all records have later epochs, returns `requested` and the start offset of the first epoch. For an
    /// empty log, returns no epoch and the log end offset.
    pub(crate) fn written_epoch_end(&self, requested: LeaderEpoch) -> (Option<LeaderEpoch>, Offset) {
        let mut epochs = self.derived.with_epochs(EpochCache::clone);
        epochs.truncate_start(self.log_start_offset());
        epochs.truncate_end(self.log_end_offset());

        if let Some(last) = epochs.latest()
            && let Some(found) = epochs.end_offset_for(requested.min(last), self.log_end_offset())
        {
            return (Some(found.leader_epoch), found.end_offset);
        }

        (None, self.log_end_offset())
    }

    /// Returns the leader epoch of the last record that this replica knows to be committed, even if it is deleted.
    pub(crate) fn committed_epoch(&self) -> Option<LeaderEpoch> {
        if self.high_watermark() == self.bounds.start() {
            return self.bounds.epoch_before_start();
        }
        self.epoch_below(self.high_watermark())
    }

    /// Returns the leader epoch of the record before `end`, if the epoch cache covers it.
    pub(super) fn epoch_below(&self, end: Offset) -> Option<LeaderEpoch> {
        let last = Offset::from_wire(end.get() - 1)?;
        self.derived.with_epochs(|epochs| epochs.epoch_at(last))
    }

    fn with_leader_epochs<T>(&self, read: impl FnOnce(&EpochCache) -> T) -> T {
        // Clamp the start of the current epoch, because the log start offset may have advanced past it.
        let start = self.role.epoch_start().max(self.log_start_offset());
        self.derived.with_epochs(|epochs| {
            let mut epochs = epochs.as_leader(self.leader_epoch(), start, self.log_end_offset());
            // Unlike Apache Kafka's cache, that of an emptied log also covers its last deleted record.
            if epochs.entries().first().is_some_and(|(_, first)| *first < self.log_start_offset()) {
                epochs.to_mut().truncate_start(self.log_start_offset());
            }
            read(&epochs)
        })
    }
}
