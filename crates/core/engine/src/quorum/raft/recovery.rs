//! Recovery of a controller that may have lost votes or acknowledged records (docs/adr/0010-voter-identity.md).
//!
//! The other voters still treat the member as the same replica. Until it has recovered, it grants no votes, does not
//! become a candidate, and fetches without a replica id so that no leader counts it toward a majority.
//!
//! Recovery ends when the member has a committed record that was appended after this process started. The leader was
//! therefore not stale, and this member's log now has everything that was committed earlier. By then, any vote that
//! this member cast before the loss is harmless: the candidate that got the vote lacks the new record, so the majority
//! that has the record rejects that candidate.
//!
//! If the other voters cannot elect a leader by themselves, they all send Vote requests, which reveal where their logs
//! end. Once the member has received one from every other voter, it takes part again, but only in later epochs and only
//! to elect a log that is as up to date as all of theirs and as its own was. A voter that has not learned of its own
//! addition sends no such request, so a pre-vote that it grants counts too. A member whose log has no other voter asks
//! the other controllers instead ([`sole_voter`](super::sole_voter)).

use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Offset};

use super::log_end::LogEnd;
use super::messages::Candidacy;
use super::{Raft, RaftEvent};
use crate::interface::effect::Effects;
use crate::primitives::coverage;

/// The state of a recovery.
#[derive(Debug, Default)]
pub(super) struct Recovery {
    /// A last epoch and end offset that this member's log had reached, or [`LogEnd::EMPTY`] if no record is known to be
    /// lost.
    pub(super) lost_end: LogEnd,
    /// The log end in each other voter's latest Vote request to this incarnation.
    log_ends: OrdMap<NodeId, LogEnd>,
    /// The highest epoch among each voter's first Vote request. This member cannot have voted in a later epoch.
    last_uncertain_epoch: i32,
    /// Whether every other controller has confirmed that it knows of no voter but this member.
    pub(super) is_sole_voter: bool,
}

impl Recovery {
    /// Keeps the member from acting in `epoch` or an earlier one, in which it may have acted before the loss.
    pub(super) fn avoid_epoch(&mut self, epoch: i32) {
        self.last_uncertain_epoch = self.last_uncertain_epoch.max(epoch);
    }
}

impl Raft {
    /// Returns whether this member is recovering from the loss of votes or records.
    #[must_use]
    pub const fn is_recovering(&self) -> bool {
        self.recovery.is_some()
    }

    /// Starts recovery, or raises the `lost_end` of the one in progress. The caller persists the quorum state.
    pub(super) fn begin_recovery(&mut self, lost_end: LogEnd) {
        coverage::QUORUM_VOTER_RECOVERS.hit();
        if self.setup.is_controller {
            let recovery = self.recovery.get_or_insert_default();
            recovery.lost_end = recovery.lost_end.max(lost_end);
        }
    }

    /// Starts recovery if this voter has an empty log although the quorum already exists. The voter cannot tell whether
    /// it is new or has lost its disk, because static voters are not identified by their directory ids.
    pub(super) fn recover_if_empty(&mut self, effects: &mut Effects) {
        if self.log.end() == LogEnd::EMPTY
            && self.setup.is_controller
            && self.is_in_voter_set()
            && !self.is_recovering()
        {
            self.begin_recovery(LogEnd::EMPTY);
            self.persist_quorum_state(effects);
            self.events.push_back(RaftEvent::Recovering);
        }
    }

    /// Returns whether this member has helped `leader` to found the quorum, and so has had nothing to lose.
    pub(super) fn has_founded_with(&self, leader: NodeId) -> bool {
        self.voted.is_some_and(|voted| voted.id == leader) || (self.epoch() == 1 && self.founders.contains(&leader))
    }

    /// Records what a Vote request reveals about its sender.
    pub(super) fn observe_candidacy(&mut self, candidacy: Candidacy, effects: &mut Effects) {
        if candidacy.log_end != LogEnd::EMPTY {
            self.recover_if_empty(effects);
        }

        if !self.voter_ids().any(|id| id == candidacy.candidate.id) {
            return;
        }

        if candidacy.epoch == 0 {
            self.founders.insert(candidacy.candidate.id);
        }

        let Some(recovery) = &mut self.recovery else { return };
        let is_first_request = recovery.log_ends.insert(candidacy.candidate.id, candidacy.log_end).is_none();
        if is_first_request {
            recovery.avoid_epoch(candidacy.epoch);
        }
    }

    /// Records that `voter` has granted a pre-vote. So it is in no later epoch than this member, and its log adds
    /// nothing to [`Self::claimed_log_end`].
    pub(super) fn observe_granted_pre_vote(&mut self, voter: NodeId) {
        let epoch = self.epoch();
        if let Some(recovery) = &mut self.recovery
            && !recovery.log_ends.contains_key(&voter)
        {
            recovery.log_ends.insert(voter, LogEnd::EMPTY);
            recovery.avoid_epoch(epoch);
        }
    }

    /// Returns whether this member may vote, and count toward a majority, in `epoch`.
    pub(super) fn is_trusted_in(&self, epoch: i32) -> bool {
        let Some(recovery) = &self.recovery else { return true };
        let mut others = self.voter_ids().filter(|id| *id != self.setup.node).peekable();
        let has_others = others.peek().is_some();
        let has_heard_from_all = has_others && others.all(|id| recovery.log_ends.contains_key(&id));
        (has_heard_from_all || recovery.is_sole_voter) && epoch > recovery.last_uncertain_epoch
    }

    /// Returns the log end that this member reports in a pre-vote. It includes the lost records, so that other
    /// recovering voters do not elect a log without them.
    pub(super) fn claimed_log_end(&self) -> LogEnd {
        self.log.end().max(self.recovery.as_ref().map_or(LogEnd::EMPTY, |recovery| recovery.lost_end))
    }

    /// Returns the log end that a candidate, including this member, needs for this member's vote.
    pub(super) fn required_log_end(&self) -> LogEnd {
        let others = self.recovery.iter().flat_map(|recovery| recovery.log_ends.values().copied());
        others.fold(self.claimed_log_end(), Ord::max)
    }

    /// Ends recovery if the log is durable up to `end_offset`. The caller must have seen a committed record below
    /// `end_offset` that was appended after this process started. Returns whether recovery has ended.
    pub fn finish_recovery(&mut self, end_offset: Offset, effects: &mut Effects) -> bool {
        let is_finished = self.is_recovering() && self.is_persisted(end_offset);
        if is_finished {
            self.recovery = None;
            self.salvage = Default::default();
            self.survey = Default::default();
            self.persist_quorum_state(effects);
        }
        is_finished
    }
}
