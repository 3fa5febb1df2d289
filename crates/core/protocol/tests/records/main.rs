//! Tests the public API against batches from real clients and logs from real brokers.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod clients;
mod replay;
