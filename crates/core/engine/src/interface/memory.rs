//! How much of the memory pool each kind of client state uses (ADR 0033).

use alloc::string::String;
use core::fmt;

use ottla_extension::problem::{BudgetProblem, NodeProblem};
use ottla_protocol::ids::PartitionName;
use ottla_storage_api::memory::{MemoryPool, Usage};

/// The status of one kind of state, for metrics and health checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BudgetReport {
    /// The memory in use.
    pub usage: Usage,
    /// How often new state was rejected.
    pub rejections: u64,
    /// Whether that has happened since the usage was last low.
    pub is_exhausted: bool,
    /// The client that has added the most through this node since the usage was last low.
    pub top_client: Option<String>,
    /// For segments, the partition that has the most.
    pub top_partition: Option<PartitionName>,
}

impl BudgetReport {
    /// Returns the status of state that has never been rejected.
    #[must_use]
    pub const fn new(usage: Usage) -> Self {
        Self { usage, rejections: 0, is_exhausted: false, top_client: None, top_partition: None }
    }

    /// Returns a problem if the usage is high, and this kind either causes that or suffers from it.
    #[must_use]
    pub fn into_problem(self, pool: &MemoryPool) -> Option<NodeProblem> {
        let Usage { kind, used_bytes, total_bytes, max_bytes, property } = self.usage;
        let is_cause = used_bytes > total_bytes / 2 || pool.is_largest(kind);
        if !self.usage.is_high() || !(is_cause || self.is_exhausted) {
            return None;
        }

        Some(NodeProblem::MemoryBudget(BudgetProblem {
            state: kind.name().into(),
            property: property.into(),
            used_bytes,
            total_bytes,
            max_bytes,
            pool_bytes: pool.limits().pool_bytes(),
            top_partition: self.top_partition,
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
