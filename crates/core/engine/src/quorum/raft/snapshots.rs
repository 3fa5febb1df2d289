//! Snapshot scheduling (KIP-630). A snapshot is due after enough bytes have been appended, or when the snapshot
//! interval has elapsed. In both cases, at least one record must have been committed since the newest snapshot.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::wire::EncodeError;
use ottla_storage_api::log::{DiskJob, MetadataFile};

use super::batches::Control;
use super::{Fatal, Raft, RaftEvent};
use crate::config::MetadataLogConfig;
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::primitives::snapshot_id::SnapshotId;
use crate::primitives::time::{Mono, Now};

/// Backoff after a snapshot fails on a full disk, in ms.
const RETRY_MS: i64 = 60_000;
/// The same if a repair is waiting for the snapshot.
const REPAIR_RETRY_MS: i64 = 2_000;

/// The newest snapshot, and the triggers for the next one.
#[derive(Debug)]
pub(super) struct Snapshots {
    config: MetadataLogConfig,
    newest: Option<SnapshotId>,
    being_written: Option<SnapshotId>,
    due: Option<Mono>,
    /// The end of the backoff after a disk-full error.
    postponed_until: Option<Mono>,
    /// Bytes appended since the newest snapshot.
    appended_bytes: u64,
    /// When a snapshot write begins, `appended_bytes` is saved here and reset to zero. If the write fails on a full
    /// disk, the saved value is added back to `appended_bytes`.
    covered_bytes: u64,
    /// FetchSnapshot reads in flight: the request, the snapshot and the byte position.
    pub(super) reads: VecDeque<(RequestId, SnapshotId, i64)>,
}

impl Snapshots {
    pub(super) const fn new(config: MetadataLogConfig) -> Self {
        Self {
            config,
            newest: None,
            being_written: None,
            due: None,
            postponed_until: None,
            appended_bytes: 0,
            covered_bytes: 0,
            reads: VecDeque::new(),
        }
    }

    /// Sets the newest snapshot. Used for a snapshot that was found at startup or fetched from the leader.
    pub(super) const fn set_newest(&mut self, id: SnapshotId) {
        self.newest = Some(id);
    }

    /// Returns whether this member is writing its own snapshot that ends at `end_offset`. A snapshot fetched from the
    /// leader does not count.
    pub(super) fn is_being_written(&self, end_offset: Offset) -> bool {
        self.being_written.is_some_and(|id| id.end_offset == end_offset)
    }

    pub(super) const fn newest(&self) -> Option<SnapshotId> {
        self.newest
    }

    pub(super) const fn is_writing(&self) -> bool {
        self.being_written.is_some()
    }

    pub(super) const fn on_appended(&mut self, size_bytes: u64) {
        self.appended_bytes += size_bytes;
    }

    /// Restarts the snapshot interval timer.
    pub(super) fn schedule_next(&mut self, now: Now) {
        self.due = self.config.max_snapshot_interval_ms.map(|ms| now.mono.plus_ms(ms));
    }

    fn next_deadline(&self) -> Option<Mono> {
        if self.appended_bytes > 0 && self.being_written.is_none() { self.due } else { None }
    }

    fn is_due(&self, now: Now) -> bool {
        let is_enough = self.appended_bytes >= self.config.max_record_bytes_between_snapshots;
        let is_time = self.due.is_some_and(|due| due <= now.mono);
        self.appended_bytes > 0 && (is_enough || is_time)
    }

    /// Ends the backoff, so that a repair need not wait for it.
    pub(super) const fn end_backoff(&mut self) {
        self.postponed_until = None;
    }

    fn can_begin(&self, now: Now) -> bool {
        self.being_written.is_none() && self.postponed_until.is_none_or(|until| until <= now.mono)
    }

    /// Schedules a retry, for example after a disk-full error. The previous snapshot and the log are retained.
    pub(super) fn postpone(&mut self, now: Now, is_for_repair: bool) {
        self.being_written = None;
        self.appended_bytes += core::mem::take(&mut self.covered_bytes);
        self.postponed_until = Some(now.mono.plus_ms(if is_for_repair { REPAIR_RETRY_MS } else { RETRY_MS }));
        self.due = self.postponed_until;
    }
}

impl Raft {
    /// Returns the end offset of the newest snapshot, or 0 if there is none.
    pub(super) fn snapshot_end(&self) -> Offset {
        self.snapshots.newest.map_or(Offset::ZERO, |newest| newest.end_offset)
    }

    /// Returns whether any records have been delivered since the newest snapshot.
    fn has_commits_since_snapshot(&self) -> bool {
        self.committed.next() > self.snapshot_end()
    }

    /// Returns when [`Self::maybe_request_snapshot`] is next due.
    pub(super) fn snapshot_deadline(&self) -> Option<Mono> {
        if self.log.is_offline() {
            return None;
        }
        if self.needs_snapshot_for_repair() {
            return if self.snapshots.is_writing() { None } else { self.snapshots.postponed_until };
        }

        let deadline = self.snapshots.next_deadline()?;
        self.has_commits_since_snapshot().then_some(deadline)
    }

    pub(super) fn maybe_request_snapshot(&mut self, now: Now) {
        let is_due = self.has_commits_since_snapshot() && self.snapshots.is_due(now);
        if (is_due || self.needs_snapshot_for_repair()) && self.snapshots.can_begin(now) && !self.log.is_offline() {
            self.events.push_back(RaftEvent::SnapshotDue);
        }
    }

    /// Declines a [`RaftEvent::SnapshotDue`]. The event is raised again after a backoff.
    pub fn postpone_snapshot(&mut self, now: Now) {
        self.snapshots.postpone(now, self.needs_snapshot_for_repair());
    }

    /// Starts a snapshot of the committed state below `id.end_offset`. Returns the control records that the snapshot
    /// must contain. The caller encodes the snapshot and passes it to [`Self::write_snapshot`], possibly in a later
    /// step.
    pub fn begin_snapshot(&mut self, id: SnapshotId) -> Vec<Control> {
        self.snapshots.covered_bytes = core::mem::take(&mut self.snapshots.appended_bytes);
        self.snapshots.being_written = Some(id);
        self.voters.before(id.end_offset).to_controls()
    }

    /// Requests the write of a snapshot that [`Self::begin_snapshot`] has started.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot could not be encoded.
    pub fn write_snapshot(
        SnapshotId { end_offset, epoch }: SnapshotId,
        batches: Result<Bytes, EncodeError>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        let batches = batches.map_err(|error| Fatal(format!("the metadata snapshot cannot be written: {error}")))?;
        effects.push(Effect::Disk(DiskJob::WriteSnapshot { end_offset, epoch, batches }));
        Ok(())
    }

    /// Handles a durable snapshot and trims the log up to the previous snapshot.
    pub(super) fn on_snapshot_written(&mut self, now: Now, effects: &mut Effects) {
        let id = self.snapshots.being_written.take().expect("the caller has matched the report with this snapshot");

        // If a newer snapshot was fetched during the write, that one remains the newest and the log is not trimmed.
        let is_newest = self.snapshots.newest.is_none_or(|newest| newest.end_offset < id.end_offset);
        let previous = if is_newest { self.snapshots.newest.replace(id) } else { None };

        self.snapshots.postponed_until = None;
        self.on_repaired(MetadataFile::Snapshot);
        self.snapshots.schedule_next(now);

        // Retain the records after the previous snapshot, so that slightly lagging replicas do not need to fetch a
        // snapshot. A damaged segment is set aside instead of being deleted.
        if let Some(previous) = previous
            && !self.is_log_damaged()
        {
            self.log.trim(previous, effects);
        }

        self.events.push_back(RaftEvent::SnapshotWritten(id));
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Timestamp;

    use super::*;
    use crate::config::NodeConfig;

    #[test]
    fn a_repair_does_not_wait_for_the_long_backoff() {
        let at = |ms| Now { mono: Mono::default().plus_ms(ms), wall: Timestamp::new(0) };
        let mut snapshots = Snapshots::new(NodeConfig::default().metadata_log);
        snapshots.postpone(at(0), false);
        assert!(!snapshots.can_begin(at(REPAIR_RETRY_MS)));
        snapshots.end_backoff();
        assert!(snapshots.can_begin(at(0)));
        snapshots.postpone(at(0), true);
        assert!(!snapshots.can_begin(at(0)) && snapshots.can_begin(at(REPAIR_RETRY_MS)));
    }
}
