//! Voter set changes, one at a time (KIP-853).
//!
//! | state | event | next state |
//! |---|---|---|
//! | `Probing` | the new voter responds to ApiVersions and supports the cluster's `kraft.version` | `CatchingUp` |
//! | `CatchingUp` | the new voter has caught up, and may join | `Committing`: the new voter set is appended |
//! | `Probing`, `CatchingUp` | the timeout expires | failed |
//! | `Committing` | a majority of the new voter set has the record | done |
//! | `ProbingUpdate` | the voter responds to ApiVersions at its new address | `Committing` |
//!
//! Removing a voter starts in `Committing`. A new voter set takes effect as soon as it is appended.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_config::replication::SAFE_REPLICAS;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::ApiVersionsResponse;
use ottla_protocol::messages::voters_record::{self, KRaftVersionFeature, VotersRecord};

use super::batches::{self, Content, Control};
use super::leader::{Leader, Progress};
use super::messages::VoterChange;
use super::peers::ReplicaKey;
use super::pending_change::{NewVoter, Pending, State};
use super::{Raft, RaftEvent, Role, voters};
use crate::interface::effect::Effects;
use crate::interface::peer::{self, CallId};
use crate::primitives::time::{Mono, Now};

/// The name of the Raft feature in ApiVersions.
const KRAFT_VERSION: &str = "kraft.version";

/// The reason that a voter change failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoterChangeError {
    /// The protocol error code.
    pub code: ErrorCode,
    /// A message for the operator.
    pub message: String,
}

impl VoterChangeError {
    fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }
}

fn unreachable_voter(voter: &voters_record::Voter) -> VoterChangeError {
    let (host, port) = voter.endpoints.first().map_or(("", 0), |endpoint| (endpoint.host.as_str(), endpoint.port));
    VoterChangeError::new(ErrorCode::RequestTimedOut, format!("The new voter cannot be reached at {host}:{port}."))
}

fn key_of(voter: &voters_record::Voter) -> ReplicaKey {
    ReplicaKey { id: NodeId::new(voter.voter_id), directory: voter.voter_directory_id }
}

impl Raft {
    /// Starts a voter change. [`RaftEvent::VotersChanged`] reports the outcome under `change_id`, unless this member
    /// loses leadership first.
    pub fn change_voters(&mut self, now: Now, change_id: u64, change: VoterChange, effects: &mut Effects) {
        if let VoterChange::Add { voter, ack_when_committed: false, .. } = &change {
            self.record_auto_join(now, key_of(voter));
        }
        if let Err(error) = self.begin_change(now, change_id, change, effects) {
            self.events.push_back(RaftEvent::VotersChanged(change_id, Err(error)));
        }
    }

    /// Remembers that an observer wants to become a voter, until its next attempt is overdue.
    fn record_auto_join(&mut self, now: Now, observer: ReplicaKey) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(progress) = leader.replicas.get_mut(&observer)
        {
            progress.waiting_until = Some(now.mono.plus_ms(2 * self.setup.timeouts.request_ms));
        }
    }

    fn begin_change(
        &mut self,
        now: Now,
        change_id: u64,
        change: VoterChange,
        effects: &mut Effects,
    ) -> Result<(), VoterChangeError> {
        let latest = self.voters.latest();
        let record = if latest.kraft_version() > 0 { latest.record() } else { None };
        let Some(record) = record else {
            if let VoterChange::Update(voter) = change {
                // Static voters send UpdateRaftVoter in every epoch. Store the voter's details for a later
                // `kraft.version` upgrade. The configured voter set stays in effect.
                self.record_static_voter(voter);
                self.events.push_back(RaftEvent::VotersChanged(change_id, Ok(())));
                return Ok(());
            }

            return Err(VoterChangeError::new(
                ErrorCode::UnsupportedVersion,
                "The quorum is static (kraft.version 0): change controller.quorum.voters and restart all controllers.",
            ));
        };

        self.check_ready_for_change()?;

        let mut voters = record.voters.clone();
        match change {
            VoterChange::Add { voter, timeout_ms, ack_when_committed, is_only_if_needed } => {
                // Several nodes can see the same vacancy at once, so only the leader can tell.
                if is_only_if_needed && voters.len() >= SAFE_REPLICAS {
                    return Err(VoterChangeError::new(ErrorCode::InvalidRequest, "The quorum has enough voters."));
                }

                let is_auto_join = !ack_when_committed;
                if is_auto_join {
                    self.check_voters_respond(now)?;
                }
                return self.probe_new_voter(now, change_id, voter, timeout_ms, ack_when_committed, &voters);
            }
            VoterChange::Remove(key) => {
                let at = position(&voters, key)?;
                if voters.len() == 1 {
                    let message = "Cannot remove the only voter: add another voter first.";
                    return Err(VoterChangeError::new(ErrorCode::InvalidRequest, message));
                }

                voters.remove(at);
            }
            VoterChange::Update(voter) => {
                let at = position(&voters, key_of(&voter))?;
                check_kraft_version(&voter.k_raft_version_feature, latest.kraft_version())?;

                if voters[at] == voter {
                    self.events.push_back(RaftEvent::VotersChanged(change_id, Ok(())));
                    return Ok(());
                }

                // Votes go to the stored address, so a majority of wrong ones would end the quorum (KAFKA-20661).
                if voters[at].endpoints != voter.endpoints {
                    return self.probe_new_address(change_id, voter);
                }

                voters[at] = voter;
            }
        }

        self.append_voters(now, Some(change_id), voters, effects);
        Ok(())
    }

    /// Checks that this member leads, can append, and has no other change that may be uncommitted. Until a new leader
    /// has committed a record, its predecessor's last change may be one.
    fn check_ready_for_change(&self) -> Result<(), VoterChangeError> {
        if !self.has_committed_in_epoch() {
            let message = "The new quorum leader has not committed a record in its epoch yet: try again in a moment.";
            return Err(VoterChangeError::new(ErrorCode::RequestTimedOut, message));
        }

        if self.log.check_appends().is_err() {
            let message = "The metadata log directory is full or has failed.";
            return Err(VoterChangeError::new(ErrorCode::KafkaStorageError, message));
        }

        if matches!(&self.role, Role::Leader(leader) if leader.voter_change.is_some()) {
            let message = "Another voter change is in progress: try again in a moment.";
            return Err(VoterChangeError::new(ErrorCode::RequestTimedOut, message));
        }

        Ok(())
    }

    /// Rejects an auto-join while a voter is unresponsive. The joining node may be that voter, restarted under a new
    /// id. With both ids in the voter set, one more failure could leave the quorum without a majority.
    fn check_voters_respond(&self, now: Now) -> Result<(), VoterChangeError> {
        let Some(unresponsive) = self.unresponsive_voters(now.mono).next() else { return Ok(()) };
        let message = format!("Voter {unresponsive} is not fetching: start it, or remove it from the voter set first.");
        Err(VoterChangeError::new(ErrorCode::RequestTimedOut, message))
    }

    /// Sends ApiVersions to a new voter, to check that it is reachable and supports the cluster's `kraft.version`.
    fn probe_new_voter(
        &mut self,
        now: Now,
        change_id: u64,
        voter: voters_record::Voter,
        timeout_ms: i64,
        ack_when_committed: bool,
        voters: &[voters_record::Voter],
    ) -> Result<(), VoterChangeError> {
        if voters.iter().any(|known| known.voter_id == voter.voter_id) {
            let message = format!(
                "Node {} is already a voter. If its disk was replaced, first remove the voter with the old directory \
                 id.",
                voter.voter_id
            );
            return Err(VoterChangeError::new(ErrorCode::DuplicateVoter, message));
        }

        if let Some(other) = find_by_address(voters, &voter.endpoints) {
            let message = format!(
                "Voter {other} has the same address as node {}. If that node replaces it, first remove voter {other}.",
                voter.voter_id
            );
            return Err(VoterChangeError::new(ErrorCode::DuplicateVoter, message));
        }

        let call = self.probe(&voter)?;
        let deadline = now.mono.plus_ms(timeout_ms.max(0));
        let new_voter = NewVoter { voter, deadline, ack_when_committed, requested_at: self.log.end_offset() };
        if let Role::Leader(leader) = &mut self.role {
            leader.voter_change = Some(Pending { change_id: Some(change_id), state: State::Probing(call, new_voter) });
        }

        Ok(())
    }

    fn probe_new_address(&mut self, change_id: u64, voter: voters_record::Voter) -> Result<(), VoterChangeError> {
        let state = State::ProbingUpdate(self.probe(&voter)?, voter);
        if let Role::Leader(leader) = &mut self.role {
            leader.voter_change = Some(Pending { change_id: Some(change_id), state });
        }
        Ok(())
    }

    fn probe(&mut self, voter: &voters_record::Voter) -> Result<CallId, VoterChangeError> {
        let Some(to) = super::listeners::select(&voter.endpoints, &self.setup.listener) else {
            let message = "The request must include a listener for the new voter.";
            return Err(VoterChangeError::new(ErrorCode::InvalidRequest, message));
        };
        Ok(self.calls.send(&to, peer::api_versions_request()))
    }

    /// Stores a voter's new address, if it has responded there.
    fn finish_update(
        &mut self,
        now: Now,
        change_id: Option<u64>,
        voter: voters_record::Voter,
        has_responded: bool,
        effects: &mut Effects,
    ) {
        let mut voters = self.voters.latest().record().map(|record| record.voters.clone()).unwrap_or_default();
        let ready = if has_responded { self.check_ready_for_change() } else { Err(unreachable_voter(&voter)) };

        match ready.and_then(|()| position(&voters, key_of(&voter))) {
            Ok(at) => {
                voters[at] = voter;
                self.append_voters(now, change_id, voters, effects);
            }
            Err(error) => self.reject_change(change_id, error),
        }
    }

    /// Handles a voter's ApiVersions response, or a failed request (`None`).
    pub(super) fn on_probe_response(
        &mut self,
        now: Now,
        id: CallId,
        response: Option<&ApiVersionsResponse>,
        effects: &mut Effects,
    ) {
        let kraft_version = self.voters.latest().kraft_version();
        let Role::Leader(Leader { voter_change: pending, .. }) = &mut self.role else { return };

        let is_update = |pending: &mut Pending| matches!(pending.state, State::ProbingUpdate(sent, _) if sent == id);
        if let Some(Pending { change_id, state: State::ProbingUpdate(_, voter) }) = pending.take_if(is_update) {
            return self.finish_update(now, change_id, voter, response.is_some(), effects);
        }

        if !matches!(pending, Some(Pending { state: State::Probing(sent, _), .. }) if *sent == id) {
            return;
        }
        let Some(Pending { change_id, state: State::Probing(_, mut new_voter) }) = pending.take() else {
            unreachable!("checked above")
        };

        let checked = match response {
            None => Err(unreachable_voter(&new_voter.voter)),
            Some(response) => {
                let feature = response.supported_features.iter().find(|feature| feature.name == KRAFT_VERSION);
                new_voter.voter.k_raft_version_feature = KRaftVersionFeature {
                    min_supported_version: feature.map_or(0, |feature| feature.min_version),
                    max_supported_version: feature.map_or(0, |feature| feature.max_version),
                    ..Default::default()
                };

                check_kraft_version(&new_voter.voter.k_raft_version_feature, kraft_version)
            }
        };

        match checked {
            Ok(()) => {
                *pending = Some(Pending { change_id, state: State::CatchingUp(new_voter) });
                self.maybe_add_new_voter(now, effects);
            }
            Err(error) => self.reject_change(change_id, error),
        }
    }

    /// Adds the pending voter once it has caught up. Adding it earlier could stall commits.
    pub(super) fn maybe_add_new_voter(&mut self, now: Now, effects: &mut Effects) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let Some(Pending { state: State::CatchingUp(new_voter), .. }) = &leader.voter_change else { return };
        let progress = leader.replicas.get(&key_of(&new_voter.voter));
        if progress.is_none_or(|progress| progress.caught_up_at.is_none()) || self.log.check_appends().is_err() {
            return;
        }

        // A voter that has died just before an auto-join does not count as unresponsive yet. But it lacks the joining
        // node's registration, which precedes the request.
        let is_behind = |progress: &Progress| progress.is_voter() && progress.end_offset < Some(new_voter.requested_at);
        if !new_voter.ack_when_committed && leader.replicas.values().any(is_behind) {
            return;
        }

        let Some(Pending { mut change_id, state: State::CatchingUp(new_voter) }) = leader.voter_change.take() else {
            unreachable!("checked above")
        };

        if !new_voter.ack_when_committed
            && let Some(change_id) = change_id.take()
        {
            self.events.push_back(RaftEvent::VotersChanged(change_id, Ok(())));
        }

        let mut voters = self.voters.latest().record().map(|record| record.voters.clone()).unwrap_or_default();
        voters.push(new_voter.voter);
        self.append_voters(now, change_id, voters, effects);
    }

    /// Appends a new voter set, which takes effect immediately.
    fn append_voters(
        &mut self,
        now: Now,
        change_id: Option<u64>,
        voters: Vec<voters_record::Voter>,
        effects: &mut Effects,
    ) {
        let control = Control::Voters(VotersRecord { voters, ..Default::default() });
        let batch = batches::encode_controls(core::slice::from_ref(&control), now.wall)
            .expect("a voter set is always encodable");
        self.append_batch(batch, core::iter::once(Content::Control(control)), now.wall, effects);

        let end_offset = self.log.end_offset();
        self.update_voter_states(now);

        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        assert!(leader.voter_change.is_none(), "two voter changes overlap: {:?}", leader.voter_change);
        leader.voter_change = Some(Pending { change_id, state: State::Committing(end_offset) });

        // Recompute the high watermark. After a voter is removed, a majority of the remaining voters may already be
        // past it.
        self.advance_high_watermark(effects);
    }

    /// Completes the pending change if its voter set is committed.
    pub(super) fn finish_change(&mut self) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let is_committed =
            |pending: &mut Pending| matches!(pending.state, State::Committing(end) if end <= self.high_watermark);
        if let Some(change_id) = leader.voter_change.take_if(is_committed).and_then(|pending| pending.change_id) {
            self.events.push_back(RaftEvent::VotersChanged(change_id, Ok(())));
        }
    }

    /// Fails the pending change if the new voter has not caught up in time.
    pub(super) fn expire_change(&mut self, now: Now) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let is_expired = |pending: &mut Pending| pending.next_deadline().is_some_and(|deadline| deadline <= now.mono);
        if let Some(expired) = leader.voter_change.take_if(is_expired) {
            let message = "The new voter has not caught up with the metadata log: start it, wait until it has caught \
                 up, and try again.";
            self.reject_change(expired.change_id, VoterChangeError::new(ErrorCode::RequestTimedOut, message));
        }
    }

    /// Fails the pending change if its record was rolled back after a disk-full error.
    pub(super) fn undo_change(&mut self, from: Offset) {
        let Role::Leader(leader) = &mut self.role else { unreachable!("the caller is the leader") };
        let is_undone = |pending: &mut Pending| matches!(pending.state, State::Committing(end) if end > from);
        if let Some(undone) = leader.voter_change.take_if(is_undone) {
            let message = "The change was not written: the metadata log directory is full.";
            self.reject_change(undone.change_id, VoterChangeError::new(ErrorCode::KafkaStorageError, message));
        }
    }

    fn reject_change(&mut self, change_id: Option<u64>, error: VoterChangeError) {
        if let Some(change_id) = change_id {
            self.events.push_back(RaftEvent::VotersChanged(change_id, Err(error)));
        }
    }

    /// Returns whether this member is not a voter, and no voter change that could be undone has made it so.
    #[must_use]
    pub fn has_left_voter_set(&self) -> bool {
        !self.is_in_voter_set() && !self.is_leader() && self.high_watermark > self.voters.changed_at()
    }

    /// Returns whether `node` is a voter that has not contacted this leader within the fetch timeout.
    #[must_use]
    pub fn is_absent_voter(&self, node: NodeId, now: Mono) -> bool {
        self.unresponsive_voters(now).any(|voter| voter.id == node)
    }

    fn unresponsive_voters(&self, now: Mono) -> impl Iterator<Item = ReplicaKey> {
        let replicas = if let Role::Leader(leader) = &self.role { Some(&leader.replicas) } else { None };
        let timeout_ms = self.setup.timeouts.fetch_ms;
        let is_unresponsive =
            move |progress: &Progress| progress.is_voter() && progress.last_contact.plus_ms(timeout_ms) <= now;
        replicas.into_iter().flatten().filter(move |(_, progress)| is_unresponsive(progress)).map(|(key, _)| *key)
    }

    /// Returns this member's up-to-date entry for the voter set.
    pub(super) fn as_voter(&self) -> voters_record::Voter {
        voters::entry(self.me(), self.setup.endpoints.clone())
    }

    /// Returns whether this member's endpoints in the voter set differ from its configured ones.
    pub(super) fn has_endpoint_changed(&self) -> bool {
        let latest = self.voters.latest();
        let me = self.me();
        let known = latest.record().and_then(|record| record.voters.iter().find(|voter| key_of(voter) == me));
        !self.setup.endpoints.is_empty() && known.is_some_and(|known| known.endpoints != self.setup.endpoints)
    }

    /// Appends a voter set with the leader's current endpoints if they have changed. Unlike a follower, the leader
    /// needs no UpdateRaftVoter request for this.
    pub(super) fn maybe_update_own_endpoint(&mut self, now: Now, effects: &mut Effects) {
        if !self.must_update_endpoint() {
            return;
        }

        if let Role::Leader(leader) = &mut self.role {
            leader.is_endpoint_current = true;
        }

        let me = self.me();
        let own = self.as_voter();
        let mut voters = self.voters.latest().record().map(|record| record.voters.clone()).unwrap_or_default();
        if let Ok(at) = position(&voters, me) {
            voters[at] = own;
            self.append_voters(now, None, voters, effects);
        }
    }

    /// Returns whether this leader has yet to write its current endpoints to the voter set, and can do so now.
    pub(super) fn must_update_endpoint(&self) -> bool {
        self.has_committed_in_epoch()
            && self.log.check_appends().is_ok()
            && matches!(&self.role, Role::Leader(it) if !it.is_endpoint_current && it.voter_change.is_none())
    }
}

/// Returns the id of a voter that listens at one of `endpoints`. Two voters at one address would fail together, and
/// only one of them can be running.
pub(super) fn find_by_address(
    voters: &[voters_record::Voter],
    endpoints: &[voters_record::Endpoint],
) -> Option<NodeId> {
    let is_listed = |own: &voters_record::Endpoint| {
        endpoints.iter().any(|other| other.port == own.port && other.host.eq_ignore_ascii_case(&own.host))
    };
    let found = voters.iter().find(|voter| voter.endpoints.iter().any(is_listed))?;
    Some(NodeId::new(found.voter_id))
}

fn position(voters: &[voters_record::Voter], key: ReplicaKey) -> Result<usize, VoterChangeError> {
    let found = voters.iter().position(|voter| key_of(voter) == key);
    found.ok_or_else(|| {
        let names: Vec<String> = voters.iter().map(|voter| format!("{}", key_of(voter))).collect();
        let message = format!("{key} is not a voter. The voters are {}.", names.join(", "));
        VoterChangeError::new(ErrorCode::VoterNotFound, message)
    })
}

fn check_kraft_version(supported: &KRaftVersionFeature, level: i16) -> Result<(), VoterChangeError> {
    let min = supported.min_supported_version;
    let max = supported.max_supported_version;
    if (min..=max).contains(&level) {
        return Ok(());
    }

    let message = format!("The cluster has kraft.version {level}, but the voter only supports {min} to {max}.");
    Err(VoterChangeError::new(ErrorCode::InvalidRequest, message))
}
