//! Decodes a frame into a request for the core.
//!
//! Expensive requests are decoded off the network threads, one at a time, under a semaphore with a single permit. A
//! request that is split into parts keeps the permit until it completes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use futures_util::future::BoxFuture;
use ottla_access::Owner;
use ottla_access::acl::{Action, CLUSTER_NAME, Operation, ResourceType};
use ottla_engine::api::{ListenerType, Split, is_node_request};
use ottla_engine::effect::{Deferred, Response};
use ottla_engine::input::{ConnectionId, Origin, Request};
use ottla_protocol::messages::ApiKey;
use ottla_runtime::admin_changes::AdminChange;
use ottla_runtime::connection::{Admitted, Cost, Decoded, Meter, Outcome, RequestHead};
use ottla_runtime::reports;

use super::Net;
use super::clients::TrackedRequest;
use super::injection::Start;
use super::peer::Peer;
use super::reports::attach_report;
use super::request_stats::RequestTimer;
use super::split_request::{self, SplitRequest};
use crate::driver::{Clock, Responder};
use crate::frame::Frame;
use crate::limits::fairness::{FairPermit, FairSemaphore};
use crate::observe::events::EventLog;
use crate::peers::is_node_client_id;

/// A decoded frame.
pub(super) enum Incoming {
    /// A request for the core.
    Request(Box<Request>, Box<dyn Responder>),
    /// A request that needs a task of its own, because it is served in parts or must wait.
    Task(BoxFuture<'static, ()>),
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
    net: &Arc<Net>,
    peer: &Arc<Peer>,
    origin: &Arc<Origin>,
    frame: Frame,
    permit: Option<FairPermit>,
) -> Result<Incoming, String> {
    let mut received = match net.admission.decode(peer.listener_type, origin, &frame.bytes, frame.cost())? {
        Decoded::Request(received) => received,
        Decoded::Unsupported(head, response) => {
            peer.outbox.complete(peer.outbox.push(head, (frame.charge, None)), Outcome::Frame(response));
            return Ok(Incoming::Completed);
        }
        Decoded::Expensive => return Ok(Incoming::Expensive(Frame { is_expensive: true, ..frame })),
    };

    let request = &received.request;
    let extra_bytes = received.extra_bytes;
    if extra_bytes > 0 && peer.record_extra_bytes() {
        let peer = &*peer.origin.peer;
        let client_id = request.client_id.as_deref();
        let api = request.body.api_key().name();
        let version = request.version;
        tracing::debug!(peer, client_id, api, version, extra_bytes, "ignoring trailing bytes after a request body");
    }

    if !peer.is_admitted.load(Ordering::Relaxed) && !admit(net, peer, request) {
        return Err("the connection limit is reached, and the remaining connections are reserved for nodes".to_owned());
    }

    let timer = net.request_stats.begin(request, peer.listener_type, net.clock.mono());
    let is_client = !is_from_node(net, peer, request);
    let tracked = if is_client { net.clients.as_ref().map(|clients| clients.begin(request)) } else { None };
    let change = AdminChange::of(request, &peer.last_commit, || net.clock.mono());
    let change = change.map(|change| (change, Arc::clone(&net.events)));

    let injector = if peer.listener_type == ListenerType::Broker { net.injector.as_ref() } else { None };
    let position = injector.and_then(|it| Some((it, it.track(&net.driver, &mut received.request)?)));
    let fault = injector.and_then(|it| Some((it, it.intercept(&net.driver, peer, &mut received.request)?)));
    if let (Some((injector, position)), Some((_, fault))) = (&position, &fault) {
        injector.track_fault(position, fault);
    }

    received.has_quotas = !injector.is_some_and(|it| it.is_from_test_mode(&received.request));
    if let Some(size_bytes) = frame.oversized_bytes {
        received.reject_as_oversized(size_bytes, net.limits.max_frame_bytes);
    }

    let Admitted { mut head, meter, split } = net.admission.admit(received, &peer.throttle, || net.clock.mono());
    let is_split = matches!(split, Split::Parts(_));
    if fault.is_some() {
        head.pipelined_api = None;
    }

    // A request that fits in one step no longer needs its permit.
    let permit = if is_split {
        permit
    } else {
        drop(permit);
        None
    };

    let number = peer.outbox.push(head, (frame.charge, permit));
    let large = (!matches!(split, Split::Whole(_))).then_some(head);
    let responder = Box::new(OutboxResponder {
        peer: Arc::clone(peer),
        number,
        meter,
        timer,
        tracked,
        change,
        clock: net.clock,
        large,
    });

    let (start, mut responder) = match fault {
        Some((injector, fault)) => injector.inject(fault, peer, responder),
        None => (Start::Now, responder as Box<dyn Responder>),
    };
    if let Some((injector, position)) = position {
        responder = injector.finish_tracked(position, responder);
    }

    Ok(match start {
        Start::Now => prepare(net, peer, number, split, responder),
        Start::After(faults, wait) => {
            let net = Arc::clone(net);
            let peer = Arc::clone(peer);
            Incoming::Task(Box::pin(async move {
                faults.wait(wait).await;
                prepare(&net, &peer, number, split, responder).start(&net);
            }))
        }
        Start::Never(response) => {
            responder.respond(response, false);
            Incoming::Completed
        }
    })
}

/// `number` is the request's place in the outbox.
fn prepare(net: &Arc<Net>, peer: &Arc<Peer>, number: u64, split: Split, responder: Box<dyn Responder>) -> Incoming {
    match split {
        Split::Whole(request) if reports::may_block(&request) => {
            Incoming::Task(Box::pin(serve_report(Arc::clone(net), Arc::clone(peer), number, request, responder)))
        }
        Split::Whole(request) => {
            let responder = attach_report(net, &request, responder);
            Incoming::Request(request, responder)
        }
        Split::Parts(parts) => {
            let request = Box::new(SplitRequest { parts, peer: Arc::clone(peer), number, responder });
            Incoming::Task(Box::pin(split_request::serve(Arc::clone(net), request)))
        }
        Split::Rejected(body) => {
            responder.respond(Response::Body(Box::new(body)), false);
            Incoming::Completed
        }
    }
}

/// Builds a report off the network threads, one at a time, and then submits its request.
async fn serve_report(
    net: Arc<Net>,
    peer: Arc<Peer>,
    number: u64,
    request: Box<Request>,
    responder: Box<dyn Responder>,
) {
    let Ok(permit) = Arc::clone(&net.semaphores.report).acquire_owned().await else { return };
    if peer.outbox.is_pending(number) {
        tokio::task::spawn_blocking(move || {
            let responder = attach_report(&net, &request, responder);
            drop(permit);
            net.driver.submit([(request, responder)]);
        });
    }
}

impl Incoming {
    /// Starts a request on its own, instead of in a batch.
    pub(super) fn start(self, net: &Net) {
        match self {
            Self::Request(request, responder) => net.driver.submit([(request, responder)]),
            Self::Task(task) => drop(tokio::spawn(task)),
            Self::Completed => {}
            Self::Expensive(_) => unreachable!("a request that is started on its own has a permit or is decoded"),
        }
    }
}

/// Applies the connection limits to a connection that has not been admitted yet.
#[cold]
fn admit(net: &Net, peer: &Peer, request: &Request) -> bool {
    if request.body.api_key() == ApiKey::ApiVersions {
        return true;
    }

    let settings = net.security.settings();
    let Origin { principal, address, listener, .. } = &*request.origin;
    let is_for_nodes = peer.listener_type == ListenerType::Controller
        || (**listener == *settings.config.replication.listener && is_node_request(request));
    let is_node = is_for_nodes && (peer.is_node.load(Ordering::Relaxed) || has_cluster_action(net, &request.origin));
    net.connections.admit(peer, Owner::of(principal, *address), is_node, &settings.config.connection_limits)
}

/// Returns whether a request comes from a node instead of a client. With ACLs, a client cannot hide by claiming that.
fn is_from_node(net: &Net, peer: &Peer, request: &Request) -> bool {
    if peer.listener_type == ListenerType::Controller {
        return true;
    }

    let claims_to_be = is_node_request(request) || request.client_id.as_deref().is_some_and(is_node_client_id);
    // ApiVersions precedes authentication.
    claims_to_be
        && request.body.api_key() != ApiKey::ApiVersions
        && *peer.may_be_node.get_or_init(|| has_cluster_action(net, &request.origin))
}

fn has_cluster_action(net: &Net, origin: &Origin) -> bool {
    let Origin { principal, address, .. } = origin;
    let operation = Operation::ClusterAction;
    let resource_type = ResourceType::Cluster;
    net.security.allows(&Action { principal, host: *address, operation, resource_type, resource_name: CLUSTER_NAME })
}

/// Delivers a response to its connection's outbox.
#[derive(Debug)]
struct OutboxResponder {
    peer: Arc<Peer>,
    number: u64,
    meter: Option<Meter>,
    timer: RequestTimer,
    tracked: Option<TrackedRequest>,
    /// With the history that gets its events.
    change: Option<(Box<AdminChange>, Arc<EventLog>)>,
    clock: Clock,
    /// Set if the response may be large. Encoding it is slow, so that is not left to a network thread.
    large: Option<RequestHead>,
}

impl Responder for OutboxResponder {
    fn connection(&self) -> Option<ConnectionId> {
        Some(self.peer.origin.connection)
    }

    fn respond(self: Box<Self>, mut response: Response, more_follow: bool) {
        let now = self.clock.mono();
        let throttle_time_ms = self.meter.map_or(0, |meter| meter.finish(&self.peer.throttle, &mut response, now));
        self.timer.finish(&response, now);

        if let Some(tracked) = self.tracked {
            tracked.finish(&response, throttle_time_ms, now);
        }

        if let Some((change, history)) = self.change {
            for event in change.finish(&response, &self.peer.last_commit) {
                history.add(event, self.clock.now());
            }
        }

        let outcome = match self.large {
            Some(head) => head.encode(response),
            None => Outcome::Response(response),
        };
        self.peer.outbox.complete_batched(self.number, outcome, more_follow);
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
