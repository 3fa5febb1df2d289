//! The unclean recovery of one partition: the reports so far, and whether they are enough to elect a leader.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::{BrokerEpoch, LeaderEpoch, NodeId};

use super::choice::{Candidate, Choice, LogEnd, ReplicaLog, choose};
use crate::controller::leadership::can_lead;
use crate::metadata::{ELR_VERSION, Image, Partition};
use crate::primitives::time::Mono;

/// What a recovery does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// Elect this replica.
    Elect(NodeId),
    /// The logs have diverged, and only an operator can tell whether this replica has the committed records.
    Dispute(NodeId),
    /// Query where this leader epoch ends in this replica's log.
    Query(NodeId, LeaderEpoch),
    /// The reports are sufficient, but wait until this time in case a missing replica returns.
    WaitUntil(Mono),
    /// Wait for more reports, without a time limit.
    Wait,
}

/// What a broker has reported in one of its broker epochs.
#[derive(Debug)]
struct Report {
    broker_epoch: BrokerEpoch,
    log: ReplicaLog,
    /// Earlier leader epochs, and where each of them ends in the log.
    prefixes: Vec<(LeaderEpoch, LogEnd)>,
}

/// The state of one recovery, valid for a single leader epoch. The partition has no leader in that epoch, so a
/// replica's log can change only if its broker restarts.
#[derive(Debug)]
pub(super) struct PartitionRecovery {
    pub(super) leader_epoch: LeaderEpoch,
    reports: OrdMap<NodeId, Report>,
    /// When the reports became sufficient for an election without the missing replicas.
    sufficient_since: Option<Mono>,
    /// The time since which at least one replica's broker has been available.
    waiting_since: Option<Mono>,
    /// The operator has been warned that the recovery is waiting.
    pub(super) has_warned: bool,
    /// The operator has been asked to elect a leader.
    pub(super) has_disputed: bool,
}

impl PartitionRecovery {
    pub(super) const fn new(leader_epoch: LeaderEpoch) -> Self {
        Self {
            leader_epoch,
            reports: OrdMap::new(),
            sufficient_since: None,
            waiting_since: None,
            has_warned: false,
            has_disputed: false,
        }
    }

    /// Records a broker's report about its log up to `up_to_epoch`.
    pub(super) fn record(&mut self, broker: (NodeId, BrokerEpoch), up_to_epoch: LeaderEpoch, log: ReplicaLog) {
        let (node, broker_epoch) = broker;
        if up_to_epoch == self.leader_epoch {
            self.reports.insert(node, Report { broker_epoch, log, prefixes: Vec::new() });
        } else if let ReplicaLog::Online { end, .. } = log
            && let Some(Report { log: ReplicaLog::Online { .. }, prefixes, .. }) = self.reports.get_mut(&node)
        {
            prefixes.push((up_to_epoch, end));
        } else {
            // The log has gone offline since its first report.
            self.reports.remove(&node);
        }
    }

    /// Drops the reports of brokers that have since been fenced or restarted.
    pub(super) fn drop_stale_reports(&mut self, image: &Image) {
        let is_current = |node, epoch| image.brokers.get(&node).is_some_and(|it| it.is_active() && it.epoch == epoch);
        self.reports.retain(|node, report| is_current(*node, report.broker_epoch));
    }

    /// Returns the replicas that have not reported.
    pub(super) fn missing(&self, partition: &Partition) -> impl Iterator<Item = NodeId> {
        partition.replicas.iter().copied().filter(|node| !self.reports.contains_key(node))
    }

    /// Decides what to do with the reports so far. `timeout_ms` limits the wait for missing replicas; with `None`, the
    /// wait has no limit.
    pub(super) fn next(&mut self, partition: &Partition, image: &Image, now: Mono, timeout_ms: Option<i64>) -> Next {
        let candidates = self.candidates(partition, image);
        if let Some(leader) = unreported_last_leader(partition, &candidates) {
            return Next::Elect(leader);
        }

        let expected = expected_replicas(partition, image);
        let has_all = expected.iter().all(|node| candidates.iter().any(|candidate| candidate.node == *node));
        let has_complete = self.has_complete_log(partition, image);
        let choice = choose(&candidates, self.leader_epoch);

        // Without a report from a replica that had every committed record, the missing replicas may hold the only
        // copies of some committed records.
        let has_half = candidates.len() * 2 >= expected.len();
        let is_sufficient = has_complete && has_half && !self.awaits_last_leader(partition, image);

        let deadline = self.update_deadline(is_sufficient, timeout_ms, now);
        let is_due = has_all || deadline.is_some_and(|deadline| deadline <= now);

        match choice {
            Some(Choice::NeedsPrefix(node, epoch)) => Next::Query(node, epoch),
            // Moving a partition whose log is lost must not give up its records unless the operator says so.
            Some(Choice::Leader(node)) if !has_complete && partition.adding.contains(&node) => Next::Wait,
            Some(Choice::Leader(node)) if is_due => Next::Elect(node),
            Some(Choice::Disputed(node)) if is_due => Next::Dispute(node),
            Some(Choice::Leader(_) | Choice::Disputed(_)) => deadline.map_or(Next::Wait, Next::WaitUntil),
            None => Next::Wait,
        }
    }

    /// Returns whether a replica that had every committed record has reported its log.
    pub(super) fn has_complete_log(&self, partition: &Partition, image: &Image) -> bool {
        let candidates = self.candidates(partition, image);
        candidates.iter().any(|candidate| candidate.was_complete && candidate.log != ReplicaLog::Lost)
    }

    /// Returns whether the last leader's report is missing and indispensable. Without ELR, that leader may have
    /// committed records alone, whatever this controller's `min.insync.replicas` is.
    fn awaits_last_leader(&self, partition: &Partition, image: &Image) -> bool {
        image.feature_level(ELR_VERSION) == 0
            && partition.last_known_elr.first().is_some_and(|leader| !self.reports.contains_key(leader))
    }

    /// Returns when the wait for the missing replicas ends. It runs only while the reports are sufficient, and then
    /// starts over.
    fn update_deadline(&mut self, is_sufficient: bool, timeout_ms: Option<i64>, now: Mono) -> Option<Mono> {
        if is_sufficient && let Some(timeout_ms) = timeout_ms {
            return Some(self.sufficient_since.get_or_insert(now).plus_ms(timeout_ms));
        }

        self.sufficient_since = None;
        None
    }

    /// Updates and returns the time at which a replica became available, or `None` while no replica is available.
    pub(super) fn waiting_since(&mut self, has_available_replica: bool, now: Mono) -> Option<Mono> {
        self.waiting_since = has_available_replica.then(|| self.waiting_since.unwrap_or(now));
        self.waiting_since
    }

    /// Returns the replica with the best log so far, if the comparison is conclusive.
    pub(super) fn best(&self, partition: &Partition, image: &Image) -> Option<NodeId> {
        match choose(&self.candidates(partition, image), self.leader_epoch)? {
            Choice::Leader(node) | Choice::Disputed(node) => Some(node),
            Choice::NeedsPrefix(..) => None,
        }
    }

    /// Describes every replica's log for the operator.
    pub(super) fn describe(&self, partition: &Partition) -> String {
        let line = |node: &NodeId| match self.reports.get(node) {
            Some(Report { log, .. }) => format!("broker {node}: {log}"),
            None => format!("broker {node}: unavailable"),
        };
        partition.replicas.iter().map(line).collect::<Vec<_>>().join("; ")
    }

    /// Returns the replicas that have reported, except those whose log directory has since failed.
    fn candidates(&self, partition: &Partition, image: &Image) -> Vec<Candidate<'_>> {
        let mut candidates = Vec::new();
        for &node in &partition.replicas {
            let Some(Report { log, prefixes, .. }) = self.reports.get(&node) else { continue };
            if *log != ReplicaLog::Lost && !can_lead(image, node, partition) {
                continue;
            }

            let was_complete = was_complete(node, partition);
            let was_last_leader = partition.last_known_elr.first() == Some(&node);
            candidates.push(Candidate { node, log: *log, prefixes, was_complete, was_last_leader });
        }

        // Sort the last leader first, so that it wins a tie. The other replicas may have missed a DeleteRecords
        // request.
        candidates.order_by_key(|candidate| !candidate.was_last_leader);
        candidates
    }
}

/// Returns the replicas that a recovery waits for. A move must not prolong the wait, so this leaves out a replica that
/// is being added, if its broker is down and no committed record depends on it.
fn expected_replicas(partition: &Partition, image: &Image) -> Vec<NodeId> {
    let mut expected = partition.replicas.clone();
    expected
        .retain(|node| !partition.adding.contains(node) || was_complete(*node, partition) || image.is_active(*node));
    expected
}

/// Returns whether a replica had every committed record until its broker shut down.
fn was_complete(node: NodeId, partition: &Partition) -> bool {
    partition.last_known_elr.contains(&node) || partition.eligible_leader_replicas.contains(&node)
}

/// Returns the last leader if it is an Apache Kafka broker and the ELR is empty. Such a broker does not report its log,
/// so the controller elects that broker without comparing logs, as Apache Kafka's controller would.
fn unreported_last_leader(partition: &Partition, candidates: &[Candidate<'_>]) -> Option<NodeId> {
    if !partition.eligible_leader_replicas.is_empty() {
        return None;
    }
    let leader = *partition.last_known_elr.first()?;
    candidates.iter().any(|it| it.node == leader && it.log == ReplicaLog::Unreported).then_some(leader)
}
