//! The APIs for cluster membership and the metadata quorum.

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, UpdateRaftVoterRequest,
};

use crate::api::{Api, ApiError, Size};

small_apis! {
    AllocateProducerIdsRequest,
    AlterPartitionRequest,
    AssignReplicasToDirsRequest,
    BeginQuorumEpochRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest with error_message,
    EndQuorumEpochRequest,
    EnvelopeRequest,
    FetchSnapshotRequest,
    UnregisterBrokerRequest with error_message,
    UpdateFeaturesRequest with error_message,
    VoteRequest,
}

impl Api for DescribeQuorumRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: quorum_error_code(error), error_message: error.to_message(), ..Default::default() }
    }
}

impl Api for AddRaftVoterRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: quorum_error_code(error), error_message: error.to_message(), ..Default::default() }
    }
}

impl Api for RemoveRaftVoterRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: quorum_error_code(error), error_message: error.to_message(), ..Default::default() }
    }
}

impl Api for UpdateRaftVoterRequest {
    const SIZE: Size<Self> = Size::Small;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: quorum_error_code(error), ..Default::default() }
    }
}

/// Maps `NOT_CONTROLLER` to `NOT_LEADER_OR_FOLLOWER`, which the quorum APIs use instead.
fn quorum_error_code(error: &ApiError) -> i16 {
    if error.code == ErrorCode::NotController { ErrorCode::NotLeaderOrFollower.code() } else { error.code.code() }
}
