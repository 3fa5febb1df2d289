//! The operations that the controller performs for brokers, or by itself.

use core::fmt;

use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::RequestBody;

/// Why the active controller has changed the metadata, if not for a client or a failed broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ControllerOperation {
    /// The broker has registered.
    Registration(NodeId),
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
}

impl ControllerOperation {
    /// Returns the operation for a broker's request, or `None` for any other request.
    #[expect(clippy::wildcard_enum_match_arm, reason = "other requests are described by their sender")]
    pub(crate) const fn of(request: &RequestBody) -> Option<Self> {
        Some(match request {
            RequestBody::BrokerRegistration(it) => Self::Registration(NodeId::new(it.broker_id)),
            RequestBody::BrokerHeartbeat(it) if it.want_shut_down => Self::Shutdown(NodeId::new(it.broker_id)),
            RequestBody::BrokerHeartbeat(it) => Self::Heartbeat(NodeId::new(it.broker_id)),
            RequestBody::AlterPartition(it) => Self::AlterPartition(NodeId::new(it.broker_id)),
            RequestBody::AssignReplicasToDirs(it) => Self::AssignReplicasToDirs(NodeId::new(it.broker_id)),
            _ => return None,
        })
    }
}

impl fmt::Display for ControllerOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Registration(node) => write!(f, "registration of broker {node}"),
            Self::Heartbeat(node) => write!(f, "heartbeat of broker {node}"),
            Self::Shutdown(node) => write!(f, "controlled shutdown of broker {node}"),
            Self::AlterPartition(node) => write!(f, "AlterPartition from broker {node}"),
            Self::AssignReplicasToDirs(node) => write!(f, "AssignReplicasToDirs from broker {node}"),
            Self::LeaderRebalance => f.write_str("leader rebalance"),
            Self::SelfHealing => f.write_str("self-healing"),
        }
    }
}
