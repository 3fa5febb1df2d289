//! What a node does around its engine, without I/O. The production driver and the simulator both run this code.
//!
//! Nothing here opens a socket, starts a thread or reads a clock. The types that a driver may share between its threads
//! have their own locks, so that connections do not contend for the engine's.
//!
//! # Modules
//!
//! - `connection` takes a request from its frame to the engine: authentication, quotas, admission and pipelining.
//! - `inbox` batches inputs into steps.
//! - `disk` has one job queue per log, and group commit.
//! - `validation` checks produced batches and their schemas. `registry` follows and writes `_schemas`.
//! - `versions` negotiates API versions with other nodes. `discovery` has the requests of `--join`, and `quorum_survey`
//!   those of `ottla recover`.
//! - `reports` serves Ottla's own reports from the facts that a driver supplies.
//! - `admin_changes` has the events for changes that write no metadata record.
//! - `faults` has the rules that test mode and the simulator inject (ADR 0027).
#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod admin_changes;
pub mod connection;
pub mod discovery;
pub mod disk;
pub mod faults;
mod inbox;
pub mod quorum_survey;
pub mod registry;
pub mod reports;
pub mod validation;
pub mod versions;

// The model checks in `tests/locking.rs` substitute their own lock.
use parking_lot::Mutex;

pub use inbox::Inbox;
