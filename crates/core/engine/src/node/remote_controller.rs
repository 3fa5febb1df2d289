//! Sends requests to the active controller on another node, and retries them across leader changes.
//!
//! | request state | event | next |
//! |---|---|---|
//! | queued | a quorum leader is known and the backoff has expired | in flight |
//! | in flight | a response arrives | complete |
//! | in flight | `NOT_CONTROLLER`, a network failure or a leader change | queued |
//! | queued | a client request times out | fails with `REQUEST_TIMED_OUT` |
//!
//! The node's own requests are sent directly. Requests made on a client's behalf are wrapped in an Envelope with the
//! client's identity (KIP-590).

use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::messages::{EnvelopeRequest, EnvelopeResponse, RequestBody, ResponseBody};

use crate::api::ApiError;
use crate::interface::controller::{ControllerRequest, ControllerResponse, Requester};
use crate::interface::effect::{Effect, Effects};
use crate::interface::input::RequestId;
use crate::interface::peer::{Call, CallId, Endpoint, Link};
use crate::metadata::{MetadataCause, is_internal};
use crate::primitives::time::{Mono, Now};

/// The backoff after a failed request. It is short because it adds to the delay that clients see after a controller
/// failover.
const RETRY_BACKOFF_MS: i64 = 50;
/// The timeout for one attempt. Registrations and heartbeats use half the session timeout instead.
const TIMEOUT_MS: i64 = 30_000;
/// How long a client request waits for a controller. This timeout is checked only while the request is queued, so an
/// attempt in flight can take longer.
const CLIENT_TIMEOUT_MS: i64 = 30_000;
/// The size limit for a forwarded request: twice the largest metadata batch. A controller closes the connection if a
/// frame exceeds its size limit. Without this cap, an oversized request would be retried until it timed out, blocking
/// the other requests on that connection.
const MAX_FORWARDED_BYTES: usize = 16 * 1024 * 1024;

/// A queued or in-flight request.
#[derive(Debug)]
struct PendingRequest {
    request: ControllerRequest,
    /// `None` for the node's own requests, which are retried indefinitely.
    deadline: Option<Mono>,
}

/// The pending requests to a remote controller.
#[derive(Debug, Default)]
pub(super) struct RemoteController {
    waiting: Vec<PendingRequest>,
    sent: OrdMap<CallId, PendingRequest>,
    /// The controller that the in-flight requests were sent to.
    controller: Option<Endpoint>,
    last: u64,
    /// The end of the current backoff.
    not_before: Mono,
}

impl RemoteController {
    /// Queues a request for the next [`Self::send`].
    pub(super) fn enqueue(&mut self, request: ControllerRequest, now: Now) {
        let deadline = matches!(request.from, Requester::Client(_)).then(|| now.mono.plus_ms(CLIENT_TIMEOUT_MS));
        self.waiting.push(PendingRequest { request, deadline });
    }

    /// Removes and returns all pending requests, so that the local controller can handle them.
    pub(super) fn take_all(&mut self) -> impl Iterator<Item = ControllerRequest> + use<> {
        let sent = core::mem::take(&mut self.sent).into_values();
        sent.chain(core::mem::take(&mut self.waiting)).map(|waiting| waiting.request)
    }

    /// Removes the pending client requests and returns their ids.
    pub(super) fn take_clients(&mut self) -> Vec<RequestId> {
        let mut clients = Vec::new();
        let mut is_other = |waiting: &PendingRequest| match waiting.request.from {
            Requester::Client(client) => {
                clients.push(client);
                false
            }
            Requester::Broker(_) | Requester::Node | Requester::Peer(_) | Requester::Forwarded(_) => true,
        };

        self.waiting.retain(&mut is_other);
        self.sent.retain(|_, waiting| is_other(waiting));
        clients
    }

    /// Returns whether no request is queued or in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.sent.is_empty()
    }

    /// Sends the queued requests to the controller, if one is known. Returns error responses for the requests that have
    /// timed out or are too large.
    ///
    /// Heartbeats time out after half of `session_timeout_ms`. If the controller fails silently, a retry can then still
    /// reach the new controller before the session expires.
    pub(super) fn send(
        &mut self,
        controller: Option<&Endpoint>,
        session_timeout_ms: i64,
        now: Now,
        effects: &mut Effects,
    ) -> Vec<ControllerResponse> {
        if controller.is_some() && self.controller.as_ref() != controller {
            // The controller has changed. Resend the in-flight requests now, because the previous controller may never
            // respond.
            self.controller = controller.cloned();
            self.waiting.extend(core::mem::take(&mut self.sent).into_values());
        }

        let mut failed = Vec::new();
        if self.not_before <= now.mono
            && let Some(to) = controller
        {
            for waiting in core::mem::take(&mut self.waiting) {
                let request = &waiting.request;
                let body = if is_for_client(request) { envelope(request) } else { request.body.clone() };
                if matches!(&body, RequestBody::Envelope(it) if it.request_data.len() > MAX_FORWARDED_BYTES) {
                    let message = "The request exceeds the maximum size for the controller (16 MiB): split it.";
                    failed.extend(request.error_response(&ApiError::new(ErrorCode::PolicyViolation, message)));
                    continue;
                }

                self.last += 1;
                let link = link_of(&waiting.request);
                let timeout_ms = if link == Link::Lifecycle { session_timeout_ms / 2 } else { TIMEOUT_MS };
                let id = CallId { link, number: self.last };
                effects.push(Effect::Call(Call { id, to: to.clone(), timeout_ms, body }.into()));
                self.sent.insert(id, waiting);
            }
        }

        let error = ApiError::new(
            ErrorCode::RequestTimedOut,
            "Timed out waiting for the active controller. Check that a majority of the controllers is running.",
        );

        let is_overdue = |waiting: &mut PendingRequest| waiting.deadline.is_some_and(|at| at <= now.mono);
        let overdue: Vec<PendingRequest> = self.waiting.extract_if(.., is_overdue).collect();
        failed.extend(overdue.iter().filter_map(|waiting| waiting.request.error_response(&error)));
        failed
    }

    /// Handles the controller's response, or the request's failure (`None`). Returns `None` if the request will be
    /// retried or `id` is no longer in flight.
    pub(super) fn on_response(
        &mut self,
        id: CallId,
        response: Option<ResponseBody>,
        now: Now,
    ) -> Option<ControllerResponse> {
        let waiting = self.sent.remove(&id)?;
        let Some(body) = response.filter(|body| !is_not_controller(body)) else {
            self.not_before = now.mono.plus_ms(RETRY_BACKOFF_MS);
            self.waiting.push(waiting);
            return None;
        };

        if let ResponseBody::Envelope(envelope) = body {
            return unwrap_envelope(&waiting.request, envelope);
        }

        Some(ControllerResponse { to: waiting.request.from, body })
    }

    /// Returns when [`Self::send`] is next due.
    pub(super) fn next_deadline(&self, is_controller_known: bool) -> Option<Mono> {
        let send_at = (is_controller_known && !self.waiting.is_empty()).then_some(self.not_before);
        let deadline = self.waiting.iter().filter_map(|waiting| waiting.deadline).min();
        [send_at, deadline].into_iter().flatten().min()
    }
}

/// Returns whether a request is made on a client's behalf, so that the client's permissions and quotas apply. That
/// includes auto-creating topics, except for the internal ones.
fn is_for_client(request: &ControllerRequest) -> bool {
    match (request.from, &request.body, &request.cause) {
        (Requester::Broker(_), RequestBody::CreateTopics(body), MetadataCause::Request(_)) => {
            !body.topics.iter().any(|topic| is_internal(&topic.name))
        }
        (from, ..) => matches!(from, Requester::Client(_)),
    }
}

/// Selects the connection for a request.
#[expect(clippy::wildcard_enum_match_arm, reason = "all other requests share one connection")]
fn link_of(request: &ControllerRequest) -> Link {
    match request.body {
        RequestBody::BrokerRegistration(_) | RequestBody::BrokerHeartbeat(_) => Link::Lifecycle,
        RequestBody::AlterPartition(_) => Link::Partitions,
        _ => Link::Forwarding,
    }
}

/// Returns whether a response has the error `NOT_CONTROLLER`.
#[expect(clippy::wildcard_enum_match_arm, reason = "a node sends no other requests to the controller")]
fn is_not_controller(body: &ResponseBody) -> bool {
    let code = match body {
        ResponseBody::Envelope(r) => r.error_code,
        ResponseBody::BrokerRegistration(r) => r.error_code,
        ResponseBody::BrokerHeartbeat(r) => r.error_code,
        ResponseBody::AlterPartition(r) => r.error_code,
        ResponseBody::AllocateProducerIds(r) => r.error_code,
        ResponseBody::AssignReplicasToDirs(r) => r.error_code,
        ResponseBody::ControllerRegistration(r) => r.error_code,
        ResponseBody::CreateTopics(r) => r.topics.first().map_or(0, |topic| topic.error_code),
        _ => 0,
    };
    code == ErrorCode::NotController.code()
}

/// Wraps a client's request in an Envelope request.
fn envelope(request: &ControllerRequest) -> RequestBody {
    let caller = match &request.cause {
        MetadataCause::Request(caller) => Some(caller),
        MetadataCause::Node
        | MetadataCause::Operation(_)
        | MetadataCause::Record(_)
        | MetadataCause::SessionExpired(_)
        | MetadataCause::ProcessDied(_) => None,
    };

    let header = RequestHeader {
        api_key: request.body.api_key(),
        version: request.version,
        correlation_id: 0,
        client_id: caller.and_then(|caller| caller.client_id.clone()),
    };

    let frame =
        encode_request(&header, &request.body).expect("a decoded request can be re-encoded at the same version");

    // Strip the length prefix; the envelope field has its own.
    let request_data = frame.to_bytes().slice(4..);
    let client_host_address = caller.map_or(Bytes::new(), |caller| address_of(&caller.peer));
    RequestBody::Envelope(EnvelopeRequest {
        request_data,
        request_principal: caller.and_then(|caller| super::envelope::encode_principal(&caller.principal)),
        client_host_address,
        ..Default::default()
    })
}

/// Returns the 4 or 16 address bytes of `host:port`, or those of `127.0.0.1` if it cannot be parsed.
fn address_of(peer: &str) -> Bytes {
    let socket: Result<core::net::SocketAddr, _> = peer.parse();
    match socket.map(|socket| socket.ip()) {
        Ok(core::net::IpAddr::V4(ip)) => Bytes::copy_from_slice(&ip.octets()),
        Ok(core::net::IpAddr::V6(ip)) => Bytes::copy_from_slice(&ip.octets()),
        Err(_) => Bytes::from_static(&[127, 0, 0, 1]),
    }
}

/// Decodes the response inside an Envelope response.
fn unwrap_envelope(request: &ControllerRequest, envelope: EnvelopeResponse) -> Option<ControllerResponse> {
    let reject = |code| {
        request.error_response(&ApiError::new(code, "The controller rejected the request that this broker forwarded."))
    };
    if let Some(code) = ErrorCode::from_code(envelope.error_code).filter(|code| *code != ErrorCode::None) {
        return reject(code);
    }

    let data = envelope.response_data.unwrap_or_default();
    match decode_response(request.body.api_key(), request.version, data) {
        Ok((_, body)) => Some(ControllerResponse { to: request.from, body }),
        Err(_) => reject(ErrorCode::UnknownServerError),
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::messages::{AlterPartitionRequest, BrokerHeartbeatRequest};

    use super::*;

    #[test]
    fn heartbeat_timeout_allows_a_retry_within_the_session() {
        let now = Now { mono: Mono::from_micros(0), wall: Timestamp::new(0) };
        let mut remote = RemoteController::default();
        for body in [BrokerHeartbeatRequest::default().into(), AlterPartitionRequest::default().into()] {
            remote.enqueue(
                ControllerRequest { from: Requester::Broker(1), cause: MetadataCause::Node, version: 0, body },
                now,
            );
        }
        let mut effects = Effects::new();
        let endpoint = Endpoint { host: "controller".into(), port: 9093 };
        assert!(remote.send(Some(&endpoint), 9000, now, &mut effects).is_empty());
        let timeout = |effect: &Effect| if let Effect::Call(call) = effect { call.timeout_ms } else { panic!() };
        assert_eq!(effects.iter().map(timeout).collect::<Vec<_>>(), [4500, TIMEOUT_MS]);
    }
}
