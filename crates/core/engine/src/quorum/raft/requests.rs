//! Dispatches Raft requests and responses, and handles Vote, BeginQuorumEpoch and EndQuorumEpoch.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, RequestBody, ResponseBody, VoteRequest,
};

use super::messages::{self, Candidacy, LeaderAndEpoch};
use super::peers::ReplicaKey;
use super::{Fatal, Raft, Role, forced_recovery};
use crate::api::QuorumBody;
use crate::interface::effect::Effects;
use crate::interface::input::RequestId;
use crate::interface::peer::{CallId, Endpoint};
use crate::primitives::time::Now;

/// The largest epoch jump that a request may cause.
const MAX_EPOCH_JUMP: i32 = 1 << 20;

impl Raft {
    /// Returns whether a request must be passed to [`Self::on_request`].
    #[must_use]
    pub fn serves(body: &RequestBody) -> bool {
        if let RequestBody::Fetch(body) = body {
            return body.topics.iter().any(|topic| topic.topic_id == Uuid::METADATA_TOPIC);
        }
        QuorumBody::of(body).is_some()
    }

    /// Handles a request from another member. The response is returned by [`Self::take_responses`].
    ///
    /// # Errors
    ///
    /// Fails if the epoch has reached its maximum value.
    pub fn on_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &RequestBody,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        self.check_caller(now, body);

        // A deferred response would hold up the call of a leader on the same connection.
        if self.is_called()
            && let Some(response) = messages::reject_foreign_cluster(body, "")
        {
            self.responses.push((request, response));
            return Ok(());
        }

        if matches!(self.role, Role::Starting) {
            // Defer the request until the persisted vote and the log are loaded.
            self.deferred_requests.push((request, body.clone()));
            return Ok(());
        }

        if let Some(response) = messages::reject_foreign_cluster(body, &self.setup.cluster_id) {
            self.responses.push((request, response));
            return Ok(());
        }

        // Match Fetch separately, because the API table lists it under the partition replicas and not under the quorum.
        if let RequestBody::Fetch(body) = body {
            self.on_fetch_request(now, request, body, effects);
        } else if let Some(body) = QuorumBody::of(body) {
            match body {
                QuorumBody::Vote(body) => self.on_vote_request(now, request, body, effects),
                QuorumBody::BeginQuorumEpoch(body) => self.on_begin_epoch_request(now, request, body, effects),
                QuorumBody::EndQuorumEpoch(body) => self.on_end_epoch_request(now, request, body, effects),
                QuorumBody::FetchSnapshot(body) => self.on_fetch_snapshot_request(now, request, body, effects),
            }
        }

        self.time_state_write(now);
        self.check_epoch()
    }

    /// Handles a response from another member, or a failed request (`None`).
    ///
    /// # Errors
    ///
    /// Fails if the leader belongs to another cluster, lacks committed records or sent corrupt data, or if the epoch
    /// has reached its maximum value.
    pub fn on_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<ResponseBody>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if let Some(reported) = response.as_ref().and_then(LeaderAndEpoch::from_response) {
            self.maybe_transition(now, reported, effects);
        }
        self.on_discovery_response(now, id);

        let fetched = if let Some(ResponseBody::Fetch(body)) = &response { Some(body) } else { None };
        self.on_survey_response(now, id, fetched);
        self.on_salvage_response(now, id, fetched, effects)?;

        match response {
            Some(ResponseBody::Vote(body)) => self.on_vote_response(now, id, Some(&body), effects),
            Some(ResponseBody::BeginQuorumEpoch(body)) => self.on_begin_epoch_response(now, id, body.error_code == 0),
            Some(ResponseBody::EndQuorumEpoch(_)) => self.on_end_epoch_response(now, id, true),
            Some(ResponseBody::Fetch(body)) => self.on_fetch_response(now, id, Some(body), effects)?,
            Some(ResponseBody::FetchSnapshot(body)) => self.on_fetch_snapshot_response(now, id, Some(body), effects)?,
            Some(ResponseBody::ApiVersions(body)) => self.on_probe_response(now, id, Some(&body), effects),
            Some(ResponseBody::AddRaftVoter(body)) => self.on_voter_response(now, id, body.error_code == 0),
            Some(ResponseBody::RemoveRaftVoter(body)) => self.on_voter_response(now, id, body.error_code == 0),
            Some(ResponseBody::UpdateRaftVoter(body)) => self.on_voter_response(now, id, body.error_code == 0),
            Some(_) | None => self.on_request_failed(now, id, effects)?,
        }

        self.tick(now, effects);
        self.check_epoch()
    }

    /// Handles a request that failed because the connection was refused.
    ///
    /// # Errors
    ///
    /// See [`Self::on_response`].
    pub fn on_connection_refused(&mut self, now: Now, id: CallId, effects: &mut Effects) -> Result<(), Fatal> {
        self.on_leader_connection_refused(now, id);
        self.on_response(now, id, None, effects)
    }

    /// Tells every sender of requests that `id` has failed. Only the one that waits for it reacts.
    fn on_request_failed(&mut self, now: Now, id: CallId, effects: &mut Effects) -> Result<(), Fatal> {
        self.on_probe_response(now, id, None, effects);
        self.on_voter_response(now, id, false);
        self.on_vote_response(now, id, None, effects);
        self.on_begin_epoch_response(now, id, false);
        self.on_end_epoch_response(now, id, false);
        self.on_fetch_response(now, id, None, effects)?;
        self.on_fetch_snapshot_response(now, id, None, effects)
    }

    fn on_vote_request(&mut self, now: Now, request: RequestId, body: &VoteRequest, effects: &mut Effects) {
        let response = match self.vote(now, body, effects) {
            Ok(is_granted) => messages::build_vote_response(ErrorCode::None, &self.leader_and_epoch, is_granted),
            Err(code) => messages::build_vote_response(code, &self.leader_and_epoch, false),
        };
        self.responses.push((request, response.into()));
    }

    /// Adopts the candidate's epoch, and returns whether the vote or pre-vote is granted. A new vote is persisted.
    fn vote(&mut self, now: Now, body: &VoteRequest, effects: &mut Effects) -> Result<bool, ErrorCode> {
        let (candidacy, directory) = messages::parse_vote_request(body).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_request_epoch(candidacy.epoch)?;
        if !self.is_addressed_to_me(body.voter_id, directory) {
            return Err(ErrorCode::InvalidVoterKey);
        }

        self.maybe_transition(now, LeaderAndEpoch { epoch: candidacy.epoch, leader: None, endpoint: None }, effects);
        self.observe_candidacy(candidacy, effects);

        let is_granted = self.can_grant_vote(candidacy);
        if is_granted && !candidacy.is_pre_vote && self.voted.is_none() {
            self.voted = Some(candidacy.candidate);
            // Give the candidate time to win.
            self.defer_election(now);
            self.persist_quorum_state(effects);
        }

        Ok(is_granted)
    }

    /// Rejects an epoch that is stale, or too far ahead to result from real elections. Accepting the latter could
    /// exhaust the quorum's epochs.
    const fn check_request_epoch(&self, epoch: i32) -> Result<(), ErrorCode> {
        if epoch < self.epoch() {
            Err(ErrorCode::FencedLeaderEpoch)
        } else if epoch.saturating_sub(self.epoch()) > MAX_EPOCH_JUMP {
            Err(ErrorCode::InvalidRequest)
        } else {
            Ok(())
        }
    }

    /// Returns whether a request's voter key matches this replica. A request without a voter id matches.
    fn is_addressed_to_me(&self, id: i32, directory: Uuid) -> bool {
        let named = ReplicaKey { id: ottla_protocol::ids::NodeId::new(id), directory };
        id < 0 || named.matches(self.me())
    }

    /// Returns whether this member grants a vote or pre-vote.
    ///
    /// The candidate's log must be at least as up to date as this member's, or committed records could be lost. A
    /// member votes for one candidate per epoch, and casts no new vote once the epoch has a leader. A follower that is
    /// fetching successfully rejects pre-votes. A leader grants neither votes nor pre-votes.
    fn can_grant_vote(&self, candidacy: Candidacy) -> bool {
        if !self.may_vote_on(candidacy) {
            return false;
        }

        let is_up_to_date = candidacy.log_end >= self.required_log_end();
        if candidacy.is_pre_vote {
            let has_live_leader = matches!(&self.role, Role::Follower(follower) if follower.has_fetched);
            return is_up_to_date && !has_live_leader;
        }

        match self.voted {
            Some(voted) => voted.matches(candidacy.candidate),
            None => is_up_to_date && self.leader_and_epoch.leader.is_none(),
        }
    }

    /// Returns whether this member takes part in the candidate's election at all.
    fn may_vote_on(&self, candidacy: Candidacy) -> bool {
        if matches!(self.role, Role::Starting | Role::Leader(_)) {
            return false;
        }

        // A sole voter has ignored the candidate's epoch, and could still elect itself in it.
        if self.is_only_voter() {
            return false;
        }

        // An Apache Kafka voter does not notice that its log predates a forced recovery.
        if forced_recovery::is_between_epochs(candidacy.log_end.epoch, candidacy.epoch) {
            return false;
        }

        let election_epoch = if candidacy.is_pre_vote { candidacy.epoch.saturating_add(1) } else { candidacy.epoch };
        self.is_trusted_in(election_epoch)
    }

    fn on_begin_epoch_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &BeginQuorumEpochRequest,
        effects: &mut Effects,
    ) {
        let code = self.follow_new_leader(now, body, effects).err().unwrap_or(ErrorCode::None);
        self.responses.push((request, messages::build_begin_epoch_response(code, &self.leader_and_epoch).into()));
    }

    fn follow_new_leader(
        &mut self,
        now: Now,
        body: &BeginQuorumEpochRequest,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let mut reported = messages::parse_begin_epoch(body).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_request_epoch(reported.epoch)?;

        if let Some(endpoint) = body.leader_endpoints.iter().find(|endpoint| endpoint.name == self.setup.listener) {
            reported.endpoint = Some(Endpoint { host: endpoint.host.clone(), port: endpoint.port });
        }

        self.maybe_transition(now, reported, effects);
        Ok(())
    }

    fn on_end_epoch_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &EndQuorumEpochRequest,
        effects: &mut Effects,
    ) {
        let code = self.accept_resignation(now, body, effects).err().unwrap_or(ErrorCode::None);
        self.responses.push((request, messages::build_end_epoch_response(code, &self.leader_and_epoch).into()));
    }

    /// Adopts the epoch of an EndQuorumEpoch request, and prepares a follower to succeed its leader, which has
    /// resigned.
    fn accept_resignation(
        &mut self,
        now: Now,
        body: &EndQuorumEpochRequest,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let (reported, candidates) = messages::parse_end_epoch(body).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_request_epoch(reported.epoch)?;

        let leader = reported.leader;
        self.maybe_transition(now, reported, effects);

        // The report may have been ignored. Only the resignation of this member's leader starts an election.
        if self.leader_and_epoch.leader == leader {
            self.schedule_successor_election(now, &candidates);
        }

        Ok(())
    }

    /// Schedules an election after the leader has resigned. The first preferred successor starts immediately, and the
    /// others back off exponentially by rank.
    fn schedule_successor_election(&mut self, now: Now, candidates: &[ReplicaKey]) {
        let me = self.me();
        let rank = candidates.iter().position(|candidate| candidate.matches(me));
        let timeouts = self.setup.timeouts;
        let wait_ms = match rank {
            Some(0) => 0,
            Some(rank) => {
                let first = timeouts.request_ms >> (candidates.len() - 1).min(62);
                (first << (rank - 1).min(20)).min(timeouts.election_backoff_max_ms)
            }
            None => timeouts.election_backoff_max_ms,
        };

        if let Role::Follower(follower) = &mut self.role {
            // The leader has resigned, so clear the flag that makes this member reject pre-votes.
            follower.has_fetched = false;
            follower.deadline = follower.deadline.min(now.mono.plus_ms(wait_ms));
        }
    }
}
