//! How much of its memory budget each kind of client state uses (ADR 0033).

use alloc::string::String;
use core::fmt;

use ottla_protocol::extension::problem::{BudgetProblem, NodeProblem};

use crate::config::{MemoryConfig, StateKind};

/// The memory of one kind of state on one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    /// The kind of state.
    pub kind: StateKind,
    /// The estimated memory in use. It can exceed `max_bytes`, because stored state is always loaded.
    pub used_bytes: u64,
    /// The budget, without the part that a coordinator keeps free for a failover.
    pub max_bytes: u64,
}

impl Usage {
    /// Compares `used_bytes` with the whole budget of `kind`.
    #[must_use]
    pub const fn new(kind: StateKind, used_bytes: u64, config: &MemoryConfig) -> Self {
        Self { kind, used_bytes, max_bytes: config.state_bytes(kind) }
    }

    /// Returns whether the state would fit into half of the budget with `more_bytes` added. Such growth is always
    /// admitted, so a caller need not compute it exactly.
    pub(crate) const fn is_low_with(self, more_bytes: u64) -> bool {
        self.used_bytes + more_bytes <= self.max_bytes / 2
    }

    /// Returns whether to warn the operator, which happens before any client is rejected.
    #[must_use]
    pub const fn is_high(self) -> bool {
        self.used_bytes > self.max_bytes / 3 * 2
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, used_bytes, max_bytes } = self;
        write!(f, "{} use {used_bytes} of {max_bytes} bytes under {}", kind.name(), kind.property())
    }
}

/// The status of one budget, for metrics and health checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BudgetReport {
    /// The memory in use.
    pub usage: Usage,
    /// How often new state was rejected.
    pub rejections: u64,
    /// The client that has added the most through this node since half of the budget was in use.
    pub top_client: Option<String>,
}

impl BudgetReport {
    /// Returns the problem to report if the usage is high.
    #[must_use]
    pub fn into_problem(self) -> Option<NodeProblem> {
        if !self.usage.is_high() {
            return None;
        }

        let Usage { kind, used_bytes, max_bytes } = self.usage;
        Some(NodeProblem::MemoryBudget(BudgetProblem {
            state: kind.name().into(),
            property: kind.property().into(),
            used_bytes,
            max_bytes,
            top_client: self.top_client,
        }))
    }
}

impl fmt::Display for BudgetReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.top_client {
            Some(client) => write!(f, "{}; the largest recent growth is from {client}", self.usage),
            None => self.usage.fmt(f),
        }
    }
}
