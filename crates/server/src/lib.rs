//! The production driver: sockets, disk jobs, timers, metrics and configuration. All Kafka logic lives in the engine.

pub mod config;
pub mod descriptors;
pub mod driver;
mod histogram;
pub mod http;
pub mod join;
pub mod lag;
mod line_limit;
mod listen;
mod listeners;
pub mod net;
mod node;
pub mod observe;
mod own_address;
pub mod peers;
mod platform;
mod random;
mod ready;
pub mod registry;
mod retry;
mod security;
pub mod workers;

pub use listen::ListenError;
pub use node::{NodeError, PreparedNode, RunningNode, cores};
pub use own_address::own_names;
pub use ready::{Addresses, BoundListener, local_address};
pub use security::{Security, SecurityError};
