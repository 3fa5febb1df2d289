//! The unattached role: a member without a leader runs leader discovery. A voter also starts an election after a
//! timeout.

use alloc::vec::Vec;

use super::peers::RequestState;
use super::{Raft, Role, messages};
use crate::interface::effect::Effects;
use crate::interface::peer::{CallId, Endpoint};
use crate::primitives::time::{Mono, Now};

/// The state of the unattached role.
#[derive(Debug)]
pub(super) struct Unattached {
    /// When a voter starts an election.
    pub(super) election_at: Mono,
    /// The state of the discovery fetch.
    request: RequestState,
    /// The endpoints left to try in this round, in reverse order.
    untried: Vec<Endpoint>,
}

impl Unattached {
    pub(super) const fn new(election_at: Mono, request_at: Mono) -> Self {
        Self { election_at, request: RequestState::Due(request_at), untried: Vec::new() }
    }

    /// Abandons the discovery fetch in flight, if any.
    pub(super) const fn retry_at(&mut self, at: Mono) {
        self.request = RequestState::Due(at);
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        Some(self.request.due().map_or(self.election_at, |due| due.min(self.election_at)))
    }
}

impl Raft {
    pub(super) fn tick_unattached(&mut self, now: Now, effects: &mut Effects) {
        let Role::Unattached(unattached) = &self.role else { unreachable!("`tick` has matched the role") };
        if unattached.election_at <= now.mono {
            if self.can_be_candidate() && self.no_election_before <= now.mono {
                return self.become_prospective(now, effects);
            }
            self.defer_election(now);
        }

        self.discover_leader(now, effects);
    }

    /// Sends a Fetch to the next discovery endpoint. If the node at that endpoint is not the leader, its response names
    /// the leader that it follows.
    fn discover_leader(&mut self, now: Now, effects: &mut Effects) {
        let Role::Unattached(unattached) = &self.role else { unreachable!("the caller is unattached") };
        if !unattached.request.is_due(now.mono) {
            return;
        }

        // Persist the log first. The target may be the leader, and the leader counts the fetch offset toward the high
        // watermark.
        let may_fetch = self.may_fetch();
        if !may_fetch && self.must_flush() {
            self.log.flush(effects);
        }

        let endpoint = if may_fetch { self.next_discovery_endpoint() } else { None };
        let request = match endpoint {
            Some(endpoint) => {
                let position = self.fetch_position();
                RequestState::Sent(
                    self.calls.send(&endpoint, messages::build_fetch_request(&self.setup.cluster_id, position)),
                )
            }
            None => RequestState::Due(now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms)),
        };

        if let Role::Unattached(unattached) = &mut self.role {
            unattached.request = request;
        }
    }

    /// Schedules the next attempt after a discovery fetch has failed or returned no leader.
    pub(super) fn on_discovery_response(&mut self, now: Now, id: CallId) {
        let retry_at = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        if let Role::Unattached(unattached) = &mut self.role
            && unattached.request == RequestState::Sent(id)
        {
            unattached.request = RequestState::Due(retry_at);
        }
    }

    /// Returns the next endpoint for leader discovery.
    ///
    /// Each round tries every endpoint once. The previous leader comes last, because it may be unresponsive and would
    /// then cost a full request timeout. That delay matters, because a broker must find the new controller before the
    /// broker's session expires.
    fn next_discovery_endpoint(&mut self) -> Option<Endpoint> {
        let peers = self.peer_endpoints();
        let Role::Unattached(unattached) = &mut self.role else { return None };
        if unattached.untried.is_empty() {
            unattached.untried = peers;
            let last_leader = self.leader_and_epoch.endpoint.as_ref();
            unattached.untried.sort_by_cached_key(|endpoint| (Some(endpoint) != last_leader, self.random.next_u64()));
        }
        unattached.untried.pop()
    }
}
