//! Tests of the client library and the client commands against a running cluster.
//!
//! The tests start their own nodes. To run them against another cluster, such as Apache Kafka, set
//! `OTTLA_TEST_BOOTSTRAP` to its address. That cluster needs three brokers. `conformance/run -m client` starts one, and
//! also sets `OTTLA_TEST_CONTROL`, through which tests kill and restart its brokers.
//!
//! | Constructor of `Cluster` | Uses the external cluster |
//! |---|---|
//! | `start`, `with_three_brokers` | yes, together with other tests |
//! | `exclusive*`, in tests named `exclusive_*` | only with `OTTLA_TEST_CONTROL`; one at a time, after the others |
//! | `own`, `own_process` | no |
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a test failure")]

mod harness;
#[path = "../testkit/mod.rs"]
#[allow(dead_code, reason = "the node tests use the rest of this module")]
mod testkit;

mod admin;
mod bench;
mod console;
mod consume;
mod consumer;
mod conventions;
mod demo;
mod docs;
mod doctor;
mod examples;
mod failures;
mod mirror;
mod mirror_schemas;
mod mirror_state;
mod produce;
mod producer;
mod profile;
mod scan;
mod schema;
mod security;
mod share;
mod terminal;
