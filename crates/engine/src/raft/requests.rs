//! What other members ask, and what they answer.

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, RequestBody, ResponseBody, VoteRequest,
};

use super::messages::{self, Candidacy, Standing};
use super::peers::ReplicaKey;
use super::{Fatal, Raft, Role};
use crate::effect::Effects;
use crate::input::RequestId;
use crate::peer::CallId;
use crate::time::Now;

/// So many elections a member can miss, and believe others that ask it for something.
const MAX_EPOCHS_MISSED: i32 = 1 << 20;

impl Raft {
    /// Whether a request is for [`Self::on_request`].
    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "every other request is for another part of the node")]
    pub fn serves(body: &RequestBody) -> bool {
        match body {
            RequestBody::Vote(_)
            | RequestBody::BeginQuorumEpoch(_)
            | RequestBody::EndQuorumEpoch(_)
            | RequestBody::FetchSnapshot(_) => true,
            RequestBody::Fetch(body) => body.topics.iter().any(|topic| topic.topic_id == Uuid::METADATA_TOPIC),
            _ => false,
        }
    }

    /// Another member asks for something. The answer comes with [`Self::take_answers`].
    ///
    /// # Errors
    ///
    /// The quorum has used up its epochs.
    #[expect(clippy::wildcard_enum_match_arm, reason = "every other request is for another part of the node")]
    pub fn on_request(
        &mut self,
        now: Now,
        request: RequestId,
        body: &RequestBody,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if matches!(self.role, Role::Starting) {
            // Neither its vote nor its log is known yet.
            self.early.push((request, body.clone()));
            return Ok(());
        }
        if let Some(refusal) = messages::refuse_stranger(body, &self.setup.cluster_id) {
            self.answers.push((request, refusal));
            return Ok(());
        }
        match body {
            RequestBody::Vote(body) => self.on_vote_asked(now, request, body, effects),
            RequestBody::BeginQuorumEpoch(body) => self.on_begin_epoch(now, request, body, effects),
            RequestBody::EndQuorumEpoch(body) => self.on_end_epoch(now, request, body, effects),
            RequestBody::Fetch(body) => self.on_fetch(now, request, body, effects),
            RequestBody::FetchSnapshot(body) => self.on_fetch_snapshot(now, request, body, effects),
            _ => {}
        }
        self.check_epoch()
    }

    /// Another member has answered a call, or cannot be reached (`None`).
    ///
    /// # Errors
    ///
    /// This member cannot go on with the quorum that answered.
    pub fn on_answer(
        &mut self,
        now: Now,
        id: CallId,
        answer: Option<ResponseBody>,
        effects: &mut Effects,
    ) -> Result<(), Fatal> {
        if let Some(told) = answer.as_ref().and_then(Standing::named_by) {
            self.learn(now, told, effects);
        }
        self.on_nobody_found(now, id);
        match answer {
            Some(ResponseBody::Vote(body)) => self.on_vote(now, id, Some(&body), effects),
            Some(ResponseBody::BeginQuorumEpoch(_)) => self.on_epoch_heard(now, id, true),
            Some(ResponseBody::EndQuorumEpoch(_)) => self.on_goodbye_heard(now, id, true),
            Some(ResponseBody::Fetch(body)) => self.on_fetched(now, id, Some(body), effects)?,
            Some(ResponseBody::FetchSnapshot(body)) => self.on_snapshot_fetched(now, id, Some(body), effects)?,
            Some(ResponseBody::ApiVersions(body)) => self.on_newcomer_answered(now, id, Some(&body), effects),
            Some(
                ResponseBody::AddRaftVoter(_) | ResponseBody::RemoveRaftVoter(_) | ResponseBody::UpdateRaftVoter(_),
            ) => self.on_introduced(now, id, true),
            Some(_) | None => {
                self.on_newcomer_answered(now, id, None, effects);
                self.on_introduced(now, id, false);
                self.on_vote(now, id, None, effects);
                self.on_epoch_heard(now, id, false);
                self.on_goodbye_heard(now, id, false);
                self.on_fetched(now, id, None, effects)?;
                self.on_snapshot_fetched(now, id, None, effects)?;
            }
        }
        self.tick(now, effects);
        self.check_epoch()
    }

    /// Nobody listens where a call went.
    ///
    /// # Errors
    ///
    /// As for [`Self::on_answer`].
    pub fn on_refused(&mut self, now: Now, id: CallId, effects: &mut Effects) -> Result<(), Fatal> {
        self.on_leader_gone(now, id);
        self.on_answer(now, id, None, effects)
    }

    fn on_vote_asked(&mut self, now: Now, request: RequestId, body: &VoteRequest, effects: &mut Effects) {
        let answer = match messages::candidacy(body) {
            None => messages::vote_answer(ErrorCode::UnknownTopicOrPartition, &self.standing, false),
            Some((it, _)) if it.epoch < self.standing.epoch => {
                messages::vote_answer(ErrorCode::FencedLeaderEpoch, &self.standing, false)
            }
            Some((it, _)) if self.is_absurd(it.epoch) => {
                messages::vote_answer(ErrorCode::InvalidRequest, &self.standing, false)
            }
            Some((_, directory)) if !self.is_meant(body.voter_id, directory) => {
                messages::vote_answer(ErrorCode::InvalidVoterKey, &self.standing, false)
            }
            Some((it, _)) => {
                self.learn(now, Standing { epoch: it.epoch, leader: None, endpoint: None }, effects);
                let is_granted = self.grants(it);
                if is_granted && !it.is_pre_vote && self.voted.is_none() {
                    self.voted = Some(it.candidate);
                    self.put_off_election(now);
                    self.save(effects);
                }
                messages::vote_answer(ErrorCode::None, &self.standing, is_granted)
            }
        };
        self.answers.push((request, answer.into()));
    }

    /// Whether no quorum can have come to this epoch since this member last heard of it. Whoever names one would use up the epochs of all.
    const fn is_absurd(&self, epoch: i32) -> bool {
        epoch.saturating_sub(self.standing.epoch) > MAX_EPOCHS_MISSED
    }

    /// Whether a request names this replica.
    fn is_meant(&self, id: i32, directory: Uuid) -> bool {
        let named = ReplicaKey { id: ottla_protocol::ids::NodeId::new(id), directory };
        id < 0 || named.means(self.me())
    }

    /// Whether this member votes for a candidate, or would.
    ///
    /// Its log must reach as far as this one's, or committed records could be lost. In each epoch there is one vote, and none once there
    /// is a leader. Who still hears its leader does not want another.
    fn grants(&self, it: Candidacy) -> bool {
        let is_up_to_date = it.log_end >= self.log.end();
        match &self.role {
            _ if self.is_recovering => false,
            Role::Starting | Role::Leader(_) => false,
            Role::Candidate(_) | Role::Resigned(_) if it.is_pre_vote => is_up_to_date,
            Role::Follower(follower) if it.is_pre_vote => is_up_to_date && !follower.has_fetched,
            Role::Unattached(_) | Role::Prospective(_) if it.is_pre_vote => is_up_to_date,
            Role::Unattached(_) | Role::Prospective(_) | Role::Candidate(_) | Role::Follower(_) | Role::Resigned(_) => {
                match self.voted {
                    Some(voted) => voted.means(it.candidate),
                    None => self.standing.leader.is_none() && is_up_to_date,
                }
            }
        }
    }

    /// Who has voted for somebody else gives it time to win.
    fn put_off_election(&mut self, now: Now) {
        let later = self.election_timeout(now);
        if let Role::Unattached(it) = &mut self.role {
            it.election_at = later;
        }
    }

    fn on_begin_epoch(&mut self, now: Now, request: RequestId, body: &BeginQuorumEpochRequest, effects: &mut Effects) {
        let code = match messages::new_leader(body) {
            None => ErrorCode::UnknownTopicOrPartition,
            Some(told) if told.epoch < self.standing.epoch => ErrorCode::FencedLeaderEpoch,
            Some(told) if self.is_absurd(told.epoch) => ErrorCode::InvalidRequest,
            Some(told) => {
                self.learn(now, told, effects);
                ErrorCode::None
            }
        };
        self.answers.push((request, messages::begin_epoch_answer(code, &self.standing).into()));
    }

    fn on_end_epoch(&mut self, now: Now, request: RequestId, body: &EndQuorumEpochRequest, effects: &mut Effects) {
        let code = match messages::old_leader(body) {
            None => ErrorCode::UnknownTopicOrPartition,
            Some((told, _)) if told.epoch < self.standing.epoch => ErrorCode::FencedLeaderEpoch,
            Some((told, _)) if self.is_absurd(told.epoch) => ErrorCode::InvalidRequest,
            Some((told, candidates)) => {
                let leader = told.leader;
                self.learn(now, told, effects);
                if self.standing.leader == leader {
                    self.await_turn(now, &candidates);
                }
                ErrorCode::None
            }
        };
        self.answers.push((request, messages::end_epoch_answer(code, &self.standing).into()));
    }

    /// The leader has gone. The first of its candidates stands at once, the others a little later each, if nobody has won by then.
    fn await_turn(&mut self, now: Now, candidates: &[ReplicaKey]) {
        let me = self.me();
        let place = candidates.iter().position(|candidate| candidate.means(me));
        let timeouts = self.setup.timeouts;
        let wait_ms = match place {
            Some(0) => 0,
            Some(place) => {
                let first = timeouts.request_ms >> (candidates.len() - 1).min(62);
                (first << (place - 1).min(20)).min(timeouts.election_backoff_max_ms)
            }
            None => timeouts.election_backoff_max_ms,
        };
        if let Role::Follower(it) = &mut self.role {
            // Whoever stands now is welcome.
            it.has_fetched = false;
            it.deadline = it.deadline.min(now.mono.plus_ms(wait_ms));
        }
    }
}
