//! This member's replica of the metadata log: its assigned, written and flushed offsets, and its leader epochs.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, Timestamp, Uuid};
use ottla_protocol::records::{BatchBuilder, BatchView, batches};
use ottla_storage_api::log::{
    CleanupPolicy, DerivedState, DiskJob, LogConfig, LogOpen, LogState, LogWrite, MetadataRebuild, PendingBatch,
};

use super::log_end::LogEnd;
use super::{AppendError, Fatal};
use crate::config::MetadataLogConfig;
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::metadata::METADATA_TOPIC;
use crate::primitives::snapshot_id::SnapshotId;

/// Maximum size of one log read, in bytes.
pub(super) const LOAD_BYTES: u32 = 1024 * 1024;

/// The purpose of a log read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LoadPurpose {
    /// Scanning the log at startup.
    Start,
    /// Delivering committed batches.
    Committed,
    /// Serving a Fetch request. Holds the request's id, and the epoch in which this member must still be the leader, if
    /// any.
    Fetch(RequestId, Option<i32>),
}

/// How a fetching replica's log compares to the leader's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogComparison {
    /// The replica's log is a prefix of the leader's.
    Prefix,
    /// The logs diverge. Holds the largest epoch that they may share, and its end offset on the leader.
    Diverging(i32, Offset),
    /// The leader's log no longer reaches back far enough, so the replica must fetch this snapshot.
    NeedsSnapshot(SnapshotId),
}

/// `__cluster_metadata-0` on this node.
///
/// An offset is first *assigned* (below `end_offset`), then *written*, and then *flushed*. The log is *stable* unless a
/// truncation or a rollback is pending. It accepts the leader's appends and flushes only while it is stable, and no
/// appends once it is *offline*, which is final.
///
/// Invariants: `written_offset <= end_offset` and `flushed_offset <= end_offset`, and at most one flush is in flight.
/// The storage reports truncations in the order of `pending_truncations`, and reads in the order of `loads`.
#[derive(Debug)]
pub(super) struct MetadataLog {
    config: MetadataLogConfig,
    log_dir: Option<Uuid>,
    /// The id of the log directory that holds the log; zero until the log is open.
    directory: Uuid,
    is_new: bool,
    /// The leader epoch cache, which covers the written batches.
    derived: DerivedState,
    /// The epoch of the last record, or `epoch_before` if the log is empty.
    last_epoch: i32,
    /// The epoch of the snapshot that precedes the log, or 0 if there is none.
    epoch_before: i32,
    /// The snapshot of the last [`Self::trim`].
    trimmed_to: Option<SnapshotId>,
    start_offset: Offset,
    /// The offset of the next record to append.
    end_offset: Offset,
    written_offset: Offset,
    /// All offsets below this one are durable.
    flushed_offset: Offset,
    /// Present while a flush is in flight. A flush report can overtake or trail the reports of a truncation and of the
    /// appends after it, so it counts only up to this offset, which a truncation lowers.
    flush_limit: Option<Offset>,
    /// The batches that have not been delivered as committed, with their offsets. A damaged log is rebuilt from them.
    in_memory: VecDeque<(Range<Offset>, Bytes)>,
    /// The expected log end offset after each truncation or rollback that storage has not completed yet.
    pending_truncations: VecDeque<Offset>,
    is_offline: bool,
    /// The reads in flight and their first offsets, oldest first.
    loads: VecDeque<(LoadPurpose, Offset)>,
}

impl MetadataLog {
    pub(super) fn new(config: MetadataLogConfig, log_dir: Option<Uuid>) -> Self {
        Self {
            config,
            log_dir,
            directory: Uuid::ZERO,
            is_new: false,
            derived: DerivedState::default(),
            last_epoch: 0,
            epoch_before: 0,
            trimmed_to: None,
            start_offset: Offset::ZERO,
            end_offset: Offset::ZERO,
            written_offset: Offset::ZERO,
            flushed_offset: Offset::ZERO,
            flush_limit: None,
            in_memory: VecDeque::new(),
            pending_truncations: VecDeque::new(),
            is_offline: false,
            loads: VecDeque::new(),
        }
    }

    pub(super) fn open_effect(&self) -> Effect {
        Effect::Disk(DiskJob::Open(self.open_request()))
    }

    pub(super) fn open_request(&self) -> LogOpen {
        let config = LogConfig {
            // Disable retention and compaction. Segments are deleted only when a snapshot covers them.
            cleanup_policy: CleanupPolicy { delete: false, compact: false },
            retention_ms: None,
            retention_bytes: None,
            max_message_bytes: u32::MAX,
            segment_bytes: self.config.segment_bytes,
            segment_ms: self.config.segment_ms,
            ..LogConfig::default()
        };

        let log = LogId::METADATA;
        let topic = METADATA_TOPIC.into();
        let config = Arc::new(config);
        LogOpen { log, topic, config, log_dir: self.log_dir, has_remote_leader: false }
    }

    /// Checks that the log continues from the end of the newest snapshot.
    ///
    /// # Errors
    ///
    /// Fails if the log starts after the snapshot's end offset or ends before it.
    pub(super) fn check_covers_snapshot(&self, snapshot: Option<SnapshotId>) -> Result<(), Fatal> {
        let from = snapshot.map_or(Offset::ZERO, |id| id.end_offset);
        if (self.start_offset..=self.end_offset).contains(&from) {
            return Ok(());
        }

        Err(Fatal(format!(
            "{METADATA_TOPIC}-0 has offsets {} to {}, but the newest snapshot ends at {from}: log segments or \
             snapshots are missing",
            self.start_offset, self.end_offset
        )))
    }

    /// Returns whether the log is consistent with the snapshot. The record at the snapshot's last offset must have the
    /// snapshot's epoch. A log that starts after that offset is also consistent.
    pub(super) fn matches_snapshot(&self, snapshot: SnapshotId) -> bool {
        let last = Offset::new(snapshot.end_offset.get() - 1);
        last < self.start_offset || self.epoch_at(last) == Some(LeaderEpoch::new(snapshot.epoch))
    }

    /// Initializes the offsets and epochs from the opened log.
    pub(super) fn on_opened(&mut self, state: &LogState, snapshot: Option<SnapshotId>) {
        self.directory = state.log_dir;
        self.is_new = state.log_end_offset == Offset::ZERO;
        self.derived = state.derived.clone();

        self.epoch_before = snapshot.map_or(0, |id| id.epoch);
        self.last_epoch = self.derived.epochs().latest().map_or(self.epoch_before, LeaderEpoch::get);
        self.start_offset = state.log_start_offset;
        self.end_offset = state.log_end_offset;
        self.written_offset = state.log_end_offset;
        self.flushed_offset = state.recovery_point.min(state.log_end_offset);
    }

    pub(super) fn directory(&self) -> Option<Uuid> {
        if self.directory.is_zero() { None } else { Some(self.directory) }
    }

    pub(super) const fn is_new(&self) -> bool {
        self.is_new
    }

    pub(super) const fn start_offset(&self) -> Offset {
        self.start_offset
    }

    pub(super) const fn end_offset(&self) -> Offset {
        self.end_offset
    }

    /// Returns the last epoch and the log end offset, including the appends in flight.
    pub(super) const fn end(&self) -> LogEnd {
        LogEnd { epoch: self.last_epoch, offset: self.end_offset }
    }

    pub(super) const fn written_offset(&self) -> Offset {
        self.written_offset
    }

    pub(super) const fn flushed_offset(&self) -> Offset {
        self.flushed_offset
    }

    pub(super) const fn is_offline(&self) -> bool {
        self.is_offline
    }

    pub(super) const fn go_offline(&mut self) {
        self.is_offline = true;
    }

    /// Returns whether no truncation or rollback is pending.
    pub(super) fn is_stable(&self) -> bool {
        self.pending_truncations.is_empty()
    }

    /// Returns whether an append, a truncation or a read is in flight.
    pub(super) fn has_queued_jobs(&self) -> bool {
        self.written_offset < self.end_offset || !self.is_stable() || !self.loads.is_empty()
    }

    pub(super) const fn is_flushing(&self) -> bool {
        self.flush_limit.is_some()
    }

    /// Returns whether the leader epoch cache describes this log, which a truncation needs. It lacks the epochs that
    /// start among the unwritten records.
    pub(super) fn knows_all_epochs(&self) -> bool {
        let latest = self.derived.with_epochs(|epochs| epochs.latest());
        self.is_stable()
            && (self.written_offset == self.end_offset || latest == Some(LeaderEpoch::new(self.last_epoch)))
    }

    /// Checks that the log accepts appends.
    pub(super) fn check_appends(&self) -> Result<(), AppendError> {
        if self.is_offline {
            Err(AppendError::Offline)
        } else if !self.is_stable() {
            Err(AppendError::Full)
        } else {
            Ok(())
        }
    }

    /// Requests a read starting at `from`.
    pub(super) fn load(&mut self, from: Offset, purpose: LoadPurpose, effects: &mut Effects) {
        self.loads.push_back((purpose, from));
        let log = LogId::METADATA;
        let max_bytes = LOAD_BYTES;
        effects.push(Effect::Disk(DiskJob::LoadRecords { log, from, max_bytes }));
    }

    /// Completes the oldest read in flight and returns its purpose and first offset.
    pub(super) fn take_load(&mut self) -> (LoadPurpose, Offset) {
        self.loads.pop_front().expect("every completed read was requested")
    }

    /// Checks the CRCs, offsets and leader epochs of the batches that a read from `from` has returned.
    ///
    /// # Errors
    ///
    /// Returns a description of the first damaged batch.
    pub(super) fn check_loaded(&self, from: Offset, bytes: &[u8]) -> Result<(), String> {
        let mut next = from;
        for view in batches(bytes) {
            match view {
                Ok(view) if self.is_intact(&view, from, next) => next = view.header().next_offset(),
                Ok(_) | Err(_) => return Err(format!("the batch at offset {next} of {METADATA_TOPIC}-0 is corrupt")),
            }
        }

        Ok(())
    }

    /// Returns whether `view` is the batch that a read from `from` must have at offset `next`. The CRC covers neither
    /// the base offset nor the leader epoch.
    fn is_intact(&self, view: &BatchView<'_>, from: Offset, next: Offset) -> bool {
        let header = view.header();
        let has_offset = header.base_offset == next || (header.base_offset..header.next_offset()).contains(&from);
        let has_epoch = self.epoch_at(next).is_none_or(|epoch| header.leader_epoch == Some(epoch));
        has_offset && has_epoch && view.check_crc().is_ok()
    }

    /// Returns the epoch of the written record at `offset`.
    fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.derived.with_epochs(|epochs| epochs.epoch_at(offset))
    }

    /// Returns whether this log has written records that continue a log with this last epoch and end offset.
    pub(super) fn continues(&self, other: LogEnd) -> bool {
        if !self.is_stable() || !(self.start_offset..self.written_offset).contains(&other.offset) {
            return false;
        }

        // An epoch has one leader. So the logs agree if this one has that epoch on either side of the other's end.
        let epoch = Some(LeaderEpoch::new(other.epoch));
        other.offset == Offset::ZERO
            || self.epoch_at(Offset::new(other.offset.get() - 1)) == epoch
            || self.epoch_at(other.offset) == epoch
    }

    /// Keeps batches that were read at startup or appended in memory, until [`Self::release`].
    pub(super) fn retain(&mut self, bytes: &Bytes) {
        for view in batches(bytes).map_while(Result::ok) {
            let offsets = view.header().base_offset..view.header().next_offset();
            self.in_memory.push_back((offsets, bytes.slice_ref(view.bytes())));
        }
    }

    /// Drops the batches below `offset` from memory.
    pub(super) fn release(&mut self, offset: Offset) {
        self.in_memory.drain(..self.in_memory.partition_point(|(offsets, _)| offsets.end <= offset));
    }

    /// Returns the offset from which all batches are in memory.
    pub(super) fn first_in_memory(&self) -> Offset {
        self.in_memory.front().map_or(self.end_offset, |(offsets, _)| offsets.start)
    }

    /// Requests that the log be replaced with the batches after `snapshot`, all of which must be in memory.
    pub(super) fn rebuild_from_memory(&mut self, snapshot: Option<SnapshotId>, effects: &mut Effects) {
        self.release(snapshot.map_or(Offset::ZERO, |id| id.end_offset));
        self.start_offset = self.first_in_memory();
        self.epoch_before = snapshot.map_or(0, |id| id.epoch);

        let batches = self.in_memory.iter().map(|(_, bytes)| &bytes[..]).collect::<Vec<_>>().concat().into();
        let rebuild =
            MetadataRebuild { open: self.open_request(), start: self.start_offset, batches, salvaged: Bytes::new() };
        effects.push(Effect::Disk(DiskJob::RebuildMetadataLog(Box::new(rebuild))));
    }

    pub(super) fn on_rebuilt(&mut self, state: &LogState) {
        self.derived = state.derived.clone();
    }

    /// Requests an append at the log end offset. Returns the batch size in bytes.
    pub(super) fn append(&mut self, batch: BatchBuilder, epoch: i32, now: Timestamp, effects: &mut Effects) -> u32 {
        let bytes = batch.base_offset(self.end_offset).leader_epoch(LeaderEpoch::new(epoch)).build();
        let size_bytes = self.append_fetched(&bytes, now, effects).expect("a batch that was just built is valid");
        u32::try_from(size_bytes).unwrap_or(u32::MAX)
    }

    /// Requests an append of complete batches that start at the log end offset. Returns their size in bytes.
    ///
    /// # Errors
    ///
    /// Returns a description if a batch is malformed or its offsets are not contiguous.
    pub(super) fn append_fetched(
        &mut self,
        bytes: &Bytes,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<u64, String> {
        let mut pending = Vec::new();
        let mut next = self.end_offset;
        for view in batches(bytes) {
            let view = view.map_err(|error| error.to_string())?;
            let summary = view.to_summary().map_err(|error| error.to_string())?;
            let header = view.header();
            let base_offset = header.base_offset;
            let leader_epoch = header.leader_epoch.unwrap_or(LeaderEpoch::new(0));

            if base_offset != next {
                return Err(format!("a batch starts at offset {base_offset}, expected {next}"));
            }

            next = header.next_offset();
            pending.push(PendingBatch { bytes: bytes.slice_ref(view.bytes()), summary, base_offset, leader_epoch });
        }

        let size_bytes = pending.iter().map(|batch| u64::from(batch.summary.size_bytes)).sum();
        if let Some(last) = pending.last() {
            self.last_epoch = last.leader_epoch.get();
        }

        self.end_offset = next;
        self.retain(bytes);
        effects.push(Effect::Disk(DiskJob::Append(LogWrite::new(LogId::METADATA, pending, now))));
        Ok(size_bytes)
    }

    /// Requests a flush of everything appended so far, unless a flush or a truncation is pending.
    pub(super) fn flush(&mut self, effects: &mut Effects) {
        if self.flushed_offset < self.end_offset && self.flush_limit.is_none() && self.is_stable() {
            self.flush_limit = Some(Offset::new(i64::MAX));
            effects.push(Effect::Disk(DiskJob::Flush(LogId::METADATA, self.end_offset)));
        }
    }

    pub(super) fn on_appended(&mut self, log_end_offset: Offset) {
        self.written_offset = self.written_offset.max(log_end_offset.min(self.end_offset));
    }

    pub(super) fn on_flushed(&mut self, up_to: Offset) {
        let limit = self.flush_limit.take().unwrap_or_default();
        self.flushed_offset = self.flushed_offset.max(up_to.min(limit).min(self.end_offset));
    }

    /// Compares a replica's last epoch and log end offset with this log. `own` is this leader's epoch and its start
    /// offset.
    pub(super) fn compare(&self, replica: LogEnd, own: (i32, Offset), newest: Option<SnapshotId>) -> LogComparison {
        if self.is_known_boundary(replica, newest) {
            return LogComparison::Prefix;
        }

        let (own_epoch, epoch_start) = own;
        let (first_epoch, shared) = self.derived.with_epochs(|epochs| {
            let epochs = epochs.as_leader(LeaderEpoch::new(own_epoch), epoch_start, self.end_offset);
            let first_epoch = epochs.entries().first().map_or(0, |(first, _)| first.get());
            (first_epoch, epochs.end_offset_for(LeaderEpoch::new(replica.epoch), self.end_offset))
        });

        // A replica whose last epoch precedes this log's first retained epoch also needs a snapshot, because the end
        // offsets of earlier epochs are no longer known.
        let ends_before_log = replica.offset < self.start_offset || replica.epoch < first_epoch;
        if ends_before_log
            && self.start_offset > Offset::ZERO
            && let Some(id) = newest
        {
            return LogComparison::NeedsSnapshot(id);
        }

        let Some(shared) = shared else { return LogComparison::Diverging(0, Offset::ZERO) };
        if shared.leader_epoch.get() == replica.epoch && replica.offset <= shared.end_offset {
            LogComparison::Prefix
        } else {
            LogComparison::Diverging(shared.leader_epoch.get(), shared.end_offset)
        }
    }

    /// Returns whether a replica ends exactly at the newest snapshot or at the start of this log. The epoch cache may
    /// no longer cover the record before such an offset, but the snapshot's id has its epoch.
    fn is_known_boundary(&self, replica: LogEnd, newest: Option<SnapshotId>) -> bool {
        let replica_id = Some(SnapshotId { end_offset: replica.offset, epoch: replica.epoch });
        let is_at_log_start =
            replica.offset == self.start_offset && (replica.offset == Offset::ZERO || self.trimmed_to == replica_id);
        is_at_log_start || newest == replica_id
    }

    /// Returns the offset to truncate to, given the diverging epoch and end offset from the leader.
    pub(super) fn truncation_offset(&self, epoch: i32, end_offset: Offset) -> Offset {
        let found = self.derived.with_epochs(|epochs| epochs.end_offset_for(LeaderEpoch::new(epoch), self.end_offset));
        match found {
            Some(own) if own.leader_epoch.get() == epoch => own.end_offset.min(end_offset),
            // This log has no records of `epoch`, so truncate to the end of its latest earlier epoch. The next fetch
            // checks that epoch against the leader's log.
            Some(own) => own.end_offset.min(self.end_offset),
            None => end_offset.min(self.end_offset),
        }
    }

    /// Requests a truncation to offset `to`.
    pub(super) fn truncate(&mut self, to: Offset, effects: &mut Effects) {
        self.set_end_offset(to);
        self.pending_truncations.push_back(to);
        effects.push(Effect::Disk(DiskJob::Truncate(LogId::METADATA, to)));
    }

    /// Discards the whole log and restarts it at the snapshot's end offset.
    pub(super) fn reset_to_snapshot(&mut self, id: SnapshotId, effects: &mut Effects) {
        let at = id.end_offset;
        self.epoch_before = id.epoch;
        self.last_epoch = id.epoch;
        self.start_offset = at;
        self.end_offset = at;

        self.written_offset = at;
        self.flushed_offset = at;
        if let Some(limit) = &mut self.flush_limit {
            *limit = at;
        }
        self.in_memory.clear();
        self.pending_truncations.push_back(at);
        effects.push(Effect::Disk(DiskJob::TruncateFully(LogId::METADATA, at)));
    }

    /// Advances the log start offset to the end offset of a snapshot.
    pub(super) fn trim(&mut self, snapshot: SnapshotId, effects: &mut Effects) {
        self.start_offset = self.start_offset.max(snapshot.end_offset);
        self.trimmed_to = Some(snapshot);
        effects.push(Effect::Disk(DiskJob::TrimMetadata(snapshot.end_offset)));
    }

    fn set_end_offset(&mut self, end_offset: Offset) {
        if end_offset < self.end_offset {
            let last = Offset::new(end_offset.get() - 1);
            self.last_epoch = self.epoch_at(last).map_or(self.epoch_before, LeaderEpoch::get);
        }

        self.end_offset = end_offset;
        self.written_offset = self.written_offset.min(end_offset);
        self.flushed_offset = self.flushed_offset.min(end_offset);
        self.flush_limit = self.flush_limit.map(|limit| limit.min(end_offset));
        self.in_memory.truncate(self.in_memory.partition_point(|(offsets, _)| offsets.end <= end_offset));
    }

    /// Rolls back all unwritten appends. Call this when the oldest of them has failed on a full disk. Also reopens the
    /// log, so that storage accepts appends again.
    ///
    /// Returns the new log end offset, or `None` if a rollback or truncation is already pending.
    pub(super) fn undo_appends(&mut self, effects: &mut Effects) -> Option<Offset> {
        if !self.is_stable() {
            return None;
        }

        self.set_end_offset(self.written_offset);
        self.pending_truncations.push_back(self.end_offset);
        effects.push(self.open_effect());
        Some(self.end_offset)
    }

    /// Handles the completion of a truncation or rollback.
    ///
    /// # Errors
    ///
    /// Fails if storage reports an unexpected log end offset.
    pub(super) fn on_truncated(&mut self, state: &LogState) -> Result<(), Fatal> {
        self.derived = state.derived.clone();

        let expected = self.pending_truncations.pop_front().unwrap_or(self.end_offset);
        let found = state.log_end_offset;

        // Appends from before the truncation may have been reported after those that replace them were requested.
        self.written_offset = self.written_offset.min(found);

        if found == expected {
            return Ok(());
        }

        Err(Fatal(format!(
            "{METADATA_TOPIC}-0 ends at offset {found} after a truncation or a failed append, expected {expected}"
        )))
    }
}
