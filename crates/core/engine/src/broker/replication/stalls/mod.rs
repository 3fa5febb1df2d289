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

use ottla_extension::status::BrokerCondition;
use ottla_protocol::ids::{LogId, NodeId, Uuid};
use ottla_storage_api::log::Ticket;

use super::fetchers::Fetchers;
use crate::broker::shared::{BrokerState, Shared};
use crate::broker::storage::log_dirs::LogDirs;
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
use saturation::{Delays, Saturation};

/// What a sample calls for.
#[derive(Debug)]
pub(crate) struct Verdict {
    /// The followers that a leader keeps out of its ISR, for every partition that is being watched.
    pub(crate) exclusions: Vec<(LogId, Vec<NodeId>)>,
    /// The reads that hang on a partition that another broker has taken over.
    pub(crate) obsolete_reads: Vec<Ticket>,
    /// The followers that this broker has lost together with the controller. `None` if there are none, and were none in
    /// the previous sample.
    pub(crate) lost_followers: Option<Vec<NodeId>>,
}

/// The last time that this broker was unreachable.
#[derive(Debug, Default)]
struct Unreachable {
    /// The brokers that could not reach it.
    from: Vec<NodeId>,
    hold_down: HoldDown,
}

/// The stall detection of one node. A node without the broker role uses it for its metadata log.
///
/// Each finding is *current* while the samples have its evidence, then *held down* until its timer expires, and then
/// ends. Invariants: at most one sample is scheduled, and one is whenever work is in flight or a finding has not ended.
#[derive(Debug, Default)]
pub(crate) struct Stalls {
    /// The number of the next sample.
    next: u64,
    /// When that sample is due, if it is scheduled.
    due_at: Option<Mono>,
    disks: Disks,
    followers: Followers,
    evictions: Evictions,
    link: BrokenLink,
    saturation: Saturation,
    unreachable: Unreachable,
    /// Whether the latest sample had [`Verdict::lost_followers`].
    has_lost_followers: bool,
    findings: Findings,
    /// Whether the metadata log has hung in the latest sample, until the node takes that result.
    is_metadata_log_hung: Option<bool>,
}

impl Stalls {
    /// Starts to watch a replica that has work in flight.
    pub(crate) fn on_replica_changed(&mut self, replica: &Replica, state: BrokerState) {
        let log = replica.log;
        if !self.disks.is_watching(log)
            && let Some(progress) = disk_progress(replica, state)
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
    pub(crate) fn on_metadata_progress(&mut self, jobs: [DiskProgress; 2]) {
        self.disks.watch_metadata(jobs, self.next);
    }

    pub(crate) fn on_read_done(&mut self, id: ReadId) {
        self.disks.on_read_done(id, self.next);
    }

    /// Records that the log of a removed replica is being deleted.
    pub(crate) fn on_deletion_started(&mut self, replica: &Replica) {
        if let Some(log_dir) = replica.log_dir() {
            self.disks.on_deletion_started(replica.log, log_dir);
        }
    }

    pub(crate) fn on_log_deleted(&mut self, log: LogId) {
        self.disks.on_log_deleted(log, self.next);
    }

    pub(crate) fn on_follower_fetch(&mut self, from: NodeId) {
        self.followers.on_fetch(from, self.next);
    }

    /// Records that `leader` has removed this broker's replica from the ISR.
    pub(crate) fn on_evicted(&mut self, log: LogId, leader: NodeId) {
        self.evictions.add(log, leader);
    }

    /// Handles a change of a broker's registration. Fencing explains both a silent follower and this broker's removal
    /// from ISRs. Followers do not probe a fenced broker, so it must not wait for that.
    pub(crate) fn on_broker_changed(&mut self, node: NodeId, cx: &Context<'_>) {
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
    pub(crate) fn schedule(&mut self, has_reads: impl FnOnce() -> bool, cx: &mut Context<'_>) {
        if self.due_at.is_some() || (self.is_idle() && !has_reads()) {
            return;
        }

        let due_at = cx.now.mono.plus_ms(sample::interval_ms(cx.config.replication.stall_timeout_ms));
        self.due_at = Some(due_at);
        cx.timers.set(due_at, Timer::Stalls);
    }

    fn is_idle(&self) -> bool {
        self.disks.is_idle()
            && self.followers.is_idle()
            && self.evictions.is_idle()
            && self.saturation.is_idle()
            && self.findings.is_empty()
            && !self.has_lost_followers
    }

    /// Takes a sample, and reports the stalls that have begun or ended.
    pub(crate) fn sample(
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

        // A follower cannot send its next request while this broker's disk holds up the previous one.
        let waiting = Vec::from_iter(reads.iter().filter_map(|read| read.follower));
        for follower in &waiting {
            self.followers.end_silence(*follower);
        }

        // Each detector uses the results of those before it.
        self.sample_disks(sample, reads, shared, log_dirs);
        let exclusions = self.sample_followers(sample, shared, cx);
        self.sample_saturation(sample, &waiting, was_paused);
        self.sample_evictions(sample, shared, cx);
        self.sample_link(sample, shared, fetchers, cx);

        let found = self.find_stalls(sample, |leader| fetchers.has_lost_contact(leader, cx));
        self.findings.update(found, log_dirs, cx);

        let has_moved = |log| !shared.replicas.get(log).is_some_and(Replica::is_leader);
        let obsolete_reads = self.disks.obsolete_reads(sample.number, has_moved);
        Verdict { exclusions, obsolete_reads, lost_followers: self.find_lost_followers(sample, cx) }
    }

    fn sample_disks(&mut self, sample: Sample, reads: Vec<ReadInFlight>, shared: &Shared, log_dirs: &LogDirs) {
        let progress_of = |log| {
            let progress = disk_progress(shared.replicas.get(log)?, shared.state)?;

            // A truncation that has failed on a full disk stays pending between its retries.
            let awaits_space = progress.pending == Some(PendingJob::Truncation) && log_dirs.has_full();
            if awaits_space { None } else { Some(progress) }
        };

        self.disks.sample(sample, progress_of, reads);
        self.is_metadata_log_hung = Some(self.disks.is_metadata_log_hung(sample.number));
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
            self.unreachable.from = self.followers.disconnected().to_vec();
            self.unreachable.hold_down.restart(sample.now, sample.timeout_ms);
        }

        exclusions
    }

    /// The `waiting` followers have a request that this broker's disk holds up.
    fn sample_saturation(&mut self, sample: Sample, waiting: &[NodeId], was_paused: bool) {
        // A node that gets no CPU makes its followers late too.
        let may_be_deposed = self.disks.is_metadata_log_late(sample.number);
        let are_followers_late = !was_paused && self.followers.are_most_late(sample, waiting, may_be_deposed);

        let is_disk_late = self.disks.has_late_write(sample.number);
        self.saturation.sample(Delays { is_disk_late, was_paused, are_followers_late });

        self.disks.is_saturated = self.saturation.is_shared();
        self.followers.is_leader_saturated = self.saturation.is_local();
    }

    fn sample_evictions(&mut self, sample: Sample, shared: &Shared, cx: &Context<'_>) {
        // A hung disk explains the evictions of its replicas. It is no reason to give up the other disks.
        let log_dir_of = |log| {
            let log_dir = log_dir_if_evicted(log, shared, cx)?;
            if self.disks.is_held_down(log_dir, sample.now) { None } else { Some(log_dir) }
        };
        let is_inconclusive = |log| self.disks.may_hang(log, sample.number) || self.saturation.is_shared();

        self.evictions.sample(sample, log_dir_of, is_inconclusive, self.saturation.is_often_delayed());
    }

    /// Suspects the link to a leader that alone has evicted this broker, has evicted no other, and does not respond.
    fn sample_link(&mut self, sample: Sample, shared: &Shared, fetchers: &Fetchers, cx: &Context<'_>) {
        let leader = self.evictions.only_leader;
        let peer =
            leader.filter(|leader| fetchers.has_lost_contact(*leader, cx) && !evicts_others(*leader, shared, cx));
        self.link.sample(sample, peer);
    }

    /// Returns [`Verdict::lost_followers`].
    fn find_lost_followers(&mut self, sample: Sample, cx: &Context<'_>) -> Option<Vec<NodeId>> {
        let has_lost_controller = cx.may_be_fenced && cx.config.replication.has_stall_failover;
        let lost = if has_lost_controller { self.followers.silent(sample) } else { Vec::new() };

        let had_lost_followers = self.has_lost_followers;
        self.has_lost_followers = !lost.is_empty();
        (had_lost_followers || self.has_lost_followers).then_some(lost)
    }

    /// Lists everything that is held down.
    fn find_stalls(&self, sample: Sample, has_lost_contact: impl Fn(NodeId) -> bool) -> Vec<Subject> {
        let mut found = Vec::new();
        for (log_dir, hang) in self.disks.hangs() {
            if hang.hold_down.is_running(sample.now) {
                found.push(Subject::HungLogDir { log_dir: *log_dir, job: hang.job, is_current: hang.samples > 0 });
            }
        }

        found.extend(self.explain_evictions(sample, has_lost_contact));

        if self.unreachable.hold_down.is_running(sample.now) {
            let is_current = !self.followers.disconnected().is_empty();
            found.push(Subject::Unreachable { from: self.unreachable.from.clone(), is_current });
        }

        for (node, symptom) in self.followers.held_down(sample) {
            found.push(Subject::Follower(node, symptom));
        }

        found
    }

    /// Returns why leaders have evicted this broker: either it is slow, or its requests do not reach them.
    fn explain_evictions(&self, sample: Sample, has_lost_contact: impl Fn(NodeId) -> bool) -> Option<Subject> {
        let Evictions { is_slow, evidence, hold_down, .. } = &self.evictions;
        if *is_slow && evidence.leaders.iter().copied().all(has_lost_contact) {
            return Some(Subject::BrokenLink { peers: evidence.leaders.iter().copied().collect(), is_current: true });
        }

        if hold_down.is_running(sample.now) && !self.link.is_current() {
            return Some(Subject::Slow { evidence: evidence.clone(), is_current: *is_slow });
        }

        if self.link.hold_down.is_running(sample.now) {
            let peers = Vec::from_iter(self.link.peer);
            return Some(Subject::BrokenLink { peers, is_current: self.link.is_current() });
        }

        None
    }

    /// Returns whether this node has a stall of its own, so that some of its leaders may have to hand over.
    pub(crate) fn is_stalled(&self) -> bool {
        self.findings.iter().any(|stall| stall.is_current && stall.kind != StallKind::Follower)
    }

    /// Returns what this node's own stalls make of it. It stays suspect during their hold-down.
    pub(crate) fn condition(&self) -> BrokerCondition {
        if self.findings.is_empty() {
            BrokerCondition::Up
        } else if self.is_stalled() {
            BrokerCondition::Stalled
        } else if self.findings.iter().any(|stall| stall.kind != StallKind::Follower) {
            BrokerCondition::Suspect
        } else {
            BrokerCondition::Up
        }
    }

    /// Returns why a leader should hand its partition over, if it should.
    pub(crate) fn reason_to_hand_over(&self, leader: &Replica, node: NodeId) -> Option<StallKind> {
        let log_dir = leader.log_dir()?;
        if self.disks.is_hung(log_dir) {
            Some(StallKind::HungLogDir)
        } else if self.is_unreachable_for(leader.isr(), node) {
            Some(StallKind::Unreachable)
        } else if self.evictions.is_slow {
            Some(StallKind::Slow)
        } else if self.link.is_current() {
            Some(StallKind::BrokenLink)
        } else {
            None
        }
    }

    /// Returns whether this broker, which is `node`, is unreachable, and none of the other members of `isr` reaches it.
    fn is_unreachable_for(&self, isr: &[NodeId], node: NodeId) -> bool {
        let disconnected = self.followers.disconnected();
        !disconnected.is_empty() && isr.iter().all(|member| *member == node || disconnected.contains(member))
    }

    /// Returns whether a replica in `log_dir` that has withdrawn because of `kind` should stay withdrawn.
    pub(crate) fn is_held_down(&self, kind: StallKind, log_dir: Uuid, now: Mono) -> bool {
        match kind {
            StallKind::HungLogDir => self.disks.is_held_down(log_dir, now),
            StallKind::Slow => self.evictions.hold_down.is_running(now),
            StallKind::Unreachable => self.unreachable.hold_down.is_running(now),
            StallKind::BrokenLink => self.link.hold_down.is_running(now),
            StallKind::Follower => false,
        }
    }

    /// Returns whether this broker is about to hand its partitions over to `node` and others.
    pub(crate) fn needs_for_handover(&self, node: NodeId) -> bool {
        self.link.needs(node)
    }

    pub(crate) fn is_hung(&self, log_dir: Uuid) -> bool {
        self.disks.is_hung(log_dir)
    }

    pub(crate) fn hung_log_dirs(&self) -> Vec<Uuid> {
        self.disks.hangs().keys().copied().filter(|log_dir| self.is_hung(*log_dir)).collect()
    }

    /// Returns a log directory that hangs, and whether that has been known for a whole stall timeout.
    pub(crate) fn longest_hang(&self) -> Option<(Uuid, bool)> {
        let (log_dir, hang) = self.disks.hangs().iter().max_by_key(|(_, hang)| hang.samples)?;
        (hang.samples > 0).then_some((*log_dir, hang.samples > SAMPLES_PER_TIMEOUT))
    }

    /// Returns whether the metadata log hangs, if a sample was taken since the last call.
    pub(crate) const fn take_metadata_log_verdict(&mut self) -> Option<bool> {
        self.is_metadata_log_hung.take()
    }

    /// Returns the stalls as of the latest sample.
    pub(crate) fn findings(&self) -> impl Iterator<Item = &Stall> {
        self.findings.iter()
    }
}

/// Returns the progress of a replica's disk jobs. Recovering the logs at startup may take any time.
fn disk_progress(replica: &Replica, state: BrokerState) -> Option<DiskProgress> {
    let progress = replica.disk_progress()?;
    let is_recovering = progress.pending == Some(PendingJob::Open) && state != BrokerState::Serving;
    if is_recovering { None } else { Some(progress) }
}

/// Returns the log directory of a replica that is still outside the ISR, although it is online, has a leader and is on
/// an active broker.
fn log_dir_if_evicted(log: LogId, shared: &Shared, cx: &Context<'_>) -> Option<Uuid> {
    let node = cx.config.node_id;
    let partition = cx.image.partition(log)?;
    let replica = shared.replicas.get(log)?;

    let could_follow =
        replica.is_online() && partition.leader.is_some() && !partition.is_lost(node) && cx.image.is_active(node);
    if could_follow && !partition.isr.contains(&node) { replica.log_dir() } else { None }
}

/// Returns whether `leader` lacks another live broker in an ISR too. The fault is then probably its own.
fn evicts_others(leader: NodeId, shared: &Shared, cx: &Context<'_>) -> bool {
    let partitions = shared.replicas.iter().filter_map(|replica| cx.image.partition(replica.log));
    for partition in partitions.filter(|partition| partition.leader == Some(leader)) {
        for node in partition.replicas.iter() {
            let is_evicted = !partition.isr.contains(node) && !partition.adding.contains(node);
            if is_evicted && *node != cx.config.node_id && cx.image.is_active(*node) {
                return true;
            }
        }
    }

    false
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
