//! Starts compaction jobs and handles their results.

use core::ops::RangeInclusive;

use ottla_protocol::log::{CleanReport, CleanerStats, DiskJob, LogClean, LogId, StorageError, StorageErrorKind};

use super::Broker;
use super::lifecycle::BrokerState;
use crate::context::Context;
use crate::effect::Effect;
use crate::event::{Cause, EventKind};

/// The lower bound for `log.cleaner.backoff.ms`. Prevents a busy loop while cleaning waits for a flush.
const MIN_BACKOFF_MS: i64 = 100;

/// The bounds of a job's I/O budget. The lower bound limits the number of jobs. The upper bound splits a long round
/// into several jobs even without throttling, so that a new I/O limit can take effect between jobs.
const JOB_BYTES: RangeInclusive<f64> = 65_536.0..=67_108_864.0;

/// A job's I/O budget, in seconds of `log.cleaner.io.max.bytes.per.second`.
const JOB_SECONDS: f64 = 0.1;

impl Broker {
    /// Schedules a log that may have become cleanable.
    pub(super) fn schedule_cleaning(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.schedule_cleaning_in(log, 0, cx);
    }

    /// Schedules a compacted log for cleaning after `ms` or the cleaner backoff, whichever is longer.
    fn schedule_cleaning_in(&mut self, log: LogId, ms: i64, cx: &mut Context<'_>) {
        let is_compacted = |log| self.replicas.get(log).is_some_and(|r| r.config.log.cleanup_policy.compact);
        if cx.config.log_cleaner_enable && is_compacted(log) {
            let backoff_ms = ms.max(cx.config.log_cleaner_backoff_ms).max(MIN_BACKOFF_MS);
            self.cleaner.schedule(log, cx.now.mono.plus_ms(backoff_ms), cx.timers);
        }
    }

    /// Starts jobs for paused and queued logs, up to `log.cleaner.threads` at a time, if the I/O limit allows it.
    pub(super) fn start_due_cleanings(&mut self, cx: &mut Context<'_>) {
        let rate = cx.config.log_cleaner_io_max_bytes_per_second;
        self.cleaner.throttle.set_rate(rate);
        if self.state == BrokerState::Stopping || self.cleaner.wait_for_throttle(cx.now.mono, cx.timers) {
            return;
        }
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the value is clamped")]
        let max_io_bytes = (rate * JOB_SECONDS).clamp(*JOB_BYTES.start(), *JOB_BYTES.end()) as u64;
        let threads = cx.config.log_cleaner_threads;
        while let Some(log) = self.cleaner.begin(threads as usize) {
            let replica = self.replicas.get(log);
            if replica.is_some_and(|replica| replica.is_online() && replica.config.log.cleanup_policy.compact) {
                let dedupe_buffer_bytes = cx.config.log_cleaner_dedupe_buffer_size / u64::from(threads.max(1));
                let job = LogClean { log, now: cx.now.wall, dedupe_buffer_bytes, max_io_bytes };
                cx.effects.push(Effect::Disk(DiskJob::Clean(job)));
            } else {
                self.cleaner.end(log);
            }
        }
    }

    /// Handles the result of a cleaning job.
    pub(super) fn on_log_cleaned(
        &mut self,
        log: LogId,
        result: Result<CleanReport, StorageError>,
        cx: &mut Context<'_>,
    ) {
        match result {
            Ok(CleanReport { cleaned, next_check_at: again_at, is_paused, io_bytes }) => {
                self.cleaner.throttle.record(cx.now.mono, io_bytes);
                if is_paused {
                    self.cleaner.pause(log);
                } else {
                    self.cleaner.end(log);
                }
                if let Some(cleaned) = cleaned {
                    self.report_cleaned(log, &cleaned, cx);
                    // Apply retention now, because the periodic retention check skips a log that is being cleaned, and
                    // throttled cleaning rounds can run back to back for hours.
                    self.apply_retention_to(log, cx);
                }
                if let Some(at) = again_at {
                    self.schedule_cleaning_in(log, at.get().saturating_sub(cx.now.wall.get()), cx);
                }
            }
            Err(error) => {
                self.cleaner.end(log);
                match error.kind {
                    // Retry after the next retention check, which may free space.
                    StorageErrorKind::Full => {
                        self.schedule_cleaning_in(log, cx.config.log_retention_check_interval_ms, cx)
                    }
                    StorageErrorKind::Corrupt => self.mark_uncleanable(log, &error, cx),
                    StorageErrorKind::Io | StorageErrorKind::Offline | StorageErrorKind::Missing => {}
                }
                self.on_storage_error(&error, cx);
            }
        }
        self.start_due_cleanings(cx);
    }

    fn report_cleaned(&mut self, log: LogId, cleaned: &CleanerStats, cx: &mut Context<'_>) {
        let Some(replica) = self.replicas.get(log) else { return };
        cx.events.report(Cause::Timer, || EventKind::LogCompacted {
            part: replica.name.clone(),
            node: self.node,
            new_start: replica.log_start_offset(),
            removed: cleaned.segments_before.saturating_sub(cleaned.segments_after),
            clean_to: cleaned.first_dirty_offset,
            bytes_before: cleaned.size_bytes_before,
            bytes_after: cleaned.size_bytes_after,
        });
    }

    fn mark_uncleanable(&mut self, log: LogId, error: &StorageError, cx: &mut Context<'_>) {
        let Some(replica) = self.replicas.get(log) else { return };
        self.cleaner.mark_uncleanable(log, cx.timers);
        cx.events.report(Cause::Storage, || EventKind::LogUncleanable {
            part: replica.name.clone(),
            node: self.node,
            reason: error.detail.clone(),
        });
    }
}
