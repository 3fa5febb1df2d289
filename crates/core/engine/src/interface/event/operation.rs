//! The operations that the controller performs for brokers, or by itself.

use core::fmt;

use ottla_protocol::ids::NodeId;

/// Why the active controller has changed the metadata, if not for a client or a failed broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ControllerOperation {
    /// The broker has registered.
    Registration(NodeId),
    /// The same, but its previous incarnation did not shut down cleanly (KIP-966).
    UncleanRestart(NodeId),
    /// The broker has sent a heartbeat.
    Heartbeat(NodeId),
    /// The broker has requested a controlled shutdown.
    Shutdown(NodeId),
    /// This partition leader has requested another ISR.
    AlterPartition(NodeId),
    /// The broker has reported the log directories of replicas, which is also how it withdraws them (ADR 0011).
    AssignReplicasToDirs(NodeId),
    /// The check for preferred leaders was due.
    LeaderRebalance,
    /// The balancer has started or finished moves (ADR 0034).
    SelfHealing,
    /// Anything else, such as unclean recovery or the creation of an internal topic.
    Other,
}

impl fmt::Display for ControllerOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Registration(node) => write!(f, "registration of broker {node}"),
            Self::UncleanRestart(node) => write!(f, "registration of broker {node} after an unclean shutdown"),
            Self::Heartbeat(node) => write!(f, "heartbeat of broker {node}"),
            Self::Shutdown(node) => write!(f, "controlled shutdown of broker {node}"),
            Self::AlterPartition(node) => write!(f, "AlterPartition from broker {node}"),
            Self::AssignReplicasToDirs(node) => write!(f, "AssignReplicasToDirs from broker {node}"),
            Self::LeaderRebalance => f.write_str("leader rebalance"),
            Self::SelfHealing => f.write_str("self-healing"),
            Self::Other => f.write_str("controller"),
        }
    }
}
