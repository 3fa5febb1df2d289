//! Decides whether a client may add state to a node's memory (ADR 0033).
//!
//! The owner of each kind of state estimates its [`Usage`], and calls [`Budget::admit`] before a request makes it grow.
//!
//! | Usage with the growth | Admitted |
//! |---|---|
//! | Up to three quarters of the budget | Everything |
//! | Up to the budget | Growth of existing state, and new state from clients that have added little |
//! | Above the budget | Nothing |
//!
//! State that is replicated or loaded is never rejected, and no state is evicted.

mod clients;
mod partitions;
#[cfg(test)]
mod tests;

use alloc::format;
use alloc::string::String;

use crate::config::{MemoryConfig, StateKind};
use crate::interface::memory::{BudgetReport, Usage};
use crate::metadata::Image;

pub use clients::Client;
pub(crate) use partitions::PartitionFootprint;

use clients::Clients;

/// In the last quarter of a budget, a client's recent growth is limited to the free memory divided by this. The limit
/// shrinks with the free memory, so that some is left however many clients reach it.
const FREE_MEMORY_DIVISOR: u64 = 8;

/// The memory that a request adds, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Growth {
    /// A new producer, group, member or the like.
    New(u64),
    /// More memory for something that is established, such as a member with a larger subscription.
    Existing(u64),
}

/// The result of growth that does not fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverBudget(Usage);

impl OverBudget {
    /// Returns the error message for the client.
    #[must_use]
    pub fn message(self) -> String {
        format!(
            "The node has no memory for more state from this client: {}. Reuse or delete state, or raise the limit.",
            self.0
        )
    }
}

/// The admission control for one kind of state.
#[derive(Debug, Default)]
pub struct Budget {
    /// What each client has added since half of the budget was in use.
    clients: Clients,
    rejections: u64,
    is_exhausted: bool,
}

impl Budget {
    /// Admits growth, and attributes it to `client`.
    ///
    /// # Errors
    /// The growth does not fit. Growth of 0 bytes always does.
    pub fn admit(&mut self, usage: Usage, growth: Growth, client: Client<'_>) -> Result<(), OverBudget> {
        let (Growth::New(bytes) | Growth::Existing(bytes)) = growth;
        let free_bytes = usage.max_bytes.saturating_sub(usage.used_bytes);
        let fits = match growth {
            _ if bytes == 0 || bytes + usage.max_bytes / 4 <= free_bytes => true,
            Growth::New(_) => self.clients.bytes_of(client) + bytes <= free_bytes / FREE_MEMORY_DIVISOR,
            Growth::Existing(_) => bytes <= free_bytes,
        };
        if fits {
            self.record(usage, bytes, client);
            return Ok(());
        }
        self.rejections += 1;
        // While the usage is low, a rejection only means that this one request is too large.
        self.is_exhausted = !usage.is_low_with(0);
        Err(OverBudget(usage))
    }

    /// Attributes `bytes` of growth to `client`, whether they fit or not.
    pub(crate) fn record(&mut self, usage: Usage, bytes: u64, client: Client<'_>) {
        if usage.is_low_with(bytes) {
            self.clients.clear();
            self.is_exhausted = false;
        } else if bytes > 0 {
            self.clients.add(client, bytes, usage.max_bytes);
        }
    }

    /// Returns whether growth has been rejected since the usage was last low.
    pub(crate) const fn is_exhausted(&self) -> bool {
        self.is_exhausted
    }

    /// Returns the budget's status.
    #[must_use]
    pub fn report(&self, usage: Usage) -> BudgetReport {
        BudgetReport { usage, rejections: self.rejections, top_client: self.clients.describe_largest() }
    }
}

/// One budget for each kind of state.
#[derive(Debug, Default)]
pub(crate) struct Budgets([Budget; StateKind::ALL.len()]);

impl Budgets {
    pub(crate) const fn get_mut(&mut self, kind: StateKind) -> &mut Budget {
        &mut self.0[kind as usize]
    }

    pub(crate) fn report(&self, usage: Usage) -> BudgetReport {
        self.0[usage.kind as usize].report(usage)
    }
}

/// Returns the memory of an image's dynamic configs, ACLs, credentials and quotas.
pub(crate) const fn config_usage(image: &Image, config: &MemoryConfig) -> Usage {
    Usage::new(StateKind::Configs, image.configs.held_bytes() + image.security.held_bytes(), config)
}
