//! Held retention: a topic keeps the records that some groups have not read, also beyond its retention (ADR 0048).

pub use ottla_extension::hold::{ALL_GROUPS, Hold};

/// The topic config that names the groups for which retention waits.
pub const HOLD_GROUPS: &str = super::OTTLA_RETENTION_HOLD_GROUPS.name;
