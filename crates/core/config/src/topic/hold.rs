//! Held retention: a topic keeps the records that some groups have not read, also beyond its retention (ADR 0048).

pub use ottla_extension::hold::{ACTIVE_MS, ALL_GROUPS, Hold, Room};

/// The topic config that names the groups for which retention waits.
pub const HOLD_GROUPS: &str = super::OTTLA_RETENTION_HOLD_GROUPS.name;

/// The topic config that makes retention wait for the groups that have recently been active.
pub const HOLD_ACTIVE_MS: &str = super::OTTLA_RETENTION_HOLD_ACTIVE_MS.name;
