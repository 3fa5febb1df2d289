//! Recognizes inter-node requests, and the responses that report an authorization failure for such a request.

use ottla_protocol::ErrorCode;
use ottla_protocol::fetch::DEBUGGING_REPLICA_ID;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::FIRST_BATCHED_ADD_PARTITIONS;
use crate::interface::input::Request;
use crate::interface::peer::is_repair;

/// Returns whether a request on a broker listener claims to come from another broker. Client quotas do not apply to
/// such a request, unless it [is denied](is_inter_node_denial).
#[must_use]
#[expect(clippy::wildcard_enum_match_arm, reason = "no other request is specific to brokers")]
pub const fn is_inter_broker_request(request: &Request) -> bool {
    match &request.body {
        RequestBody::Fetch(fetch) if request.version >= 15 => fetch.replica_state.replica_id >= 0,
        RequestBody::Fetch(fetch) => fetch.replica_id >= 0,
        RequestBody::AddPartitionsToTxn(_) => request.version >= FIRST_BATCHED_ADD_PARTITIONS,
        RequestBody::WriteTxnMarkers(_)
        | RequestBody::InitializeShareGroupState(_)
        | RequestBody::ReadShareGroupState(_)
        | RequestBody::WriteShareGroupState(_)
        | RequestBody::DeleteShareGroupState(_)
        | RequestBody::ReadShareGroupStateSummary(_) => true,
        _ => false,
    }
}

/// Returns whether a request on a broker listener claims to come from a broker or a controller. Besides inter-broker
/// requests, these are repairs, and the queries with which a follower finds where to truncate and a controller compares
/// logs.
#[must_use]
#[expect(clippy::wildcard_enum_match_arm, reason = "no other request has a replica id")]
pub const fn is_node_request(request: &Request) -> bool {
    match &request.body {
        RequestBody::Fetch(it) if is_repair(it) => true,
        RequestBody::ListOffsets(it) => it.replica_id >= 0,
        RequestBody::OffsetForLeaderEpoch(it) => it.replica_id >= 0 || it.replica_id == DEBUGGING_REPLICA_ID,
        _ => is_inter_broker_request(request),
    }
}

/// Returns whether the response to a node's request is an authorization failure.
#[must_use]
pub fn is_inter_node_denial(response: &ResponseBody) -> bool {
    macro_rules! first_error_code {
        ($($api:ident)*) => {
            match response {
                $(ResponseBody::$api(it) => Some(it.error_code),)*
                ResponseBody::Fetch(it) if it.error_code != 0 => Some(it.error_code),
                ResponseBody::Fetch(it) => {
                    it.responses.iter().flat_map(|topic| &topic.partitions).next().map(|data| data.error_code)
                }
                ResponseBody::WriteTxnMarkers(_)
                | ResponseBody::InitializeShareGroupState(_)
                | ResponseBody::ReadShareGroupState(_)
                | ResponseBody::WriteShareGroupState(_)
                | ResponseBody::DeleteShareGroupState(_)
                | ResponseBody::ReadShareGroupStateSummary(_) => {
                    let mut first = None;
                    response.for_each_error(|code| first = first.or(Some(code)));
                    first
                }
                _ => None,
            }
        };
    }

    let code = first_error_code!(
        AddPartitionsToTxn AddRaftVoter AllocateProducerIds AlterPartition AssignReplicasToDirs BeginQuorumEpoch
        BrokerHeartbeat BrokerRegistration ControllerRegistration EndQuorumEpoch Envelope FetchSnapshot UpdateRaftVoter
        Vote
    );
    let code = code.and_then(ErrorCode::from_code);
    matches!(code, Some(ErrorCode::ClusterAuthorizationFailed | ErrorCode::TopicAuthorizationFailed))
}
