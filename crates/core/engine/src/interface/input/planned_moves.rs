//! A plan of the balancer, which is computed outside the engine's steps.

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_planner::Reason;
use ottla_protocol::ids::{LogId, NodeId};

/// A plan of the balancer. It is opaque to the driver.
#[derive(Debug, Clone)]
pub struct PlannedMoves {
    /// Matches the plan to the round that has requested it.
    pub(crate) number: u64,
    pub(crate) verdict: Verdict,
}

#[derive(Debug, Clone)]
pub(crate) enum Verdict {
    /// Nothing may move, for this reason.
    Paused(String),
    /// There is something to heal, but a plan needs the sizes of the replicas.
    NeedsSizes,
    Moves(Round),
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Round {
    pub(crate) started: Vec<PlannedMove>,
    /// Whether the plan has goals of self-healing, and not only adds the replicas that partitions want.
    pub(crate) heals: bool,
    pub(crate) cancelled: Vec<LogId>,
    /// The new brokers that need further rounds, or `None` if this round has not looked at them.
    pub(crate) filling: Option<OrdSet<NodeId>>,
}

#[derive(Debug, Clone)]
pub(crate) struct PlannedMove {
    pub(crate) log: LogId,
    /// The target replicas that the plan has assumed.
    pub(crate) from: Vec<NodeId>,
    pub(crate) to: Vec<NodeId>,
    pub(crate) reason: Reason,
}
