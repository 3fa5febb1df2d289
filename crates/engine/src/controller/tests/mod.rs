//! A controller, and brokers on other nodes that come to its listener.
#![allow(clippy::wildcard_enum_match_arm, reason = "a test names what it expects")]

mod alter_partition;
pub(crate) mod cluster;
mod connections;
pub(crate) mod elections;
mod features;
mod growth;
mod heartbeats;
mod listener;
mod lives;
mod reassignments;
mod recovery;
mod registration;
