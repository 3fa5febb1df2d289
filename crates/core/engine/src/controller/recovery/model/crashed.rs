//! A partition whose replicas have all crashed: what their disks lose, and whom the controller then elects.

use alloc::vec::Vec;

use ottla_protocol::ids::{LeaderEpoch, NodeId};

use super::log::Log;
use super::running::{LEADER, Running};
use crate::controller::recovery::choice::{Candidate, Choice, LogEnd, ReplicaLog, choose};
use crate::replica::Replica;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Disk {
    log: Log,
    was_complete: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Crashed {
    /// In the order of the controller's candidates, which starts with the last leader.
    disks: [Disk; 3],
    leaderless_epoch: u8,
    committed: Log,
}

/// What happens to one disk in the crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    None,
    /// The records from this offset on were not flushed.
    LostTail(u8),
    /// The disk is replaced with its earlier copy.
    Outdated,
}

impl Crashed {
    /// Returns `None` if the disk `at` cannot have this damage.
    pub(super) fn new(running: &Running, at: usize, damage: Damage) -> Option<Self> {
        let mut disks = running.members.map(|member| Disk { log: member.log, was_complete: member.is_in_sync });
        let log = &mut disks[at].log;
        match damage {
            Damage::None => {}
            Damage::LostTail(end) if (log.start..log.end).contains(&end) => log.truncate(end),
            Damage::LostTail(_) => return None,
            Damage::Outdated => *log = running.members[at].copy?,
        }
        for disk in &mut disks {
            disk.log.recover();
        }
        Some(Self { disks, leaderless_epoch: running.epoch + 1, committed: running.committed })
    }

    /// High watermarks are checkpointed only periodically, so any replica may restart with a lower one.
    pub(super) fn with_older_checkpoint(mut self, at: usize) -> Option<Self> {
        let log = &mut self.disks[at].log;
        if log.high_watermark == log.start {
            return None;
        }
        log.high_watermark -= 1;
        Some(self)
    }

    /// The order of the replicas breaks ties.
    pub(super) fn with_followers_swapped(mut self) -> Self {
        self.disks[LEADER + 1..].reverse();
        self
    }

    /// Returns whether the controller elects a log that lacks a committed record, although another log has them all.
    pub(super) fn loses_records(&self) -> bool {
        let is_intact = |disk: &Disk| disk.log.contains(&self.committed);
        if self.disks.iter().all(is_intact) || !self.disks.iter().any(is_intact) {
            return false;
        }
        self.elected().is_some_and(|at| !is_intact(&self.disks[at]))
    }

    /// Returns whether the controller waits for an operator, although no logs have diverged, and every replica knows
    /// that the deleted records were committed.
    pub(super) fn disputes_without_cause(&self) -> bool {
        let deleted_below = self.disks.iter().map(|disk| disk.log.start).max().unwrap();
        let is_comparable = self.disks.iter().all(|disk| disk.log.high_watermark >= deleted_below);
        is_comparable && !self.has_diverged() && self.elected().is_none()
    }

    pub(super) fn has_diverged(&self) -> bool {
        !self.disks.iter().any(|longest| self.disks.iter().all(|disk| longest.log.contains(&disk.log)))
    }

    /// Runs the production comparison on the reports of production replicas. Returns `None` for a dispute.
    pub(super) fn elected(&self) -> Option<usize> {
        let epoch = LeaderEpoch::new(self.leaderless_epoch.into());
        let replicas = self.disks.map(|disk| disk.log.as_follower(self.leaderless_epoch));
        let mut prefixes = [const { Vec::new() }; 3];
        let index = |node: NodeId| usize::try_from(node.get()).unwrap();
        loop {
            let candidates = [0, 1, 2].map(NodeId::new).map(|node| Candidate {
                node,
                log: report(&replicas[index(node)], epoch),
                prefixes: &prefixes[index(node)],
                was_complete: self.disks[index(node)].was_complete,
                was_last_leader: index(node) == LEADER,
            });
            match choose(&candidates, epoch).expect("all logs are online") {
                Choice::Leader(node) => return Some(index(node)),
                Choice::Disputed(_) => return None,
                Choice::NeedsPrefix(node, up_to) => {
                    let known = &mut prefixes[index(node)];
                    assert!(known.iter().all(|(queried, _)| *queried != up_to), "a query is repeated: {self:?}");
                    known.push((up_to, end_up_to(&replicas[index(node)], up_to)));
                }
            }
        }
    }
}

fn report(replica: &Replica, epoch: LeaderEpoch) -> ReplicaLog {
    let committed = Some(LogEnd { epoch: replica.committed_epoch(), offset: replica.high_watermark() });
    ReplicaLog::Online { end: end_up_to(replica, epoch), committed }
}

fn end_up_to(replica: &Replica, epoch: LeaderEpoch) -> LogEnd {
    let (epoch, offset) = replica.written_epoch_end(epoch);
    LogEnd { epoch, offset }
}
