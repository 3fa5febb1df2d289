//! What a controller that follows tells the leader of itself (KIP-853, KIP-1186).
//!
//! | it | and | it asks for |
//! |---|---|---|
//! | votes | the list of voters has another address, or there is none in the log | UpdateRaftVoter |
//! | does not vote | joins by itself, and another replica of this node votes: it has lost its disk | RemoveRaftVoter |
//! | does not vote | joins by itself, and has the whole log | AddRaftVoter |
//!
//! Whoever has voted since the start of its process, and is removed, does not come back by itself.

use super::peers::Ask;
use super::{Raft, Role, messages};
use crate::peer::CallId;
use crate::time::Now;

/// How soon it looks again whether it has the whole log, and is registered.
const AGAIN_MS: i64 = 100;

impl Raft {
    /// When a new follower first speaks of itself.
    pub(super) fn first_introduction(&self, now: Now) -> Ask {
        if self.setup.is_controller { Ask::Due(now.mono) } else { Ask::Done }
    }

    /// Tells the leader what it should know, if that is due.
    pub(super) fn introduce_itself(&mut self, now: Now) {
        let Role::Follower(it) = &self.role else { return };
        if !it.introduction.is_due(now.mono) {
            return;
        }
        let next = if it.has_fetched && self.has_caught_up && self.is_registered && !self.is_recovering {
            self.introduction()
        } else {
            Ask::Due(now.mono.plus_ms(AGAIN_MS))
        };
        if let Role::Follower(it) = &mut self.role {
            it.introduction = next;
        }
    }

    fn introduction(&mut self) -> Ask {
        let Role::Follower(it) = &self.role else { return Ask::Done };
        let to = it.endpoint.clone();
        let (me, own, cluster_id) = (self.me(), self.as_voter(), &self.setup.cluster_id);
        let is_static = self.voters.latest().kraft_version() == 0;
        if self.is_voter() {
            self.has_voted = true;
            if !is_static && !self.has_moved() {
                return Ask::Done;
            }
            let request = messages::update_voter(cluster_id, self.standing.epoch, own);
            return Ask::Sent(self.calls.send(&to, request));
        }
        if is_static || !self.setup.joins_by_itself || self.has_voted {
            return Ask::Done;
        }
        let former = self.voters.current().iter().find(|voter| voter.key.id == me.id);
        Ask::Sent(match former {
            Some(former) => self.calls.send(&to, messages::remove_voter(cluster_id, former.key)),
            None => self.calls.send(&to, messages::add_voter(cluster_id, own, self.setup.timeouts.request_ms)),
        })
    }

    /// The leader has answered, or cannot be reached. The log will say whether anything came of it.
    pub(super) fn on_introduced(&mut self, now: Now, id: CallId, is_heard: bool) {
        let is_settled = is_heard && self.voters.latest().kraft_version() == 0;
        let again = now.mono.plus_ms(self.setup.timeouts.request_ms / 2);
        if let Role::Follower(it) = &mut self.role
            && it.introduction == Ask::Sent(id)
        {
            it.introduction = if is_settled { Ask::Done } else { Ask::Due(again) };
        }
    }
}
