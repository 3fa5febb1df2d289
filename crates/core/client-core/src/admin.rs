//! The admin client, which sends individual requests of any API.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use core::{fmt, mem};

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, RequestBody, ResponseBody};

use crate::config::{ClientConfig, ConfigError, settings};
use crate::driver::{Client, Effect, Input, Now};
use crate::metadata::Broker;
use crate::network::{Call, Network, Peer, has_response};

/// Maximum number of requests waiting for a connection.
const PENDING_MAX: usize = 1024;

settings! {
    /// Admin client settings, with Kafka's defaults. The `client` crate implements the retries and their timeout.
    AdminConfig {
        /// Settings common to all clients.
        client: ClientConfig;
        /// Maximum duration of a call, including its retries (KIP-533).
        "default.api.timeout.ms" default_api_timeout_ms: u32 = 60_000, at least 1;
    }
}

impl AdminConfig {
    /// Sets a value by its Kafka config name.
    ///
    /// # Errors
    /// See [`ClientConfig::set`].
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), ConfigError> {
        self.set_own(key, value).unwrap_or_else(|| self.client.set(key, value))
    }

    /// Validates the admin-specific settings.
    ///
    /// # Errors
    /// Fails if a value is out of range.
    pub fn validate(&self) -> Result<(), ConfigError> {
        self.check_ranges()
    }
}

/// The destination of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// The least loaded broker.
    Any,
    /// A specific broker.
    Broker(NodeId),
}

/// The outcome of an admin request.
#[derive(Debug, Clone, PartialEq)]
pub struct AdminEvent {
    /// The token passed to `send`.
    pub token: u64,
    /// The response. The client does not inspect the error codes inside it. If there is no response, the error is one
    /// of:
    ///
    /// | error | meaning |
    /// |---|---|
    /// | `BROKER_NOT_AVAILABLE` | not sent: no such broker, no connection in time, or too many pending requests |
    /// | `UNSUPPORTED_VERSION` | not sent: no common version, or the request cannot be encoded in the highest one |
    /// | `INVALID_REQUIRED_ACKS` | not sent: a Produce with `acks=0` has no response |
    /// | `NETWORK_EXCEPTION`, `REQUEST_TIMED_OUT` | sent; the broker may have executed it |
    pub result: Result<ResponseBody, ErrorCode>,
}

/// A request that is built once its version has been negotiated.
#[derive(Clone)]
pub struct VersionedRequest {
    api: ApiKey,
    max_version: i16,
    build: Arc<dyn Fn(i16) -> RequestBody + Send + Sync>,
}

impl VersionedRequest {
    /// `build` receives the highest common version up to `max_version`. It must return a request of `api` that has a
    /// response.
    pub fn new(api: ApiKey, max_version: i16, build: impl Fn(i16) -> RequestBody + Send + Sync + 'static) -> Self {
        Self { api, max_version, build: Arc::new(build) }
    }

    /// Creates a request that has the same form in every version up to `max_version`.
    pub fn at_most(max_version: i16, body: impl Into<RequestBody>) -> Self {
        let body = body.into();
        Self::new(body.api_key(), max_version, move |_| body.clone())
    }

    /// Returns the request's API.
    #[must_use]
    pub const fn api(&self) -> ApiKey {
        self.api
    }

    /// Returns the highest version in which the request may be sent.
    #[must_use]
    pub const fn max_version(&self) -> i16 {
        self.max_version
    }

    /// Builds the request for a version.
    #[must_use]
    pub fn build(&self, version: i16) -> RequestBody {
        (self.build)(version)
    }
}

impl<R: Into<RequestBody>> From<R> for VersionedRequest {
    fn from(body: R) -> Self {
        Self::at_most(i16::MAX, body)
    }
}

impl fmt::Debug for VersionedRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VersionedRequest").field("api", &self.api).finish_non_exhaustive()
    }
}

#[derive(Debug, Clone)]
struct PendingRequest {
    token: u64,
    target: Target,
    request: VersionedRequest,
    since_us: u64,
}

/// Sends requests at the highest version that both sides support. Requests are never retried, because only the caller
/// can decide whether a retry is safe.
#[derive(Debug, Clone)]
pub struct Admin {
    network: Network<u64>,
    pending: VecDeque<PendingRequest>,
    events: VecDeque<AdminEvent>,
}

impl Admin {
    /// Creates an admin client. `seed` determines all its random choices.
    ///
    /// # Errors
    /// Fails if a setting is out of range or `bootstrap.servers` is empty.
    pub fn new(config: ClientConfig, seed: u64) -> Result<Self, ConfigError> {
        Ok(Self { network: Network::new(config, seed)?, pending: VecDeque::new(), events: VecDeque::new() })
    }

    /// Sends a request. Exactly one event with this token follows.
    pub fn send(&mut self, now: Now, token: u64, target: Target, body: RequestBody) {
        if has_response(&body) {
            self.send_versioned(now, token, target, body.into());
        } else {
            self.reject(token, ErrorCode::InvalidRequiredAcks);
            self.step(now, Input::Tick);
        }
    }

    /// Like [`Self::send`], for a request whose fields depend on the version.
    pub fn send_versioned(&mut self, now: Now, token: u64, target: Target, request: VersionedRequest) {
        if self.pending.len() >= PENDING_MAX {
            self.reject(token, ErrorCode::BrokerNotAvailable);
        } else {
            self.pending.push_back(PendingRequest { token, target, request, since_us: now.mono_us });
        }

        self.step(now, Input::Tick);
    }

    /// Withdraws a request that has not been sent. No event follows for it. Returns false if the request has already
    /// been sent or has failed.
    pub fn cancel(&mut self, token: u64) -> bool {
        let index = self.pending.iter().position(|request| request.token == token);
        index.and_then(|index| self.pending.remove(index)).is_some()
    }

    /// Closes the connections. Outstanding requests may never complete.
    pub fn close(&mut self) {
        self.network.close();
    }

    /// Returns whether [`Self::close`] was called.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        self.network.is_closed()
    }

    /// Returns the outcome of the next completed request.
    pub fn poll_event(&mut self) -> Option<AdminEvent> {
        self.events.pop_front()
    }

    /// Returns the brokers from the latest metadata, ordered by id.
    pub fn brokers(&self) -> impl Iterator<Item = &Broker> {
        self.network.metadata.brokers.values()
    }

    /// Refreshes the broker list without waiting for `metadata.max.age.ms`.
    pub fn refresh_brokers(&mut self, now: Now) {
        self.network.metadata.request_update();
        self.step(now, Input::Tick);
    }

    fn dispatch(&mut self, request: PendingRequest) {
        if self.network.clock.has_elapsed(request.since_us, self.network.config.request_timeout_ms) {
            return self.reject(request.token, ErrorCode::BrokerNotAvailable);
        }

        let peer = match request.target {
            Target::Any => self.network.any_broker(),
            // No connection to a fenced broker is tried, so none would fail and let the caller find its successor.
            Target::Broker(node) if self.network.is_absent(node, request.since_us) => {
                return self.reject(request.token, ErrorCode::BrokerNotAvailable);
            }
            Target::Broker(node) => self.network.connect(node).then_some(Peer::Broker(node)),
        };

        let Some(peer) = peer else { return self.pending.push_back(request) };
        let VersionedRequest { api, max_version, build } = request.request;
        self.network.send(Call::new(peer, api).at_most(max_version), request.token, |version| build(version));
    }

    fn reject(&mut self, token: u64, error: ErrorCode) {
        self.events.push_back(AdminEvent { token, result: Err(error) });
    }
}

impl Client for Admin {
    fn step(&mut self, now: Now, input: Input) {
        self.network.begin_step(now, input);
        for request in mem::take(&mut self.pending) {
            self.dispatch(request);
        }

        while let Some((token, result)) = self.network.poll_completion() {
            self.events.push_back(AdminEvent { token, result });
        }
        self.network.end_step();
    }

    fn poll_effect(&mut self) -> Option<Effect> {
        self.network.poll_effect()
    }

    fn next_deadline(&self) -> Option<u64> {
        self.network.next_deadline()
    }
}
