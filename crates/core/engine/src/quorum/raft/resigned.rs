//! The resigned role: a former leader that is stepping down. A leader resigns when it shuts down, loses contact with
//! the majority, is removed from the voter set, has a full, failed or hung log directory, or restarts.
//!
//! The member sends EndQuorumEpoch so that the other voters need not wait for their fetch timeout. It never leads again
//! in the same epoch.

use alloc::vec::Vec;

use ottla_collections::{OrdMap, Order as _};

use super::messages;
use super::peers::{ReplicaKey, RequestState};
use super::{Raft, Role};
use crate::interface::effect::Effects;
use crate::interface::peer::CallId;
use crate::primitives::time::{Mono, Now};

/// The state of the resigned role.
#[derive(Debug)]
pub(super) struct Resigned {
    requests: OrdMap<ReplicaKey, RequestState>,
    /// The preferred successors, by descending log end offset.
    candidates: Vec<ReplicaKey>,
    /// When this member becomes unattached if no new leader has appeared.
    deadline: Mono,
}

impl Resigned {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.requests.values().filter_map(|request| request.due()).chain([self.deadline]).min()
    }
}

impl Raft {
    /// Resigns as leader and sends EndQuorumEpoch to the other voters.
    pub(super) fn resign(&mut self, now: Now, effects: &mut Effects) {
        let me = self.me();
        let candidates = self.successors();
        let others = self.voters.current().iter().filter(|voter| !voter.key.matches(me));
        let requests = others.map(|voter| (voter.key, RequestState::Due(now.mono))).collect();
        let deadline = self.random_election_deadline(now);
        self.transition_to(Role::Resigned(Resigned { requests, candidates, deadline }), effects);
        self.send_end_quorum_epoch(now);
    }

    /// Returns the other voters by descending log end offset. After a restart their offsets are unknown, so the order
    /// is arbitrary.
    fn successors(&self) -> Vec<ReplicaKey> {
        let Role::Leader(leader) = &self.role else {
            let me = self.me();
            return self.voters.current().iter().map(|voter| voter.key).filter(|key| !key.matches(me)).collect();
        };

        let voters = leader.replicas.iter().filter(|(_, progress)| progress.is_voter());
        let mut ends: Vec<_> = voters.map(|(key, progress)| (progress.end_offset, *key)).collect();
        ends.order_by(|a, b| b.cmp(a));
        ends.into_iter().map(|(_, key)| key).collect()
    }

    /// Starts a graceful shutdown. A leader resigns if another voter can take over, and this member starts no more
    /// elections.
    pub fn begin_shutdown(&mut self, now: Now, effects: &mut Effects) {
        self.is_shutting_down = true;
        if self.is_leader() && self.other_voters_needed() > 0 {
            self.resign(now, effects);
        }
    }

    /// Returns whether the leadership handover is finished: all voters have acknowledged EndQuorumEpoch, or the
    /// resigned role has timed out.
    #[must_use]
    pub fn is_shutdown_complete(&self) -> bool {
        match &self.role {
            Role::Resigned(it) => it.requests.values().all(|request| *request == RequestState::Done),
            Role::Leader(_) => self.other_voters_needed() == 0,
            Role::Starting | Role::Unattached(_) | Role::Prospective(_) | Role::Candidate(_) | Role::Follower(_) => {
                true
            }
        }
    }

    pub(super) fn tick_resigned(&mut self, now: Now, effects: &mut Effects) {
        let Role::Resigned(resigned) = &self.role else { unreachable!("`tick` has matched the role") };
        if resigned.deadline <= now.mono {
            let election_at = self.random_election_deadline(now);
            // Only a voter that can be a candidate may bump the epoch.
            let bumps_epoch = self.is_in_voter_set() && self.can_be_candidate();
            let epoch = self.leader_and_epoch.epoch.saturating_add(i32::from(bumps_epoch));
            return self.become_unattached(now, epoch, election_at, effects);
        }

        self.send_end_quorum_epoch(now);
    }

    fn send_end_quorum_epoch(&mut self, now: Now) {
        let node = self.setup.node;
        let epoch = self.leader_and_epoch.epoch;
        let Role::Resigned(resigned) = &mut self.role else { unreachable!("the caller has resigned") };
        for (key, request) in resigned.requests.iter_mut().filter(|(_, request)| request.is_due(now.mono)) {
            *request = match self.voters.endpoint_of(*key) {
                Some(endpoint) => {
                    let candidates = resigned.candidates.iter().copied();
                    let body = messages::build_end_epoch_request(&self.setup.cluster_id, node, epoch, candidates);
                    RequestState::Sent(self.calls.send(endpoint, body))
                }
                None => RequestState::Done,
            };
        }
    }

    /// Handles an EndQuorumEpoch response, or schedules a retry if the request failed.
    pub(super) fn on_end_epoch_response(&mut self, now: Now, id: CallId, is_acked: bool) {
        let retry_at = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        let Role::Resigned(resigned) = &mut self.role else { return };
        if let Some(request) = resigned.requests.values_mut().find(|request| **request == RequestState::Sent(id)) {
            *request = if is_acked { RequestState::Done } else { RequestState::Due(retry_at) };
        }
    }
}
