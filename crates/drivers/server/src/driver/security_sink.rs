//! The receiver of the core's security effects.

use ottla_engine::config::ConfigMap;
use ottla_engine::effect::{Denial, SecurityChange};
use ottla_engine::input::Origin;

/// Executes the effects that concern connections and the audit log.
pub(crate) trait SecuritySink: Send + Sync {
    /// Called outside the core lock.
    fn on_denied(&self, denial: &Denial);

    /// Called under the core lock, so that changes apply in order.
    fn on_changed(&self, change: SecurityChange);

    /// Validates the dynamic overrides that `origin` requests, and may block. An error is a message for the client.
    fn check_configs(&self, overrides: &ConfigMap, origin: &Origin) -> Result<(), String>;

    /// Makes sure that all changes are in effect before clients are served. Called outside the core lock, and may
    /// block. An error stops the node.
    fn before_ready(&self) -> Result<(), String>;
}
