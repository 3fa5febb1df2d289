//! Tests of the client library and the client commands against a running cluster.
//!
//! The tests start their own nodes. To run them against another cluster, such as Apache Kafka, set
//! `OTTLA_TEST_BOOTSTRAP` to its address. That cluster needs three brokers.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a test failure")]

mod harness;
#[path = "../node/help.rs"]
mod help;
#[path = "../node/ports.rs"]
mod ports;
#[path = "../node/process.rs"]
#[allow(dead_code, reason = "the tests of the node use the rest")]
mod process;

mod admin;
mod bench;
mod consume;
mod consumer;
mod demo;
mod doctor;
mod examples;
mod failures;
mod produce;
mod producer;
mod profile;
