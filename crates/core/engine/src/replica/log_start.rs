//! A follower adopts its leader's log start offset, so that deleted records stay deleted if it becomes the leader
//! (KIP-107).
//!
//! In a fetch session the leader omits unchanged partitions, so it may send each new log start offset only once. The
//! follower cannot always apply the offset immediately, because the offset may lie inside a batch that is not written
//! or committed yet. The follower therefore stores the offset as a target, and applies it later.

use ottla_protocol::ids::Offset;
use ottla_protocol::log::DiskJob;

use super::Replica;
use crate::interface::effect::{Effect, Effects};

/// The log start offset that a replica has to reach.
#[derive(Debug, Default)]
pub(super) struct LogStartTarget {
    offset: Offset,
    /// The highest log start offset that was submitted to the storage layer.
    requested: Offset,
}

impl LogStartTarget {
    pub(super) fn raise(&mut self, to: Offset) {
        self.offset = self.offset.max(to);
    }

    /// Caps the target at `next_offset` after a truncation or reset. Otherwise the old target would delete the new
    /// records that are appended from that offset.
    pub(super) fn truncate(&mut self, next_offset: Offset) {
        *self = Self { offset: self.offset.min(next_offset), requested: Offset::ZERO };
    }
}

impl Replica {
    /// Sets the offset that [`Self::follow_log_start`] advances to: the log start offset of a fetch response, or the
    /// offset to which the share coordinator prunes its log.
    pub(crate) fn raise_log_start(&mut self, offset: Offset) {
        self.log_start_target.raise(offset.min(self.next_offset));
    }

    /// Advances the log start offset towards its target, at most to the high watermark.
    pub(crate) fn follow_log_start(&mut self, effects: &mut Effects) {
        if let Some(to) = self.due_log_start() {
            self.log_start_target.requested = to;
            effects.push(Effect::Disk(DiskJob::AdvanceLogStart(self.log, to)));
        }
    }

    /// Returns the offset that [`Self::follow_log_start`] would submit to the storage layer.
    pub(crate) fn due_log_start(&self) -> Option<Offset> {
        let to = self.log_start_target.offset.min(self.high_watermark);
        let is_due = to > self.log_start_offset.max(self.log_start_target.requested);
        (is_due && self.is_online() && !self.is_reopening()).then_some(to)
    }

    /// Handles a failure to persist the log start offset. The next [`Self::follow_log_start`] retries.
    pub(crate) fn on_log_start_save_failed(&mut self) {
        self.log_start_target.requested = Offset::ZERO;
    }
}
