//! Ottla's extensions of the Kafka protocol (ADR 0038), which nodes and their clients share.
//!
//! [`tags`] lists every tagged field that Ottla adds, and [`report`] pairs the request of each report with its entries.
//! [`versioned`] gives a version to the JSON that Ottla stores beside Kafka's formats. The other modules define the
//! fields and the entries. `docs/reference/extensions.md` is generated from them.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod access;
pub mod activity;
pub mod balancer;
pub mod clients;
pub mod event;
mod fields;
pub mod forecast;
pub mod forecast_request;
pub mod hidden;
pub mod hold;
pub mod loss;
pub mod mirror;
pub mod omissions;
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
pub mod versioned;
pub mod volume;
