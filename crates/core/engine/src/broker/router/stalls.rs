//! Acts on the [`stalls`](crate::broker::replication::stalls) that a sample has found.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, NodeId};

use super::Broker;
use crate::config::NodeConfig;
use crate::context::Context;
use crate::interface::event::StallKind;
use crate::primitives::disk_progress::{PendingJob, ReadId, ReadInFlight};
use crate::replica::{Advance, Replica};

impl Broker {
    /// Returns whether the metadata log hangs, if that has been checked since the last call.
    pub(crate) const fn take_metadata_log_verdict(&mut self) -> Option<bool> {
        self.stalls.take_metadata_log_verdict()
    }

    /// Returns the path of a log directory that hangs, and whether waiting for it any longer is futile.
    pub(crate) fn hung_log_dir<'a>(&self, config: &'a NodeConfig) -> Option<(&'a str, bool)> {
        let (log_dir, is_lasting) = self.stalls.longest_hang()?;
        Some((self.log_dirs.path(log_dir, config), is_lasting))
    }

    pub(super) fn check_stalls(&mut self, cx: &mut Context<'_>) {
        self.propagate_replica_changes();
        let mut reads = self.fetches.reads_in_flight();
        for log in self.coordinators.logs_being_read() {
            reads.push(ReadInFlight { id: ReadId::Load(log), job: PendingJob::Load, logs: vec![log], follower: None });
        }

        let verdict = self.stalls.sample(reads, &self.shared, &self.fetchers, &self.log_dirs, cx);
        // The response would otherwise keep a follower or a consumer from its other partitions.
        for ticket in verdict.obsolete_reads {
            self.fetches.abandon_read(ticket, &self.shared.replicas, cx);
        }

        if let Some(followers) = verdict.lost_followers {
            self.update_isolation(&followers, cx);
        }

        if self.is_stopping() {
            return;
        }

        let has_failover = cx.config.replication.has_stall_failover;
        for (log, followers) in verdict.exclusions {
            self.exclude_followers(log, if has_failover { followers } else { Vec::new() }, cx);
        }
        self.restore_recovered_replicas(cx);

        // Without a controller, a handover would take effect at some later time, when the stall may be over.
        if has_failover && self.stalls.is_stalled() && !cx.may_be_fenced {
            self.hand_over_stalled_leaders(cx);
        }
        self.withdrawals().send_assignments(cx);
    }

    fn exclude_followers(&mut self, log: LogId, mut followers: Vec<NodeId>, cx: &mut Context<'_>) {
        let Some(replica) = self.shared.replicas.get(log) else { return };

        // A leader without a controller is itself the suspect. Its request could still arrive, and remove a replica
        // that the partition needs once this broker has been fenced.
        let may_remove = |node| !cx.may_be_fenced && !self.stalls.needs_for_handover(node);
        followers.retain(|node| may_remove(*node) || !replica.isr().contains(node));

        let has_member_to_remove = followers.iter().any(|node| replica.isr().contains(node));
        if !replica.excluded_followers().eq(followers.iter().copied()) {
            self.with_replica(log, cx, |replica, done, cx| {
                (replica.exclude_followers(&followers, cx.now, done, cx.effects, &mut cx.events), None)
            });
            self.check_low_watermark(log, cx);
        }

        if has_member_to_remove {
            self.isr.maybe_propose(log, &mut self.shared, cx);
        }
    }

    /// Makes the leaders that depend on these followers send their clients away. A broker that cannot reach the
    /// controller does not learn that it has been fenced, so a silent follower is the only sign of a successor.
    fn update_isolation(&mut self, lost_followers: &[NodeId], cx: &mut Context<'_>) {
        self.verifier.give_up_on(lost_followers, cx.image);
        let mut changes = Vec::new();
        for replica in self.shared.replicas.iter() {
            let is_isolated = replica.isr().iter().any(|node| lost_followers.contains(node));
            if is_isolated != replica.is_isolated() {
                changes.push((replica.log, is_isolated));
            }
        }

        for (log, is_isolated) in changes {
            self.with_replica(log, cx, |replica, done, _| {
                replica.set_isolated(is_isolated, done);
                (Advance::default(), None)
            });
        }
    }

    fn hand_over_stalled_leaders(&mut self, cx: &mut Context<'_>) {
        let mut handovers = Vec::new();
        for leader in self.shared.replicas.iter().filter(|replica| replica.has_followers()) {
            let Some(kind) = self.stalls.reason_to_hand_over(leader, cx.config.node_id) else { continue };
            let min_remaining = min_remaining_isr(kind, leader);
            if leader.isr().len() > min_remaining {
                handovers.push((leader.log, kind, min_remaining));
            }
        }

        for (log, kind, min_remaining) in handovers {
            self.withdrawals().hand_over_stalled_replica(log, kind, min_remaining, cx);
        }
    }

    /// Restores the replicas whose hold-down has expired, and those that their partitions need.
    fn restore_recovered_replicas(&mut self, cx: &mut Context<'_>) {
        let mut recovered = Vec::new();
        for (log, kind) in self.withdrawals.stalled() {
            let (Some(replica), Some(partition)) = (self.shared.replicas.get(log), cx.image.partition(log)) else {
                continue;
            };
            let Some(log_dir) = replica.log_dir() else { continue };
            let is_held =
                cx.config.replication.has_stall_failover && self.stalls.is_held_down(kind, log_dir, cx.now.mono);

            // A hung replica could rejoin the ISR of an idle partition, and would then block the next write.
            let is_needed = partition.isr.len() < replica.min_isr_without_one() && !self.stalls.is_hung(log_dir);
            if !is_held || is_needed {
                recovered.push(log);
            }
        }

        for log in recovered {
            self.withdrawals().restore(log, cx);
        }
    }
}

/// Returns how many in-sync replicas must remain if a leader withdraws because of `kind`.
fn min_remaining_isr(kind: StallKind, leader: &Replica) -> usize {
    match kind {
        StallKind::HungLogDir => leader.min_isr().max(1),
        // No follower gets any records, so the ISR is in effect down to this leader. It may already have removed the
        // follower that was disconnected first, and that follower can reach the successor.
        StallKind::Unreachable => 1,
        StallKind::Slow | StallKind::BrokenLink | StallKind::Follower => leader.min_kept_isr(),
    }
}
