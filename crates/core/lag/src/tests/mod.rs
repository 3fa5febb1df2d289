//! Tests of the collector against a fake broker.

mod broker;
mod requests;
mod verdicts;
