//! What the metadata does not say: which of its leaders and in-sync replicas are gone, and whether it is current.
//!
//! Only a controller changes a leader or an ISR. Without one, the brokers keep reporting the last ones that it chose,
//! even if those brokers have died since.

use ottla_collections::OrdSet;
use ottla_extension::problem::NodeProblem;
use ottla_protocol::ids::NodeId;

use crate::snapshot::{Liveness, Quorum, Snapshot};

/// The failures that the metadata does not reflect. Every display of a partition's state consults it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outage {
    unresponsive_brokers: OrdSet<NodeId>,
    lacks_controller: bool,
}

/// Whether a partition serves clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Availability {
    /// It has no leader, or its leader does not respond and cannot be replaced.
    Offline,
    /// A follower in its ISR does not respond, and cannot be removed. Writes with `acks=all` time out.
    Blocked,
    /// A broker in its ISR does not respond. Requests wait until the controller fences that broker.
    FailingOver,
    /// All brokers in its ISR respond.
    Served,
}

impl Outage {
    /// Returns the outage that `snapshot` shows. If its quorum is unknown, the reports of the nodes decide.
    #[must_use]
    pub fn of(snapshot: &Snapshot) -> Self {
        let lacks_controller = match snapshot.quorum {
            Quorum::Active(_) => false,
            Quorum::Leaderless => true,
            Quorum::Unknown => snapshot.reports.iter().any(|(_, report)| *report == NodeProblem::NoController),
        };
        let unresponsive_brokers = snapshot.brokers_with(Liveness::Unresponsive).into_iter().collect();
        Self { unresponsive_brokers, lacks_controller }
    }

    /// Returns whether every broker responds, and nothing suggests that the controller is missing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.unresponsive_brokers.is_empty() && !self.lacks_controller
    }

    /// Returns whether the leaders and ISRs in the metadata are only the last known ones.
    #[must_use]
    pub const fn has_stale_metadata(&self) -> bool {
        self.lacks_controller
    }

    /// Judges a partition by the leader and the ISR in the metadata.
    #[must_use]
    pub fn availability(&self, leader: Option<NodeId>, isr: &[NodeId]) -> Availability {
        let Some(leader) = leader else { return Availability::Offline };

        if !isr.iter().any(|node| self.is_unresponsive(*node)) {
            Availability::Served
        } else if !self.lacks_controller {
            Availability::FailingOver
        } else if self.is_unresponsive(leader) {
            Availability::Offline
        } else {
            Availability::Blocked
        }
    }

    pub(crate) fn is_unresponsive(&self, node: NodeId) -> bool {
        self.unresponsive_brokers.contains(&node)
    }
}
