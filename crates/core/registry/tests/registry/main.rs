//! Tests of the registry through its REST API and its log. Unless a test says otherwise, the expected results are
//! those of Confluent Schema Registry 8.3.1.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a test failure")]

mod aliases;
mod compaction;
mod compatibility;
mod deletion;
mod endpoints;
mod harness;
mod hostile;
mod identity;
mod limits;
mod log;
mod modes;
mod parameters;
mod pitfalls;
mod restore;
mod tags;
mod unreadable;
mod verdicts;
