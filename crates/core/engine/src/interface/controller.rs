//! The requests that the controller receives from its own node and from others, and its responses.

use ottla_protocol::messages::{RequestBody, ResponseBody};

use super::event::metadata::MetadataCause;
use super::input::RequestId;

/// The origin of a request, which determines where the response goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Requester {
    /// A client of this node's broker.
    Client(RequestId),
    /// This node's broker, with its request number.
    Broker(u64),
    /// This node, as a standby controller.
    Node,
    /// Another node, on the controller listener.
    Peer(RequestId),
    /// A client whose request another broker has forwarded in an Envelope.
    Forwarded(Forwarded),
}

/// A client's request in an Envelope (KIP-590).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Forwarded {
    /// The id of the enclosing Envelope request.
    pub(crate) envelope: RequestId,
    /// The client's correlation id, which the inner response must echo.
    pub(crate) correlation_id: i32,
    /// The API version of the client's request.
    pub(crate) version: i16,
}

/// A request to the controller.
#[derive(Debug, Clone)]
pub(crate) struct ControllerRequest {
    pub(crate) from: Requester,
    /// The cause to report in the resulting metadata events.
    pub(crate) cause: MetadataCause,
    /// The API version of the request and its response.
    pub(crate) version: i16,
    pub(crate) body: RequestBody,
}

/// A response from the controller.
#[derive(Debug, Clone)]
pub(crate) struct ControllerResponse {
    pub(crate) to: Requester,
    pub(crate) body: ResponseBody,
}
