//! The schema registry in a real process: its port, its topic, failover, and validation of produced records.

mod failover;
mod harness;
mod port;
mod topic;
mod validation;
