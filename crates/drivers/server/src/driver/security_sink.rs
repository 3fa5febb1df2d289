//! The receiver of the core's security effects.

use ottla_engine::effect::{Denial, SecurityChange};

/// Executes the effects that concern connections and the audit log.
pub(crate) trait SecuritySink: Send + Sync {
    /// Called outside the core lock.
    fn on_denied(&self, denial: &Denial);

    /// Called under the core lock, so that changes apply in order.
    fn on_changed(&self, change: SecurityChange);
}
