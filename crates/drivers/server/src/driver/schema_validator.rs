//! The driver's interface to the schema registry.

use std::sync::Arc;

use ottla_protocol::records::{RecordIter, SchemaRules};
use ottla_registry::validation::Rejection;

/// Checks records against a copy of the registry's state, which may be behind.
pub(crate) trait SchemaValidator: Send + Sync {
    /// Validates the records of a batch whose uncompressed size is `size_bytes`. This is cheap unless
    /// [`SchemaRules::needs_schemas`] returns true.
    fn validate(&self, records: RecordIter<'_>, size_bytes: usize, rules: &SchemaRules) -> Result<(), Rejection>;

    /// Calls `done` once the state includes every schema registered so far. If catching up is currently impossible,
    /// calls `done` with the reason.
    fn catch_up(self: Arc<Self>, done: Box<dyn FnOnce(Result<(), String>) + Send>);

    /// Whether the state is being rebuilt. A rebuild can start at any time.
    fn is_loading(&self) -> bool;

    /// Reports that a batch was rejected and will not be checked again.
    fn on_rejected(&self);
}
