//! The prospective role: a voter without a leader runs a pre-vote, so that it bumps the epoch only if it can win
//! (KIP-996).

use super::{Raft, Role};
use crate::interface::effect::Effects;
use crate::primitives::coverage;
use crate::primitives::time::Now;

impl Raft {
    /// Starts a pre-vote.
    pub(super) fn become_prospective(&mut self, now: Now, effects: &mut Effects) {
        let ballot = self.new_pre_vote(now);
        self.transition_to(Role::Prospective(ballot), effects);

        if self.is_own_majority() {
            self.become_candidate(now, effects);
        } else {
            self.send_vote_requests(now);
        }
    }

    /// Ends a failed pre-vote. This member follows the epoch's leader again, because that leader may still be alive. It
    /// becomes unattached instead if it does not know the leader's endpoint, or was the leader itself.
    pub(super) fn abandon_pre_vote(&mut self, now: Now, effects: &mut Effects) {
        coverage::QUORUM_ABANDONS_PRE_VOTE.hit();
        let epoch = self.leader_and_epoch.epoch;
        match (self.leader_and_epoch.leader, self.leader_and_epoch.endpoint.clone()) {
            (Some(leader), endpoint @ Some(_)) if leader != self.setup.node => {
                self.become_follower(now, epoch, leader, endpoint, effects);
            }
            _ => {
                let election_at = self.random_election_deadline(now);
                self.become_unattached(now, epoch, election_at, effects);
            }
        }
    }
}
