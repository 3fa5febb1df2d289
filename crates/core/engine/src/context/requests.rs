//! Tracks the requests that still need a response.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use crate::api::Amendment;
use crate::interface::effect::Response;
use crate::interface::input::{Origin, RequestId};
use crate::interface::peer::CallId;
use crate::primitives::id_map::IdMap;

/// The ids of local requests start here, far above the ids that a driver assigns.
const FIRST_LOCAL_ID: u64 = 1 << 63;

/// A request from this broker to itself, or the response to such a request. It takes the same path as a request to
/// another broker, but is delivered within the step.
#[derive(Debug)]
pub(crate) enum LocalMessage {
    Request(RequestId, Box<RequestBody>),
    Response(CallId, Option<Box<ResponseBody>>),
}

/// All requests in flight. The driver bounds their number by limiting how far it reads ahead on each connection.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    open: IdMap<RequestId, ()>,
    /// Requests on the controller listener. A shutdown does not wait for these, because other nodes continuously
    /// long-poll the metadata log.
    from_peers: OrdSet<RequestId>,
    /// The local requests in flight, each with the call id under which its sender expects the response.
    local: OrdMap<RequestId, CallId>,
    local_messages: VecDeque<LocalMessage>,
    local_count: u64,
    /// For each request whose response must be amended for authorization: the amendment and the sender.
    amendments: OrdMap<RequestId, (Arc<Origin>, Amendment)>,
    /// The results of the logger resources that were taken out of a forwarded request, each with its position.
    logger_results: OrdMap<RequestId, Vec<(usize, AlterConfigsResourceResponse)>>,
}

impl Requests {
    pub(crate) fn open(&mut self, id: RequestId) {
        self.open.insert(id, ());
    }

    pub(crate) fn open_for_peer(&mut self, id: RequestId) {
        self.from_peers.insert(id);
    }

    /// Removes a request that was completed or whose client disconnected. Returns `false` if it was already removed.
    pub(crate) fn close(&mut self, id: RequestId) -> bool {
        self.amendments.remove(&id);
        self.logger_results.remove(&id);
        self.open.remove(&id).is_some() || self.from_peers.remove(&id)
    }

    pub(crate) fn amend_later(&mut self, id: RequestId, origin: Arc<Origin>, amendment: Amendment) {
        self.amendments.insert(id, (origin, amendment));
    }

    pub(crate) fn take_amendment(&mut self, id: RequestId) -> Option<(Arc<Origin>, Amendment)> {
        self.amendments.remove(&id)
    }

    pub(super) fn has_amendment(&self, id: RequestId) -> bool {
        self.amendments.contains_key(&id)
    }

    /// Keeps the results of an IncrementalAlterConfigs request's logger resources until its response is complete.
    pub(crate) fn keep_logger_results(&mut self, id: RequestId, results: Vec<(usize, AlterConfigsResourceResponse)>) {
        self.logger_results.insert(id, results);
    }

    pub(super) fn merge_logger_results(&mut self, id: RequestId, body: &mut ResponseBody) {
        let ResponseBody::IncrementalAlterConfigs(response) = body else { return };
        for (position, result) in self.logger_results.remove(&id).unwrap_or_default() {
            response.responses.insert(position.min(response.responses.len()), result);
        }
    }

    /// Sends a request to this node's own broker.
    pub(crate) fn call_locally(&mut self, call: CallId, body: RequestBody) {
        let id = RequestId(FIRST_LOCAL_ID + self.local_count);
        self.local_count += 1;
        self.local.insert(id, call);
        self.local_messages.push_back(LocalMessage::Request(id, Box::new(body)));
    }

    /// Completes a local request. Does nothing for any other id.
    pub(super) fn complete_local(&mut self, id: RequestId, response: Response) {
        let Some(call) = self.local.remove(&id) else { return };
        let body = if let Response::Body(body) = response { Some(body) } else { None };
        self.local_messages.push_back(LocalMessage::Response(call, body));
    }

    pub(crate) fn has_local_messages(&self) -> bool {
        !self.local_messages.is_empty()
    }

    pub(crate) fn next_local_message(&mut self) -> Option<LocalMessage> {
        self.local_messages.pop_front()
    }

    /// Returns whether no client request is in flight.
    pub(crate) fn has_no_client_requests(&self) -> bool {
        self.open.is_empty()
    }

    /// Removes and returns the in-flight requests from other nodes.
    pub(crate) fn take_from_peers(&mut self) -> OrdSet<RequestId> {
        core::mem::take(&mut self.from_peers)
    }
}
