//! Tells the quorum about the registered controllers, which only the metadata lists (ADR 0045).

use ottla_collections::OrdMap;

use super::Node;
use crate::interface::peer::Endpoint;
use crate::metadata;
use crate::primitives::time::Mono;

impl Node {
    pub(super) fn report_controllers_to_quorum(&mut self, now: Mono) {
        let image = self.metadata.image();
        let mut running = 0;
        let mut absent = OrdMap::new();
        for (node, controller) in image.controllers.iter().filter(|(node, _)| **node != self.config.node_id) {
            // A node that is wiped and restarted at once answers the probes, and stays unfenced.
            let is_fenced = image.brokers.get(node).is_some_and(|broker| broker.is_fenced);
            if !is_fenced && !self.broker_connections.is_probing(*node) {
                running += 1;
            } else if let Some(listener) = controller.end_points.first() {
                absent.insert(*node, Endpoint { host: listener.host.clone(), port: listener.port });
            }
        }

        // Otherwise an operator chooses the voters, and the controllers may run Apache Kafka.
        if !absent.is_empty() && !metadata::layers(image, &self.static_config).has_auto_replication() {
            absent.clear();
        }

        self.raft.set_other_controllers(running);
        self.raft.set_absent_controllers(absent, now);
    }
}
