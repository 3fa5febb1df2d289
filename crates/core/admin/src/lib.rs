//! The typed calls of an admin client, and their arguments and results.
//!
//! The calls are `async`, but perform no I/O. They send requests and sleep through an [`Environment`], which is tokio in
//! `ottla-client`, and a virtual clock in the simulator. So the commands, the mirror and the restore of a topic route
//! and repeat their requests with the same code, and the simulator runs that code too.
//!
//! The body of an `async fn` is compiled again in each crate that awaits it. So a typed call returns a boxed future
//! from a function without type parameters, which is compiled only here (ADR 0029).
//!
//! # Modules
//!
//! - `admin` sends single requests. `operation` repeats them until a deadline, and `routing` finds their brokers.
//! - [`hidden`] fills and publishes the topics of a restore or a mirror.
//! - `error` and `connection` are the errors of all clients. Each other module has the calls for one subject.
#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod acls;
mod admin;
mod cluster;
mod configs;
mod connection;
mod description;
mod error;
mod group_offsets;
mod groups;
pub mod hidden;
mod logs;
mod membership;
mod metadata;
mod operation;
mod partitions;
mod quotas;
mod reports;
mod routing;
mod share_offsets;
mod topics;
mod transactions;
mod users;

pub use self::admin::{Admin, Coordinators, Environment};
pub use self::cluster::{Feature, LogDir, Quorum, QuorumReplica};
pub use self::configs::{ConfigChanges, ConfigEntry, ConfigResource, ConfigSource, ConfigSynonym, TopicConfigs};
pub use self::connection::{ConnectionError, ConnectionFailure};
pub use self::description::{BrokerDescription, Metadata, PartitionDescription, TopicDescription};
pub use self::error::{ConsumeError, Error, Result};
pub use self::group_offsets::{Commit, Commits};
pub use self::membership::{ControllerListener, FeatureUpdate};
pub use self::operation::{Results, all, only};
pub use self::partitions::{Election, Reassignment};
pub use self::topics::{CreatedTopic, NewTopic};
pub use self::transactions::{ProducerState, TransactionDescription, TransactionListing};
pub use self::users::ScramUser;
