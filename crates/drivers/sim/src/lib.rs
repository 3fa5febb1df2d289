//! Deterministic simulation: the production engine and storage run under a virtual clock, on disks that lose writes,
//! tear them and fail. One seed determines the whole run.
//!
//! # Modules
//!
//! - `simulation` has the clock, the machines, the network, the faults and the injected bugs. Its `features` are what a
//!   seed enables, and `manual` is the explorer's interface.
//! - `client` has the workloads.
//! - `history` records what they see, and `checkers` judge it.
#![allow(
    clippy::wildcard_enum_match_arm,
    reason = "each checker and client handles only some operations and responses"
)]

pub mod checkers;
pub mod client;
pub mod events;
pub mod history;
mod planned_topic;
pub mod random;
pub mod simulation;
#[cfg(test)]
mod tests;

pub use simulation::{Disaster, Feature, Features, InjectedBug, Mirroring, Plan, Report, Simulation};

/// Returns the coverage marks of the simulated code. They count the hits of all simulations in this process.
pub fn coverage_marks() -> impl Iterator<Item = &'static ottla_storage_api::coverage::Mark> {
    ottla_engine::coverage::MARKS.iter().chain(ottla_storage::coverage::MARKS).copied()
}
