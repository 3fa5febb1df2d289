//! The latency and the errors of requests, by API, and the request log.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_collections::Order as _;
use ottla_engine::Mono;
use ottla_engine::api::{ListenerType, is_inter_broker_request};
use ottla_engine::effect::Response;
use ottla_engine::event::Caller;
use ottla_engine::input::Request;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{ApiKey, ResponseBody};

use crate::driver::histogram::Histogram;
use crate::observe::targets::REQUEST;

/// Extra indexes after those of [`ApiKey::ALL`]. As in Kafka, Fetch requests from other nodes are counted separately
/// from consumer fetches.
const FOLLOWER_FETCH: usize = ApiKey::ALL.len();
const QUORUM_FETCH: usize = FOLLOWER_FETCH + 1;

/// The statistics of all requests that have received a response since startup.
#[derive(Debug)]
pub(crate) struct RequestStats {
    apis: Vec<ApiStats>,
    replication_bytes_out: AtomicU64,
}

/// The statistics of one API.
#[derive(Debug)]
pub(crate) struct ApiStats {
    /// Kafka's name for the API, or `FetchFollower` or `FetchQuorum`.
    pub(crate) name: &'static str,
    /// The time from decoding a request until its response is ready to be sent.
    pub(crate) duration: Histogram,
    /// The number of responses.
    count: AtomicU64,
    /// The count of each error, in the order of [`ErrorCode::ALL`].
    errors: [AtomicU64; ErrorCode::ALL.len()],
}

/// Measures one request. A request whose connection closes before the response is ready is not counted.
#[derive(Debug)]
pub(super) struct RequestTimer {
    stats: Arc<RequestStats>,
    index: usize,
    started: Mono,
    /// The sender and the API version, if requests are logged.
    logged: Option<Box<(Caller, i16)>>,
}

impl Default for RequestStats {
    fn default() -> Self {
        let names = ApiKey::ALL.iter().map(|api| api.name()).chain(["FetchFollower", "FetchQuorum"]);
        let api = |name| ApiStats {
            name,
            duration: Histogram::default(),
            count: AtomicU64::new(0),
            errors: [const { AtomicU64::new(0) }; _],
        };
        Self { apis: names.map(api).collect(), replication_bytes_out: AtomicU64::new(0) }
    }
}

impl RequestStats {
    /// Returns the APIs for which the node has produced at least one response.
    pub(crate) fn used_apis(&self) -> impl Iterator<Item = &ApiStats> {
        self.apis.iter().filter(|api| api.count() > 0)
    }

    /// Returns the size of the record batches returned to followers, in bytes, without those of the metadata log.
    pub(crate) fn replication_bytes_out(&self) -> u64 {
        self.replication_bytes_out.load(Ordering::Relaxed)
    }

    /// Starts measuring a request.
    #[expect(clippy::wildcard_enum_match_arm, reason = "only Fetch statistics depend on the sender")]
    pub(super) fn begin(self: &Arc<Self>, request: &Request, listener_type: ListenerType, now: Mono) -> RequestTimer {
        let index = match request.body.api_key() {
            ApiKey::Fetch if listener_type == ListenerType::Controller => QUORUM_FETCH,
            ApiKey::Fetch if is_inter_broker_request(request) => FOLLOWER_FETCH,
            api => index_of(api),
        };

        let is_logged = tracing::enabled!(target: REQUEST, tracing::Level::DEBUG);
        let logged = is_logged.then(|| Box::new((Caller::from_request(request), request.version)));
        RequestTimer { stats: Arc::clone(self), index, started: now, logged }
    }
}

fn index_of(api: ApiKey) -> usize {
    ApiKey::ALL.partition_point(|other| *other < api)
}

impl ApiStats {
    pub(crate) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Returns the errors that have occurred, with their counts.
    pub(crate) fn errors(&self) -> impl Iterator<Item = (ErrorCode, u64)> {
        let counts = self.errors.iter().map(|count| count.load(Ordering::Relaxed));
        ErrorCode::ALL.iter().copied().zip(counts).filter(|(_, count)| *count > 0)
    }

    /// Counts an error. An unknown code, such as one from a newer controller, counts as `UNKNOWN_SERVER_ERROR`.
    fn count_error(&self, code: i16) {
        let index = ErrorCode::ALL.binary_search_by_key(&code, |error| error.code()).unwrap_or(0);
        self.errors[index].fetch_add(1, Ordering::Relaxed);
    }
}

impl RequestTimer {
    /// Counts the request and the errors in its response.
    pub(super) fn finish(self, response: &Response, now: Mono) {
        let api = &self.stats.apis[self.index];
        api.count.fetch_add(1, Ordering::Relaxed);

        let duration = Duration::from_micros(now.as_micros().saturating_sub(self.started.as_micros()));
        api.duration.observe(duration);

        if let Some((caller, version)) = self.logged.as_deref() {
            log_request(caller, *version, duration, response);
        }

        let Response::Body(body) = response else { return };
        body.for_each_error(|code| api.count_error(code));

        if let (ResponseBody::Fetch(fetch), FOLLOWER_FETCH) = (&**body, self.index) {
            let partitions = fetch.responses.iter().flat_map(|topic| &topic.partitions);
            let bytes: usize = partitions.filter_map(|it| it.records.as_ref()).map(|it| it.size_bytes()).sum();
            self.stats.replication_bytes_out.fetch_add(bytes as u64, Ordering::Relaxed);
        }
    }
}

/// Logs a request without its body, which may contain records or passwords.
#[cold]
fn log_request(caller: &Caller, version: i16, duration: Duration, response: &Response) {
    let mut errors = Vec::new();
    if let Response::Body(body) = response {
        body.for_each_error(|code| errors.push(ErrorCode::from_wire(code).name()));
    }

    errors.order();
    errors.dedup();

    let errors = (!errors.is_empty()).then(|| errors.join(","));
    let Caller { request, api, client_id, peer, principal, .. } = caller;
    tracing::debug!(
        target: REQUEST, request = request.0, api = api.name(), version, client_id, peer = &**peer,
        principal = principal.as_str(), ?duration, errors, "request completed"
    );
}

#[cfg(test)]
mod tests {
    use ottla_protocol::messages::HeartbeatResponse;

    use super::*;

    #[test]
    fn responses_are_counted_by_api_and_error() {
        let stats = Arc::new(RequestStats::default());
        for error_code in [0, 27, 27, i16::MAX] {
            let index = index_of(ApiKey::Heartbeat);
            let body = HeartbeatResponse { error_code, ..Default::default() };
            let timer = RequestTimer { stats: Arc::clone(&stats), index, started: Mono::from_micros(1), logged: None };
            timer.finish(&Response::Body(Box::new(body.into())), Mono::from_micros(2));
        }
        let used: Vec<(_, _, Vec<_>)> =
            stats.used_apis().map(|api| (api.name, api.count(), api.errors().collect())).collect();
        let errors = vec![(ErrorCode::UnknownServerError, 1), (ErrorCode::RebalanceInProgress, 2)];
        assert_eq!(used, Vec::from([("Heartbeat", 4, errors)]));
    }
}
