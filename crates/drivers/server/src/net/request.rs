//! Decodes a frame into a request for the core.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use ottla_engine::api::{ListenerType, Split, exceeds_step, is_inter_node_denial, split_request};
use ottla_engine::effect::{Deferred, Response};
use ottla_engine::input::{ConnectionId, Origin, Request, RequestId};
use ottla_protocol::frame::{DecodedRequest, RequestError, decode_supported_request, unsupported_api_versions};
use ottla_protocol::messages::ApiKey;
use ottla_protocol::wire::DecodeError;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::open_connections::Peer;
use super::outbox::{Outcome, Slot};
use super::quotas::Meter;
use super::request_stats::RequestTimer;
use super::split_request::{SplitRequest, encode};
use super::{Net, diagnostics};
use crate::driver::Responder;
use crate::frame::Frame;

/// A request other than Produce is *expensive* above this size. Such a request may list thousands of names. The names
/// take far more memory when decoded than on the wire, and the response repeats them. A smaller request is also
/// expensive if it has more entries than the core can handle in one step.
///
/// Expensive requests are decoded off the network threads, one at a time, under a semaphore with a single permit. A
/// request that is split into parts keeps the permit until it completes. Any other request releases the permit after
/// decoding.
const EXPENSIVE_BYTES: usize = 64 * 1024;
/// Requests above this size are *huge*. They use a separate semaphore, so that they do not block other expensive
/// requests.
const HUGE_BYTES: usize = 1024 * 1024;
/// A Produce request is expensive if decoding it takes more memory than this, excluding records. This corresponds to
/// roughly ten thousand partitions.
const PRODUCE_BUDGET_BYTES: usize = 1024 * 1024;

/// A decoded frame.
pub(super) enum Incoming {
    /// A request for the core.
    Request(Box<Request>, Box<dyn Responder>),
    /// A request that is served in parts.
    Split(Box<SplitRequest>),
    /// A request whose response is already in the outbox.
    Completed,
    /// An expensive request, which must be decoded again once it has a permit.
    Expensive(Frame),
}

fn is_produce(frame: &Frame) -> bool {
    frame.api_key() == Some(ApiKey::Produce.code())
}

/// Returns the frame's API if requests of that API may be pipelined. Pipelining is safe for requests that only append
/// to logs, because each log keeps its appends in order.
pub(super) fn pipelined_api(frame: &Frame) -> Option<ApiKey> {
    let key = frame.api_key()?;
    [ApiKey::Produce, ApiKey::OffsetCommit].into_iter().find(|api| api.code() == key)
}

pub(super) fn is_expensive(frame: &Frame) -> bool {
    frame.is_expensive || (frame.bytes.len() > EXPENSIVE_BYTES && !is_produce(frame))
}

/// Returns the semaphore that an expensive request must acquire.
pub(super) fn semaphore(net: &Net, frame: &Frame) -> Arc<Semaphore> {
    Arc::clone(if frame.bytes.len() > HUGE_BYTES { &net.semaphores.huge } else { &net.semaphores.expensive })
}

/// Decodes a frame. Returns `None` if the request is expensive and has no permit yet.
fn read(listener_type: ListenerType, frame: &Frame, has_permit: bool) -> Option<Result<DecodedRequest, RequestError>> {
    let is_small = frame.bytes.len() <= EXPENSIVE_BYTES;
    let budget_bytes = (!has_permit && !is_small).then_some(PRODUCE_BUDGET_BYTES);
    let read = decode_supported_request(frame.bytes.clone(), &|api| listener_type.supports(api), budget_bytes);
    if has_permit {
        return Some(read);
    }
    match &read {
        Ok(request) if exceeds_step(&request.body) => None,
        Err(RequestError::Body { error: DecodeError::Budget { .. }, .. }) if !is_small => None,
        _ => Some(read),
    }
}

/// Decodes a frame and adds it to the connection's in-flight requests. `origin` has the client's principal.
///
/// # Errors
/// Fails if the request is malformed or unsupported, or comes from a client beyond the connection limit. The caller
/// must then close the connection.
pub(super) fn decode(
    net: &Net,
    peer: &Arc<Peer>,
    origin: &Arc<Origin>,
    frame: Frame,
    permit: Option<OwnedSemaphorePermit>,
) -> Result<Incoming, String> {
    let Some(read) = read(peer.listener_type, &frame, permit.is_some()) else {
        return Ok(Incoming::Expensive(Frame { is_expensive: true, ..frame }));
    };
    let pipelined_api = pipelined_api(&frame);
    let (size_bytes, charge) = (frame.bytes.len(), frame.charge);
    let id = RequestId(net.requests.fetch_add(1, Ordering::Relaxed) + 1);
    let slot = |correlation_id, version, pipelined_api, charge, outcome| Slot {
        id,
        correlation_id,
        version,
        pipelined_api,
        outcome,
        charge,
        permit: None,
    };
    let DecodedRequest { header, body, extra_bytes } = match read {
        Ok(request) => request,
        Err(RequestError::UnsupportedVersion { api_key: ApiKey::ApiVersions, correlation_id, .. }) => {
            let frame = unsupported_api_versions(correlation_id).map_err(|error| error.to_string())?;
            peer.outbox.push(slot(correlation_id, 0, None, charge, Some(Outcome::Frame(frame))));
            return Ok(Incoming::Completed);
        }
        Err(error) => return Err(error.to_string()),
    };
    if extra_bytes > 0 && peer.record_extra_bytes() {
        let (peer, client_id, api) = (&*peer.origin.peer, header.client_id.as_deref(), header.api_key.name());
        let version = header.version;
        tracing::debug!(peer, client_id, api, version, extra_bytes, "ignoring trailing bytes after a request body");
    }
    let (correlation_id, version) = (header.correlation_id, header.version);
    let mut request = Box::new(Request { id, origin: Arc::clone(origin), client_id: header.client_id, version, body });
    if peer.is_over_limit() && !net.connections.allows(peer, &request) {
        return Err("the connection limit is reached, and the remaining connections are reserved for nodes".to_owned());
    }
    let timer = net.request_stats.begin(&request, peer.listener_type);
    let meter = net.quotas.begin(peer.listener_type, &peer.throttle, &mut request, size_bytes);
    // Nothing may be pipelined behind a split request, because its parts reach the core one at a time.
    let (pipelined_api, split) = match split_request(request, net.limits.max_page_partitions) {
        Split::Whole(request) => (pipelined_api, Split::Whole(request)),
        other @ (Split::Rejected(_) | Split::Parts(_)) => (None, other),
    };
    // A request that fits in one step no longer needs its permit.
    let permit = permit.filter(|_| matches!(split, Split::Parts(_)));
    let number = peer.outbox.push(Slot { permit, ..slot(correlation_id, version, pipelined_api, charge, None) });
    let peer = Arc::clone(peer);
    Ok(match split {
        Split::Whole(request) => {
            let responder =
                diagnostics::attach(net, &request, Box::new(OutboxResponder { peer, number, meter, timer }));
            Incoming::Request(request, responder)
        }
        Split::Parts(parts) => {
            Incoming::Split(Box::new(SplitRequest { parts, peer, meter, timer, number, correlation_id, version }))
        }
        Split::Rejected(body) => {
            let response = Response::Body(Box::new(body));
            timer.finish(&response);
            peer.outbox.complete(number, encode(response, correlation_id, version));
            Incoming::Completed
        }
    })
}

/// Delivers a response to its connection's outbox.
#[derive(Debug)]
struct OutboxResponder {
    peer: Arc<Peer>,
    number: u64,
    meter: Option<Meter>,
    timer: RequestTimer,
}

impl Responder for OutboxResponder {
    fn connection(&self) -> Option<ConnectionId> {
        Some(self.peer.origin.connection)
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        if let Some(meter) = self.meter {
            meter.finish(&self.peer.throttle, &mut response);
        }
        // A client that only claims to be a node must not keep a reserved connection.
        if self.peer.is_over_limit() && matches!(&response, Response::Body(body) if is_inter_node_denial(body)) {
            self.peer.finish();
        }
        self.timer.finish(&response);
        self.peer.outbox.complete_batched(self.number, Outcome::Response(response), more_follow);
    }

    fn build_and_respond(self: Box<Self>, response: Deferred<Response>) {
        // Skip the work for a closed connection. Otherwise, a client could grow the pool's queue without limit by
        // reconnecting.
        if !self.peer.outbox.is_pending(self.number) {
            return;
        }
        let started = Instant::now();
        let response = response.run();
        if self.peer.throttle.is_timed() {
            self.peer.throttle.add_busy_time(started.elapsed());
        }
        self.respond(response, false);
    }
}
