//! The errors of all clients, which `ottla-admin` defines.

use std::sync::Arc;

pub use ottla_admin::{ConsumeError, Error, Result};
use ottla_protocol::ErrorCode;

/// Returns the error for an unavailable topic. A cause that may resolve by itself is only logged.
pub(crate) fn unavailable_topic(topic: Arc<str>, code: ErrorCode) -> Option<ConsumeError> {
    if code.is_retriable() {
        tracing::warn!(%topic, error = code.name(), "Waiting for the topic to become available");
        return None;
    }
    Some(ConsumeError::Topic { topic, code })
}
