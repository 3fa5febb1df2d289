//! Chooses among the endpoints of a voter that has several controller listeners.
//!
//! A node connects to other voters through the listener that comes first in its `controller.listener.names`. While a
//! cluster migrates from one security protocol to another, different nodes use different listeners. Each node must then
//! receive only the endpoints for its own listener.

use alloc::sync::Arc;

use ottla_protocol::messages::{ResponseBody, voters_record};

use super::Raft;
use crate::interface::input::RequestId;
use crate::interface::peer::Endpoint;

/// Returns the endpoint of the named listener. Falls back to the first endpoint, because nodes may name their listeners
/// differently.
pub(super) fn select(endpoints: &[voters_record::Endpoint], listener: &str) -> Option<Endpoint> {
    let named = endpoints.iter().find(|endpoint| endpoint.name == listener);
    named.or(endpoints.first()).map(|endpoint| Endpoint { host: endpoint.host.clone(), port: endpoint.port })
}

impl Raft {
    /// Records the listener that a request arrived on. Call this before [`Self::on_request`].
    pub(crate) fn set_request_listener(&mut self, request: RequestId, listener: &Arc<str>) {
        if **listener != self.setup.listener {
            self.other_listeners.insert(request, listener.clone());
        }
    }

    /// Rewrites a response to advertise the leader's endpoint for the listener that the request arrived on. If that
    /// endpoint is unknown, the response has no leader endpoint.
    #[expect(clippy::wildcard_enum_match_arm, reason = "other responses have no endpoints")]
    pub(super) fn translate_endpoints(&mut self, request: RequestId, response: &mut ResponseBody) {
        let Some(listener) = self.other_listeners.remove(&request) else { return };
        macro_rules! translate {
            ($body:ident) => {
                $body.node_endpoints.retain_mut(|node| {
                    let Some(endpoint) = self.endpoint_on(node.node_id, &listener) else { return false };
                    node.host = endpoint.host;
                    node.port = From::from(endpoint.port);
                    true
                })
            };
        }

        match response {
            ResponseBody::Vote(body) => translate!(body),
            ResponseBody::BeginQuorumEpoch(body) => translate!(body),
            ResponseBody::EndQuorumEpoch(body) => translate!(body),
            ResponseBody::Fetch(body) => translate!(body),
            ResponseBody::FetchSnapshot(body) => translate!(body),
            _ => {}
        }
    }

    fn endpoint_on(&self, node: i32, listener: &str) -> Option<voters_record::Endpoint> {
        let voters = self.voters.latest();
        let endpoints = if node == self.setup.node.get() {
            &self.setup.endpoints
        } else {
            &voters.record()?.voters.iter().find(|voter| voter.voter_id == node)?.endpoints
        };
        endpoints.iter().find(|endpoint| endpoint.name == listener).cloned()
    }
}
