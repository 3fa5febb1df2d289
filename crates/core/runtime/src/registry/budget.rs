//! Limits the memory of the registry's state (ADR 0033). Every broker holds all of it, so a failover adds nothing.

use ottla_engine::budget::{Budget, Client, Growth};
use ottla_engine::config::{MemoryConfig, StateKind};
use ottla_engine::memory::{BudgetReport, Usage};
use ottla_registry::{Counts, Decision, Request, Response};
use parking_lot::Mutex;

/// The REST API's error code for an operation that is not permitted.
const NOT_PERMITTED: u32 = 42205;

/// The admission control for the registry's writes on one node.
#[derive(Debug)]
pub struct SchemaBudget {
    config: Mutex<MemoryConfig>,
    budget: Mutex<Budget>,
}

impl SchemaBudget {
    /// Creates the budget of a node with these limits.
    #[must_use]
    pub fn new(config: MemoryConfig) -> Self {
        Self { config: Mutex::new(config), budget: Mutex::default() }
    }

    /// Applies [`MemoryConfig::within`].
    pub fn fit_within(&self, broker_bytes: Option<u64>) {
        let mut config = self.config.lock();
        *config = config.within(broker_bytes);
    }

    /// Returns `decision`, or an error response if its records do not fit into a state of this size.
    pub fn admit(&self, request: &Request, decision: Decision, counts: Counts, client: Client<'_>) -> Decision {
        let growth = Growth::New(request.growth_bytes(&decision) as u64);
        let Err(error) = self.budget.lock().admit(self.usage(counts), growth, client) else { return decision };
        let content_type = decision.response.content_type;
        Response { content_type, ..Response::error(NOT_PERMITTED, &error.message()) }.into()
    }

    /// Returns the budget's status for a state of this size.
    pub fn report(&self, counts: Counts) -> BudgetReport {
        self.budget.lock().report(self.usage(counts))
    }

    fn usage(&self, counts: Counts) -> Usage {
        Usage::new(StateKind::Schemas, counts.held_bytes as u64, &self.config.lock())
    }
}
