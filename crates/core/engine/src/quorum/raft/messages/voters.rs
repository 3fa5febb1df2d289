//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853).

use alloc::string::ToString as _;
use alloc::vec::Vec;

use ottla_extension::tags::IF_NEEDED_TAG;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::voters_record::{self, Voter};
use ottla_protocol::messages::{
    AddRaftVoterRequest, RemoveRaftVoterRequest, RequestBody, UpdateRaftVoterRequest, add_raft_voter_request,
    update_raft_voter_request,
};

use crate::quorum::raft::peers::ReplicaKey;

/// A change to the voter set.
#[derive(Debug, Clone, PartialEq)]
pub enum VoterChange {
    /// Promotes an observer to a voter.
    Add {
        /// The new voter's key and endpoints.
        voter: Voter,
        /// How long the new voter may take to catch up, in ms.
        timeout_ms: i64,
        /// Whether the outcome is reported on commit rather than on append (KIP-1186).
        ack_when_committed: bool,
        /// Whether a quorum that has three voters rejects it.
        is_only_if_needed: bool,
    },
    /// Removes a voter, which may continue as an observer.
    Remove(ReplicaKey),
    /// Updates a voter's endpoints or its supported `kraft.version` range.
    Update(Voter),
}

impl VoterChange {
    /// Returns the requested voter change, or `None` for any other API.
    #[must_use]
    pub fn from_request(body: &RequestBody) -> Option<Self> {
        parse_voter_change(body)
    }
}

/// Builds the AddRaftVoter request with which a controller adds itself as a voter. The leader responds as soon as it
/// has appended the change (KIP-1186), because it may need the new voter in order to commit the change. The new voter
/// reads the outcome from the log.
pub(in crate::quorum::raft) fn build_add_voter_request(
    cluster_id: &str,
    voter: Voter,
    timeout_ms: i64,
    is_only_if_needed: bool,
) -> AddRaftVoterRequest {
    let listener = |endpoint: voters_record::Endpoint| add_raft_voter_request::Listener {
        name: endpoint.name,
        host: endpoint.host,
        port: endpoint.port,
        ..Default::default()
    };
    let mut request = AddRaftVoterRequest {
        cluster_id: Some(cluster_id.to_string()),
        timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
        voter_id: voter.voter_id,
        voter_directory_id: voter.voter_directory_id,
        listeners: voter.endpoints.into_iter().map(listener).collect::<Vec<_>>(),
        ack_when_committed: false,
        ..Default::default()
    };

    if is_only_if_needed {
        IF_NEEDED_TAG.mark(&mut request.unknown_tagged_fields);
    }
    request
}

pub(in crate::quorum::raft) fn build_remove_voter_request(
    cluster_id: &str,
    voter: ReplicaKey,
) -> RemoveRaftVoterRequest {
    RemoveRaftVoterRequest {
        cluster_id: Some(cluster_id.to_string()),
        voter_id: voter.id.get(),
        voter_directory_id: voter.directory,
        ..Default::default()
    }
}

pub(in crate::quorum::raft) fn build_update_voter_request(
    cluster_id: &str,
    epoch: i32,
    voter: Voter,
) -> UpdateRaftVoterRequest {
    let listener = |endpoint: voters_record::Endpoint| update_raft_voter_request::Listener {
        name: endpoint.name,
        host: endpoint.host,
        port: endpoint.port,
        ..Default::default()
    };

    let feature = voter.k_raft_version_feature;
    UpdateRaftVoterRequest {
        cluster_id: Some(cluster_id.to_string()),
        current_leader_epoch: epoch,
        voter_id: voter.voter_id,
        voter_directory_id: voter.voter_directory_id,
        listeners: voter.endpoints.into_iter().map(listener).collect::<Vec<_>>(),
        k_raft_version_feature: update_raft_voter_request::KRaftVersionFeature {
            min_supported_version: feature.min_supported_version,
            max_supported_version: feature.max_supported_version,
            ..Default::default()
        },
        ..Default::default()
    }
}

/// Returns the requested voter change, or `None` for any other API.
#[expect(clippy::wildcard_enum_match_arm, reason = "only voter change APIs are listed")]
fn parse_voter_change(body: &RequestBody) -> Option<VoterChange> {
    Some(match body {
        RequestBody::AddRaftVoter(request) => VoterChange::Add {
            voter: Voter {
                voter_id: request.voter_id,
                voter_directory_id: request.voter_directory_id,
                endpoints: request.listeners.iter().map(|l| endpoint(&l.name, &l.host, l.port)).collect(),
                ..Default::default()
            },
            timeout_ms: request.timeout_ms.into(),
            ack_when_committed: request.ack_when_committed,
            is_only_if_needed: IF_NEEDED_TAG.is_in(&request.unknown_tagged_fields),
        },
        RequestBody::RemoveRaftVoter(request) => {
            VoterChange::Remove(ReplicaKey { id: NodeId::new(request.voter_id), directory: request.voter_directory_id })
        }
        RequestBody::UpdateRaftVoter(request) => VoterChange::Update(Voter {
            voter_id: request.voter_id,
            voter_directory_id: request.voter_directory_id,
            endpoints: request.listeners.iter().map(|l| endpoint(&l.name, &l.host, l.port)).collect(),
            k_raft_version_feature: voters_record::KRaftVersionFeature {
                min_supported_version: request.k_raft_version_feature.min_supported_version,
                max_supported_version: request.k_raft_version_feature.max_supported_version,
                ..Default::default()
            },
            ..Default::default()
        }),
        _ => return None,
    })
}

fn endpoint(name: &str, host: &str, port: u16) -> voters_record::Endpoint {
    voters_record::Endpoint { name: name.to_string(), host: host.to_string(), port, ..Default::default() }
}
