//! Schedules the scrubber, one step at a time (ADR 0019).
//!
//! The storage decides what a step reads. The broker paces the background pass to
//! `ottla.log.scrub.bytes.per.second`, and adds a step as soon as any disk job has met damage. There is one timer for
//! all logs, so an idle partition costs nothing between passes.

use ottla_protocol::log::{DiskJob, LogScrub, ScrubReport, StorageError, StorageErrorKind};

use super::Broker;
use super::lifecycle::BrokerState;
use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::event::{Cause, DamageChange, EventKind};
use crate::time::Mono;

/// The size of a step of the background pass, in bytes. Short steps keep the disk available for other requests.
const STEP_BYTES: u64 = 1 << 20;
/// The minimum time between two steps that errors cause. A reader of damaged records can fail many times per second.
const ERROR_SPACING_MS: i64 = 50;
/// The backoff after a step has failed.
const RETRY_MS: i64 = 2_000;
/// A paused pass is checked this often, so that a change of the properties takes effect.
const MAX_PAUSE_MS: i64 = 60_000;

/// The scrubber's schedule.
#[derive(Debug, Default)]
pub(super) struct Scrubber {
    /// When the background pass continues. `None` until the broker is serving.
    pass_at: Option<Mono>,
    /// Whether a log may be waiting to be examined.
    is_urgent: bool,
    /// No step starts before this time.
    not_before: Mono,
    pub(super) is_running: bool,
    timer: Option<Mono>,
}

impl Broker {
    /// Starts the background pass at `at`.
    pub(super) fn start_scrubbing(&mut self, at: Mono, cx: &mut Context<'_>) {
        self.scrubber.pass_at = Some(at);
        self.continue_scrubbing(cx);
    }

    /// Makes the scrubber examine the logs in which disk jobs have met damage.
    pub(super) fn examine_suspects(&mut self, cx: &mut Context<'_>) {
        self.scrubber.is_urgent = true;
        self.continue_scrubbing(cx);
    }

    /// Starts a step if one is due. Otherwise sets the timer.
    pub(super) fn continue_scrubbing(&mut self, cx: &mut Context<'_>) {
        let (scrubber, now) = (&mut self.scrubber, cx.now.mono);
        if let Some(at) = scrubber.timer.take() {
            cx.timers.cancel(at, Timer::Scrub);
        }
        if scrubber.is_running || self.state == BrokerState::Stopping {
            return;
        }
        let rate = cx.config.log_scrub_bytes_per_second;
        if rate == 0 {
            scrubber.pass_at = scrubber.pass_at.map(|_| now.plus_ms(MAX_PAUSE_MS));
        }
        let due = if scrubber.is_urgent { Some(now) } else { scrubber.pass_at };
        let Some(due) = due.map(|due| due.max(scrubber.not_before)) else { return };
        if due > now {
            scrubber.timer = Some(due);
            return cx.timers.set(due, Timer::Scrub);
        }
        let is_pass_due = scrubber.pass_at.is_some_and(|at| at <= now);
        let max_bytes = if is_pass_due { STEP_BYTES.min(rate) } else { 0 };
        (scrubber.is_running, scrubber.is_urgent) = (true, false);
        let job = LogScrub { now: cx.now.wall, max_bytes, interval_ms: cx.config.log_scrub_interval_ms };
        cx.effects.push(Effect::Disk(DiskJob::Scrub(job)));
    }

    /// Handles the result of a step.
    pub(super) fn on_scrubbed(&mut self, result: Result<ScrubReport, StorageError>, cx: &mut Context<'_>) {
        let (scrubber, now) = (&mut self.scrubber, cx.now.mono);
        scrubber.is_running = false;
        match result {
            Ok(report) => {
                scrubber.not_before = now.plus_ms(if scrubber.is_urgent { ERROR_SPACING_MS } else { 0 });
                scrubber.is_urgent |= report.is_urgent;
                self.on_scrub_step(report, cx);
            }
            Err(error) => {
                (scrubber.not_before, scrubber.is_urgent) = (now.plus_ms(RETRY_MS), true);
                // The step may have found damage before it failed, and its error does not name the log.
                if matches!(error.kind, StorageErrorKind::Full | StorageErrorKind::Corrupt) {
                    self.update_all_damage(cx);
                }
                self.on_storage_error(&error, cx);
            }
        }
        self.continue_scrubbing(cx);
    }

    fn on_scrub_step(&mut self, report: ScrubReport, cx: &mut Context<'_>) {
        let ScrubReport { examined, rebuilt, scrubbed_bytes, next_pass_at, .. } = report;
        let busy_ms = scrubbed_bytes.saturating_mul(1000) / cx.config.log_scrub_bytes_per_second.max(1);
        let pause_ms = next_pass_at.map_or(0, |at| at.get().saturating_sub(cx.now.wall.get()).clamp(1, MAX_PAUSE_MS));
        if scrubbed_bytes > 0 || next_pass_at.is_some() {
            let wait_ms = pause_ms.max(i64::try_from(busy_ms).unwrap_or(MAX_PAUSE_MS));
            self.scrubber.pass_at = Some(cx.now.mono.plus_ms(wait_ms));
        }
        if scrubbed_bytes > 0 {
            let node = self.node;
            cx.events.report(Cause::Timer, || EventKind::LogsScrubbed { node, bytes: scrubbed_bytes });
        }
        let Some(log) = examined else { return };
        self.update_damage(log, cx);
        if let Some(files) = rebuilt {
            self.report_damage(log, DamageChange::Rebuilt { files }, cx);
            self.cleaner.clear_uncleanable(log);
        }
        if !self.repairs.is_damaged(log) {
            self.resume_after_damage(log, cx);
        }
    }
}
