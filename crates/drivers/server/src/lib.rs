//! Runs nodes in this process: sockets, threads, disk jobs, timers, metrics and configuration.
//!
//! [`RunningNode`] is one node, and [`Cluster`] is several. Both own their threads, ports and directory locks, and
//! release them when they are stopped or dropped.

mod bind;
mod cluster;
pub mod config;
pub mod descriptors;
pub mod driver;
mod events;
mod fairness;
pub mod faults;
pub mod frame;
mod histogram;
pub mod http;
mod http_listener;
pub mod join;
pub mod lag;
mod line_limit;
mod listeners;
mod log_dirs;
pub mod net;
mod node;
mod node_threads;
pub mod observe;
mod own_address;
pub mod peers;
mod platform;
mod random;
mod ready;
pub mod registry;
mod remote;
pub mod restore;
mod retry;
mod security;
mod security_error;
mod temp_dir;
mod workers;

pub use bind::ListenError;
pub use cluster::{Cluster, cluster_configs};
pub use fairness::{FairPermit, FairSemaphore, Owner};
pub use node::{NodeError, RunningNode, cores};
pub use own_address::own_names;
pub use ready::{Addresses, BoundListener, bootstrap_servers, local_address};
pub use security::Security;
pub use security_error::SecurityError;
pub use temp_dir::TempDir;
