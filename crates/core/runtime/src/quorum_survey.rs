//! The requests with which `ottla recover` learns the state of the other nodes (ADR 0041).

use ottla_engine::quorum_recovery::{Peer, PeerState, build_status_request};
use ottla_extension::problem::NodeProblem;
use ottla_extension::report::{ProblemsRequest, Report as _};
use ottla_extension::tags::MEMBER_STATUS_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{DescribeClusterResponse, FetchResponse, RequestBody, ResponseBody};

/// Returns the request for a node of the cluster `cluster_id`.
///
/// A controller serves the metadata log even if it has found no leader since it started. A broker serves only reports.
#[must_use]
pub fn request(peer: &Peer, cluster_id: &str) -> RequestBody {
    if matches!(peer, Peer::Broker(_)) {
        return ProblemsRequest.to_request().into();
    }

    build_status_request(cluster_id).into()
}

/// Reads the response to [`request`].
///
/// # Errors
/// The node has rejected the request with this code.
#[expect(clippy::wildcard_enum_match_arm, reason = "no other request is sent")]
pub fn read_state(response: &ResponseBody, cluster_id: &str) -> Result<PeerState, ErrorCode> {
    match response {
        ResponseBody::Fetch(response) => controller_state(response),
        ResponseBody::DescribeCluster(response) => broker_state(response, cluster_id),
        _ => Err(ErrorCode::CorruptMessage),
    }
}

fn controller_state(response: &FetchResponse) -> Result<PeerState, ErrorCode> {
    let code = ErrorCode::from_code(response.error_code).unwrap_or(ErrorCode::UnknownServerError);
    if code == ErrorCode::InconsistentClusterId {
        return Ok(PeerState::Silent);
    }
    if code != ErrorCode::None {
        return Err(code);
    }

    let status = MEMBER_STATUS_TAG.try_read(&response.unknown_tagged_fields).or(Err(ErrorCode::CorruptMessage))?;
    Ok(status.map_or(PeerState::Unknown, PeerState::Member))
}

fn broker_state(response: &DescribeClusterResponse, cluster_id: &str) -> Result<PeerState, ErrorCode> {
    if response.error_code == 0 && response.cluster_id != cluster_id {
        return Ok(PeerState::Silent);
    }

    let problems = match ProblemsRequest::read(response) {
        Err(ErrorCode::UnsupportedVersion | ErrorCode::BrokerNotAvailable) => return Ok(PeerState::Unknown),
        problems => problems?,
    };
    for problem in problems {
        if let NodeProblem::Leaderless(status) = problem {
            return Ok(PeerState::Member(status));
        }
    }
    Ok(PeerState::HasController)
}
