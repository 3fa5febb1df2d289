//! The error for a security setting that cannot be applied, to incoming or outgoing connections.

/// A security setting that cannot be applied.
#[derive(Debug, Clone, thiserror::Error)]
#[error("cannot secure {what}: {key}: {message}")]
pub struct SecurityError {
    /// The listener or the connections that the setting is for.
    pub what: String,
    /// The property at fault, without a listener prefix.
    pub key: String,
    /// What is wrong with it.
    pub message: String,
}
