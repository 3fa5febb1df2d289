//! A ShareFetch or ShareAcknowledge request in flight, and its response.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::share_fetch_response::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchableTopicResponse,
};
use ottla_protocol::messages::{
    ResponseBody, ShareAcknowledgeResponse, ShareFetchResponse, share_acknowledge_response,
};

use super::chunk::{Budget, Selection};
use super::sessions::Member;
use crate::api::{ApiError, push_unique};
use crate::interface::input::{Origin, Request};
use crate::metadata::{Image, LeaderHint};
use crate::primitives::time::Mono;

#[derive(Debug)]
pub(super) struct Pending {
    pub(super) member: Member,
    pub(super) origin: Arc<Origin>,
    is_share_fetch: bool,
    /// `None` if the request fetches no records.
    pub(super) fetch: Option<Fetch>,
    /// The number of partitions whose acknowledgements wait for a state write. Records are acquired only afterwards,
    /// so that the wait does not use up their locks.
    pub(super) unconfirmed: usize,
    /// The error of the whole request.
    pub(super) error: Option<ErrorCode>,
    pub(super) results: OrdMap<LogId, PartitionResult>,
    /// The partitions whose list of waiting requests has this one.
    pub(super) parked_on: Vec<LogId>,
}

/// The limits of a request that fetches records.
#[derive(Debug)]
pub(super) struct Fetch {
    pub(super) budget: Budget,
    pub(super) min_bytes: u64,
    /// As in Kafka, the first response of a session also lists the partitions that are ready but have no records.
    pub(super) opens_session: bool,
    pub(super) arrived: Mono,
    pub(super) deadline: Mono,
    /// The end of the extra time that the request has been given for a read that it waits for.
    pub(super) grace_deadline: Option<Mono>,
}

#[derive(Debug, Default)]
pub(super) struct PartitionResult {
    pub(super) fetch_error: Option<ApiError>,
    pub(super) acknowledge_error: Option<ApiError>,
    pub(super) acquired: Selection,
}

impl Pending {
    pub(super) fn new(request: &Request, member: Member, is_share_fetch: bool) -> Self {
        let origin = request.origin.clone();
        let results = OrdMap::new();
        Self {
            member,
            origin,
            is_share_fetch,
            fetch: None,
            unconfirmed: 0,
            error: None,
            results,
            parked_on: Vec::new(),
        }
    }

    pub(super) fn result(&mut self, log: LogId) -> &mut PartitionResult {
        self.results.entry(log).or_default()
    }

    /// Builds the response, which lists only the partitions that have a result.
    pub(super) fn into_response(self, lock_duration_ms: i32, image: &Image) -> ResponseBody {
        let mut response = ShareFetchResponse {
            error_code: self.error.map_or(0, ErrorCode::code),
            acquisition_lock_timeout_ms: lock_duration_ms,
            ..Default::default()
        };

        for (log, result) in self.results {
            let mut errors = result.fetch_error.iter().chain(&result.acknowledge_error);
            let needs_hint = errors.any(|error| error.code == ErrorCode::NotLeaderOrFollower);
            let hint = if needs_hint { LeaderHint::of(image, log, &self.origin.listener) } else { None };

            // A leader of 0 would send some clients to broker 0, so an unknown leader is written as -1.
            let mut current_leader = LeaderIdAndEpoch { leader_id: -1, leader_epoch: -1, ..Default::default() };
            if let Some(LeaderHint { leader_id, leader_epoch, endpoint }) = hint {
                current_leader.leader_id = leader_id;
                current_leader.leader_epoch = leader_epoch;

                if let Some((host, port, rack)) = endpoint {
                    let endpoint = NodeEndpoint { node_id: leader_id, host, port, rack, ..Default::default() };
                    push_unique(&mut response.node_endpoints, endpoint);
                }
            }

            let data = PartitionData { partition_index: log.partition.get(), current_leader, ..result.into_data() };
            match response.responses.last_mut() {
                Some(topic) if topic.topic_id == log.topic_id => topic.partitions.push(data),
                Some(_) | None => response.responses.push(ShareFetchableTopicResponse {
                    topic_id: log.topic_id,
                    partitions: Vec::from([data]),
                    ..Default::default()
                }),
            }
        }

        if self.is_share_fetch { response.into() } else { to_share_acknowledge(response).into() }
    }
}

impl PartitionResult {
    fn into_data(self) -> PartitionData {
        let wire = |error: Option<ApiError>| error.map_or((0, None), |error| (error.code.code(), error.to_message()));
        let (error_code, error_message) = wire(self.fetch_error);
        let (acknowledge_error_code, acknowledge_error_message) = wire(self.acknowledge_error);

        let acquired = self.acquired.ranges.into_iter().map(|(offsets, earlier_deliveries)| AcquiredRecords {
            first_offset: offsets.start.get(),
            last_offset: offsets.end.get() - 1,
            delivery_count: earlier_deliveries.saturating_add(1),
            ..Default::default()
        });
        PartitionData {
            error_code,
            error_message,
            acknowledge_error_code,
            acknowledge_error_message,
            records: Some(self.acquired.records.into()),
            acquired_records: acquired.collect(),
            ..Default::default()
        }
    }
}

/// A ShareAcknowledge response has the fields of a ShareFetch response that concern acknowledgements.
fn to_share_acknowledge(response: ShareFetchResponse) -> ShareAcknowledgeResponse {
    use share_acknowledge_response as wire;

    let partition = |data: PartitionData| wire::PartitionData {
        partition_index: data.partition_index,
        error_code: data.acknowledge_error_code,
        error_message: data.acknowledge_error_message,
        current_leader: wire::LeaderIdAndEpoch {
            leader_id: data.current_leader.leader_id,
            leader_epoch: data.current_leader.leader_epoch,
            ..Default::default()
        },
        ..Default::default()
    };

    let topic = |topic: ShareFetchableTopicResponse| wire::ShareAcknowledgeTopicResponse {
        topic_id: topic.topic_id,
        partitions: topic.partitions.into_iter().map(partition).collect(),
        ..Default::default()
    };

    let endpoint = |NodeEndpoint { node_id, host, port, rack, .. }| wire::NodeEndpoint {
        node_id,
        host,
        port,
        rack,
        ..Default::default()
    };

    ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: response.acquisition_lock_timeout_ms,
        responses: response.responses.into_iter().map(topic).collect(),
        node_endpoints: response.node_endpoints.into_iter().map(endpoint).collect(),
        ..Default::default()
    }
}
