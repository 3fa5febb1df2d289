//! A member's view of the quorum, for metrics and for `ottla recover`.

use alloc::vec::Vec;

use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::{NodeId, Offset};

use super::log_end::LogEnd;
use super::peers::ReplicaKey;
use super::{Raft, Role};

/// The state of the quorum as one member knows it. It is stale while the member cannot reach the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct QuorumStatus {
    /// The current epoch.
    pub epoch: i32,
    /// The leader of the current epoch, if known.
    pub leader: Option<NodeId>,
    /// The size of the voter set.
    pub voters: usize,
    /// The end of this member's log, exclusive.
    pub log_end_offset: Offset,
    /// The offset after the last committed record in this member's log.
    pub high_watermark: Offset,
    /// The end of the records that are known to be committed, including those that this member has yet to fetch.
    pub leader_high_watermark: Offset,
    /// Whether this controller may have lost votes or records, and so does not count toward a majority by default.
    pub is_recovering: bool,
    /// Whether a metadata file is known to be damaged and has not been replaced yet.
    pub is_damaged: bool,
}

impl Raft {
    /// Describes this member's log, and what it means for an election.
    #[must_use]
    pub fn member_status(&self) -> MemberStatus {
        let LogEnd { epoch: last_epoch, offset: end_offset } = self.log.end();
        let is_trusted = !self.is_recovering() && !self.is_superseded();
        MemberStatus {
            log_dir: self.setup.log_dir_path.clone(),
            last_epoch,
            end_offset,
            voters: self.voter_ids().collect(),
            is_static: self.voters.latest().kraft_version() == 0,
            can_vote: self.is_in_voter_set() && end_offset > Offset::ZERO && is_trusted,
            has_leader: self.is_leader() || self.has_leader_contact(),
        }
    }

    /// Returns the other voters that have not reported the record at `offset` as written. Only the leader knows them.
    pub(crate) fn voters_lacking(&self, offset: Offset) -> Vec<NodeId> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let has_record = |voter: ReplicaKey| {
            leader.replicas.iter().any(|(key, progress)| voter.matches(*key) && progress.end_offset > Some(offset))
        };

        let others = self.voters.current().iter().map(|voter| voter.key).filter(|key| key.id != self.setup.node);
        others.filter(|key| !has_record(*key)).map(|key| key.id).collect()
    }

    /// Returns whether `node` has fetched from this leader, but has not reported the record at `offset` as written.
    pub(crate) fn is_fetching_without(&self, node: NodeId, offset: Offset) -> bool {
        let Role::Leader(leader) = &self.role else { return false };

        // A node whose disk was replaced has two entries.
        let entries = leader.replicas.iter().filter(|(key, _)| key.id == node);
        let end_offset = entries.filter_map(|(_, progress)| progress.end_offset).max();
        end_offset.is_some_and(|end_offset| end_offset <= offset)
    }

    /// Returns this member's view of the quorum.
    #[must_use]
    pub fn status(&self) -> QuorumStatus {
        QuorumStatus {
            epoch: self.epoch(),
            leader: self.leader_id(),
            voters: self.voter_ids().count(),
            log_end_offset: self.log_end_offset(),
            high_watermark: self.high_watermark,
            leader_high_watermark: self.leader_high_watermark.max(self.high_watermark),
            is_recovering: self.is_recovering(),
            is_damaged: !self.repair.damaged.is_empty(),
        }
    }
}
