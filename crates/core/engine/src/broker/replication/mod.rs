//! The components that keep replicas in sync, and take them out of the ISR when they cannot be.

pub(super) mod dir_assignments;
pub(super) mod fetchers;
pub(super) mod isr;
pub(super) mod stalls;
pub(super) mod withdrawals;
