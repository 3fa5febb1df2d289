//! Finds the followers that hold a leader's writes back, and the brokers that cannot reach it.
//!
//! A follower is *late* in a sample if it lacks records that the leader had at the previous sample. It is *stalled* if
//! it has not advanced either. Each sample takes three steps per partition:
//!
//! 1. **Measure** which followers are late or stalled.
//! 2. **Judge** them. A follower is at fault if it has been stalled for the stall timeout, or is often stalled while
//!    the others are not. It is *held down* if the ISR can spare it. Otherwise the fault is more likely the leader's.
//! 3. **Exclude** the followers that are held down from the ISR, unless they work again and are needed.
//!
//! An excluded follower keeps fetching, so the leader sees it recover.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{LogId, NodeId, Offset};

use super::sample::{SAMPLES_PER_TIMEOUT, Sample};
use crate::primitives::hold_down::HoldDown;
use crate::replica::{FollowerProgress, ReplicationProgress};

/// How long a follower may be stalled if its broker has already been excluded from another partition.
const SUSPECT_SAMPLES: u64 = 2;
/// A follower that can reach this broker sends a request at least this often.
const CONNECTED_SAMPLES: u64 = SAMPLES_PER_TIMEOUT * 3 / 4;
/// What a stalled sample adds to a follower's lateness. Every other sample subtracts 1, so the lateness grows if more
/// than a fifth of the samples are stalled.
const LATE_PENALTY: u64 = 4;
/// The lateness of a slow follower. A follower that is always stalled reaches it after two stall timeouts.
const SLOW_LATENESS: u64 = 2 * SAMPLES_PER_TIMEOUT * LATE_PENALTY;
/// Limits how long a recovered follower still counts as slow.
const MAX_LATENESS: u64 = SLOW_LATENESS + 2 * SAMPLES_PER_TIMEOUT;
/// A follower is slow only in comparison with one whose lateness is at most this. If all are slow, none is excluded.
const NORMAL_LATENESS: u64 = SLOW_LATENESS / 4;
/// After this many samples, a broker assumes that it is reachable again. Apache Kafka's brokers send no probes.
const MAX_SILENT_SAMPLES: u64 = 720 * SAMPLES_PER_TIMEOUT;

/// Why a follower is excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Symptom {
    /// It sends no requests.
    #[default]
    Silent,
    /// It sends requests, but its log does not grow.
    Stalled,
    Slow,
}

/// What a leader has observed of one follower.
///
/// | state | condition | ends when |
/// |---|---|---|
/// | advancing | `stalled_samples == 0` | a sample finds it late, and at the same offset |
/// | stalled | `stalled_samples > 0` | it advances or catches up |
/// | held down | `hold_down` is running | it has not been at fault for the hold-down time |
///
/// A follower that is held down is also advancing or stalled. One that is neither in the ISR nor held down delays no
/// write, so its counters are 0.
#[derive(Debug, Default)]
struct Follower {
    /// `None` until it fetches in this leader epoch.
    log_end_offset: Option<Offset>,
    /// Whether it was late in the latest sample.
    is_late: bool,
    /// The number of consecutive samples in which it was stalled. Invariant: 0 unless `is_late`.
    stalled_samples: u64,
    /// Grows while it is stalled, and shrinks otherwise. Invariant: at most [`MAX_LATENESS`], and positive while it is
    /// stalled.
    lateness: u64,
    /// Meaningful only while it is held down.
    symptom: Symptom,
    hold_down: HoldDown,
}

impl Follower {
    /// Updates the counters with the follower's position in a new sample.
    fn measure(&mut self, position: FollowerProgress, is_late: bool, sample: Sample) {
        // The first request in a leader epoch shows only where the follower is.
        let has_advanced = self.log_end_offset.is_some() && position.log_end_offset != self.log_end_offset;
        self.log_end_offset = position.log_end_offset;
        self.is_late = is_late;

        if !position.is_in_sync && !self.is_held_down(sample) {
            self.stalled_samples = 0;
            self.lateness = 0;
        } else if is_late && !has_advanced {
            self.stalled_samples += 1;
            self.lateness = MAX_LATENESS.min(self.lateness + LATE_PENALTY);
        } else {
            // Being late is no fault. Under full load, the backlog collects at the slowest follower, however small the
            // difference. That follower is always late, but keeps advancing.
            self.stalled_samples = 0;
            self.lateness = self.lateness.saturating_sub(1);
        }
    }

    const fn is_stalled(&self) -> bool {
        self.stalled_samples > 0
    }

    /// Returns whether the follower has advanced within half the stall timeout, or has had no need to.
    const fn is_working(&self) -> bool {
        self.stalled_samples < SAMPLES_PER_TIMEOUT / 2
    }

    fn is_held_down(&self, sample: Sample) -> bool {
        self.hold_down.is_running(sample.now)
    }

    /// Returns whether its past still affects how the follower is judged.
    fn has_history(&self, sample: Sample) -> bool {
        self.lateness > 0 || !self.hold_down.is_forgotten(sample.now, sample.timeout_ms)
    }
}

/// A partition that this broker leads.
#[derive(Debug, Default)]
struct Partition {
    /// The leader's log end offset at the previous sample.
    previous_end: Offset,
    /// Invariant: after [`Self::measure`], it has exactly the followers of the partition.
    followers: OrdMap<NodeId, Follower>,
}

/// What is known about the followers' brokers, across partitions.
struct Brokers<'a> {
    silent_since: &'a OrdMap<NodeId, u64>,
    fetched_at: &'a OrdMap<NodeId, u64>,
    /// The brokers that are held down in some partition.
    suspects: OrdMap<NodeId, Symptom>,
    is_leader_saturated: bool,
}

impl Brokers<'_> {
    /// Returns whether a broker lacks records and has stopped sending requests. A follower whose disk hangs is not
    /// silent, because it sends a probe every half stall timeout.
    fn is_silent(&self, node: NodeId, sample: Sample) -> bool {
        self.silent_since.get(&node).is_some_and(|since| sample.number - since > CONNECTED_SAMPLES)
    }

    /// Returns whether a broker has recently sent a request.
    fn is_connected(&self, node: NodeId, sample: Sample) -> bool {
        self.fetched_at.get(&node).is_some_and(|at| sample.number - at <= CONNECTED_SAMPLES)
    }
}

/// The followers of the partitions that have recently had writes or exclusions.
#[derive(Debug, Default)]
pub(super) struct Followers {
    partitions: OrdMap<LogId, Partition>,
    /// The brokers with a stalled replica that have sent no Fetch request since this sample.
    silent_since: OrdMap<NodeId, u64>,
    /// The first sample after each broker's latest Fetch request.
    fetched_at: OrdMap<NodeId, u64>,
    /// The brokers that cannot reach this one. It is empty unless there are at least two: the link to a single broker
    /// may as well have failed at that broker.
    disconnected: Vec<NodeId>,
    /// Whether this broker's own disks are saturated.
    pub(super) is_leader_saturated: bool,
}

impl Followers {
    pub(super) fn is_idle(&self) -> bool {
        self.partitions.is_empty() && self.silent_since.is_empty()
    }

    pub(super) fn is_watching(&self, log: LogId) -> bool {
        self.partitions.contains_key(&log)
    }

    pub(super) fn watch(&mut self, log: LogId) {
        self.partitions.insert(log, Partition::default());
    }

    /// `next` is the number of the next sample.
    pub(super) fn on_fetch(&mut self, node: NodeId, next: u64) {
        self.fetched_at.insert(node, next);
        self.end_silence(node);
    }

    pub(super) fn end_silence(&mut self, node: NodeId) {
        self.silent_since.remove(&node);
    }

    pub(super) fn end_all_silence(&mut self) {
        self.silent_since.clear();
    }

    /// Forgets what was observed of a broker.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.silent_since.remove(&node);
        for partition in self.partitions.values_mut() {
            if let Some(follower) = partition.followers.get_mut(&node) {
                *follower = Follower::default();
            }
        }
    }

    /// Returns the followers to exclude in each watched partition. `progress_of` returns `None` unless this broker
    /// leads the partition, and otherwise also whether it works well itself. A broker counts as unable to reach this
    /// one after `silence_limit` samples. Without a limit, no further broker does.
    pub(super) fn sample(
        &mut self,
        sample: Sample,
        progress_of: impl Fn(LogId) -> Option<(ReplicationProgress, bool)>,
        silence_limit: Option<u64>,
    ) -> Vec<(LogId, Vec<NodeId>)> {
        let brokers = Brokers {
            silent_since: &self.silent_since,
            fetched_at: &self.fetched_at,
            suspects: self.held_down(sample),
            is_leader_saturated: self.is_leader_saturated,
        };

        let mut exclusions = Vec::new();
        let mut stalled = OrdSet::new();
        self.partitions.retain(|log, partition| {
            let Some((progress, is_leader_working)) = progress_of(*log) else { return false };
            partition.measure(&progress, sample);
            partition.judge(&progress, &brokers, sample);

            exclusions.push((*log, partition.excluded(&progress, is_leader_working, sample)));
            stalled.extend(partition.stalled());
            partition.needs_watching(&progress, sample)
        });

        self.update_silence(&stalled, silence_limit, sample);
        exclusions
    }

    /// Starts and ends the silence of brokers, given those that have a `stalled` replica in this sample.
    fn update_silence(&mut self, stalled: &OrdSet<NodeId>, silence_limit: Option<u64>, sample: Sample) {
        for node in stalled {
            self.silent_since.entry(*node).or_insert(sample.number);
        }
        self.silent_since.retain(|_, since| sample.number - *since < MAX_SILENT_SAMPLES);

        self.disconnected = self.find_disconnected(silence_limit, sample);

        // A disconnected broker stays silent without a stalled replica: after a handover, no partition waits for it.
        self.silent_since.retain(|node, _| stalled.contains(node) || self.disconnected.contains(node));
    }

    fn find_disconnected(&self, silence_limit: Option<u64>, sample: Sample) -> Vec<NodeId> {
        let mut disconnected = Vec::new();
        for (node, since) in &self.silent_since {
            let is_disconnected = match silence_limit {
                Some(limit) => sample.number - since >= limit,
                None => self.disconnected.contains(node),
            };
            if is_disconnected {
                disconnected.push(*node);
            }
        }

        if disconnected.len() < 2 { Vec::new() } else { disconnected }
    }

    /// Returns whether most of the followers' brokers are late for reasons of their own: they keep sending requests,
    /// and are not `waiting` for a read on this broker.
    ///
    /// If this broker `may_be_deposed` without knowing it, a follower that does not advance may have another leader.
    pub(super) fn are_most_late(&self, sample: Sample, waiting: &[NodeId], may_be_deposed: bool) -> bool {
        let mut brokers = OrdSet::new();
        let mut late_brokers = OrdSet::new();
        for (node, follower) in self.partitions.values().flat_map(|partition| &partition.followers) {
            brokers.insert(*node);

            let may_follow_another = may_be_deposed && follower.is_stalled();
            let is_excused = may_follow_another || waiting.contains(node);
            if follower.is_late && !is_excused && self.keeps_fetching(*node, follower, sample) {
                late_brokers.insert(*node);
            }
        }

        2 * late_brokers.len() > brokers.len()
    }

    /// Returns whether a broker has sent a request since its follower stalled, or else since the previous sample.
    fn keeps_fetching(&self, node: NodeId, follower: &Follower, sample: Sample) -> bool {
        self.fetched_at.get(&node).is_some_and(|at| sample.number - at < follower.stalled_samples.max(1))
    }

    /// Returns the brokers that lack records, and have sent no request for the stall timeout.
    pub(super) fn silent(&self, sample: Sample) -> Vec<NodeId> {
        let silent = self.silent_since.iter().filter(|(_, since)| sample.number - **since >= SAMPLES_PER_TIMEOUT);
        silent.map(|(node, _)| *node).collect()
    }

    /// Returns the brokers that cannot reach this one, if there are several.
    pub(super) fn disconnected(&self) -> &[NodeId] {
        &self.disconnected
    }

    /// Returns the brokers with a replica that is held down, each with a symptom.
    pub(super) fn held_down(&self, sample: Sample) -> OrdMap<NodeId, Symptom> {
        let followers = self.partitions.values().flat_map(|partition| &partition.followers);
        let held_down = followers.filter(|(_, follower)| follower.is_held_down(sample));
        held_down.map(|(node, follower)| (*node, follower.symptom)).collect()
    }
}

impl Partition {
    /// Records which followers are late or stalled.
    fn measure(&mut self, progress: &ReplicationProgress, sample: Sample) {
        let expected_end = self.previous_end.min(progress.log_end_offset);
        self.previous_end = progress.log_end_offset;

        let mut previous = core::mem::take(&mut self.followers);
        for position in &progress.followers {
            // A follower that has not fetched in this leader epoch has at least the committed records.
            let is_late = position.log_end_offset.unwrap_or(progress.high_watermark) < expected_end;

            let mut follower = previous.remove(&position.node).unwrap_or_default();
            follower.measure(*position, is_late, sample);
            self.followers.insert(position.node, follower);
        }
    }

    /// Starts or extends the hold-down of each follower that is at fault.
    fn judge(&mut self, progress: &ReplicationProgress, brokers: &Brokers<'_>, sample: Sample) {
        for position in &progress.followers {
            let node = position.node;
            let Some(symptom) = self.diagnose(node, progress, brokers, sample) else { continue };

            if self.followers[&node].is_held_down(sample) || self.can_spare(node, progress, brokers, sample) {
                let follower = self.followers.get_mut(&node).expect("every follower has been measured");
                follower.symptom = symptom;
                follower.hold_down.restart(sample.now, sample.timeout_ms);
            }
        }
    }

    /// Returns what is wrong with a follower, or `None` if it is not at fault.
    fn diagnose(
        &self,
        node: NodeId,
        progress: &ReplicationProgress,
        brokers: &Brokers<'_>,
        sample: Sample,
    ) -> Option<Symptom> {
        let follower = &self.followers[&node];

        // A saturated leader makes its followers late, but not silent.
        let is_silent = brokers.is_silent(node, sample);
        if brokers.is_leader_saturated && !is_silent {
            return None;
        }

        if is_silent && follower.stalled_samples >= silent_follower_limit(node, progress.leader) {
            return Some(Symptom::Silent);
        }
        if !is_silent && follower.stalled_samples >= SAMPLES_PER_TIMEOUT {
            return Some(Symptom::Stalled);
        }

        // A follower that is recovering from a stall is slow for a while, and keeps its symptom.
        if follower.is_held_down(sample) {
            return self.is_slow(node, progress).then_some(follower.symptom);
        }

        if let Some(symptom) = self.symptom_from_other_partition(node, progress, brokers) {
            return Some(symptom);
        }
        self.is_slow(node, progress).then_some(Symptom::Slow)
    }

    /// Returns whether a follower is often stalled, while another one is not.
    fn is_slow(&self, node: NodeId, progress: &ReplicationProgress) -> bool {
        self.followers[&node].lateness >= SLOW_LATENESS
            && self.others_in_sync(node, progress).any(|(_, other)| other.lateness <= NORMAL_LATENESS)
    }

    /// Returns why a broker is held down in another partition, if it is now the only one to stall in this partition.
    /// Without this shortcut, a transaction would wait for a whole stall timeout at each partition that it gets to.
    fn symptom_from_other_partition(
        &self,
        node: NodeId,
        progress: &ReplicationProgress,
        brokers: &Brokers<'_>,
    ) -> Option<Symptom> {
        let symptom = *brokers.suspects.get(&node)?;
        if symptom == Symptom::Slow || self.followers[&node].stalled_samples < SUSPECT_SAMPLES {
            return None;
        }

        let is_another_stalled = self.others_in_sync(node, progress).any(|(_, other)| other.is_stalled());
        if is_another_stalled { None } else { Some(symptom) }
    }

    /// Returns whether enough working replicas remain without `node`. If the other followers are stalled too, the cause
    /// is more likely at the leader.
    fn can_spare(&self, node: NodeId, progress: &ReplicationProgress, brokers: &Brokers<'_>, sample: Sample) -> bool {
        // A follower that has all records may have fallen silent too, without anything to show it in this partition.
        let must_be_connected = brokers.is_silent(node, sample);

        let mut working_followers = 0;
        for (other_node, other) in self.others_in_sync(node, progress) {
            if other.is_working() && (!must_be_connected || brokers.is_connected(other_node, sample)) {
                working_followers += 1;
            }
        }

        1 + working_followers >= progress.min_kept_isr
    }

    /// Returns the followers that are held down, except for those that work and are needed.
    fn excluded(&self, progress: &ReplicationProgress, is_leader_working: bool, sample: Sample) -> Vec<NodeId> {
        let in_sync = progress.in_sync().map(|node| &self.followers[&node]);
        let reliable = in_sync.filter(|follower| follower.is_working() && !follower.is_held_down(sample));
        let needs_more = usize::from(is_leader_working) + reliable.count() < progress.min_kept_isr;

        let mut excluded = Vec::new();
        for (node, follower) in &self.followers {
            let is_needed = needs_more && follower.is_working();
            if follower.is_held_down(sample) && !is_needed {
                excluded.push(*node);
            }
        }

        excluded
    }

    fn stalled(&self) -> impl Iterator<Item = NodeId> {
        self.followers.iter().filter(|(_, follower)| follower.is_stalled()).map(|(node, _)| *node)
    }

    /// Returns whether the partition has uncommitted records, or a follower with a history of faults.
    fn needs_watching(&self, progress: &ReplicationProgress, sample: Sample) -> bool {
        progress.high_watermark < progress.log_end_offset
            || self.followers.values().any(|follower| follower.has_history(sample))
    }

    /// Returns the followers in the ISR, except for `node`.
    fn others_in_sync(
        &self,
        node: NodeId,
        progress: &ReplicationProgress,
    ) -> impl Iterator<Item = (NodeId, &Follower)> {
        progress.in_sync().filter(move |other| *other != node).map(|other| (other, &self.followers[&other]))
    }
}

/// Returns for how many samples a silent follower may be stalled. If a link is broken both ways, only the broker with
/// the lower id must evict the other, so the one with the higher id waits longer.
fn silent_follower_limit(follower: NodeId, leader: NodeId) -> u64 {
    if leader > follower { SAMPLES_PER_TIMEOUT + SAMPLES_PER_TIMEOUT / 2 } else { SAMPLES_PER_TIMEOUT }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::primitives::time::Mono;

    /// Returns whether a follower is ever excluded. `ends_at` returns the known log end offsets of both followers in a
    /// sample. The leader's is the number of the sample plus 10.
    fn is_any_excluded(ends_at: impl Fn(i64) -> [Option<i64>; 2]) -> bool {
        let mut followers = Followers::default();
        followers.watch(LogId::METADATA);
        (0..200_i64).any(|number| {
            let [first, second] = ends_at(number).map(|end| end.map(Offset::new));
            let follower =
                |(node, log_end_offset)| FollowerProgress { node: NodeId::new(node), is_in_sync: true, log_end_offset };
            let progress = || ReplicationProgress {
                leader: NodeId::new(1),
                log_end_offset: Offset::new(number + 10),
                high_watermark: first.min(second).unwrap_or(Offset::ZERO),
                min_kept_isr: 2,
                followers: [(2, first), (3, second)].map(follower).into(),
            };
            let sample = Sample { number: number.unsigned_abs(), now: Mono::default(), timeout_ms: 5000 };
            for node in [2, 3] {
                followers.on_fetch(NodeId::new(node), sample.number);
            }
            !followers.sample(sample, |_| Some((progress(), true)), None)[0].1.is_empty()
        })
    }

    #[test]
    fn a_follower_with_a_backlog_is_slow_only_if_it_pauses() {
        let is_excluded = |period: i64| is_any_excluded(|number| [Some(number + 10), Some(number - number % period)]);
        assert_eq!([1, 2, 4].map(is_excluded), [false, true, true]);
    }

    /// The leader's reads may hang, and it then needs both followers to hand the partition over.
    #[test]
    fn no_follower_is_excluded_while_none_gets_records() {
        for first_request in 0..40 {
            let ends_at = |number| [Some(0), (number >= first_request).then_some(0)];
            assert!(!is_any_excluded(ends_at), "with the first request in sample {first_request}");
        }
    }
}
