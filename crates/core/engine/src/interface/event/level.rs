//! The severity of an event.

/// The severity of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Per-record or per-batch activity.
    Trace,
    /// A routine state change.
    Info,
    /// An infrequent but expected change.
    Notice,
    /// A problem that needs an operator's attention.
    Alarm,
}
