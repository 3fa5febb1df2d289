//! The network layer shared by all clients: connections, version negotiation, request correlation, timeouts and
//! metadata refresh.
//!
//! | peer state | event | next |
//! |---|---|---|
//! | disconnected | the client needs the peer, and the backoff has expired | connecting; ApiVersions is sent |
//! | connecting | ApiVersions response | ready |
//! | ready | response with a throttle time | accepts no requests for that time (KIP-219) |
//! | connecting, ready | connection closed, request timeout or invalid frame | disconnected; in-flight requests fail |
//!
//! In each step, a client calls [`Network::begin_step`], drains [`Network::poll_completion`], sends its requests and
//! calls [`Network::end_step`].

mod connection;
mod discovery;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, ApiVersionsRequest, RequestBody, ResponseBody};

pub(crate) use self::connection::UNRESPONSIVE_MS;
use self::connection::{Connection, InFlight, Purpose};
use self::discovery::Refresh;
use crate::clock::Clock;
use crate::config::{Address, ClientConfig, ConfigError};
use crate::driver::{ConnectionId, Effect, Frame, Input, Now};
use crate::metadata::Metadata;
use crate::random::Random;

/// What a coordinator manages. The discriminant is the key type in FindCoordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum CoordinatorType {
    /// A group.
    Group = 0,
    /// A transactional id.
    Transaction = 1,
}

/// A response, or the reason there is none: `NETWORK_EXCEPTION`, `REQUEST_TIMED_OUT` or `UNSUPPORTED_VERSION`.
pub(crate) type Response = Result<ResponseBody, ErrorCode>;

/// The other end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Peer {
    Broker(NodeId),
    /// A separate connection to a coordinator. Brokers respond in order, so on a shared connection heartbeats would
    /// wait behind fetches.
    Coordinator(CoordinatorType, NodeId),
    /// An index into `bootstrap.servers`.
    Bootstrap(usize),
}

/// The destination, API, version limit and timeout of a request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Call {
    pub(crate) peer: Peer,
    pub(crate) api: ApiKey,
    pub(crate) max_version: i16,
    /// `None` means `request.timeout.ms`.
    pub(crate) timeout_ms: Option<u32>,
}

impl Call {
    pub(crate) const fn new(peer: Peer, api: ApiKey) -> Self {
        Self { peer, api, max_version: i16::MAX, timeout_ms: None }
    }

    pub(crate) const fn with_timeout(self, timeout_ms: u32) -> Self {
        Self { timeout_ms: Some(timeout_ms), ..self }
    }

    /// If a topic id is unknown, limits the call to versions that identify topics by name (KIP-516).
    #[allow(clippy::wildcard_enum_match_arm, reason = "OffsetCommit and OffsetFetch are the only other callers")]
    pub(crate) const fn by_name_if(self, lacks_id: bool) -> Self {
        let last_with_names = match self.api {
            ApiKey::Produce | ApiKey::Fetch => 12,
            ApiKey::TxnOffsetCommit => 5,
            _ => 9,
        };
        if lacks_id { self.at_most(last_with_names) } else { self }
    }

    /// Limits the call to `version` and earlier versions.
    pub(crate) const fn at_most(self, version: i16) -> Self {
        if version < self.max_version { Self { max_version: version, ..self } } else { self }
    }
}

/// Per-peer state that persists across connections.
#[derive(Debug, Clone, Copy, Default)]
struct PeerState {
    /// The number of connection failures since the peer was last ready.
    failures: u32,
    reconnect_us: u64,
    /// When `any_broker` last selected the peer.
    chosen_us: Option<u64>,
}

/// The network layer of a client. `T` is the context that the client attaches to each request.
#[derive(Debug, Clone)]
pub(crate) struct Network<T> {
    pub(crate) config: ClientConfig,
    pub(crate) clock: Clock,
    pub(crate) random: Random,
    pub(crate) metadata: Metadata,
    refresh: Refresh,
    connections: OrdMap<Peer, Connection<T>>,
    peers: OrdMap<Peer, PeerState>,
    connection_count: u64,
    correlation_id: i32,
    effects: VecDeque<Effect>,
    completions: VecDeque<(T, Response)>,
    is_closed: bool,
}

impl<T> Network<T> {
    pub(crate) fn new(config: ClientConfig, seed: u64) -> Result<Self, ConfigError> {
        config.validate()?;
        Ok(Self {
            config,
            clock: Clock::default(),
            random: Random::new(seed),
            metadata: Metadata::default(),
            refresh: Refresh::default(),
            connections: OrdMap::new(),
            peers: OrdMap::new(),
            connection_count: 0,
            correlation_id: 0,
            effects: VecDeque::new(),
            completions: VecDeque::new(),
            is_closed: false,
        })
    }

    pub(crate) fn begin_step(&mut self, now: Now, input: Input) {
        self.clock.begin_step(now.mono_us);
        match input {
            Input::Frame { connection, frame } => {
                if let Some(peer) = self.peer_of(connection) {
                    self.handle_frame(peer, frame);
                }
            }
            Input::Closed { connection } => {
                if let Some(peer) = self.peer_of(connection) {
                    self.remove_connection(peer, ErrorCode::NetworkException);
                    self.record_failure(peer);
                }
            }
            Input::Tick => {}
        }

        while let Some((&peer, _)) = self.connections.iter().find(|(_, it)| it.has_timed_out(&mut self.clock)) {
            self.fail(peer, ErrorCode::RequestTimedOut);
            // Also drop the non-coordinator connection to this node, so that coordinator discovery does not use the
            // same dead broker.
            if let Peer::Coordinator(_, node) = peer {
                self.fail(Peer::Broker(node), ErrorCode::RequestTimedOut);
            }
        }
    }

    pub(crate) fn end_step(&mut self) {
        self.refresh_metadata();
        self.clock.end_step();
        // Schedule another step at once, so that the client handles the requests that could not be sent.
        if !self.completions.is_empty() {
            self.clock.schedule_after(0);
        }
    }

    /// Returns the next completed request. Every request completes exactly once, except a successfully sent Produce
    /// with `acks=0`.
    pub(crate) fn poll_completion(&mut self) -> Option<(T, Response)> {
        self.completions.pop_front()
    }

    pub(crate) fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    pub(crate) fn next_deadline(&self) -> Option<u64> {
        if self.is_closed { None } else { self.clock.deadline_us() }
    }

    /// Returns whether the broker is ready for requests. If it is disconnected and its reconnect backoff has expired,
    /// starts connecting.
    pub(crate) fn connect(&mut self, node: NodeId) -> bool {
        let peer = Peer::Broker(node);
        if self.is_ready(peer) {
            return self.can_send(peer);
        }

        let address = self.address_of(peer);
        let is_unresponsive = self.connections.get(&peer).is_some_and(|it| it.is_unresponsive(&mut self.clock));

        // Refresh the metadata, because the broker may be down and its partitions may have new leaders.
        if address.is_none() || is_unresponsive || self.is_failing(peer) {
            self.metadata.request_update();
        }

        address.is_some_and(|address| self.connect_at(peer, &address))
    }

    /// Like [`Self::connect`], for any kind of peer at the given address.
    pub(crate) fn connect_at(&mut self, peer: Peer, address: &Address) -> bool {
        if !self.is_closed && !self.is_connected(peer) && self.clock.is_due(self.state(peer).reconnect_us) {
            self.connection_count += 1;
            let connection = ConnectionId(self.connection_count);
            self.connections.insert(peer, Connection::new(connection));
            self.effects.push_back(Effect::Connect { connection, host: address.host.clone(), port: address.port });
            self.send_api_versions(peer, i16::MAX);
            self.clock.schedule_after(UNRESPONSIVE_MS);
        }

        self.can_send(peer)
    }

    /// Returns whether the peer is connecting or ready.
    pub(crate) fn is_connected(&self, peer: Peer) -> bool {
        self.connections.contains_key(&peer)
    }

    /// Returns whether a connection to the peer has failed and the peer has not been ready since.
    pub(crate) fn is_failing(&self, peer: Peer) -> bool {
        self.state(peer).failures > 0
    }

    /// Returns whether the peer is ready, and both it and the client's configuration allow this version of the API.
    pub(crate) fn supports(&self, peer: Peer, api: ApiKey, version: i16) -> bool {
        let is_allowed = self.config.max_versions.get(&api).is_none_or(|cap| version <= *cap);
        is_allowed && self.connections.get(&peer).is_some_and(|it| it.version(api, version) == Some(version))
    }

    /// Returns the finalized level of a feature, as the peer reported it when the connection opened (KIP-584). Level 0
    /// means that the feature is disabled or unknown.
    pub(crate) fn feature_level(&self, peer: Peer, name: &str) -> i16 {
        let mut features = self.connections.get(&peer).into_iter().flat_map(|it| &it.finalized_features);
        features.find(|it| it.name == name).map_or(0, |it| it.max_version_level)
    }

    /// Returns the contexts of the client's in-flight requests to the peer.
    pub(crate) fn in_flight(&self, peer: Peer) -> impl Iterator<Item = &T> {
        let requests = self.connections.get(&peer).into_iter().flat_map(|connection| &connection.in_flight);
        requests.filter_map(|request| match &request.purpose {
            Purpose::Client(context) => Some(context),
            Purpose::Versions | Purpose::Metadata => None,
        })
    }

    /// Sends a request to a ready peer. `body` builds it for the negotiated version. Returns false if it could not be
    /// sent, in which case it completes with an error.
    pub(crate) fn send<B: Into<RequestBody>>(&mut self, call: Call, context: T, body: impl FnOnce(i16) -> B) -> bool {
        self.send_for(call, Purpose::Client(context), body)
    }

    /// Schedules a retry after `failures` consecutive failures and returns its time in µs.
    pub(crate) fn retry_at(&mut self, failures: u32) -> u64 {
        let backoff_ms = self.retry_backoff_ms(failures);
        self.clock.schedule_after(backoff_ms)
    }

    /// Closes a connection without counting it as a failure.
    pub(crate) fn disconnect(&mut self, peer: Peer) {
        self.close_connection(peer, ErrorCode::NetworkException);
    }

    /// Closes all connections permanently.
    pub(crate) fn close(&mut self) {
        self.is_closed = true;
        for peer in self.connections.keys().copied().collect::<Vec<_>>() {
            self.disconnect(peer);
        }
    }

    pub(crate) const fn is_closed(&self) -> bool {
        self.is_closed
    }

    fn send_for<B: Into<RequestBody>>(&mut self, call: Call, purpose: Purpose<T>, body: impl FnOnce(i16) -> B) -> bool {
        let Call { peer, api, max_version, timeout_ms } = call;
        let Some(connection) = self.connections.get_mut(&peer) else {
            self.fail_request(purpose, ErrorCode::NetworkException);
            return false;
        };

        self.correlation_id = self.correlation_id.checked_add(1).unwrap_or(0);

        let correlation_id = self.correlation_id;
        let max_version = self.config.max_versions.get(&api).map_or(max_version, |cap| max_version.min(*cap));
        let encoded = connection.version(api, max_version).and_then(|version| {
            let client_id = Some(self.config.client_id.clone());
            let body = body(version).into();
            let frame =
                encode_request(&RequestHeader { api_key: api, version, correlation_id, client_id }, &body).ok()?;
            Some((version, Frame::new(frame)?, body))
        });

        let Some((version, frame, body)) = encoded else {
            self.fail_request(purpose, ErrorCode::UnsupportedVersion);
            return false;
        };

        self.effects.push_back(Effect::Send { connection: connection.id, frame });
        if has_response(&body) {
            let sent_us = self.clock.now_us();
            // Responses arrive in order. If a request timed out behind a long poll, it would close a healthy
            // connection, and so would each retry.
            let behind_us = connection.in_flight.back().map_or(0, |earlier| earlier.deadline_us);
            let timeout_ms = timeout_ms.unwrap_or(self.config.request_timeout_ms);
            let deadline_us = self.clock.schedule_after(timeout_ms).max(behind_us);
            connection.in_flight.push_back(InFlight { correlation_id, api, version, sent_us, deadline_us, purpose });
        }

        true
    }

    fn send_api_versions(&mut self, peer: Peer, max_version: i16) {
        let timeout_ms = self.config.request_timeout_ms.min(self.config.connection_setup_timeout_ms);
        let call = Call { max_version, ..Call::new(peer, ApiKey::ApiVersions).with_timeout(timeout_ms) };

        let body = |_| ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..Default::default()
        };
        if !self.send_for(call, Purpose::Versions, body) {
            self.fail(peer, ErrorCode::UnsupportedVersion);
        }
    }

    fn handle_frame(&mut self, peer: Peer, frame: Bytes) {
        let now_us = self.clock.now_us();
        let Some(request) = self.connections.get_mut(&peer).and_then(|it| it.take_in_flight(&frame, now_us)) else {
            return self.fail(peer, ErrorCode::NetworkException);
        };

        let response = decode_response(request.api, request.version, frame).map(|(_, body)| body);
        if let (Ok(body), Some(connection)) = (&response, self.connections.get_mut(&peer)) {
            connection.throttle(body.throttle_time_ms(), now_us);
        }

        match (request.purpose, response) {
            (Purpose::Versions, Ok(ResponseBody::ApiVersions(response))) if response.error_code == 0 => {
                self.peers.entry(peer).or_default().failures = 0;
                self.connections.entry(peer).and_modify(|connection| {
                    connection.versions = Some(response.api_keys);
                    connection.finalized_features = response.finalized_features;
                });
            }
            // An older broker rejects the request with a version 0 response. Retry with version 0, which every broker
            // supports (KIP-511).
            (Purpose::Versions, _) if request.version > 0 => self.send_api_versions(peer, 0),
            (Purpose::Metadata, Ok(ResponseBody::Metadata(response))) => {
                self.handle_metadata(request.sent_us, response)
            }
            (Purpose::Client(context), Ok(body)) => self.completions.push_back((context, Ok(body))),
            (purpose, _) => {
                self.fail_request(purpose, ErrorCode::NetworkException);
                self.fail(peer, ErrorCode::NetworkException);
            }
        }
    }

    fn fail(&mut self, peer: Peer, error: ErrorCode) {
        self.close_connection(peer, error);
        self.record_failure(peer);
    }

    fn close_connection(&mut self, peer: Peer, error: ErrorCode) {
        if let Some(connection) = self.remove_connection(peer, error) {
            self.effects.push_back(Effect::Close { connection });
        }
    }

    /// Removes the peer's connection and fails its in-flight requests.
    fn remove_connection(&mut self, peer: Peer, error: ErrorCode) -> Option<ConnectionId> {
        let connection = self.connections.remove(&peer)?;
        for request in connection.in_flight {
            self.fail_request(request.purpose, error);
        }
        Some(connection.id)
    }

    fn fail_request(&mut self, purpose: Purpose<T>, error: ErrorCode) {
        match purpose {
            Purpose::Versions => {}
            Purpose::Metadata => self.handle_metadata_failure(),
            Purpose::Client(context) => self.completions.push_back((context, Err(error))),
        }
    }

    fn record_failure(&mut self, peer: Peer) {
        let ClientConfig { reconnect_backoff_ms, reconnect_backoff_max_ms, .. } = self.config;
        let state = self.peers.entry(peer).or_default();
        state.failures = state.failures.saturating_add(1);

        let backoff_ms = self.random.backoff_ms(reconnect_backoff_ms, reconnect_backoff_max_ms, state.failures);
        state.reconnect_us = self.clock.schedule_after(backoff_ms);
        self.metadata.request_update();
    }

    fn retry_backoff_ms(&mut self, failures: u32) -> u32 {
        self.random.backoff_ms(self.config.retry_backoff_ms, self.config.retry_backoff_max_ms, failures).max(1)
    }

    fn is_ready(&self, peer: Peer) -> bool {
        self.connections.get(&peer).is_some_and(|connection| connection.versions.is_some())
    }

    fn can_send(&mut self, peer: Peer) -> bool {
        self.connections.get(&peer).is_some_and(|connection| connection.can_send(&mut self.clock))
    }

    fn state(&self, peer: Peer) -> PeerState {
        self.peers.get(&peer).copied().unwrap_or_default()
    }

    fn peer_of(&self, id: ConnectionId) -> Option<Peer> {
        self.connections.iter().find(|(_, connection)| connection.id == id).map(|(peer, _)| *peer)
    }

    fn address_of(&self, peer: Peer) -> Option<Address> {
        match peer {
            Peer::Broker(node) | Peer::Coordinator(_, node) => {
                self.metadata.brokers.get(&node).map(|it| it.address.clone())
            }
            Peer::Bootstrap(index) => self.config.bootstrap_servers.get(index).cloned(),
        }
    }
}

pub(crate) const fn has_response(body: &RequestBody) -> bool {
    !matches!(body, RequestBody::Produce(request) if request.acks == 0)
}
