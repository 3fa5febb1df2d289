//! Definitions of all broker, topic, group and client metrics configs.
//!
//! Nodes validate and describe configs by these tables. The commands read them too, so that they can judge a change to
//! any Kafka cluster.
//!
//! # Modules
//!
//! - `broker`, `topic`, `group` and `client_metrics` are the tables. Each dynamic config has an `owner` and a `cost`
//!   (ADR 0036).
//! - `defaults` lists the defaults that differ from those of Apache Kafka.
//! - `balancer` names the configs that hold the state of self-healing.
//! - `replication` defines the effective `min.insync.replicas`, under-replicated and under min ISR.
#![warn(missing_docs)]
#![warn(clippy::indexing_slicing)]
#![cfg_attr(test, allow(clippy::indexing_slicing, reason = "a test may panic"))]

pub mod balancer;
pub mod broker;
pub mod client_metrics;
pub mod cost;
pub mod defaults;
pub mod group;
mod inherited;
mod key;
mod owner;
pub mod prefix;
pub mod replication;
mod scope;
pub mod topic;
mod typed;

pub use client_metrics::CLIENT_METRICS;
pub use cost::{Cost, Risk, Trigger};
pub use defaults::Defaults;
pub use group::GROUP;
pub use key::{ConfigKey, ConfigType, Status, Synonym, Unit, UpdateMode, Validator};
pub use owner::Owner;
pub use scope::Scope;
pub use typed::Key;
