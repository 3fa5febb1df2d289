//! Lets elections end when voters are slow.
//!
//! An election takes five writes of `quorum-state` in a row: the candidate's, two on each voter, the new leader's, and
//! each follower's. With fixed timeouts, slow writes make every election time out. So a member's timeouts do not run
//! while it writes that file, and afterwards allow the others as much time. For any other kind of slowness, the
//! timeouts double with every epoch that ends without a leader.

use super::{Raft, Role};
use crate::primitives::time::{Mono, Now};

/// A write is slow if it takes the election timeout divided by this number.
const SLOW_WRITE_DIVISOR: i64 = 10;
/// A write counts for at most this many election timeouts. After a disk has hung, the others are probably faster.
const MAX_WRITE_TIMEOUTS: i64 = 5;
/// The number of writes by other members that a member may have to wait for, with one to spare.
const AWAITED_WRITES: i64 = 3;
/// This many epochs without a leader are normal, because of split votes.
const NORMAL_EPOCHS: u32 = 2;
const MAX_DOUBLINGS: u32 = 4;

/// What this member knows about the speed of elections.
#[derive(Debug, Default)]
pub(super) struct ElectionSpeed {
    /// When the oldest pending write of `quorum-state` has started.
    write_started: Option<Mono>,
    /// The number of epochs since this member last had contact with a leader.
    pub(super) leaderless_epochs: u32,
}

impl Raft {
    /// Returns the election timeout, including the backoff.
    pub(super) fn election_timeout_ms(&self) -> i64 {
        let doublings = self.speed.leaderless_epochs.saturating_sub(NORMAL_EPOCHS).min(MAX_DOUBLINGS);
        self.setup.timeouts.election_ms << doublings
    }

    /// Returns the time that the backoff adds to each timeout of a new epoch.
    pub(super) fn backoff_ms(&self) -> i64 {
        self.election_timeout_ms() - self.setup.timeouts.election_ms
    }

    /// Notes the start of a write of `quorum-state`, if one is pending.
    pub(super) fn time_state_write(&mut self, now: Now) {
        if self.pending_state_writes > 0 {
            self.speed.write_started.get_or_insert(now.mono);
        }
    }

    /// Keeps the role from timing out during a slow write of `quorum-state`. A follower whose disk hangs still has to
    /// notice that its leader is gone.
    pub(super) fn suspend_timeouts(&mut self, now: Now) {
        let follows_in_memory = self.disk.is_stalled && matches!(self.role, Role::Follower(_));
        if self.slow_write_ms(now).is_some() && !follows_in_memory {
            self.postpone_timeout(now.mono.plus_ms(self.setup.timeouts.election_ms));
        }
    }

    /// Restarts the role's timeout after a slow write of `quorum-state`.
    pub(super) fn on_state_written(&mut self, now: Now) {
        if let Some(write_ms) = self.slow_write_ms(now) {
            let deadline = self.random_election_deadline(now).plus_ms(AWAITED_WRITES * write_ms);
            self.postpone_timeout(deadline);
        }
        self.speed.write_started = None;
    }

    /// Returns how long the oldest pending write has taken, if it is slow.
    fn slow_write_ms(&self, now: Now) -> Option<i64> {
        let election_ms = self.setup.timeouts.election_ms;
        let write_ms = i64::try_from(now.mono.since_us(self.speed.write_started?) / 1000).unwrap_or(i64::MAX);
        (write_ms > election_ms / SLOW_WRITE_DIVISOR).then(|| write_ms.min(MAX_WRITE_TIMEOUTS * election_ms))
    }

    fn postpone_timeout(&mut self, until: Mono) {
        let deadline = match &mut self.role {
            Role::Unattached(it) => &mut it.election_at,
            Role::Prospective(ballot) | Role::Candidate(ballot) => &mut ballot.deadline,
            Role::Follower(it) => &mut it.deadline,
            Role::Leader(it) => &mut it.no_quorum_check_before,
            Role::Starting | Role::Resigned(_) => return,
        };
        *deadline = until.max(*deadline);
    }
}
