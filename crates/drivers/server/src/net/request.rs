//! Decodes a frame into a request for the core.
//!
//! Expensive requests are decoded off the network threads, one at a time, under a semaphore with a single permit. A
//! request that is split into parts keeps the permit until it completes.

use std::sync::Arc;
use std::time::Instant;

use ottla_engine::api::{Split, is_inter_node_denial};
use ottla_engine::effect::{Deferred, Response};
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_runtime::connection::{Admitted, Cost, Decoded, Meter, Outcome};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::open_connections::Peer;
use super::request_stats::RequestTimer;
use super::split_request::SplitRequest;
use super::{Net, diagnostics};
use crate::driver::{Clock, Responder};
use crate::frame::Frame;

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

/// Returns the semaphore that a request must acquire, or `None` if it is cheap.
pub(super) fn semaphore(net: &Net, frame: &Frame) -> Option<Arc<Semaphore>> {
    match frame.cost() {
        Cost::Cheap => None,
        Cost::Expensive => Some(Arc::clone(&net.semaphores.expensive)),
        Cost::Huge => Some(Arc::clone(&net.semaphores.huge)),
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
    let received = match net.admission.decode(peer.listener_type, origin, &frame.bytes, frame.cost())? {
        Decoded::Request(received) => received,
        Decoded::Unsupported(head, response) => {
            peer.outbox.complete(peer.outbox.push(head, (frame.charge, None)), Outcome::Frame(response));
            return Ok(Incoming::Completed);
        }
        Decoded::Expensive => return Ok(Incoming::Expensive(Frame { is_expensive: true, ..frame })),
    };
    let (request, extra_bytes) = (&received.request, received.extra_bytes);
    if extra_bytes > 0 && peer.record_extra_bytes() {
        let (peer, client_id, api) = (&*peer.origin.peer, request.client_id.as_deref(), request.body.api_key().name());
        let version = request.version;
        tracing::debug!(peer, client_id, api, version, extra_bytes, "ignoring trailing bytes after a request body");
    }
    if peer.is_over_limit() && !net.connections.allows(peer, request) {
        return Err("the connection limit is reached, and the remaining connections are reserved for nodes".to_owned());
    }
    let timer = net.request_stats.begin(request, peer.listener_type);
    let Admitted { head, meter, split } = net.admission.admit(received, &peer.throttle, || net.clock.mono());
    // A request that fits in one step no longer needs its permit.
    let number = peer.outbox.push(head, (frame.charge, permit.filter(|_| matches!(split, Split::Parts(_)))));
    let peer = Arc::clone(peer);
    Ok(match split {
        Split::Whole(request) => {
            let responder = Box::new(OutboxResponder { peer, number, meter, timer, clock: net.clock });
            let responder = diagnostics::attach(net, &request, responder);
            Incoming::Request(request, responder)
        }
        Split::Parts(parts) => Incoming::Split(Box::new(SplitRequest { parts, peer, meter, timer, number, head })),
        Split::Rejected(body) => {
            let response = Response::Body(Box::new(body));
            timer.finish(&response);
            peer.outbox.complete(number, head.encode(response));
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
    clock: Clock,
}

impl Responder for OutboxResponder {
    fn connection(&self) -> Option<ConnectionId> {
        Some(self.peer.origin.connection)
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        if let Some(meter) = self.meter {
            meter.finish(&self.peer.throttle, &mut response, self.clock.mono());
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
