//! The entry point for every request: from clients, from other nodes, and forwarded in an Envelope (KIP-590).

use alloc::boxed::Box;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::RequestBody;

use super::{Io, Node, envelope};
use crate::api::{self, ListenerType, Route};
use crate::context::LocalMessage;
use crate::describe;
use crate::describe::View;
use crate::interface::controller::{ControllerRequest, Requester};
use crate::interface::effect::Response;
use crate::interface::event::Caller;
use crate::interface::input::Request;
use crate::metadata::MetadataCause;
use crate::quorum::raft::{Fatal, Raft};

impl Node {
    /// Handles a request from a connection.
    pub(super) fn handle_request(&mut self, request: Box<Request>, io: &mut Io<'_>) -> Result<(), Fatal> {
        let id = request.id;
        if self.is_on_controller_listener(&request) {
            self.requests.open_for_peer(id);
            self.dispatch(request, Requester::Peer(id), io)
        } else {
            self.requests.open(id);
            self.dispatch(request, Requester::Client(id), io)
        }
    }

    pub(super) fn is_on_controller_listener(&self, request: &Request) -> bool {
        self.static_config.listeners.iter().any(|own| own.is_controller && *own.name == *request.origin.listener)
    }

    /// Delivers the requests that the broker has sent to itself, and their responses.
    pub(super) fn deliver_local_messages(&mut self, io: &mut Io<'_>) -> Result<(), Fatal> {
        while let Some(message) = self.requests.next_local_message() {
            match message {
                LocalMessage::Request(id, body) => {
                    let origin = self.local_origin.clone();
                    let version = *body.api_key().stable_versions().end();
                    let request = Request { id, origin, client_id: None, version, body: *body, prechecked: Vec::new() };
                    self.dispatch(Box::new(request), Requester::Client(id), io)?;
                }
                LocalMessage::Response(call, body) => self.on_peer_response(call, body.map(|body| *body), io)?,
            }
        }

        Ok(())
    }

    /// Passes a request to the component named in its API's descriptor. Every request passes through this function, so
    /// checks that apply to all APIs belong here.
    fn dispatch(&mut self, mut request: Box<Request>, from: Requester, io: &mut Io<'_>) -> Result<(), Fatal> {
        let listener = listener_of(from);
        let route = Route::of(listener, request.body.api_key());
        let is_forwardable = route == Some(Route::Controller) || !matches!(from, Requester::Forwarded(_));
        if route.is_some()
            && is_forwardable
            && let Err(response) = self.authorize(&mut request, listener, io)
        {
            let response = match (from, response) {
                (Requester::Forwarded(it), Response::Body(body)) => Response::Body(envelope::wrap(it, *body).into()),
                (_, response) => response,
            };
            self.broker(io).1.complete(request.id, response);
            return Ok(());
        }

        if matches!(from, Requester::Client(_) | Requester::Peer(_)) && route == Some(Route::Controller) {
            let request = self.alter_loggers(request, io).and_then(|request| self.check_configs(request, from, io));
            return request.map_or(Ok(()), |request| self.route(request, from, io));
        }

        self.route(request, from, io)
    }

    /// Passes on a request that has been authorized.
    pub(super) fn route(&mut self, request: Box<Request>, from: Requester, io: &mut Io<'_>) -> Result<(), Fatal> {
        let api = request.body.api_key();
        match (from, Route::of(listener_of(from), api)) {
            (Requester::Client(_) | Requester::Peer(_), Some(Route::Authentication)) => {
                let response = api::failure(&request.body, request.version, ErrorCode::IllegalSaslState);
                self.broker(io).1.respond(request.id, response.expect("an API with a route has a descriptor"));
            }
            (Requester::Client(_), Some(_)) if self.broker.is_stopping() => {
                self.broker(io).1.complete(request.id, Response::node_stopping());
            }
            (Requester::Client(_), Some(route)) => {
                let (broker, mut cx) = self.broker(io);
                broker.handle_request(route, request, &mut cx);
            }
            (Requester::Peer(_) | Requester::Forwarded(_), Some(Route::Controller)) => {
                self.record_heartbeat(&request);
                let cause = MetadataCause::Request(Arc::new(Caller::from_request(&request)));
                let Request { version, body, .. } = *request;
                self.send_to_controller(ControllerRequest { from, cause, version, body }, io);
            }
            (Requester::Peer(_), Some(route)) => return self.serve_peer(route, request, io),
            (Requester::Forwarded(_), _) => {
                self.broker(io).1.respond(request.id, envelope::failure(ErrorCode::UnsupportedVersion));
            }
            // Not normally reached: the driver rejects unsupported APIs first.
            (Requester::Client(_) | Requester::Peer(_), None) => {
                let reason = format!("{} is not served on this listener", api.name());
                self.broker(io).1.complete(request.id, Response::close(reason));
            }
            (Requester::Broker(_) | Requester::Node, _) => {
                unreachable!("these requesters call the controller directly")
            }
        }

        Ok(())
    }

    /// Serves a request on the controller listener that does not need the active controller.
    fn serve_peer(&mut self, route: Route, request: Box<Request>, io: &mut Io<'_>) -> Result<(), Fatal> {
        if Raft::serves(&request.body) {
            self.raft.set_request_listener(request.id, &request.origin.listener);
            return self.raft.on_request(io.now, request.id, &request.body, io.effects);
        }

        let response = if let RequestBody::Envelope(body) = &request.body {
            match envelope::unwrap(&request, body) {
                Ok((inner, forwarded)) => return self.dispatch(inner, Requester::Forwarded(forwarded), io),
                Err(code) => Some(envelope::failure(code)),
            }
        } else if route == Route::Metadata {
            let image = self.metadata.image();
            let loggers = io.observer.loggers();
            let view = View { image, config: &self.static_config, request: &request, loggers };
            describe::handle_controller_read_request(view, self.metadata.features_offset(), self.raft.leader_id())
        } else {
            None
        };

        // This listener serves Fetch only for the metadata log. For a Fetch of any other log, `response` is `None`.
        let invalid = || api::error_response(&request.body, request.version, &ErrorCode::InvalidRequest.into());
        let response = response.or_else(invalid).expect("an API with a route has a descriptor");
        self.broker(io).1.respond(request.id, response);
        Ok(())
    }

    /// Records the connection on which a registered broker sends its heartbeats.
    fn record_heartbeat(&mut self, request: &Request) {
        let RequestBody::BrokerHeartbeat(heartbeat) = &request.body else { return };
        let broker = NodeId::new(heartbeat.broker_id);
        let registered = self.metadata.image().brokers.get(&broker);
        if registered.is_some_and(|registered| registered.epoch.get() == heartbeat.broker_epoch) {
            self.broker_connections.on_heartbeat(broker, request.origin.connection);
        }
    }
}

/// Returns the type of listener that the client sent its request to. For a forwarded request that is a broker listener,
/// although the request has arrived on the controller listener.
const fn listener_of(from: Requester) -> ListenerType {
    if matches!(from, Requester::Peer(_)) { ListenerType::Controller } else { ListenerType::Broker }
}
