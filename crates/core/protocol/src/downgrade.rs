//! Adapts a response to an older version of its API.
//!
//! Setting a field that does not exist in the target version makes encoding fail, unless Kafka's schema marks the field
//! as ignorable. This catches handlers that put a result where an old client cannot see it. The fields removed here are
//! not marked ignorable, but they are only advisory (KIP-853, KIP-951), so handlers set them regardless of the version.

use crate::ids::Uuid;
use crate::messages::ResponseBody;

/// Returns a copy of `body` without the advisory fields that `version` lacks, or `None` if `body` needs no change.
#[allow(clippy::wildcard_enum_match_arm, reason = "only the listed responses have such fields")]
pub(crate) fn downgrade(body: &ResponseBody, version: i16) -> Option<ResponseBody> {
    macro_rules! without_endpoints {
        ($response:expr) => {
            (!$response.node_endpoints.is_empty()).then(|| {
                let mut response = $response.clone();
                response.node_endpoints.clear();
                response.into()
            })
        };
    }

    match body {
        ResponseBody::Vote(response) if version < 1 => without_endpoints!(response),
        ResponseBody::BeginQuorumEpoch(response) if version < 1 => without_endpoints!(response),
        ResponseBody::EndQuorumEpoch(response) if version < 1 => without_endpoints!(response),
        ResponseBody::FetchSnapshot(response) if version < 1 => without_endpoints!(response),
        ResponseBody::Fetch(response) if version < 16 => without_endpoints!(response),
        ResponseBody::DescribeQuorum(response) if version < 2 => {
            let mut response = response.clone();
            response.nodes.clear();

            for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
                for replica in partition.current_voters.iter_mut().chain(&mut partition.observers) {
                    replica.replica_directory_id = Uuid::ZERO;
                }
            }
            Some(response.into())
        }
        _ => None,
    }
}
