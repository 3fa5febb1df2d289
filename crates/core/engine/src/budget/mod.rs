//! Decides whether a client may add state to a node's memory pool (ADR 0033).
//!
//! The owner of each kind of state estimates its [`Usage`], and calls [`Budget::admit`] before a request makes it grow.
//! Up to three quarters of the pool, and within the kind's guarantee, everything is admitted. Beyond that, each client
//! has an allowance, which depends on the [`Growth`] and shrinks with the free memory. So the client that has filled
//! the pool is rejected first, and some memory is left however many clients follow it.
//!
//! State that is replicated or loaded is never rejected.

mod clients;
mod partitions;
#[cfg(test)]
mod tests;

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;

use ottla_storage_api::memory::{MemoryPool, StateKind, Usage};

use crate::interface::memory::BudgetReport;
use crate::metadata::Image;

pub use clients::Sender;
pub(crate) use partitions::PartitionFootprint;

use clients::{Added, Clients};

/// The memory that a request adds, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Growth {
    /// A new producer, group, topic or the like. Its allowance is 1/32 of the pool at most.
    New(u64),
    /// More memory for something that is established, such as a running producer in a further partition. Whatever it
    /// has added before, a client may take as much as it leaves free.
    Existing(u64),
    /// An ACL, a user, a quota or a small change of configs. A client may add a quarter of what it leaves free, and
    /// some even to a full pool, because an operator needs it to stop a faulty client.
    Administrative(u64),
}

impl Growth {
    const fn bytes(self) -> u64 {
        let (Self::New(bytes) | Self::Existing(bytes) | Self::Administrative(bytes)) = self;
        bytes
    }

    /// Returns the same sort of growth with another size.
    pub(crate) fn map(self, resize: impl FnOnce(u64) -> u64) -> Self {
        match self {
            Self::New(bytes) => Self::New(resize(bytes)),
            Self::Existing(bytes) => Self::Existing(resize(bytes)),
            Self::Administrative(bytes) => Self::Administrative(resize(bytes)),
        }
    }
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
    /// What each client has added since the usage was last low.
    clients: Clients,
    rejections: u64,
    is_exhausted: bool,
}

impl Budget {
    /// Admits growth, and attributes it to the client of `sender`.
    ///
    /// # Errors
    /// The growth does not fit. Growth of 0 bytes always does.
    pub fn admit(&mut self, usage: Usage, growth: Growth, sender: Sender<'_>) -> Result<(), OverBudget> {
        let bytes = growth.bytes();
        if bytes == 0 || !usage.with(bytes).is_scarce() {
            self.record(usage, growth, sender);
            return Ok(());
        }

        let added = self.clients.added_by(sender, usage);
        let free_bytes = usage.free_bytes();
        let fits = match growth {
            Growth::New(_) => added.bytes + bytes <= allowance_for_new_state(usage),
            Growth::Existing(_) => added.existing_bytes + bytes <= free_bytes,
            Growth::Administrative(_) => added.existing_bytes + bytes <= usage.guaranteed_bytes().max(free_bytes / 4),
        };
        if !fits {
            self.rejections += 1;
            // While the usage is low, a rejection only means that this one request is too large.
            self.is_exhausted = !usage.is_low();
            return Err(OverBudget(usage));
        }

        self.record(usage, growth, sender);
        Ok(())
    }

    /// Attributes growth to the client of `sender`, whether it fits or not.
    pub(crate) fn record(&mut self, usage: Usage, growth: Growth, sender: Sender<'_>) {
        let bytes = growth.bytes();
        if usage.with(bytes).is_low() {
            self.clients.clear();
            self.is_exhausted = false;
        } else if bytes > 0 {
            let uses_allowance = usage.with(bytes).is_scarce() && !matches!(growth, Growth::New(_));
            let existing_bytes = if uses_allowance { bytes } else { 0 };
            self.clients.add(sender, Added { bytes, existing_bytes }, usage);
        }
    }

    /// Returns whether the budget has nothing to forget once the usage is low. Growth of 0 bytes then has no effect.
    pub(crate) const fn is_idle(&self) -> bool {
        self.clients.is_empty() && !self.is_exhausted
    }

    /// Returns whether growth has been rejected since the usage was last low.
    pub(crate) const fn is_exhausted(&self) -> bool {
        self.is_exhausted
    }

    /// Returns the budget's status.
    #[must_use]
    pub fn report(&self, usage: Usage) -> BudgetReport {
        BudgetReport {
            rejections: self.rejections,
            is_exhausted: self.is_exhausted,
            top_client: self.clients.describe_largest(usage),
            ..BudgetReport::new(usage)
        }
    }
}

/// The node's memory pool, and one budget for each kind of state in it.
#[derive(Debug, Default)]
pub(crate) struct Budgets {
    pub(crate) pool: Arc<MemoryPool>,
    budgets: [Budget; StateKind::ALL.len()],
}

impl Budgets {
    pub(crate) fn new(pool: Arc<MemoryPool>) -> Self {
        Self { pool, budgets: Default::default() }
    }

    pub(crate) const fn get_mut(&mut self, kind: StateKind) -> &mut Budget {
        &mut self.budgets[kind as usize]
    }

    pub(crate) fn report(&self, kind: StateKind) -> BudgetReport {
        self.budgets[kind as usize].report(self.pool.usage(kind))
    }

    /// Returns the memory in the pool that the controller cannot derive from the metadata.
    pub(crate) fn bytes_besides_metadata(&self) -> u64 {
        self.pool.sum(|kind| !matches!(kind, StateKind::Partitions | StateKind::Configs))
    }
}

/// Returns how much a client may recently have added. However many clients take that, the last eighth of the pool
/// shrinks only slowly, and so stays for existing state.
fn allowance_for_new_state(usage: Usage) -> u64 {
    let free_bytes = usage.free_bytes();
    (free_bytes.saturating_sub(usage.max_bytes / 8) / 4).max(free_bytes / 32)
}

/// Returns the memory of an image's dynamic configs, ACLs, credentials and quotas.
pub(crate) const fn config_bytes(image: &Image) -> u64 {
    image.configs.held_bytes() + image.security.held_bytes()
}
