//! Definitions of all broker, topic, group and client metrics configs.
//!
//! Nodes validate and describe configs by these tables. The commands read them too, so that they can judge a change to
//! any Kafka cluster.

pub mod broker;
pub mod client_metrics;
pub mod cost;
pub mod group;
mod inherited;
mod key;
mod owner;
pub mod prefix;
mod scope;
pub mod topic;
mod typed;

pub use client_metrics::CLIENT_METRICS;
pub use cost::{Cost, Risk, Trigger};
pub use group::GROUP;
pub use key::{ConfigKey, ConfigType, Status, Synonym, Unit, UpdateMode, Validator};
pub use owner::Owner;
pub use scope::Scope;
pub use typed::Key;
