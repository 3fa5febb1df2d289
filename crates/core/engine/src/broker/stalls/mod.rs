//! Detects the parts of a cluster that are alive but make no progress (ADR 0032).
//!
//! While work is in flight, the node samples it ten times per `ottla.stall.timeout.ms`. An idle node takes no samples.
//!
//! | finding | evidence | action |
//! |---|---|---|
//! | a log directory hangs | its jobs are not reported ([`disks`]) | its leaders withdraw |
//! | this broker is slow | leaders have removed it from ISRs ([`evictions`]) | its leaders withdraw |
//! | this broker is unreachable | two followers send no requests ([`followers`]) | their leaders withdraw |
//! | a link is broken | a leader has evicted this broker, and does not respond ([`links`]) | its leaders withdraw |
//! | a follower is stalled or slow | it falls behind the others ([`followers`]) | the leader removes it from the ISR |
//! | this broker is isolated | a follower is silent, and so is the controller | its leaders send their clients away |
//!
//! Only a partition's leader acts, so two brokers cannot both take a replica out of the same ISR. Each action lasts
//! until a [`HoldDown`] timer has expired. [`saturation`] keeps nodes that are all slow from blaming each other.

mod disks;
mod evictions;
mod findings;
mod followers;
mod links;
mod sample;
mod saturation;

use alloc::vec::Vec;

use ottla_protocol::extension::status::BrokerCondition;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::log::{LogId, Ticket};

use super::fetchers::Fetchers;
use super::log_dirs::LogDirs;
use super::shared::{BrokerState, Shared};
use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::interface::event::{Stall, StallKind};
use crate::primitives::disk_progress::{DiskProgress, PendingJob, ReadId, ReadInFlight};
use crate::primitives::hold_down::HoldDown;
use crate::primitives::time::Mono;
use crate::replica::Replica;

use disks::Disks;
use evictions::Evictions;
use findings::{Findings, Subject};
use followers::Followers;
use links::BrokenLink;
use sample::{SAMPLES_PER_TIMEOUT, Sample};
use saturation::Saturation;

/// What a sample calls for.
#[derive(Debug)]
pub(super) struct Verdict {
    /// The followers that a leader keeps out of its ISR, for every partition that is being watched.
    pub(super) exclusions: Vec<(LogId, Vec<NodeId>)>,
    /// The reads that hang on a partition that another broker has taken over.
    pub(super) obsolete_reads: Vec<Ticket>,
    /// The followers that this broker has lost together with the controller. `None` if there are none, and were none in
    /// the previous sample.
    pub(super) lost_followers: Option<Vec<NodeId>>,
}

/// The stall detection of one node. A node without the broker role uses it for its metadata log.
#[derive(Debug, Default)]
pub(super) struct Stalls {
    /// The number of the next sample.
    next: u64,
    /// When that sample is due, if it is scheduled.
    due_at: Option<Mono>,
    disks: Disks,
    followers: Followers,
    evictions: Evictions,
    link: BrokenLink,
    saturation: Saturation,
    /// The brokers that could not reach this one when it was last unreachable, and the hold-down since then.
    unreachable: (Vec<NodeId>, HoldDown),
    /// Whether the latest sample had [`Verdict::lost_followers`].
    has_lost_followers: bool,
    findings: Findings,
    /// Whether the metadata log has hung in the latest sample, until the node takes that result.
    is_metadata_log_hung: Option<bool>,
}

impl Stalls {
    /// Starts to watch a replica that has work in flight.
    pub(super) fn on_replica_changed(&mut self, log: LogId, shared: &Shared) {
        let Some(replica) = shared.replicas.get(log) else { return };
        if !self.disks.is_watching(log)
            && let Some(progress) = disk_progress(replica, shared)
        {
            self.disks.watch(log, progress, self.next);
        }

        if replica.has_followers()
            && replica.high_watermark() < replica.log_end_offset()
            && !self.followers.is_watching(log)
        {
            self.followers.watch(log);
        }
    }

    /// Updates the state of the metadata log's queue and of its flush.
    pub(super) fn on_metadata_progress(&mut self, jobs: [DiskProgress; 2]) {
        self.disks.watch_metadata(jobs, self.next);
    }

    pub(super) fn on_read_done(&mut self, id: ReadId) {
        self.disks.on_read_done(id, self.next);
    }

    /// Records that the log of a removed replica is being deleted.
    pub(super) fn on_deletion_started(&mut self, replica: &Replica) {
        if let Some(log_dir) = replica.log_dir() {
            self.disks.on_deletion_started(replica.log, log_dir);
        }
    }

    pub(super) fn on_log_deleted(&mut self, log: LogId) {
        self.disks.on_log_deleted(log, self.next);
    }

    pub(super) fn on_follower_fetch(&mut self, from: NodeId) {
        self.followers.on_fetch(from, self.next);
    }

    /// Records that `leader` has removed this broker's replica from the ISR.
    pub(super) fn on_evicted(&mut self, log: LogId, leader: NodeId) {
        self.evictions.add(log, leader);
    }

    /// Handles a change of a broker's registration. Fencing explains both a silent follower and this broker's removal
    /// from ISRs. Followers do not probe a fenced broker, so it must not wait for that.
    pub(super) fn on_broker_changed(&mut self, node: NodeId, cx: &Context<'_>) {
        if node == cx.config.node_id {
            self.evictions.clear();
            self.followers.end_all_silence();
        } else if cx.image.is_active(node) {
            // It may have restarted, and then sends no more probes.
            self.followers.end_silence(node);
        } else {
            self.followers.forget(node);
        }
    }

    /// Schedules the next sample if there is anything to watch. `has_reads` tells whether a read is in flight.
    pub(super) fn schedule(&mut self, has_reads: bool, cx: &mut Context<'_>) {
        if self.due_at.is_some() {
            return;
        }

        let is_idle =
            self.disks.is_idle() && self.followers.is_idle() && self.evictions.is_idle() && self.saturation.is_idle();
        if has_reads || !is_idle || self.has_lost_followers || !self.findings.is_empty() {
            let interval_ms = sample::interval_ms(cx.config.replication.stall_timeout_ms);
            let due_at = cx.now.mono.plus_ms(interval_ms);
            self.due_at = Some(due_at);
            cx.timers.set(due_at, Timer::Stalls);
        }
    }

    /// Takes a sample, and reports the stalls that have begun or ended.
    pub(super) fn sample(
        &mut self,
        reads: Vec<ReadInFlight>,
        shared: &Shared,
        fetchers: &Fetchers,
        log_dirs: &LogDirs,
        cx: &mut Context<'_>,
    ) -> Verdict {
        let timeout_ms = cx.config.replication.stall_timeout_ms;
        let sample = Sample { number: self.next, now: cx.now.mono, timeout_ms };
        self.next += 1;

        let was_paused = self.due_at.take().is_some_and(|at| at.plus_ms(sample::interval_ms(timeout_ms)) < sample.now);

        // A truncation that has failed on a full disk stays pending between its retries.
        let awaits_space = |it: &DiskProgress| it.pending == Some(PendingJob::Truncation) && log_dirs.has_full();
        let progress_of = |log| disk_progress(shared.replicas.get(log)?, shared).filter(|it| !awaits_space(it));

        // A follower cannot send its next request while this broker's disk holds up the previous one.
        let waiting = Vec::from_iter(reads.iter().filter_map(|read| read.follower));
        for follower in &waiting {
            self.followers.end_silence(*follower);
        }

        self.disks.sample(sample, progress_of, reads);
        self.is_metadata_log_hung = Some(self.disks.is_metadata_log_hung(sample.number));

        let exclusions = self.sample_followers(sample, shared, cx);
        let may_be_deposed = self.disks.is_metadata_log_late(sample.number);

        // A node that gets no CPU makes its followers late too.
        let are_followers_late = !was_paused && self.followers.are_most_late(sample, &waiting, may_be_deposed);
        self.saturation.sample(self.disks.has_late_write(sample.number), was_paused, are_followers_late);
        self.disks.is_saturated = self.saturation.is_shared();
        self.followers.is_leader_saturated = self.saturation.is_local();
        self.sample_evictions(sample, shared, cx);

        let is_cut_off =
            |leader: &NodeId| fetchers.has_lost_contact(*leader, cx) && !evicts_others(*leader, shared, cx);
        self.link.sample(sample, self.evictions.only_leader.filter(is_cut_off));

        let found = self.find_stalls(sample, |leader| fetchers.has_lost_contact(leader, cx));
        self.findings.update(found, log_dirs, cx);

        let has_moved = |log| !shared.replicas.get(log).is_some_and(Replica::is_leader);
        let obsolete_reads = self.disks.obsolete_reads(sample.number, has_moved);
        Verdict { exclusions, obsolete_reads, lost_followers: self.find_lost_followers(sample, cx) }
    }

    fn find_lost_followers(&mut self, sample: Sample, cx: &Context<'_>) -> Option<Vec<NodeId>> {
        let applies = cx.may_be_fenced && cx.config.replication.has_stall_failover;
        let lost = if applies { self.followers.silent(sample) } else { Vec::new() };
        let had_lost_followers = core::mem::replace(&mut self.has_lost_followers, !lost.is_empty());
        (had_lost_followers || self.has_lost_followers).then_some(lost)
    }

    fn sample_followers(&mut self, sample: Sample, shared: &Shared, cx: &Context<'_>) -> Vec<(LogId, Vec<NodeId>)> {
        let progress_of = |log| {
            let replica = shared.replicas.get(log)?;
            let is_hung = replica.log_dir().is_some_and(|log_dir| self.disks.is_hung(log_dir));
            Some((replica.replication_progress()?, !is_hung && !self.evictions.is_slow))
        };

        // The followers of a broker that has been fenced fall silent too.
        let silence_limit = (!cx.may_be_fenced).then(|| silence_limit(cx.config));
        let exclusions = self.followers.sample(sample, progress_of, silence_limit);
        if !self.followers.disconnected().is_empty() {
            self.unreachable.0 = self.followers.disconnected().to_vec();
            self.unreachable.1.restart(sample.now, sample.timeout_ms);
        }

        exclusions
    }

    fn sample_evictions(&mut self, sample: Sample, shared: &Shared, cx: &Context<'_>) {
        let node = cx.config.node_id;
        let log_dir_of = |log| {
            let partition = cx.image.partition(log)?;
            let replica = shared.replicas.get(log).filter(|replica| replica.is_online())?;
            let log_dir = replica.log_dir()?;
            let has_hung = self.disks.hangs().get(&log_dir).is_some_and(|it| it.hold_down.is_running(sample.now));
            let is_behind = partition.leader.is_some() && !partition.isr.contains(&node) && !partition.is_lost(node);
            (is_behind && !has_hung && cx.image.is_active(node)).then_some(log_dir)
        };

        // A hung disk is no reason to give up the other disks.
        let is_inconclusive = |log| self.disks.may_hang(log, sample.number) || self.saturation.is_shared();
        self.evictions.sample(sample, log_dir_of, is_inconclusive, self.saturation.is_often_delayed());
    }

    /// Lists everything that is held down.
    fn find_stalls(&self, sample: Sample, has_lost_contact: impl Fn(NodeId) -> bool) -> Vec<Subject> {
        let mut found = Vec::new();
        for (log_dir, hang) in self.disks.hangs().iter().filter(|(_, it)| it.hold_down.is_running(sample.now)) {
            found.push(Subject::HungLogDir { log_dir: *log_dir, job: hang.job, is_current: hang.samples > 0 });
        }

        let Evictions { is_slow, evidence, .. } = &self.evictions;
        if *is_slow && evidence.leaders.iter().copied().all(has_lost_contact) {
            found.push(Subject::BrokenLink { peers: evidence.leaders.iter().copied().collect(), is_current: true });
        } else if self.evictions.hold_down.is_running(sample.now) && !self.link.is_current() {
            found.push(Subject::Slow { evidence: evidence.clone(), is_current: *is_slow });
        } else if self.link.hold_down.is_running(sample.now) {
            found.push(Subject::BrokenLink {
                peers: Vec::from_iter(self.link.peer),
                is_current: self.link.is_current(),
            });
        }

        let (disconnected, hold_down) = &self.unreachable;
        if hold_down.is_running(sample.now) {
            let is_current = !self.followers.disconnected().is_empty();
            found.push(Subject::Unreachable { from: disconnected.clone(), is_current });
        }

        found.extend(self.followers.held_down(sample).into_iter().map(|(node, it)| Subject::Follower(node, it)));
        found
    }

    /// Returns whether this node has a stall of its own, so that some of its leaders may have to hand over.
    pub(super) fn is_stalled(&self) -> bool {
        self.findings.iter().any(|stall| stall.is_current && stall.kind != StallKind::Follower)
    }

    /// Returns what this node's own stalls make of it. It stays suspect during their hold-down.
    pub(super) fn condition(&self) -> BrokerCondition {
        if self.is_stalled() {
            BrokerCondition::Stalled
        } else if self.findings.iter().any(|stall| stall.kind != StallKind::Follower) {
            BrokerCondition::Suspect
        } else {
            BrokerCondition::Up
        }
    }

    /// Returns why a leader should hand its partition over, if it should.
    pub(super) fn reason_to_hand_over(&self, leader: &Replica, node: NodeId) -> Option<StallKind> {
        let log_dir = leader.log_dir()?;
        let disconnected = self.followers.disconnected();
        if self.disks.is_hung(log_dir) {
            Some(StallKind::HungLogDir)
        } else if !disconnected.is_empty() && leader.isr().iter().all(|it| *it == node || disconnected.contains(it)) {
            Some(StallKind::Unreachable)
        } else if self.evictions.is_slow {
            Some(StallKind::Slow)
        } else if self.link.is_current() {
            Some(StallKind::BrokenLink)
        } else {
            None
        }
    }

    /// Returns whether a replica in `log_dir` that has withdrawn because of `kind` should stay withdrawn.
    pub(super) fn is_held_down(&self, kind: StallKind, log_dir: Uuid, now: Mono) -> bool {
        let hold_down = match kind {
            StallKind::HungLogDir => self.disks.hangs().get(&log_dir).map(|it| it.hold_down),
            StallKind::Slow => Some(self.evictions.hold_down),
            StallKind::Unreachable => Some(self.unreachable.1),
            StallKind::BrokenLink => Some(self.link.hold_down),
            StallKind::Follower => None,
        };
        hold_down.is_some_and(|it| it.is_running(now))
    }

    /// Returns whether this broker is about to hand its partitions over to `node` and others.
    pub(super) fn needs_for_handover(&self, node: NodeId) -> bool {
        self.link.needs(node)
    }

    pub(super) fn is_hung(&self, log_dir: Uuid) -> bool {
        self.disks.is_hung(log_dir)
    }

    pub(super) fn hung_log_dirs(&self) -> Vec<Uuid> {
        self.disks.hangs().keys().copied().filter(|log_dir| self.is_hung(*log_dir)).collect()
    }

    /// Returns a log directory that hangs, and whether that has been known for a whole stall timeout.
    pub(super) fn longest_hang(&self) -> Option<(Uuid, bool)> {
        let (log_dir, hang) = self.disks.hangs().iter().max_by_key(|(_, hang)| hang.samples)?;
        (hang.samples > 0).then_some((*log_dir, hang.samples > SAMPLES_PER_TIMEOUT))
    }

    /// Returns whether the metadata log hangs, if a sample was taken since the last call.
    pub(super) const fn take_metadata_log_verdict(&mut self) -> Option<bool> {
        self.is_metadata_log_hung.take()
    }

    /// Returns the stalls as of the latest sample.
    pub(super) fn findings(&self) -> impl Iterator<Item = &Stall> {
        self.findings.iter()
    }
}

/// Returns the progress of a replica's disk jobs. Recovering the logs at startup may take any time.
fn disk_progress(replica: &Replica, shared: &Shared) -> Option<DiskProgress> {
    let progress = replica.disk_progress()?;
    (progress.pending != Some(PendingJob::Open) || shared.state == BrokerState::Serving).then_some(progress)
}

/// Returns whether `leader` lacks another live broker in an ISR too. The fault is then probably its own.
fn evicts_others(leader: NodeId, shared: &Shared, cx: &Context<'_>) -> bool {
    let partitions = shared.replicas.iter().filter_map(|replica| cx.image.partition(replica.log));
    partitions.filter(|it| it.leader == Some(leader)).any(|partition| {
        let mut others = partition.replicas.iter().filter(|node| **node != cx.config.node_id);
        others
            .any(|node| !partition.isr.contains(node) && !partition.adding.contains(node) && cx.image.is_active(*node))
    })
}

/// Returns after how many samples a silent follower counts as unable to reach this broker.
///
/// A dead follower is fenced within the session timeout, and must not be handed a partition. But the handover has to
/// come before `replica.lag.time.max.ms` removes the followers from the ISR.
fn silence_limit(config: &NodeConfig) -> u64 {
    let samples = |ms: i64| (ms / sample::interval_ms(config.replication.stall_timeout_ms)).unsigned_abs();
    let after_fencing = samples(config.lifecycle.session_timeout_ms) + 1;
    let before_shrinking = samples(config.replication.lag_time_max_ms).saturating_sub(4);
    after_fencing.min(before_shrinking).max(SAMPLES_PER_TIMEOUT)
}
