//! Whole disasters: several clusters share one bucket, and an operator loses, restores and abandons them.
//!
//! The checks state the rule of ADR 0026: *a cluster changes or deletes only objects that it can prove are its own, and
//! a restore follows exactly one history.* They use their own bookkeeping, and never decode a catalog or a history id.
//!
//! - `wrong-restore`: a restore has the records of one history, and all from before the time that it shows
//!   ([`records`]).
//! - `foreign-write`: no cluster changes an object that is not its own, or that a restore point needs ([`ownership`]).
//! - `lost-restore-point`: a restore point stays the same for the retention period, unless it is purged ([`points`]).
//! - `commit-ahead`: a restore has all records that were committed before any of its offset commits ([`records`]).
//! - `reused-identifier`: no leader epoch or producer id is issued again ([`identifiers`]).
//! - `wrong-records`: a running cluster serves all records that it has inherited or committed ([`audit`]).
//! - `wrong-undo`: the backup of a deleted topic has all of its committed records ([`undo`]).
//! - `no-recovery`: without faults, backups, restores and deletions finish ([`script`]).

mod audit;
mod cluster;
mod identifiers;
mod ownership;
mod points;
mod records;
mod restore;
mod script;
#[cfg(test)]
mod tests;
mod undo;
mod workload;

use std::fmt;
use std::sync::Arc;
use std::task::{Poll, Waker};

use ottla_collections::OrdMap;
use ottla_storage::remote::Backup;

use self::cluster::{Cluster, Settings};
use super::bucket::{SimBucket, StoreFault};
use super::executor::{Futures, poll_until_idle};
use super::queue::Queue;
use super::{Anomaly, Machine, Report, ScheduledEvent};
use crate::history::History;
use crate::random::Random;

const SECOND_US: u64 = 1_000_000;
/// The mean time between two requests to a cluster, in µs.
const TICK_US: u64 = 70_000;
/// How long anything may take without faults, in µs.
const TIMEOUT_US: u64 = 60 * SECOND_US;
/// The index of the operator's machine, for the faults of the store.
const OPERATOR: usize = 3;
/// The errors of wall clocks, in ms.
const CLOCK_ERRORS_MS: [i64; 6] = [0, 0, 3_000, -3_000, 3 * 86_400_000, -3 * 86_400_000];

/// A run ends at its first anomaly.
type Checked<T = ()> = Result<T, Anomaly>;

/// A deterministic simulation of clusters that are lost and restored.
pub struct Disaster {
    random: Random,
    settings: Settings,
    now: u64,
    next_tick: u64,
    /// Whether the workload and the faults are suspended.
    is_calm: bool,
    bucket: SimBucket,
    /// All clusters that have existed, including those whose restore has not finished.
    clusters: Vec<Cluster>,
    /// The cluster that has last written each key, and when.
    writers: OrdMap<String, (usize, u64)>,
    /// The background tasks and the timers of the operator's commands.
    commands: Futures<()>,
    events: Vec<String>,
}

impl Disaster {
    /// Creates the disaster of a seed. With `keeps_events`, the report has the steps, the writes and the node events.
    #[must_use]
    pub fn new(seed: u64, keeps_events: bool) -> Self {
        Self {
            random: Random::stream(seed, "disaster"),
            settings: Settings::of(seed, keeps_events),
            now: 0,
            next_tick: 0,
            is_calm: false,
            bucket: SimBucket::new(seed),
            clusters: Vec::new(),
            writers: OrdMap::new(),
            commands: Futures::new(Random::stream(seed, "commands")),
            events: Vec::new(),
        }
    }

    /// Runs to the end, or to the first anomaly. The report's history is empty.
    #[must_use]
    pub fn run(mut self) -> Report {
        let anomalies = Vec::from_iter(self.run_script().err());
        let restored = self.clusters.iter().filter(|cluster| cluster.source.is_some() && cluster.has_started);
        Report {
            history: History::default(),
            anomalies,
            events: self.events,
            crashes: self.clusters.iter().flat_map(|cluster| &cluster.sim.machines).map(Machine::crashes).sum(),
            restores: restored.map(|_| 1).sum(),
            elapsed_us: self.now,
        }
    }

    /// Advances to the next event, but not beyond `until`.
    fn step(&mut self, until: u64) -> Checked {
        let running = self.clusters.iter().filter(|cluster| cluster.is_running());
        let times = running.filter_map(|cluster| cluster.sim.queue.next_time());
        self.now = times.fold(until.min(self.next_tick), u64::min).max(self.now);
        self.apply_writes()?;

        for at in 0..self.clusters.len() {
            let cluster = &mut self.clusters[at];
            cluster.sim.now = self.now;

            if cluster.is_running() && cluster.sim.queue.next_time().is_some_and(|time| time <= self.now) {
                cluster.sim.step();
                self.collect(at)?;
            }
        }

        if self.now >= self.next_tick {
            self.next_tick = self.now + self.random.between(1, 2 * TICK_US);
            self.tick()?;
        }

        Ok(())
    }

    /// Takes the output of a cluster.
    fn collect(&mut self, at: usize) -> Checked {
        let cluster = &mut self.clusters[at];
        cluster.observe();

        for event in cluster.sim.events.drain(..) {
            self.events.push(event.replacen('{', &format!("{{\"cluster\":{at},"), 1));
        }
        cluster.sim.anomalies.pop().map_or(Ok(()), |anomaly| Err(self.locate(at, anomaly)))
    }

    fn tick(&mut self) -> Checked {
        for at in self.find(Cluster::is_running) {
            if !self.is_calm {
                self.clusters[at].send_random_request(&mut self.random);
                self.maybe_disturb(at);
            }

            self.clusters[at].sim.send_backup_requests();
            self.clusters[at].sim.finish_event();
            self.collect(at)?;
            self.check_expiring_points(at)?;

            if !self.is_calm && self.random.chance(1, 20) {
                self.check_latest_point(at)?;
            }
        }

        if self.settings.has_faults && !self.is_calm && self.random.chance(1, 40) {
            self.break_store();
        }

        Ok(())
    }

    /// Sometimes injects a fault into a cluster, or steps the wall clock of one or all of its machines.
    fn maybe_disturb(&mut self, at: usize) {
        let sim = &mut self.clusters[at].sim;
        if self.settings.has_faults && self.random.chance(1, 50) {
            sim.queue.push(self.now, ScheduledEvent::Fault);
        }

        if self.settings.has_clock_steps && self.random.chance(1, 25) {
            let error_ms = *self.random.pick(&CLOCK_ERRORS_MS);
            let only = *self.random.pick(&[None, None, Some(0), Some(1)]);
            for (index, machine) in sim.machines.iter_mut().enumerate() {
                if only.is_none_or(|only| only == index) {
                    machine.set_clock_error(self.now, error_ms);
                }
            }
        }
    }

    fn break_store(&mut self) {
        let fault = StoreFault::random(&mut self.random);
        let only = *self.random.pick(&[None, None, Some(0), Some(1)]);
        let us = self.random.below(2 * SECOND_US);
        self.log(format_args!("store: {fault:?} of {only:?} for {us} us"));
        self.bucket.store().fault = Some((fault, only, self.now + us));
    }

    /// Ends all faults, and suspends the workload during `action`.
    fn calmly<T>(&mut self, action: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        self.bucket.store().fault = None;
        for at in self.find(Cluster::is_running) {
            self.clusters[at].heal();
            self.collect(at)?;
        }

        let was_calm = std::mem::replace(&mut self.is_calm, true);
        let result = action(self);
        self.is_calm = was_calm;
        result
    }

    fn run_for(&mut self, us: u64) -> Checked {
        let until = self.now + us;
        while self.now < until {
            self.step(until)?;
        }
        Ok(())
    }

    /// Runs until `find_work` no longer describes anything that a cluster has left to do.
    fn wait_for(&mut self, at: usize, find_work: impl Fn(&Cluster) -> Option<String>) -> Checked {
        let deadline = self.now + TIMEOUT_US;
        while let Some(work) = find_work(&self.clusters[at]) {
            if self.now >= deadline {
                return Err(self.stuck(at, work));
            }
            self.run_for(TICK_US)?;
        }
        Ok(())
    }

    /// Runs a command of the operator while the clusters continue. Returns `None` if it is interrupted after `max_us`.
    fn execute<T>(&mut self, max_us: u64, command: impl Future<Output = T>) -> Checked<Option<T>> {
        let deadline = self.now + max_us;
        let mut command = std::pin::pin!(command);
        let mut timers = Queue::<Waker>::default();
        loop {
            let (_, earlier) = self.commands.run(self.now);
            if let Poll::Ready(result) = poll_until_idle(command.as_mut()) {
                return Ok(Some(result));
            }

            for (at, waker) in earlier.into_iter().chain(self.commands.run(self.now).1) {
                timers.push(at, waker);
            }

            let Some(at) = timers.next_time().filter(|at| *at <= deadline) else { return Ok(None) };
            self.run_for(at - self.now)?;

            while timers.next_time() == Some(at)
                && let Some((_, waker)) = timers.pop()
            {
                waker.wake();
            }
        }
    }

    /// Returns the operator's connection to the store. Its writes count as those of the cluster `at`.
    fn connect(&self, at: usize) -> Arc<SimBucket> {
        Arc::new(self.bucket.of_cluster(at).connect(OPERATOR, self.commands.scheduler.clone()))
    }

    /// Returns a cluster's backup as the checks read it: without latency or faults.
    fn backup(&self, at: usize) -> Backup {
        Backup::new(Arc::new(self.bucket.clone()), "", &self.clusters[at].id)
    }

    fn find(&self, matches: impl Fn(&Cluster) -> bool) -> Vec<usize> {
        (0..self.clusters.len()).filter(|at| matches(&self.clusters[*at])).collect()
    }

    /// Returns a cluster, its source, the source of that, and so on.
    fn ancestry(&self, at: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(at), |at| self.clusters[*at].source)
    }

    fn log(&mut self, step: fmt::Arguments<'_>) {
        if self.settings.keeps_events {
            self.events.push(serde_json::json!({ "t_us": self.now, "step": step.to_string() }).to_string());
        }
    }

    fn locate(&self, at: usize, anomaly: Anomaly) -> Anomaly {
        Anomaly { detail: format!("cluster {at} at {} us: {}", self.now, anomaly.detail), ..anomaly }
    }

    fn stuck(&self, at: usize, detail: String) -> Anomaly {
        self.locate(at, Anomaly { name: "no-recovery", detail })
    }
}
