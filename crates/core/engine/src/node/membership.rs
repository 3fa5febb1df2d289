//! This controller's membership in the quorum: recovering from a lost metadata log, detecting a stale
//! `controller.quorum.voters`, and stopping after its removal.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ids::NodeId;

use super::{Io, Node};
use crate::config::BalancerConfig;
use crate::interface::event::{Cause, EventKind};
use crate::metadata::{self, MetadataEventKind};
use crate::quorum::raft::Fatal;

impl Node {
    /// Ends the recovery from a lost metadata log once this incarnation's registration is committed. The registration
    /// was certainly appended after the loss, so a log that contains it also contains everything that was committed
    /// before the loss.
    pub(super) fn finish_voter_recovery(&mut self, io: &mut Io<'_>) {
        if !self.raft.is_recovering() {
            return;
        }

        let node = self.config.node_id;
        let image = self.metadata.image();
        let as_broker = image.brokers.get(&node).map(|broker| broker.incarnation_id);

        let as_controller = image.controllers.get(&node).map(|controller| controller.incarnation_id);
        let is_registered = [as_broker, as_controller].contains(&Some(self.incarnation_id));
        if is_registered && self.raft.finish_recovery(image.end_offset, io.effects) {
            self.report(MetadataEventKind::VoterRecovered { node }, io);
        }
    }

    /// Returns whether this node is a dedicated controller whose directory `ottla broker remove` has barred. A broker
    /// learns of its removal from its registration.
    pub(super) fn is_barred_controller(&self) -> bool {
        let settings = || BalancerConfig::read(metadata::layers(self.metadata.image(), &self.static_config));
        !self.static_config.is_broker && settings().has_removed(self.raft.directory().iter())
    }

    /// Fails if this controller was removed before it started.
    pub(super) fn check_not_removed(&self) -> Result<(), Fatal> {
        if self.is_barred && self.raft.has_left_voter_set() {
            return Err(Fatal(format!(
                "controller {} has been removed from the cluster; to add this machine again, start it with --join and \
                 an empty data directory",
                self.config.node_id
            )));
        }
        Ok(())
    }

    /// Begins the shutdown of a running controller once its removal is complete.
    pub(super) fn stop_if_removed(&mut self, io: &mut Io<'_>) {
        if self.is_barred && self.raft.has_left_voter_set() && !self.broker.is_stopping() {
            let node = self.config.node_id;
            let (broker, mut cx) = self.broker(io);
            cx.events.report(Cause::Node, || EventKind::BrokerRemoved { node });
            broker.stop(&mut cx);
        }
    }

    /// Warns if `controller.quorum.voters` differs from the voters in the metadata log, which take precedence
    /// (KIP-853).
    pub(super) fn check_configured_voters(&mut self, io: &mut Io<'_>) {
        let configured: OrdSet<NodeId> = self.static_config.quorum.voters.iter().map(|(id, _)| *id).collect();
        let voters: OrdSet<NodeId> = self.raft.voter_ids().collect();
        if self.static_config.is_controller && !configured.is_empty() && configured != voters {
            let node = self.config.node_id;
            let configured = format_ids(&configured);
            let voters = format_ids(&voters);
            self.report(MetadataEventKind::VotersDiffer { node, configured, voters }, io);
        }
    }
}

fn format_ids(ids: &OrdSet<NodeId>) -> String {
    ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}
