//! The stalls that a node detects (ADR 0032).

use alloc::sync::Arc;

use ottla_protocol::ids::NodeId;

/// What makes no progress, or too little.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StallKind {
    /// Disk jobs in one of the node's log directories do not complete.
    HungLogDir,
    /// Other leaders have removed the node's replicas from their ISRs.
    Slow,
    /// Several followers are alive, but send no requests to the node.
    Unreachable,
    /// The node cannot reach a broker that the others can.
    BrokenLink,
    /// Another broker's replicas hold back the partitions that the node leads.
    Follower,
}

impl StallKind {
    /// All kinds.
    pub const ALL: [Self; 5] = [Self::HungLogDir, Self::Slow, Self::Unreachable, Self::BrokenLink, Self::Follower];

    /// Returns the name that logs, metrics and health checks use.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::HungLogDir => "hung_disk",
            Self::Slow => "slow_broker",
            Self::Unreachable => "unreachable_broker",
            Self::BrokenLink => "broken_link",
            Self::Follower => "stalled_follower",
        }
    }

    /// Describes what the node does about the stall.
    pub(super) const fn action(self, has_failover: bool) -> &'static str {
        match self {
            _ if !has_failover => "None, because ottla.stall.failover.enable is false.",
            Self::HungLogDir | Self::Slow | Self::Unreachable | Self::BrokenLink => {
                "Leadership moves to other nodes where they have enough in-sync replicas. This node returns by itself \
                 once it has worked for a while."
            }
            Self::Follower => {
                "The follower leaves the ISRs that have enough other members. It rejoins once it has kept up for a \
                 while."
            }
        }
    }
}

/// A part of the cluster that is alive, but holds writes back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stall {
    /// The kind of part.
    pub kind: StallKind,
    /// The other broker, if the kind is [`StallKind::Follower`].
    pub follower: Option<NodeId>,
    /// Names the log directory or the brokers, and the symptom.
    pub detail: Arc<str>,
    /// False if the symptom has gone, and the node only waits to see whether it returns.
    pub is_current: bool,
}
