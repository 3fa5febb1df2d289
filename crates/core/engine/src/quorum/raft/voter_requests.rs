//! The requests that a follower controller sends to update its own entry in the voter set (KIP-853, KIP-1186).
//!
//! - A voter sends UpdateRaftVoter if its endpoint in the voter set is stale, or if the quorum is static.
//! - An observer with auto-join enabled sends RemoveRaftVoter if the voter set has its node id with a different
//!   directory id. Such an entry means that the observer's disk was replaced.
//! - Otherwise, an observer with auto-join enabled sends AddRaftVoter. With [`AutoJoin::WhileNeeded`], it waits as a
//!   spare unless that leads to three voters.
//!
//! A member sends these requests only after it has caught up and registered. An observer sends them only in a dynamic
//! quorum. A voter that is removed does not auto-join again until its process restarts.

use ottla_config::replication::SAFE_REPLICAS;
use ottla_protocol::ids::Offset;

use super::peers::RequestState;
use super::{AutoJoin, Raft, Role, messages};
use crate::interface::peer::CallId;
use crate::primitives::time::Now;

/// How often this member checks whether it has caught up and registered, in ms.
const RETRY_MS: i64 = 100;
/// How often a spare controller checks whether a complete quorum has lost a voter, in ms.
const SPARE_RETRY_MS: i64 = 1000;

impl Raft {
    /// Returns the initial request state of a new follower. Only controllers send these requests.
    pub(super) fn initial_voter_request(&self, now: Now) -> RequestState {
        if self.setup.is_controller { RequestState::Due(now.mono) } else { RequestState::Done }
    }

    /// Sends AddRaftVoter, RemoveRaftVoter or UpdateRaftVoter if this member needs to. Waits until the request is due
    /// and the member has caught up and registered.
    pub(super) fn maybe_send_voter_request(&mut self, now: Now) {
        // The member may be removed again before its next request is due.
        self.remember_voting();

        let Role::Follower(follower) = &self.role else { unreachable!("the caller is a follower") };
        if !follower.voter_request.is_due(now.mono) {
            return;
        }

        let is_ready = follower.has_fetched && self.has_caught_up && self.is_registered && !self.is_recovering();
        let next = if is_ready { self.send_voter_request(now) } else { RequestState::Due(now.mono.plus_ms(RETRY_MS)) };
        if let Role::Follower(follower) = &mut self.role {
            follower.voter_request = next;
        }
    }

    pub(super) fn remember_voting(&mut self) {
        // Do not set `was_voter` while the log is empty. At that point, only the configuration lists this member as a
        // voter, and the voter set in the leader's log may not include it.
        if self.is_voter() && self.log.end_offset() > Offset::ZERO {
            self.was_voter = true;
        }
    }

    fn send_voter_request(&mut self, now: Now) -> RequestState {
        let Role::Follower(follower) = &self.role else { return RequestState::Done };
        let to = follower.endpoint.clone();
        let me = self.me();
        let own = self.as_voter();

        let cluster_id = &self.setup.cluster_id;
        let is_static = self.voters.latest().kraft_version() == 0;
        if self.is_voter() {
            self.was_voter = true;
            if !is_static && !self.has_endpoint_changed() {
                return RequestState::Done;
            }

            let request = messages::build_update_voter_request(cluster_id, self.leader_and_epoch.epoch, own);
            return RequestState::Sent(self.calls.send(&to, request));
        }

        if is_static || self.setup.auto_join == AutoJoin::Never || self.was_voter {
            return RequestState::Done;
        }

        let voters = self.voters.current();
        let previous = voters.iter().find(|voter| voter.key.id == me.id);
        let is_only_if_needed = self.setup.auto_join == AutoJoin::WhileNeeded;
        if previous.is_none() && is_only_if_needed && !self.is_needed_as_voter() {
            let is_complete = voters.len() >= SAFE_REPLICAS;
            return RequestState::Due(now.mono.plus_ms(if is_complete { SPARE_RETRY_MS } else { RETRY_MS }));
        }

        RequestState::Sent(match previous {
            Some(previous) => self.calls.send(&to, messages::build_remove_voter_request(cluster_id, previous.key)),
            None => {
                let timeout_ms = self.setup.timeouts.request_ms;
                self.calls.send(&to, messages::build_add_voter_request(cluster_id, own, timeout_ms, is_only_if_needed))
            }
        })
    }

    /// A second voter waits for a third node, because the loss of either one of two stops the quorum.
    fn is_needed_as_voter(&self) -> bool {
        match self.voters.current().len() {
            1 => self.other_controllers + 1 >= SAFE_REPLICAS,
            voters => voters < SAFE_REPLICAS,
        }
    }

    /// Records how many controllers other than this one are registered, and are not known to be down.
    pub const fn set_other_controllers(&mut self, count: usize) {
        self.other_controllers = count;
    }

    /// Handles a response or a failed request. In a dynamic quorum only the log shows whether the change took effect,
    /// so the member checks the voter set again after a delay.
    pub(super) fn on_voter_response(&mut self, now: Now, id: CallId, is_acked: bool) {
        let is_done = is_acked && self.voters.latest().kraft_version() == 0;

        // A quorum without its third voter is at risk, so the next step follows quickly.
        let is_urgent = !self.is_voter() && self.voters.current().len() <= SAFE_REPLICAS;
        let retry_at = now.mono.plus_ms(if is_urgent { RETRY_MS } else { self.setup.timeouts.request_ms / 2 });
        if let Role::Follower(follower) = &mut self.role
            && follower.voter_request == RequestState::Sent(id)
        {
            follower.voter_request = if is_done { RequestState::Done } else { RequestState::Due(retry_at) };
        }
    }
}
