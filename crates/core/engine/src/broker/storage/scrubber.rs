//! Schedules the scrubber, one step at a time (ADR 0019).
//!
//! The storage decides what a step reads. The broker paces the background pass to
//! `ottla.log.scrub.bytes.per.second`, and adds a step as soon as any disk job has met damage. There is one timer for
//! all logs, so an idle partition costs nothing between passes.

use ottla_storage_api::log::{DiskJob, LogScrub, ScrubReport, StorageError};

use crate::broker::shared::Shared;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::{Cause, EventKind};
use crate::primitives::time::Mono;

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
pub(crate) struct Scrubber {
    /// When the background pass continues. `None` until the broker is serving.
    pass_at: Option<Mono>,
    /// Whether a log may be waiting to be examined.
    is_urgent: bool,
    /// No step starts before this time.
    not_before: Mono,
    is_running: bool,
    timer: Option<Mono>,
}

impl Scrubber {
    /// Starts the background pass at `at`.
    pub(crate) fn start(&mut self, at: Mono, shared: &Shared, cx: &mut Context<'_>) {
        self.pass_at = Some(at);
        self.resume(shared, cx);
    }

    /// Makes the scrubber examine the logs in which disk jobs have met damage.
    pub(crate) fn examine_suspects(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        self.is_urgent = true;
        self.resume(shared, cx);
    }

    /// Starts a step if one is due. Otherwise sets the timer.
    pub(crate) fn resume(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        let now = cx.now.mono;
        if let Some(at) = self.timer.take() {
            cx.timers.cancel(at, Timer::Scrub);
        }

        if self.is_running || shared.is_stopping() {
            return;
        }

        let rate = cx.config.log_scrub_bytes_per_second;
        if rate == 0 {
            self.pass_at = self.pass_at.map(|_| now.plus_ms(MAX_PAUSE_MS));
        }

        let due = if self.is_urgent { Some(now) } else { self.pass_at };
        let Some(due) = due.map(|due| due.max(self.not_before)) else { return };
        if due > now {
            self.timer = Some(due);
            return cx.timers.set(due, Timer::Scrub);
        }

        let is_pass_due = self.pass_at.is_some_and(|at| at <= now);
        let max_bytes = if is_pass_due { STEP_BYTES.min(rate) } else { 0 };
        self.is_running = true;
        self.is_urgent = false;

        let job = LogScrub { now: cx.now.wall, max_bytes, interval_ms: cx.config.log_scrub_interval_ms };
        cx.effects.push(Effect::Disk(DiskJob::Scrub(job)));
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.is_running
    }

    /// Decides when the next step is due, given the result of a step. The caller must then call [`Self::resume`].
    pub(crate) fn on_step_done(&mut self, result: &Result<ScrubReport, StorageError>, cx: &mut Context<'_>) {
        let now = cx.now.mono;
        self.is_running = false;

        let Ok(ScrubReport { is_urgent, scrubbed_bytes, next_pass_in_ms, .. }) = *result else {
            self.not_before = now.plus_ms(RETRY_MS);
            self.is_urgent = true;
            return;
        };

        self.not_before = now.plus_ms(if self.is_urgent { ERROR_SPACING_MS } else { 0 });
        self.is_urgent |= is_urgent;

        let busy_ms = scrubbed_bytes.saturating_mul(1000) / cx.config.log_scrub_bytes_per_second.max(1);
        let pause_ms = next_pass_in_ms.map_or(0, |delay_ms| delay_ms.clamp(1, MAX_PAUSE_MS));
        if scrubbed_bytes > 0 || next_pass_in_ms.is_some() {
            let wait_ms = pause_ms.max(i64::try_from(busy_ms).unwrap_or(MAX_PAUSE_MS));
            self.pass_at = Some(cx.now.mono.plus_ms(wait_ms));
        }

        if scrubbed_bytes > 0 {
            let node = cx.config.node_id;
            cx.events.report(Cause::Timer, || EventKind::LogsScrubbed { node, bytes: scrubbed_bytes });
        }
    }
}
