//! Starts the disk jobs of moves within the throttle, and handles their results.

use core::ops::{Bound, RangeInclusive};

use ottla_protocol::ids::LogId;
use ottla_storage_api::log::{DiskJob, LogMove, MoveReport, MoveStep, StorageError, StorageErrorKind};

use super::{Moves, Phase};
use crate::broker::shared::Shared;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::interface::event::MoveChange;
use crate::replica::Replicas;

/// The bounds of the bytes that a step copies. A step ends with an fsync, so the upper bound also limits the target's
/// dirty pages. The last step may always copy that much, and the log's appends wait for it.
const STEP_BYTES: RangeInclusive<u64> = 4 << 10..=8 << 20;
/// The number of steps that use up a second of `replica.alter.log.dirs.io.max.bytes.per.second`.
const STEPS_PER_SECOND: u64 = 10;
/// The backoff after a step has met damage, in ms.
const RETRY_MS: i64 = 1_000;

impl Moves {
    /// Starts the jobs that are due, up to `max_jobs` at a time.
    pub(crate) fn start_jobs(&mut self, max_jobs: usize, shared: &Shared, cx: &mut Context<'_>) {
        let rate = cx.config.replication.log_dir_move_rate;
        self.throttle.set_rate(rate as f64);

        while self.running_jobs < max_jobs
            && !shared.is_stopping()
            && let Some(log) = self.urgent.pop_first().or_else(|| self.take_turn(cx))
        {
            let dir_move = self.moves.get_mut(&log).expect("a move is removed only while it is not queued");
            let (step, max_bytes) = match dir_move.phase {
                Phase::Creating => (MoveStep::Copy, 0),
                Phase::Assigned if dir_move.progress.is_caught_up => (MoveStep::Swap, *STEP_BYTES.end()),
                Phase::Copying | Phase::Assigned => {
                    (MoveStep::Copy, (rate / STEPS_PER_SECOND).clamp(*STEP_BYTES.start(), *STEP_BYTES.end()))
                }
                Phase::Discarding => (MoveStep::Discard, 0),
                Phase::Assigning | Phase::Reverting => {
                    unreachable!("a move that waits for the controller is not queued")
                }
            };

            dir_move.running = Some(step);
            self.running_jobs += 1;
            cx.effects.push(Effect::Disk(DiskJob::Move(LogMove { log, target: dir_move.target.id, step, max_bytes })));
        }
    }

    /// Returns the next move that may copy. If the throttle is exceeded, sets its timer instead.
    fn take_turn(&mut self, cx: &mut Context<'_>) -> Option<LogId> {
        let mut later = self.ready.range((self.last_turn.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        let next = *later.next().or(self.ready.first())?;
        let now = cx.now.mono;
        if !self.throttle.is_exceeded(now) {
            self.last_turn = Some(next);
            return self.ready.take(&next);
        }

        if self.throttle_timer.is_none_or(|at| at <= now) {
            let at = *self.throttle_timer.insert(self.throttle.available_at(now));
            cx.timers.set(at, Timer::MoveThrottle);
        }

        None
    }

    /// Returns whether no job is in flight.
    pub(crate) const fn is_idle(&self) -> bool {
        self.running_jobs == 0
    }

    /// Handles the result of a job.
    pub(crate) fn on_job_done(
        &mut self,
        log: LogId,
        result: &Result<MoveReport, StorageError>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let dir_move = self.moves.get_mut(&log).expect("a move is not removed while its job is in flight");
        let step = dir_move.running.take();
        self.running_jobs -= 1;

        if let Ok(MoveReport::Copied(progress) | MoveReport::Swapped { progress, .. }) = result {
            self.throttle.record(cx.now.mono, progress.copied_bytes);
            dir_move.progress = *progress;
            dir_move.is_paused = false;
        }

        match (result, replicas.get(log).filter(|replica| replica.is_online())) {
            // A future log that could not be deleted is found again at the next start.
            _ if step == Some(MoveStep::Discard) => self.end(log, replicas, cx),
            // The result is that of a deleted replica, even if a reassignment has since added the replica again.
            _ if dir_move.phase == Phase::Discarding => {}
            (Ok(MoveReport::Swapped { .. }), Some(replica)) => {
                dir_move.report(replica, MoveChange::Completed, cx);
                replicas.get_mut(log).expect("the replica is online").set_log_dir(dir_move.target.id);
                self.end(log, replicas, cx);
            }
            // The replica keeps its failed directory, from which the controller learns that it is offline.
            (Ok(MoveReport::Swapped { .. }), None) => dir_move.requested = None,
            (Ok(_), _) if dir_move.phase == Phase::Creating => dir_move.phase = Phase::Copying,
            (Ok(_), _) | (Err(_), None) => {}
            (Err(error), Some(replica))
                if error.kind == StorageErrorKind::Corrupt && !replica.has_unrepairable_damage =>
            {
                if !core::mem::replace(&mut dir_move.is_paused, true) {
                    dir_move.report(replica, MoveChange::Paused { reason: error.detail.clone() }, cx);
                }
                return cx.timers.set(cx.now.mono.plus_ms(RETRY_MS), Timer::Move(log));
            }
            (Err(error), Some(_)) => self.fail(log, error, replicas, cx),
        }

        self.advance(log, replicas, cx);
    }

    /// Removes a move that has no future log any more, and begins the one that was requested in the meantime.
    fn end(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let requested = self.moves.remove(&log).and_then(|it| it.requested);
        if let Some((target, replica)) = requested.zip(replicas.get(log))
            && replica.log_dir() != Some(target.id)
        {
            self.begin(replica, target, cx);
        }
    }
}
