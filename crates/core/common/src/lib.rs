//! What several crates of Ottla must agree on, beyond the formats of Kafka in `ottla-protocol`.
//!
//! # Modules
//!
//! - `config` defines all configs, with the owner and cost of the dynamic ones (ADR 0036). `balancer` names those that
//!   hold the state of self-healing.
//! - `log` and `remote` are the interfaces between the engine and the storage, for disks and for object stores.
//! - `extension` is all that Ottla adds to the protocol (ADR 0038), including the status of a broker (ADR 0040).
//! - `memory` is the pool for client state (ADR 0033), and `topic_name` has the rules for names.
//! - `health` defines under-replicated and under min ISR, and `activity` what brokers track for the lag monitor.
//! - `random` is the seeded generator, `coverage` counts rare branches, and `versioned` gives stored JSON a version.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod activity;
pub mod balancer;
pub mod config;
pub mod coverage;
pub mod extension;
pub mod health;
pub mod log;
pub mod memory;
pub mod random;
pub mod remote;
pub mod topic_name;
pub mod versioned;
