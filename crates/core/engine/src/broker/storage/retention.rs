//! The periodic retention check, which also expires idle producer ids and verifications.
//!
//! Each check is a *round* over all replicas, which visits one slice of them per step. With many replicas, visiting all
//! of them at once would hold the core lock for too long, and would delay other disk jobs behind the retention jobs.

use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset};
use ottla_storage_api::log::{DiskJob, ProducerExpiration};
use ottla_storage_api::memory::{StateKind, Usage};

use super::holds::Holds;
use super::log_dirs::LogDirs;
use crate::context::{Context, Timer};
use crate::interface::effect::Effect;
use crate::primitives::time::{Mono, Now};
use crate::replica::{Replicas, RetentionBy};

/// The number of replicas that one step visits.
const SLICE_REPLICAS: usize = 500;
/// The delay between two slices. A round visits 10,000 replicas per second.
const SLICE_INTERVAL_MS: i64 = 50;
/// The minimum time between two rounds that a full disk causes.
const EARLY_ROUND_INTERVAL_MS: i64 = 5000;

/// A round that has not visited every replica yet.
#[derive(Debug, Clone, Copy)]
struct Round {
    started_at: Mono,
    last_visited: LogId,
}

#[derive(Debug, Default)]
pub(crate) struct Retention {
    pub(crate) holds: Holds,
    round: Option<Round>,
    /// When the next slice is due, once the checks have started.
    due: Option<Mono>,
    no_early_round_before: Mono,
    /// The lowest memory of the producers since they last caused a round, in bytes.
    lowest_producer_bytes: u64,
}

impl Retention {
    /// Returns whether the next slice is the first of a round.
    pub(crate) const fn is_between_rounds(&self) -> bool {
        self.round.is_none()
    }

    /// Schedules the next slice.
    pub(crate) fn schedule(&mut self, due: Mono, cx: &mut Context<'_>) {
        self.due = Some(due);
        cx.timers.set(due, Timer::Retention);
    }

    /// Starts the next round as soon as it may, because a disk has filled up.
    pub(crate) fn start_early(&mut self, replicas: &mut Replicas, log_dirs: &LogDirs, cx: &mut Context<'_>) {
        let Some(due) = self.due else { return };
        if !self.is_between_rounds() {
            return;
        }

        cx.timers.cancel(due, Timer::Retention);
        if cx.now.mono < self.no_early_round_before {
            self.schedule(due.min(self.no_early_round_before), cx);
        } else {
            self.no_early_round_before = cx.now.mono.plus_ms(EARLY_ROUND_INTERVAL_MS);
            self.on_timer(replicas, log_dirs, cx);
        }
    }

    /// Starts the next round at once if memory is short, and the producers have grown by a sixteenth of the pool. A
    /// follower that catches up adds every producer in the log, including those that its leader has long expired.
    pub(crate) fn check_producers(&mut self, replicas: &mut Replicas, log_dirs: &LogDirs, cx: &mut Context<'_>) {
        let used_bytes = replicas.producer_bytes();
        self.lowest_producer_bytes = self.lowest_producer_bytes.min(used_bytes);

        // This runs in every step, and the limit is far cheaper to read than the usage.
        if used_bytes <= self.lowest_producer_bytes + cx.budgets.pool.replicated_limit_bytes() / 16 {
            return;
        }

        let usage = producer_usage(replicas, cx);
        if !usage.is_low()
            && used_bytes > self.lowest_producer_bytes + usage.max_bytes / 16
            && self.is_between_rounds()
            && let Some(due) = self.due
        {
            self.lowest_producer_bytes = used_bytes;
            cx.timers.cancel(due, Timer::Retention);
            self.on_timer(replicas, log_dirs, cx);
        }
    }

    /// Applies retention to the next slice of replicas, and schedules the next slice or round.
    pub(crate) fn on_timer(&mut self, replicas: &mut Replicas, log_dirs: &LogDirs, cx: &mut Context<'_>) {
        let round = self.round.take();
        let remaining = replicas.iter_after(round.map(|round| round.last_visited));
        let slice = Vec::from_iter(remaining.take(SLICE_REPLICAS).map(|replica| replica.log));

        // A broker with a full disk may be unable to store the metadata that it needs to reach the leaders.
        let by = if log_dirs.has_full() { RetentionBy::Replica } else { RetentionBy::Leader };
        for log in &slice {
            self.holds.visit(*log, replicas, log_dirs);
            apply_as(*log, by, replicas, cx);
        }

        let started_at = round.map_or(cx.now.mono, |round| round.started_at);
        let due = match slice.get(SLICE_REPLICAS - 1) {
            Some(&last_visited) => {
                self.round = Some(Round { started_at, last_visited });
                cx.now.mono.plus_ms(SLICE_INTERVAL_MS)
            }
            None => {
                self.check_holds(replicas, cx);
                started_at.plus_ms(cx.config.log_retention_check_interval_ms).max(cx.now.mono.plus_ms(1))
            }
        };
        self.schedule(due, cx);
    }

    /// Finds out what the held replicas may delete.
    fn check_holds(&mut self, replicas: &mut Replicas, cx: &mut Context<'_>) {
        self.holds.measure_if_needed(cx);
        let released = self.holds.query(replicas, cx);
        apply_to_all(&released, replicas, cx);
    }
}

/// Applies retention to the logs whose hold has allowed it.
pub(crate) fn apply_to_all(logs: &[LogId], replicas: &mut Replicas, cx: &mut Context<'_>) {
    for log in logs {
        apply_to(*log, replicas, cx);
    }
}

/// Applies retention to one log.
pub(crate) fn apply_to(log: LogId, replicas: &mut Replicas, cx: &mut Context<'_>) {
    apply_as(log, RetentionBy::Leader, replicas, cx);
}

/// Like [`apply_to`]. `by` says whose limits a follower applies.
pub(crate) fn apply_as(log: LogId, by: RetentionBy, replicas: &mut Replicas, cx: &mut Context<'_>) {
    let Some(replica) = replicas.get(log).filter(|replica| replica.is_online()) else { return };

    // With a full disk, the broker may never get to compare its clock.
    let now = if by == RetentionBy::Replica { Some(cx.best_now()) } else { cx.checked_now() };

    // A log that has never had a record has neither segments to delete nor producers to expire.
    if replica.next_offset() > Offset::ZERO
        && let Some(Now { wall: now, .. }) = now
    {
        let producer_expiration = producer_expiration(replicas, cx);
        let limits = replica.retention_limits(by, cx.now.mono);
        cx.effects.push(Effect::Disk(DiskJob::ApplyRetention { log, now, producer_expiration, limits }));
    }

    // Check before calling `get_mut`, which marks the replica as changed and makes the fetch sessions revisit it.
    if replica.has_verifications()
        && let Some(replica) = replicas.get_mut(log)
    {
        replica.expire_verifications(cx.now.mono);
    }
}

/// Returns which producers expire. While memory is short, that includes those whose transaction has ended, once no
/// request of it can still be under way.
fn producer_expiration(replicas: &Replicas, cx: &Context<'_>) -> ProducerExpiration {
    let transactions = &cx.config.transactions;
    // Without verification, only a producer's state in the partition rejects the writes of a fenced predecessor.
    let reclaims = transactions.is_verification_enabled && !producer_usage(replicas, cx).is_low();
    let finished_ms = reclaims.then_some(transactions.max_timeout_ms.into());
    ProducerExpiration { idle_ms: cx.config.producer_id_expiration_ms, finished_ms }
}

fn producer_usage(replicas: &Replicas, cx: &Context<'_>) -> Usage {
    cx.usage(StateKind::ProducerIds, replicas.producer_bytes())
}
