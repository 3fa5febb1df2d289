//! Encoding and decoding of the Kafka protocol.
//!
//! Covers frames, messages, record batches, compression, error codes and ids. Contains no broker logic.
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
pub mod wire;

pub use error_code::ErrorCode;
