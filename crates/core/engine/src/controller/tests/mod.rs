//! Controller tests, with simulated brokers that connect to the controller listener.
#![allow(clippy::wildcard_enum_match_arm, reason = "tests match only the variants that they expect")]

pub(crate) mod alter_partition;
mod auto_replication;
mod balancer;
mod broker_lifecycles;
pub(crate) mod cluster;
mod connections;
pub(crate) mod elections;
mod features;
mod heartbeats;
mod listener;
mod memory;
mod reassignments;
mod recovery;
mod registration;
mod statuses;
