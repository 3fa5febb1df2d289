//! Repairs damaged records with copies from the other replicas (ADR 0019).
//!
//! The storage publishes each log's damaged ranges. A *round* visits the ranges of one log in order, and for each of
//! them asks one replica after the other ([`attempt`]). A log with damage left gets another round after a backoff. One
//! fetch or write is in flight at a time, which bounds the memory and the traffic of repairs.
//!
//! A leader whose repair takes longer than [`HANDOVER_MS`] withdraws from its partition, so that clients continue on an
//! intact replica. It does not withdraw for records that the other replicas lack too.

mod attempt;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::problem::{DamageProblem, Outlook};
use ottla_protocol::ids::{LogId, Offset, Uuid};
use ottla_storage_api::log::{DamagedRange, LogDamage};

use self::attempt::Attempt;
use crate::broker::shared::Shared;
use crate::context::{Context, Timer};
use crate::interface::event::{Cause, DamageChange, EventKind};
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// How long a leader tries to repair its log before it hands the partition over.
const HANDOVER_MS: i64 = 1_000;
/// The backoff between two rounds.
const RETRY_MS: i64 = 1_000;
/// The backoff if no replica has an intact copy of any range.
const UNREPAIRABLE_RETRY_MS: i64 = 5_000;

/// The damaged logs and their repairs.
///
/// Invariants: at most one attempt is in flight, and a log is in `queue` at most once.
#[derive(Debug, Default)]
pub(crate) struct Repairs {
    logs: OrdMap<LogId, DamagedLog>,
    /// The logs that are in a round, in the order in which they get their next attempt.
    queue: VecDeque<LogId>,
    attempt: Option<Attempt>,
    last_call: u64,
}

/// A log with damage. Each of its ranges is being repaired, is *lacking* once no other replica has had it, and is
/// *unrepairable* after a second such round. A round in which some replica might have it starts that over.
///
/// Invariant: `unrepairable` is a subset of `lacking`, which has only starts of the ranges in `damage`.
#[derive(Debug)]
struct DamagedLog {
    damage: LogDamage,
    found_at: Mono,
    /// The current round has visited the ranges that start below this offset.
    round_at: Offset,
    next_round_at: Mono,
    /// The start offsets of the ranges that every other replica lacked in the last round.
    lacking: OrdSet<Offset>,
    /// The subset of `lacking` that stayed so for two rounds. One round is not enough, because a replica also rejects a
    /// read while it rebuilds an index.
    unrepairable: OrdSet<Offset>,
}

/// The state of a log's damage after [`Repairs::update`].
#[derive(Debug, Clone, Copy)]
pub(crate) enum Finding {
    Intact,
    /// The log had damage until this update.
    Repaired,
    /// If `is_rebuild_due`, all records are intact, but the scrubber has yet to rebuild the transaction indexes.
    Damaged {
        is_rebuild_due: bool,
    },
}

impl Repairs {
    pub(crate) fn is_damaged(&self, log: LogId) -> bool {
        self.logs.contains_key(&log)
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.attempt.is_some()
    }

    /// Forgets a log that is deleted or replaced.
    pub(crate) fn forget(&mut self, log: LogId) {
        self.logs.remove(&log);
    }

    /// Lists the records that this broker's replicas cannot serve. While the transaction indexes are being rebuilt,
    /// that applies only to `read_committed` consumers.
    pub(crate) fn problems(&self, replicas: &Replicas, path_of: impl Fn(Uuid) -> Arc<str>) -> Vec<DamageProblem> {
        let mut problems = Vec::new();
        let mut report = |log: &LogId, offsets: &Range<Offset>, outlook| {
            let Some(replica) = replicas.get(*log).filter(|replica| replica.is_online()) else { return };
            let offsets = offsets.start.max(replica.log_start_offset())..offsets.end.min(replica.log_end_offset());

            let name = replica.name.clone();
            let is_leader = replica.is_leader();
            let log_dir = replica.log_dir().map(&path_of);
            if !offsets.is_empty() {
                problems.push(DamageProblem { name, is_leader, offsets, outlook, log_dir });
            }
        };

        for (log, DamagedLog { damage, unrepairable, .. }) in &self.logs {
            for range in &damage.ranges {
                let is_unrepairable = unrepairable.contains(&range.offsets.start);
                report(log, &range.offsets, if is_unrepairable { Outlook::Unrepairable } else { Outlook::Repairing });
            }

            if damage.ranges.is_empty()
                && let Some(from) = damage.rebuild_from
            {
                report(log, &(from..Offset::new(i64::MAX)), Outlook::Repairing);
            }
        }

        problems
    }

    /// Reads a log's damage from the storage. Reports new ranges and queues them for [`Self::resume`].
    pub(crate) fn update(&mut self, log: LogId, replicas: &mut Replicas, cx: &mut Context<'_>) -> Finding {
        // `get_mut` wakes the fetcher, whose position changes if the storage has corrected the last leader epoch.
        let replica = replicas.get_mut(log).filter(|replica| replica.is_online());
        let damage = replica.map(|replica| replica.derived().damage()).unwrap_or_default();
        if damage.is_empty() {
            return if self.logs.remove(&log).is_some() { Finding::Repaired } else { Finding::Intact };
        }

        let now = cx.now.mono;
        let damaged = self.logs.entry(log).or_insert_with(|| {
            cx.timers.set(now.plus_ms(HANDOVER_MS), Timer::Repair(log));
            DamagedLog::new(now)
        });

        let is_rebuild_due = damage.ranges.is_empty();
        for range in damaged.replace_damage(damage) {
            report_damage(log, DamageChange::Found { offsets: range.offsets, reason: range.detail }, replicas, cx);
            self.start_round(log);
        }

        self.update_unrepairable_flag(log, replicas);
        Finding::Damaged { is_rebuild_due }
    }

    /// Starts a damaged log's next round if it is due. Returns whether the replica should hand its partition over.
    pub(crate) fn on_timer(&mut self, log: LogId, replicas: &Replicas, now: Mono) -> bool {
        let DamagedLog { found_at, next_round_at, .. } = self.logs[&log];
        if next_round_at <= now && !self.queue.contains(&log) {
            self.start_round(log);
        }
        found_at.plus_ms(HANDOVER_MS) <= now && self.is_pending(log, replicas)
    }

    /// Returns whether another replica may be able to serve records that this one cannot. That includes damage above
    /// the high watermark, which ends if another leader makes this replica truncate it.
    pub(crate) fn is_pending(&self, log: LogId, replicas: &Replicas) -> bool {
        let Some((damaged, replica)) = self.logs.get(&log).zip(replicas.get(log)) else { return false };
        let is_pending = |offsets: &Range<Offset>| {
            !damaged.lacking.contains(&offsets.start) || offsets.start >= replica.high_watermark()
        };
        damaged.damage.ranges.is_empty() || damaged.damage.ranges.iter().any(|range| is_pending(&range.offsets))
    }

    fn start_round(&mut self, log: LogId) {
        let damaged = self.logs.get_mut(&log).expect("only a damaged log gets a round");
        damaged.round_at = Offset::ZERO;
        if !self.queue.contains(&log) {
            self.queue.push_back(log);
        }
    }

    /// Starts the next attempt, unless one is in flight.
    pub(crate) fn resume(&mut self, shared: &mut Shared, cx: &mut Context<'_>) {
        while self.attempt.is_none()
            && !shared.is_stopping()
            && let Some(log) = self.queue.pop_front()
        {
            let Some(damaged) = self.logs.get_mut(&log) else { continue };
            if let Some(range) = damaged.damage.ranges.iter().find(|range| range.offsets.start >= damaged.round_at) {
                let range = range.clone();
                damaged.round_at = range.offsets.start.next();
                self.queue.push_back(log);
                self.start_attempt(log, range, shared, cx);
                continue;
            }

            let delay_ms = if damaged.is_all_unrepairable() { UNREPAIRABLE_RETRY_MS } else { RETRY_MS };
            damaged.next_round_at = cx.now.mono.plus_ms(delay_ms);
            cx.timers.set(damaged.next_round_at, Timer::Repair(log));
        }
    }

    /// Records whether every other replica has just reported that it lacks the range.
    fn on_attempt_failed(
        &mut self,
        log: LogId,
        offsets: Range<Offset>,
        is_lacking: bool,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let is_only_replica = replicas.get(log).is_some_and(|replica| replica.replica_count() == 1);
        let Some(damaged) = self.logs.get_mut(&log) else { return };

        if is_lacking {
            let was_lacking = !damaged.lacking.insert(offsets.start);
            if (was_lacking || is_only_replica) && damaged.unrepairable.insert(offsets.start) {
                report_damage(log, DamageChange::Unrepairable { offsets }, replicas, cx);
            }
        } else {
            damaged.lacking.remove(&offsets.start);
            damaged.unrepairable.remove(&offsets.start);
        }

        self.update_unrepairable_flag(log, replicas);
    }

    pub(crate) fn update_unrepairable_flag(&self, log: LogId, replicas: &mut Replicas) {
        let damaged = self.logs.get(&log);
        let is_any = damaged.is_some_and(|damaged| !damaged.unrepairable.is_empty());
        let is_all = damaged.is_some_and(DamagedLog::is_all_unrepairable);

        // `get_mut` marks the replica as changed, so compare first.
        let differs = |replica: &Replica| {
            replica.has_unrepairable_damage != is_any || replica.is_all_damage_unrepairable != is_all
        };
        if replicas.get(log).is_some_and(differs)
            && let Some(replica) = replicas.get_mut(log)
        {
            replica.has_unrepairable_damage = is_any;
            replica.is_all_damage_unrepairable = is_all;
        }
    }
}

impl DamagedLog {
    fn new(now: Mono) -> Self {
        Self {
            damage: LogDamage::default(),
            found_at: now,
            round_at: Offset::ZERO,
            next_round_at: now,
            lacking: OrdSet::new(),
            unrepairable: OrdSet::new(),
        }
    }

    /// Adopts the storage's current damage. Returns the ranges that are new, and not just the rest of a known one.
    fn replace_damage(&mut self, damage: LogDamage) -> Vec<DamagedRange> {
        let mut new_ranges = damage.ranges.clone();
        new_ranges.retain(|new| !self.damage.ranges.iter().any(|known| is_within(&new.offsets, &known.offsets)));

        let starts: OrdSet<Offset> = damage.ranges.iter().map(|range| range.offsets.start).collect();
        self.lacking.retain(|start| starts.contains(start));
        self.unrepairable.retain(|start| starts.contains(start));

        self.damage = damage;
        new_ranges
    }

    /// Returns whether the log has damaged ranges, and no other replica has any of them.
    fn is_all_unrepairable(&self) -> bool {
        !self.unrepairable.is_empty() && self.unrepairable.len() == self.damage.ranges.len()
    }
}

pub(crate) fn report_damage(log: LogId, change: DamageChange, replicas: &Replicas, cx: &mut Context<'_>) {
    if let Some(replica) = replicas.get(log) {
        let part = replica.name.clone();
        let node = cx.config.node_id;
        cx.events.report(Cause::Storage, || EventKind::LogDamage { part, node, change });
    }
}

fn is_within(inner: &Range<Offset>, outer: &Range<Offset>) -> bool {
    outer.start <= inner.start && inner.end <= outer.end
}
