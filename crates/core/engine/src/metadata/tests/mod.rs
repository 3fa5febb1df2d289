//! End-to-end tests of a single node's metadata handling, on an in-memory disk.
#![allow(
    clippy::wildcard_enum_match_arm,
    clippy::type_complexity,
    reason = "tests match only the variants that they expect"
)]

mod configs;
pub(crate) mod driver;
mod internal_topics;
mod kafka_log_dir;
mod lifecycle;
mod lookups;
mod properties;
mod security;
mod takeover;
mod topics;

pub(crate) use lifecycle::create;
