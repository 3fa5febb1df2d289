//! Encoding and decoding of the Kafka protocol.
//!
//! Covers frames, messages, record batches, compression, error codes and ids. Contains no broker logic.
//!
//! Lengths are validated before use, and decoding a request does not copy its record bytes.
//!
//! # Modules
//!
//! Kafka's formats:
//!
//! - `wire` has the primitive types, with an allocation budget. `messages` is generated on top of it.
//! - `frame` has the headers, and `api` the supported versions. `oversized` skips the records of a request that is too
//!   large.
//! - `records` reads, builds, validates and compresses batches.
//! - `metadata`, `group`, `transaction` and `share_state` are the records of the internal topics.
//! - `consumer` has the subscriptions and assignments of classic groups, and `fetch` the special values of Fetch and
//!   ListOffsets.
//! - `config` defines all configs, with the owner and cost of the dynamic ones (ADR 0036). `properties` parses their
//!   files.
//!
//! What several crates must agree on:
//!
//! - `log` and `remote` are the interfaces between the engine and the storage, for disks and for object stores.
//! - `extension` is all that Ottla adds to the protocol (ADR 0038), including the status of a broker (ADR 0040).
//! - `memory` is the pool for client state (ADR 0033).
//! - `health` defines under-replicated and under min ISR, and `activity` what brokers track for the lag monitor.
//! - `random` is the seeded generator, `coverage` counts rare branches, and `versioned` gives stored JSON a version.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod activity;
pub mod api;
pub mod balancer;
pub mod config;
pub mod consumer;
pub mod coverage;
mod downgrade;
pub mod error_code;
pub mod extension;
pub mod fetch;
pub mod frame;
pub mod group;
pub mod hash;
pub mod health;
pub mod ids;
pub mod log;
pub mod memory;
pub mod messages;
pub mod metadata;
pub mod oversized;
pub mod properties;
pub mod random;
pub mod records;
pub mod remote;
mod response_errors;
pub mod share_state;
mod throttle;
pub mod transaction;
pub mod versioned;
pub mod wire;

pub use error_code::ErrorCode;
