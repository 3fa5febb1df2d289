//! The Fetch with which a controller is asked to describe its metadata log. It needs no leader.

use alloc::vec::Vec;

use ottla_extension::quorum::MemberStatus;
use ottla_extension::tags::{MEMBER_STATUS_TAG, WANTS_MEMBER_STATUS_TAG};
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::{FetchRequest, FetchResponse};

/// Returns the request for a controller of the cluster `cluster_id`.
#[must_use]
pub fn build_status_request(cluster_id: &str) -> FetchRequest {
    let partition = FetchPartition { current_leader_epoch: 0, last_fetched_epoch: 0, ..Default::default() };
    let topic = FetchTopic { topic_id: Uuid::METADATA_TOPIC, partitions: Vec::from([partition]), ..Default::default() };
    let cluster_id = Some(cluster_id.into());

    let mut request = FetchRequest { cluster_id, session_epoch: -1, topics: Vec::from([topic]), ..Default::default() };
    WANTS_MEMBER_STATUS_TAG.mark(&mut request.unknown_tagged_fields);
    request
}

/// Returns the status in the response, unless it has none that can be read. Apache Kafka sends none.
pub(in crate::quorum::raft) fn parse_status_response(response: &FetchResponse) -> Option<MemberStatus> {
    MEMBER_STATUS_TAG.read(&response.unknown_tagged_fields)
}
