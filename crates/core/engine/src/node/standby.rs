//! Registers a standby controller with the active one (KIP-919), so that the active controller can reject a feature
//! upgrade to a level that the standby does not support.

use super::{Io, Node};
use crate::controller::Controller;
use crate::interface::controller::{ControllerRequest, Requester};
use crate::metadata::MetadataCause;

impl Node {
    /// Registers this incarnation with the quorum leader, unless it is already registered. At most one attempt is made
    /// per quorum epoch.
    pub(super) fn register_with_leader(&mut self, io: &Io<'_>) {
        let epoch = self.raft.epoch();

        // A node that is also a broker waits for its broker registration, which proves that its node id is unique.
        let is_known = !self.static_config.is_broker || self.broker.epoch().is_some();
        let can_register =
            self.static_config.is_controller && is_known && self.raft.leader().is_some() && self.raft.has_caught_up();
        if !can_register || self.registration_checked_epoch == Some(epoch) {
            return;
        }

        self.registration_checked_epoch = Some(epoch);
        let known = self.metadata.image().controllers.get(&self.config.node_id);
        if known.is_none_or(|known| known.incarnation_id != self.incarnation_id) {
            let body = Controller::registration_request(&self.static_config, self.incarnation_id).into();
            let request = ControllerRequest { from: Requester::Node, cause: MetadataCause::Node, version: 0, body };
            self.remote_controller.enqueue(request, io.now);
        }
    }
}
