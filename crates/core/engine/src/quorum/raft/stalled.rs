//! A member whose disk hangs (ADR 0032).
//!
//! Such a member can promise nothing: it neither leads nor stands for election, and its votes wait for the disk. But
//! its broker must keep learning who leads which partition. So the member follows the log in memory. It fetches without
//! a replica id, so that no leader counts it toward a majority, and takes only committed records, so that it never has
//! to truncate what it has not written. Its appends wait in the log's queue until the disk works again.

use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::follower::FetchState;
use super::{Raft, Role};
use crate::primitives::disk_progress::{DiskProgress, PendingJob};
use crate::primitives::time::Now;

/// The most records that wait in memory for a hung disk. Beyond that, the member stops following the log.
const MAX_UNWRITTEN_RECORDS: u64 = 200_000;

/// The completed disk jobs, and what the node has concluded from them.
#[derive(Debug, Default)]
pub(super) struct DiskState {
    /// The number of completed jobs, without flushes.
    pub(super) completed_jobs: i64,
    pub(super) completed_flushes: i64,
    pub(super) is_stalled: bool,
}

impl Raft {
    /// Returns the state of the log's queue and that of its flush, once the log is open.
    pub(crate) fn disk_progress(&self) -> Option<[DiskProgress; 2]> {
        let log_dir = self.log.directory()?;
        let has_queued_jobs = self.pending_state_writes > 0 || self.log.has_queued_jobs();
        let pending_job = has_queued_jobs.then_some(PendingJob::Write);

        let pending_flush = self.log.is_flushing().then_some(PendingJob::MetadataFlush);
        Some([
            DiskProgress { log_dir, pending: pending_job, position: self.disk.completed_jobs },
            DiskProgress { log_dir, pending: pending_flush, position: self.disk.completed_flushes },
        ])
    }

    /// Records whether the disk hangs.
    pub(crate) fn set_stalled(&mut self, is_stalled: bool, now: Now) {
        let has_begun = is_stalled && !self.disk.is_stalled;
        self.disk.is_stalled = is_stalled;

        // A fetch that counts as sent may be waiting for `quorum-state`.
        if has_begun
            && let Role::Follower(follower) = &mut self.role
            && matches!(follower.fetch_state, FetchState::Writing(_) | FetchState::Sent(_))
        {
            follower.fetch_state = FetchState::Due(now.mono);
        }

        if has_begun && let Role::Unattached(unattached) = &mut self.role {
            unattached.retry_at(now.mono);
        }
    }

    /// Records another member's hung disk for DescribeQuorum. Clients cannot request a dedicated controller's problems.
    pub(super) fn record_hung_disk(&mut self, now: Now, node: NodeId) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the leader epoch was checked") };
        if let Some((_, progress)) = leader.replicas.iter_mut().find(|(key, it)| key.id == node && it.is_voter()) {
            progress.stalled_until = Some(now.mono.plus_ms(self.setup.timeouts.fetch_ms));
        }
    }

    /// Returns whether a leader must resign because of its disk. The other voters must be a majority without it, and
    /// the requests that make them elect a successor must not wait for `quorum-state`.
    pub(super) fn must_resign_for_stall(&self) -> bool {
        self.disk.is_stalled && self.pending_state_writes == 0 && self.voters.current().len() > self.majority()
    }

    /// Returns whether the disk has yet to drop batches that this member has dropped. A member that follows the log in
    /// memory delivers their successors meanwhile.
    pub(crate) fn is_truncating(&self) -> bool {
        !self.log.is_stable()
    }

    /// Returns whether this member may send a Fetch from its log end offset.
    pub(super) fn may_fetch(&self) -> bool {
        self.is_persisted(self.log.end_offset()) || self.follows_in_memory()
    }

    pub(super) fn follows_in_memory(&self) -> bool {
        self.disk.is_stalled && self.log.end_offset().distance_from(self.log.written_offset()) < MAX_UNWRITTEN_RECORDS
    }

    /// Returns the offset below which fetched records may be appended, if there is such a limit.
    pub(super) fn append_limit(&self, leader_high_watermark: Option<Offset>) -> Option<Offset> {
        if self.is_persisted(self.log.end_offset()) { None } else { Some(leader_high_watermark.unwrap_or_default()) }
    }

    /// Returns whether a request may be sent although a write of `quorum-state` is pending.
    pub(super) const fn may_send_early(&self, request: &RequestBody) -> bool {
        self.disk.is_stalled && matches!(request, RequestBody::Fetch(it) if it.replica_state.replica_id < 0)
    }

    /// Returns whether a response may be sent although a write of `quorum-state` is pending. A member that does not
    /// lead promises something only when it votes.
    pub(super) const fn may_respond_early(&self, response: &ResponseBody) -> bool {
        self.disk.is_stalled && !self.is_leader() && !matches!(response, ResponseBody::Vote(_))
    }
}
