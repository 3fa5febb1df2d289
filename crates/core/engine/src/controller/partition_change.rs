//! Computes a partition's next leader, ISR and ELR (eligible leader replicas, KIP-966).
//!
//! The first rule that applies selects the leader:
//!
//! - If the current leader is in the ISR and can lead, it stays the leader. A preferred election instead picks the
//!   first replica, if that replica is in the ISR and can lead.
//! - If other ISR members can lead, the first of them in assignment order is elected.
//!   Only the members with the best [`LeaderRank`] count, but a leader gives way to them only if it is in maintenance.
//! - If the ISR is empty, the first ELR member that can lead is elected and becomes the only ISR member.
//! - If the ISR is empty and no ELR member can lead, the replica chosen by [unclean recovery](super::recovery) is
//!   elected. If the partition has only one replica and that replica is in the last known ELR, it is elected without a
//!   recovery.
//! - If the topic allows unclean elections, any replica that can lead is elected, preferably from the last known ELR.
//! - Otherwise the partition has no leader.
//!
//! A replica joins the ELR if it is removed from the ISR and fewer than `min.insync.replicas` members remain. No record
//! can be committed from then on, so the replica still has every committed record. An unclean shutdown moves a replica
//! to the last known ELR. Such a replica had every committed record, but may have lost the records that it had not
//! flushed.
//!
//! If ELR is disabled, the brokers may disagree on `min.insync.replicas`, so no replica outside the ISR is known to be
//! complete. The last member then stays in the ISR, until it returns from an unclean shutdown. Replicas that would have
//! joined the ELR join the last known ELR, from which they are elected only after their logs have been compared.

use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_config::replication::MinInsyncReplicas;
use ottla_extension::loss::LossCause;
use ottla_extension::status::{BrokerStatus, LeaderRank};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::PartitionChangeRecord;
use ottla_protocol::wire::UnknownTags;

use crate::metadata::{NO_LEADER, Partition, mark_chosen_factor, node_ids_to_wire};

/// The normal leader recovery state (KIP-704).
pub(super) const RECOVERED: i8 = 0;
/// The leader recovery state after an unclean election.
pub(super) const RECOVERING: i8 = 1;

/// Which replica an election prefers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Preference {
    /// The current leader.
    Leader,
    /// The first replica in the assignment.
    FirstReplica,
    /// The first replica even if its broker is suspect, because an operator has requested it.
    RequestedFirstReplica,
    /// The replica with the best log, used only if no ISR or ELR member can lead.
    BestLog(NodeId),
    /// The same, if that log contains the log of a replica that had every committed record.
    CompleteLog(NodeId),
}

/// The settings and constraints for one partition change.
pub(super) struct Rules<'a> {
    /// The topic's `min.insync.replicas`.
    pub(super) min_insync_replicas: MinInsyncReplicas,
    /// The topic's `unclean.leader.election.enable`.
    pub(super) allows_unclean: bool,
    /// Whether ELR is enabled. If not, the last replica stays in the ISR.
    pub(super) has_eligible_replicas: bool,
    pub(super) preference: Preference,
    /// Returns whether a broker is active and its replica is online.
    pub(super) can_lead: &'a dyn Fn(NodeId) -> bool,
    /// Returns a broker's status.
    pub(super) status: &'a dyn Fn(NodeId) -> BrokerStatus,
    /// A replica whose broker is leaving the ISR.
    pub(super) leaving: Option<NodeId>,
    /// A replica that may have lost records that it had acknowledged.
    pub(super) unclean: Option<NodeId>,
    /// Returns whether a replica that has crashed may have lost committed records with its page cache.
    pub(super) commits_unflushed: &'a dyn Fn() -> bool,
}

/// The result of an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Election {
    /// A member of the ISR leads.
    InSync(NodeId),
    /// The ISR is empty, and a member of the ELR leads. It has every committed record.
    Eligible(NodeId),
    /// A replica leads that may lack committed records.
    Unclean(NodeId),
    NoLeader,
}

/// Returns the record that moves a partition to its next state, or `None` if nothing changes.
///
/// `next` holds the target ISR and replicas. The leader, ELR and last known ELR are derived from them.
pub(super) fn change(before: &Partition, mut next: Partition, rules: &Rules<'_>) -> Option<PartitionChangeRecord> {
    complete_reassignment(&mut next, rules.min_insync_replicas);

    // Record where the replicas that leave the ISR stand. The election depends on that.
    next.eligible_leader_replicas = eligible(before, &next, rules);
    next.last_known_elr = next_last_known_elr(before, &next, rules);
    if next.isr.is_empty() && !rules.has_eligible_replicas {
        next.isr = last_isr_members(before, &next, rules);
    }

    let election = elect(&next, rules);
    if let Some(cause) = possible_loss(&next, election, rules) {
        next.losses.expect(next.leader_epoch.next(), cause);
    }

    install_leader(&mut next, election);
    prune_candidates(&mut next, rules);
    remember_last_leader(before, &mut next, rules);

    assert!(next.leader.is_none_or(|leader| next.isr.contains(&leader)), "{election:?} is outside the ISR: {next:?}");
    build_change_record(before, &next)
}

/// Removes the entries of the ELR and the last known ELR that the election has made obsolete.
fn prune_candidates(next: &mut Partition, rules: &Rules<'_>) {
    if can_commit(next, rules) {
        next.eligible_leader_replicas.clear();
        next.last_known_elr.clear();
    }

    next.last_known_elr.retain(|node| !next.isr.contains(node));

    // A former leader in the ELR is listed twice only while there is no leader, as in Apache Kafka.
    if next.leader.is_some() {
        next.last_known_elr.retain(|node| !next.eligible_leader_replicas.contains(node));
    }
}

/// If the ISR has become empty, puts the last leader at the front of the last known ELR, even if that replica is still
/// in the ELR. Apache Kafka's controller expects it there.
fn remember_last_leader(before: &Partition, next: &mut Partition, rules: &Rules<'_>) {
    let last_member = rules.leaving.filter(|node| before.isr == [*node]);
    let Some(last_leader) = before.leader.or(last_member) else { return };

    if next.isr.is_empty() && next.replicas.contains(&last_leader) {
        next.last_known_elr.retain(|node| *node != last_leader);
        next.last_known_elr.insert(0, last_leader);
    }
}

fn can_commit(partition: &Partition, rules: &Rules<'_>) -> bool {
    partition.leader.is_some() && partition.isr.len() >= min_isr(partition, rules)
}

/// Returns the replicas that stay in an ISR that would otherwise be empty, if ELR is disabled.
fn last_isr_members(before: &Partition, next: &Partition, rules: &Rules<'_>) -> Vec<NodeId> {
    let mut members: Vec<NodeId> = before.isr.iter().copied().filter(|node| next.replicas.contains(node)).collect();
    // A replica that may have lost records must not be elected before its log has been compared with the others.
    if members.len() > 1 || (rules.unclean.is_some() && next.replicas.len() > 1) {
        members.retain(|node| Some(*node) != rules.leaving);
    }
    members
}

/// Returns the last known ELR: the replicas that left the ISR or the ELR because they may have lost records, provided
/// that nothing has been committed since.
fn next_last_known_elr(before: &Partition, next: &Partition, rules: &Rules<'_>) -> Vec<NodeId> {
    // If the partition was able to commit records, its previous last known ELR is stale, so discard it. A stale list
    // can come from Apache Kafka's controller, which does not clear the list when the ISR grows.
    let mut known = if can_commit(before, rules) { Vec::new() } else { next.last_known_elr.clone() };

    let mut joining = Vec::new();
    if let Some(node) = rules.unclean
        && (before.isr.contains(&node) || before.eligible_leader_replicas.contains(&node))
    {
        joining.push(node);
    }

    // If ELR is disabled, this list takes the replicas that would have joined the ELR.
    if !rules.has_eligible_replicas && next.isr.len() < min_isr(next, rules) {
        joining.extend(before.isr.iter().filter(|node| !next.isr.contains(node)));
    }

    for node in joining {
        if !known.contains(&node) {
            known.push(node);
        }
    }

    known.retain(|node| next.replicas.contains(node));
    known
}

/// Completes a reassignment if its new replicas are in sync, and the partition can do without the old ones (KIP-455).
pub(super) fn complete_reassignment(next: &mut Partition, min_insync_replicas: MinInsyncReplicas) {
    if !next.is_reassigning() || !next.adding.iter().all(|node| next.isr.contains(node)) {
        return;
    }

    let stays = |node: &NodeId| !next.removing.contains(node);
    let isr: Vec<NodeId> = next.isr.iter().copied().filter(stays).collect();
    let replicas = next.replicas.iter().copied().zip(next.directories.iter().copied());
    let (replicas, directories) = replicas.filter(|(node, _)| stays(node)).unzip();
    let completed = Partition { replicas, directories, isr, adding: Vec::new(), removing: Vec::new(), ..next.clone() };

    if can_complete(next, &completed, min_insync_replicas) {
        *next = completed;
    }
}

/// Returns whether a move can end although some of the replicas that it keeps may be out of sync (KAFKA-19975).
fn can_complete(moving: &Partition, completed: &Partition, min_insync_replicas: MinInsyncReplicas) -> bool {
    // A replica that is removed without a replacement may be all that stands in for the missing ones.
    let lowers_replication_factor = moving.adding.len() < moving.removing.len();
    if completed.isr.is_empty() || (lowers_replication_factor && completed.isr.len() < completed.replicas.len()) {
        return false;
    }

    // Unlike in Apache Kafka, the completion neither causes nor prolongs an outage.
    let shortfall = |partition: &Partition| partition.replication().isr_shortfall(min_insync_replicas);
    shortfall(completed) <= shortfall(moving)
}

fn min_isr(partition: &Partition, rules: &Rules<'_>) -> usize {
    partition.replication().min_isr(rules.min_insync_replicas)
}

/// Returns the ELR that results from changing the ISR to `next.isr`.
fn eligible(before: &Partition, next: &Partition, rules: &Rules<'_>) -> Vec<NodeId> {
    if next.isr.len() >= min_isr(next, rules) {
        return Vec::new();
    }

    let mut eligible = before.eligible_leader_replicas.clone();
    if rules.has_eligible_replicas {
        eligible.extend(&before.isr);
    }

    eligible.retain(|node| next.replicas.contains(node) && !next.isr.contains(node) && Some(*node) != rules.unclean);
    eligible.order();
    eligible.dedup();
    eligible
}

/// Applies the rules in the module's documentation.
fn elect(next: &Partition, rules: &Rules<'_>) -> Election {
    if let Some(leader) = in_sync_leader(next, rules) {
        return Election::InSync(leader);
    }

    if next.isr.is_empty() {
        let mut eligible = next.replicas.iter().filter(|node| next.eligible_leader_replicas.contains(node));
        if let Some(leader) = eligible.find(|node| (rules.can_lead)(**node)) {
            return Election::Eligible(*leader);
        }
    }

    unclean_leader(next, rules).map_or(Election::NoLeader, Election::Unclean)
}

/// Returns why the elected replica may lack committed records, if it may (ADR 0044).
fn possible_loss(next: &Partition, election: Election, rules: &Rules<'_>) -> Option<LossCause> {
    let Election::Unclean(leader) = election else { return None };

    let was_complete = next.last_known_elr.contains(&leader) || rules.preference == Preference::CompleteLog(leader);
    if !was_complete {
        return Some(LossCause::UncleanElection);
    }
    (rules.commits_unflushed)().then_some(LossCause::Unflushed)
}

fn install_leader(next: &mut Partition, election: Election) {
    match election {
        Election::InSync(leader) => next.leader = Some(leader),
        Election::Eligible(leader) => {
            next.leader = Some(leader);
            next.isr = Vec::from([leader]);
            next.eligible_leader_replicas.retain(|node| *node != leader);
        }
        Election::Unclean(leader) => {
            next.leader = Some(leader);
            next.isr = Vec::from([leader]);
            next.eligible_leader_replicas.clear();
            next.last_known_elr.clear();
            next.leader_recovery_state = RECOVERING;
        }
        Election::NoLeader => next.leader = None,
    }
}

/// Picks a leader from the ISR, if a member can lead.
fn in_sync_leader(partition: &Partition, rules: &Rules<'_>) -> Option<NodeId> {
    let is_candidate = |node: &NodeId| partition.isr.contains(node) && (rules.can_lead)(*node);
    let rank = |node: NodeId| (rules.status)(node).leader_rank();
    let best = partition.replicas.iter().copied().filter(is_candidate).min_by_key(|node| rank(*node))?;

    if let Some(first) = partition.replicas.first().copied().filter(is_candidate) {
        let is_preferred = match rules.preference {
            Preference::FirstReplica => first == best,
            Preference::RequestedFirstReplica => first == best || rank(first) == LeaderRank::Suspect,
            Preference::Leader | Preference::BestLog(_) | Preference::CompleteLog(_) => false,
        };
        if is_preferred {
            return Some(first);
        }
    }

    // A stalled leader hands over by itself, under the conditions of ADR 0032.
    let Some(leader) = partition.leader.filter(is_candidate) else { return Some(best) };
    let gives_way = (rules.status)(leader).is_in_maintenance && rank(best) < rank(leader);
    Some(if gives_way { best } else { leader })
}

/// Picks a leader that may lack committed records, if the rules allow one.
fn unclean_leader(next: &Partition, rules: &Rules<'_>) -> Option<NodeId> {
    if let Preference::BestLog(node) | Preference::CompleteLog(node) = rules.preference
        && (rules.can_lead)(node)
    {
        return Some(node);
    }

    let first_available = |nodes: &[NodeId]| nodes.iter().copied().find(|node| (rules.can_lead)(*node));
    let may_be_incomplete = rules.allows_unclean || next.replicas.len() == 1;
    if may_be_incomplete && let Some(node) = first_available(&next.last_known_elr) {
        return Some(node);
    }

    if rules.allows_unclean { first_available(&next.replicas) } else { None }
}

/// Builds a record from the changed fields, or returns `None` if there are none.
///
/// Setting the leader field bumps the leader epoch. The field is set when the leader changes, and also when a replica
/// is removed from the assignment, to fence that replica's fetches.
fn build_change_record(before: &Partition, next: &Partition) -> Option<PartitionChangeRecord> {
    let changed = |before: &[NodeId], next: &[NodeId]| (before != next).then(|| node_ids_to_wire(next));
    let has_lost_replica = before.replicas.iter().any(|node| !next.replicas.contains(node));

    let mut tags = if before.losses == next.losses { UnknownTags::NONE } else { next.losses.to_fields() };
    if next.has_chosen_factor && !before.has_chosen_factor {
        mark_chosen_factor(&mut tags);
    }

    let unchanged = PartitionChangeRecord::default();
    let record = PartitionChangeRecord {
        isr: changed(&before.isr, &next.isr),
        leader: if before.leader != next.leader || has_lost_replica {
            next.leader.map_or(NO_LEADER, NodeId::get)
        } else {
            unchanged.leader
        },
        replicas: changed(&before.replicas, &next.replicas),
        removing_replicas: changed(&before.removing, &next.removing),
        adding_replicas: changed(&before.adding, &next.adding),
        leader_recovery_state: if before.leader_recovery_state == next.leader_recovery_state {
            unchanged.leader_recovery_state
        } else {
            next.leader_recovery_state
        },
        directories: (before.directories != next.directories).then(|| next.directories.clone()),
        eligible_leader_replicas: changed(&before.eligible_leader_replicas, &next.eligible_leader_replicas),
        last_known_elr: changed(&before.last_known_elr, &next.last_known_elr),
        unknown_tagged_fields: tags,
        ..Default::default()
    };
    (record != unchanged).then_some(record)
}
