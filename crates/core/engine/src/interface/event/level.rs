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

impl Level {
    /// Returns the level's name in the explorer's API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Trace => "trace",
            Self::Info => "info",
            Self::Notice => "notice",
            Self::Alarm => "alarm",
        }
    }
}
