//! The candidate role: a voter that has bumped the epoch and requests votes.

use super::{Raft, Role};
use crate::interface::effect::Effects;
use crate::primitives::time::Now;

impl Raft {
    /// Bumps the epoch and votes for this member. The Vote requests are held back until `quorum-state` is written.
    pub(super) fn become_candidate(&mut self, now: Now, effects: &mut Effects) {
        let epoch = self.leader_and_epoch.epoch.saturating_add(1);
        // A recovering voter may have run the pre-vote only to reveal the end of its log.
        if !self.is_trusted_in(epoch) || self.log.end() < self.required_log_end() {
            return self.abandon_pre_vote(now, effects);
        }

        self.enter_epoch(epoch);
        self.voted = Some(self.me());

        let ballot = self.new_ballot(now);
        self.transition_to(Role::Candidate(ballot), effects);

        if self.is_own_majority() {
            self.on_election_won(now, effects);
        } else {
            self.send_vote_requests(now);
        }
    }

    /// Becomes the leader after a majority has granted its vote.
    pub(super) fn on_election_won(&mut self, now: Now, effects: &mut Effects) {
        let Role::Candidate(ballot) = &mut self.role else { unreachable!("only a candidate wins an election") };
        let granting = core::mem::take(&mut ballot.granted);
        self.become_leader(now, granting.into_iter().map(|voter| voter.id), effects);
    }
}
