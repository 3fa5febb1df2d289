//! The commands of `ottla` that connect to a cluster as a client. They work with any Kafka cluster. Only `log`
//! works on the files of a stopped node instead, and `docs` prints the manual.
//!
//! Each command is a module with its arguments and a `run` function, listed in `command`. The function receives a
//! `context::Context`, which holds the flags that all commands share. On failure it returns an `error::Error`, which
//! determines the exit code. Standard output carries only data. Progress, notes and errors go to standard error.
//!
//! The commands share `output`, `units`, and a `watchdog` that explains a wait. `demo` has the clients of `ottla start
//! --demo`, and `fault` the client of the fault API.

mod client;
mod client_args;
mod command;
mod confirm;
mod connection;
mod context;
mod endpoints;
mod error;
mod habits;
mod help;
mod impact;
mod interrupt;
mod outcome;
mod output;
#[allow(clippy::disallowed_methods, reason = "a node sets up its own cluster")]
mod own_cluster;
mod pace;
mod producer_args;
mod profile_store;
mod progress;
mod properties;
mod registry;
mod signal;
mod terminal;
mod units;
mod watch;
mod watchdog;

mod acl;
mod backup;
#[allow(clippy::disallowed_methods, reason = "it changes only its own temporary topic")]
mod bench;
mod broker;
mod cluster;
mod completion;
mod config;
mod connector;
mod consume;
mod contents;
mod demo;
mod docs;
mod doctor;
#[allow(clippy::disallowed_methods, reason = "an injected fault has no preview")]
mod fault;
mod group;
mod lockout;
mod log;
mod migrate;
mod mirror;
mod partition;
mod produce;
mod profile;
mod quota;
mod schema;
mod topic;
mod txn;
mod usage_error;
mod user;

pub use client_args::{ClientArgs, Clients};
pub use command::Command;
pub use config::parse_setting;
pub use confirm::confirm;
pub use demo::run as run_demo;
pub use fault::{Action, ClientAction, Condition, Fetches, NodeAction, TemporaryMembers, remove_records};
pub use habits::explain_habit;
pub use help::examples;
pub use own_cluster::OwnCluster;
pub use profile::{read as read_profile, save as save_profile};
pub use progress::Progress;
pub use units::{format_time, parse_time};
pub use usage_error::escape_arguments;
