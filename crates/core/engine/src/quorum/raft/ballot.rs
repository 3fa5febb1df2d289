//! Vote requests and vote counting, shared by the prospective and candidate roles.

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::VoteResponse;

use super::messages::{self, Candidacy};
use super::peers::{ReplicaKey, RequestState};
use super::{Raft, Role};
use crate::interface::effect::Effects;
use crate::interface::peer::CallId;
use crate::primitives::time::{Mono, Now};

/// The state of one election or pre-vote.
///
/// Invariant: each voter is in at most one of `granted` and `rejected`, because its request is done once it has
/// responded.
#[derive(Debug)]
pub(super) struct Ballot {
    requests: OrdMap<ReplicaKey, RequestState>,
    pub(super) granted: OrdSet<ReplicaKey>,
    rejected: OrdSet<ReplicaKey>,
    /// The voters whose first request has to succeed or fail before the deadline can be cut short.
    awaited: OrdSet<ReplicaKey>,
    pub(super) deadline: Mono,
}

/// Where a ballot stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Undecided,
    Won,
    /// So many voters have rejected it that the others are too few.
    Lost,
}

impl Ballot {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.requests.values().filter_map(|request| request.due()).chain([self.deadline]).min()
    }

    /// Returns the voter to which the request in flight `id` was sent.
    fn voter_of(&self, id: CallId) -> Option<ReplicaKey> {
        self.requests.iter().find(|(_, request)| **request == RequestState::Sent(id)).map(|(voter, _)| *voter)
    }

    /// Counts a voter's response. A request that has failed (`None`) is sent again at `retry_at`.
    fn record(&mut self, voter: ReplicaKey, response: Option<&VoteResponse>, retry_at: Mono) {
        self.awaited.remove(&voter);

        let Some(response) = response else {
            self.requests.insert(voter, RequestState::Due(retry_at));
            return;
        };

        self.requests.insert(voter, RequestState::Done);
        if messages::is_granted(response) {
            self.granted.insert(voter);
        } else {
            self.rejected.insert(voter);
        }
    }

    fn outcome(&self, needed: usize, voter_count: usize) -> Outcome {
        if self.granted.len() >= needed && self.awaited.is_empty() {
            Outcome::Won
        } else if self.rejected.len() + needed > voter_count {
            Outcome::Lost
        } else {
            Outcome::Undecided
        }
    }
}

impl Raft {
    /// Creates a ballot with a request due for every other voter. This member's own vote counts if it is a voter.
    pub(super) fn new_ballot(&mut self, now: Now) -> Ballot {
        let me = self.me();
        let others = self.voters.current().iter().filter(|voter| !voter.key.matches(me));
        Ballot {
            requests: others.map(|voter| (voter.key, RequestState::Due(now.mono))).collect(),
            granted: if self.is_in_voter_set() { OrdSet::from([me]) } else { OrdSet::new() },
            rejected: OrdSet::new(),
            awaited: OrdSet::new(),
            deadline: self.random_election_deadline(now),
        }
    }

    /// Creates the ballot of a pre-vote.
    pub(super) fn new_pre_vote(&mut self, now: Now) -> Ballot {
        let mut ballot = self.new_ballot(now);
        // A recovering voter has to hear from all others, not only from the fastest majority.
        if self.may_have_missed_recovery() || self.is_recovering() {
            ballot.awaited = ballot.requests.keys().copied().collect();
        }
        ballot
    }

    pub(super) fn tick_ballot(&mut self, now: Now, effects: &mut Effects) {
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &self.role else {
            unreachable!("`tick` has matched the role")
        };

        if ballot.deadline > now.mono {
            self.send_vote_requests(now);
        } else if matches!(self.role, Role::Candidate(_)) {
            // The election timed out. Run a pre-vote before bumping the epoch again.
            self.become_prospective(now, effects);
        } else if ballot.granted.len() >= self.votes_needed() {
            // The awaited voters have had their chance.
            self.become_candidate(now, effects);
        } else {
            self.abandon_pre_vote(now, effects);
        }
    }

    /// Sends the Vote requests that are due.
    pub(super) fn send_vote_requests(&mut self, now: Now) {
        let candidate = self.me();
        let log_end = self.claimed_log_end();
        let epoch = self.leader_and_epoch.epoch;
        let is_pre_vote = matches!(self.role, Role::Prospective(_));
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &mut self.role else {
            unreachable!("the caller holds a ballot")
        };

        for (key, request) in ballot.requests.iter_mut().filter(|(_, request)| request.is_due(now.mono)) {
            let Some(endpoint) = self.voters.endpoint_of(*key) else {
                *request = RequestState::Done;
                continue;
            };

            let candidacy = Candidacy { candidate, epoch, log_end, is_pre_vote };
            *request = RequestState::Sent(
                self.calls.send(endpoint, messages::build_vote_request(&self.setup.cluster_id, *key, candidacy)),
            );
        }
    }

    /// Returns the number of votes needed to win the current ballot, including this member's own.
    ///
    /// A voter with an empty log must win its pre-vote unanimously. Otherwise, a majority of voters with empty
    /// logs could bootstrap a second quorum while the voters that have the log are unreachable
    /// (docs/adr/0010-voter-identity.md).
    fn votes_needed(&self) -> usize {
        let is_bootstrapping = matches!(self.role, Role::Prospective(_)) && self.log.end_offset() == Offset::ZERO;
        if is_bootstrapping { self.voters.current().len() } else { self.majority() }
    }

    /// Handles a Vote response, or a failed request (`None`).
    pub(super) fn on_vote_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<&VoteResponse>,
        effects: &mut Effects,
    ) {
        let needed = self.votes_needed();
        let is_pre_vote = matches!(self.role, Role::Prospective(_));
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &mut self.role else { return };
        let Some(voter) = ballot.voter_of(id) else { return };

        ballot.record(voter, response, now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms));
        let outcome = ballot.outcome(needed, self.voters.current().len());

        if is_pre_vote && response.is_some_and(messages::is_granted) {
            self.observe_granted_pre_vote(voter.id);
        }

        match outcome {
            Outcome::Won if is_pre_vote => self.become_candidate(now, effects),
            Outcome::Won => self.on_election_won(now, effects),
            Outcome::Lost if is_pre_vote => self.abandon_pre_vote(now, effects),
            // A candidate that has lost waits for the election timeout or for the winner's BeginQuorumEpoch.
            Outcome::Lost | Outcome::Undecided => {}
        }
    }
}
