//! Applies assignment changes. This happens only inside `poll` or `receive` and after `close`, when the application is
//! not processing records.

use alloc::vec::Vec;
use core::mem;

use ottla_protocol::ErrorCode;

use super::Consumer;
use super::event::ConsumerEvent;
use super::member::{Phase, Target};
use super::partition::Partition;
use crate::topic::TopicPartition;

/// Whether the application gets a chance to act before its partitions are revoked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Revocation {
    Immediate,
    /// One poll reports [`ConsumerEvent::Revoking`], and the next poll revokes.
    Announced,
}

impl Consumer {
    pub(super) fn advance_rebalance(&mut self, revocation: Revocation) {
        self.drop_lost_partitions();
        if let Some(target) = self.member.target.take() {
            if !self.commit_and_revoke(&target, revocation) {
                self.member.target = Some(target);
                return;
            }

            self.partitions.add(target.into_iter().map(|(name, id)| (name, Partition::new(id.unwrap_or_default()))));
            self.events.push_back(ConsumerEvent::Assigned { partitions: self.partitions.names().cloned().collect() });
        }

        if self.member.awaits_join() && (!self.config.is_eager() || self.commit_and_revoke(&Target::new(), revocation))
        {
            // Only a stable member rejoins immediately. A member that was removed from the group keeps its backoff.
            if self.member.is_stable() {
                self.member.next_request_us = 0;
            }

            self.member.phase = Phase::Joining;
            self.member.request = None;
            self.member.needs_join = false;
        }
    }

    /// Commits, revokes, leaves and disconnects, in that order. Steps not completed within `request.timeout.ms` are
    /// skipped.
    pub(super) fn continue_closing(&mut self, since_us: u64) {
        let is_timed_out = self.network.clock.has_elapsed(since_us, self.config.client.request_timeout_ms);
        if is_timed_out {
            self.fail_commits(ErrorCode::RequestTimedOut);
        }

        self.close_sessions();
        self.drop_lost_partitions();

        if self.commit_and_revoke(&Target::new(), Revocation::Immediate) && self.member.commits.is_empty() {
            self.leave_group("the consumer is closing");
            if is_timed_out || self.leave.is_none() {
                self.network.close();
            }
        }
    }

    fn drop_lost_partitions(&mut self) {
        if mem::take(&mut self.member.is_lost) && self.partitions.len() > 0 {
            let partitions = self.partitions.remove(|_| true);
            self.events.push_back(ConsumerEvent::Revoked { partitions, is_lost: true });
        }
    }

    /// Revokes all partitions not in `keep`. Returns false if the revocation has to wait: either the application has
    /// only just been notified of it, or offset commits that the next owner must see are still pending.
    fn commit_and_revoke(&mut self, keep: &Target, revocation: Revocation) -> bool {
        let is_kept =
            |name, partition: &Partition| keep.get(name).is_some_and(|id| id.is_none_or(|id| id == partition.topic_id));
        let surplus = self.partitions.iter().filter(|(name, it)| !is_kept(*name, it));
        let partitions: Vec<TopicPartition> = surplus.map(|(name, _)| name.clone()).collect();
        if revocation == Revocation::Announced && partitions != self.member.announced {
            self.member.announced.clone_from(&partitions);
            if !partitions.is_empty() {
                // Restart any revocation in progress, so that the next poll auto-commits again. The application may
                // move its positions while it handles this event.
                self.member.is_revoking = false;
                self.events.push_back(ConsumerEvent::Revoking { partitions });
                return false;
            }
        }

        if !partitions.is_empty() && !self.member.is_revoking {
            self.auto_commit();
        }
        self.member.is_revoking = !partitions.is_empty() && !self.member.commits.is_empty();

        if !partitions.is_empty() && !self.member.is_revoking {
            self.partitions.remove(|name| partitions.binary_search(name).is_ok());
            self.member.announced.clear();
            self.events.push_back(ConsumerEvent::Revoked { partitions, is_lost: false });
            self.announce_change();
        }

        !self.member.is_revoking
    }

    /// Schedules a rejoin or an immediate heartbeat to report a changed subscription or assignment.
    pub(super) fn announce_change(&mut self) {
        if !self.joins_group() {
            return;
        }

        if self.config.is_classic() || matches!(self.member.phase, Phase::Unjoined) {
            self.member.needs_join = true;
        } else {
            self.member.needs_heartbeat = true;
        }
    }
}
