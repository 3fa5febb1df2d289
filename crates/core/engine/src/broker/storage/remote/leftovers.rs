//! Deletes the objects of this broker's abandoned uploads once more, when their requests can no longer take effect.
//!
//! A write that has timed out, or comes from a deposed leader, can reach the store after the deletion of its segment.
//! `__remote_log_metadata` then no longer lists the segment, so only its uploader still knows of the objects.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use ottla_storage_api::log::Ticket;
use ottla_storage_api::remote::{RemoteJob, RemoteReport, RemoteSegment};

use super::ids::Ids;
use super::start;
use crate::context::{Context, RemoteTimer, Timer};
use crate::primitives::time::Mono;

/// How long a deletion waits, as a multiple of `remote.log.manager.task.interval.ms`. That is two minutes by default.
const DELAY_INTERVALS: i64 = 4;
/// The number of segments that one job deletes.
const MAX_SEGMENTS: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Leftovers {
    /// The segments with the time at which they are due, in that order.
    waiting: VecDeque<(Mono, Arc<RemoteSegment>)>,
    running: Option<Ticket>,
}

impl Leftovers {
    /// Adds a segment that is not being uploaded, and that can never be read.
    pub(super) fn push(&mut self, segment: Arc<RemoteSegment>, cx: &mut Context<'_>) {
        let due_at = cx.now.mono.plus_ms(cx.config.remote_storage.max_backoff_ms.saturating_mul(DELAY_INTERVALS));
        self.waiting.push_back((due_at, segment));
        cx.timers.set(due_at, Timer::Remote(RemoteTimer::Jobs));
    }

    pub(super) fn flush(&mut self, ids: &Ids, cx: &mut Context<'_>) {
        if self.running.is_some() || cx.config.remote_storage.is_read_only {
            return;
        }

        let due = self.waiting.iter().take(MAX_SEGMENTS).take_while(|(at, _)| *at <= cx.now.mono).count();
        if due > 0 {
            let segments = self.waiting.drain(..due).map(|(_, segment)| segment).collect();
            self.running = Some(start(ids.deletion(segments, false, cx), cx));
        }
    }

    /// Returns `false` for the report of another job.
    pub(super) fn on_report(&mut self, report: &RemoteReport, cx: &mut Context<'_>) -> bool {
        if self.running != Some(report.ticket) {
            return false;
        }

        self.running = None;
        if report.result.is_err()
            && let RemoteJob::Delete(job) = &report.job
        {
            for segment in &job.segments {
                self.push(Arc::clone(segment), cx);
            }
        }

        true
    }
}
