//! Vote (KIP-595, KIP-996).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Uuid};
use ottla_protocol::messages::{VoteRequest, VoteResponse, vote_request, vote_response};

use super::LeaderAndEpoch;
use crate::metadata::METADATA_TOPIC;
use crate::quorum::raft::log_end::LogEnd;
use crate::quorum::raft::peers::ReplicaKey;

/// The parameters of a Vote request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::quorum::raft) struct Candidacy {
    pub(in crate::quorum::raft) candidate: ReplicaKey,
    pub(in crate::quorum::raft) epoch: i32,
    /// The candidate's last epoch and log end offset.
    pub(in crate::quorum::raft) log_end: LogEnd,
    /// Whether this is a non-binding pre-vote (KIP-996).
    pub(in crate::quorum::raft) is_pre_vote: bool,
}

pub(in crate::quorum::raft) fn build_vote_request(
    cluster_id: &str,
    voter: ReplicaKey,
    candidacy: Candidacy,
) -> VoteRequest {
    let partition = vote_request::PartitionData {
        replica_epoch: candidacy.epoch,
        replica_id: candidacy.candidate.id.get(),
        replica_directory_id: candidacy.candidate.directory,
        voter_directory_id: voter.directory,
        last_offset_epoch: candidacy.log_end.epoch,
        last_offset: candidacy.log_end.offset.get(),
        pre_vote: candidacy.is_pre_vote,
        ..Default::default()
    };

    let topic = vote_request::TopicData {
        topic_name: METADATA_TOPIC.to_string(),
        partitions: Vec::from([partition]),
        ..Default::default()
    };
    VoteRequest {
        cluster_id: Some(cluster_id.to_string()),
        voter_id: voter.id.get(),
        topics: Vec::from([topic]),
        ..Default::default()
    }
}

/// Returns the candidacy and the addressed voter's directory id, or `None` if the request lacks the metadata partition
/// or a candidate id.
pub(in crate::quorum::raft) fn parse_vote_request(request: &VoteRequest) -> Option<(Candidacy, Uuid)> {
    let partition = request.topics.first().filter(|topic| topic.topic_name == METADATA_TOPIC)?.partitions.first()?;
    let candidate =
        ReplicaKey { id: NodeId::from_wire(partition.replica_id)?, directory: partition.replica_directory_id };
    let log_end = LogEnd { epoch: partition.last_offset_epoch, offset: Offset::new(partition.last_offset) };
    let candidacy = Candidacy { candidate, epoch: partition.replica_epoch, log_end, is_pre_vote: partition.pre_vote };
    Some((candidacy, partition.voter_directory_id))
}

pub(in crate::quorum::raft) fn build_vote_response(
    code: ErrorCode,
    leader_and_epoch: &LeaderAndEpoch,
    vote_granted: bool,
) -> VoteResponse {
    let partition = vote_response::PartitionData {
        error_code: code.code(),
        leader_id: leader_and_epoch.leader_id(),
        leader_epoch: leader_and_epoch.epoch,
        vote_granted,
        ..Default::default()
    };
    response!(VoteResponse, vote_response, partition, leader_and_epoch)
}

/// Returns whether the vote was granted.
pub(in crate::quorum::raft) fn is_granted(response: &VoteResponse) -> bool {
    response.topics.first().and_then(|topic| topic.partitions.first()).is_some_and(|partition| partition.vote_granted)
}
