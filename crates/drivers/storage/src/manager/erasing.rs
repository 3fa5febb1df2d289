//! Erases deleted records from a log directory, as part of its housekeeping (ADR 0049).
//!
//! Nothing records that an erasure is pending. A log's files show that, so every log that has deleted records is
//! checked after it is opened.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, Offset, Timestamp};
use ottla_storage_api::log::{StorageError, StorageErrorKind};
use parking_lot::Mutex;

use super::LogManager;
use super::log_dir::LogDir;
use super::reserve::Share;
use crate::error::IoResultExt;
use crate::log::{Erasure, Log};
use crate::segment::remove_if_exists;

/// How long an erasure waits for further deletions, unless `file.delete.delay.ms` is shorter or the disk is full.
const DELAY_MS: i64 = 10_000;
/// Copies up to this size mostly wait for fsyncs, so they run in parallel. Larger ones run one at a time.
const SMALL_COPY_BYTES: u64 = 2 << 20;
/// A run starts no further large copy after this many bytes, so that the rest of the housekeeping gets its turn.
const RUN_BYTES: u64 = 2 << 30;

impl LogManager {
    /// Schedules an erasure for a log that may have the bytes of deleted records.
    pub(super) fn track_erasure(&self, log: &Log) {
        // Snapshots still have what the metadata log has deleted.
        if log.id != LogId::METADATA && log.offsets().start > Offset::ZERO {
            self.erasures.lock().entry(log.id).or_default();
        }
    }

    /// Runs the erasures of a log directory that are due. Returns their errors.
    pub(super) fn run_due_erasures(&self, log_dir: &LogDir, now: Timestamp) -> Vec<StorageError> {
        let due = self.take_due_erasures(log_dir, now);
        let copied_bytes = Mutex::new(0);
        let errors = Mutex::new(Vec::new());

        self.disk.run_parallel(due.len(), &|index| {
            let Some(&(id, since)) = due.get(index) else { return };
            let outcome = self.modify_log(id, |log_dir, log| self.erase(log_dir, log, &copied_bytes));
            if outcome != Ok(Erasure::Done) {
                self.erasures.lock().insert(id, Some(since));
            }

            // A truncation has interrupted the erasure, or the log is gone.
            errors.lock().extend(outcome.err().filter(|error| error.kind != StorageErrorKind::Missing));
        });

        // Retention may have renamed the files already, and a move leaves its old directory behind.
        if !due.is_empty() {
            self.expedite_deletions(&due.iter().map(|(id, _)| *id).collect());
        }

        errors.into_inner()
    }

    /// Takes the logs of one log directory whose delay has passed, each with the time at which it began.
    fn take_due_erasures(&self, log_dir: &LogDir, now: Timestamp) -> Vec<(LogId, Timestamp)> {
        let mut due = Vec::new();
        self.erasures.lock().retain(|id, since| {
            let Ok((at, log)) = self.find(*id) else { return false };
            if !std::ptr::eq(Arc::as_ptr(&at), log_dir) {
                return true;
            }
            if !log_dir.is_online() {
                return false;
            }

            // The delay also ends if the clock has moved backwards.
            let since = *since.get_or_insert(now);
            let delay_ms = if log_dir.reserve.is_short() { 0 } else { log.delete_delay_ms().min(DELAY_MS) };
            let is_waiting = (0..delay_ms).contains(&now.get().saturating_sub(since.get()));
            if !is_waiting {
                due.push((*id, since));
            }
            is_waiting
        });

        due
    }

    /// Erases a log's deleted records from all its files. `copied_bytes` is the total of this run's large copies.
    fn erase(&self, log_dir: &LogDir, log: &Log, copied_bytes: &Mutex<u64>) -> Result<Erasure, StorageError> {
        log.remove_deleted_cut_files()?;
        self.delete_segments_below_start(log_dir, log)?;

        let outcome = self.rewrite_front(log_dir, log, copied_bytes)?;
        self.delete_segments_below_start(log_dir, log)?;
        self.update_future_log(log);
        Ok(outcome)
    }

    /// Deletes the segments below the log start offset at once, because a copy may need their space.
    fn delete_segments_below_start(&self, log_dir: &LogDir, log: &Log) -> Result<(), StorageError> {
        let removed = self.with_reserve(log_dir, Share::All, || log.trim_including_active())?;
        if !removed.passes.is_empty() {
            log_dir.checkpoints.mark_changed(log.id);
        }

        removed.files.iter().try_for_each(|path| remove_if_exists(self.disk.as_ref(), path))
    }

    fn rewrite_front(&self, log_dir: &LogDir, log: &Log, copied_bytes: &Mutex<u64>) -> Result<Erasure, StorageError> {
        let size_bytes = log.erasure_bytes()?;

        // Copies must not compete for the last free space either.
        let mut turn = None;
        if size_bytes > SMALL_COPY_BYTES || log_dir.reserve.is_short() {
            let copied_bytes = turn.insert(copied_bytes.lock());
            if **copied_bytes >= RUN_BYTES {
                return Ok(Erasure::Postponed);
            }
            **copied_bytes += size_bytes;
        }

        let checkpoint = log.checkpoint_offset();
        let outcome = self.with_reserve(log_dir, Share::All, || log.erase_front(self.make_space(log_dir, size_bytes)?));
        if log.checkpoint_offset() != checkpoint {
            log_dir.checkpoints.mark_changed(log.id);
        }

        outcome
    }

    /// Returns the space that a copy of `size_bytes` may take: half of what is free, so that appends can continue. On
    /// a disk that is full or almost so, this includes the reserve.
    fn make_space(&self, log_dir: &LogDir, size_bytes: u64) -> Result<u64, StorageError> {
        loop {
            let spare_bytes = self.disk.space(&log_dir.path).context("stat", &log_dir.path)?.usable_bytes / 2;
            let is_full = log_dir.reserve.is_short() || spare_bytes < SMALL_COPY_BYTES;
            let needs_reserve = is_full && spare_bytes < size_bytes;
            if !needs_reserve || !log_dir.reserve.release(self.disk.as_ref(), Share::All) {
                return Ok(spare_bytes);
            }
        }
    }

    /// Removes the copies of the old segments from a move that is waiting for its next step. That step would do so too,
    /// and it reports any error.
    fn update_future_log(&self, log: &Log) {
        if let Some(future) = self.future_logs.lock().get_mut(&log.id) {
            let _ignored = future.remove_outdated(log);
        }
    }
}
