//! Decodes a frame into a request for the core.
//!
//! Expensive requests are decoded off the network threads, one at a time, under a semaphore with a single permit. A
//! request that is split into parts keeps the permit until it completes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use ottla_access::acl::{Action, CLUSTER_NAME, Operation, ResourceType};
use ottla_engine::api::{ListenerType, Split, is_node_request};
use ottla_engine::effect::{Deferred, Response};
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_protocol::messages::ApiKey;
use ottla_runtime::connection::{Admitted, Cost, Decoded, Meter, Outcome};

use super::peer::Peer;
use super::request_stats::RequestTimer;
use super::split_request::SplitRequest;
use super::{Net, diagnostics};
use crate::driver::{Clock, Responder};
use crate::fairness::{FairPermit, FairSemaphore, Owner};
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
pub(super) fn semaphore<'a>(net: &'a Net, frame: &Frame) -> Option<&'a FairSemaphore> {
    match frame.cost() {
        Cost::Cheap => None,
        Cost::Expensive => Some(&net.semaphores.expensive),
        Cost::Huge => Some(&net.semaphores.huge),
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
    permit: Option<FairPermit>,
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
    if !peer.is_admitted.load(Ordering::Relaxed) && !admit(net, peer, request) {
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

/// Applies the connection limits to a connection that has not been admitted yet.
#[cold]
fn admit(net: &Net, peer: &Peer, request: &Request) -> bool {
    if request.body.api_key() == ApiKey::ApiVersions {
        return true;
    }
    let (settings, Origin { principal, address, listener, .. }) = (net.security.settings(), &*request.origin);
    let is_for_nodes = peer.listener_type == ListenerType::Controller
        || (**listener == *settings.config.replication.listener && is_node_request(request));
    let (operation, resource_type) = (Operation::ClusterAction, ResourceType::Cluster);
    let action = Action { principal, host: *address, operation, resource_type, resource_name: CLUSTER_NAME };
    let is_node = is_for_nodes && (peer.is_node.load(Ordering::Relaxed) || net.security.allows(&action));
    net.connections.admit(peer, Owner::of(principal, *address), is_node, &settings.config.connection_limits)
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
