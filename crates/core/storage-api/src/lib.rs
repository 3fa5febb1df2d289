//! The interface between the engine and the storage, which do not depend on each other.
//!
//! # Modules
//!
//! - `log` and `remote` have the jobs for disks and for object stores, and their results.
//! - `memory` is the pool for client state (ADR 0033), which both of them charge.
//! - `coverage` counts their rare branches for the simulator.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod coverage;
pub mod log;
pub mod memory;
pub mod remote;
