//! Tracks the controller's partition state, as of the newest metadata that any node has applied, and checks these
//! invariants:
//!
//! - `wrong-isr`: the ISR is a subset of the replicas and contains the leader. No ISR member is fenced, unless it is
//!   the only member.
//! - `two-controllers`: no two nodes lead the metadata quorum in the same epoch.
//!
//! Only an active controller changes the ISR, so the newest applied metadata remains authoritative even after the node
//! that applied it exits.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_engine::metadata::{Image, OFFSETS_TOPIC, Partition, SHARE_STATE_TOPIC};
use ottla_protocol::ids::{LeaderEpoch, LogId, Offset, PartitionId, TopicId};

use super::machine::{Machine, host};
use super::{Anomaly, Simulation};
use crate::history::MachineFault;

#[derive(Debug, Default)]
pub(super) struct MetadataTracker {
    /// The end offset of the newest metadata.
    end: Offset,
    partitions: OrdMap<LogId, (Arc<str>, Partition)>,
    /// Each machine's metadata end offset, and whether it changed during the current event.
    applied: Vec<(Offset, bool)>,
    /// Partitions that have had an unclean leader election (KIP-704).
    unclean: OrdSet<LogId>,
    /// Each partition's high watermark just before its leader applied the latest ISR shrink.
    committed_at_shrink: OrdMap<LogId, Offset>,
    /// ISR shrinks that the leader has not applied yet, each with the metadata end offset that includes it.
    unapplied_shrinks: OrdMap<LogId, Offset>,
    /// The machine that led the quorum, by epoch.
    controllers: OrdMap<i32, usize>,
    /// A partition for each time that it got a new replica.
    pub(super) moves: Vec<LogId>,
}

impl MetadataTracker {
    pub(super) fn partition(&self, log: LogId) -> Option<&Partition> {
        self.partitions.get(&log).map(|(_, partition)| partition)
    }

    pub(super) fn topic_of(&self, log: LogId) -> Option<&str> {
        self.partitions.get(&log).map(|(topic, _)| &**topic)
    }

    /// The end offset of the newest metadata that any node has applied.
    pub(super) const fn end(&self) -> Offset {
        self.end
    }

    pub(super) fn has_topic(&self, id: TopicId) -> bool {
        let first = LogId { topic_id: id, partition: PartitionId::new(0) };
        self.partitions.contains_key(&first)
    }

    /// Returns every partition with its topic name.
    pub(super) fn partitions(&self) -> impl Iterator<Item = (LogId, &str, &Partition)> {
        self.partitions.iter().map(|(log, (topic, partition))| (*log, &**topic, partition))
    }

    /// Returns whether a machine applied metadata during the current event. If so, a response that it sent during the
    /// event may be based on older metadata than it has now.
    pub(super) fn is_applying(&self, at: usize) -> bool {
        self.applied.get(at).is_some_and(|(_, has_moved)| *has_moved)
    }

    /// Returns whether a machine has applied the newest metadata.
    pub(super) fn is_up_to_date(&self, at: usize) -> bool {
        self.applied.get(at).is_some_and(|(end, _)| *end == self.end)
    }

    /// Returns whether the partition has had an unclean election, which may have lost committed records.
    pub(super) fn was_unclean(&self, log: LogId) -> bool {
        self.unclean.contains(&log)
    }

    /// Whether an offset was already committed when the ISR of its partition last shrank.
    pub(super) fn was_committed_before_shrink(&self, log: LogId, offset: Offset) -> bool {
        self.committed_at_shrink.get(&log).is_some_and(|committed| offset < *committed)
    }

    /// Returns the machine that most recently led the quorum.
    pub(super) fn controller(&self) -> Option<usize> {
        self.controllers.last_key_value().map(|(_, at)| *at)
    }

    /// Returns the latest epoch in which the quorum had a leader.
    #[cfg(test)]
    pub(super) fn controller_epoch(&self) -> Option<i32> {
        self.controllers.last_key_value().map(|(epoch, _)| *epoch)
    }

    /// Records that a machine became the quorum leader, and checks `two-controllers`.
    pub(super) fn elected(&mut self, epoch: i32, at: usize) -> Option<Anomaly> {
        let first = *self.controllers.entry(epoch).or_insert(at);
        (first != at).then(|| {
            let detail = format!("{} and {} both lead the quorum in epoch {epoch}", host(first), host(at));
            Anomaly { name: "two-controllers", detail }
        })
    }

    /// Updates the state from an image that is newer than any seen before, and checks `wrong-isr`.
    fn update(&mut self, image: &Image, machines: &[Machine]) -> Vec<Anomaly> {
        self.end = image.end_offset;

        let before = std::mem::take(&mut self.partitions);
        let mut found = Vec::new();
        for topic in image.topics.iter() {
            for (number, partition) in topic.iter() {
                let log = LogId { topic_id: topic.id, partition: number };
                if partition.leader_recovery_state != 0 {
                    self.unclean.insert(log);
                }

                if before.get(&log).is_some_and(|(_, before)| may_have_shrunk(before, partition)) {
                    let committed = machines.iter().map(|machine| machine.node_high_watermark(log)).max();
                    self.committed_at_shrink.insert(log, committed.unwrap_or_default());
                    self.unapplied_shrinks.insert(log, image.end_offset);
                }

                let gains_replica =
                    |before: &Partition| partition.replicas.iter().any(|it| !before.replicas.contains(it));
                if before.get(&log).is_some_and(|(_, before)| gains_replica(before)) {
                    self.moves.push(log);
                }

                if !is_valid_isr(partition, image) {
                    let detail = format!("{log} has {partition:?} at metadata offset {}", image.end_offset);
                    found.push(Anomaly { name: "wrong-isr", detail });
                }

                self.partitions.insert(log, (Arc::clone(&topic.name), partition.clone()));
            }
        }

        found
    }

    /// Advances `committed_at_shrink` for leaders that have not applied an ISR shrink yet. As in Apache Kafka
    /// (KIP-497), a leader keeps committing with its former ISR until it learns that the controller has committed a
    /// shrink. The records that it commits in the meantime are on every replica of the former ISR, so acknowledging
    /// them is correct. That includes a leader that has been deposed and does not know it yet.
    fn track_unapplied_shrinks(&mut self, machines: &[Machine]) {
        self.unapplied_shrinks.retain(|log, shrunk_at| {
            let newest_leader = self.partitions.get(log).and_then(|(_, partition)| partition.leader);
            let mut is_unapplied = false;
            for machine in machines {
                let Some(image) = machine.node().map(|node| node.image()) else { continue };
                let known_leader = image.partition(*log).and_then(|partition| partition.leader);
                if image.end_offset < *shrunk_at && [newest_leader, known_leader].contains(&Some(machine.node_id())) {
                    let committed = self.committed_at_shrink.entry(*log).or_default();
                    *committed = machine.node_high_watermark(*log).max(*committed);
                    is_unapplied = true;
                }
            }

            is_unapplied
        });
    }

    /// Returns whether a machine leads a partition according to its own metadata, although the topic has been deleted.
    fn leads_deleted(&self, machine: &Machine, log: LogId) -> bool {
        let known = machine.node().and_then(|node| node.image().partition(log));
        !self.has_topic(log.topic_id) && known.is_some_and(|partition| partition.leader == Some(machine.node_id()))
    }

    /// Returns a fault for each partition that a machine leads according to its own metadata, but not according to the
    /// newest metadata.
    pub(super) fn depositions(&self, machine: &Machine) -> impl Iterator<Item = MachineFault> {
        let image = machine.node().map(|node| node.image()).filter(|image| image.end_offset < self.end);
        let leader = Some(machine.node_id());
        image.into_iter().flat_map(|image| image.topics.iter()).flat_map(move |topic| {
            let led = topic.iter().filter(move |(_, partition)| partition.leader == leader);
            led.map(|(partition, _)| LogId { topic_id: topic.id, partition })
                .filter(move |log| self.partition(*log).is_some_and(|newest| newest.leader != leader))
                .map(|log| match &*topic.name {
                    OFFSETS_TOPIC => MachineFault::DeposedCoordinator,
                    SHARE_STATE_TOPIC => MachineFault::DeposedShareCoordinator,
                    _ => MachineFault::DeposedLeader(log),
                })
        })
    }
}

/// Returns whether the ISR may have shrunk. A node can apply several changes to a partition in one step, so an
/// expansion can hide a shrink. Any jump of more than one partition epoch therefore counts as a possible shrink.
fn may_have_shrunk(before: &Partition, after: &Partition) -> bool {
    after.isr.len() < before.isr.len() || after.partition_epoch.get() > before.partition_epoch.get() + 1
}

fn is_valid_isr(partition: &Partition, image: &Image) -> bool {
    let Partition { isr, replicas, leader, .. } = partition;
    let serves = |node| image.brokers.get(node).is_some_and(|broker| !broker.is_fenced);
    isr.iter().all(|node| replicas.contains(node))
        && leader.is_none_or(|leader| isr.contains(&leader))
        && (isr.len() < 2 || isr.iter().all(serves))
}

impl Simulation {
    /// Updates the tracker with any newly applied metadata.
    pub(super) fn track_metadata(&mut self) {
        self.metadata.applied.resize(self.machines.len(), (Offset::ZERO, false));
        for (machine, applied) in self.machines.iter().zip(&mut self.metadata.applied) {
            let end = machine.node().map_or(Offset::ZERO, |node| node.image().end_offset);
            *applied = (end, end != applied.0);
        }

        for image in self.machines.iter().filter_map(Machine::node).map(|node| node.image()) {
            if image.end_offset > self.metadata.end {
                self.anomalies.extend(self.metadata.update(image, &self.machines));
            }
        }

        self.metadata.track_unapplied_shrinks(&self.machines);
        if self.metadata.applied.iter().any(|(_, has_moved)| *has_moved) {
            for at in 0..self.machines.len() {
                let mut current: Vec<_> = self.metadata.depositions(&self.machines[at]).collect();
                for window in
                    self.history.excuses.record().fault_windows.iter_mut().filter(|window| window.machine == at)
                {
                    use MachineFault::{DeposedCoordinator, DeposedLeader, DeposedShareCoordinator};

                    if let DeposedLeader(log) = window.kind
                        && window.until > self.now
                        && self.metadata.leads_deleted(&self.machines[at], log)
                    {
                        // The deletion of the topic does not end a deposition.
                        current.push(window.kind);
                    }

                    if matches!(window.kind, DeposedLeader(_) | DeposedCoordinator | DeposedShareCoordinator) {
                        window.until = window.until.min(self.now);
                    }
                }

                // This extends the windows that have just been closed.
                current.into_iter().for_each(|fault| self.open_fault_window(at, fault));
            }
        }
    }

    /// Returns the machines that have a replica of a partition.
    pub(super) fn replicas_of(&self, log: LogId) -> Vec<usize> {
        let Some(partition) = self.metadata.partition(log) else { return Vec::new() };
        self.plan.brokers().filter(|at| partition.replicas.contains(&self.plan.node_id(*at))).collect()
    }

    /// Returns the machine that coordinates all groups, and its leader epoch, once that machine knows it.
    pub(super) fn group_coordinator(&self) -> Option<(usize, LeaderEpoch)> {
        let (log, _, newest) = self.metadata.partitions().find(|(_, topic, _)| *topic == OFFSETS_TOPIC)?;
        let at = self.leader_of(log.topic_id, log.partition.get())?;
        let known = self.machines[at].node()?.image().partition(log)?;
        (known.leader_epoch == newest.leader_epoch).then_some((at, newest.leader_epoch))
    }

    /// Returns the machine that leads a partition.
    pub(super) fn leader_of(&self, topic_id: TopicId, partition: i32) -> Option<usize> {
        let log = LogId { topic_id, partition: PartitionId::new(partition) };
        let leader = self.metadata.partition(log)?.leader?;
        self.machines.iter().position(|machine| machine.node_id() == leader)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_quorum_leaders_in_one_epoch_are_detected() {
        let mut tracker = MetadataTracker::default();
        let mut elected = |epoch, at| tracker.elected(epoch, at).map(|anomaly| anomaly.name);
        assert_eq!([elected(1, 0), elected(2, 1), elected(3, 0)], [None; 3]);
        assert_eq!(elected(2, 2), Some("two-controllers"));
    }
}
