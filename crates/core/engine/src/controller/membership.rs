//! Brokers that an operator has put into maintenance, or is removing (ADR 0034).
//!
//! Both states are cluster-wide configs, so they can be set while the broker is down, and survive its restarts.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_config::balancer::{DECOMMISSIONING_BROKERS, FILLING_BROKERS, MAINTENANCE_BROKERS, REMOVED_LOG_DIRS};
use ottla_protocol::ids::NodeId;

use super::Controller;
use crate::metadata::ConfigResource;

impl Controller {
    /// Moves the leaderships off the brokers in maintenance, and returns them to the brokers that have left it.
    pub(super) fn apply_maintenance(&mut self, before: &OrdSet<NodeId>) {
        for node in before.difference(&self.settings.maintenance) {
            self.returning.insert(*node);
            self.is_return_due = true;
        }

        for node in self.settings.maintenance.clone() {
            self.reelect_leaders_on(node);
        }
    }

    /// Keeps a broker that is being removed from registering again with the same disks. Its supervisor may restart it,
    /// and the balancer would then fill it again. The broker also learns from this that it should stop.
    pub(super) fn bar_log_dirs(&mut self, node: NodeId) {
        let mut removed = self.settings.removed_log_dirs.clone();
        removed.extend(&self.image.brokers[&node].log_dirs);
        self.set_list_config(ConfigResource::cluster(), REMOVED_LOG_DIRS, removed);
    }

    /// Forgets the state of a broker that has been unregistered, because a new node may reuse its id.
    pub(super) fn forget_broker(&mut self, node: NodeId) {
        let settings = self.settings.clone();
        if settings.decommissioning.contains(&node) {
            let resource = ConfigResource::broker(node);
            let names: Vec<String> = self.image.configs.get(&resource).keys().cloned().collect();
            for name in names {
                self.set_config(resource.clone(), &name, None);
            }
        }

        let lists = [
            (DECOMMISSIONING_BROKERS, settings.decommissioning),
            (MAINTENANCE_BROKERS, settings.maintenance),
            (FILLING_BROKERS, settings.filling),
        ];
        for (name, mut brokers) in lists {
            if brokers.remove(&node) {
                self.set_list_config(ConfigResource::cluster(), name, brokers);
            }
        }
    }
}
