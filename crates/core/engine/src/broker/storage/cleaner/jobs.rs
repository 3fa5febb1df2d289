//! Starts compaction jobs and handles their results.

use core::ops::RangeInclusive;

use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{CleanReport, DiskJob, LogClean, StorageError, StorageErrorKind};

use super::Cleaner;
use crate::broker::shared::Shared;
use crate::broker::storage::retention;
use crate::context::Context;
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::metadata::OFFSETS_TOPIC;
use crate::replica::Replicas;

/// The lower bound for `log.cleaner.backoff.ms`. Prevents a busy loop while cleaning waits for a flush.
const MIN_BACKOFF_MS: i64 = 100;

/// The backoff is at most this fraction of `max.compaction.lag.ms`, so that it cannot make a round miss that limit.
const CHECKS_PER_LAG: i64 = 4;

/// The upper bound for `__consumer_offsets`. On a full disk, its commits have only a small reserve to wait in.
const MAX_OFFSETS_BACKOFF_MS: i64 = 1_000;

/// The bounds of a job's I/O budget. The lower bound limits the number of jobs. The upper bound splits a long round
/// into several jobs even without throttling, so that a new I/O limit can take effect between jobs.
const JOB_BYTES: RangeInclusive<f64> = 65_536.0..=67_108_864.0;

/// A job's I/O budget, in seconds of `log.cleaner.io.max.bytes.per.second`.
const JOB_SECONDS: f64 = 0.1;

impl Cleaner {
    /// Schedules a log that may have become cleanable.
    pub(crate) fn schedule(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        self.schedule_in(log, 0, replicas, cx);
    }

    /// Has the tombstones take effect that a log has at the time of a purge `request`, without a backoff.
    pub(crate) fn prepare_purge(&mut self, log: LogId, request: i64, replicas: &mut Replicas, cx: &mut Context<'_>) {
        let Some(replica) = replicas.get_mut(log) else { return };
        replica.begin_purge(request);
        self.schedule_at(log, cx.now.mono, cx.timers);
    }

    /// Schedules a compacted log for cleaning after `ms` or the cleaner backoff, whichever is longer.
    fn schedule_in(&mut self, log: LogId, ms: i64, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(replica) = replicas.get(log) else { return };
        let config = &replica.config.log;
        if !cx.config.log_cleaner_enable || !config.cleanup_policy.compact {
            return;
        }

        let mut max_backoff_ms = config.max_compaction_lag_ms.map_or(i64::MAX, |lag_ms| lag_ms / CHECKS_PER_LAG);
        if *replica.name.topic == *OFFSETS_TOPIC {
            max_backoff_ms = max_backoff_ms.min(MAX_OFFSETS_BACKOFF_MS);
        }

        let backoff_ms = cx.config.log_cleaner_backoff_ms.min(max_backoff_ms).max(MIN_BACKOFF_MS);
        self.schedule_at(log, cx.now.mono.plus_ms(ms.max(backoff_ms)), cx.timers);
    }

    /// Starts jobs for paused and queued logs, up to `log.cleaner.threads` at a time, if the I/O limit allows it.
    pub(crate) fn start_jobs(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        let rate = cx.config.log_cleaner_io_max_bytes_per_second;
        self.throttle.set_rate(rate);

        if shared.is_stopping() || self.wait_for_throttle(cx.now.mono, cx.timers) {
            return;
        }

        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the value is clamped")]
        let max_io_bytes = (rate * JOB_SECONDS).clamp(*JOB_BYTES.start(), *JOB_BYTES.end()) as u64;
        let threads = cx.config.log_cleaner_threads;
        while let Some(log) = self.begin(threads as usize) {
            if let Some(replica) = shared.replicas.get(log)
                && replica.is_online()
                && replica.config.log.cleanup_policy.compact
            {
                let dedupe_buffer_bytes = cx.config.memory.dedupe_buffer_bytes / u64::from(threads.max(1));
                let retained_from = replica.retained_from(cx.now.mono);
                let purges_below = replica.purges_below();
                let job = LogClean {
                    log,
                    now: cx.best_now().wall,
                    dedupe_buffer_bytes,
                    max_io_bytes,
                    retained_from,
                    purges_below,
                };
                cx.effects.push(Effect::Disk(DiskJob::Clean(job)));
            } else {
                self.end(log);
            }
        }
    }

    /// Handles the result of a job.
    pub(crate) fn on_cleaned(
        &mut self,
        log: LogId,
        result: &Result<CleanReport, StorageError>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let report = match result {
            Ok(report) => report,
            Err(error) => return self.on_job_failed(log, error, replicas, cx),
        };
        self.throttle.record(cx.now.mono, report.io_bytes);

        if report.is_paused {
            self.paused.push_back(log);
        } else {
            self.end(log);
        }

        if let Some(offset) = report.purged_below
            && let Some(replica) = replicas.get_mut(log)
        {
            replica.on_purged_below(offset);
        }

        if let Some((cleaned, replica)) = report.cleaned.as_ref().zip(replicas.get(log)) {
            cx.events.report(Cause::Timer, || EventKind::LogCompacted {
                part: replica.name.clone(),
                node: cx.config.node_id,
                new_start: replica.log_start_offset(),
                removed: cleaned.segments_before.saturating_sub(cleaned.segments_after),
                clean_to: cleaned.first_dirty_offset,
                bytes_before: cleaned.size_bytes_before,
                bytes_after: cleaned.size_bytes_after,
            });

            // Apply retention now, because the periodic retention check skips a log that is being cleaned, and
            // throttled cleaning rounds can run back to back for hours.
            retention::apply_to(log, replicas, cx);
        }

        if let Some(delay_ms) = report.next_check_in_ms {
            self.schedule_in(log, delay_ms, replicas, cx);
        }
    }

    fn on_job_failed(&mut self, log: LogId, error: &StorageError, replicas: &Replicas, cx: &mut Context<'_>) {
        self.end(log);
        if error.kind == StorageErrorKind::Full {
            // Retry after the next retention check, which may free space.
            self.schedule_in(log, cx.config.log_retention_check_interval_ms, replicas, cx);
        } else if error.kind == StorageErrorKind::Corrupt
            && let Some(replica) = replicas.get(log)
        {
            self.mark_uncleanable(log, cx.timers);
            let part = replica.name.clone();
            let node = cx.config.node_id;
            let reason = error.detail.clone();
            cx.events.report(Cause::Storage, || EventKind::LogUncleanable { part, node, reason });
        }
    }
}
