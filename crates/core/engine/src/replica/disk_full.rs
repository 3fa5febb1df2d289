//! Handles appends that fail because the disk is full.
//!
//! All later in-flight appends fail too, because their offsets follow the failed append. The storage rejects appends
//! until the log is reopened ([`reopen`](super::reopen)). Reads continue in the meantime.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::log::{DiskJob, StorageError};

use super::acks::{AppendError, Completion};
use super::reopen::ReopenReason;
use super::{Replica, State};
use crate::interface::effect::{Effect, Effects};
use crate::interface::event::{Cause, Events};

/// An append that failed because the disk is full.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DiskFull {
    pub(crate) size_bytes: u64,
    pub(crate) cause: Cause,
}

impl Replica {
    /// Fails all in-flight appends and reopens the log. Returns `None` if an earlier failure has already done that.
    pub(crate) fn on_append_disk_full(
        &mut self,
        error: &StorageError,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Option<DiskFull> {
        if self.is_reopening() {
            return None;
        }
        let oldest = self.in_flight.pop_front();
        let append = self.expect_report(oldest, format_args!("an append found the disk full"), done, events)?;
        self.in_flight.clear();
        self.unwritten.clear();
        self.reopening = Some(ReopenReason::DiskFull);
        let failure = AppendError { code: ErrorCode::KafkaStorageError, detail: Some(error.detail.as_str().into()) };
        self.leader_acks.fail_beyond(self.log_end_offset, &failure, done);
        self.all_acks.fail_beyond(self.log_end_offset, &failure, done);
        effects.push(Effect::Disk(DiskJob::Open(self.to_open())));
        Some(DiskFull { size_bytes: append.size_bytes.into(), cause: append.cause })
    }

    /// Returns whether this replica is a follower in `isr`, and `isr` would satisfy `min.insync.replicas` without it.
    pub(crate) fn is_dispensable_follower(&self, isr: &[NodeId]) -> bool {
        !self.is_leader() && isr.contains(&self.node) && isr.len() > (self.config.min_insync_replicas as usize).max(1)
    }

    /// Handles a log that cannot be opened because the disk is full. Clients get `KAFKA_STORAGE_ERROR` until it opens.
    pub(crate) fn on_open_disk_full(&mut self) {
        self.is_disk_full = self.state == State::Opening;
    }
}
