//! An election in which this member stands: whom it has asked, and what they said.

use alloc::collections::{BTreeMap, BTreeSet};

use ottla_protocol::ids::Offset;
use ottla_protocol::messages::VoteResponse;

use super::messages::{self, Candidacy};
use super::peers::{Ask, ReplicaKey};
use super::{Raft, Role};
use crate::effect::Effects;
use crate::peer::CallId;
use crate::time::{Mono, Now};

/// One election.
#[derive(Debug)]
pub(super) struct Ballot {
    asks: BTreeMap<ReplicaKey, Ask>,
    pub(super) granted: BTreeSet<ReplicaKey>,
    refused: BTreeSet<ReplicaKey>,
    pub(super) deadline: Mono,
}

impl Ballot {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.asks.values().filter_map(|ask| ask.due()).chain([self.deadline]).min()
    }
}

impl Raft {
    /// An election in which this member votes for itself and is going to ask all others.
    pub(super) fn new_ballot(&mut self, now: Now) -> Ballot {
        let me = self.me();
        let others = self.voters.current().iter().filter(|voter| !voter.key.means(me));
        Ballot {
            asks: others.map(|voter| (voter.key, Ask::Due(now.mono))).collect(),
            granted: BTreeSet::from([me]),
            refused: BTreeSet::new(),
            deadline: self.election_timeout(now),
        }
    }

    pub(super) fn tick_ballot(&mut self, now: Now, effects: &mut Effects) {
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &self.role else { return };
        if ballot.deadline > now.mono {
            self.ask_for_votes(now);
        } else if matches!(self.role, Role::Candidate(_)) {
            // Nobody has won. It asks first whether another try is worth a new epoch.
            self.stand(now, effects);
        } else {
            self.give_up(now, effects);
        }
    }

    /// Asks every voter that is due.
    pub(super) fn ask_for_votes(&mut self, now: Now) {
        let (candidate, log_end, epoch) = (self.me(), self.log.end(), self.standing.epoch);
        let is_pre_vote = matches!(self.role, Role::Prospective(_));
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &mut self.role else { return };
        for (key, ask) in ballot.asks.iter_mut().filter(|(_, ask)| ask.is_due(now.mono)) {
            let Some(endpoint) = self.voters.endpoint_of(*key) else {
                *ask = Ask::Done;
                continue;
            };
            let it = Candidacy { candidate, epoch, log_end, is_pre_vote };
            *ask = Ask::Sent(self.calls.send(endpoint, messages::vote(&self.setup.cluster_id, *key, it)));
        }
    }

    /// How many votes win the current ballot, including this member's own.
    ///
    /// The pre-vote of a static voter with an empty log must be unanimous. Otherwise new voters that outnumber the old
    /// ones could found a second quorum while those are unreachable (docs/adr/0010-voter-identity.md).
    fn votes_needed(&self) -> usize {
        let is_founding = matches!(self.role, Role::Prospective(_)) && self.log.end_offset() == Offset::ZERO;
        if is_founding { self.voters.current().len() } else { self.majority() }
    }

    /// A voter has answered, or cannot be reached (`None`).
    pub(super) fn on_vote(&mut self, now: Now, id: CallId, answer: Option<&VoteResponse>, effects: &mut Effects) {
        let needed = self.votes_needed();
        let again = now.mono.plus_ms(self.setup.timeouts.retry_backoff_ms);
        let (Role::Prospective(ballot) | Role::Candidate(ballot)) = &mut self.role else { return };
        let Some((voter, ask)) = ballot.asks.iter_mut().find(|(_, ask)| **ask == Ask::Sent(id)) else { return };
        let Some(answer) = answer else {
            *ask = Ask::Due(again);
            return;
        };
        *ask = Ask::Done;
        if messages::is_granted(answer) {
            ballot.granted.insert(*voter);
        } else {
            ballot.refused.insert(*voter);
        }
        let is_won = ballot.granted.len() >= needed;
        let is_lost = ballot.refused.len() > ballot.asks.len() + 1 - needed;
        // A lost election is waited out: whoever won it will say so.
        match matches!(self.role, Role::Prospective(_)) {
            true if is_won => self.campaign(now, effects),
            true if is_lost => self.give_up(now, effects),
            false if is_won => self.win(now, effects),
            true | false => {}
        }
    }
}
