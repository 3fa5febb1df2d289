//! Ottla's extensions of the Kafka protocol (ADR 0038), which nodes and their clients share.
//!
//! [`tags`] lists every tagged field that Ottla adds, and [`report`] pairs the request of each report with its entries.
//! The other modules define those entries. `docs/reference/extensions.md` is generated from them.

pub mod access;
pub mod balancer;
pub mod clients;
pub mod event;
mod fields;
pub mod forecast;
pub mod hidden;
pub(crate) mod hold;
pub mod loss;
pub mod mirror;
pub mod positions;
pub mod problem;
pub mod quorum;
pub mod rebalance;
pub mod remote;
pub mod report;
pub mod share;
pub mod status;
pub mod tags;
pub mod traffic;
pub mod value;
pub mod volume;
