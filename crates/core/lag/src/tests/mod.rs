//! Tests of the collector against a fake broker.

mod broker;
mod group_types;
mod requests;
mod verdicts;
