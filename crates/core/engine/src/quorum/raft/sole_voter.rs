//! Recovery of a controller that is the only voter in its own log, but knows other controllers
//! (docs/adr/0010-voter-identity.md).
//!
//! It has no other voter to hear from. But its log may have lost the record that made one of those controllers a
//! voter, so it cannot simply lead again. It therefore asks each of them for its voter set. If a later log has other
//! voters, the member [fetches](super::salvage) that log, and then recovers like any voter. If none has, no other node
//! can have been elected, and the member leads again.

use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::messages::FetchResponse;

use super::log_end::LogEnd;
use super::peers::RequestState;
use super::{Raft, Role, messages};
use crate::config::SoleVoter;
use crate::interface::peer::{CallId, Endpoint};
use crate::primitives::time::{Mono, Now};

/// The pause between two requests, in ms.
const PAUSE_MS: i64 = 100;

/// The requests to the other controllers, and what they have shown.
#[derive(Debug)]
pub(super) struct Survey {
    request: RequestState,
    /// The controller that was asked last. They take turns, so that a silent one does not hide the others.
    asked: Option<Endpoint>,
    /// The controllers that know of no later voter.
    agreeing: OrdSet<Endpoint>,
    has_found_voters: bool,
}

impl Default for Survey {
    fn default() -> Self {
        let request = RequestState::Due(Mono::default());
        Self { request, asked: None, agreeing: OrdSet::new(), has_found_voters: false }
    }
}

impl Raft {
    /// Returns when [`Self::tick_survey`] is next due.
    pub(super) fn survey_deadline(&self) -> Option<Mono> {
        if self.needs_survey() { self.survey.request.due() } else { None }
    }

    /// Returns whether another controller has records that this member lacks, and that add a voter.
    pub(super) fn lacks_voters(&self) -> bool {
        self.needs_survey() && self.survey.has_found_voters
    }

    /// Records that are known to be lost may have been committed, so only an operator may give those up.
    fn needs_survey(&self) -> bool {
        let is_in_doubt = self.recovery.as_ref().is_some_and(|it| it.lost_end == LogEnd::EMPTY && !it.is_sole_voter);
        let may_run_alone = self.is_own_majority() && self.setup.sole_voter != SoleVoter::Forbidden;
        is_in_doubt && may_run_alone && !matches!(self.role, Role::Starting)
    }

    /// Asks the next controller, or concludes that this member is the only voter.
    pub(super) fn tick_survey(&mut self, now: Now) {
        if !self.survey.request.is_due(now.mono) || !self.needs_survey() {
            return;
        }

        let mut remaining: Vec<Endpoint> = self.peer_endpoints();
        remaining.retain(|peer| !self.survey.agreeing.contains(peer));
        let following = remaining.iter().find(|peer| Some(*peer) > self.survey.asked.as_ref());
        let Some(peer) = following.or(remaining.first()) else {
            self.recovery.as_mut().expect("only a recovering member needs a survey").is_sole_voter = true;
            return;
        };

        let request = messages::build_status_request(&self.setup.cluster_id);
        self.survey.request = RequestState::Sent(self.calls.send(peer, request));
        self.survey.asked = Some(peer.clone());
    }

    /// Handles a Fetch response, or a failed request (`None`), if it belongs to [`Self::tick_survey`].
    pub(super) fn on_survey_response(&mut self, now: Now, id: CallId, response: Option<&FetchResponse>) {
        if self.survey.request != RequestState::Sent(id) {
            return;
        }

        self.survey.request = RequestState::Due(now.mono.plus_ms(PAUSE_MS));
        let Some(status) = response.and_then(messages::parse_status_response) else { return };
        if self.has_later_voters(&status) {
            self.survey.has_found_voters = true;
            return;
        }

        self.survey.agreeing.extend(self.survey.asked.clone());
        if let Some(recovery) = &mut self.recovery {
            recovery.avoid_epoch(status.last_epoch);
        }
    }

    /// A log that is not ahead of this member's can have only voters that were removed, or never committed.
    fn has_later_voters(&self, peer: &MemberStatus) -> bool {
        let is_ahead = LogEnd { epoch: peer.last_epoch, offset: peer.end_offset } > self.log.end();
        is_ahead && peer.voters.iter().any(|voter| *voter != self.setup.node)
    }
}
