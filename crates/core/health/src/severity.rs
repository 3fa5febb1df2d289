//! How urgent a problem is.

use schemars::JsonSchema;
use serde::Serialize;

/// How urgent a problem is, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Worth knowing, and possibly intended.
    Notice,
    /// Nothing has failed, but something will unless an operator acts.
    Warning,
    /// The cluster tolerates fewer failures than it should, or an application works only in part.
    Degraded,
    /// Some requests fail, or an application cannot work.
    Failing,
}

impl Severity {
    /// Returns the name in tables, JSON and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Degraded => "degraded",
            Self::Failing => "failing",
        }
    }

    pub(crate) const fn failing_if(fails_requests: bool) -> Self {
        if fails_requests { Self::Failing } else { Self::Degraded }
    }
}
