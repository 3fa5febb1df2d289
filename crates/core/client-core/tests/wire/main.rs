//! Tests of the clients against a mock broker, for behaviour that a real broker cannot produce on demand. `ottla-sim`
//! runs the clients against real nodes.
#![cfg(test)]

mod append;
mod config;
mod connections;
mod consumer;
mod harness;
mod producer;
mod share;
mod transactions;
