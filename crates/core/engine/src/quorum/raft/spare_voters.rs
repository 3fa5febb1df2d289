//! Finds a voter that has been down for too long, and a controller that can take its place (ADR 0034).

use alloc::vec::Vec;

use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::voters_record::Endpoint;

use super::messages::VoterChange;

use super::voter_changes::find_by_address;
use super::{Raft, Role, voters};
use crate::primitives::time::Mono;

/// How long a spare controller may take to respond and to catch up, in ms.
const ADD_TIMEOUT_MS: i64 = 10_000;

/// The replacement of a dead voter, which never lowers the number of failures that the quorum tolerates.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct VoterReplacement {
    pub(crate) dead: NodeId,
    /// The controller to add first. `None` if the number of voters is even, as it is after that step, or if the only
    /// spare has the dead voter's address.
    pub(crate) spare: Option<NodeId>,
    /// The next step.
    pub(crate) change: VoterChange,
}

impl Raft {
    /// Returns the next step in replacing a voter that has not contacted this leader for `timeout_ms`, if there is one.
    /// `endpoints_of` returns the listeners of a node that may become a voter.
    pub(crate) fn find_voter_replacement(
        &self,
        now: Mono,
        timeout_ms: i64,
        may_replace: impl Fn(NodeId) -> bool,
        endpoints_of: impl Fn(NodeId) -> Option<Vec<Endpoint>>,
    ) -> Option<VoterReplacement> {
        let Role::Leader(leader) = &self.role else { return None };
        if self.voters.latest().kraft_version() == 0 || leader.voter_change.is_some() {
            return None;
        }

        let fetch_ms = self.setup.timeouts.fetch_ms;
        let (dead, _) = leader.replicas.iter().find(|(key, replica)| {
            replica.is_voter() && replica.last_contact.plus_ms(timeout_ms.max(fetch_ms)) <= now && may_replace(key.id)
        })?;

        // An even number of voters tolerates no more failures than the odd number below it.
        let removal = VoterReplacement { dead: dead.id, spare: None, change: VoterChange::Remove(*dead) };
        if self.voters.current().len().is_multiple_of(2) {
            return Some(removal);
        }

        let latest = self.voters.latest();
        let entries = &latest.record()?.voters;
        let mut is_address_reused = false;
        for (spare, progress) in &leader.replicas {
            let is_caught_up = progress.caught_up_at.is_some_and(|at| now < at.plus_ms(fetch_ms));
            if !is_caught_up || self.voter_ids().any(|id| id == spare.id) {
                continue;
            }

            let Some(endpoints) = endpoints_of(spare.id) else { continue };
            if let Some(owner) = find_by_address(entries, &endpoints) {
                is_address_reused |= owner == dead.id;
                continue;
            }

            let voter = voters::entry(*spare, endpoints);
            let change = VoterChange::Add {
                voter,
                timeout_ms: ADD_TIMEOUT_MS,
                ack_when_committed: true,
                is_only_if_needed: false,
            };
            return Some(VoterReplacement { dead: dead.id, spare: Some(spare.id), change });
        }

        // The node at the dead voter's address can join only after the removal.
        is_address_reused.then_some(removal)
    }
}
