//! The rule for a quorum that has no leader.

use ottla_collections::Order as _;
use ottla_extension::problem::NodeProblem;
use ottla_extension::quorum::MemberStatus;
use ottla_protocol::ids::NodeId;

use crate::findings::quorum::QuorumRecovery;
use crate::snapshot::Snapshot;

/// Returns how to recover the quorum if the voters that do not respond are lost. Returns `None` if a majority responds,
/// or if no node has described its metadata log.
pub(super) fn quorum_recovery(snapshot: &Snapshot) -> Option<QuorumRecovery> {
    let mut members: Vec<(NodeId, &MemberStatus)> = Vec::new();
    for (node, report) in &snapshot.reports {
        if let NodeProblem::Leaderless(status) = report {
            members.push((*node, status));
        }
    }

    // The last of several equal logs wins, so all observers name the lowest id.
    members.order_by_key(|(node, _)| std::cmp::Reverse(*node));
    let (_, latest) = members.iter().max_by_key(|(_, status)| status.log_end())?;
    let voting =
        Vec::from_iter(members.iter().filter(|(node, status)| status.can_vote && latest.voters.contains(node)));
    if voting.len() * 2 > latest.voters.len() {
        return None;
    }
    if latest.is_static {
        return Some(QuorumRecovery::Static);
    }

    let Some((node, status)) = voting.iter().max_by_key(|(_, status)| status.log_end()) else {
        return Some(QuorumRecovery::FromUnknownNode);
    };
    let is_lost = |voter: &NodeId| !voting.iter().any(|(node, _)| node == voter);
    let mut lost = Vec::from_iter(latest.voters.iter().copied().filter(is_lost));
    lost.order();
    Some(QuorumRecovery::FromNode { node: *node, log_dir: status.log_dir.to_string(), lost })
}
