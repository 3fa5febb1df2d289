//! Runs nodes in this process: sockets, threads, disk jobs, timers, metrics and configuration.
//!
//! [`RunningNode`] is one node, and [`Cluster`] is several. Both own their threads, ports and directory locks, and
//! release them when they are stopped or dropped.

pub mod config;
pub mod driver;
pub mod frame;
mod host;
pub mod http;
pub mod lag;
mod lifecycle;
mod limits;
pub mod net;
pub mod observe;
pub mod peers;
pub mod registry;
mod security;

pub use config::security_error::SecurityError;
pub use host::own_address::own_names;
pub use host::ready::{Addresses, BoundListener, bootstrap_servers, local_address};
pub use host::temp_dir::TempDir;
pub use lifecycle::bind::ListenError;
pub use lifecycle::cluster::{Cluster, cluster_configs};
pub use lifecycle::node::{NodeError, RunningNode, cores};
pub use lifecycle::{join, quorum_recovery, restore};
pub use limits::descriptors;
pub use limits::fairness::{FairPermit, FairSemaphore};
pub use net::faults;
pub use security::Security;
