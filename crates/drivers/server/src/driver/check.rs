//! Runs the checks of produced batches, inline or on the pool of their [`Tier`].

use std::sync::{Arc, Weak};

use ottla_engine::Input;
use ottla_engine::memory::BudgetReport;
use ottla_runtime::registry::Replica;
use ottla_runtime::validation::{Deferral, PendingChecks, Tier};

use super::Driver;

/// The driver's interface to the schema registry.
pub(crate) trait SchemaValidator: Send + Sync {
    /// Returns the node's copy of the registry's state, which may be behind.
    fn replica(&self) -> &Replica;

    /// Returns the status of the registry's memory budget.
    fn budget(&self) -> BudgetReport;

    /// Calls `done` once the state includes every schema registered so far, or with the reason why it does not.
    fn catch_up(&self, done: Box<dyn FnOnce(Result<(), String>) + Send>);
}

impl Driver {
    /// Continues the checks on this thread, and returns their result. If they must continue elsewhere, returns `None`,
    /// and a pool thread passes the result to the core later.
    pub(super) fn check(self: &Arc<Self>, mut pending: PendingChecks, tier: Tier) -> Option<Input> {
        // Most topics do not need the validator, and all threads would contend for its reference count.
        let validator =
            if pending.needs_registry() { self.schema_validator.get().and_then(Weak::upgrade) } else { None };
        match pending.advance(tier, validator.as_deref().map(SchemaValidator::replica)) {
            Ok(report) => return Some(report),
            Err(Deferral::MoveTo(tier)) => self.check_on_pool(pending, tier),
            Err(Deferral::CatchUp) => {
                let driver = Arc::clone(self);
                validator.expect("only a running registry must catch up").catch_up(Box::new(move |result| {
                    pending.on_caught_up(result);
                    driver.check_on_pool(pending, Tier::Schemas);
                }));
            }
        }

        None
    }

    fn check_on_pool(self: &Arc<Self>, pending: PendingChecks, tier: Tier) {
        let pool = match tier {
            Tier::Inline | Tier::Light => &self.pools.light_checks,
            Tier::Heavy => &self.pools.heavy_checks,
            Tier::Schemas => &self.pools.schema_checks,
        };

        let driver = Arc::clone(self);
        pool.run(move || driver.step(driver.check(pending, tier)));
    }
}
