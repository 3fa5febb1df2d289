//! Online upgrade from static voters (`kraft.version` 0) to a voter set in the log (`kraft.version` 1) (KIP-853).
//!
//! In every epoch, the followers of a static quorum send their directory id and endpoint to the leader with
//! UpdateRaftVoter. Once the leader has this information for all voters, it can write the voter set to the log. The
//! upgrade is irreversible.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::KRaftVersionRecord;
use ottla_protocol::messages::voters_record::{Voter, VotersRecord};

use super::batches::{Content, Control};
use super::{Raft, Role, batches};
use crate::interface::effect::Effects;
use crate::primitives::time::Now;

impl Raft {
    /// Records the directory id and endpoints that a static voter has reported.
    pub(super) fn record_static_voter(&mut self, voter: Voter) {
        if let Role::Leader(leader) = &mut self.role {
            leader.static_voters.insert(NodeId::new(voter.voter_id), voter);
        }
    }

    /// Returns the voter set to write for the upgrade to `kraft.version` 1.
    ///
    /// # Errors
    ///
    /// Returns the reason if the upgrade is not possible now.
    pub fn voters_for_upgrade(&self) -> Result<Vec<Voter>, String> {
        let Role::Leader(leader) = &self.role else { return Err("This node is not the quorum leader.".to_string()) };
        if !self.has_committed_in_epoch() {
            return Err("The new quorum leader has not committed a record in its epoch yet.".to_string());
        }

        let own = self.as_voter();
        let found = |id: NodeId| if id == self.setup.node { Some(&own) } else { leader.static_voters.get(&id) };
        let voter = |id: NodeId| {
            let known = found(id).filter(|voter| voter.k_raft_version_feature.max_supported_version > 0);
            known.cloned().ok_or_else(|| {
                format!("Voter {id} has not reported its directory id yet, or does not support kraft.version 1.")
            })
        };
        self.voter_ids().map(voter).collect()
    }

    /// Appends `kraft.version` 1 and the voter set, which enables voter changes. `voters` comes from
    /// [`Self::voters_for_upgrade`].
    pub fn upgrade_kraft_version(&mut self, voters: Vec<Voter>, now: Now, effects: &mut Effects) {
        let version = KRaftVersionRecord { k_raft_version: 1, ..Default::default() };
        let voters = VotersRecord { voters, ..Default::default() };
        let controls = [Control::KRaftVersion(version), Control::Voters(voters)];
        let batch = batches::encode_controls(&controls, now.wall).expect("a voter set is always encodable");
        self.append_batch(batch, controls.into_iter().map(Content::Control), now.wall, effects);
        self.update_voter_states(now);
    }
}
