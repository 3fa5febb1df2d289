//! What a node does around its engine, without I/O. The production driver and the simulator both run this code.
//!
//! Nothing here opens a socket, starts a thread or reads a clock. The types that a driver may share between its threads
//! have their own locks, so that connections do not contend for the engine's.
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
