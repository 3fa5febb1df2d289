//! A client connected to a mock broker, which handles ApiVersions, Metadata, FindCoordinator and an idempotent
//! producer's InitProducerId, and queues all other requests for the test.

use std::collections::VecDeque;

use ottla_client_core::{Client, ConnectionId, Effect, Input, Now};
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{DecodedRequest, decode_request, encode_response, unsupported_api_versions};
use ottla_protocol::ids::{Timestamp, TopicId};
use ottla_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey};
use ottla_protocol::messages::find_coordinator_response::Coordinator;
use ottla_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use ottla_protocol::messages::{
    ApiKey, ApiVersionsResponse, FindCoordinatorResponse, InitProducerIdResponse, MetadataResponse, RequestBody,
    ResponseBody,
};

pub(crate) type ReceivedRequest = (ConnectionId, DecodedRequest);

pub(crate) struct Harness<C> {
    pub(crate) client: C,
    pub(crate) now: Now,
    /// The highest version that the broker supports for any API.
    pub(crate) max_version: i16,
    /// Overrides `max_version` for one API.
    pub(crate) api_max_version: Option<(ApiKey, i16)>,
    /// The finalized level of `transaction.version`.
    pub(crate) transaction_version: i16,
    /// The id of the topic "t" in Metadata responses.
    pub(crate) topic_id: TopicId,
    pub(crate) topic_error: ErrorCode,
    pub(crate) leader_epoch: i32,
    pub(crate) is_down: bool,
    /// Whether Metadata requests are queued too.
    pub(crate) queues_metadata: bool,
    pub(crate) requests: VecDeque<ReceivedRequest>,
    /// The times of the client's connection attempts, in ms.
    pub(crate) connects: Vec<u64>,
    pub(crate) ticks: u32,
    /// The topics in the latest Metadata request.
    pub(crate) requested_topics: Vec<String>,
}

impl<C: Client> Harness<C> {
    pub(crate) const fn new(client: C) -> Self {
        let now = Now { mono_us: 0, wall: Timestamp::new(0) };
        Self {
            client,
            now,
            max_version: i16::MAX,
            api_max_version: None,
            transaction_version: 0,
            topic_id: TopicId::ZERO,
            topic_error: ErrorCode::None,
            leader_epoch: 0,
            is_down: false,
            queues_metadata: false,
            requests: VecDeque::new(),
            connects: Vec::new(),
            ticks: 0,
            requested_topics: Vec::new(),
        }
    }

    pub(crate) fn advance(&mut self, ms: u64) {
        let until_us = self.now.mono_us + ms * 1000;
        self.step(Input::Tick);
        while let Some(at_us) = self.client.next_deadline().filter(|at_us| *at_us <= until_us) {
            assert!(at_us > self.now.mono_us, "the client's deadline is not in the future");
            self.now.mono_us = at_us;
            self.ticks += 1;
            self.step(Input::Tick);
        }
        self.now.mono_us = until_us;
    }

    /// Removes and returns the oldest request for the API, without letting time pass.
    pub(crate) fn take(&mut self, api: ApiKey) -> Option<ReceivedRequest> {
        self.advance(0);
        let index = self.requests.iter().position(|(_, it)| it.header.api_key == api)?;
        self.requests.remove(index)
    }

    pub(crate) fn respond(&mut self, (connection, request): &ReceivedRequest, body: impl Into<ResponseBody>) {
        let frame = encode_response(request.header.correlation_id, request.header.version, &body.into()).unwrap();
        self.step(Input::Frame { connection: *connection, frame: frame.to_bytes().slice(4..) });
    }

    pub(crate) fn disconnect(&mut self, connection: ConnectionId) {
        self.requests.retain(|(on, _)| *on != connection);
        self.step(Input::Closed { connection });
    }

    pub(crate) fn step(&mut self, input: Input) {
        self.client.step(self.now, input);
        while let Some(effect) = self.client.poll_effect() {
            match effect {
                Effect::Connect { .. } => self.connects.push(self.now.mono_us / 1000),
                Effect::Send { connection, frame } if !self.is_down => {
                    self.serve((connection, decode_request(frame.to_bytes().slice(4..)).unwrap()))
                }
                Effect::Send { connection, .. } | Effect::Close { connection } => self.disconnect(connection),
            }
        }
    }

    #[allow(clippy::wildcard_enum_match_arm, reason = "the test responds to all other APIs")]
    fn serve(&mut self, received: ReceivedRequest) {
        let header = &received.1.header;
        let is_transactional =
            matches!(&received.1.body, RequestBody::InitProducerId(it) if it.transactional_id.is_some());
        if let RequestBody::Metadata(request) = &received.1.body {
            self.requested_topics = request.topics.iter().flatten().filter_map(|it| it.name.clone()).collect();
        }
        match header.api_key {
            ApiKey::ApiVersions if header.version > self.max_version => {
                let frame = unsupported_api_versions(header.correlation_id).unwrap().to_bytes().slice(4..);
                self.step(Input::Frame { connection: received.0, frame });
            }
            ApiKey::ApiVersions => {
                let max_version = |api_key| match self.api_max_version {
                    Some((api, version)) if api as i16 == api_key => version,
                    _ => self.max_version,
                };
                let version = |api_key| ApiVersion { api_key, max_version: max_version(api_key), ..Default::default() };
                let finalized_features = vec![FinalizedFeatureKey {
                    name: "transaction.version".into(),
                    max_version_level: self.transaction_version,
                    ..Default::default()
                }];
                let api_keys = (0..30).chain(76..80).map(version).collect();
                self.respond(&received, ApiVersionsResponse { api_keys, finalized_features, ..Default::default() });
            }
            ApiKey::Metadata if !self.queues_metadata => {
                let mut response = metadata(self.topic_id);
                response.topics[0].error_code = self.topic_error.code();
                response.topics[0].partitions.iter_mut().for_each(|it| it.leader_epoch = self.leader_epoch);
                self.respond(&received, response);
            }
            ApiKey::FindCoordinator => {
                let coordinators =
                    vec![Coordinator { node_id: 1, host: "one".into(), port: 9092, ..Default::default() }];
                self.respond(&received, FindCoordinatorResponse { coordinators, ..Default::default() });
            }
            ApiKey::InitProducerId if !is_transactional => {
                self.respond(
                    &received,
                    InitProducerIdResponse { producer_id: header.correlation_id.into(), ..Default::default() },
                );
            }
            _ => self.requests.push_back(received),
        }
    }
}

/// Broker 1 leads the three partitions of the topic "t".
fn metadata(topic_id: TopicId) -> MetadataResponse {
    let partition = |partition_index| MetadataResponsePartition { partition_index, leader_id: 1, ..Default::default() };
    let topic = MetadataResponseTopic {
        name: Some("t".into()),
        topic_id,
        partitions: (0..3).map(partition).collect(),
        ..Default::default()
    };
    let broker = MetadataResponseBroker { node_id: 1, host: "one".into(), port: 9092, ..Default::default() };
    MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() }
}
