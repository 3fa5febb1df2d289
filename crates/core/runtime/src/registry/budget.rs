//! Limits the memory of the registry's state (ADR 0033). Every broker holds all of it, so a failover adds nothing.

use std::sync::Arc;

use ottla_engine::budget::{Budget, Growth, Sender};
use ottla_engine::memory::BudgetReport;
use ottla_registry::{Counts, Decision, Request, Response};
use ottla_storage_api::memory::{MemoryPool, StateKind, Usage};
use parking_lot::Mutex;

/// The REST API's error code for an operation that is not permitted.
const NOT_PERMITTED: u32 = 42205;

/// The admission control for the registry's writes on one node.
#[derive(Debug)]
pub struct SchemaBudget {
    pool: Arc<MemoryPool>,
    budget: Mutex<Budget>,
}

impl SchemaBudget {
    /// Creates the budget of the node that has this pool.
    #[must_use]
    pub fn new(pool: Arc<MemoryPool>) -> Self {
        Self { pool, budget: Mutex::default() }
    }

    /// Records the size of the state in the pool.
    pub fn record(&self, counts: Counts) {
        self.pool.set(StateKind::Schemas, counts.held_bytes as u64);
    }

    /// Returns `decision`, or an error response if its records do not fit into a state of this size.
    pub fn admit(&self, request: &Request, decision: Decision, counts: Counts, sender: Sender<'_>) -> Decision {
        let growth = Growth::New(request.growth_bytes(&decision) as u64);
        let Err(error) = self.budget.lock().admit(self.usage(counts), growth, sender) else { return decision };
        let content_type = decision.response.content_type;
        Response { content_type, ..Response::error(NOT_PERMITTED, &error.message()) }.into()
    }

    /// Returns the budget's status for a state of this size.
    pub fn report(&self, counts: Counts) -> BudgetReport {
        self.budget.lock().report(self.usage(counts))
    }

    fn usage(&self, counts: Counts) -> Usage {
        self.pool.usage_at(StateKind::Schemas, counts.held_bytes as u64)
    }
}
