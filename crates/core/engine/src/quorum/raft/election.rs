//! Epoch and role transitions, and the election state that is persisted in `quorum-state`.

use alloc::vec::Vec;

use ottla_protocol::ids::NodeId;
use ottla_storage_api::log::DiskJob;

use super::messages::LeaderAndEpoch;
use super::state_file::QuorumState;
use super::unattached::Unattached;
use super::{Raft, RaftEvent, Role};
use crate::interface::effect::{Effect, Effects};
use crate::interface::peer::Endpoint;
use crate::primitives::time::{Mono, Now};

/// What another member's report of a leader and an epoch means to this member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Report {
    /// It is stale, adds nothing, or names a second leader in the current epoch.
    Irrelevant,
    /// A later epoch has begun, and its leader is unknown.
    LaterEpoch,
    /// This member has to follow this leader: it is new, or has become reachable again.
    Leader(NodeId),
    /// It names the leader that this member already knows, possibly with another endpoint.
    KnownLeader,
}

impl Raft {
    /// Applies the leader and epoch reported in a request or response.
    pub(super) fn maybe_transition(&mut self, now: Now, reported: LeaderAndEpoch, effects: &mut Effects) {
        match self.classify(&reported) {
            Report::Irrelevant => {}
            Report::LaterEpoch => {
                let election_at = self.current_election_deadline(now);
                self.become_unattached(now, reported.epoch, election_at, effects);
            }
            Report::Leader(leader) => self.become_follower(now, reported.epoch, leader, reported.endpoint, effects),
            Report::KnownLeader => self.update_leader_endpoint(reported.endpoint),
        }
    }

    fn classify(&self, reported: &LeaderAndEpoch) -> Report {
        // A sole voter ignores all reports, because no other node can have been elected.
        if self.is_only_voter() || reported.epoch < self.epoch() {
            return Report::Irrelevant;
        }

        let is_later = reported.epoch > self.epoch();
        let Some(leader) = reported.leader.filter(|leader| *leader != self.setup.node) else {
            return if is_later { Report::LaterEpoch } else { Report::Irrelevant };
        };

        if is_later || self.leader_and_epoch.leader.is_none() {
            return Report::Leader(leader);
        }
        if self.leader_and_epoch.leader != Some(leader) {
            return Report::Irrelevant;
        }

        let has_endpoint = reported.endpoint.is_some()
            || self.leader_and_epoch.endpoint.is_some()
            || self.endpoint_of(leader).is_some();
        let is_rediscovered = matches!(self.role, Role::Unattached(_)) && has_endpoint;
        if is_rediscovered { Report::Leader(leader) } else { Report::KnownLeader }
    }

    /// Switches to the leader endpoint that another node has reported. A prospective member always switches. A follower
    /// switches only if no fetch from its current endpoint has succeeded yet.
    fn update_leader_endpoint(&mut self, endpoint: Option<Endpoint>) {
        let Some(endpoint) = endpoint else { return };
        if let Role::Follower(follower) = &mut self.role
            && !follower.has_fetched
        {
            follower.endpoint = endpoint.clone();
            self.leader_and_epoch.endpoint = Some(endpoint);
        } else if matches!(self.role, Role::Prospective(_)) {
            self.leader_and_epoch.endpoint = Some(endpoint);
        }
    }

    /// Becomes unattached in the current or a later epoch. A voter starts an election at `election_at`.
    pub(super) fn become_unattached(&mut self, now: Now, epoch: i32, election_at: Mono, effects: &mut Effects) {
        self.enter_epoch(epoch);
        self.transition_to(Role::Unattached(Unattached::new(election_at, now.mono)), effects);
    }

    /// Returns the election deadline to use after an epoch bump. An existing deadline is kept, because resetting it on
    /// every bump could livelock the quorum.
    fn current_election_deadline(&mut self, now: Now) -> Mono {
        match &self.role {
            Role::Unattached(it) => it.election_at,
            Role::Prospective(ballot) | Role::Candidate(ballot) => ballot.deadline,
            Role::Starting | Role::Follower(_) | Role::Leader(_) | Role::Resigned(_) => {
                self.random_election_deadline(now)
            }
        }
    }

    /// Moves to `epoch` if it is newer, clearing the leader and the vote.
    pub(super) fn enter_epoch(&mut self, epoch: i32) {
        if epoch > self.leader_and_epoch.epoch {
            self.leader_and_epoch = LeaderAndEpoch { epoch, leader: None, endpoint: None };
            self.voted = None;
            self.speed.leaderless_epochs = self.speed.leaderless_epochs.saturating_add(1);
        }
    }

    /// Switches roles and persists the election state. A former leader fails its parked fetches and reports the loss of
    /// leadership.
    pub(super) fn transition_to(&mut self, role: Role, effects: &mut Effects) {
        self.remember_voting();
        if let Role::Leader(leader) = core::mem::replace(&mut self.role, role) {
            self.reject_fetches(leader.parked);
            if leader.is_announced {
                self.events.push_back(RaftEvent::LeadershipLost);
            }
        }

        self.persist_quorum_state(effects);
    }

    /// Writes `quorum-state` if the election state has changed.
    pub(super) fn persist_quorum_state(&mut self, effects: &mut Effects) {
        let previous = self.persisted_state.as_ref();

        // A joining member writes this file before it has read `kraft.version` from the log, so the file's version may
        // have to increase later. The version never decreases.
        let data_version =
            i16::from(self.voters.latest().kraft_version() > 0).max(previous.map_or(0, |state| state.data_version));
        let next = QuorumState {
            leader_epoch: self.leader_and_epoch.epoch,
            leader: self.leader_and_epoch.leader,
            voted: self.voted.map(|voted| (voted.id, voted.directory)),
            data_version,
            recovering: self.recovery.as_ref().map(|recovery| recovery.lost_end),
        };

        if previous == Some(&next) {
            return;
        }
        if let Some(previous) = previous {
            assert!(next.may_follow(previous), "the election state has regressed from {previous:?} to {next:?}");
        }

        self.persisted_file = next.to_json(&self.voter_ids().collect::<Vec<_>>());
        self.persisted_state = Some(next);
        self.write_quorum_state(effects);
    }

    pub(super) fn write_quorum_state(&mut self, effects: &mut Effects) {
        self.pending_state_writes += 1;
        effects.push(Effect::Disk(DiskJob::WriteQuorumState(self.persisted_file.clone())));
    }

    /// Returns whether this member is in the voter set and counts toward a majority in the current epoch.
    pub(super) fn is_voter(&self) -> bool {
        self.is_in_voter_set() && self.is_trusted_in(self.epoch())
    }

    pub(super) fn is_in_voter_set(&self) -> bool {
        let me = self.me();
        self.voters.current().iter().any(|voter| voter.key.matches(me))
    }

    /// Returns whether this member may start a pre-vote.
    pub(super) fn can_be_candidate(&self) -> bool {
        let is_eligible = (self.is_in_voter_set() || self.has_uncommitted_removal()) && !self.is_superseded();
        is_eligible && !self.is_shutting_down && !self.disk.is_stalled
    }

    /// Returns whether the latest voter change removes this controller as one of two, and is not known to be committed.
    ///
    /// The other voter may lack that record. It then needs this member's vote, and does not get it because its log is
    /// shorter. So this member must remain a candidate, although its own vote does not count (section 4.2.2 of Ongaro's
    /// dissertation). In a larger quorum, the others are a majority by themselves, and a recovering voter relies on
    /// every candidate being a voter.
    fn has_uncommitted_removal(&self) -> bool {
        let changed_at = self.voters.changed_at();
        self.setup.is_controller
            && self.voters.current().len() == 1
            && self.high_watermark <= changed_at
            && self.voters.before(changed_at).contains(self.me())
    }

    /// Returns whether this member is the only voter.
    pub(super) fn is_only_voter(&self) -> bool {
        self.voters.current().len() == 1 && self.is_voter()
    }

    /// Returns whether this member is a majority by itself.
    pub(super) fn is_own_majority(&self) -> bool {
        self.majority() == 1 && self.is_in_voter_set()
    }

    /// Returns the size of a majority of the voter set.
    pub(super) fn majority(&self) -> usize {
        self.voters.current().len() / 2 + 1
    }

    /// Returns the deadline for an election that starts now. It is randomized to avoid repeated split votes.
    pub(super) fn random_election_deadline(&mut self, now: Now) -> Mono {
        let timeout_ms = self.election_timeout_ms();
        let spread = u64::try_from(timeout_ms.max(1)).unwrap_or(1);
        let jitter_ms = i64::try_from(self.random.next_u64() % spread).unwrap_or(0);
        now.mono.plus_ms(timeout_ms + jitter_ms)
    }

    /// Returns a node's endpoint from the current voter set.
    pub(super) fn endpoint_of(&self, node: NodeId) -> Option<Endpoint> {
        self.voters.current().iter().find(|voter| voter.key.id == node)?.endpoint.clone()
    }
}
