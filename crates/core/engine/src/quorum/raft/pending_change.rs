//! The progress of the voter change that a leader is executing.

use ottla_protocol::ids::Offset;
use ottla_protocol::messages::voters_record;

use crate::interface::peer::CallId;
use crate::primitives::time::Mono;

/// The voter change in progress.
#[derive(Debug)]
pub(super) struct Pending {
    /// The id under which the outcome is reported. `None` if the leader started the change itself or has already
    /// acknowledged the change.
    pub(super) change_id: Option<u64>,
    pub(super) state: State,
}

impl Pending {
    pub(super) const fn next_deadline(&self) -> Option<Mono> {
        match &self.state {
            State::Probing(_, new_voter) | State::CatchingUp(new_voter) => Some(new_voter.deadline),
            State::ProbingUpdate(..) | State::Committing(_) => None,
        }
    }
}

#[derive(Debug)]
pub(super) enum State {
    Probing(CallId, NewVoter),
    CatchingUp(NewVoter),
    /// Waiting for the call to a voter's new address, which has a timeout of its own.
    ProbingUpdate(CallId, voters_record::Voter),
    /// Waiting for the high watermark to reach this offset.
    Committing(Offset),
}

/// A replica that is being added to the voter set.
#[derive(Debug)]
pub(super) struct NewVoter {
    pub(super) voter: voters_record::Voter,
    pub(super) deadline: Mono,
    pub(super) ack_when_committed: bool,
    /// The leader's log end offset when the request arrived.
    pub(super) requested_at: Offset,
}
