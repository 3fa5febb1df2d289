//! Finds the followers that hold a leader's writes back, and the brokers that cannot reach it.
//!
//! A follower is *late* in a sample if it lacks records that the leader had at the previous sample. It is *stalled* if
//! it has not advanced either. The leader *excludes* a follower that has been stalled for the stall timeout, or that
//! is often stalled while the others are not. An excluded follower keeps fetching, so the leader sees it recover.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::log::LogId;

use super::sample::{SAMPLES_PER_TIMEOUT, Sample};
use crate::primitives::hold_down::HoldDown;
use crate::replica::ReplicationProgress;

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

#[derive(Debug, Default)]
struct Follower {
    log_end_offset: Option<Offset>,
    /// Whether it was late in the latest sample.
    is_late: bool,
    /// The number of consecutive samples in which it was stalled.
    stalled_samples: u64,
    lateness: u64,
    symptom: Symptom,
    hold_down: HoldDown,
}

impl Follower {
    const fn is_working(&self) -> bool {
        self.stalled_samples < SAMPLES_PER_TIMEOUT / 2
    }
}

/// A partition that this broker leads.
#[derive(Debug, Default)]
struct Partition {
    /// The leader's log end offset at the previous sample.
    previous_end: Offset,
    /// The followers that are in the ISR, or have recently been excluded from it.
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
        let mut exclusions = Vec::new();
        let mut stalled = OrdSet::new();

        let suspects = self.held_down(sample);
        let brokers = Brokers {
            silent_since: &self.silent_since,
            fetched_at: &self.fetched_at,
            suspects,
            is_leader_saturated: self.is_leader_saturated,
        };
        self.partitions.retain(|log, partition| {
            let Some((progress, is_leader_working)) = progress_of(*log) else { return false };
            partition.measure(&progress, sample);
            partition.judge(&progress, &brokers, sample);
            exclusions.push((*log, partition.excluded(&progress, is_leader_working, sample)));
            stalled.extend(partition.followers.iter().filter(|(_, it)| it.stalled_samples > 0).map(|(node, _)| *node));

            let is_remembered =
                |it: &Follower| it.lateness > 0 || !it.hold_down.is_forgotten(sample.now, sample.timeout_ms);
            progress.high_watermark < progress.log_end_offset || partition.followers.values().any(is_remembered)
        });

        for node in &stalled {
            self.silent_since.entry(*node).or_insert(sample.number);
        }

        let before = core::mem::take(&mut self.disconnected);
        for (node, since) in &self.silent_since {
            let samples = sample.number - since;
            let is_long = silence_limit.map_or_else(|| before.contains(node), |limit| samples >= limit);
            if is_long && samples < MAX_SILENT_SAMPLES {
                self.disconnected.push(*node);
            }
        }

        if self.disconnected.len() < 2 {
            self.disconnected.clear();
        }

        // After a handover, no partition waits for the disconnected brokers.
        self.silent_since.retain(|node, since| {
            self.disconnected.contains(node) || (stalled.contains(node) && sample.number - *since < MAX_SILENT_SAMPLES)
        });
        exclusions
    }

    /// Returns whether most of the followers' brokers are late for reasons of their own: they keep sending requests,
    /// and are not `waiting` for a read on this broker.
    ///
    /// If this broker `may_be_deposed` without knowing it, a follower that does not advance may have another leader.
    pub(super) fn are_most_late(&self, sample: Sample, waiting: &[NodeId], may_be_deposed: bool) -> bool {
        let mut brokers = OrdMap::<NodeId, bool>::new();
        for (node, follower) in self.partitions.values().flat_map(|partition| &partition.followers) {
            let has_fetched =
                self.fetched_at.get(node).is_some_and(|at| sample.number - at < follower.stalled_samples.max(1));
            let is_following = !may_be_deposed || follower.stalled_samples == 0;
            *brokers.entry(*node).or_default() |=
                follower.is_late && is_following && has_fetched && !waiting.contains(node);
        }

        2 * brokers.values().filter(|is_late| **is_late).count() > brokers.len()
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
        followers.filter(|(_, it)| it.hold_down.is_running(sample.now)).map(|(node, it)| (*node, it.symptom)).collect()
    }
}

impl Partition {
    /// Records which followers are late or stalled.
    fn measure(&mut self, progress: &ReplicationProgress, sample: Sample) {
        let target = core::mem::replace(&mut self.previous_end, progress.log_end_offset).min(progress.log_end_offset);
        let mut previous = core::mem::take(&mut self.followers);
        for position in &progress.followers {
            let mut follower = previous.remove(&position.node).unwrap_or_default();

            // A follower that has not fetched in this leader epoch has at least the committed records.
            let is_late = position.log_end_offset.unwrap_or(progress.high_watermark) < target;
            follower.is_late = is_late;

            if position.is_in_sync || follower.hold_down.is_running(sample.now) {
                // The first request in a leader epoch shows only where the follower is.
                let has_advanced =
                    follower.log_end_offset.is_some() && position.log_end_offset != follower.log_end_offset;
                let is_stalled = is_late && !has_advanced;
                follower.stalled_samples = if is_stalled { follower.stalled_samples + 1 } else { 0 };

                // Under full load, the backlog collects at the slowest follower, however small the difference. That
                // follower is always late, but keeps advancing.
                follower.lateness = if is_stalled {
                    MAX_LATENESS.min(follower.lateness + LATE_PENALTY)
                } else {
                    follower.lateness.saturating_sub(1)
                };
            } else {
                follower.stalled_samples = 0;
                follower.lateness = 0;
            }

            follower.log_end_offset = position.log_end_offset;
            self.followers.insert(position.node, follower);
        }
    }

    /// Starts or extends the hold-down of each follower that is at fault.
    fn judge(&mut self, progress: &ReplicationProgress, brokers: &Brokers<'_>, sample: Sample) {
        let Brokers { silent_since, fetched_at, suspects, is_leader_saturated } = brokers;
        for position in &progress.followers {
            let others = || progress.in_sync().filter(|node| *node != position.node).map(|node| &self.followers[&node]);
            let follower = &self.followers[&position.node];

            // A follower whose disk hangs sends a probe every half stall timeout.
            let silent_samples = silent_since.get(&position.node).map_or(0, |since| sample.number - since);
            let is_silent = silent_samples > CONNECTED_SAMPLES;
            if *is_leader_saturated && !is_silent {
                continue;
            }

            // If the link is broken both ways, only the broker with the lower id must evict the other.
            let delay_samples = if is_silent && position.node < progress.leader { SAMPLES_PER_TIMEOUT / 2 } else { 0 };
            let is_stalled = follower.stalled_samples >= SAMPLES_PER_TIMEOUT + delay_samples;
            let is_slow = follower.lateness >= SLOW_LATENESS && others().any(|other| other.lateness <= NORMAL_LATENESS);

            // If the other followers are stalled too, the cause is more likely at the leader.
            // One that has all records may have fallen silent too, without anything to show it in this partition.
            let is_connected = |node| fetched_at.get(&node).is_some_and(|at| sample.number - at <= CONNECTED_SAMPLES);
            let is_working = |node: &NodeId| self.followers[node].is_working() && (!is_silent || is_connected(*node));
            let working = progress.in_sync().filter(|node| *node != position.node).filter(is_working);
            let is_dispensable = 1 + working.count() >= progress.min_kept_isr;
            let is_held = follower.hold_down.is_running(sample.now);

            // Otherwise a transaction would wait for a whole stall timeout at each partition that it gets to.
            let is_known_fault = !is_held
                && follower.stalled_samples >= SUSPECT_SAMPLES
                && others().all(|other| other.stalled_samples == 0);
            let known_symptom =
                suspects.get(&position.node).filter(|symptom| is_known_fault && **symptom != Symptom::Slow);
            if !(is_stalled || is_slow || known_symptom.is_some()) || !(is_held || is_dispensable) {
                continue;
            }

            let follower = self.followers.get_mut(&position.node).expect("every follower has been measured");
            if is_stalled && is_silent {
                follower.symptom = Symptom::Silent;
            } else if is_stalled {
                follower.symptom = Symptom::Stalled;
            } else if !is_held {
                follower.symptom = known_symptom.copied().unwrap_or(Symptom::Slow);
            }

            follower.hold_down.restart(sample.now, sample.timeout_ms);
        }
    }

    /// Returns the followers that are held down, except for those that work and are needed.
    fn excluded(&self, progress: &ReplicationProgress, is_leader_working: bool, sample: Sample) -> Vec<NodeId> {
        let is_held = |it: &Follower| it.hold_down.is_running(sample.now);
        let reliable =
            progress.in_sync().map(|node| &self.followers[&node]).filter(|it| it.is_working() && !is_held(it));
        let has_enough = usize::from(is_leader_working) + reliable.count() >= progress.min_kept_isr;
        let excluded = self.followers.iter().filter(|(_, it)| is_held(it) && (has_enough || !it.is_working()));
        excluded.map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::primitives::time::Mono;
    use crate::replica::FollowerProgress;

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
