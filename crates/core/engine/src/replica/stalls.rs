//! What the detection of stalls reads from a replica, and how it keeps followers out of the ISR (ADR 0032).

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};

use super::Replica;
use super::progress::Advance;
use super::state::acks::Completion;
use super::state::leadership::{FollowerProgress, Leadership};
use crate::interface::effect::Effects;
use crate::interface::event::Events;
use crate::metadata::HostedPartition;
use crate::primitives::disk_progress::{DiskProgress, PendingJob};
use crate::primitives::time::Now;

/// Slowness never leaves a replicated partition with fewer in-sync replicas than this, whatever `min.insync.replicas`
/// is.
const MIN_KEPT_ISR: usize = 2;

/// How far the followers have replicated a leader's log.
#[derive(Debug)]
pub(crate) struct ReplicationProgress {
    pub(crate) leader: NodeId,
    pub(crate) log_end_offset: Offset,
    pub(crate) high_watermark: Offset,
    /// See [`Replica::min_kept_isr`].
    pub(crate) min_kept_isr: usize,
    pub(crate) followers: Vec<FollowerProgress>,
}

impl ReplicationProgress {
    /// Returns the followers in the ISR.
    pub(crate) fn in_sync(&self) -> impl Iterator<Item = NodeId> {
        self.followers.iter().filter(|it| it.is_in_sync).map(|it| it.node)
    }
}

impl Replica {
    /// Returns the state of the log's disk jobs, or `None` if the log is unusable or has no log directory yet.
    pub(crate) fn disk_progress(&self) -> Option<DiskProgress> {
        if self.offline_reason().is_some() {
            return None;
        }

        let committable_offset = self.committable_offset();
        let pending = if self.is_opening() {
            Some(PendingJob::Open)
        } else if self.is_truncating() {
            Some(PendingJob::Truncation)
        } else if committable_offset < self.next_offset() && !self.is_reopening() {
            Some(PendingJob::Write)
        } else {
            None
        };
        Some(DiskProgress { log_dir: self.log_dir?, pending, position: committable_offset.get() })
    }

    /// Returns the followers' progress, or `None` unless this replica is an online leader.
    pub(crate) fn replication_progress(&self) -> Option<ReplicationProgress> {
        let leadership = self.role.leadership()?;
        self.is_online().then(|| ReplicationProgress {
            leader: self.role.node(),
            log_end_offset: self.log_end_offset(),
            high_watermark: self.high_watermark(),
            min_kept_isr: self.min_kept_isr(),
            followers: leadership.progress().collect(),
        })
    }

    /// Returns the ISR size below which no slow or stalled follower is removed, and no slow leader withdraws.
    pub(crate) fn min_kept_isr(&self) -> usize {
        // A partition with one replica must not wait for the target of its move.
        self.min_isr().max(self.replication().min_isr(MIN_KEPT_ISR))
    }

    /// Returns the ISR size below which the partition needs a replica that is held down.
    pub(crate) fn min_isr_without_one(&self) -> usize {
        self.min_isr().max(MIN_KEPT_ISR.min(self.replica_count() - 1))
    }

    /// Returns the followers that this leader keeps out of the ISR, in order.
    pub(crate) fn excluded_followers(&self) -> impl Iterator<Item = NodeId> {
        self.role.leadership().into_iter().flat_map(Leadership::excluded)
    }

    /// Keeps exactly these followers out of the ISR. The high watermark waits for a member until it has been removed.
    pub(crate) fn exclude_followers(
        &mut self,
        nodes: &[NodeId],
        now: Now,
        done: &mut impl Extend<Completion>,
        effects: &mut Effects,
        events: &mut Events<'_>,
    ) -> Advance {
        if let Some(leadership) = self.role.leadership_mut() {
            leadership.exclude(nodes);
        }
        self.maybe_advance_high_watermark(now, done, effects, events)
    }

    /// Records whether this leader [is isolated](Self::is_isolated). If so, fails the producers that wait for it.
    pub(crate) fn set_isolated(&mut self, is_isolated: bool, done: &mut impl Extend<Completion>) {
        if let Some(leadership) = self.role.leadership_mut() {
            leadership.is_isolated = is_isolated;
        }
        if self.is_isolated() {
            self.waiters.fail_replicating_producers(ErrorCode::NotLeaderOrFollower, done);
            self.acknowledge(done);
        }
    }

    /// Returns whether this leader can neither commit a record nor shrink its ISR. It then probably has a successor,
    /// which only the other brokers know.
    pub(crate) fn is_isolated(&self) -> bool {
        self.role.leadership().is_some_and(|it| it.is_isolated)
    }

    /// Returns the leader if the new state `hosted` only removes this follower from that leader's ISR.
    pub(crate) fn evicting_leader(&self, hosted: &HostedPartition) -> Option<NodeId> {
        let is_evicted = self.role.is_in_sync() && !hosted.isr.contains(&self.role.node());
        if is_evicted && hosted.leader == self.leader() { hosted.leader } else { None }
    }
}
