//! Encoding and decoding of the Kafka protocol.
//!
//! Covers frames, messages, record batches, compression, error codes and ids. Contains no broker logic.
//!
//! Lengths are validated before use, and decoding a request does not copy its record bytes.
//!
//! # Modules
//!
//! - `wire` has the primitive types, with an allocation budget. `messages` is generated on top of it.
//! - `frame` has the headers, and `api` the supported versions. `oversized` skips the records of a request that is too
//!   large.
//! - `records` reads, builds, validates and compresses batches.
//! - `metadata`, `group`, `transaction` and `share_state` are the records of the internal topics.
//! - `consumer` has the subscriptions and assignments of classic groups, and `fetch` the special values of Fetch and
//!   ListOffsets.
//! - `properties` parses `server.properties`, and `topic_name` has the rules for names.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod api;
pub mod consumer;
mod downgrade;
pub mod error_code;
pub mod fetch;
pub mod frame;
pub mod group;
pub mod hash;
pub mod ids;
pub mod messages;
pub mod metadata;
pub mod oversized;
pub mod properties;
pub mod records;
mod response_errors;
pub mod share_state;
mod throttle;
pub mod topic_name;
pub mod transaction;
pub mod wire;

pub use error_code::ErrorCode;
