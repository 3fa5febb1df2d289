//! Checks recovery: a reopened log must contain everything it held when its node exited, except for data that
//! a crash is allowed to lose.
//!
//! A log is checked as soon as it is opened, because a follower may truncate and append to it shortly afterwards.

use std::ops::Range;
use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_storage::LogManager;
use ottla_storage_api::log::{LogState, StorageError, StorageErrorKind};

use super::super::dump::{self, LogBeforeRestart, Unflushed};
use super::super::raw;
use super::Machine;
use crate::checkers::Anomaly;
use crate::history::Excuse;

/// The state that the checks keep about a machine's logs across restarts.
#[derive(Debug, Default)]
pub(super) struct LogHistory {
    /// The contents of each log when its node exited, kept until the log is reopened.
    before_restart: OrdMap<LogId, LogBeforeRestart>,
    /// The flushed offset (exclusive) of each log.
    pub(super) flushed: OrdMap<LogId, Offset>,
    /// The lowest offset ever lost to a dropped fsync, per log.
    fsync_losses: OrdMap<LogId, Offset>,
    /// The lowest offset to which each log was truncated while fsyncs were being dropped. A power loss may restore the
    /// truncated data and hide later appends.
    unsafe_truncations: OrdMap<LogId, Offset>,
    /// The offsets that recovery kept in each log although a dropped fsync may have corrupted them.
    suspect: OrdMap<LogId, Range<Offset>>,
    /// The fsync losses found since the last `take_losses`, as (log, first lost offset, recovered log end offset).
    losses: Vec<(LogId, Offset, Offset)>,
    /// The lowest offset at which the files of each log were ever damaged.
    pub(super) damaged: OrdMap<LogId, Offset>,
    /// Logs that were compacted.
    pub(super) cleaned: OrdSet<LogId>,
    /// Logs whose last compaction round failed. The next startup may complete that round.
    pub(super) half_cleaned: OrdSet<LogId>,
}

impl LogHistory {
    /// Records that the storage reported a flush up to `up_to`.
    pub(super) fn flushed(&mut self, log: LogId, up_to: Offset) {
        self.flushed.insert(log, up_to);
    }

    /// Records a truncation. If it failed for any reason other than a full disk, the log may end anywhere.
    pub(super) fn truncated(&mut self, log: LogId, done: &Result<Box<LogState>, StorageError>, drops_fsyncs: bool) {
        if drops_fsyncs && let Ok(state) = done {
            let first = self.unsafe_truncations.entry(log).or_insert(state.log_end_offset);
            *first = state.log_end_offset.min(*first);
        }

        if let Ok(state) = done {
            self.truncate_suspect(log, state.log_end_offset);
        }

        let flushed = self.flushed.entry(log).or_default();
        match done {
            Ok(state) => *flushed = (*flushed).min(state.log_end_offset),
            Err(error) if error.kind == StorageErrorKind::Full => {}
            Err(_) => *flushed = Offset::ZERO,
        }
    }

    /// Records that the node renamed a log to a stray directory. A log opened later under the same id is a new log.
    pub(super) fn mark_stray(&mut self, log: LogId) {
        let before_restart = self.before_restart.remove(&log);
        self.record_loss(log, before_restart.and_then(|before_restart| before_restart.first_lost), Offset::ZERO);
        self.flushed.remove(&log);
    }

    /// Records a power loss. It also affects the logs that the node has not opened since an earlier exit.
    pub(super) fn lose_page_cache(&mut self) {
        for before_restart in self.before_restart.values_mut() {
            if before_restart.unflushed == Unflushed::Cached {
                before_restart.unflushed = Unflushed::MayBeLost;
            }
        }
    }

    /// Drops what is known about a log whose files were deleted, or damaged on purpose.
    pub(super) fn forget(&mut self, log: LogId) {
        self.before_restart.remove(&log);
        self.flushed.remove(&log);
    }

    /// Records that a log was recovered and now ends at `end`. `first_lost` is the first offset that the last crash
    /// lost to a dropped fsync. Returns the first offset that the log is allowed to have lost in the restart.
    ///
    /// Recovery trusts the batches below the recovery point, so it can miss what a dropped fsync has corrupted. A later
    /// recovery from a lower recovery point finds the corrupt batch and truncates the log there, as in Kafka. Such a
    /// truncation is attributed to the dropped fsync only if the new log end offset is in the `suspect` range.
    fn recovered(&mut self, log: LogId, first_lost: Option<Offset>, end: Offset) -> Option<Offset> {
        let found_late = self.suspect.get(&log).is_some_and(|suspect| suspect.contains(&end)).then_some(end);
        let first_lost = first_lost.into_iter().chain(found_late).min();
        self.record_loss(log, first_lost, end);
        first_lost
    }

    /// Records the data lost to a dropped fsync, if any, in a log that now ends at `end`.
    fn record_loss(&mut self, log: LogId, first_lost: Option<Offset>, end: Offset) {
        if let Some(from) = first_lost {
            let first = self.fsync_losses.entry(log).or_insert(from);
            *first = from.min(*first);
            self.flushed.entry(log).and_modify(|flushed| *flushed = from.min(*flushed));

            let suspect_from = self.suspect.get(&log).map_or(from, |suspect| from.min(suspect.start));
            if from < end {
                self.suspect.insert(log, suspect_from..end);
            }
            self.losses.push((log, from, end));
        }

        self.truncate_suspect(log, end);
    }

    /// Forgets the suspect offsets at or above `end`, which the log no longer has.
    fn truncate_suspect(&mut self, log: LogId, end: Offset) {
        match self.suspect.get_mut(&log) {
            Some(suspect) if suspect.start < end => suspect.end = suspect.end.min(end),
            _ => drop(self.suspect.remove(&log)),
        }
    }

    /// Returns whether this log has ever lost data to a dropped fsync.
    pub(super) fn has_fsync_loss(&self, log: LogId) -> bool {
        let is_pending =
            self.before_restart.get(&log).is_some_and(|before_restart| before_restart.first_lost.is_some());
        is_pending || self.fsync_losses.contains_key(&log)
    }

    /// Returns the logs that have had damage, or have lost batches to a dropped fsync.
    pub(super) fn harmed(&self) -> impl Iterator<Item = &LogId> {
        let pending = self.before_restart.iter().filter(|(_, it)| it.first_lost.is_some()).map(|(log, _)| log);
        self.damaged.keys().chain(self.fsync_losses.keys()).chain(pending)
    }

    pub(super) fn take_losses(&mut self) -> Vec<(LogId, Offset, Offset)> {
        std::mem::take(&mut self.losses)
    }

    pub(super) const fn has_new_losses(&self) -> bool {
        !self.losses.is_empty()
    }
}

impl Machine {
    /// Saves the contents of every open log for the recovery check.
    pub(super) fn snapshot_logs(&mut self, unflushed: Unflushed) {
        // Read from a copy of the disk, which has no faults.
        let disk = self.disk.copy();

        // Starting a log manager replays the journals into the segment files.
        let replayed = LogManager::start(Arc::new(disk.clone()), self.setup(), &mut || Uuid::from_u128(1 << 64));
        drop(replayed);

        let Some(process) = &self.process else { return };
        for (log, opened) in &process.opened {
            let flushed = self.log_history.flushed.get(log).copied().unwrap_or_default();
            let segments = raw::segments(&disk, &opened.path);
            let batches = raw::stored(&disk, &opened.path);
            self.log_history
                .before_restart
                .insert(*log, LogBeforeRestart { segments, batches, flushed, unflushed, first_lost: None });
        }
    }

    /// Determines which data the crash lost because of dropped fsyncs.
    pub(super) fn detect_fsync_losses(&mut self) {
        let truncations = std::mem::take(&mut self.log_history.unsafe_truncations);
        for (log, before_restart) in &mut self.log_history.before_restart {
            let lost = raw::first_lost(&self.disk, &before_restart.segments, &before_restart.batches);
            let hidden = truncations.get(log).copied();
            before_restart.first_lost = before_restart.first_lost.into_iter().chain(lost).chain(hidden).min();
        }
    }

    /// Checks a log that has been opened for the first time in this incarnation.
    pub(super) fn check_recovery(&mut self, log: LogId, state: &LogState) {
        let Some(process) = &self.process else { return };
        let before_restart = self.log_history.before_restart.remove(&log);
        if before_restart.is_none() && state.created {
            return;
        }
        let is_half_cleaned = self.log_history.half_cleaned.remove(&log);
        let damaged = self.log_history.damaged.get(&log).copied();
        let mut first_lost = None;
        if let Some(before_restart) = &before_restart {
            first_lost = self.log_history.recovered(log, before_restart.first_lost, state.log_end_offset);
        }

        let contents = dump::load(&process.manager, self.log_aliases.resolve(log));
        let (mut headers, mut wrong) = dump::headers(log, &contents);
        // `compare_state` derives the expected state from the batches, so skip it if compaction may have removed some
        // of them.
        if !self.log_history.cleaned.contains(&log) {
            wrong.extend(dump::compare_state(state, log, &headers));
        }
        // Damage or a dropped fsync can leave corrupt batches in the log.
        let is_harmed = self.log_history.has_fsync_loss(log) || damaged.is_some();
        for check in ["stored-batch-broken", "offsets-not-increasing", "epochs-differ", "producers-differ"] {
            let is_wrong = wrong.iter().any(|anomaly| anomaly.name == check);
            if self.exemptions.exempts(check, Excuse::Damage, is_wrong && is_harmed) {
                wrong.retain(|anomaly| anomaly.name != check);
            }
        }
        self.anomalies.extend(wrong);

        if is_harmed && let Some(opened) = self.opened(log) {
            // The log withholds an intact batch that contradicts an outdated leader epoch file, until it is repaired.
            headers = raw::stored(&self.disk.copy(), &opened.path).into_iter().map(|stored| stored.header).collect();
        }
        let Some(before_restart) = before_restart else { return };
        let lost = dump::find_lost_batch(&before_restart, state.log_start_offset, &headers);
        let excuses = [
            (Excuse::DroppedFsync, first_lost),
            // Recovery may truncate a log at its damage. `unrepaired` checks that replication brings the records back.
            (Excuse::Damage, damaged),
            (Excuse::StorageFault, is_half_cleaned.then_some(Offset::ZERO)),
        ];
        let mut is_exempt = false;
        for (excuse, from) in excuses {
            let applies = !is_exempt && lost.zip(from).is_some_and(|(lost, from)| lost >= from);
            is_exempt |= self.exemptions.exempts("recovery-lost-data", excuse, applies);
        }
        if !is_exempt && let Some(lost) = lost {
            let detail = format!(
                "{log}: the batch at {lost} is missing after the restart (flushed up to {}, first offset lost to a \
                 dropped fsync: {first_lost:?})",
                before_restart.flushed
            );
            self.anomalies.push(Anomaly { name: "recovery-lost-data", detail });
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::PartitionId;

    use super::*;

    /// Recovers one log several times. Each recovery is given as (first offset lost in the crash, recovered log end
    /// offset). Returns the first offset that the last recovery was allowed to lose.
    fn excused_from(recoveries: &[(Option<i64>, i64)]) -> Option<i64> {
        let log = LogId { topic_id: Uuid::from_u128(1), partition: PartitionId::new(0) };
        let mut history = LogHistory::default();
        let mut excused = None;
        for (first_lost, end) in recoveries {
            excused = history.recovered(log, first_lost.map(Offset::new), Offset::new(*end));
        }
        excused.map(Offset::get)
    }

    #[test]
    fn later_recovery_may_truncate_only_at_corruption_that_an_earlier_one_kept() {
        let kept = (Some(10), 20);
        assert_eq!(excused_from(&[kept, (None, 10)]), Some(10));
        assert_eq!(excused_from(&[kept, (None, 30), (Some(25), 19)]), Some(19));
        assert_eq!(excused_from(&[kept, (None, 9)]), None);
        assert_eq!(excused_from(&[kept, (None, 20)]), None);
        // Once the corrupt batches are gone, the records that replace them must survive.
        assert_eq!(excused_from(&[kept, (None, 10), (None, 15)]), None);
        assert_eq!(excused_from(&[(Some(10), 10), (None, 10)]), None);
    }
}
