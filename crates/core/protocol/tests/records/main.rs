//! Tests the public API against batches from real clients and brokers.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod clients;
