//! The leader keeps calling the controllers that are down.
//!
//! One of them may be the cluster's first node. If it returns with an empty disk, only such a call keeps it from
//! [founding](super::founding) a second cluster. The calls that announce the epoch are not enough: they start only
//! after the fetch timeout, and they end when another voter takes that node's place.

use ottla_collections::OrdMap;
use ottla_protocol::ids::{NodeId, Uuid};

use super::peers::{ReplicaKey, RequestState};
use super::{Raft, messages};
use crate::interface::peer::{CallId, Endpoint};
use crate::primitives::time::{Mono, Now};

/// The call to each of those controllers.
pub(super) type AbsentControllers = OrdMap<NodeId, (Endpoint, RequestState)>;

impl Raft {
    /// Records which registered controllers are down. A member that is not the leader ignores them.
    pub fn set_absent_controllers(&mut self, mut absent: OrdMap<NodeId, Endpoint>, now: Mono) {
        if !self.is_leader() {
            absent.clear();
        }

        self.absent_controllers.retain(|node, (endpoint, _)| absent.get(node) == Some(endpoint));
        for (node, endpoint) in absent {
            self.absent_controllers.entry(node).or_insert((endpoint, RequestState::Due(now)));
        }
    }

    pub(super) fn absent_controllers_deadline(&self) -> Option<Mono> {
        if self.is_leader() {
            self.absent_controllers.values().filter_map(|(_, request)| request.due()).min()
        } else {
            None
        }
    }

    pub(super) fn call_absent_controllers(&mut self, now: Now) {
        let epoch = self.epoch();
        let setup = &self.setup;
        for (node, (endpoint, request)) in &mut self.absent_controllers {
            if request.is_due(now.mono) {
                let key = ReplicaKey { id: *node, directory: Uuid::ZERO };
                let body =
                    messages::build_begin_epoch_request(&setup.cluster_id, key, setup.node, epoch, &setup.endpoints);
                *request = RequestState::Sent(self.calls.send(endpoint, body));
            }
        }
    }

    /// Schedules the next call, if `id` is one of these calls.
    pub(super) fn on_absent_response(&mut self, id: CallId, next_at: Mono) {
        for (_, request) in self.absent_controllers.values_mut() {
            if *request == RequestState::Sent(id) {
                *request = RequestState::Due(next_at);
            }
        }
    }
}
